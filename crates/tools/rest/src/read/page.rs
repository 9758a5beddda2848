//! The records of one response, from a fetch to JSON.

use std::io::Write as _;
use std::ops::ControlFlow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::{Record, SingleFetch};
use record_codec::{Encoded, Part};
use schema_formats::JsonDialect;
use serde_json::json;

use crate::call::{Call, RECORD_BYTES};
use crate::failure::{Failure, KAFKA_ERROR};
use crate::json::{self, ITEMS_MAX};
use crate::message::{BODY_BYTES_MAX, JSON, Response, V2, V2_AVRO, V2_BINARY};
use crate::resources::{Reservation, Resources};
use crate::shown::{BATCH_BYTES_MAX, EXPANSION_MAX, detach, estimated_bytes, write_value};

pub(super) struct Page {
    records: Vec<Record>,
    /// The records' estimated memory.
    bytes: usize,
    pub(super) next_offset: i64,
}

impl Page {
    /// Takes the fetched records up to `bytes_max`, and at least one.
    pub(super) async fn decode(
        resources: &Resources,
        memory: &mut Reservation,
        fetched: SingleFetch,
        bytes_max: usize,
    ) -> Result<Self, Failure> {
        let fetched_bytes = fetched.batches().len();
        if fetched_bytes == 0 {
            return Self::collect(fetched, bytes_max);
        }
        resources.resize(memory, fetched_bytes + bytes_max, fetched_bytes).await?;
        resources.compute(move || Self::collect(fetched, bytes_max)).await?
    }

    fn collect(fetched: SingleFetch, bytes_max: usize) -> Result<Self, Failure> {
        let mut records = Vec::new();
        let mut bytes = 0;
        let visited = fetched.visit(BATCH_BYTES_MAX, |record| {
            let size = estimated_bytes(&record);
            if !records.is_empty() && (bytes + size > bytes_max || records.len() == ITEMS_MAX) {
                return ControlFlow::Break(());
            }
            bytes += size;
            records.push(detach(record));
            ControlFlow::Continue(())
        });
        // The records before an unreadable batch are delivered first.
        let next_offset = visited.or_else(|reason| {
            let failure =
                || Failure::new(500, KAFKA_ERROR, format!("failed to read the partition: {reason}"));
            records.last().map(|last| last.offset + 1).ok_or_else(failure)
        })?;
        Ok(Self { bytes: bytes + RECORD_BYTES * records.len(), records, next_offset })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    pub(super) async fn into_response(
        self,
        call: &Call<'_>,
        mut memory: Reservation,
    ) -> Result<Response, Failure> {
        let resources = &call.client.resources;
        let json_bytes_max = (EXPANSION_MAX * self.bytes).min(2 * BODY_BYTES_MAX);
        resources.resize(&mut memory, self.bytes + json_bytes_max, self.bytes).await?;
        let dialect = match call.accept {
            Some(V2 | V2_BINARY) => None,
            Some(V2_AVRO) => Some(JsonDialect::Standard),
            _ => Some(JsonDialect::Readable),
        };
        let schemas =
            if dialect.is_some() { call.client.schemas.find(&self.records).await? } else { Vec::new() };
        // A few bytes can take long to decode.
        let cost_bytes = if schemas.iter().flatten().any(Option::is_some) { usize::MAX } else { self.bytes };
        let written = resources.convert(cost_bytes, move || self.write(&schemas, dialect, json_bytes_max));
        let (body, next_offset) = written.await?;
        Ok(Response {
            media_type: call.accept.unwrap_or(JSON),
            headers: vec![("ottla-next-offset", next_offset.to_string())],
            ..Response::json(200, body)
        })
    }

    /// Returns the JSON, and the offset after the records in it. Without a dialect, keys and values are in base64.
    fn write(
        &self,
        schemas: &[[Option<Encoded>; 2]],
        dialect: Option<JsonDialect>,
        bytes_max: usize,
    ) -> (Vec<u8>, i64) {
        let mut out = vec![b'['];
        let mut next_offset = self.next_offset;
        for (index, record) in self.records.iter().enumerate() {
            if out.len() > bytes_max {
                next_offset = record.offset;
                break;
            }
            out.extend_from_slice(if index == 0 { b"{\"topic\":" } else { b",{\"topic\":" });
            json::write(&*record.topic, &mut out);
            for part in Part::ALL {
                drop(write!(out, ",\"{}\":", part.name()));
                let encoded = schemas.get(index).and_then(|found| found[part as usize].as_ref());
                match dialect {
                    Some(dialect) => write_value(part.of(record), encoded, dialect, &mut out),
                    None => json::write(&base64(part.of(record)), &mut out),
                }
            }
            let Record { partition, offset, timestamp, .. } = record;
            drop(write!(out, r#","partition":{partition},"offset":{offset},"timestamp":{timestamp}"#));
            for (at, (name, value)) in record.headers.iter().enumerate() {
                out.extend_from_slice(if at == 0 { b",\"headers\":[" } else { b"," });
                json::write(
                    &json!({ "key": String::from_utf8_lossy(name), "value": base64(value.as_ref()) }),
                    &mut out,
                );
            }
            out.extend_from_slice(if record.headers.is_empty() { b"}" } else { b"]}" });
        }
        out.push(b']');
        (out, next_offset)
    }
}

fn base64(bytes: Option<&Bytes>) -> Option<String> {
    bytes.map(|bytes| STANDARD.encode(bytes))
}
