//! Resolves the holes between the segments of a copied log.
//!
//! For example, a volume snapshot is taken just after a roll at offset 100. The sealed segment has reached the disk only up to 90, and the
//! journal has the acknowledged records from there on. After a power cut, the log would end at 90, and the journal would extend it. But a copy
//! keeps its later segments, because they may be newer than its journal. So the journal fills the hole instead.
//!
//! If 90 to 99 were not acknowledged yet, the journal lacks them too. The log then ends at 90, unless the copy has a later record.

use std::io::IoSlice;

use model::batch::{Batches, check_crc};
use model::{LeaderEpoch, Offset};

use super::Recovery;
use super::quarantine::first_batch;
use crate::error::StorageError;
use crate::journal::JournaledTail;
use crate::segment::Segment;

/// The offsets between the last batch of a segment and the next segment.
pub(super) struct Hole {
    pub(super) from: Offset,
    pub(super) to: Offset,
    /// The position after the last batch, and that batch's leader epoch.
    pub(super) position: u64,
    pub(super) epoch_before: Option<LeaderEpoch>,
}

impl Recovery<'_> {
    /// Appends the journaled batches that continue `segment` into its `hole`, which shrinks. Returns whether there were any.
    pub(super) fn fill_from_journal(
        &self,
        segment: &mut Segment,
        hole: &mut Hole,
    ) -> Result<bool, StorageError> {
        let (file, path, first_offset) = (segment.file()?, segment.path(), hole.from);
        let failed = |error| StorageError::io(&path, error);
        for (tail, truncated_from) in JournaledTail::with_truncations(self.journaled.iter().copied()) {
            let mut epoch_before = tail.epoch_before;
            for (header, bytes) in Batches::new(&tail.batches).map_while(Result::ok) {
                if header.base_offset > hole.from || header.next_offset() > hole.to.min(truncated_from) {
                    break;
                }
                let epoch = Some(header.partition_leader_epoch);
                let continues = header.base_offset == hole.from
                    && hole.epoch_before.zip(epoch_before).is_none_or(|(own, other)| own == other);
                // The journal may have missed a truncation.
                let is_replaced = self.stored_epochs.epoch_for_offset(header.base_offset) > epoch;
                if continues && !is_replaced && check_crc(bytes).is_ok() {
                    file.write_at(&[IoSlice::new(bytes)], hole.position).map_err(failed)?;
                    hole.position += bytes.len() as u64;
                    (hole.from, hole.epoch_before) = (header.next_offset(), epoch);
                }
                epoch_before = epoch;
            }
        }
        if hole.from == first_offset {
            return Ok(false);
        }
        file.set_len(hole.position).map_err(failed)?;
        segment.size = hole.position;
        tracing::info!(path = %path.display(), from = %first_offset, to = %hole.from, "completed a segment from the flush journal");
        Ok(true)
    }

    /// Returns whether a `hole` that would count as a loss is merely the end of the log: the `later` segments are empty, and neither
    /// the checkpoints nor the journal know of a record in it or after it. A copy from just before the roll would be the same.
    pub(super) fn is_end_of_log(&self, hole: &Hole, later: &[Segment]) -> Result<bool, StorageError> {
        let mut journaled =
            self.journaled.iter().flat_map(|tail| Batches::new(&tail.batches).map_while(Result::ok));
        if !(self.plan.checkpointed_end..hole.to).contains(&hole.from)
            || hole.to <= self.plan.copy_adjoins_from
            || journaled.any(|(header, _)| header.next_offset() > hole.from)
        {
            return Ok(false);
        }
        for segment in later {
            if first_batch(&*segment.file()?, &segment.path(), (0, segment.size), segment.base_offset)?
                .is_some()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
