//! A KIP-848 group whose members are slow to give up partitions. No partition may have two owners at once.
//!
//! A member cannot tell when its session expires, and a deposed coordinator still answers heartbeats. So only a successful commit
//! proves that a member has owned a partition since it was assigned.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use client::admin::groups::{Committer, GroupOffset, commit_all};
use client::{ClientError, Cluster, CoordinatorKind};
use futures_util::future::join_all;
use model::{ErrorCode, Uuid};
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};
use virtual_os::elapsed;

use super::{Workload, without_final_check};
use crate::clients::check;
use crate::plan::Settings;
use crate::random::{one_in, pause};
use crate::world::{World, eventually};

const TOPIC: &str = "owned";
const GROUP: &str = "owners";
const PARTITIONS: i32 = 3;

/// The end of each proven ownership, by partition, start and member.
type Ownerships = RefCell<BTreeMap<(i32, Duration, String), Duration>>;

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    world.create_topic(TOPIC, PARTITIONS, Settings::new()).await;
    without_final_check(async move {
        let proven = Ownerships::default();
        let all_get_an_owner = async {
            while world.is_active() {
                pause(200..=200).await;
            }
            let repaired = elapsed();
            let is_owned =
                |index| proven.borrow().iter().any(|(key, until)| key.0 == index && *until > repaired);
            let check = async || match (0..PARTITIONS).find(|index| !is_owned(*index)) {
                Some(index) => Err(format!("partition {index} has no owner")),
                None => Ok(()),
            };
            eventually(&format!("group {GROUP}"), check).await;
        };
        tokio::select! {
            _ = join_all((0..3).map(|_| run_members(&world, &proven))) => {}
            () = all_get_an_owner => {}
        }
    })
}

/// Runs one member after another.
async fn run_members(world: &World, proven: &Ownerships) {
    let client = world.client();
    loop {
        let mut member = Member { id: format!("owner-{}", world.new_id()), ..Member::default() };
        while !(world.is_active() && one_in(8)) {
            let Err(error) = member.round(&client.cluster(), proven).await else { continue };
            client.recover("a member's request", &error).await;
            let is_fenced =
                matches!(error.code(), Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch));
            if is_fenced || member.epoch == 0 {
                break;
            }
        }
        if !one_in(4) {
            member.epoch = -1;
            drop(member.heartbeat(&client.cluster()).await);
        }
        pause(0..=2_000).await;
    }
}

#[derive(Default)]
struct Member {
    id: String,
    epoch: i32,
    topic_id: Uuid,
    assigned: BTreeSet<i32>,
    /// When each partition was assigned. Includes those that are yet to be given up.
    owned: BTreeMap<i32, Duration>,
}

impl Member {
    async fn round(&mut self, cluster: &Cluster, proven: &Ownerships) -> Result<(), ClientError> {
        self.heartbeat(cluster).await?;
        pause(100..=1_000).await;
        if !self.owned.is_empty() {
            self.commit(cluster, proven).await?;
        }
        if !one_in(3) {
            self.owned.retain(|index, _| self.assigned.contains(index));
        }
        Ok(())
    }

    async fn heartbeat(&mut self, cluster: &Cluster) -> Result<(), ClientError> {
        let partitions = self.owned.keys().copied().collect();
        let owned = RequestTopicPartitions { topic_id: self.topic_id, partitions, ..Default::default() };
        let request = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.id.as_str().into(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: 6_000,
            subscribed_topic_names: Some(vec![TOPIC.into()]),
            topic_partitions: Some(if self.owned.is_empty() { Vec::new() } else { vec![owned] }),
            ..Default::default()
        };
        let response = cluster.send_to_coordinator(CoordinatorKind::Group, GROUP, &request).await?;
        check(response.error_code)?;
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            self.assigned.clear();
            for topic in assignment.topic_partitions {
                self.topic_id = topic.topic_id;
                self.assigned.extend(topic.partitions);
            }
        }
        for index in &self.assigned {
            self.owned.entry(*index).or_insert_with(elapsed);
        }
        Ok(())
    }

    async fn commit(&self, cluster: &Cluster, proven: &Ownerships) -> Result<(), ClientError> {
        let committer = Committer { member_id: self.id.clone(), generation_id: self.epoch };
        for (&partition, &since) in &self.owned {
            let (topic, metadata, until) = (TOPIC.to_owned(), String::new(), elapsed());
            let offset = GroupOffset { topic, partition, offset: 0, leader_epoch: -1, metadata };
            commit_all(cluster, GROUP, &committer, &[offset]).await?.remove(0).1?;
            let mut proven = proven.borrow_mut();
            for ((_, start, other), end) in
                proven.iter().filter(|(key, _)| key.0 == partition && key.2 != self.id)
            {
                assert!(
                    *end <= since || until <= *start,
                    "partition {partition} had two owners: {} in {since:?}..{until:?}, and {other} in {start:?}..{end:?}",
                    self.id
                );
            }
            proven.insert((partition, since, self.id.clone()), until);
        }
        Ok(())
    }
}
