//! Deleted topics that can still be restored. Only Ottla brokers support this.

use protocol::deleted_topics::{DELETED_ID_TAG, DeletedTopic, DeletedTopics, LIST_TAG};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::{Bytes, Message as _};

use crate::{ClientError, Cluster};

/// Lists the deleted topics that the caller may see. Returns `None` if the cluster does not keep deleted
/// topics.
///
/// # Errors
/// The controller does not respond.
pub async fn list(cluster: &Cluster) -> Result<Option<Vec<DeletedTopic>>, ClientError> {
    // With `validate_only`, a broker that ignores the tagged field creates nothing.
    let mut request = CreateTopicsRequest { validate_only: true, ..CreateTopicsRequest::default() };
    request.unknown_tags.push(LIST_TAG, Bytes::new());
    let response = cluster.send_to_controller(&request).await?;
    let Some(found) = response.unknown_tags.get(LIST_TAG) else { return Ok(None) };
    let found = DeletedTopics::from_bytes(found.clone(), 0);
    found.map(|found| Some(found.topics)).map_err(|error| ClientError::Invalid(error.to_string()))
}

/// Restores a topic, or only validates that if `validate_only` is set. Its partitions get leaders a few
/// seconds later, provided that a broker still has their files.
///
/// # Errors
/// The topic cannot be restored.
pub async fn bring_back(
    cluster: &Cluster,
    topic: &DeletedTopic,
    validate_only: bool,
) -> Result<(), ClientError> {
    // The request has no partitions, so no broker can mistake it for the creation of a new topic.
    let mut wanted = CreatableTopic { name: topic.name.clone(), ..CreatableTopic::default() };
    wanted.unknown_tags.push(DELETED_ID_TAG, Bytes::copy_from_slice(&topic.topic_id.0));
    let request =
        CreateTopicsRequest { topics: vec![wanted], validate_only, ..CreateTopicsRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    cluster.forget_topic(&topic.name);
    let answer = response.topics.first();
    let answer =
        answer.ok_or_else(|| ClientError::Invalid("the response does not include the topic".to_owned()))?;
    ClientError::check(answer.error_code, answer.error_message.as_deref(), || format!("topic {}", topic.name))
}
