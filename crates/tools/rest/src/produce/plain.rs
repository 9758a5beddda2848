//! `POST /records/{topic}`: the body is one value.

use std::sync::Arc;

use bytes::Bytes;
use client::{Delivered, NewRecord};
use record_codec::{Part, SchemaSelector};

use super::encoding::{Draft, Drafts};
use super::storing::{Grouping, store};
use crate::call::Call;
use crate::failure::Failure;
use crate::message::Response;
use crate::target::Query;

pub(super) async fn produce(mut call: Call<'_>) -> Result<Response, Failure> {
    let query = Query::parse(call.query, &["key", "partition", "header", "schema"])?;
    let mut record = NewRecord {
        topic: call.parameter("topic").into(),
        partition: query.number("partition")?,
        key: query.get("key")?.map(Bytes::copy_from_slice),
        value: Some(std::mem::take(&mut call.body)),
        headers: query.all("header").map(header).collect::<Result<_, _>>()?,
        timestamp: None,
    };
    match query.get("schema")? {
        None => {}
        Some(b"latest") => record = Box::pin(encode(&mut call, record)).await?,
        Some(_) => return Err(Failure::of_status(400, "parameter schema can only be latest")),
    }
    let outcome = store(call, vec![record], Grouping::Together).await?.pop();
    let Delivered { partition, offset } =
        outcome.ok_or_else(|| Failure::of_status(500, "internal error: no outcome"))??;
    Ok(Response::json(200, format!(r#"{{"partition":{partition},"offset":{offset}}}"#)))
}

fn header(text: &[u8]) -> Result<(String, Option<Bytes>), Failure> {
    let split = text.iter().position(|byte| *byte == b':').and_then(|at| {
        Some((str::from_utf8(&text[..at]).ok()?.to_owned(), Some(Bytes::copy_from_slice(&text[at + 1..]))))
    });
    split
        .ok_or_else(|| Failure::of_status(400, "parameter header must be NAME:VALUE, with the name in UTF-8"))
}

/// Encodes the value with the topic's latest schema, and the key too if the topic has a schema for keys.
async fn encode(call: &mut Call<'_>, mut record: NewRecord) -> Result<NewRecord, Failure> {
    let topic = Arc::clone(&record.topic);
    record.value.take_if(|json| json.trim_ascii() == b"null");
    let mut drafts = Drafts::default();
    let mut schemas = [None, Some(drafts.add_schema(SchemaSelector::latest(Part::Value), None)?)];
    if record.key.is_some() && call.client.schemas.has_subject(&topic, Part::Key).await? {
        schemas[0] = Some(drafts.add_schema(SchemaSelector::latest(Part::Key), None)?);
    }
    drafts.records.push(Ok(Draft { record, schemas }));
    let draft = drafts.encode(call, &topic).await?.records.pop();
    Ok(draft.ok_or_else(|| Failure::of_status(500, "internal error: no record"))??.record)
}
