//! The second half of a rebuild: derives the indexes and leader epochs from the batches that the survey has found intact.
//!
//! Damaged batches cannot contribute. So a damaged segment keeps its transaction and time index, and the epochs within the damage come from
//! their checkpoint.

use model::{Millis, Offset};

use super::epochs::{note_batch, note_epoch};
use super::{Loaded, Plan, Recovery};
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::gaps::PendingGaps;
use crate::producer_replay::first_undecided_at;
use crate::reader::HeaderScan;
use crate::segment::Segment;

impl Recovery<'_> {
    /// Returns the log end offset and the leader epochs.
    pub(super) fn rebuild(
        &mut self,
        segments: &mut Vec<Segment>,
    ) -> Result<(Offset, LeaderEpochCache), StorageError> {
        self.report.is_rebuilt = true;
        if !self.plan.has_mixed_ages {
            let bound = self.plan.trusted_below;
            let torn = segments.partition_point(|it| it.base_offset < bound).saturating_sub(1);
            segments[torn..].iter().try_for_each(|it| it.txn_index.truncate_to(bound))?;
        }
        let matches_digest = self.plan.digest().and_then(|it| it.matches(segments, &self.stored_epochs));
        let mut confirmed = LeaderEpochCache::default();
        if let Some(digest) = self.plan.digest().filter(|_| matches_digest == Some(true)) {
            confirmed = self.stored_epochs.clone();
            confirmed.truncate_from_start(digest.start);
        }
        let end = self.survey(segments, &confirmed)?;
        // Damage explains a wrong digest: a segment is usually lost with its transaction index.
        let is_suspect = matches_digest == Some(false) && segments.iter().all(|it| it.damage.is_empty());
        let stored = if is_suspect { LeaderEpochCache::default() } else { self.stored_epochs.clone() };
        // No batch has the epochs of the records in remote storage.
        let mut epochs = stored.clone();
        self.rewritten_from = segments.first().map_or(end, |first| first.base_offset);
        epochs.truncate_from_end(self.rewritten_from);
        for segment in segments {
            self.reindex(segment, end, &mut epochs, &stored)?;
        }
        Ok((end, epochs))
    }

    /// Rebuilds the offset and time index of a segment, and adds its leader epochs to `epochs`. `producers.rs` fills the transaction index.
    fn reindex(
        &mut self,
        segment: &mut Segment,
        log_end: Offset,
        epochs: &mut LeaderEpochCache,
        stored: &LeaderEpochCache,
    ) -> Result<(), StorageError> {
        let (file, path, size) = (segment.file()?, segment.path(), segment.size);
        let damage = segment.damage.clone();
        if damage.is_empty() {
            segment.reset_indexes()?;
        } else {
            segment.reset_offset_index(log_end)?;
        }
        let mut end = segment.base_offset;
        for damage in damage.iter().map(Some).chain([None]) {
            let mut scan =
                HeaderScan::new(&*file, &path, segment.size, damage.map_or(size, |it| it.positions.start));
            while let Some((_, header)) = scan.next()? {
                PendingGaps::add(&mut self.gaps, end.max(self.plan.synced_below()), &header);
                note_batch(epochs, stored, end, &header);
                segment.add(&header, self.config.index_interval_bytes);
                end = header.next_offset();
            }
            if let Some(damage) = damage {
                let within =
                    stored.entries().iter().filter(|it| (damage.from..damage.to).contains(&it.start_offset));
                within.for_each(|it| note_epoch(epochs, it.epoch, it.start_offset));
                (segment.size, end) = (damage.positions.end, damage.to);
            }
        }
        self.walked.push(segment.base_offset);
        Ok(())
    }
}

impl Loaded {
    /// Marks the damaged segments of a rebuilt log whose transactions neither an index nor a snapshot accounts for.
    pub(super) fn mark_unknown_outcomes(&mut self, plan: &Plan, now: Millis) -> Result<(), StorageError> {
        let matches_digest = self.matches_digest(plan);
        let Some(files) = &mut self.files else { return Ok(()) };
        for index in 0..files.segments.len() {
            let damage = &files.segments[index].damage;
            let Some((first, last)) = damage.first().zip(damage.last()) else { continue };
            let has_index = matches_digest
                .unwrap_or_else(|| !plan.needs_digest && !damage.iter().any(|it| it.is_missing));
            if !has_index || last.to > files.snapshot_offset {
                let earliest = plan.log_start_offset.unwrap_or(first.from);
                let offsets = first_undecided_at(&files.segments, earliest, first.from, now)?..last.to;
                files.segments[index].unknown_outcomes = Some(offsets);
            }
        }
        Ok(())
    }
}
