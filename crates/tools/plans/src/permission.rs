//! The permission that a change needs, checked before the change with the operations that the brokers report.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use client::admin::configs::{self, Resource, ResourceKind};
use client::{Cluster, CoordinatorKind, Target};
use model::{BrokerId, ErrorCode};
use protocol::Str;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use security::acl::{Operation, ResourceType};

use crate::Refusal;

/// A broker's value for authorized operations that it does not report.
const UNREPORTED: i32 = i32::MIN;
/// The last version of DescribeGroups that reports the operations on a group of any type, and on one that does not exist.
const DESCRIBE_GROUPS_VERSION: i16 = 5;
const NAMES_PER_REQUEST: usize = 1_000;

#[derive(Clone, Copy, Debug)]
pub enum Permission<'a> {
    Topic(Operation, &'a str),
    Group(Operation, &'a str),
    Cluster(Operation),
    /// Only Write can be checked.
    TransactionalId(Operation, &'a str),
}

impl Permission<'_> {
    /// Brokers silently leave out the topics that the user may not describe. Only a wildcard ACL covers the name `*`.
    pub const DESCRIBE_ALL_TOPICS: Self = Self::Topic(Operation::Describe, "*");

    /// Returns a refusal if the brokers report that the user lacks the permission.
    pub async fn refusal(self, cluster: &Cluster) -> Option<Refusal> {
        let is_denied = match self {
            Self::Topic(Operation::AlterConfigs, name) => {
                !may_configure(cluster, ResourceKind::Topic, name).await
            }
            Self::Cluster(Operation::AlterConfigs) => !may_configure(cluster, ResourceKind::Broker, "").await,
            Self::Topic(operation, name) => !denied_topics(cluster, operation, &[name]).await.is_empty(),
            Self::Group(operation, id) => !denied_groups(cluster, operation, &[id]).await.is_empty(),
            Self::Cluster(operation) => lacks(on_cluster(cluster).await?, operation),
            Self::TransactionalId(operation, id) => {
                operation == Operation::Write && !may_write(cluster, id).await
            }
        };
        is_denied.then(|| self.denied())
    }

    /// Returns the refusal for a user who lacks the permission.
    #[must_use]
    pub fn denied(self) -> Refusal {
        let code = match self {
            Self::Topic(..) => ErrorCode::TopicAuthorizationFailed,
            Self::Group(..) => ErrorCode::GroupAuthorizationFailed,
            Self::Cluster(_) => ErrorCode::ClusterAuthorizationFailed,
            Self::TransactionalId(..) => ErrorCode::TransactionalIdAuthorizationFailed,
        };
        Refusal { code, message: format!("you need {self}") }
    }
}

/// Brokers do not report the permissions on a transactional id, but check them before they reject a producer id that nobody has.
async fn may_write(cluster: &Cluster, id: &str) -> bool {
    let request =
        EndTxnRequest { transactional_id: id.into(), producer_id: i64::MAX, ..EndTxnRequest::default() };
    let response = cluster.send_to_coordinator(CoordinatorKind::Transaction, id, &request).await;
    !response.is_ok_and(|it| it.error_code == ErrorCode::TransactionalIdAuthorizationFailed.code())
}

/// Brokers report operations only to a user with Describe, which AlterConfigs does not imply. So this validates an empty change.
async fn may_configure(cluster: &Cluster, kind: ResourceKind, name: &str) -> bool {
    let answers = configs::alter(cluster, &[(Resource::new(kind, name), Vec::new())], true).await;
    let mut codes = answers.iter().filter_map(|(_, answer)| answer.as_ref().err()?.code());
    !codes.any(|code| {
        matches!(code, ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed)
    })
}

fn lacks(granted: i32, operation: Operation) -> bool {
    granted != UNREPORTED && granted & (1 << operation.code()) == 0
}

/// Interprets a described resource. A user who may not describe it cannot have a permission that implies Describe.
fn is_denied(operation: Operation, granted: i32, is_hidden: bool) -> bool {
    if is_hidden { operation.implies(Operation::Describe) } else { lacks(granted, operation) }
}

/// Returns the topics on which the user is known to lack the permission.
pub async fn denied_topics(cluster: &Cluster, operation: Operation, names: &[&str]) -> BTreeSet<String> {
    let mut denied = BTreeSet::new();
    for names in names.chunks(NAMES_PER_REQUEST) {
        let topic = |name: &&str| MetadataRequestTopic {
            name: Some((*name).into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(names.iter().map(topic).collect()),
            allow_auto_topic_creation: false,
            include_topic_authorized_operations: true,
            ..MetadataRequest::default()
        };
        for topic in cluster.send_any(&request).await.map_or_default(|response| response.topics) {
            let is_hidden = topic.error_code == ErrorCode::TopicAuthorizationFailed.code();
            if is_denied(operation, topic.topic_authorized_operations, is_hidden) {
                denied.extend(topic.name.as_deref().map(str::to_owned));
            }
        }
    }
    denied
}

/// Returns the groups on which the user is known to lack the permission.
pub(crate) async fn denied_groups(cluster: &Cluster, operation: Operation, ids: &[&str]) -> BTreeSet<String> {
    let mut by_coordinator: BTreeMap<BrokerId, Vec<Str>> = BTreeMap::new();
    let mut denied = BTreeSet::new();
    for id in ids {
        match cluster.coordinator(CoordinatorKind::Group, id).await {
            Ok(coordinator) => by_coordinator.entry(coordinator).or_default().push((*id).into()),
            Err(error)
                if is_denied(
                    operation,
                    UNREPORTED,
                    error.code() == Some(ErrorCode::GroupAuthorizationFailed),
                ) =>
            {
                denied.insert((*id).to_owned());
            }
            Err(_) => {}
        }
    }
    for (coordinator, ids) in &by_coordinator {
        for ids in ids.chunks(NAMES_PER_REQUEST) {
            let request = DescribeGroupsRequest {
                groups: ids.to_vec(),
                include_authorized_operations: true,
                ..DescribeGroupsRequest::default()
            };
            let response =
                cluster.send_at_most(Target::Broker(*coordinator), DESCRIBE_GROUPS_VERSION, &request).await;
            for group in response.map_or_default(|response| response.groups) {
                let is_hidden = group.error_code == ErrorCode::GroupAuthorizationFailed.code();
                if is_denied(operation, group.authorized_operations, is_hidden) {
                    denied.insert(group.group_id.to_string());
                }
            }
        }
    }
    denied
}

/// Returns whether the user has every permission that brokers report for the cluster, as with an ACL for All.
pub(crate) async fn has_all_on_cluster(cluster: &Cluster) -> bool {
    let granted = on_cluster(cluster).await.unwrap_or(0);
    ResourceType::Cluster.operations().iter().all(|operation| !lacks(granted, *operation))
}

async fn on_cluster(cluster: &Cluster) -> Option<i32> {
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        endpoint_type: if cluster.is_of_controllers() { 2 } else { 1 },
        ..DescribeClusterRequest::default()
    };
    let response = cluster.send_any(&request).await.ok()?;
    (response.error_code == 0).then_some(response.cluster_authorized_operations)
}

impl fmt::Display for Permission<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(operation, name) => write!(f, "the {} permission on topic {name}", operation.title()),
            Self::Group(operation, id) => write!(f, "the {} permission on group {id}", operation.title()),
            Self::Cluster(operation) => write!(f, "the {} permission on the cluster", operation.title()),
            Self::TransactionalId(operation, id) => {
                write!(f, "the {} permission on transactional id {id}", operation.title())
            }
        }
    }
}
