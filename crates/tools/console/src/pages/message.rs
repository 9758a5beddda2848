//! One record: in full, or as a download.

use std::sync::Arc;

use axum::body::Body;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::Bytes;
use model::ErrorCode;
use tokio::sync::Semaphore;

use crate::answer::{Failure, Page, attachment};
use crate::compute;
use crate::missing::Missing;
use crate::reading::{
    Cursor, FetchPosition, Message, Scope, TopicDecoder, check_exportable, fetch, full, write_json,
};
use crate::topology::Topology;
use crate::user::User;

/// A broker returns at least one batch, however large.
const FETCH_BYTES: i32 = 64 << 10;
/// Bounds the memory of the records that are being read. The limit on connections bounds the queue.
static READS: Semaphore = Semaphore::const_new(4);

pub(crate) async fn page(user: &User, at: FetchPosition) -> Result<Page, Failure> {
    let command = command(user, &at, "-o json");
    let body = read(user, at, |message| full(&message)).await?;
    Ok(Page::new(body, command, Missing::default()))
}

/// Returns the stored bytes of the `key` or `value`, or the `record` as a line for `ottla produce --json`.
pub(crate) async fn download(user: &User, at: FetchPosition, part: &str) -> Result<Response, Failure> {
    let name = format!("{}-{}-{}", at.topic, at.partition, at.offset);
    let (name, content) = match part {
        "key" => (name + "-key.bin", read(user, at, |message| copy(message.stored.key)).await?),
        "value" => (name + "-value.bin", read(user, at, |message| copy(message.stored.value)).await?),
        "record" => (name + ".json", Some(read(user, at, |message| json_line(&message)).await??)),
        _ => return Err(Failure::new(StatusCode::NOT_FOUND, "not found: expected key, value or record")),
    };
    let content =
        content.ok_or_else(|| Failure::new(StatusCode::NOT_FOUND, format!("the {part} is null")))?;
    Ok(attachment(&name, Body::from(content)))
}

/// Copies a part of a record, so that an unread download does not keep the record's whole batch.
fn copy(part: Option<Bytes>) -> Option<Bytes> {
    part.map(|bytes| Bytes::copy_from_slice(&bytes))
}

fn json_line(message: &Message) -> Result<Bytes, Failure> {
    check_exportable(message).map_err(|why| Failure::new(StatusCode::CONFLICT, why))?;
    let mut line = String::new();
    write_json(message, &mut line);
    Ok(line.into())
}

/// Returns the `ottla consume` command that prints this record.
pub(super) fn command(user: &User, at: &FetchPosition, options: &str) -> String {
    // With `-n 1`, the next record would take the place of a deleted one.
    let consume =
        user.ottla_command("consume").with(&format!("{options} --to {}", at.offset.saturating_add(1)));
    Scope::at(at.partition, at.offset).command(consume, &at.topic)
}

/// Reads a record, and calls `convert` with it. Both happen off the serving threads.
pub(super) async fn read<T: Send + 'static>(
    user: &User,
    at: FetchPosition,
    convert: fn(Message) -> T,
) -> Result<T, Failure> {
    let FetchPosition { topic, partition, offset } = &at;
    let absent =
        Failure::new(StatusCode::NOT_FOUND, format!("{topic}-{partition} has no record at offset {offset}"));
    let topology = Topology::of(user, topic).await?;
    Scope::at(*partition, *offset).check(&topology, topic)?;
    let offline =
        || Failure::new(StatusCode::SERVICE_UNAVAILABLE, format!("{topic}-{partition} has no leader"));
    let (leader, topic_id) = (topology.leader(topic, *partition).ok_or_else(offline)?, topology.id(topic));
    let _permit = READS.acquire().await;
    let data = match fetch(&user.cluster, leader, topic_id, &at, 0, FETCH_BYTES).await {
        Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => return Err(absent),
        fetched => fetched.map_err(|error| Failure::about(&format!("{topic}-{partition}"), error))?,
    };
    if (data.last_stable_offset..data.high_watermark).contains(offset) {
        let message = format!("an open transaction holds back offset {offset} of {topic}-{partition}");
        return Err(Failure::new(StatusCode::CONFLICT, message));
    }
    let mut cursor =
        Cursor::new(&Arc::from(topic.as_str()), data, *offset..offset.saturating_add(1), user.allowance());
    let decoder = TopicDecoder::new(&user.cluster, topic);
    compute::drive(Box::pin(async move {
        match cursor.next().await {
            Some(Ok(record)) => Ok(convert(decoder.decode(record).await)),
            Some(Err(unreadable)) => {
                Err(Failure::new(StatusCode::BAD_GATEWAY, format!("{}: {}", unreadable.what, unreadable.why)))
            }
            None => Err(absent),
        }
    }))
    .await?
}
