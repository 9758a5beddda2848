//! SnapshotHeaderRecord, a Kafka schema embedded in records or opaque byte fields.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct SnapshotHeaderRecord {
    #[kafka(versions = "0+")]
    pub version: i16,
    /// Append time of the newest record that the snapshot covers, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub last_contained_log_timestamp: i64,
    pub unknown_tags: UnknownTags,
}
