//! The permission that a change needs, to warn in its preview and to explain a refusal.

use std::fmt;

use axum::http::StatusCode;
use client::ClientError;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use security::acl::Operation;

use crate::answer::Failure;
use crate::user::User;

/// A broker's value for authorized operations that it does not report.
const UNREPORTED: i32 = i32::MIN;

#[derive(Clone, Copy, Debug)]
pub(super) enum Permission<'a> {
    Topic(Operation, &'a str),
    Cluster(Operation),
    DeleteGroup(&'a str),
    WriteTransactionalId(&'a str),
    Undelete(&'a str),
}

impl Permission<'_> {
    /// Returns a sentence if the brokers report that the user lacks the permission. They report it only for topics and the cluster.
    pub(super) async fn obstacle(self, user: &User) -> Option<String> {
        let (operation, granted) = match self {
            Self::Topic(operation, name) => {
                let topic =
                    MetadataRequestTopic { name: Some(name.into()), ..MetadataRequestTopic::default() };
                let request = MetadataRequest {
                    topics: Some(vec![topic]),
                    allow_auto_topic_creation: false,
                    include_topic_authorized_operations: true,
                    ..MetadataRequest::default()
                };
                let response = user.cluster.send_any(&request).await.ok()?;
                (operation, response.topics.first()?.topic_authorized_operations)
            }
            Self::Cluster(operation) => {
                let request = DescribeClusterRequest {
                    include_cluster_authorized_operations: true,
                    ..DescribeClusterRequest::default()
                };
                (operation, user.cluster.send_any(&request).await.ok()?.cluster_authorized_operations)
            }
            Self::DeleteGroup(_) | Self::WriteTransactionalId(_) | Self::Undelete(_) => return None,
        };
        (granted != UNREPORTED && granted & (1 << operation.code()) == 0).then(|| format!("You need {self}."))
    }

    /// Converts the error of `action`, such as `delete the topic`.
    pub(super) fn failure(self, action: &str, error: ClientError) -> Failure {
        let failure = Failure::about(&format!("failed to {action}"), error);
        if failure.status != StatusCode::FORBIDDEN {
            return failure;
        }
        Failure::new(StatusCode::FORBIDDEN, format!("failed to {action}: you need {self}"))
    }
}

impl fmt::Display for Permission<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic(operation, name) => write!(f, "the {} permission on topic {name}", operation.title()),
            Self::Cluster(operation) => write!(f, "the {} permission on the cluster", operation.title()),
            Self::DeleteGroup(id) => write!(f, "the Delete permission on group {id}"),
            Self::WriteTransactionalId(id) => write!(f, "the Write permission on transactional id {id}"),
            Self::Undelete(name) => write!(f, "the Create and Delete permissions on topic {name}"),
        }
    }
}
