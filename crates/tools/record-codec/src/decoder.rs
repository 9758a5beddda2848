//! Finds the schema of a key or value, and decodes it to typed values or JSON.

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::schema_registry::RegistryError;
use client::{Record, SchemaId, SchemaRegistry};
use schema_formats::connect;
use schema_formats::connect_envelope::ConnectType;
use schema_formats::framing::{self, Frame};
use schema_formats::value::{JsonText, Typed, Visitor};
use schema_formats::{Format, JsonDialect, PayloadError, Schema, parse_json};
use serde_json::value::RawValue;
use tokio::time::Instant;

use crate::cache::Cache;
use crate::load::{LoadError, load};
use crate::part::Part;

/// Number of ids that the registry may refuse before look-ups stop. Other binary data can look as if each record had
/// a different id.
const UNKNOWN_MAX: usize = 10;
/// How long a registry that failed is left alone, so that not every record waits for a timeout.
const OUTAGE_PAUSE: Duration = Duration::from_secs(30);

/// Finds and caches the schemas of records. The cache holds what the registry's principal may read, so users must
/// not share a decoder.
#[derive(Debug)]
pub struct Decoder {
    registry: SchemaRegistry,
    mode: Mode,
    cache: Cache<Key, Result<Known, Reason>>,
    /// Number of refused ids, for each [`Part`].
    unknown: [usize; 2],
    /// The failure of the whole registry, and when to try again.
    outage: Option<(RegistryError, Instant)>,
}

/// How sure the caller is that records have schemas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The user asked for decoding.
    Expect,
    /// Decoding is automatic, so data that only resembles an encoded record must be left alone.
    Detect,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Key {
    id: SchemaId,
    /// The topic and part whose subject selects the id's context. `None` if the id alone is looked up.
    place: Option<(Arc<str>, Part)>,
}

#[derive(Clone, Debug)]
struct Known {
    /// `None` for JSON Schema, whose payloads are readable without it.
    schema: Option<Arc<Schema>>,
    /// The types of a JSON Schema that Kafka Connect has written.
    connect: Option<Arc<ConnectType>>,
    /// Whether the schema is registered under the subject of the topic's key or value.
    is_of_topic: bool,
}

/// A key or value that has a schema id but cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undecoded {
    pub id: SchemaId,
    pub is_in_header: bool,
    pub reason: Reason,
    /// Whether the reason comes from a new look-up, rather than from an earlier one.
    pub is_new: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The registry is absent or failed. It is tried again later.
    Unavailable(RegistryError),
    /// The registry does not have the schema, or denies access to it.
    Unknown(RegistryError),
    /// Too many other ids were unknown, so this one was not looked up.
    NotLookedUp,
    /// The schema cannot be parsed.
    Invalid(String),
    /// The data may be a 64-bit number. Only with [`Mode::Detect`].
    Ambiguous,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unavailable(error) | Self::Unknown(error) => error.fmt(f),
            Self::NotLookedUp => write!(f, "{UNKNOWN_MAX} schema ids were unknown, so no more are looked up"),
            Self::Invalid(reason) => f.write_str(reason),
            Self::Ambiguous => {
                f.write_str("the data may be a 64-bit number, and the schema belongs to another topic")
            }
        }
    }
}

impl Decoder {
    #[must_use]
    pub fn new(registry: SchemaRegistry, mode: Mode) -> Self {
        Self { registry, mode, cache: Cache::new(), unknown: [0; 2], outage: None }
    }

    /// Returns the size of the cached schemas' texts.
    #[must_use]
    pub fn cached_bytes(&self) -> usize {
        self.cache.bytes()
    }

    /// Finds the schema of a record's key or value. Returns `None` if it is null or has no schema id.
    ///
    /// # Errors
    /// It has a schema id, or seems to, but the schema is not available.
    pub async fn find(&mut self, record: &Record, part: Part) -> Result<Option<Encoded>, Undecoded> {
        let Some(data) = part.of(record) else { return Ok(None) };
        let header = record.headers.iter().rev().find(|(name, _)| **name == *part.header().as_bytes());
        let header = header
            .and_then(|(_, value)| value.clone())
            .filter(|value| Frame::read(Some(value), data).is_ok());
        let id = match Frame::read(header.as_deref(), data).map(|frame| frame.id) {
            Err(_) => return Ok(None),
            // Ids start at 1, so these are the leading zeros of a small number.
            Ok(framing::SchemaId::Number(0)) if self.mode == Mode::Detect => return Ok(None),
            Ok(framing::SchemaId::Number(number)) => SchemaId::Number(number),
            Ok(framing::SchemaId::Guid(guid)) => SchemaId::Guid(guid),
        };
        // A URL selects its context by its path.
        let needs_subject = self.registry.is_built_in() && matches!(id, SchemaId::Number(_));
        let key = Key { id, place: needs_subject.then(|| (Arc::clone(&record.topic), part)) };
        let (known, is_new) = match self.cache.get(&key) {
            Some(known) => (known.clone(), false),
            None => Box::pin(self.look_up(key, part)).await,
        };
        let is_in_header = header.is_some();
        let undecoded = |reason| Undecoded { id, is_in_header, reason, is_new };
        let Known { schema, connect, is_of_topic } = known.map_err(undecoded)?;
        // From 16,777,216 on, what Java's `LongSerializer` writes starts with a likely id, and often decodes.
        if self.mode == Mode::Detect && data.len() == size_of::<i64>() && !is_in_header && !is_of_topic {
            return Err(undecoded(Reason::Ambiguous));
        }
        Ok(Some(Encoded { id, schema, connect, header, data: data.clone(), mode: self.mode }))
    }

    /// Fetches a schema into the cache. Also returns whether the registry was asked.
    async fn look_up(&mut self, key: Key, part: Part) -> (Result<Known, Reason>, bool) {
        if let Some((error, _)) = self.outage.as_ref().filter(|(_, end)| Instant::now() < *end) {
            return (Err(Reason::Unavailable(error.clone())), false);
        }
        if self.unknown[part as usize] == UNKNOWN_MAX {
            return (Err(Reason::NotLookedUp), false);
        }
        let (known, bytes) = match self.fetch(&key).await {
            Ok((known, bytes)) => (Ok(known), bytes),
            Err(LoadError::Registry(error)) if is_outage(&error) => {
                self.outage = Some((error.clone(), Instant::now() + OUTAGE_PAUSE));
                return (Err(Reason::Unavailable(error)), true);
            }
            Err(LoadError::Registry(error)) => {
                self.unknown[part as usize] += 1;
                (Err(Reason::Unknown(error)), 0)
            }
            Err(LoadError::Invalid(reason)) => (Err(Reason::Invalid(reason)), 0),
        };
        self.cache.insert(key, known.clone(), bytes);
        (known, true)
    }

    async fn fetch(&self, key: &Key) -> Result<(Known, usize), LoadError> {
        let subject = key.place.as_ref().map(|(topic, part)| part.subject(topic));
        let stored = self.registry.by_id(key.id, subject.as_deref()).await?;
        // A subject in a context is `:.context:name`, and topic names have no colon.
        let name = stored.subject.as_deref().and_then(|subject| subject.rsplit(':').next());
        let is_of_topic = subject.is_some() && name == subject.as_deref();
        let is_json = stored.definition.kind == Format::Json.name();
        if is_json && !connect::may_name_logical_type(&stored.definition.text) {
            return Ok((Known { schema: None, connect: None, is_of_topic }, 0));
        }
        let (schema, bytes) = load(&self.registry, stored.subject.as_deref(), &stored.definition).await?;
        let connect = is_json
            .then(|| schema.shape(&[]).ok())
            .flatten()
            .map(|shape| Arc::new(ConnectType::of_shape(&shape)));
        Ok((Known { schema: (!is_json).then(|| Arc::new(schema)), connect, is_of_topic }, bytes))
    }
}

fn is_outage(error: &RegistryError) -> bool {
    match error {
        RegistryError::Refused { status, .. } => matches!(status, 408 | 429 | 500..),
        RegistryError::Invalid(_) => false,
        _ => true,
    }
}

/// A key or value together with its schema.
#[derive(Clone, Debug)]
pub struct Encoded {
    pub id: SchemaId,
    schema: Option<Arc<Schema>>,
    connect: Option<Arc<ConnectType>>,
    header: Option<Bytes>,
    data: Bytes,
    mode: Mode,
}

/// The JSON of a key or value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedJson {
    pub text: Bytes,
    /// Whether `text` is only the beginning. It is then longer than the requested limit.
    pub is_truncated: bool,
    /// Whether Protobuf fields are left out because the schema does not define them.
    pub has_unknown_fields: bool,
}

impl Encoded {
    #[must_use]
    pub fn format(&self) -> Format {
        self.schema.as_ref().map_or(Format::Json, |schema| schema.format())
    }

    /// Returns the source of typed values, unless the payload has only the types of JSON.
    #[must_use]
    pub fn typed(&self) -> Option<&dyn Typed> {
        (self.schema.is_some() || self.connect.is_some()).then_some(self as &dyn Typed)
    }

    /// Returns the JSON text, and stops once that is longer than `bytes_max`. A JSON Schema payload is returned whole, as it
    /// was written, and only checked to be JSON with [`Mode::Detect`]. This takes CPU time in proportion to the payload
    /// and the text, so servers call it on the blocking pool.
    ///
    /// # Errors
    /// The payload does not match the schema.
    pub fn decode(&self, bytes_max: usize) -> Result<DecodedJson, PayloadError> {
        self.decode_as(JsonDialect::Readable, bytes_max)
    }

    /// Like [`Self::decode`], with a choice of dialect.
    ///
    /// # Errors
    /// The payload does not match the schema.
    pub fn decode_as(&self, dialect: JsonDialect, bytes_max: usize) -> Result<DecodedJson, PayloadError> {
        let (message_path, payload) = self.split()?;
        if let Some(schema) = &self.schema {
            let JsonText { text, is_truncated, has_unknown_fields } =
                schema.decode_as(dialect, &message_path, payload, bytes_max)?;
            return Ok(DecodedJson { text: text.into(), is_truncated, has_unknown_fields });
        }
        if self.mode == Mode::Detect {
            serde_json::from_slice::<&RawValue>(payload)
                .map_err(|error| PayloadError(format!("not valid JSON: {error}")))?;
        }
        Ok(DecodedJson { text: self.data.slice_ref(payload), is_truncated: false, has_unknown_fields: false })
    }

    /// Returns the message path and the payload.
    fn split(&self) -> Result<(framing::MessagePath, &[u8]), PayloadError> {
        let split =
            Frame::read(self.header.as_deref(), &self.data).and_then(|frame| frame.split(self.format()));
        split.map_err(|error| PayloadError(error.to_string()))
    }
}

impl Typed for Encoded {
    fn visit(&self, visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
        let (message_path, payload) = self.split()?;
        match (&self.schema, &self.connect) {
            (Some(schema), _) => schema.visit(&message_path, payload, visitor),
            (None, Some(connect)) => connect.visit(&parse_json(payload)?, visitor).map_err(PayloadError),
            (None, None) => Err(PayloadError("the payload is JSON text".to_owned())),
        }
    }
}
