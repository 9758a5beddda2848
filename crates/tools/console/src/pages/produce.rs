//! Produces a single record from a form.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use bytes::Bytes;
use client::producer::partition_of;
use client::text::shell_quote;
use client::{NewRecord, Producer, ProducerOptions};
use model::ErrorCode;
use serde::Deserialize;
use serde_json::json;

use crate::answer::{Failure, Page};
use crate::ask::Missing;
use crate::topology::Topology;
use crate::user::User;

/// How long the leader waits for the in-sync replicas.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);

/// A record as submitted by the form.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Draft {
    /// If absent, the key selects the partition as in Kafka's clients.
    partition: Option<i32>,
    key: Option<String>,
    /// `None` is a tombstone.
    value: Option<String>,
    #[serde(default)]
    headers: Vec<(String, Option<String>)>,
}

pub(crate) async fn produce(user: &User, topic: &str, draft: &Draft) -> Result<Page, Failure> {
    let bytes = |text: &Option<String>| text.clone().map(Bytes::from);
    let key = bytes(&draft.key);
    let partition = choose_partition(user, topic, draft.partition, key.as_deref()).await?;
    let record = NewRecord {
        topic: topic.into(),
        partition: Some(partition),
        key,
        value: bytes(&draft.value),
        headers: draft.headers.iter().map(|(name, value)| (name.clone(), bytes(value))).collect(),
        timestamp: Some(user.now()),
    };
    let body = json!({ "topic": topic, "partition": partition, "offset": write(user, record).await? });
    Ok(Page::new(body, command(user, topic, partition, draft), Missing::default()))
}

/// Returns the requested partition, or else that of the key, after checking that it can be written.
pub(super) async fn choose_partition(
    user: &User,
    topic: &str,
    requested: Option<i32>,
    key: Option<&[u8]>,
) -> Result<i32, Failure> {
    let topology = Topology::of(user, topic).await?;
    let count = topology.topics.get(topic).map_or(0, |topic| topic.partitions.len());
    let partition = requested.unwrap_or_else(|| partition(key, count, rand::random()));
    if topology.leader(topic, partition).is_none() {
        let message = if usize::try_from(partition).is_ok_and(|index| index < count) {
            "the partition has no leader"
        } else {
            "there is no such partition"
        };
        return Err(Failure::new(StatusCode::CONFLICT, format!("{topic}-{partition}: {message}")));
    }
    Ok(partition)
}

/// Writes a record whose partition is set, and returns its offset once it is committed.
pub(super) async fn write(user: &User, record: NewRecord) -> Result<i64, Failure> {
    let partition_key = format!("{}-{}", record.topic, record.partition.unwrap_or_default());
    // One attempt with `acks=all`. After a failure, the user decides whether to send the record again.
    let options = ProducerOptions {
        acks: -1,
        idempotent: false,
        delivery_timeout: Duration::ZERO,
        ..ProducerOptions::default()
    };
    let producer = Producer::with_ack_timeout(Arc::clone(&user.cluster), options, ACK_TIMEOUT);
    let written = match producer.send(record).await?.await {
        Err(error) if error.code() == Some(ErrorCode::NotEnoughReplicas) => {
            let message =
                format!("{partition_key}: not written, too few replicas are in sync for min.insync.replicas");
            return Err(Failure::new(StatusCode::CONFLICT, message));
        }
        written => written.map_err(|error| Failure::about(&partition_key, error))?,
    };
    Ok(written.offset)
}

/// Picks a partition as Kafka's clients do, so that equal keys share one.
fn partition(key: Option<&[u8]>, count: usize, random: u32) -> i32 {
    let count = i32::try_from(count).unwrap_or(i32::MAX).max(1);
    match key {
        Some(key) => partition_of(key, count),
        None => i32::try_from(random >> 1).unwrap_or(0) % count,
    }
}

/// Uses JSON input, which can express every key, value and header.
fn command(user: &User, topic: &str, partition: i32, draft: &Draft) -> String {
    let line =
        json!({ "partition": partition, "key": draft.key, "value": draft.value, "headers": draft.headers });
    let produce = user.ottla_command("produce").with("--json").argument(topic);
    format!("printf '%s\\n' {} | {}", shell_quote(&line.to_string()), String::from(produce))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keyless_record_gets_a_valid_partition() {
        assert_eq!(partition(None, 3, 14), 1);
        assert_eq!(partition(None, 0, u32::MAX), 0);
        assert_eq!(partition(Some(b"a"), 9, 1), partition(Some(b"a"), 9, 2));
    }
}
