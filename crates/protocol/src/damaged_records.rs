//! Ottla's tagged fields for repairing damaged records, and for skipping those without an intact copy.
//!
//! A request to skip names no directories outside its tag, so a broker that does not know the tag changes nothing.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

/// Maximum length of [`DamagedRanges::ranges`].
pub const RANGES_MAX: usize = 1000;

/// The values of [`DamagedRange::state`].
pub mod state {
    /// The broker is looking for a copy, or has found one and not yet rewritten the segment.
    pub const REPAIRING: i8 = 0;
    /// Neither another replica nor remote storage has an intact copy. Only such a range can be skipped.
    pub const NO_COPY: i8 = 1;
    /// A replica or the object store may have a copy, but does not respond.
    pub const UNREACHABLE: i8 = 2;
    /// Another replica is intact, but compaction has left other records in it.
    pub const COMPACTED_DIFFERENTLY: i8 = 3;
    /// The broker has no such damage any more, and has not skipped it in this request.
    pub const GONE: i8 = 4;
    pub const SKIPPED: i8 = 5;
    /// The segment could not be rewritten.
    pub const FAILED: i8 = 6;
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct DamagedRanges {
    #[kafka(versions = "0+")]
    pub ranges: Vec<DamagedRange>,
    pub unknown_tags: UnknownTags,
}

/// Consecutive damaged records of one replica.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DamagedRange {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "0+")]
    pub first_offset: i64,
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    /// One of [`state`].
    #[kafka(versions = "0+")]
    pub state: i8,
    pub unknown_tags: UnknownTags,
}

impl DamagedRange {
    /// Returns whether both name the same records, whatever their states.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.topic, self.topic_id, self.partition) == (&other.topic, other.topic_id, other.partition)
            && (self.first_offset, self.last_offset) == (other.first_offset, other.last_offset)
    }
}
