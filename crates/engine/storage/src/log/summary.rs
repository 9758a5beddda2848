//! Computes a log's [`Summary`] for the checkpoints.

use std::ops::Range;

use model::Offset;

use super::stored::Stored;
use super::{Log, StorageError};
use crate::gaps::GapLimits;
use crate::summary::{Digest, Summary, hash_aborts};

impl Log {
    pub(crate) fn summary(&self) -> Summary {
        let GapLimits { contiguous_from, segments_adjoin_from } = self.gap_limits();
        let digest = self.digest(self.log_start_offset..self.durability.recovery_point());
        Summary {
            topic_id: self.topic_id,
            contiguous_from,
            segments_adjoin_from: Some(segments_adjoin_from),
            digest,
        }
    }

    /// Returns the digest of the records at `offsets`, which must be durable.
    pub(crate) fn digest(&self, offsets: Range<Offset>) -> Option<Digest> {
        let stored = self.stored.as_ref().filter(|_| !offsets.is_empty())?;
        let aborts = match Self::hash_aborts(stored, &offsets) {
            // No index matches this, so the next start rebuilds them.
            Err(StorageError::Corrupt { .. }) => u64::MAX,
            _ if !self.knows_all_outcomes() => u64::MAX,
            hash => hash.ok()?,
        };
        Some(Digest::new(offsets, &self.epochs, aborts))
    }

    fn hash_aborts(stored: &Stored, offsets: &Range<Offset>) -> Result<u64, StorageError> {
        let first = stored.segments.get(stored.segment_of(offsets.start));
        let from = first.map_or(offsets.start, |it| it.base_offset);
        stored.derived.hash_aborts(from..offsets.end, |offsets| hash_aborts(&stored.segments, offsets))
    }
}
