//! Consumer groups: their members and state.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::groups::{self, RawDescription, decode_assignment};
use client::admin::on_all_brokers;
use client::{ClientError, CoordinatorKind, Target, Topics};
use model::{BrokerId, ErrorCode};
use protocol::messages::consumer_group_describe::{
    Assignment, DescribedGroup as ConsumerGroup, Member as ConsumerMember,
};
use protocol::messages::describe_groups::{DescribedGroup as ClassicGroup, DescribedGroupMember};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse};

use super::{Admin, Node, Partition};
use crate::throwable::Throwable;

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
const OFFSETS_TOPIC: &str = "__consumer_offsets";
const CONSUMER_PROTOCOL: &str = "consumer";

impl Admin {
    /// Lists the groups of all brokers, sorted by name.
    pub(crate) async fn groups(&self) -> Result<Vec<GroupListing>, Throwable> {
        let mut groups = BTreeMap::new();
        for response in self.retrying(async || self.list_groups_once().await).await? {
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

    /// Fails with a transient error if the list may be incomplete: a broker lists only the groups that it coordinates at that moment.
    async fn list_groups_once(&self) -> Result<Vec<ListGroupsResponse>, ClientError> {
        // Naming the topic would count as a denied access for a user who may not describe it.
        let coordinators = async || -> Result<Vec<_>, ClientError> {
            let topics = self.cluster.metadata(Topics::All).await?.topics;
            let partitions =
                topics.iter().filter(|it| &*it.name == OFFSETS_TOPIC).flat_map(|it| &it.partitions);
            Ok(partitions.map(|it| (it.leader, it.leader_epoch)).collect())
        };
        let (before, mut responses) = (coordinators().await?, Vec::new());
        for (broker, response) in on_all_brokers(&self.cluster, &ListGroupsRequest::default()).await? {
            let response = response?;
            ClientError::check(response.error_code, None, || format!("the groups of broker {broker}"))?;
            responses.push(response);
        }
        if before.iter().any(|(leader, _)| leader.is_none()) || coordinators().await? != before {
            let message = Some(format!(
                "A partition of {OFFSETS_TOPIC} has no stable leader, so its groups cannot be listed."
            ));
            return Err(ClientError::Refused {
                code: ErrorCode::CoordinatorNotAvailable,
                message,
                what: "groups".to_owned(),
            });
        }
        Ok(responses)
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

    async fn coordinator(&self, group: &str) -> Result<Node, ClientError> {
        let request = FindCoordinatorRequest { coordinator_keys: vec![group.into()], ..Default::default() };
        let found =
            self.cluster.send_any(&request).await?.coordinators.into_iter().next().unwrap_or_default();
        ClientError::check(found.error_code, found.error_message.as_deref(), || {
            format!("the coordinator of {group}")
        })?;
        Ok(Node {
            is_fenced: false,
            id: found.node_id,
            host: found.host.to_string(),
            port: found.port,
            rack: None,
        })
    }

    /// Describes one group, retrying transient errors.
    pub(crate) async fn describe_group(&self, id: &str) -> Result<Group, Throwable> {
        let describe = async || {
            let coordinator = self.coordinator(id).await?;
            Ok((
                groups::describe_raw(&self.cluster, Target::Broker(BrokerId(coordinator.id)), id).await?,
                coordinator,
            ))
        };
        match self.retrying(describe).await? {
            (RawDescription::Consumer(group), coordinator) => Ok(of_consumers(group, coordinator)),
            (RawDescription::Classic(group), coordinator) => classic(group, coordinator),
        }
    }

    /// Describes groups with shared requests, and fails with the first error.
    pub(crate) async fn describe_groups(&self, ids: &[String]) -> Result<Vec<Group>, Throwable> {
        let (mut described, mut nodes) = (Vec::new(), BTreeMap::<i32, Node>::new());
        if ids.len() > 1 {
            nodes.extend(self.nodes().await?.into_iter().map(|node| (node.id, node)));
            let names: Vec<&str> = ids.iter().map(String::as_str).collect();
            described = groups::describe_all_raw(&self.cluster, &names).await;
        }
        let (mut described, mut all) = (described.into_iter(), Vec::with_capacity(ids.len()));
        for id in ids {
            let found = described.next().and_then(Result::ok);
            all.push(
                match found.and_then(|(coordinator, group)| Some((nodes.get(&coordinator.0)?.clone(), group)))
                {
                    Some((coordinator, RawDescription::Consumer(group))) => of_consumers(group, coordinator),
                    Some((coordinator, RawDescription::Classic(group))) => classic(group, coordinator)?,
                    // On its own, the request fails with the exception that Java's tool prints.
                    None => self.describe_group(id).await?,
                },
            );
        }
        Ok(all)
    }

    /// Deletes groups and returns one result per group.
    pub(crate) async fn delete_groups(
        &self,
        ids: &[String],
    ) -> Result<BTreeMap<String, Result<(), Throwable>>, Throwable> {
        let names: Vec<&str> = ids.iter().map(String::as_str).collect();
        let mut deleted = BTreeMap::new();
        for (id, result) in groups::delete(&self.cluster, &names).await {
            if let Err(error) = &result {
                // Only an error code in the DeleteGroups response is a result. Other failures end the command.
                if !matches!(error, ClientError::Refused { .. }) {
                    return Err(error.clone().into());
                }
                self.cluster.coordinator(CoordinatorKind::Group, &id).await?;
            }
            deleted.insert(id, result.map_err(Throwable::from));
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
    let assignment = decode_assignment(bytes).unwrap_or_default();
    let of_topic = assignment.assigned_partitions.iter();
    of_topic
        .flat_map(|topic| topic.partitions.iter().map(|index| Partition::new(&topic.topic, *index)))
        .collect()
}
