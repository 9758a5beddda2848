//! Formats `__consumer_offsets` records as JSON, with the field names and order of Kafka's schemas.

use record_codec::InternalTopic;

use super::DisplayRecord;

/// The record type to print. Other records are skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::console_consumer) enum Kind {
    Offsets,
    GroupMetadata,
}

impl Kind {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name {
            "OffsetsMessageFormatter" => Some(Self::Offsets),
            "GroupMetadataMessageFormatter" => Some(Self::GroupMetadata),
            _ => None,
        }
    }

    /// Writes the record without a trailing newline, like Java's formatters.
    pub(super) fn write(self, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        let Some(key) = record.key else { return };
        if !matches!((self, key), (Self::Offsets, [0, 0 | 1, ..]) | (Self::GroupMetadata, [0, 2, ..])) {
            return;
        }
        if let Ok(text) = InternalTopic::ConsumerOffsets.format_as_kafka(key, record.value) {
            out.extend_from_slice(text.as_bytes());
        }
    }
}
