//! The log operations that finding and repairing damage needs. They run under the log's lock.

use std::ops::Range;
use std::path::PathBuf;

use model::{BatchHeader, Millis, Offset};

use super::{AppendError, Log, SegmentShape, StorageError};
use crate::damage::Damage;
use crate::extent::Extent;
use crate::fs::read_limit::Exemption;
use crate::fs::serving::run_blocking;
use crate::producer_replay::first_undecided_at;
use crate::recovery::with_earlier_epochs;
use crate::segment::{BatchAt, Segment};
use crate::sparse_batches::SparseBatches;
use crate::txn_index::AbortedTxn;

/// The extent of a segment, to be read without the log's lock.
#[derive(Debug)]
pub(crate) struct SegmentView {
    pub(crate) path: PathBuf,
    pub(crate) shape: SegmentShape,
    pub(crate) extent: Extent,
}

/// The damage and transaction index of a segment that is about to be rewritten.
#[derive(Debug, Default)]
pub(crate) struct Rewrite {
    pub(crate) damage: Vec<Damage>,
    pub(crate) aborted: Vec<AbortedTxn>,
    /// Set if `aborted` may be incomplete.
    pub(crate) unknown_outcomes: Option<Range<Offset>>,
}

impl Log {
    pub(super) fn damaged(&self, damage: &Damage) -> StorageError {
        StorageError::Damaged { partition: self.partition.clone(), damage: Box::new(damage.clone()) }
    }

    /// Returns the known damage from the log start offset on, in order.
    #[must_use]
    pub fn damage(&self) -> Vec<Damage> {
        let all = self.stored.iter().flat_map(|stored| &stored.segments).flat_map(|segment| &segment.damage);
        all.filter(|damage| damage.to > self.log_start_offset).cloned().collect()
    }

    /// Checks that the log still has the batch that `retry` repeats, which ended at `offset`. The producer state can list one that is lost.
    ///
    /// # Errors
    /// `Damaged` until its repair has failed. After that the retry is out of order, so the producer sends its records again or reports the error.
    pub(super) fn check_first_copy(&self, retry: &BatchHeader, offset: Offset) -> Result<(), AppendError> {
        let holding = self.stored.as_ref().and_then(|it| it.segments.get(it.segment_of(offset)));
        let Some(segment) = holding.filter(|it| it.base_offset.max(self.log_start_offset) <= offset) else {
            return Ok(());
        };
        let is_lost = match segment.damage.iter().find(|it| (it.from..it.to).contains(&offset)) {
            Some(damage) if !damage.has_no_copy => return Err(self.damaged(damage).into()),
            Some(_) => true,
            None if offset >= self.gap_limits().contiguous_from => false,
            None => match run_blocking(|| segment.find(offset))?.map(|it| it.header) {
                Some(found) if found.base_offset <= offset => found.producer_id != retry.producer_id,
                // Compaction may have removed it, unless the next batch can be one of `scrub::placeholders`.
                next => {
                    !self.config.cleanup_policy.compact
                        || next.is_some_and(|it| it.attributes.is_control() || it.max_timestamp < 0)
                }
            },
        };
        if is_lost { Err(self.producers.out_of_order(retry).into()) } else { Ok(()) }
    }

    /// Records that no intact copy of the damaged records was found.
    pub fn mark_without_copy(&mut self, damage: &Damage) {
        let known = self.segment_mut(damage.segment).into_iter().flat_map(|segment| &mut segment.damage);
        known.filter(|known| known.from == damage.from).for_each(|known| known.has_no_copy = true);
    }

    /// Returns the segment that holds `offset`.
    pub(crate) fn segment_at(&self, offset: Offset) -> Option<SegmentView> {
        let stored = self.stored.as_ref()?;
        let index = stored.segment_of(offset);
        let segment = stored.segments.get(index)?;
        let (base_offset, end_offset) = (segment.base_offset, stored.end_of(index, self.log_end_offset));
        let shape = SegmentShape {
            base_offset,
            end_offset,
            bytes: segment.size,
            index_bytes: 0,
            time_index_bytes: 0,
        };
        let known_end = segment.known_end(end_offset, self.gap_limits()).unwrap_or(base_offset);
        Some(SegmentView {
            path: segment.path(),
            shape,
            extent: Extent { known_end, epochs: self.epochs.clone(), ..self.extent_of(segment, end_offset) },
        })
    }

    /// Returns whether the batches of `extent` may have been removed or replaced since it was taken.
    pub(crate) fn is_outdated(&self, extent: &Extent) -> bool {
        extent.truncations != self.durability.truncations()
    }

    /// Checks the base offset of the batch at which a read of `extent` starts. The extent has taken it from that batch's header.
    ///
    /// If the batch 39-41 turns into 37-39, a search for 39 still finds it, and the consumer would discard its first two records.
    pub(crate) fn check_first_batch(&self, extent: &Extent) -> Result<(), StorageError> {
        let from = extent.readable.start.max(extent.segment);
        let Some(segment) = self.stored.as_ref().and_then(|it| it.segments.get(it.segment_of(from))) else {
            return Ok(());
        };
        segment.find(from)?.map_or(Ok(()), |batch| self.check_base_offset(segment, batch))
    }

    pub(super) fn check_base_offset(&self, segment: &Segment, batch: BatchAt) -> Result<(), StorageError> {
        let Some(stored) = &self.stored else { return Ok(()) };
        let end = stored.end_of(stored.segment_of(segment.base_offset), self.log_end_offset);
        segment.check_base_offset(batch, end)
    }

    pub(super) fn extent_of(&self, segment: &Segment, end: Offset) -> Extent {
        let limits = self.gap_limits();
        Extent {
            truncations: self.durability.truncations(),
            offset_check: (segment.base_offset < limits.contiguous_from).then(|| segment.offset_check(end)),
            ..Extent::of_segment(segment.base_offset..end, segment.size, limits)
        }
    }

    /// Marks the sealed segments that have lost all their batches as damaged. After the next compaction, the loss would
    /// look like a legitimate gap.
    pub(super) fn find_emptied_segments(&mut self) -> Result<(), StorageError> {
        let limits = self.gap_limits();
        let Some(stored) = &mut self.stored else { return Ok(()) };
        let mut segments = stored.segments.iter_mut().peekable();
        while let (Some(segment), Some(to)) = (segments.next(), segments.peek().map(|next| next.base_offset))
        {
            if to > self.log_start_offset && segment.is_emptied(to, limits)? {
                segment.damage = vec![Damage::missing(segment.base_offset, segment.base_offset..to, 0)];
            }
        }
        Ok(())
    }

    /// Allows compaction to leave gaps below `end`, and to merge the segments between `start` and `end`.
    ///
    /// # Errors
    /// `Corrupt` if a segment there is damaged or lacks its last batches. Afterwards, nothing would reveal that.
    pub(crate) fn allow_compaction(&mut self, start: Offset, end: Offset) -> Result<(), StorageError> {
        // Earlier segments were checked when they were compacted.
        let checked_below =
            self.gap_limits().segments_adjoin_from.max(start.min(self.gap_limits().contiguous_from));
        for pair in self.stored.iter().flat_map(|stored| stored.segments.windows(2)) {
            let [segment, next] = pair else { continue };
            if let Some(damage) =
                segment.damage.iter().find(|it| it.from < end && it.to > self.log_start_offset)
            {
                return Err(segment.missing_batches(damage.from));
            }
            if checked_below < next.base_offset && next.base_offset <= end {
                let found = segment.end_before(next.base_offset)?;
                if found < next.base_offset {
                    return Err(segment.missing_batches(found));
                }
            }
        }
        self.gaps.allow_gaps(end);
        Ok(())
    }

    /// Replaces what is known about a segment's damage. Returns whether it has unknown outcomes, which only a rewrite resolves.
    pub(crate) fn set_damage(&mut self, base_offset: Offset, mut damage: Vec<Damage>) -> bool {
        let Some(segment) = self.segment_mut(base_offset) else { return false };
        for new in &mut damage {
            new.has_no_copy = segment.damage.iter().any(|old| old.has_no_copy && old.from == new.from);
        }
        segment.damage = damage;
        segment.unknown_outcomes.is_some()
    }

    /// Records the sparse batches that the verification of a read has found.
    pub(crate) fn add_sparse_batches(&mut self, base_offset: Offset, found: &SparseBatches) {
        self.segment_mut(base_offset).into_iter().for_each(|segment| segment.sparse_batches.merge(found));
    }

    /// Seals the segment at `base_offset` if it is the active one, and returns what its replacement needs.
    pub(crate) fn prepare_rewrite(
        &mut self,
        base_offset: Offset,
        now: Millis,
    ) -> Result<Rewrite, StorageError> {
        if let Some(stored) = self.stored.as_mut().filter(|stored| stored.active().base_offset == base_offset)
        {
            if stored.active().time_index.last().is_err() {
                stored.active_mut().forget_indexes();
            }
            self.roll(self.log_end_offset, now)?;
        }
        let Some(segment) = self.segment_mut(base_offset) else { return Ok(Rewrite::default()) };
        let (damage, unknown_outcomes) = (segment.damage.clone(), segment.unknown_outcomes.clone());
        match (segment.txn_index.load(), &self.stored) {
            (Err(StorageError::Corrupt { .. }), Some(stored)) => {
                let end = stored.end_of(stored.segment_of(base_offset), self.log_end_offset);
                let unknown_outcomes = Some(
                    first_undecided_at(&stored.segments, self.earliest_offset(), base_offset, now)?..end,
                );
                Ok(Rewrite { damage, aborted: Vec::new(), unknown_outcomes })
            }
            (aborted, _) => Ok(Rewrite { damage, aborted: aborted?, unknown_outcomes }),
        }
    }

    /// Adds the leader epochs of repaired batches that precede all known epochs.
    pub(crate) fn derive_first_epochs(&mut self) -> Result<(), StorageError> {
        let Some(stored) = &self.stored else { return Ok(()) };
        let derive = || with_earlier_epochs(self.epochs.clone(), &stored.segments, self.log_start_offset);
        let epochs = Exemption::Rebuilding.run(derive)?;
        if epochs != *self.epochs {
            self.epochs.replace(epochs);
        }
        self.store_epochs()
    }

    pub(super) fn segment_mut(&mut self, base_offset: Offset) -> Option<&mut Segment> {
        let stored = self.stored.as_mut()?;
        let index = stored.segment_of(base_offset);
        stored.segments.get_mut(index).filter(|segment| segment.base_offset == base_offset)
    }
}
