//! The log operations that finding and repairing damage needs. Each is short and runs under the log's lock.

use std::path::PathBuf;

use model::{Millis, Offset};

use super::{Log, SegmentShape, StorageError};
use crate::damage::Damage;
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// The extent of a segment, to be read without the log's lock.
#[derive(Debug)]
pub(crate) struct SegmentView {
    pub(crate) path: PathBuf,
    pub(crate) shape: SegmentShape,
}

impl Log {
    /// Returns the known damage from the log start offset on, in order.
    #[must_use]
    pub fn damage(&self) -> Vec<Damage> {
        let all = self.stored.iter().flat_map(|stored| &stored.segments).flat_map(|segment| &segment.damage);
        all.filter(|damage| damage.to > self.log_start_offset).cloned().collect()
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
        Some(SegmentView { path: segment.path(), shape })
    }

    /// Replaces what is known about a segment's damage.
    pub(crate) fn set_damage(&mut self, base_offset: Offset, mut damage: Vec<Damage>) {
        let Some(segment) = self.segment_mut(base_offset) else { return };
        for new in &mut damage {
            new.has_no_copy = segment.damage.iter().any(|old| old.has_no_copy && old.from == new.from);
        }
        segment.damage = damage;
    }

    /// Seals the segment at `base_offset` if it is the active one. Returns all its damage and its aborted transactions.
    pub(crate) fn prepare_rewrite(
        &mut self,
        base_offset: Offset,
        now: Millis,
    ) -> Result<(Vec<Damage>, Vec<AbortedTxn>), StorageError> {
        if self.stored.as_ref().is_some_and(|stored| stored.active().base_offset == base_offset) {
            self.roll(self.log_end_offset, now)?;
        }
        let Some(segment) = self.segment_mut(base_offset) else { return Ok(Default::default()) };
        let aborted = segment.txn_index.load().map_err(|error| StorageError::io(&segment.path(), error))?;
        Ok((segment.damage.clone(), aborted))
    }

    fn segment_mut(&mut self, base_offset: Offset) -> Option<&mut Segment> {
        let stored = self.stored.as_mut()?;
        let index = stored.segment_of(base_offset);
        stored.segments.get_mut(index).filter(|segment| segment.base_offset == base_offset)
    }
}
