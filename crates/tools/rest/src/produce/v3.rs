//! Confluent's v3 API: each record names its own formats and schemas.

mod request;

use std::sync::Arc;

use client::{Delivered, NewRecord};
use record_codec::SelectedSchema;
use serde::Serialize;
use serde_json::json;
use values::time::Instant;

use super::embedded::Embedded;
use super::encoding::{Draft, Encoded};
use super::storing::{Grouping, decisive_failure, store};
use crate::call::Call;
use crate::failure::Failure;
use crate::message::Response;
use crate::{json, metadata};
use request::{Entry, Parsed};

type Parser = fn(&[u8], &Arc<str>) -> Result<Parsed, Failure>;

/// The result of a stored record.
#[derive(Serialize)]
struct Stored<'a> {
    /// Only in a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<&'a str>,
    /// Only outside a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    error_code: Option<u16>,
    cluster_id: &'a str,
    topic_name: &'a str,
    partition_id: i32,
    offset: i64,
    timestamp: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<StoredPart<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    value: Option<StoredPart<'a>>,
}

#[derive(Serialize)]
struct StoredPart<'a> {
    r#type: Embedded,
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_id: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_version: Option<i32>,
    size: usize,
}

/// A request whose records are encoded.
struct Prepared {
    cluster_id: String,
    topic: Arc<str>,
    entries: Vec<Entry>,
    encoded: Encoded,
}

/// Stores one record, or several that follow each other. Each gets one line of the response.
pub(super) async fn produce(mut call: Call<'_>) -> Result<Response, Failure> {
    let mut prepared = prepare(&mut call, request::parse_stream).await?;
    let outcomes = store(call, prepared.encoded.take_all()?, Grouping::Together).await?;
    let mut body = Vec::new();
    for (entry, outcome) in prepared.entries.iter().zip(&outcomes) {
        match outcome {
            Ok(delivered) => json::write(&prepared.stored(entry, *delivered), &mut body),
            Err(failure) => body.extend_from_slice(&failure.response().body),
        }
        body.extend_from_slice(b"\r\n");
    }
    Ok(match decisive_failure(&outcomes) {
        Some(failure) => failure.response_with(body),
        None => Response::json(200, body),
    })
}

/// Stores each valid entry of a batch, whatever happens to the others.
pub(super) async fn produce_batch(mut call: Call<'_>) -> Result<Response, Failure> {
    let mut prepared = prepare(&mut call, request::parse_batch).await?;
    let mut records: Vec<NewRecord> = Vec::new();
    let drafts = std::mem::take(&mut prepared.encoded.records).into_iter();
    let checks: Vec<_> = drafts.map(|draft| draft.map(|draft| records.push(draft.record))).collect();
    let mut outcomes = store(call, records, Grouping::Separate).await?.into_iter();
    let mut successes = Vec::new();
    let mut failures = Vec::new();
    for (entry, check) in prepared.entries.iter().zip(checks) {
        match check.map(|()| outcomes.next()).and_then(Option::transpose) {
            Ok(delivered) => successes.extend(delivered.map(|it| prepared.stored(entry, it))),
            Err(failure) => failures
                .push(json!({ "id": entry.id, "error_code": failure.status, "message": failure.message })),
        }
    }
    let mut body = b"{\"successes\":".to_vec();
    json::write(&successes, &mut body);
    body.extend_from_slice(b",\"failures\":");
    json::write(&failures, &mut body);
    body.push(b'}');
    Ok(Response::json(207, body))
}

async fn prepare(call: &mut Call<'_>, parse: Parser) -> Result<Prepared, Failure> {
    call.check_json()?;
    metadata::check_cluster(call).await?;
    let topic: Arc<str> = call.parameter("topic").into();
    let body = std::mem::take(&mut call.body);
    let name = Arc::clone(&topic);
    let Parsed { mut entries, drafts } =
        call.client.resources.convert(body.len(), move || parse(&body, &name)).await??;
    let encoded = drafts.encode(call, &topic).await?;
    for (entry, draft) in entries.iter_mut().zip(&encoded.records) {
        if let Ok(Draft { record, schemas }) = draft {
            entry.sizes = [&record.key, &record.value].map(|bytes| bytes.as_ref().map_or(0, |it| it.len()));
            entry.schemas = *schemas;
            entry.timestamp_ms = record.timestamp.unwrap_or_default();
        }
    }
    Ok(Prepared { cluster_id: call.parameter("cluster").to_owned(), topic, entries, encoded })
}

impl Prepared {
    fn stored<'a>(&'a self, entry: &'a Entry, delivered: Delivered) -> Stored<'a> {
        let [key, value] = [0, 1].map(|part| {
            let schema =
                entry.schemas[part].and_then(|index| self.encoded.schemas.get(index)?.as_deref().ok());
            Some(StoredPart {
                r#type: schema.map(SelectedSchema::format).map(Embedded::of_schema).or(entry.formats[part])?,
                subject: schema.map(|schema| &*schema.subject),
                schema_id: schema.map(|schema| schema.id),
                schema_version: schema.and_then(|schema| schema.version),
                size: entry.sizes[part],
            })
        });
        Stored {
            id: entry.id.as_deref(),
            error_code: entry.id.is_none().then_some(200),
            cluster_id: &self.cluster_id,
            topic_name: &self.topic,
            partition_id: delivered.partition,
            offset: delivered.offset,
            timestamp: Instant::from_ms(entry.timestamp_ms).to_string(),
            key,
            value,
        }
    }
}
