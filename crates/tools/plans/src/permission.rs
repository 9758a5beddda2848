//! The permission that a change needs, checked before the change with the operations that the brokers report.

use std::fmt;

use client::{Cluster, CoordinatorKind};
use model::ErrorCode;
use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_groups::DescribeGroupsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;
use protocol::messages::streams_group_describe::StreamsGroupDescribeRequest;
use security::acl::Operation;

use crate::Refusal;

/// A broker's value for authorized operations that it does not report.
const UNREPORTED: i32 = i32::MIN;

#[derive(Clone, Copy, Debug)]
pub enum Permission<'a> {
    Topic(Operation, &'a str),
    /// Brokers report it only for a group that exists.
    Group(Operation, &'a str),
    Cluster(Operation),
    /// Brokers never report it, so it only explains a refusal.
    TransactionalId(Operation, &'a str),
}

impl Permission<'_> {
    /// Returns a refusal if the brokers report that the user lacks the permission.
    pub async fn refusal(self, cluster: &Cluster) -> Option<Refusal> {
        let (operation, granted) = match self {
            Self::Topic(operation, name) => (operation, on_topic(cluster, name).await?),
            Self::Group(operation, id) => (operation, on_group(cluster, id).await?),
            Self::Cluster(operation) => (operation, on_cluster(cluster).await?),
            Self::TransactionalId(..) => return None,
        };
        (granted != UNREPORTED && granted & (1 << operation.code()) == 0).then(|| self.denied())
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

async fn on_topic(cluster: &Cluster, name: &str) -> Option<i32> {
    let topic = MetadataRequestTopic { name: Some(name.into()), ..MetadataRequestTopic::default() };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let response = cluster.send_any(&request).await.ok()?;
    Some(response.topics.first()?.topic_authorized_operations)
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

/// Each type of group has its own request, and only that one reports the operations.
async fn on_group(cluster: &Cluster, id: &str) -> Option<i32> {
    macro_rules! ask {
        ($request:ident, $ids:ident) => {
            let request = $request {
                $ids: vec![id.into()],
                include_authorized_operations: true,
                ..$request::default()
            };
            let response = cluster.send_to_coordinator(CoordinatorKind::Group, id, &request).await;
            if let Some(group) = response.iter().flat_map(|it| &it.groups).find(|it| it.error_code == 0) {
                return Some(group.authorized_operations);
            }
        };
    }
    ask!(DescribeGroupsRequest, groups);
    ask!(ConsumerGroupDescribeRequest, group_ids);
    ask!(ShareGroupDescribeRequest, group_ids);
    ask!(StreamsGroupDescribeRequest, group_ids);
    None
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
