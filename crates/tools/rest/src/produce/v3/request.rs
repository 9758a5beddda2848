//! Parses the bodies of Confluent's v3 API.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use client::NewRecord;
use client::schema_registry::Version;
use record_codec::{Part, SchemaSelector, SchemaSource, SubjectStrategy};
use schema_formats::JsonDialect;
use serde::Deserialize;
use serde_json::value::RawValue;
use values::time::Time;

use crate::failure::Failure;
use crate::json::{self, ITEMS_MAX, List, Object};
use crate::produce::embedded::{Embedded, Header, headers};
use crate::produce::encoding::{Draft, Drafts};

const INVALID_BATCH: u32 = 42208;
const ID_BYTES_MAX: usize = 80;

#[derive(Default)]
pub(super) struct Parsed {
    /// One for each draft.
    pub(super) entries: Vec<Entry>,
    pub(super) drafts: Drafts,
}

/// What the response says about a record. The arrays are for its key and its value.
#[derive(Default)]
pub(super) struct Entry {
    pub(super) id: Option<String>,
    pub(super) formats: [Option<Embedded>; 2],
    pub(super) schemas: [Option<usize>; 2],
    pub(super) sizes: [usize; 2],
    pub(super) timestamp_ms: i64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Batch<'a> {
    #[serde(borrow)]
    entries: List<Record<'a>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Record<'a> {
    id: Option<String>,
    partition_id: Option<i32>,
    #[serde(borrow)]
    headers: Option<List<Header<'a>>>,
    #[serde(borrow)]
    key: Option<Object<Data<'a>>>,
    #[serde(borrow)]
    value: Option<Object<Data<'a>>>,
    timestamp: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Data<'a> {
    r#type: Option<Embedded>,
    subject: Option<String>,
    subject_name_strategy: Option<Strategy>,
    schema_id: Option<i32>,
    schema_version: Option<i32>,
    schema: Option<String>,
    #[serde(borrow)]
    data: Option<&'a RawValue>,
}

#[derive(Deserialize)]
enum Strategy {
    #[serde(rename = "TOPIC_NAME")]
    Topic,
    #[serde(rename = "RECORD_NAME")]
    Record,
    #[serde(rename = "TOPIC_RECORD_NAME")]
    TopicRecord,
}

/// Parses records that follow each other, and fails at the first invalid one.
pub(super) fn parse_stream(body: &[u8], topic: &Arc<str>) -> Result<Parsed, Failure> {
    let mut parsed = Parsed::default();
    for (index, record) in
        serde_json::Deserializer::from_slice(body).into_iter::<Object<Record<'_>>>().enumerate()
    {
        let draft = match record {
            Err(error) => Err(json::failure(&error)),
            Ok(_) if index == ITEMS_MAX => {
                Err(Failure::invalid(format!("a request may have at most {ITEMS_MAX} records")))
            }
            Ok(Object(Record { id: Some(_), .. })) => {
                Err(Failure::invalid("only the entries of a batch have an id"))
            }
            Ok(Object(record)) => parsed.draft(record, topic),
        };
        parsed.drafts.records.push(Ok(draft.map_err(|it| it.within(format_args!("record {index}")))?));
    }
    if parsed.entries.is_empty() { Err(Failure::of_status(400, "the body is empty")) } else { Ok(parsed) }
}

pub(super) fn parse_batch(body: &[u8], topic: &Arc<str>) -> Result<Parsed, Failure> {
    let entries = json::parse::<Batch<'_>>(body)?.entries.0;
    let mut ids = HashSet::new();
    let has_own_id = entries
        .iter()
        .map(|entry| entry.id.as_deref())
        .all(|id| id.is_some_and(|id| (1..=ID_BYTES_MAX).contains(&id.len()) && ids.insert(id)));
    if entries.is_empty() || !has_own_id {
        let message =
            format!("a batch needs entries, each with an id of its own of 1 to {ID_BYTES_MAX} bytes");
        return Err(Failure::new(422, INVALID_BATCH, message));
    }
    let mut parsed = Parsed::default();
    for record in entries {
        let draft = parsed.draft(record, topic);
        parsed.drafts.records.push(draft);
    }
    Ok(parsed)
}

impl Parsed {
    /// Adds the record's entry, and returns its draft.
    fn draft(&mut self, record: Record<'_>, topic: &Arc<str>) -> Result<Draft, Failure> {
        let formats = [&record.key, &record.value].map(|data| data.as_ref()?.0.r#type);
        self.entries.push(Entry { id: record.id, formats, ..Entry::default() });
        let timestamp = record.timestamp.as_deref().map_or_else(|| Ok(client::now_ms()), timestamp_ms)?;
        let headers = headers(record.headers)?;
        let (key, key_schema) = self.part(Part::Key, record.key)?;
        let (value, value_schema) = self.part(Part::Value, record.value)?;
        let record = NewRecord {
            topic: Arc::clone(topic),
            partition: record.partition_id,
            key,
            value,
            headers,
            timestamp: Some(timestamp),
        };
        Ok(Draft { record, schemas: [key_schema, value_schema] })
    }

    /// Returns a key or value, with the index of the schema that it still has to be encoded with.
    fn part(
        &mut self,
        part: Part,
        data: Option<Object<Data<'_>>>,
    ) -> Result<(Option<Bytes>, Option<usize>), Failure> {
        let Some(Object(data)) = data else { return Ok((None, None)) };
        // A schema of unknown format may turn out to be a JSON Schema, which stores the text as it is prepared here.
        let format = data.r#type.unwrap_or(Embedded::JsonSchema);
        let expected = data.r#type.and_then(Embedded::schema_format);
        let bytes = format.bytes(part, data.data)?;
        let selector = data.selector(part).map_err(|reason| Failure::invalid(reason).within(part.name()))?;
        let selector = selector.filter(|_| bytes.is_some());
        Ok((bytes, selector.map(|selector| self.drafts.add_schema(selector, expected)).transpose()?))
    }
}

impl Data<'_> {
    /// Returns `None` for a type without a schema. Without a type or a schema, the subject's latest version applies.
    fn selector(self, part: Part) -> Result<Option<SchemaSelector>, &'static str> {
        let format = self.r#type.map(Embedded::schema_format);
        let source = match (self.schema_id, self.schema_version, self.schema) {
            (None, None, None) => None,
            (Some(id), None, None) => Some(SchemaSource::Id(id)),
            (None, Some(version), None) => Some(SchemaSource::Version(Version::Number(version))),
            (None, None, Some(text)) => Some(SchemaSource::Text(
                format.flatten().ok_or("schema needs the type AVRO, PROTOBUF or JSONSCHEMA")?,
                text,
            )),
            _ => return Err("give only one of schema_id, schema_version and schema"),
        };
        let subject = match (self.subject, self.subject_name_strategy) {
            (None, None) => None,
            (Some(subject), None) => Some(SubjectStrategy::Named(subject)),
            (None, Some(Strategy::Topic)) => Some(SubjectStrategy::TopicName),
            (None, Some(Strategy::Record)) => Some(SubjectStrategy::RecordName),
            (None, Some(Strategy::TopicRecord)) => Some(SubjectStrategy::TopicRecordName),
            (Some(_), Some(_)) => return Err("give only one of subject and subject_name_strategy"),
        };
        if format == Some(None) {
            return if source.is_none() && subject.is_none() {
                Ok(None)
            } else {
                Err("this type takes no schema or subject")
            };
        }
        Ok(Some(SchemaSelector {
            part,
            source: source.unwrap_or(SchemaSource::Version(Version::Latest)),
            subject: subject.unwrap_or(SubjectStrategy::TopicName),
            dialect: JsonDialect::Standard,
        }))
    }
}

fn timestamp_ms(text: &str) -> Result<i64, Failure> {
    match Time::parse(text).map(|time| time.instant().ms()) {
        Ok(ms @ 0..) => Ok(ms),
        Ok(_) => Err(Failure::invalid(format!("timestamp: {text:?} is before 1970"))),
        Err(error) => Err(Failure::invalid(format!("timestamp: {text:?} {error}"))),
    }
}
