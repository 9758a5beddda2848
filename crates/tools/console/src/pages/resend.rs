//! Writes a copy of a record, with its stored key, value and headers and the current time.

use axum::http::StatusCode;
use bytes::Bytes;
use client::NewRecord;
use serde::Deserialize;
use serde_json::{Value, json};

use super::message;
use super::produce::{choose_partition, write};
use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::reading::FetchPosition;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResendRequest {
    topic: String,
    /// If absent, a record keeps its partition within its own topic. In another, its key selects the partition.
    partition: Option<i32>,
    /// The preview's `source`. If it is present, the copy is made only if that is still the record at this offset.
    source: Option<String>,
}

struct Plan {
    record: NewRecord,
    body: Value,
    command: String,
}

pub(crate) async fn preview(
    user: &User,
    at: FetchPosition,
    request: &ResendRequest,
) -> Result<Page, Failure> {
    let Plan { body, command, .. } = Box::pin(plan(user, at, request)).await?;
    Ok(Page::new(body, command, Missing::default()))
}

pub(crate) async fn apply(user: &User, at: FetchPosition, request: &ResendRequest) -> Result<Page, Failure> {
    let Plan { record, mut body, command } = Box::pin(plan(user, at, request)).await?;
    body["offset"] = Box::pin(write(user, record)).await?.into();
    Ok(Page::new(body, command, Missing::default()))
}

async fn plan(user: &User, at: FetchPosition, request: &ResendRequest) -> Result<Plan, Failure> {
    let consume = message::command(user, &at, "--raw -o json");
    let (stored, topic_id) = message::read(user, at, |message, topic_id| (message.stored, topic_id)).await?;
    // An offset gets another record if its topic is created again, or its log is truncated.
    let source = format!("{topic_id}:{}:{}", stored.leader_epoch, stored.timestamp);
    if request.source.as_ref().is_some_and(|previewed| *previewed != source) {
        return Err(Failure::new(
            StatusCode::CONFLICT,
            "the record has changed since the preview; preview it again",
        ));
    }
    let headers =
        stored.headers.into_iter().map(|(name, value)| Some((String::from_utf8(name.into()).ok()?, value)));
    let headers: Vec<_> = headers.collect::<Option<_>>().ok_or_else(|| {
        Failure::new(StatusCode::CONFLICT, "failed to copy the record: a header's name is not UTF-8")
    })?;
    let topic = &request.topic;
    let requested = request.partition.or((**topic == *stored.topic).then_some(stored.partition));
    let partition = choose_partition(user, topic, requested, stored.key.as_deref()).await?;
    let body = json!({
        "topic": topic,
        "partition": partition,
        "source": source,
        "key_bytes": stored.key.as_ref().map(Bytes::len),
        "value_bytes": stored.value.as_ref().map(Bytes::len),
        "header_count": headers.len(),
    });
    let record = NewRecord {
        topic: topic.as_str().into(),
        partition: Some(partition),
        key: stored.key,
        value: stored.value,
        headers,
        timestamp: Some(user.now()),
    };
    let produce =
        user.ottla_command("produce").with(&format!("--json --partition {partition} --timestamp now"));
    Ok(Plan { record, body, command: format!("{consume} | {}", String::from(produce.argument(topic))) })
}
