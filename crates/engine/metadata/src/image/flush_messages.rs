//! A broker's static default of `flush.messages`, from which the controller knows whether a crash can have lost acknowledged records.
//!
//! It travels in a tagged field of the registration request and record, which Apache Kafka and older releases ignore.

use bytes::Bytes;
use protocol::UnknownTags;

/// The field holds an int64.
const TAG: u32 = 20_004;

/// Adds the field, if the value is known.
pub fn write_flush_messages(tags: &mut UnknownTags, flush_messages: Option<i64>) {
    if let Some(value) = flush_messages {
        tags.push(TAG, Bytes::copy_from_slice(&value.to_be_bytes()));
    }
}

/// Returns the value, or `None` if the field is absent.
#[must_use]
pub fn read_flush_messages(tags: &UnknownTags) -> Option<i64> {
    tags.get(TAG)?.first_chunk().copied().map(i64::from_be_bytes)
}
