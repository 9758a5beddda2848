//! Encodes the keys and values of a request with their schemas.

use std::sync::Arc;

use client::NewRecord;
use client::schema_registry::Version;
use record_codec::{SchemaSelector, SchemaSource, SelectedSchema};
use schema_formats::{Format, SCHEMA_BYTES_MAX};
use tokio::time::{Instant, timeout_at};

use super::storing::size_bytes;
use crate::call::{Call, RECORD_BYTES};
use crate::failure::{CONVERSION_FAILED, Failure, INVALID_SCHEMA};

/// Limit on the different schemas of one request.
const SCHEMAS_MAX: usize = 64;
/// Limit on a request's encoded records. Avro's defaults can expand them.
const ENCODED_BYTES_MAX: usize = 16 << 20;
/// The JSON tree of one value takes this many times its text, of which there is at most [`TREE_TEXT_BYTES_MAX`].
const TREE_BYTES_PER_BYTE: usize = 24;
const TREE_TEXT_BYTES_MAX: usize = 1 << 20;
/// A single record is encoded on the serving thread up to these sizes of its JSON and of its schemas.
const INLINE_BYTES_MAX: usize = 4 << 10;
const INLINE_SCHEMA_BYTES_MAX: usize = 16 << 10;

/// The records of a request before they are encoded.
#[derive(Default)]
pub(super) struct Drafts {
    /// The schemas, each with the format that the request expects of it.
    schemas: Vec<(SchemaSelector, Option<Format>)>,
    pub(super) records: Vec<Result<Draft, Failure>>,
}

#[derive(Clone)]
pub(super) struct Draft {
    pub(super) record: NewRecord,
    /// The indexes of the key's and the value's schema.
    pub(super) schemas: [Option<usize>; 2],
}

/// The result of [`Drafts::encode`].
pub(super) struct Encoded {
    /// In the order of [`Drafts::add_schema`].
    pub(super) schemas: Vec<Result<Arc<SelectedSchema>, Failure>>,
    pub(super) records: Vec<Result<Draft, Failure>>,
}

impl Drafts {
    /// Returns the index by which drafts refer to a schema.
    pub(super) fn add_schema(
        &mut self,
        selector: SchemaSelector,
        format: Option<Format>,
    ) -> Result<usize, Failure> {
        let schema = (selector, format);
        if let Some(index) = self.schemas.iter().position(|known| *known == schema) {
            return Ok(index);
        }
        let reason = if self.schemas.len() == SCHEMAS_MAX {
            format!("a request may use at most {SCHEMAS_MAX} schemas")
        } else if schema.0.text_bytes() > SCHEMA_BYTES_MAX {
            format!("a schema may have at most {SCHEMA_BYTES_MAX} bytes")
        } else {
            self.schemas.push(schema);
            return Ok(self.schemas.len() - 1);
        };
        Err(Failure::new(422, INVALID_SCHEMA, reason))
    }

    /// Encodes every record, or finds why it is invalid. Inline schemas are registered, but no record is stored.
    pub(super) async fn encode(self, call: &mut Call<'_>, topic: &str) -> Result<Encoded, Failure> {
        if self.schemas.is_empty() {
            return Ok(Encoded { schemas: Vec::new(), records: self.records });
        }
        let encoded = timeout_at(call.deadline, Box::pin(self.encode_with_schemas(call, topic))).await;
        encoded.unwrap_or_else(|_| Err(timed_out()))
    }

    async fn encode_with_schemas(self, call: &mut Call<'_>, topic: &str) -> Result<Encoded, Failure> {
        let client = Arc::clone(&call.client);
        let bytes: usize = self.records.iter().flatten().map(|draft| size_bytes(&draft.record)).sum();
        let count = self.records.len();
        if bytes > INLINE_BYTES_MAX {
            let needed =
                3 * bytes + RECORD_BYTES * count + TREE_BYTES_PER_BYTE * bytes.min(TREE_TEXT_BYTES_MAX);
            client.resources.resize(&mut call.memory, needed, bytes).await?;
        }
        let is_latest = |selector: &SchemaSelector| selector.source == SchemaSource::Version(Version::Latest);
        let drafts = Arc::new(self.records);
        let mut is_retry = false;
        loop {
            let mut schemas = Vec::with_capacity(self.schemas.len());
            for (selector, format) in &self.schemas {
                let selected = if is_retry && is_latest(selector) {
                    Box::pin(client.schemas.reload(topic, selector)).await
                } else {
                    client.schemas.select(topic, selector).await
                };
                let selected = selected.map_err(Failure::from).and_then(|schema| of_format(schema, *format));
                schemas.push(
                    selected
                        .map_err(|failure| failure.within(format_args!("{} schema", selector.part.name()))),
                );
            }
            let schema_bytes: usize = schemas.iter().flatten().map(|schema| schema.text_bytes).sum();
            let drafts = Arc::clone(&drafts);
            let deadline = call.deadline;
            let job = move || encode_all(&drafts, schemas, deadline);
            let encoded =
                if count == 1 && bytes <= INLINE_BYTES_MAX && schema_bytes <= INLINE_SCHEMA_BYTES_MAX {
                    job()?
                } else {
                    client.resources.compute(job).await??
                };
            // The caller may have registered a version since the latest one was cached.
            let is_mismatch = |result: &Result<Draft, Failure>| {
                result.as_ref().is_err_and(|it| it.code == CONVERSION_FAILED)
            };
            if is_retry
                || !encoded.records.iter().any(is_mismatch)
                || !self.schemas.iter().any(|(selector, _)| is_latest(selector))
            {
                return Ok(encoded);
            }
            is_retry = true;
        }
    }
}

impl Encoded {
    /// Returns the records if all of them are valid. The failure names the first other one.
    pub(super) fn take_all(&mut self) -> Result<Vec<NewRecord>, Failure> {
        let records = std::mem::take(&mut self.records).into_iter().enumerate();
        records
            .map(|(index, draft)| Ok(draft.map_err(|it| it.within(format_args!("record {index}")))?.record))
            .collect()
    }
}

fn of_format(schema: Arc<SelectedSchema>, expected: Option<Format>) -> Result<Arc<SelectedSchema>, Failure> {
    match expected.filter(|expected| *expected != schema.format()) {
        None => Ok(schema),
        Some(expected) => {
            let message =
                format!("schema {} is {}, and the request is for {expected}", schema.id, schema.format());
            Err(Failure::new(422, INVALID_SCHEMA, message))
        }
    }
}

fn encode_all(
    drafts: &[Result<Draft, Failure>],
    schemas: Vec<Result<Arc<SelectedSchema>, Failure>>,
    deadline: Instant,
) -> Result<Encoded, Failure> {
    let mut records = Vec::with_capacity(drafts.len());
    let mut bytes = 0;
    for draft in drafts {
        let encoded = draft.clone().and_then(|mut draft| {
            for schema in draft.schemas.into_iter().flatten().filter_map(|index| schemas.get(index)) {
                let encoded = schema.as_ref().map_err(Failure::clone)?.encode(&mut draft.record);
                encoded.map_err(|error| Failure::new(422, CONVERSION_FAILED, error.0))?;
            }
            Ok(draft)
        });
        bytes += encoded.as_ref().map_or(0, |draft| size_bytes(&draft.record));
        if bytes > ENCODED_BYTES_MAX {
            return Err(Failure::of_status(
                413,
                format!("the encoded records are larger than {ENCODED_BYTES_MAX} bytes"),
            ));
        }
        if Instant::now() >= deadline {
            return Err(timed_out());
        }
        records.push(encoded);
    }
    Ok(Encoded { schemas, records })
}

fn timed_out() -> Failure {
    Failure::unavailable("timed out loading the schemas and encoding the records; nothing was stored")
}
