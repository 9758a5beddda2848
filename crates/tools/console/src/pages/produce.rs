//! Produces a single record from a form.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use bytes::Bytes;
use client::partitioning::{self, PlacementError};
use client::schema_registry::RegistryError;
use client::text::shell_quote;
use client::{NewRecord, Producer, ProducerOptions, SchemaId, SchemaRegistry};
use model::{ErrorCode, clamp};
use plans::{Operation, Permission};
use record_codec::{LoadError, Part, SchemaSelector, SelectedSchema};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Semaphore;

use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

/// How long the leader waits for the in-sync replicas.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);
/// Bounds the memory of the key samples that are being read. The limit on connections bounds the queue.
static SAMPLES: Semaphore = Semaphore::const_new(2);

/// A record as submitted by the form.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Draft {
    /// If absent, the key selects the partition as it does for the topic's producers.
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
        partition: draft.partition,
        key: bytes(&draft.key),
        value: bytes(&draft.value),
        headers: draft.headers.iter().map(|(name, value)| (name.clone(), bytes(value))).collect(),
        timestamp: Some(user.now()),
    };
    let mut schemas = Vec::new();
    for (part, text) in [(Part::Key, &draft.key), (Part::Value, &draft.value)] {
        if text.is_none() || draft.raw {
            continue;
        }
        let Some(schema) = Box::pin(latest_schema(user, topic, part)).await? else { continue };
        let id = SchemaId::Number(schema.id);
        let encoded = compute::run(move || schema.encode(&mut record).map(|()| record)).await?;
        record = encoded.map_err(|error| Failure::bad(error.0))?;
        schemas.push((part, id));
    }
    // Other producers choose the partition by the encoded key too.
    let partition = choose_partition(user, &record).await?;
    let offset = write(user, NewRecord { partition: Some(partition), ..record }).await?;
    let mut body = json!({ "topic": topic, "partition": partition, "offset": offset });
    for (part, id) in &schemas {
        body[format!("{}_schema", part.name())] = id.to_string().into();
    }
    Ok(Page::new(body, command(user, topic, partition, draft, &schemas), Missing::default()))
}

/// Returns the latest schema of the topic's keys or values, if there is one.
async fn latest_schema(user: &User, topic: &str, part: Part) -> Result<Option<SelectedSchema>, Failure> {
    let registry = SchemaRegistry::of_cluster(Arc::clone(&user.cluster));
    let error = match SchemaSelector::latest(part).select(&registry, topic).await {
        Ok(schema) => return Ok(Some(schema)),
        Err(error) if error.is_missing(&part.subject(topic)) => return Ok(None),
        Err(error) => error,
    };
    let status = match error {
        LoadError::Registry(RegistryError::Refused { status: 401 | 403, .. }) => StatusCode::FORBIDDEN,
        _ => StatusCode::BAD_GATEWAY,
    };
    let subject = part.subject(topic);
    let message =
        format!("failed to load the schema {subject}: {error}; retry, or write the message without a schema");
    Err(Failure::new(status, message))
}

/// Returns the record's partition, or else that of its key, after checking that the user may write to it.
pub(super) async fn choose_partition(user: &User, record: &NewRecord) -> Result<i32, Failure> {
    let topic = &*record.topic;
    if user.is_protected_topic(topic) {
        let message = format!("{topic} is an internal topic, which the console does not change");
        return Err(Failure::new(StatusCode::FORBIDDEN, message));
    }
    let topology = Topology::of(user, topic).await?;
    if let Some(refusal) = Permission::Topic(Operation::Write, topic).refusal(&user.cluster).await {
        return Err(Failure::new(StatusCode::FORBIDDEN, refusal.message));
    }
    let count = topology.topics.get(topic).map_or(0, |topic| topic.partitions.len());
    let partition = match (record.partition, &record.key) {
        (Some(partition), _) => partition,
        (None, Some(key)) => partition_of_key(user, record, key, clamp::count_i32(count)).await?,
        (None, None) => clamp::count_i32(rand::random_range(0..count.max(1))),
    };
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

/// Returns the partition in which the topic's producers put `key`.
async fn partition_of_key(user: &User, record: &NewRecord, key: &[u8], count: i32) -> Result<i32, Failure> {
    let cluster = Arc::clone(&user.cluster);
    let topic = Arc::clone(&record.topic);
    // The cached metadata may be from before the topic grew, or was created again.
    cluster.forget_topic(&topic);
    let _permit = SAMPLES.acquire().await;
    let placement =
        compute::drive(Box::pin(async move { partitioning::detect(&cluster, &topic).await })).await?;
    let partition = placement.and_then(|placement| match record.value {
        Some(_) => Ok(placement.partition(key)),
        None => placement.tombstone_partition(key),
    });
    partition.map_err(|error| {
        let fix = match (&error, error.closest()) {
            (PlacementError::Cluster(error), _) => return error.clone().into(),
            (PlacementError::Scattered { .. }, _) => "write a null value to each of them".to_owned(),
            (_, Some(closest)) => {
                format!("choose a partition ({closest} chooses {})", closest.partition(key, count))
            }
            (_, None) => "choose a partition".to_owned(),
        };
        Failure::new(StatusCode::CONFLICT, format!("{error}; {fix}"))
    })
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
