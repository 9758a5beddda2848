//! Transactions whose outcome is unknown, because their markers may lie in damaged batches and no index accounts for those.
//!
//! For example, the segment with offsets 100 to 199 is removed with its transaction index, and a transaction that began at 90 is open at 100.
//! It may have been aborted at 150. So a `read_committed` consumer gets an error from 90 on, and not only from 100 on. Once the segment is
//! repaired, its batches give the index again. The digest is invalid until then, so that a restart arrives at the same state.
//!
//! If no producer snapshot follows the damage, the producers' last batches are unknown too.

use model::{BatchHeader, Offset};

use super::{Log, StorageError};
use crate::damage::Damage;
use crate::fs::read_limit::Exemption;
use crate::location::SNAPSHOT_SUFFIX;
use crate::producer_replay::replay;
use crate::producer_snapshots::write_snapshot;
use crate::producer_state::expiry::Appended;
use crate::segment::Segment;

impl Log {
    /// Returns the segments whose unknown outcomes end after `offset`.
    fn unknown_after(&self, offset: Offset) -> impl Iterator<Item = &Segment> {
        let offset = offset.max(self.log_start_offset);
        let stored = self.stored.as_ref().filter(|it| it.derived.had_unknown_outcomes());
        let segments = stored.map_or(&[][..], |it| &it.segments);
        segments.iter().filter(move |it| it.unknown_outcomes.as_ref().is_some_and(|it| it.end > offset))
    }

    pub(super) fn knows_all_outcomes(&self) -> bool {
        self.unknown_after(Offset(0)).next().is_none()
    }

    /// Returns `Damaged` unless the transaction indexes are complete for the records between `from` and `to`.
    pub(super) fn check_outcomes(&self, from: Offset, to: Offset) -> Result<(), StorageError> {
        let found =
            self.unknown_after(from).find(|it| it.unknown_outcomes.as_ref().is_some_and(|it| it.start < to));
        found.map_or(Ok(()), |segment| Err(self.unknown_in(segment)))
    }

    /// Returns a segment with batches that the producer state lacks. No snapshot of that state may be written.
    pub(super) fn unseen_by_producers(&self) -> Option<&Segment> {
        self.unknown_after(self.stored.as_ref()?.derived.snapshot_offset()).next()
    }

    /// Returns whether the producer state has seen every batch, including the damaged ones.
    #[must_use]
    pub fn knows_all_producers(&self) -> bool {
        self.unseen_by_producers().is_none()
    }

    /// Ends the transactions whose markers may lie in unseen batches before the log's start, and whose records are all deleted. No repair
    /// brings those markers back, so the transactions would hold the last stable offset for good.
    pub(super) fn forget_deleted_transactions(&mut self) {
        let Some(stored) = self.stored.as_ref().filter(|it| it.derived.had_unknown_outcomes()) else {
            return;
        };
        let start = self.earliest_offset();
        let ends = stored.segments.iter().filter_map(|it| Some(it.unknown_outcomes.as_ref()?.end));
        let Some(unseen_end) =
            ends.filter(|end| stored.derived.snapshot_offset() < *end && *end <= start).max()
        else {
            return;
        };
        let deleted = self.producers.entries().filter(|it| {
            it.current_txn_first_offset.is_some_and(|first| first < unseen_end)
                && it.batches.back().is_none_or(|last| last.last_offset < start)
        });
        for producer_id in deleted.map(|it| it.producer_id).collect::<Vec<_>>() {
            self.producers.forget_open_transaction(producer_id);
        }
    }

    /// Returns `Damaged` if a batch may repeat one that the producer state lacks, and that a repair can still bring back.
    pub(super) fn check_producers_known(&self, header: &BatchHeader) -> Result<(), StorageError> {
        match self.unseen_by_producers() {
            Some(segment) if header.has_producer_id() && !segment.damage.iter().any(|it| it.has_no_copy) => {
                Err(self.unknown_in(segment))
            }
            _ => Ok(()),
        }
    }

    fn unknown_in(&self, segment: &Segment) -> StorageError {
        let repaired =
            || Damage::missing(segment.base_offset, segment.unknown_outcomes.clone().unwrap_or_default(), 0);
        self.damaged(&segment.damage.last().cloned().unwrap_or_else(repaired))
    }

    /// Derives the transaction index of the repaired segment at `base_offset`, if it has unknown outcomes. Also corrects all that was
    /// derived without its batches, which is everything up to the next producer snapshot. Slow.
    pub(crate) fn derive_outcomes(&mut self, base_offset: Offset) -> Result<(), StorageError> {
        if self.segment_mut(base_offset).is_none_or(|it| it.unknown_outcomes.is_none()) {
            return Ok(());
        }
        self.catch_up()?;
        let is_exact = self.unknown_after(Offset(0)).all(|it| it.base_offset >= base_offset);
        let (mut producers, mut from) = (self.producers_at(base_offset)?, base_offset);
        let (location, written_by) = (&self.location, self.producers.last_written());
        let failed = |error| StorageError::io(&location.dir, error);
        let Some(stored) = &mut self.stored else { return Ok(()) };
        stored.derived.forget_hash();
        let reaches_end = loop {
            let index = stored.segment_of(from);
            let end = stored.end_of(index, self.log_end_offset);
            if !stored.segments[index].damage.is_empty() {
                // Its repair continues from here.
                stored.segments[index].unknown_outcomes =
                    Some(producers.first_undecided_offset().unwrap_or(from)..end);
                break false;
            }
            let aborted = Exemption::Rebuilding
                .run(|| replay(&stored.segments, from, end, &mut producers, Appended::By(written_by)))?;
            // If the rewrite fails, readers must not use what it has left.
            let first = stored.segment_of(base_offset);
            let unknown = &mut stored.segments[first].unknown_outcomes;
            unknown.iter_mut().for_each(|it| it.end = it.end.max(end));
            stored.segments[index].txn_index.replace(&aborted)?;
            if index + 1 == stored.segments.len() {
                break true;
            } else if location.fs.exists(&location.path(end, SNAPSHOT_SUFFIX)) {
                break stored.derived.snapshot_offset() < end;
            } else if is_exact {
                write_snapshot(location, end, &producers)?.sync_data().map_err(failed)?;
            }
            from = end;
        };
        location.fs.sync_dir(&location.dir).map_err(failed)?;
        if reaches_end {
            self.replace_producers(self.rebuild_producers(self.log_end_offset)?);
        }
        self.segment_mut(base_offset).into_iter().for_each(|it| it.unknown_outcomes = None);
        Ok(())
    }
}
