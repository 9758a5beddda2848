//! Decodes the records of internal topics, and the keys and values that have a schema id, with the schemas that
//! the user may read.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::schema_registry::RegistryError;
use client::{Cluster, Record, SchemaId, SchemaRegistry};
use model::Compression;
use parking_lot::Mutex;
use record_codec::{Decoder, Encoded, InternalTopic, Mode, Part, Reason, Undecoded};
use schema_formats::Format;
use schema_formats::framing::Frame;
use supervisor::Task;
use tokio::time::Instant;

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
pub(super) enum Decoded {
    Schema {
        id: SchemaId,
        /// `None` if the schema is not available.
        format: Option<Format>,
        /// The JSON text, or the reason why there is none.
        json: Result<Bytes, String>,
        /// Whether the registry failed or denied access, as opposed to not having the schema.
        is_withheld: bool,
    },
    /// The JSON text of a key or value of an internal topic.
    Internal(Bytes),
}

impl Message {
    /// Returns the JSON text of the key or value, if it was decoded.
    pub(crate) fn json(&self, part: Part) -> Option<&Bytes> {
        match self.decoded[part as usize].as_ref()? {
            Decoded::Schema { json, .. } => json.as_ref().ok(),
            Decoded::Internal(json) => Some(json),
        }
    }

    /// Returns the reason if the registry did not provide a schema that it may have.
    pub(super) fn withheld_schema(&self) -> Option<&str> {
        self.decoded.iter().find_map(|decoded| match decoded {
            Some(Decoded::Schema { json: Err(reason), is_withheld: true, .. }) => Some(&**reason),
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

fn decode_part(found: Result<Option<Encoded>, Undecoded>) -> Option<Decoded> {
    match found {
        Ok(encoded) => encoded.map(|encoded| {
            // A record on which a decoder panics must not hide the others.
            let json = match Task::isolated("console-decoder").catch(|| encoded.decode()) {
                Some(json) => json.map_err(|error| error.to_string()),
                None => Err("internal error in the decoder".to_owned()),
            };
            Decoded::Schema { id: encoded.id, format: Some(encoded.format()), json, is_withheld: false }
        }),
        // Without a registry, nothing suggests that the bytes are a schema id.
        Err(Undecoded { reason: Reason::Unavailable(RegistryError::Absent(_)), .. }) => None,
        Err(Undecoded { id, reason, .. }) => {
            let is_withheld = match &reason {
                Reason::Unavailable(_) => true,
                Reason::Unknown(error) => matches!(error.status(), Some(401 | 403)),
                _ => false,
            };
            Some(Decoded::Schema { id, format: None, json: Err(reason.to_string()), is_withheld })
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
