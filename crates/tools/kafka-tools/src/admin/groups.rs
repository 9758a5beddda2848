//! Consumer groups: their members and state.

use std::collections::{BTreeMap, BTreeSet};

use client::{CoordinatorKind, Target};
use model::ErrorCode;
use protocol::messages::consumer_group_describe::{
    Assignment, ConsumerGroupDescribeRequest, DescribedGroup as ConsumerGroup, Member as ConsumerMember,
};
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribedGroup as ClassicGroup, DescribedGroupMember,
};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::records::data::consumer_protocol_assignment::ConsumerProtocolAssignment;
use protocol::{Decoder, Message, Request};

use super::{Admin, Node, Partition, may_try_again};
use crate::throwable::{Throwable, check};

#[derive(Clone, Debug)]
pub(crate) struct GroupListing {
    pub(crate) id: String,
    pub(crate) kind: String,
    pub(crate) protocol: String,
    pub(crate) state: String,
}

/// A consumer group of the classic or the KIP-848 protocol.
#[derive(Clone, Debug)]
pub(crate) struct Group {
    pub(crate) id: String,
    pub(crate) state: String,
    pub(crate) assignor: String,
    pub(crate) epoch: Option<i32>,
    pub(crate) assignment_epoch: Option<i32>,
    pub(crate) coordinator: Node,
    pub(crate) members: Vec<Member>,
}

#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) id: String,
    pub(crate) instance_id: Option<String>,
    pub(crate) client_id: String,
    pub(crate) host: String,
    pub(crate) epoch: Option<i32>,
    pub(crate) assignment: BTreeSet<Partition>,
    pub(crate) target_assignment: BTreeSet<Partition>,
    /// Whether the member uses the KIP-848 protocol. `None` if the broker does not report it.
    pub(crate) is_upgraded: Option<bool>,
}

/// The type assumed if a broker does not report group types.
const CLASSIC: &str = "Classic";
/// Group types as the tools print them. Brokers send them in lower case.
const TYPES: [&str; 4] = [CLASSIC, "Consumer", "Share", "Streams"];
/// The last version of OffsetFetch and OffsetCommit that identifies topics by name.
const LAST_VERSION_WITH_NAMES: i16 = 9;
const CONSUMER_PROTOCOL: &str = "consumer";

impl Admin {
    /// Lists the groups of all brokers, sorted by name.
    pub(crate) async fn groups(&self) -> Result<Vec<GroupListing>, Throwable> {
        let mut groups = BTreeMap::new();
        for node in self.nodes().await? {
            let response = self.ask_broker(node.id, &ListGroupsRequest::default()).await?;
            // A broker whose coordinator is not running has no groups.
            if ErrorCode::from_code(response.error_code) != ErrorCode::CoordinatorNotAvailable {
                check(response.error_code, None)?;
            }
            for group in response.groups {
                let is_it = |kind: &&&str| kind.eq_ignore_ascii_case(&group.group_type);
                let kind = TYPES.iter().find(is_it).unwrap_or(&CLASSIC);
                let listing = GroupListing {
                    id: group.group_id.to_string(),
                    kind: (*kind).to_owned(),
                    protocol: group.protocol_type.to_string(),
                    state: group.group_state.to_string(),
                };
                groups.insert(listing.id.clone(), listing);
            }
        }
        Ok(groups.into_values().collect())
    }

    /// Lists only the consumer groups.
    pub(crate) async fn consumer_groups(&self) -> Result<Vec<GroupListing>, Throwable> {
        let mut groups = self.groups().await?;
        groups.retain(|group| {
            let is_known = ["classic", "consumer"].iter().any(|kind| group.kind.eq_ignore_ascii_case(kind));
            is_known && matches!(&*group.protocol, "" | CONSUMER_PROTOCOL)
        });
        Ok(groups)
    }

    /// Sends a request to the coordinator of a group.
    pub(super) async fn ask_coordinator<Q: Request>(
        &self,
        group: &str,
        request: &Q,
    ) -> Result<Q::Response, Throwable> {
        let sent = self.cluster().send_to_coordinator(CoordinatorKind::Group, group, request).await;
        sent.map_err(|error| super::thrown(&error))
    }

    /// Like [`Self::ask_coordinator`], but in a version that identifies topics by name rather than by ID.
    pub(super) async fn ask_coordinator_by_name<Q: Request>(
        &self,
        group: &str,
        request: &Q,
    ) -> Result<Q::Response, Throwable> {
        let target = Target::Coordinator(CoordinatorKind::Group, group);
        let sent = self.cluster().send_at_most(target, LAST_VERSION_WITH_NAMES, request).await;
        sent.map_err(|error| super::thrown(&error))
    }

    async fn coordinator(&self, group: &str) -> Result<Node, Throwable> {
        let request = FindCoordinatorRequest { coordinator_keys: vec![group.into()], ..Default::default() };
        let deadline = self.deadline();
        loop {
            let response = self.ask(&request).await?;
            let found = response.coordinators.into_iter().next().unwrap_or_default();
            if may_try_again(found.error_code, deadline).await {
                continue;
            }
            check(found.error_code, found.error_message.as_deref())?;
            return Ok(Node {
                id: found.node_id,
                host: found.host.to_string(),
                port: found.port,
                rack: None,
            });
        }
    }

    /// Describes one group, retrying transient errors.
    pub(crate) async fn describe_group(&self, id: &str) -> Result<Group, Throwable> {
        let deadline = self.deadline();
        loop {
            let coordinator = self.coordinator(id).await?;
            let (code, described) = self.describe_at(coordinator, id).await?;
            if !may_try_again(code, deadline).await {
                return described;
            }
        }
    }

    /// Tries ConsumerGroupDescribe first, then falls back to DescribeGroups for a classic group.
    async fn describe_at(
        &self,
        coordinator: Node,
        id: &str,
    ) -> Result<(i16, Result<Group, Throwable>), Throwable> {
        let request = ConsumerGroupDescribeRequest { group_ids: vec![id.into()], ..Default::default() };
        match self.ask_broker(coordinator.id, &request).await {
            Err(error) if error.is("UnsupportedVersionException") => {}
            Err(error) => return Err(error),
            Ok(response) => {
                let group = response.groups.into_iter().next().unwrap_or_default();
                let code = ErrorCode::from_code(group.error_code);
                if !matches!(code, ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion) {
                    let checked = check(group.error_code, group.error_message.as_deref());
                    return Ok((group.error_code, checked.map(|()| of_consumers(group, coordinator))));
                }
            }
        }
        let request = DescribeGroupsRequest { groups: vec![id.into()], ..Default::default() };
        let response = self.ask_broker(coordinator.id, &request).await?;
        let group = response.groups.into_iter().next().unwrap_or_default();
        let checked = check(group.error_code, group.error_message.as_deref());
        Ok((group.error_code, checked.and_then(|()| classic(group, coordinator))))
    }

    /// Deletes groups and returns one result per group.
    pub(crate) async fn delete_groups(
        &self,
        ids: &[String],
    ) -> Result<BTreeMap<String, Result<(), Throwable>>, Throwable> {
        let mut deleted = BTreeMap::new();
        for id in ids {
            let request =
                DeleteGroupsRequest { groups_names: vec![id.as_str().into()], ..Default::default() };
            let deadline = self.deadline();
            let result = loop {
                let response = self.ask_coordinator(id, &request).await?;
                let result = response.results.into_iter().next().unwrap_or_default();
                if !may_try_again(result.error_code, deadline).await {
                    break result;
                }
            };
            deleted.insert(id.clone(), check(result.error_code, result.error_message.as_deref()));
        }
        Ok(deleted)
    }
}

fn of_consumers(group: ConsumerGroup, coordinator: Node) -> Group {
    let member = |member: ConsumerMember| Member {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.map(|id| id.to_string()),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        assignment: partitions(&member.assignment),
        target_assignment: partitions(&member.target_assignment),
        is_upgraded: match member.member_type {
            0 => Some(false),
            1 => Some(true),
            _ => None,
        },
    };
    Group {
        id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        assignor: group.assignor_name.to_string(),
        epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        coordinator,
        members: group.members.into_iter().map(member).collect(),
    }
}

fn partitions(assignment: &Assignment) -> BTreeSet<Partition> {
    let of_topic = assignment.topic_partitions.iter();
    of_topic
        .flat_map(|topic| topic.partitions.iter().map(|index| Partition::new(&topic.topic_name, *index)))
        .collect()
}

fn classic(group: ClassicGroup, coordinator: Node) -> Result<Group, Throwable> {
    if !matches!(&*group.protocol_type, "" | CONSUMER_PROTOCOL) {
        let message =
            format!("GroupId {} is not a consumer group ({}).", group.group_id, group.protocol_type);
        return Err(Throwable::illegal_argument(message));
    }
    let member = |member: DescribedGroupMember| Member {
        id: member.member_id.to_string(),
        instance_id: member.group_instance_id.map(|id| id.to_string()),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        epoch: None,
        assignment: assigned(&member.member_assignment),
        target_assignment: BTreeSet::new(),
        is_upgraded: None,
    };
    Ok(Group {
        id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        assignor: group.protocol_data.to_string(),
        epoch: None,
        assignment_epoch: None,
        coordinator,
        members: group.members.into_iter().map(member).collect(),
    })
}

/// Decodes a classic member's assignment. An undecodable assignment counts as empty.
fn assigned(bytes: &protocol::Bytes) -> BTreeSet<Partition> {
    let Some((version, rest)) = bytes.split_first_chunk::<2>() else { return BTreeSet::new() };
    let version = i16::from_be_bytes(*version).clamp(0, ConsumerProtocolAssignment::VERSION_MAX);
    let mut input = Decoder::new(bytes.slice_ref(rest));
    let assignment = ConsumerProtocolAssignment::read(&mut input, version).unwrap_or_default();
    let of_topic = assignment.assigned_partitions.iter();
    of_topic
        .flat_map(|topic| topic.partitions.iter().map(|index| Partition::new(&topic.topic, *index)))
        .collect()
}
