//! Destructive operations that name a topic by its id, so that they spare a topic that was created again under the same name while a
//! user was confirming them.

use std::collections::HashMap;

use model::Uuid;
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};

use super::fan_out::{CHANGES_PER_REQUEST, add_batch};
use super::{Answers, topics};
use crate::{ClientError, Cluster};

/// Deletes topics, each given by name and id. They are deleted by name if the brokers report the zero id, as those before Kafka 2.8
/// do, or cannot delete by id.
///
/// # Errors
/// The controller does not respond.
pub async fn delete(cluster: &Cluster, wanted: &[(&str, Uuid)]) -> Result<Answers<()>, ClientError> {
    let mut answers = Vec::with_capacity(wanted.len());
    for batch in wanted.chunks(CHANGES_PER_REQUEST) {
        let deleted = delete_batch(cluster, batch).await;
        add_batch(&mut answers, deleted, batch.iter().map(|(name, _)| (*name).to_owned()))?;
    }
    Ok(answers)
}

async fn delete_batch(cluster: &Cluster, wanted: &[(&str, Uuid)]) -> Result<Answers<()>, ClientError> {
    let names: Vec<&str> = wanted.iter().map(|(name, _)| *name).collect();
    if wanted.iter().any(|(_, id)| id.is_zero()) {
        return topics::delete(cluster, &names).await;
    }
    let state = |(_, id): &(&str, Uuid)| DeleteTopicState {
        name: None,
        topic_id: *id,
        ..DeleteTopicState::default()
    };
    let request = DeleteTopicsRequest {
        topics: wanted.iter().map(state).collect(),
        timeout_ms: topics::timeout_ms(cluster),
        ..DeleteTopicsRequest::default()
    };
    let response = match cluster.send_to_controller(&request).await {
        Err(ClientError::UnsupportedVersion { .. }) => return topics::delete(cluster, &names).await,
        answered => answered?,
    };
    let results: HashMap<Uuid, _> =
        response.responses.iter().map(|result| (result.topic_id, result)).collect();
    let answers = wanted.iter().map(|(name, id)| {
        cluster.forget_topic(name);
        let answer = match results.get(id) {
            Some(found) => ClientError::check(found.error_code, found.error_message.as_deref(), || {
                format!("topic {name}")
            }),
            None => Err(ClientError::Invalid(format!("no response for topic {name}"))),
        };
        ((*name).to_owned(), answer)
    });
    Ok(answers.collect())
}

/// Deletes the records before each `(partition, offset)`, and returns the new log start offsets in the same order.
///
/// DeleteRecords has no topic ids, so the id is checked just before each attempt. `name` stays [pinned](Cluster::pin_topic) in `cluster`.
pub async fn delete_records(
    cluster: &Cluster,
    (name, id): (&str, Uuid),
    before: &[(i32, i64)],
) -> Vec<Result<i64, ClientError>> {
    cluster.pin_topic(name, id);
    cluster.forget_topic(name);
    let before: Vec<_> =
        before.iter().map(|(partition, offset)| (name.to_owned(), *partition, *offset)).collect();
    topics::delete_records(cluster, &before).await
}
