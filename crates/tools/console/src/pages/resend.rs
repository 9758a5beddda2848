//! Writes a copy of a record, with its stored key, value and headers and the current time.

use axum::http::StatusCode;
use client::NewRecord;
use serde::Deserialize;
use serde_json::{Value, json};

use super::message;
use super::produce::{choose_partition, write};
use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::reading::{FetchPosition, digest, row};
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResendRequest {
    topic: String,
    /// If absent, a record keeps its partition within its own topic. In another, its key selects the partition.
    partition: Option<i32>,
    /// The `digest` of a listed record, or a preview's `source`. If it is present, that must still be the record at this offset.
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
    let (shown, source, stored) =
        message::read(user, at, |message| (row(&message), digest(&message.stored), message.stored)).await?;
    if request.source.as_ref().is_some_and(|shown| *shown != source) {
        return Err(Failure::new(
            StatusCode::CONFLICT,
            "this offset has another record now, as after its topic was deleted and created again; reload the list",
        ));
    }
    let headers =
        stored.headers.into_iter().map(|(name, value)| Some((String::from_utf8(name.into()).ok()?, value)));
    let headers: Vec<_> = headers.collect::<Option<_>>().ok_or_else(|| {
        Failure::new(StatusCode::CONFLICT, "failed to copy the record: a header's name is not UTF-8")
    })?;
    let topic = &request.topic;
    let requested = request.partition.or((**topic == *stored.topic).then_some(stored.partition));
    let mut record = NewRecord {
        topic: topic.as_str().into(),
        partition: requested,
        key: stored.key,
        value: stored.value,
        headers,
        timestamp: Some(user.now()),
    };
    let partition = choose_partition(user, &record).await?;
    record.partition = Some(partition);
    let body = json!({ "topic": topic, "partition": partition, "source": source, "message": shown });
    let produce =
        user.ottla_command("produce").with(&format!("--json --partition {partition} --timestamp now"));
    Ok(Plan { record, body, command: format!("{consume} | {}", String::from(produce.argument(topic))) })
}
