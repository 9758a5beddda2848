//! Computes a log's [`Summary`] for the checkpoints.

use std::io;
use std::ops::Range;

use model::Offset;

use super::Log;
use super::stored::{HashedAborts, Stored};
use crate::summary::{Digest, Summary, hash_aborts};

impl Log {
    pub(crate) fn summary(&self) -> Summary {
        let offsets = self.log_start_offset..self.recovery_point;
        let aborts = self.stored.as_ref().and_then(|stored| match self.hash_aborts(stored, &offsets) {
            // No index matches this, so the next start rebuilds them.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Some(u64::MAX),
            hash => hash.ok(),
        });
        let digest =
            aborts.filter(|_| !offsets.is_empty()).map(|aborts| Digest::new(offsets, &self.epochs, aborts));
        let (gaps_below, holes_below) = (self.gaps_below(), Some(self.holes_below()));
        Summary { topic_id: self.topic_id, gaps_below, holes_below, digest }
    }

    /// Reads only the entries that were added since the last call, unless others have changed.
    fn hash_aborts(&self, stored: &Stored, offsets: &Range<Offset>) -> io::Result<u64> {
        let first = stored.segments.get(stored.segment_of(offsets.start));
        let (from, truncations) = (first.map_or(offsets.start, |it| it.base_offset), self.truncations);
        let mut cached = stored.hashed_aborts.lock();
        let known =
            cached.filter(|it| (it.from, it.truncations) == (from, truncations) && it.to <= offsets.end);
        let (to, mut hash) = known.map_or((from, 0), |it| (it.to, it.hash));
        if to < offsets.end {
            hash = hash.wrapping_add(hash_aborts(&stored.segments, to..offsets.end)?);
        }
        *cached = Some(HashedAborts { from, to: to.max(offsets.end), truncations, hash });
        Ok(hash)
    }
}
