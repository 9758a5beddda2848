//! Decodes the records of internal topics, and the keys and values that have a schema id, with the schemas that
//! the user may read.

use std::borrow::Cow;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use client::schema_registry::RegistryError;
use client::{Cluster, Record, SchemaId, SchemaRegistry};
use model::Compression;
use parking_lot::Mutex;
use record_codec::{DecodedJson, Decoder, Encoded, InternalTopic, Mode, Part, Reason, Undecoded};
use schema_formats::framing::Frame;
use supervisor::Task;
use tokio::time::Instant;

/// The JSON that is decoded for every record. It is enough for a row of a list.
pub(super) const PREVIEW_BYTES: usize = 4 << 10;
/// The JSON that is decoded for a record that is searched, exported or opened.
pub(super) const JSON_BYTES_MAX: usize = 8 << 20;

/// A record with its decoded key and value.
#[derive(Debug)]
pub(crate) struct Message {
    pub(crate) stored: Record,
    /// The codec of the record's batch.
    pub(crate) codec: Compression,
    /// Indexed by [`Part`].
    pub(super) decoded: [Option<Decoded>; 2],
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "most decoded records have a schema")]
pub(super) enum Decoded {
    Schema {
        id: SchemaId,
        /// `None` if the schema is not available.
        encoded: Option<Encoded>,
        /// The first [`PREVIEW_BYTES`] of the JSON text, or the reason why there is none.
        preview: Result<DecodedJson, String>,
        /// The text up to [`JSON_BYTES_MAX`], once it is needed.
        whole: OnceLock<Result<DecodedJson, String>>,
        /// Whether the registry failed or denied access, as opposed to not having the schema.
        is_withheld: bool,
    },
    /// The JSON text of a key or value of an internal topic.
    Internal(Bytes),
}

impl Decoded {
    /// Returns the JSON text, which is longer than `bytes_wanted` if it is truncated, and whether it is.
    pub(super) fn json(&self, bytes_wanted: usize) -> Result<(&Bytes, bool), &str> {
        let json = match self {
            Self::Internal(json) => return Ok((json, false)),
            Self::Schema { encoded: Some(encoded), preview: Ok(preview), whole, .. }
                if preview.is_truncated && bytes_wanted > PREVIEW_BYTES =>
            {
                whole.get_or_init(|| decode(encoded, JSON_BYTES_MAX))
            }
            Self::Schema { preview, .. } => preview,
        };
        json.as_ref().map(|json| (&json.text, json.is_truncated)).map_err(String::as_str)
    }
}

impl Message {
    /// Returns the JSON text of the key or value, if it can be decoded. Beyond [`JSON_BYTES_MAX`] it is truncated, so
    /// callers check [`Self::size_bytes`] first.
    pub(crate) fn json(&self, part: Part) -> Option<&Bytes> {
        self.json_start(part, JSON_BYTES_MAX)
    }

    /// Like [`Self::json`], but may decode little more than `bytes_wanted`.
    pub(super) fn json_start(&self, part: Part, bytes_wanted: usize) -> Option<&Bytes> {
        Some(self.decoded[part as usize].as_ref()?.json(bytes_wanted).ok()?.0)
    }

    /// Returns whether the JSON of the key or value is longer than [`JSON_BYTES_MAX`].
    pub(super) fn is_truncated(&self) -> bool {
        self.decoded.iter().flatten().any(|decoded| matches!(decoded.json(JSON_BYTES_MAX), Ok((_, true))))
    }

    /// Calls `evaluate` with the record as filters and SQL read it.
    pub(crate) fn queried<T>(&self, evaluate: impl FnOnce(query::Decoded<'_>) -> T) -> T {
        let [key, value] = Part::ALL.map(|part| match &self.decoded[part as usize] {
            Some(Decoded::Schema { encoded: Some(encoded), .. }) if self.json(part).is_some() => {
                encoded.typed()
            }
            _ => None,
        });
        evaluate(query::Decoded { record: &self.readable(), key, value })
    }

    /// Returns the reason if the registry did not provide a schema that it may have.
    pub(super) fn withheld_schema(&self) -> Option<&str> {
        self.decoded.iter().find_map(|decoded| match decoded {
            Some(Decoded::Schema { preview: Err(reason), is_withheld: true, .. }) => Some(&**reason),
            _ => None,
        })
    }

    /// Returns the size of the stored record or of its decoded parts, whichever is larger.
    pub(crate) fn size_bytes(&self) -> usize {
        let decoded = Part::ALL.into_iter().filter_map(|part| self.json(part)).map(Bytes::len);
        self.stored.size_bytes().max(decoded.sum())
    }

    /// Returns the topic, partition and offset, for a message to the user.
    pub(crate) fn name(&self) -> String {
        format!("{}-{}, offset {}", self.stored.topic, self.stored.partition, self.stored.offset)
    }

    /// Returns the record as `ottla consume` filters it: with JSON in place of what was decoded.
    pub(crate) fn readable(&self) -> Cow<'_, Record> {
        let mut readable = Cow::Borrowed(&self.stored);
        for part in Part::ALL {
            let Some(json) = self.json(part) else { continue };
            let record = readable.to_mut();
            record.headers.retain(|(name, _)| **name != *part.header().as_bytes());
            *(if part == Part::Key { &mut record.key } else { &mut record.value }) = Some(json.clone());
        }
        readable
    }
}

#[expect(clippy::disallowed_types, reason = "a page's other partitions must wait while one fetches a schema")]
type SharedDecoder = tokio::sync::Mutex<Decoder>;

/// Decodes one topic for one request, so its cache never outlives the user's permissions by long.
#[derive(Debug)]
pub(crate) struct TopicDecoder {
    internal: Option<InternalTopic>,
    decoder: SharedDecoder,
    lookup_time: Mutex<Duration>,
}

impl TopicDecoder {
    pub(crate) fn new(cluster: &Arc<Cluster>, topic: &str) -> Self {
        let decoder = Decoder::new(SchemaRegistry::of_cluster(Arc::clone(cluster)), Mode::Detect);
        Self {
            internal: InternalTopic::from_name(topic),
            decoder: decoder.into(),
            lookup_time: Mutex::default(),
        }
    }

    /// Returns the time spent on looking up schemas, which can be seconds while the registry is unavailable.
    pub(crate) fn lookup_time(&self) -> Duration {
        *self.lookup_time.lock()
    }

    pub(crate) async fn decode(&self, (stored, codec): (Record, Compression)) -> Message {
        let decoded = match self.internal {
            Some(topic) => Part::ALL.map(|part| {
                let json = topic.decode(part, stored.key.as_deref(), stored.value.as_deref());
                json.ok().flatten().map(Decoded::Internal)
            }),
            None if has_schema_id(&stored) => Box::pin(self.decode_with_schemas(&stored)).await,
            None => [None, None],
        };
        Message { stored, codec, decoded }
    }

    async fn decode_with_schemas(&self, record: &Record) -> [Option<Decoded>; 2] {
        let mut decoder = self.decoder.lock().await;
        let started = Instant::now();
        let found = [decoder.find(record, Part::Key).await, decoder.find(record, Part::Value).await];
        *self.lookup_time.lock() += started.elapsed();
        found.map(decode_part)
    }
}

fn has_schema_id(record: &Record) -> bool {
    let is_schema_header = |name: &[u8]| Part::ALL.iter().any(|part| part.header().as_bytes() == name);
    [&record.key, &record.value].into_iter().flatten().any(|data| Frame::read(None, data).is_ok())
        || record.headers.iter().any(|(name, _)| is_schema_header(name))
}

fn decode(encoded: &Encoded, bytes_max: usize) -> Result<DecodedJson, String> {
    // A record on which a decoder panics must not hide the others.
    match Task::isolated("console-decoder").catch(|| encoded.decode(bytes_max)) {
        Some(json) => json.map_err(|error| error.to_string()),
        None => Err("internal error in the decoder".to_owned()),
    }
}

fn decode_part(found: Result<Option<Encoded>, Undecoded>) -> Option<Decoded> {
    match found {
        Ok(encoded) => encoded.map(|encoded| {
            let (id, preview) = (encoded.id, decode(&encoded, PREVIEW_BYTES));
            Decoded::Schema {
                id,
                encoded: Some(encoded),
                preview,
                whole: OnceLock::new(),
                is_withheld: false,
            }
        }),
        // Without a registry, nothing suggests that the bytes are a schema id.
        Err(Undecoded { reason: Reason::Unavailable(RegistryError::Absent(_)), .. }) => None,
        Err(Undecoded { id, reason, .. }) => {
            let is_withheld = match &reason {
                Reason::Unavailable(_) => true,
                Reason::Unknown(error) => matches!(error.status(), Some(401 | 403)),
                _ => false,
            };
            let (preview, whole) = (Err(reason.to_string()), OnceLock::new());
            Some(Decoded::Schema { id, encoded: None, preview, whole, is_withheld })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_is_withheld_if_the_registry_fails_or_denies_access() {
        let is_withheld = |reason| {
            let found = Err(Undecoded { id: SchemaId::Number(1), is_in_header: false, reason, is_new: true });
            matches!(decode_part(found), Some(Decoded::Schema { is_withheld: true, .. }))
        };
        let refused =
            |status| RegistryError::Refused { path: String::new(), status, code: 0, message: String::new() };
        assert!(is_withheld(Reason::Unavailable(refused(503))) && is_withheld(Reason::Unknown(refused(403))));
        assert!(!is_withheld(Reason::Unknown(refused(404))) && !is_withheld(Reason::Ambiguous));
    }
}
