//! Deleted topics that can still be undeleted. Only Ottla brokers support this.

use protocol::deleted_topics::DeletedTopic;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::tags;

use super::private::read_tag;
use crate::{ClientError, Cluster};

/// Lists the deleted topics that the caller may see. Returns `None` if the cluster does not keep deleted
/// topics.
///
/// # Errors
/// The controller does not respond.
pub async fn list(cluster: &Cluster) -> Result<Option<Vec<DeletedTopic>>, ClientError> {
    // With `validate_only`, a broker that ignores the tagged field creates nothing.
    let mut request = CreateTopicsRequest { validate_only: true, ..CreateTopicsRequest::default() };
    request.unknown_tags.mark(tags::DELETED_TOPICS);
    let response = cluster.send_to_controller(&request).await?;
    Ok(read_tag(&response.unknown_tags, tags::DELETED_TOPICS)?.map(|found| found.topics))
}

/// Undeletes a topic, or only validates that if `validate_only` is set. Its partitions get leaders a few
/// seconds later, provided that a broker still has their files.
///
/// # Errors
/// The topic cannot be undeleted.
pub async fn bring_back(
    cluster: &Cluster,
    topic: &DeletedTopic,
    validate_only: bool,
) -> Result<(), ClientError> {
    // The request has no partitions, so no broker can mistake it for the creation of a new topic.
    let mut wanted = CreatableTopic { name: topic.name.clone(), ..CreatableTopic::default() };
    wanted.unknown_tags.set(tags::UNDELETE, &topic.topic_id);
    let request =
        CreateTopicsRequest { topics: vec![wanted], validate_only, ..CreateTopicsRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    cluster.forget_topic(&topic.name);
    let answer = response.topics.first();
    let answer =
        answer.ok_or_else(|| ClientError::Invalid("the response does not include the topic".to_owned()))?;
    ClientError::check(answer.error_code, answer.error_message.as_deref(), || format!("topic {}", topic.name))
}
