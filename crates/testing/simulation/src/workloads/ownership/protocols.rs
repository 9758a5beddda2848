//! A group member in each of the protocols that give a partition to one member at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use client::admin::groups::{self, Committer, GroupOffset, commit_all};
use client::admin::streams;
use client::{ClientError, Cluster, CoordinatorKind};
use model::{ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::streams_group_heartbeat::{
    RequestEndpoint, RequestTaskIds, StreamsGroupHeartbeatRequest, Subtopology, TopicInfo, Topology,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

use crate::clients::check;
use crate::random::pick;

pub(super) const TOPIC: &str = "owned";
pub(super) const GROUP: &str = "owners";
pub(super) const PARTITIONS: i32 = 3;
const SUBTOPOLOGY: &str = "count";
const TIMEOUT_MS: i32 = 6_000;
const PORT: u16 = 8080;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Consumer,
    Streams,
    Classic,
}

impl Protocol {
    /// Fails until the group has three members with the data that they have joined with, and they share the partitions evenly.
    pub(super) async fn check_description(self, cluster: &Cluster) -> Result<(), String> {
        if self == Self::Streams {
            let group = streams::describe(cluster, GROUP).await.map_err(|error| error.to_string())?;
            let is_right = group.members.iter().all(|member| {
                member.process_id == member.member_id
                    && member
                        .user_endpoint
                        .as_ref()
                        .is_some_and(|it| it.host == member.member_id && it.port == PORT)
                    && matches!(&member.assignment.active_tasks[..], [tasks] if tasks.partitions.len() == 1)
            });
            return if is_right && group.members.len() == 3 && &*group.group_state == "Stable" {
                Ok(())
            } else {
                Err(format!("{group:?}"))
            };
        }
        let group =
            groups::describe(cluster, &[GROUP]).await.remove(0).1.map_err(|error| error.to_string())?;
        if group.members.len() == 3 && group.state == "Stable" { Ok(()) } else { Err(format!("{group:?}")) }
    }
}

pub(super) fn offset(partition: i32) -> GroupOffset {
    GroupOffset { topic: TOPIC.to_owned(), partition, offset: 0, leader_epoch: -1, metadata: String::new() }
}

pub(crate) struct Member {
    protocol: Protocol,
    group: &'static str,
    topic: &'static str,
    pub(super) id: String,
    instance_id: Option<Str>,
    /// 0 until it has joined.
    pub(crate) epoch: i32,
    /// A classic member has given up its partitions. It must complete a join, even if a new coordinator still accepts its generation.
    is_rejoining: bool,
    topic_id: Uuid,
    pub(crate) assigned: BTreeSet<i32>,
    /// When each partition was assigned. Includes those that are yet to be given up.
    pub(super) owned: BTreeMap<i32, Duration>,
}

impl Member {
    pub(crate) fn new(protocol: Protocol, number: u64, instance_id: Option<&str>) -> Self {
        let id = if protocol == Protocol::Classic { String::new() } else { format!("owner-{number}") };
        let instance_id = instance_id.map(Str::from);
        Self {
            protocol,
            group: GROUP,
            topic: TOPIC,
            id,
            instance_id,
            epoch: 0,
            is_rejoining: false,
            topic_id: Uuid::ZERO,
            assigned: BTreeSet::new(),
            owned: BTreeMap::new(),
        }
    }

    /// Makes it a stateless consumer of another topic.
    pub(crate) fn consuming(self, group: &'static str, topic: &'static str) -> Self {
        Self { group, topic, ..self }
    }

    /// Joins or stays in the group, and updates `assigned`.
    pub(crate) async fn heartbeat(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        match self.protocol {
            Protocol::Consumer => self.consumer_heartbeat(cluster, self.epoch).await,
            Protocol::Streams => self.streams_heartbeat(cluster, self.epoch).await,
            Protocol::Classic => Box::pin(self.classic_heartbeat(cluster)).await,
        }
    }

    /// Keeps its epoch, so that it can try to use it afterwards.
    pub(crate) async fn leave(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        match self.protocol {
            Protocol::Consumer => self.consumer_heartbeat(cluster, -1).await,
            Protocol::Streams => self.streams_heartbeat(cluster, -1).await,
            Protocol::Classic => {
                let member = MemberIdentity {
                    member_id: self.id(),
                    group_instance_id: self.instance_id.clone(),
                    ..Default::default()
                };
                let request = LeaveGroupRequest {
                    group_id: self.group.into(),
                    members: vec![member],
                    ..Default::default()
                };
                let response =
                    cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?;
                check(response.error_code).and_then(|()| check(response.members[0].error_code))
            }
        }
    }

    /// The coordinator must refuse this member in an epoch that has not begun, and a streams group must refuse other protocols.
    pub(super) async fn check_impostors(&self, cluster: &Cluster) {
        let mut impostor =
            Self { id: self.id.clone(), epoch: self.epoch + 1_000, ..Self::new(self.protocol, 0, None) };
        impostor.instance_id.clone_from(&self.instance_id);
        let result = match self.protocol {
            // It would join again.
            Protocol::Classic => return,
            _ => impostor.heartbeat(cluster).await,
        };
        assert!(result.is_err(), "{} is accepted in an epoch that has not begun", self.id);
        if self.protocol == Protocol::Streams {
            let mut stranger = Self::new(pick(&[Protocol::Classic, Protocol::Consumer]), 0, None);
            if stranger.heartbeat(cluster).await.is_ok() {
                // The group may have become empty meanwhile.
                let late = commit_all(cluster, GROUP, &self.committer(), &[offset(0)]).await;
                assert!(
                    !late.is_ok_and(|results| results[0].1.is_ok()),
                    "a member of another protocol has joined {}",
                    self.id
                );
            }
        }
    }

    pub(crate) fn committer(&self) -> Committer {
        Committer { member_id: self.id.clone(), generation_id: self.epoch }
    }

    fn id(&self) -> Str {
        self.id.as_str().into()
    }

    async fn consumer_heartbeat(&mut self, cluster: &Cluster, member_epoch: i32) -> Result<(), ClientError> {
        let partitions = self.owned.keys().copied().collect();
        let owned = RequestTopicPartitions { topic_id: self.topic_id, partitions, ..Default::default() };
        let request = ConsumerGroupHeartbeatRequest {
            group_id: self.group.into(),
            member_id: self.id(),
            member_epoch,
            instance_id: self.instance_id.clone(),
            rebalance_timeout_ms: TIMEOUT_MS,
            subscribed_topic_names: Some(vec![self.topic.into()]),
            topic_partitions: Some(if self.owned.is_empty() { Vec::new() } else { vec![owned] }),
            ..Default::default()
        };
        let response = cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?;
        check(response.error_code)?;
        self.epoch = self.epoch.max(response.member_epoch);
        if let Some(assignment) = response.assignment {
            self.assigned.clear();
            for topic in assignment.topic_partitions {
                self.topic_id = topic.topic_id;
                self.assigned.extend(topic.partitions);
            }
        }
        Ok(())
    }

    async fn streams_heartbeat(&mut self, cluster: &Cluster, member_epoch: i32) -> Result<(), ClientError> {
        let subtopology = Subtopology {
            subtopology_id: SUBTOPOLOGY.into(),
            source_topics: vec![self.topic.into()],
            state_changelog_topics: (self.topic == TOPIC)
                .then(|| TopicInfo { name: "owners-changelog".into(), ..Default::default() })
                .into_iter()
                .collect(),
            ..Default::default()
        };
        let topology = Topology { subtopologies: vec![subtopology], ..Default::default() };
        let partitions = self.owned.keys().copied().collect();
        let owned = RequestTaskIds { subtopology_id: SUBTOPOLOGY.into(), partitions, ..Default::default() };
        let request = StreamsGroupHeartbeatRequest {
            group_id: self.group.into(),
            member_id: self.id(),
            member_epoch,
            rebalance_timeout_ms: TIMEOUT_MS,
            topology: (member_epoch == 0).then(|| Box::new(topology)),
            active_tasks: Some(if self.owned.is_empty() { Vec::new() } else { vec![owned] }),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            process_id: (member_epoch == 0).then(|| self.id()),
            user_endpoint: (member_epoch == 0)
                .then(|| Box::new(RequestEndpoint { host: self.id(), port: PORT, ..Default::default() })),
            ..Default::default()
        };
        let response = cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?;
        check(response.error_code)?;
        self.epoch = self.epoch.max(response.member_epoch);
        if let Some(tasks) = response.active_tasks {
            assert!(tasks.iter().all(|it| &*it.subtopology_id == SUBTOPOLOGY), "{} gets {tasks:?}", self.id);
            self.assigned = tasks.into_iter().flat_map(|it| it.partitions).collect();
        }
        Ok(())
    }

    async fn classic_heartbeat(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        if self.epoch > 0 && !self.is_rejoining {
            let request = HeartbeatRequest {
                group_id: self.group.into(),
                generation_id: self.epoch,
                member_id: self.id(),
                group_instance_id: self.instance_id.clone(),
                ..Default::default()
            };
            let result = check(
                cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?.error_code,
            );
            if !result.as_ref().is_err_and(|it| {
                matches!(it.code(), Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration))
            }) {
                return result;
            }
        }
        self.assigned.clear();
        self.owned.clear();
        self.is_rejoining = true;
        self.join(cluster).await?;
        self.is_rejoining = false;
        Ok(())
    }

    /// An assignment is a byte for each partition.
    async fn join(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        // A consumer's subscription in version 0: one topic, and no user data.
        let subscription =
            [&[0, 0, 0, 0, 0, 1, 0, self.topic.len() as u8], self.topic.as_bytes(), &[0; 4]].concat();
        let joined = loop {
            let metadata = subscription.clone().into();
            let request = JoinGroupRequest {
                group_id: self.group.into(),
                session_timeout_ms: TIMEOUT_MS,
                rebalance_timeout_ms: TIMEOUT_MS,
                member_id: self.id(),
                group_instance_id: self.instance_id.clone(),
                protocol_type: if self.topic == TOPIC { "owners" } else { "consumer" }.into(),
                protocols: vec![JoinGroupRequestProtocol {
                    name: "in-turn".into(),
                    metadata,
                    ..Default::default()
                }],
                ..Default::default()
            };
            let response = cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?;
            if response.error_code != ErrorCode::MemberIdRequired.code() {
                break check(response.error_code).map(|()| response)?;
            }
            self.id = response.member_id.to_string();
        };
        self.id = joined.member_id.to_string();
        let share =
            |index| (0..PARTITIONS as u8).skip(index).step_by(joined.members.len()).collect::<Bytes>();
        let members = joined.members.iter().enumerate().filter(|_| !joined.skip_assignment);
        let assignments = members.map(|(index, it)| SyncGroupRequestAssignment {
            member_id: it.member_id.clone(),
            assignment: share(index),
            ..Default::default()
        });
        let request = SyncGroupRequest {
            group_id: self.group.into(),
            generation_id: joined.generation_id,
            member_id: self.id(),
            group_instance_id: self.instance_id.clone(),
            protocol_type: joined.protocol_type.clone(),
            protocol_name: joined.protocol_name.clone(),
            assignments: assignments.collect(),
            ..Default::default()
        };
        let response = cluster.send_to_coordinator(CoordinatorKind::Group, self.group, &request).await?;
        check(response.error_code)?;
        (self.epoch, self.assigned) =
            (joined.generation_id, response.assignment.iter().map(|it| i32::from(*it)).collect());
        Ok(())
    }
}
