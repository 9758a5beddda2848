//! Produces a single record from a form.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use bytes::Bytes;
use client::producer::partition_of;
use client::schema_registry::{RegistryError, Version};
use client::text::shell_quote;
use client::{NewRecord, Producer, ProducerOptions, SchemaId, SchemaRegistry};
use model::{ErrorCode, clamp};
use record_codec::{Encoder, Part};
use serde::Deserialize;
use serde_json::json;

use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

/// How long the leader waits for the in-sync replicas.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);
/// Limits on the JSON of a key or value, whose tree takes many times its size, and on its encoding.
const JSON_BYTES_MAX: usize = 1 << 20;
const ENCODED_BYTES_MAX: usize = 8 << 20;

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
    /// Whether to write the key and value as they are, even if the topic has schemas for them.
    #[serde(default)]
    raw: bool,
}

pub(crate) async fn produce(user: &User, topic: &str, draft: &Draft) -> Result<Page, Failure> {
    let bytes = |text: &Option<String>| text.clone().map(Bytes::from);
    let mut record = NewRecord {
        topic: topic.into(),
        partition: None,
        key: bytes(&draft.key),
        value: bytes(&draft.value),
        headers: draft.headers.iter().map(|(name, value)| (name.clone(), bytes(value))).collect(),
        timestamp: Some(user.now()),
    };
    let mut schemas = Vec::new();
    for (part, text) in [(Part::Key, &draft.key), (Part::Value, &draft.value)] {
        let Some(text) = text.as_ref().filter(|_| !draft.raw) else { continue };
        let Some((id, encoder)) = Box::pin(latest_encoder(user, topic, part)).await? else { continue };
        if text.len() > JSON_BYTES_MAX {
            let (name, limit) = (part.name(), JSON_BYTES_MAX >> 20);
            return Err(Failure::bad(format!(
                "the {name} is larger than {limit} MiB: encode it with ottla produce"
            )));
        }
        let encoded = compute::run(move || encoder.encode(&mut record).map(|()| record)).await?;
        let mismatch =
            |error| format!("failed to encode with schema {id} of {}: {error}", part.subject(topic));
        record = encoded.map_err(|error| Failure::bad(mismatch(error)))?;
        schemas.push((part, id));
    }
    // Other producers choose the partition by the encoded key too.
    let partition = choose_partition(user, topic, draft.partition, record.key.as_deref()).await?;
    let offset = write(user, NewRecord { partition: Some(partition), ..record }).await?;
    let mut body = json!({ "topic": topic, "partition": partition, "offset": offset });
    for (part, id) in &schemas {
        body[format!("{}_schema", part.name())] = id.to_string().into();
    }
    Ok(Page::new(body, command(user, topic, partition, draft, &schemas), Missing::default()))
}

/// Returns the latest schema of the topic's keys or values, if there is one.
async fn latest_encoder(
    user: &User,
    topic: &str,
    part: Part,
) -> Result<Option<(SchemaId, Encoder)>, Failure> {
    let (registry, subject) = (SchemaRegistry::of_cluster(Arc::clone(&user.cluster)), part.subject(topic));
    let failed = |status, cause: &dyn std::fmt::Display| {
        Failure::new(
            status,
            format!(
                "failed to load the schema {subject}: {cause}; retry, or write the message without a schema"
            ),
        )
    };
    let stored = match registry.version(&subject, Version::Latest, false).await {
        Ok(stored) => stored,
        Err(RegistryError::Absent(_) | RegistryError::Refused { status: 404, .. }) => return Ok(None),
        Err(error @ RegistryError::Refused { status: 401 | 403, .. }) => {
            return Err(failed(StatusCode::FORBIDDEN, &error));
        }
        Err(error) => return Err(failed(StatusCode::BAD_GATEWAY, &error)),
    };
    let unusable = |cause: &dyn std::fmt::Display| failed(StatusCode::BAD_GATEWAY, cause);
    let id = stored.id.map(SchemaId::Number).ok_or_else(|| unusable(&"it has no id"))?;
    let loaded = record_codec::load(&registry, stored.subject.as_deref(), &stored.definition).await;
    let (schema, _) = loaded.map_err(|error| unusable(&error))?;
    let encoder = Encoder::new(part, id, schema, None).map_err(|error| unusable(&error))?;
    Ok(Some((id, encoder.with_bytes_max(ENCODED_BYTES_MAX))))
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
    let count = clamp::count_i32(count).max(1);
    match key {
        Some(key) => partition_of(key, count),
        None => i32::try_from(random >> 1).unwrap_or(0) % count,
    }
}

/// Uses JSON input, which can express every key, value and header.
fn command(user: &User, topic: &str, partition: i32, draft: &Draft, schemas: &[(Part, SchemaId)]) -> String {
    let line =
        json!({ "partition": partition, "key": draft.key, "value": draft.value, "headers": draft.headers });
    let produce = schemas.iter().fold(user.ottla_command("produce").with("--json"), |produce, (part, id)| {
        produce.option(&format!("--{}-schema", part.name()), &id.to_string())
    });
    let produce = produce.argument(topic);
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
