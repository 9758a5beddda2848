//! The result of scanning a log's keys: which records a newer one supersedes.

use model::Offset;

use super::key_file::Superseded;
use super::offset_map::{Fingerprint, OffsetMap};

/// Tells whether a record is superseded by a newer one with the same key.
#[derive(Debug)]
pub(crate) struct Newest {
    /// Records from this offset on were not scanned.
    pub(crate) end_offset: Offset,
    pub(super) seed: u64,
    pub(super) found: Found,
}

#[derive(Debug)]
pub(super) enum Found {
    /// The newest offset of each key in the dirty part.
    Offsets(OffsetMap),
    /// The superseded records, numbered from the start of the log.
    Superseded(Superseded),
}

impl Newest {
    pub(crate) fn fingerprint(&self, key: &[u8]) -> Fingerprint {
        Fingerprint::new(key, self.seed)
    }

    /// See `OffsetMap::touch`.
    #[inline]
    pub(crate) fn touch(&self, key: Fingerprint) -> u64 {
        match &self.found {
            Found::Offsets(map) => map.touch(key),
            Found::Superseded(_) => 0,
        }
    }

    /// Returns whether the record at `offset` is superseded by a newer one with the same key.
    /// `records_before` is the number of records that precede it in the log.
    #[inline]
    pub(crate) fn is_superseded(&self, key: Fingerprint, offset: Offset, records_before: u64) -> bool {
        match &self.found {
            Found::Offsets(map) => map.get(key).is_some_and(|newest| offset < newest),
            Found::Superseded(superseded) => superseded.contains(records_before),
        }
    }
}
