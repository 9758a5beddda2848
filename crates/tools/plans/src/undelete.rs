//! Undeletes a topic.

use client::admin::deleted_topics;
use client::{ClientError, Cluster};
use model::ErrorCode;
use protocol::deleted_topics::DeletedTopic;

use crate::Plan;

pub async fn plan(cluster: &Cluster, topic: &DeletedTopic) -> Result<Plan, ClientError> {
    let name = &topic.name;
    let mut plan = Plan::new(format!("undelete topic {name}"));
    if let Err(error) = deleted_topics::bring_back(cluster, topic, true).await {
        match error.code() {
            Some(code @ ErrorCode::TopicAlreadyExists) => {
                plan.refuse(code, format!("another topic {name} already exists. Delete it first"));
            }
            Some(code @ ErrorCode::TopicAuthorizationFailed) => {
                plan.refuse(code, format!("you need the Create and Delete permissions on topic {name}"));
            }
            _ => return Err(error),
        }
    }
    Ok(plan)
}
