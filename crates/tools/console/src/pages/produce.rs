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
    let topology = Topology::of(user, topic).await?;
    let count = topology.topics.get(topic).map_or(0, |topic| topic.partitions.len());
    let partition = draft.partition.unwrap_or_else(|| partition(draft.key.as_deref(), count, rand::random()));
    let partition_key = format!("{topic}-{partition}");
    if topology.leader(topic, partition).is_none() {
        let message = if usize::try_from(partition).is_ok_and(|index| index < count) {
            "the partition has no leader"
        } else {
            "there is no such partition"
        };
        return Err(Failure::new(StatusCode::CONFLICT, format!("{partition_key}: {message}")));
    }
    let bytes = |text: &Option<String>| text.clone().map(Bytes::from);
    let record = NewRecord {
        topic: topic.into(),
        partition: Some(partition),
        key: bytes(&draft.key),
        value: bytes(&draft.value),
        headers: draft.headers.iter().map(|(name, value)| (name.clone(), bytes(value))).collect(),
        timestamp: Some(user.now()),
    };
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
    let body = json!({ "topic": topic, "partition": partition, "offset": written.offset });
    Ok(Page::new(body, command(user, topic, draft), Missing::default()))
}

/// Picks a partition as Kafka's clients do, so that equal keys share one.
fn partition(key: Option<&str>, count: usize, random: u32) -> i32 {
    let count = i32::try_from(count).unwrap_or(i32::MAX).max(1);
    match key {
        Some(key) => partition_of(key.as_bytes(), count),
        None => i32::try_from(random >> 1).unwrap_or(0) % count,
    }
}

fn command(user: &User, topic: &str, draft: &Draft) -> String {
    let tool = user.command("kafka-console-producer.sh").option("--topic", topic);
    let value = draft.value.as_deref().unwrap_or("NULL");
    let (line, tool) = match &draft.key {
        Some(key) => (format!("{key}\t{value}"), tool.with("--reader-property parse.key=true")),
        None => (value.to_owned(), tool),
    };
    let tool = if draft.value.is_none() { tool.with("--reader-property null.marker=NULL") } else { tool };
    format!("printf '%s\\n' {} | {}", shell_quote(&line), String::from(tool))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keyless_record_gets_a_valid_partition() {
        assert_eq!(partition(None, 3, 14), 1);
        assert_eq!(partition(None, 0, u32::MAX), 0);
        assert_eq!(partition(Some("a"), 9, 1), partition(Some("a"), 9, 2));
    }
}
