//! Describes groups of both the classic and the consumer protocol.

use bytes::Bytes;
use model::{BrokerId, ErrorCode};
use protocol::messages::consumer_group_describe::{
    self as newer, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
};
use protocol::messages::describe_groups::{self as classic, DescribeGroupsRequest, DescribeGroupsResponse};
use protocol::records::data::consumer_protocol_assignment::ConsumerProtocolAssignment;
use protocol::records::data::consumer_protocol_subscription::ConsumerProtocolSubscription;

use super::super::coordinators::AtCoordinators;
use super::super::{Answers, Wait};
use crate::consumer_protocol::without_version;
use crate::{ClientError, Cluster, CoordinatorKind, Target};

const CONSUMER_PROTOCOL: &str = "consumer";

/// The rebalance protocol of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupKind {
    Classic,
    /// KIP-848.
    Consumer,
}

#[derive(Clone, Debug, PartialEq)]
pub struct GroupDescription {
    pub group: String,
    pub kind: GroupKind,
    /// Such as `Stable` or `Empty`.
    pub state: String,
    /// Protocol type of a classic group, such as `consumer` or `connect`.
    pub protocol_type: String,
    pub assignor: String,
    pub coordinator: BrokerId,
    pub members: Vec<GroupMember>,
    /// The group epoch. Only KIP-848 groups have one.
    pub epoch: Option<i32>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct GroupMember {
    pub member_id: String,
    pub instance_id: Option<String>,
    pub client_id: String,
    pub host: String,
    pub topics: Vec<String>,
    pub assigned: Vec<(String, i32)>,
}

/// Describes each group and its members.
pub async fn describe(cluster: &Cluster, groups: &[&str]) -> Answers<GroupDescription> {
    let described = describe_all_raw(cluster, groups).await;
    let answers = groups.iter().zip(described).map(|(group, described)| {
        let answer = described.and_then(|(coordinator, description)| match description {
            RawDescription::Consumer(found) => Ok(from_consumer_group(found, coordinator)),
            // Brokers before Kafka 4.0 report a missing group as `Dead`.
            RawDescription::Classic(found) if found.group_state == "Dead" => Err(ClientError::Refused {
                code: ErrorCode::GroupIdNotFound,
                message: None,
                what: format!("group {group}"),
            }),
            RawDescription::Classic(found) => Ok(from_classic_group(found, coordinator)),
        });
        ((*group).to_owned(), answer)
    });
    answers.collect()
}

/// Like [`describe_raw`] for many groups. Returns each group's coordinator and description, in input order.
pub async fn describe_all_raw(
    cluster: &Cluster,
    groups: &[&str],
) -> Vec<Result<(BrokerId, RawDescription), ClientError>> {
    let consumer_api = AtCoordinators::<ConsumerGroupDescribeRequest, newer::DescribedGroup> {
        kind: CoordinatorKind::Group,
        version_max: i16::MAX,
        request: |group_ids| ConsumerGroupDescribeRequest {
            group_ids,
            ..ConsumerGroupDescribeRequest::default()
        },
        entries: |response| response.groups,
        status: |group| (group.group_id.clone(), group.error_code),
    };
    let classic_api = AtCoordinators::<DescribeGroupsRequest, classic::DescribedGroup> {
        kind: CoordinatorKind::Group,
        version_max: i16::MAX,
        request: |groups| DescribeGroupsRequest { groups, ..DescribeGroupsRequest::default() },
        entries: |response| response.groups,
        status: |group| (group.group_id.clone(), group.error_code),
    };
    let check = |code, message: Option<&str>, group: &str| {
        ClientError::check(code, message, || format!("group {group}"))
    };
    let (mut results, mut others, mut other_names) =
        (Vec::with_capacity(groups.len()), Vec::new(), Vec::new());
    let described = consumer_api.ask(cluster, groups, Wait::ForFailover).await;
    for (group, found) in groups.iter().zip(described) {
        let result = found.and_then(|(coordinator, found)| {
            check(found.error_code, found.error_message.as_deref(), group)?;
            Ok((coordinator, RawDescription::Consumer(found)))
        });
        if result.as_ref().err().and_then(ClientError::code).is_some_and(|code| super::is_other(code.code()))
        {
            others.push(results.len());
            other_names.push(*group);
        }
        results.push(result);
    }
    let described = classic_api.ask(cluster, &other_names, Wait::ForFailover).await;
    for (at, found) in others.into_iter().zip(described) {
        results[at] = found.and_then(|(coordinator, found)| {
            check(found.error_code, found.error_message.as_deref(), groups[at])?;
            Ok((coordinator, RawDescription::Classic(found)))
        });
    }
    results
}

/// A group's description with every field that the coordinator sent.
#[derive(Clone, Debug)]
pub enum RawDescription {
    Classic(classic::DescribedGroup),
    /// KIP-848.
    Consumer(newer::DescribedGroup),
}

/// Describes a group with ConsumerGroupDescribe, and falls back to DescribeGroups for a classic group.
///
/// # Errors
/// `coordinator` does not respond, or returns an error for the group.
pub async fn describe_raw(
    cluster: &Cluster,
    coordinator: Target<'_>,
    group: &str,
) -> Result<RawDescription, ClientError> {
    let what = || format!("group {group}");
    let missing = || ClientError::Invalid(format!("no response for group {group}"));
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    match cluster.send(coordinator, &request).await {
        Ok(ConsumerGroupDescribeResponse { groups, .. }) => {
            let found = groups.into_iter().next().ok_or_else(missing)?;
            if !super::is_other(found.error_code) {
                ClientError::check(found.error_code, found.error_message.as_deref(), what)?;
                return Ok(RawDescription::Consumer(found));
            }
        }
        Err(ClientError::UnsupportedVersion { .. }) => {}
        Err(error) => return Err(error),
    }
    let request = DescribeGroupsRequest { groups: vec![group.into()], ..DescribeGroupsRequest::default() };
    let DescribeGroupsResponse { groups, .. } = cluster.send(coordinator, &request).await?;
    let found = groups.into_iter().next().ok_or_else(missing)?;
    ClientError::check(found.error_code, found.error_message.as_deref(), what)?;
    Ok(RawDescription::Classic(found))
}

/// Decodes the assignment of a classic consumer. Returns `None` for the formats of other group protocols.
#[must_use]
pub fn decode_assignment(bytes: &Bytes) -> Option<ConsumerProtocolAssignment> {
    without_version(bytes).ok()
}

fn from_consumer_group(group: newer::DescribedGroup, coordinator: BrokerId) -> GroupDescription {
    let member = |member: newer::Member| GroupMember {
        member_id: member.member_id.to_string(),
        instance_id: member.instance_id.map(|id| id.to_string()),
        client_id: member.client_id.to_string(),
        host: member.client_host.to_string(),
        topics: member.subscribed_topic_names.iter().map(ToString::to_string).collect(),
        assigned: member
            .assignment
            .topic_partitions
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_name.to_string(), *index)))
            .collect(),
    };
    GroupDescription {
        group: group.group_id.to_string(),
        kind: GroupKind::Consumer,
        state: group.group_state.to_string(),
        protocol_type: CONSUMER_PROTOCOL.to_owned(),
        assignor: group.assignor_name.to_string(),
        coordinator,
        members: group.members.into_iter().map(member).collect(),
        epoch: Some(group.group_epoch),
    }
}

/// Converts a classic group. Member metadata is opaque unless the protocol type is `consumer`.
fn from_classic_group(group: classic::DescribedGroup, coordinator: BrokerId) -> GroupDescription {
    let is_consumer = group.protocol_type == CONSUMER_PROTOCOL;
    let member = |member: classic::DescribedGroupMember| {
        let subscription = is_consumer.then_some(&member.member_metadata);
        let subscription: Option<ConsumerProtocolSubscription> =
            subscription.and_then(|bytes| without_version(bytes).ok());
        let assignment = is_consumer.then_some(&member.member_assignment).and_then(decode_assignment);
        let assigned = assignment.into_iter().flat_map(|assignment| assignment.assigned_partitions);
        GroupMember {
            member_id: member.member_id.to_string(),
            instance_id: member.group_instance_id.map(|id| id.to_string()),
            client_id: member.client_id.to_string(),
            host: member.client_host.to_string(),
            topics: subscription.into_iter().flat_map(|s| s.topics).map(|topic| topic.to_string()).collect(),
            assigned: assigned
                .flat_map(|topic| {
                    let name = topic.topic.to_string();
                    topic.partitions.into_iter().map(move |index| (name.clone(), index))
                })
                .collect(),
        }
    };
    GroupDescription {
        group: group.group_id.to_string(),
        kind: GroupKind::Classic,
        state: group.group_state.to_string(),
        protocol_type: group.protocol_type.to_string(),
        assignor: group.protocol_data.to_string(),
        coordinator,
        members: group.members.into_iter().map(member).collect(),
        epoch: None,
    }
}
