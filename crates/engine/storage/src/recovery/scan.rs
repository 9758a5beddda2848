//! Finds the end of a log: verifies the untrusted batches, rebuilds their indexes, and cuts off what follows the last valid one.

use model::{LeaderEpoch, Offset};

use super::check::{Check, Window};
use super::epochs::note_epoch;
use super::files::Files;
use super::quarantine::{first_batch, has_batch, quarantine, quarantine_tail};
use super::{MissingRecords, Origin, Recovery, Trust};
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::fs::File;
use crate::pending_gaps::PendingGaps;
use crate::segment::Segment;

impl Recovery {
    /// Scans the active segment and all segments whose data or indexes cannot be trusted. Removes the
    /// segments past the log's end, and returns the log end offset.
    pub(super) fn walk_all(
        &mut self,
        segments: &mut Vec<Segment>,
        files: &Files,
        mut epochs: Option<&mut LeaderEpochCache>,
    ) -> Result<Offset, StorageError> {
        let mut end = segments.first().map_or(Offset(0), |first| first.base_offset);
        let mut index = 0;
        while let Some(segment) = segments.get(index) {
            if self.origin.is_copy() && segment.base_offset < end {
                // Compaction merged it into the previous segment while the directory was being copied.
                quarantine(
                    &self.location,
                    &segments.remove(index),
                    "the previous segment covers its offsets",
                )?;
                continue;
            }
            if self.origin == Origin::Copy {
                self.report.hole =
                    self.report.hole.or(MissingRecords::between(end, Some(segment.base_offset)));
            }
            let is_gap = segment.base_offset > end && !self.may_follow_gap(segment.base_offset);
            if segment.base_offset < end || is_gap {
                self.remove_from(segments, index, end)?;
                break;
            }
            let next = segments.get(index + 1);
            let next_base = next.map(|next| next.base_offset);
            // The process may have died in the middle of a roll.
            let is_sealed = self.trust != Trust::Written || next.is_some_and(|next| next.size > 0);
            let has_indexes = files.has_indexes(segment) && !self.origin.is_copy() && !self.rebuilds;
            let is_emptied = match next_base.filter(|next| *next <= self.recovery_point) {
                Some(next) => segment.is_emptied(next, self.limits)?,
                None => false,
            };
            if is_emptied && self.rebuilds {
                return Err(segment.missing_batches(segment.base_offset));
            }
            index += 1;
            // An emptied segment keeps its indexes for its repair.
            match next_base
                .filter(|next| is_emptied || *next < self.trusted_below && has_indexes && is_sealed)
            {
                Some(next_base) => end = next_base,
                None => {
                    let Some(segment) = segments.get_mut(index - 1) else { break };
                    let file_len = segment.size;
                    end = self.walk(segment, (end, next_base), has_indexes, epochs.as_deref_mut())?;
                    let is_trusted = next_base.is_some_and(|next| next < self.trusted_below);
                    // The transactions of the missing batches are unknown, so the later indexes would be wrong.
                    if self.rebuilds
                        && is_trusted
                        && next_base > Some(end.max(self.limits.segments_adjoin_from))
                    {
                        return Err(segment.missing_batches(end));
                    }
                    if is_trusted {
                        // Compaction may have removed the last batches.
                        end = end.max(next_base.unwrap_or(end));
                    } else if segment.size < file_len && next_base.is_some() && next_base != Some(end) {
                        self.remove_from(segments, index, end)?;
                    }
                }
            }
        }
        Ok(end)
    }

    /// Returns whether a gap before `offset` is legitimate rather than data loss.
    fn has_gaps_at(&self, offset: Offset) -> bool {
        self.hint.recovery_point.is_none() || self.origin == Origin::Kafka || offset < self.trusted_below
    }

    /// Returns whether a gap before the segment at `base_offset` can be due to compaction. Otherwise the log's tail was lost there.
    fn may_follow_gap(&self, base_offset: Offset) -> bool {
        self.origin != Origin::RefetchableCopy && self.has_gaps_at(Offset(base_offset.0 - 1))
    }

    fn remove_from(
        &mut self,
        segments: &mut Vec<Segment>,
        index: usize,
        end: Offset,
    ) -> Result<(), StorageError> {
        let reason = format!("the log ends at {end}: later data was never flushed or is corrupt");
        // Remove the last segment first, so that a crash midway leaves no gap.
        while segments.len() > index.max(1) {
            let Some(last) = segments.pop() else { break };
            self.report.bytes_cut += last.size;
            self.report.segments_removed += 1;
            quarantine(&self.location, &last, &reason)?;
        }
        Ok(())
    }

    /// Scans a segment, reading only headers in the trusted part and whole batches after it. Truncates the
    /// segment after the last valid batch and returns its end offset. `next_base` is the next segment's base
    /// offset.
    fn walk(
        &mut self,
        segment: &mut Segment,
        (start, next_base): (Offset, Option<Offset>),
        has_indexes: bool,
        mut epochs: Option<&mut LeaderEpochCache>,
    ) -> Result<Offset, StorageError> {
        let (file, path) = (segment.file()?, segment.path());
        let file_len = segment.size;
        let position = self.prepare_indexes(segment, has_indexes)?;
        segment.size = position;
        let mut end = start.max(segment.base_offset);
        let mut check = Check {
            file: &*file,
            path: &path,
            file_len,
            trusted_below: self.trusted_below,
            flushed_below: self.flushed_below(),
            next_base,
            trust: self.trust,
            // When starting from an index entry, the first batch determines the offset.
            expected: (position == 0).then_some(end),
            gaps: self.has_gaps_at(segment.base_offset),
            contiguous_from: self.limits.contiguous_from,
            epoch: LeaderEpoch::NONE,
            window: Window::new(file_len),
            stopped_at: None,
        };
        // The end offset of the previous batch, if it was read.
        let mut before = (position == 0).then_some(start);
        while let Some(header) =
            check.next(segment.size).map_err(|error| segment.blame_index(error, position))?
        {
            if let Some(before) = before.filter(|_| self.trust == Trust::Flushed) {
                PendingGaps::add(&mut self.gaps, before.max(self.recovery_point), &header);
            }
            before = Some(header.next_offset());
            if let Some(epochs) = epochs.as_deref_mut() {
                let start = self.epoch_start(header.partition_leader_epoch, end, header.base_offset);
                note_epoch(epochs, header.partition_leader_epoch, start);
            }
            check.gaps = self.has_gaps_at(header.next_offset());
            segment.add(&header, self.interval_bytes);
            end = header.next_offset();
            if end > self.trusted_below {
                self.report.batches_checked += 1;
                self.report.bytes_checked += header.size() as u64;
            }
        }
        let stopped_at = check.stopped_at.take();
        self.walked.push(segment.base_offset);
        if segment.size < file_len {
            self.keep_tail(&*file, segment, (end, file_len), stopped_at)
                .map_err(|error| segment.blame_index(error, position))?;
            let mut cut = file.set_len(segment.size);
            if self.trust == Trust::Flushed {
                cut = cut.and_then(|()| file.sync_data());
            }
            cut.map_err(|error| StorageError::io(&path, error))?;
            self.report.bytes_cut += file_len - segment.size;
        }
        Ok(end)
    }

    /// Quarantines any intact batches that follow a corrupt one. A torn last batch and preallocated space
    /// hold no records, so they are not kept.
    fn keep_tail(
        &self,
        file: &dyn File,
        segment: &Segment,
        (end, file_len): (Offset, u64),
        reason: Option<String>,
    ) -> Result<(), StorageError> {
        let path = segment.path();
        // Deleted records may be missing. But if durable ones follow them, the disk has damaged them, and a cut would lose the rest.
        if end < self.recovery_point
            && first_batch(file, &path, (segment.size, file_len), end)?
                .is_some_and(|next| next <= self.recovery_point)
        {
            let reason = reason.unwrap_or_else(|| "found zeros instead of a batch".to_owned());
            return Err(StorageError::Corrupt { path, position: segment.size, reason });
        }
        // Skip reading a tail that is known to be preallocated space.
        if self.location.is_future || reason.is_none() && self.hint.recovery_point.is_some() {
            return Ok(());
        }
        let tail = (segment.size, file_len);
        if has_batch(file, &path, tail, end)? {
            let reason = reason.unwrap_or_else(|| "found zeros instead of a batch".to_owned());
            return quarantine_tail(&self.location, (file, &path), tail, end, &reason);
        }
        if let Some(reason) = reason {
            let (position, bytes) = (segment.size, file_len - segment.size);
            tracing::warn!(path = %path.display(), position, bytes, reason, "truncating a torn write at the end of a log");
        }
        Ok(())
    }

    /// Returns the offset below which batches must exist. This is 0 if all flushed records have been deleted.
    fn flushed_below(&self) -> Offset {
        let log_start_offset = self.hint.log_start_offset.unwrap_or(Offset(0));
        if self.recovery_point <= log_start_offset { Offset(0) } else { self.recovery_point }
    }

    /// Returns the start offset of an epoch whose first batch is at `base_offset`, after a batch that ends at
    /// `end`. If compaction removed the records in between, the checkpoint has the true start.
    fn epoch_start(&self, epoch: LeaderEpoch, end: Offset, base_offset: Offset) -> Offset {
        let entries = self.stored_epochs.entries().iter();
        let stored = entries.filter(|entry| entry.epoch == epoch).map(|entry| entry.start_offset).next();
        stored.filter(|start| *start >= end && *start <= base_offset).unwrap_or(base_offset)
    }

    /// Keeps the trusted index entries and returns the position in the last one.
    fn prepare_indexes(&mut self, segment: &mut Segment, has_indexes: bool) -> Result<u64, StorageError> {
        if has_indexes && segment.has_sane_indexes() {
            self.rewritten_from = self.rewritten_from.min(self.trusted_below);
            if self.trust == Trust::Written {
                // The process may have died before it synced a truncation. A power loss would then restore the removed entries.
                self.scanned.extend(segment.cut_files()?);
            }
            return segment.keep_below(self.trusted_below);
        }
        self.rewritten_from = self.rewritten_from.min(segment.base_offset);
        segment.reset_indexes()?;
        Ok(0)
    }
}
