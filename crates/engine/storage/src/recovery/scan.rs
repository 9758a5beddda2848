//! Finds the end of a log that is presumed intact: verifies the untrusted batches, indexes them, and cuts off what a crash has torn.
//!
//! A defect among the durable batches ends the scan with `Corrupt`, which leads to a rebuild.

use model::{BatchHeader, LeaderEpoch, Offset};

use super::check::{Check, Window};
use super::epochs::{epochs_of_batches, note_batch};
use super::files::Files;
use super::quarantine::first_batch;
use super::{Method, Recovery};
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::gaps::PendingGaps;
use crate::segment::Segment;

impl Recovery<'_> {
    /// Scans the active segment and all segments whose data or indexes cannot be trusted. Removes the segments past the log's end.
    /// Returns the log end offset, and the leader epochs, which continue the stored `epochs`.
    pub(super) fn scan(
        &mut self,
        segments: &mut Vec<Segment>,
        files: &Files,
        mut epochs: Option<LeaderEpochCache>,
    ) -> Result<(Offset, LeaderEpochCache), StorageError> {
        epochs.iter_mut().for_each(|it| _ = it.truncate_from_end(self.plan.trusted_below));
        let mut index = 0;
        let end = loop {
            let [segment, later @ ..] = &mut segments[index..] else { break Offset(0) };
            let (has_indexes, file_len) = (files.has_indexes(segment), segment.size);
            index += 1;
            let Some(next) = later.first() else {
                break self.walk(segment, None, has_indexes, epochs.as_mut())?;
            };
            if self.can_skip(segment, next, has_indexes)? {
                continue;
            }
            let next = next.base_offset;
            let end = self.walk(segment, Some(next), has_indexes, epochs.as_mut())?;
            // Compaction may have removed the last batches, but it leaves no torn ones.
            let may_end_early = next < self.plan.trusted_below
                || segment.size == file_len && self.allows_gap_at(Offset(next.0 - 1));
            if end > next || end < next && !may_end_early {
                if self.plan.requires(end.min(next)) {
                    return Err(segment.missing_batches(end));
                }
                self.remove_from(segments, index, end)?;
                break end;
            }
        };
        Ok((end, epochs.map_or_else(|| epochs_of_batches(segments), Ok)?))
    }

    /// Returns whether a sealed segment and its indexes can stay as they are.
    fn can_skip(&self, segment: &Segment, next: &Segment, has_indexes: bool) -> Result<bool, StorageError> {
        if self.plan.requires(segment.base_offset)
            && segment.is_emptied(next.base_offset, self.plan.limits)?
        {
            // It keeps its indexes for its repair, if the digest covers them.
            let is_synced = next.base_offset <= self.plan.synced_below();
            return if is_synced { Ok(true) } else { Err(segment.missing_batches(segment.base_offset)) };
        }
        // The process may have died in the middle of a roll.
        let is_sealed = self.plan.method != Method::Resume || next.size > 0;
        Ok(next.base_offset < self.plan.trusted_below && has_indexes && is_sealed)
    }

    /// Returns whether a gap at `offset` does not end the log.
    fn allows_gap_at(&self, offset: Offset) -> bool {
        self.plan.accepts_new_gaps || offset < self.plan.trusted_below
    }

    /// Scans a segment, reading only headers in the trusted part and whole batches after it. Truncates the
    /// segment after the last valid batch and returns its end offset. `next_base` is the next segment's base
    /// offset.
    fn walk(
        &mut self,
        segment: &mut Segment,
        next_base: Option<Offset>,
        has_indexes: bool,
        mut epochs: Option<&mut LeaderEpochCache>,
    ) -> Result<Offset, StorageError> {
        let (file, path) = (segment.file()?, segment.path());
        let file_len = segment.size;
        let position = self.prepare_indexes(segment, has_indexes)?;
        segment.size = position;
        let mut end = segment.base_offset;
        let mut check = Check {
            file: &*file,
            path: &path,
            file_len,
            trusted_below: self.plan.trusted_below,
            flushed_below: self.flushed_below(),
            next_base,
            method: self.plan.method,
            // When starting from an index entry, the first batch determines the offset.
            expected: (position == 0).then_some(end),
            gaps: self.allows_gap_at(segment.base_offset),
            contiguous_from: self.plan.limits.contiguous_from,
            epoch: LeaderEpoch::NONE,
            window: Window::new(file_len),
            stopped_at: None,
        };
        // The end offset of the previous batch, if it was read.
        let mut before = (position == 0).then_some(end);
        let mut epoch = LeaderEpoch::NONE;
        // A power loss can keep the offset index's last entries, and lose those of the time index.
        let mut may_lack_times = self.plan.method == Method::VerifyTail;
        while let Some(mut header) = check.next(segment.size)? {
            if header.partition_leader_epoch != epoch {
                epoch = self.restore_epoch(segment, &header)?;
                (header.partition_leader_epoch, check.epoch) = (epoch, epoch);
            }
            if let Some(before) = before.filter(|_| self.plan.method == Method::VerifyTail) {
                PendingGaps::add(&mut self.gaps, before.max(self.plan.synced_below()), &header);
            }
            before = Some(header.next_offset());
            if let Some(epochs) = epochs.as_deref_mut() {
                if epochs.latest() < Some(header.partition_leader_epoch) && self.is_in_digest(&header) {
                    let reason = "the checkpoint lacks the batch's leader epoch".to_owned();
                    return Err(segment.corrupt(segment.size, reason));
                }
                note_batch(epochs, &self.stored_epochs, end, &header);
            }
            check.gaps = self.allows_gap_at(header.next_offset());
            // An intact time index covers the batch that the offset index names.
            may_lack_times |=
                segment.size == position && header.max_timestamp > segment.max_timestamp()?.timestamp;
            segment.add(&header, self.config.index_interval_bytes);
            end = header.next_offset();
            if end > self.plan.trusted_below {
                self.report.batches_checked += 1;
                self.report.bytes_checked += header.size() as u64;
            }
        }
        let stopped_at = check.stopped_at.take();
        self.walked.push(segment.base_offset);
        if segment.size < file_len {
            // Deleted records may be missing. But if durable ones follow them, a cut would lose those.
            let durable_below = self.plan.durable_below;
            if end < durable_below
                && first_batch(&*file, &path, (segment.size, file_len), end)?
                    .is_some_and(|next| next <= durable_below)
            {
                return Err(segment.missing_batches(end));
            }
            self.cut_tail(segment, end, file_len, stopped_at)?;
        }
        // The new entries must not reach the disk unverified, because the next process would believe them.
        if may_lack_times && position > 0 {
            while !segment.step_max_timestamp()? {}
        }
        Ok(end)
    }

    /// Returns whether the digest covers the batch, so that the checkpoint must have its leader epoch.
    fn is_in_digest(&self, header: &BatchHeader) -> bool {
        header.next_offset() <= self.plan.synced_below()
            && self.stored_epochs.entries().first().is_some_and(|it| it.start_offset <= header.base_offset)
            && self.plan.digest().is_some_and(|it| (it.start..it.end).contains(&header.base_offset))
    }

    /// Returns the offset below which batches must exist. This is 0 if all flushed records have been deleted.
    fn flushed_below(&self) -> Offset {
        let log_start_offset = self.plan.log_start_offset.unwrap_or(Offset(0));
        if self.plan.synced_below() <= log_start_offset { Offset(0) } else { self.plan.synced_below() }
    }

    /// Keeps the trusted index entries and returns the position in the last one.
    fn prepare_indexes(&mut self, segment: &mut Segment, has_indexes: bool) -> Result<u64, StorageError> {
        if has_indexes && segment.has_sane_indexes() {
            self.rewritten_from = self.rewritten_from.min(self.plan.trusted_below);
            if self.plan.method == Method::Resume {
                // The process may have died before it synced a truncation. A power loss would then restore the removed entries.
                self.scanned.extend(segment.cut_files()?);
            }
            return segment.keep_below(self.plan.trusted_below);
        }
        self.rewritten_from = self.rewritten_from.min(segment.base_offset);
        if self.plan.digest().is_some_and(|it| it.end >= self.plan.synced_below()) {
            // The digest will check the transaction index. A rebuild needs it if the scan finds damage.
            segment.txn_index.truncate_to(self.plan.trusted_below)?;
            segment.reset_search_indexes()?;
        } else {
            segment.reset_indexes()?;
        }
        Ok(0)
    }
}
