//! `POST /queues/GROUP/receive`: waits for jobs, and shows them as JSON.

use std::io::Write as _;
use std::time::Duration;

use client::Record;
use protocol::Str;
use record_codec::{Encoded, Part, json_of_bytes};
use schema_formats::JsonDialect;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::acknowledger::Acknowledger;
use super::dispatch::JOBS_MAX;
use super::fetch::{Job, release};
use super::receipt;
use super::receiver::{self, Queue};
use crate::call::Call;
use crate::caller::Client;
use crate::failure::Failure;
use crate::json;
use crate::message::Response;
use crate::shown::{BATCH_BYTES_MAX, EXPANSION_MAX, estimated_bytes, write_value};

const WAIT_MAX: Duration = Duration::from_secs(30);
const TOPICS_MAX: usize = 100;
const TOPIC_NAME_BYTES_MAX: usize = 249;
/// A response takes no further job once it is this large, which only values with a schema can make it.
const RESPONSE_BYTES_MAX: usize = 2 * BATCH_BYTES_MAX;
/// Size up to which jobs with a schema may be decoded on the serving thread.
const TRIAL_BYTES_MAX: usize = 4 << 10;
/// Attempts to load the jobs' schemas, because a failure costs each job a delivery.
const SCHEMA_ATTEMPTS: usize = 20;
const SCHEMA_RETRY_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    topics: Vec<String>,
    max: Option<usize>,
    #[serde(default)]
    wait_ms: u64,
    /// Keys and values are shown as their bytes: a string, or base64.
    #[serde(default)]
    raw: bool,
}

/// The schemas of each job's key and value. `None` if they are shown as bytes.
type Schemas = Option<Vec<[Option<Encoded>; 2]>>;

pub(super) async fn receive(call: Call<'_>) -> Result<Response, Failure> {
    let Body { mut topics, max, wait_ms, raw } = call.json()?;
    let is_name = |name: &String| (1..=TOPIC_NAME_BYTES_MAX).contains(&name.len());
    if !(1..=TOPICS_MAX).contains(&topics.len()) || !topics.iter().all(is_name) {
        return Err(Failure::invalid(format!("topics must have 1 to {TOPICS_MAX} topic names")));
    }
    if max == Some(0) {
        return Err(Failure::invalid("max must be at least 1"));
    }
    topics.sort_unstable();
    topics.dedup();
    let queue = Queue { group: call.parameter("group").into(), topics };
    let wait_end = Instant::now() + Duration::from_millis(wait_ms).min(WAIT_MAX);
    let Call { client, body, memory, .. } = call;
    drop((body, memory));

    let jobs = receiver::receive(&client, &queue, max.unwrap_or(1).min(JOBS_MAX), wait_end).await?;
    let schemas = if raw { None } else { Some(find_schemas(&client, &jobs).await?) };
    let cost_bytes = writing_cost_bytes(&jobs, &schemas);
    let acknowledger = Acknowledger::of(&client);
    let written = client.resources.convert(cost_bytes, move || {
        let (body, count) = write(&queue.group, &jobs, &schemas);
        release(&acknowledger, &queue.group, &jobs[count..]);
        body
    });
    Ok(Response::json(200, written.await?))
}

/// After a failure the jobs stay locked. Returned at once, they would be fetched again and again during an outage.
async fn find_schemas(client: &Client, jobs: &[Job]) -> Result<Vec<[Option<Encoded>; 2]>, Failure> {
    let records: Vec<Record> = jobs.iter().map(|job| job.record.clone()).collect();
    for _ in 1..SCHEMA_ATTEMPTS {
        if let Ok(found) = client.schemas.find(&records).await {
            return Ok(found);
        }
        sleep(SCHEMA_RETRY_INTERVAL).await;
    }
    client.schemas.find(&records).await
}

/// Returns the size of the jobs, or the most if decoding them may take long. A few bytes can decode to megabytes, but a handover to
/// another thread costs more than a small job does, so small jobs are tried with a limit.
fn writing_cost_bytes(jobs: &[Job], schemas: &Schemas) -> usize {
    let bytes = jobs.iter().map(|job| estimated_bytes(&job.record)).sum();
    let is_quick = |encoded: &Encoded| {
        bytes <= TRIAL_BYTES_MAX
            && encoded
                .decode_as(JsonDialect::Readable, EXPANSION_MAX * TRIAL_BYTES_MAX / jobs.len())
                .is_ok_and(|json| !json.is_truncated)
    };
    if schemas.iter().flatten().flatten().flatten().all(is_quick) { bytes } else { usize::MAX }
}

/// Returns the response's body, and the number of jobs in it.
fn write(group: &Str, jobs: &[Job], schemas: &Schemas) -> (Vec<u8>, usize) {
    let mut out = br#"{"jobs":["#.to_vec();
    let mut count = 0;
    for Job { record, receipt, origin } in jobs {
        if out.len() > RESPONSE_BYTES_MAX {
            break;
        }
        let Record { topic, partition, offset, timestamp, .. } = record;
        let comma = if count == 0 { "" } else { "," };
        drop(write!(out, r#"{comma}{{"receipt":"{}","topic":"#, receipt::format(group, topic, receipt)));
        json::write(&**topic, &mut out);
        drop(write!(out, r#","partition":{partition},"offset":{offset},"timestamp":{timestamp}"#));
        for part in Part::ALL {
            drop(write!(out, r#","{}":"#, part.name()));
            match schemas.as_ref().and_then(|schemas| schemas.get(count)) {
                Some(found) => {
                    write_value(
                        part.of(record),
                        found[part as usize].as_ref(),
                        JsonDialect::Readable,
                        &mut out,
                    );
                }
                None => json::write(&json_of_bytes(part.of(record)), &mut out),
            }
        }
        let headers = record.headers.iter();
        let headers =
            headers.map(|(name, value)| (String::from_utf8_lossy(name), json_of_bytes(value.as_ref())));
        out.extend_from_slice(br#","headers":"#);
        json::write(&headers.collect::<Vec<_>>(), &mut out);
        drop(write!(out, r#","deliveries":{},"lock_ms":{}}}"#, receipt.delivery_count, origin.lock_ms));
        count += 1;
    }
    out.extend_from_slice(b"]}");
    (out, count)
}
