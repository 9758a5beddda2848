//! Decodes the keys and values that have a schema id, with the schemas that the user may read.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::schema_registry::RegistryError;
use client::{Cluster, SchemaId, SchemaRegistry};
use model::{Headers, TimestampType};
use parking_lot::Mutex;
use protocol::messages::fetch::PartitionData;
use record_codec::{Decoder, Encoded, Mode, Part, Reason, Undecoded};
use schema_formats::Format;
use schema_formats::framing::Frame;
use tokio::time::Instant;

use super::{VisitedRecord, visit};
use crate::compute;

/// Limit on the records that one call copies, and on their decoded text.
const TURN_BYTES_MAX: usize = 8 << 20;
/// Time after which one call decodes no further record.
const TURN_TIME_MAX: Duration = Duration::from_millis(500);
/// Limit on the decoded text of one key or value.
const TEXT_BYTES_MAX: usize = 4 << 20;

/// A key or value that has a schema id.
#[derive(Debug)]
pub(crate) struct Decoded {
    pub(crate) id: SchemaId,
    /// `None` if the schema is not available.
    pub(crate) format: Option<Format>,
    /// The JSON text, or the reason why there is none.
    pub(crate) json: Result<Bytes, String>,
}

/// The decoded key and value of a record, indexed by [`Part`].
pub(crate) type DecodedParts = [Option<Decoded>; 2];

/// The result of looking up the schemas of a record's key and value.
type Found = [Result<Option<Encoded>, Undecoded>; 2];

#[expect(
    clippy::disallowed_types,
    reason = "a search's other partitions must wait while one fetches a schema"
)]
type SharedDecoder = tokio::sync::Mutex<Decoder>;

/// Decodes one topic for one request, so its cache never outlives the user's permissions by long.
#[derive(Debug)]
pub(crate) struct TopicDecoder {
    topic: Arc<str>,
    decoder: SharedDecoder,
    lookup_time: Mutex<Duration>,
}

impl TopicDecoder {
    pub(crate) fn new(cluster: &Arc<Cluster>, topic: &str) -> Self {
        let decoder = Decoder::new(SchemaRegistry::of_cluster(Arc::clone(cluster)), Mode::Detect);
        Self { topic: topic.into(), decoder: decoder.into(), lookup_time: Mutex::default() }
    }

    /// Returns the time spent on looking up schemas, which can be seconds while the registry is unavailable.
    pub(crate) fn lookup_time(&self) -> Duration {
        *self.lookup_time.lock()
    }

    /// Like [`visit`], for the records within `offsets`, with their decoded parts. It may stop early, and returns
    /// the next offset to fetch.
    pub(crate) async fn visit(
        &self,
        data: &PartitionData,
        offsets: Range<i64>,
        mut see: impl FnMut(&VisitedRecord<'_>, &DecodedParts),
    ) -> i64 {
        // From the first record with a schema id on, records are copied, because they have to wait for it.
        let (mut records, mut bytes, mut stopped_at) = (Vec::new(), 0, None);
        let next = visit(data, offsets.start, |seen| {
            if seen.offset >= offsets.end || stopped_at.is_some() {
                return;
            }
            if records.is_empty() && !has_schema_id(&seen.record) {
                see(seen, &[None, None]);
            } else if bytes < TURN_BYTES_MAX {
                let record = self.copy(data.partition_index, seen);
                bytes += size_of_val(&record) + size_of_val(&*record.headers) + record.size_bytes();
                records.push(record);
            } else {
                stopped_at = Some(seen.offset);
            }
        });
        let decoded = self.decode(&records).await;
        let mut buffer = Vec::new();
        for (record, parts) in records.iter().zip(&decoded) {
            let headers: Vec<_> = record.headers.iter().map(|(name, value)| (name, value.as_ref())).collect();
            buffer.clear();
            let borrowed = model::Record {
                offset_delta: 0,
                timestamp_delta: 0,
                key: record.key.as_deref(),
                value: record.value.as_deref(),
                headers: Headers::encode(&headers, &mut buffer),
            };
            see(
                &VisitedRecord { offset: record.offset, timestamp: record.timestamp, record: borrowed },
                parts,
            );
        }
        records.get(decoded.len()).map(|record| record.offset).or(stopped_at).unwrap_or(next)
    }

    /// Decodes the first record, and as many further ones as fit into a turn.
    async fn decode(&self, records: &[client::Record]) -> Vec<DecodedParts> {
        if records.is_empty() {
            return Vec::new();
        }
        let mut decoder = self.decoder.lock().await;
        let (mut found, started) = (Vec::new(), Instant::now());
        for record in records {
            found.push([decoder.find(record, Part::Key).await, decoder.find(record, Part::Value).await]);
            if started.elapsed() >= TURN_TIME_MAX {
                break;
            }
        }
        *self.lookup_time.lock() += started.elapsed();
        drop(decoder);
        // If a decoder panics, the first record is shown undecoded, so that the scan still advances.
        compute::run(move || decode_turn(found)).await.unwrap_or_else(|_| vec![[None, None]])
    }

    fn copy(&self, partition: i32, seen: &VisitedRecord<'_>) -> client::Record {
        let copy = Bytes::copy_from_slice;
        client::Record {
            topic: Arc::clone(&self.topic),
            partition,
            offset: seen.offset,
            timestamp: seen.timestamp,
            timestamp_type: TimestampType::CreateTime,
            leader_epoch: -1,
            key: seen.record.key.map(copy),
            value: seen.record.value.map(copy),
            headers: seen.record.headers.map(|(name, value)| (copy(name), value.map(copy))).collect(),
        }
    }
}

fn has_schema_id(record: &model::Record<'_>) -> bool {
    let is_schema_header = |name: &[u8]| Part::ALL.iter().any(|part| part.header().as_bytes() == name);
    let mut headers = record.headers;
    [record.key, record.value].into_iter().flatten().any(|data| Frame::read(None, data).is_ok())
        || headers.any(|(name, _)| is_schema_header(name))
}

fn decode_turn(found: Vec<Found>) -> Vec<DecodedParts> {
    let (mut decoded, mut bytes, deadline) = (Vec::new(), 0, Instant::now() + TURN_TIME_MAX);
    for parts in found {
        let parts = parts.map(decode_part);
        bytes += parts
            .iter()
            .flatten()
            .map(|part| part.json.as_ref().map_or_else(String::len, Bytes::len))
            .sum::<usize>();
        decoded.push(parts);
        if bytes >= TURN_BYTES_MAX || Instant::now() >= deadline {
            break;
        }
    }
    decoded
}

fn decode_part(found: Result<Option<Encoded>, Undecoded>) -> Option<Decoded> {
    match found {
        Ok(encoded) => encoded.map(|encoded| {
            let json = encoded.decode().map_err(|error| error.to_string()).and_then(|json| {
                let too_large =
                    || format!("the decoded text exceeds {} MiB; use ottla consume", TEXT_BYTES_MAX >> 20);
                if json.len() > TEXT_BYTES_MAX { Err(too_large()) } else { Ok(json) }
            });
            Decoded { id: encoded.id, format: Some(encoded.format()), json }
        }),
        // Without a registry, nothing suggests that the bytes are a schema id.
        Err(Undecoded { reason: Reason::Unavailable(RegistryError::Absent(_)), .. }) => None,
        Err(Undecoded { id, reason, .. }) => {
            Some(Decoded { id, format: None, json: Err(reason.to_string()) })
        }
    }
}
