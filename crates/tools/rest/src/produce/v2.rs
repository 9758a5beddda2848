//! Confluent's v2 API: a list of records in the format that the media type names.

use std::sync::Arc;

use client::NewRecord;
use record_codec::{Part, SchemaSelector, SchemaSource, SubjectStrategy};
use schema_formats::JsonDialect;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::embedded::{Embedded, Header, headers};
use super::encoding::{Draft, Drafts};
use super::storing::{Grouping, Outcome, decisive_failure, store};
use crate::call::Call;
use crate::failure::{
    Failure, KAFKA_ERROR, KAFKA_RETRIABLE_ERROR, KEY_SCHEMA_MISSING, NOT_AUTHORIZED, VALUE_SCHEMA_MISSING,
};
use crate::json::{self, List};
use crate::message::{Response, V2_AVRO, V2_BINARY, V2_JSON, V2_JSON_SCHEMA, V2_PROTOBUF};

const FORMATS: [(&str, Embedded); 5] = [
    (V2_JSON, Embedded::Json),
    (V2_BINARY, Embedded::Binary),
    (V2_AVRO, Embedded::Avro),
    (V2_PROTOBUF, Embedded::Protobuf),
    (V2_JSON_SCHEMA, Embedded::JsonSchema),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body<'a> {
    #[serde(borrow)]
    records: List<Record<'a>>,
    key_schema_id: Option<i32>,
    key_schema: Option<String>,
    value_schema_id: Option<i32>,
    value_schema: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Record<'a> {
    partition: Option<i32>,
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    #[serde(borrow)]
    headers: Option<List<Header<'a>>>,
}

#[derive(Serialize)]
struct Offsets<'a> {
    offsets: Vec<Offset<'a>>,
    key_schema_id: Option<i32>,
    value_schema_id: Option<i32>,
}

#[derive(Default, Serialize)]
struct Offset<'a> {
    partition: Option<i32>,
    offset: Option<i64>,
    error_code: Option<u32>,
    error: Option<&'a str>,
}

pub(super) async fn produce(mut call: Call<'_>) -> Result<Response, Failure> {
    let format = format_of(call.content_type)?;
    let topic: Arc<str> = call.parameter("topic").into();
    let partition = (!call.parameter("partition").is_empty()).then(|| call.partition()).transpose()?;
    let template = NewRecord { topic: Arc::clone(&topic), partition, ..NewRecord::default() };
    let body = std::mem::take(&mut call.body);
    let parsed = call.client.resources.convert(body.len(), move || parse(&body, format, &template));
    let (drafts, schemas) = parsed.await??;
    let mut encoded = drafts.encode(&mut call, &topic).await?;
    let id_of = |index: Option<usize>| {
        let schema = index.and_then(|index| encoded.schemas.get(index));
        schema.map(|schema| schema.as_ref().map(|it| it.id).map_err(Failure::clone)).transpose()
    };
    let key_schema_id = id_of(schemas[0])?;
    let value_schema_id = id_of(schemas[1])?;
    let accept = call.accept;
    let outcomes = store(call, encoded.take_all()?, Grouping::Together).await?;
    let offsets = Offsets { offsets: outcomes.iter().map(offset).collect(), key_schema_id, value_schema_id };
    let mut body = Vec::new();
    json::write(&offsets, &mut body);
    let response = match decisive_failure(&outcomes) {
        Some(failure) => failure.response_with(body),
        None => Response::json(200, body),
    };
    Ok(response.of_v2(accept))
}

/// Plain JSON has no default format, because a string could be text or base64.
fn format_of(content_type: &str) -> Result<Embedded, Failure> {
    let known = FORMATS.iter().find(|(media_type, _)| media_type.eq_ignore_ascii_case(content_type));
    known.map(|(_, format)| *format).ok_or_else(|| {
        let types = FORMATS.map(|(media_type, _)| media_type).join(", ");
        Failure::of_status(
            415,
            format!("Content-Type must be one of {types}; or send one value to /records/TOPIC"),
        )
    })
}

/// Returns the records, and the indexes of the schemas of their keys and values.
fn parse(
    body: &[u8],
    format: Embedded,
    template: &NewRecord,
) -> Result<(Drafts, [Option<usize>; 2]), Failure> {
    let Body { records, key_schema_id, key_schema, value_schema_id, value_schema } = json::parse(body)?;
    if records.0.is_empty() {
        return Err(Failure::invalid("records is empty"));
    }
    let mut drafts = Drafts::default();
    let mut add_schema = |part: Part, id: Option<i32>, text: Option<String>| {
        let source = match (format.schema_format(), id, text) {
            (_, None, None) => return Ok(None),
            (None, ..) => {
                return Err(Failure::invalid(format!(
                    "the {} has a schema, but Content-Type names a format without one",
                    part.name()
                )));
            }
            (Some(_), Some(id), _) => SchemaSource::Id(id),
            (Some(format), None, Some(text)) => SchemaSource::Text(format, text),
        };
        let selector = SchemaSelector {
            part,
            source,
            subject: SubjectStrategy::TopicName,
            dialect: JsonDialect::Standard,
        };
        drafts.add_schema(selector, format.schema_format()).map(Some)
    };
    let schemas = [
        add_schema(Part::Key, key_schema_id, key_schema)?,
        add_schema(Part::Value, value_schema_id, value_schema)?,
    ];
    for (index, record) in records.0.into_iter().enumerate() {
        // Before any schema is registered.
        let draft = draft(record, format, schemas, template)
            .map_err(|it| it.within(format_args!("record {index}")))?;
        drafts.records.push(Ok(draft));
    }
    Ok((drafts, schemas))
}

fn draft(
    record: Record<'_>,
    format: Embedded,
    schemas: [Option<usize>; 2],
    template: &NewRecord,
) -> Result<Draft, Failure> {
    let bytes = |part: Part, json: Option<&RawValue>, missing_code| {
        if json.is_some() && format.schema_format().is_some() && schemas[part as usize].is_none() {
            let name = part.name();
            return Err(Failure::new(
                422,
                missing_code,
                format!("a {name} needs {name}_schema or {name}_schema_id"),
            ));
        }
        format.bytes(part, json)
    };
    let record = NewRecord {
        topic: Arc::clone(&template.topic),
        partition: record.partition.or(template.partition),
        key: bytes(Part::Key, record.key, KEY_SCHEMA_MISSING)?,
        value: bytes(Part::Value, record.value, VALUE_SCHEMA_MISSING)?,
        headers: headers(record.headers)?,
        timestamp: None,
    };
    Ok(Draft { record, schemas })
}

fn offset(outcome: &Outcome) -> Offset<'_> {
    match outcome {
        Ok(stored) => {
            Offset { partition: Some(stored.partition), offset: Some(stored.offset), ..Offset::default() }
        }
        Err(failure) => {
            // Callers decide by these three codes whether to retry a record.
            let is_known = matches!(failure.code, NOT_AUTHORIZED | KAFKA_RETRIABLE_ERROR);
            let code = if is_known { failure.code } else { KAFKA_ERROR };
            Offset { error_code: Some(code), error: Some(&failure.message), ..Offset::default() }
        }
    }
}
