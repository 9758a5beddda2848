//! Ottla's private API for reading a node's own state, one named section at a time. It changes nothing.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use protocol_derive::Wire;

use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`DiagnosticsRequest`], far above the keys that Kafka uses.
pub const DIAGNOSTICS_API_KEY: i16 = 20_002;
/// The only version of the API. It grows by sections and tagged fields.
pub const VERSION: i16 = 0;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20002, versions = "0", flexible = "0+")]
pub struct DiagnosticsRequest {
    /// The section to read. It determines the required permission and the format of the response's body.
    #[kafka(versions = "0+")]
    pub section: Str,
    /// The topics or groups to report on, for a section that takes any.
    #[kafka(versions = "0+")]
    pub names: Vec<Str>,
    /// How far back to report, in milliseconds, for a section that covers a time range.
    #[kafka(versions = "0+")]
    pub range_ms: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20002, versions = "0", flexible = "0+")]
pub struct DiagnosticsResponse {
    /// UNSUPPORTED_VERSION if the node does not have the section.
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// The section's content. Empty after an error.
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

impl Request for DiagnosticsRequest {
    type Response = DiagnosticsResponse;
}

/// The section in which a broker looks up the timestamps of records, so that a tool need not download them. Each name is an
/// [`OffsetRange`]. The body has an encoded [`FirstTimestamp`] for each of the first names; the client asks again for the rest.
/// Ranges of one partition are cheapest in ascending order.
pub const TIMESTAMPS_SECTION: &str = "timestamps";

/// Offsets of a partition, written as `TOPIC:PARTITION:START:END`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetRange<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub offsets: Range<i64>,
}

impl<'a> OffsetRange<'a> {
    #[must_use]
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut parts = text.split(':');
        let topic = parts.next()?;
        let partition = parts.next()?.parse().ok()?;
        let start = parts.next()?.parse().ok()?;
        let end = parts.next()?.parse().ok()?;
        parts.next().is_none().then_some(Self { topic, partition, offsets: start..end })
    }
}

impl fmt::Display for OffsetRange<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}:{}", self.topic, self.partition, self.offsets.start, self.offsets.end)
    }
}

/// The timestamp of the first record in an [`OffsetRange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstTimestamp {
    Record(i64),
    /// The range has only transaction markers, or compaction has removed its records.
    NoRecord,
    /// The broker cannot read the record from its disk, or the caller may not. A fetch returns the record or the reason.
    Unknown,
}

impl FirstTimestamp {
    /// Returns the variant's number, followed by the timestamp in big-endian order.
    #[must_use]
    pub fn encode(self) -> [u8; 9] {
        let (variant, timestamp) = match self {
            Self::Record(timestamp) => (0, timestamp),
            Self::NoRecord => (1, 0),
            Self::Unknown => (2, 0),
        };
        let mut bytes = [variant; 9];
        bytes[1..].copy_from_slice(&timestamp.to_be_bytes());
        bytes
    }

    #[must_use]
    pub fn decode_all(body: &[u8]) -> Vec<Self> {
        let decode = |[variant, timestamp @ ..]: [u8; 9]| match variant {
            0 => Self::Record(i64::from_be_bytes(timestamp)),
            1 => Self::NoRecord,
            _ => Self::Unknown,
        };
        body.as_chunks().0.iter().copied().map(decode).collect()
    }
}
