//! Completes recovery once the end of the log is known: restores the producers and collects the files that need a sync.

use model::Offset;

use super::epochs::{update_checkpoint, with_earlier_epochs};
use super::files::Files;
use super::{Loaded, LoadedFiles, Method, Recovery};
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::fs::copy_range;
use crate::gaps::PendingGaps;
use crate::segment::Segment;

impl Recovery<'_> {
    pub(super) fn finish(
        mut self,
        mut segments: Vec<Segment>,
        files: &Files,
        mut epochs: LeaderEpochCache,
    ) -> Result<Loaded, StorageError> {
        let log_end_offset = self.report.log_end_offset;
        let first = segments.first().map_or(Offset(0), |first| first.base_offset);
        let log_start_offset = self.plan.log_start_offset.unwrap_or(first).max(first).min(log_end_offset);
        let (snapshot_offset, producers) = self.load_producers(&segments, files)?;
        // The walk skipped everything before the last index entry.
        if self.plan.method == Method::Resume {
            let tail = scan_tail(&segments, self.plan.synced_below())?;
            self.gaps = tail.gaps;
            self.verify_recent_aborts(&segments, tail.has_marker)?;
        }
        if self.plan.method != Method::Reopen {
            epochs = with_earlier_epochs(epochs, &segments, log_start_offset)?;
        }
        // A tiered log keeps the epochs of its records in remote storage.
        let epochs_from = if self.config.tiered.is_some() {
            self.plan.log_start_offset.unwrap_or(Offset(0))
        } else {
            log_start_offset
        };
        let cut_at_start = epochs.truncate_from_start(epochs_from.min(log_end_offset));
        epochs.truncate_from_end(Offset(log_end_offset.0 + 1));
        // This precedes the inode markers, which make a recovery after a kill trust the checkpoint.
        if self.plan.method != Method::Reopen && self.plan.synced_below() < log_end_offset {
            self.scanned.extend(update_checkpoint(self.location, &self.stored_epochs, &epochs)?);
        }
        // Only the active segment is appended to; the others' indexes are complete.
        let sealed = segments.len().saturating_sub(1);
        let bases = segments.iter().map(|segment| segment.base_offset);
        let ends: Vec<Offset> = bases.skip(1).chain([log_end_offset]).collect();
        let is_verified = matches!(self.plan.method, Method::VerifyTail | Method::Rebuild);
        if is_verified && !self.plan.has_mixed_ages {
            self.rewrite_unflushed(&segments, &ends)?;
        }
        for (index, segment) in (0..).zip(&mut segments) {
            let is_unflushed = ends.get(index).is_some_and(|end| *end >= self.plan.synced_below());
            let is_walked = self.walked.binary_search(&segment.base_offset).is_ok();
            if index < sealed && (is_walked || is_unflushed) {
                self.scanned.extend(segment.seal()?);
            }
            if is_walked || is_unflushed {
                let file = segment.file()?;
                // The file has now been verified, or is exactly as it was written.
                file.set_inode_marker();
                self.scanned.push(file);
                self.scanned.extend(segment.txn_index_file()?);
            }
        }
        // With the other methods no write was lost, and the scan from the last index entry has seen all
        // timestamps that the time index lacks.
        if let Some(active) = segments.last_mut().filter(|_| is_verified) {
            self.scanned.extend(active.complete_time_index()?);
        }
        let is_clean = self.plan.method == Method::Reopen;
        // A tiered log starts before its first segment. If its recovery point were there too, the next recovery would take
        // that segment for one whose predecessors are lost.
        let known = self.plan.recovery_point.unwrap_or(first);
        let recovery_point = if is_clean { log_end_offset } else { known.min(log_end_offset) };
        let files = Some(LoadedFiles {
            segments,
            snapshot_offset,
            epochs_changed: cut_at_start || !is_clean,
            unsynced: (!is_clean).then_some(self.scanned),
        });
        let (gaps, report) = (self.gaps, self.report);
        Ok(Loaded {
            log_start_offset,
            log_end_offset,
            recovery_point,
            gaps,
            segments_adjoin_from: self.plan.knows_holes.then_some(self.plan.limits.segments_adjoin_from),
            epochs,
            producers,
            files,
            report,
        })
    }

    /// Rewrites the data after the recovery point, so that the next sync includes it. It may exist only in
    /// the page cache: pages that a sync failed to write stay readable, but no later sync writes them.
    fn rewrite_unflushed(&self, segments: &[Segment], ends: &[Offset]) -> Result<(), StorageError> {
        let from = self.plan.synced_below();
        for (segment, _) in segments.iter().zip(ends).filter(|(_, end)| **end > from) {
            let at = segment.find(from)?.map_or(segment.size, |found| found.position);
            let (file, path) = (segment.file()?, segment.path());
            let written = copy_range(&*file, (at, segment.size), &*file, at);
            written.map_err(|error| StorageError::io(&path, error))?;
        }
        Ok(())
    }
}

/// The result of scanning the batches after the recovery point.
#[derive(Default)]
struct Tail {
    gaps: Option<PendingGaps>,
    has_marker: bool,
}

/// Reads the batch headers from `recovery_point` on.
///
/// # Errors
/// `Corrupt` if offsets run backwards. No checksum covers a base offset, and one that damage has raised looks like a gap until then.
fn scan_tail(segments: &[Segment], recovery_point: Offset) -> Result<Tail, StorageError> {
    let first = segments.partition_point(|segment| segment.base_offset <= recovery_point).saturating_sub(1);
    let segments = segments.get(first..).unwrap_or_default();
    let mut end = segments.first().map_or(recovery_point, |first| first.base_offset.max(recovery_point));
    let mut tail = Tail::default();
    let mut previous_end = Offset(i64::MIN);
    for segment in segments {
        if segment.base_offset < previous_end {
            return Err(segment.corrupt(0, format!("the previous segment ends at offset {previous_end}")));
        }
        let Some(start) = segment.find(end)? else {
            // A roll after a gap, killed before its first batch was written.
            if segment.base_offset > end {
                PendingGaps::extend(&mut tail.gaps, end, segment.base_offset);
                end = segment.base_offset;
            }
            continue;
        };
        let file = segment.file()?;
        let mut scan = segment.scan(&*file, start.position, segment.size);
        while let Some((position, header)) = scan.next()? {
            if header.base_offset < previous_end {
                return Err(
                    segment.corrupt(position, format!("the previous batch ends at offset {previous_end}"))
                );
            }
            PendingGaps::add(&mut tail.gaps, end, &header);
            tail.has_marker |= header.attributes.is_control();
            end = header.next_offset();
            previous_end = end;
        }
    }
    Ok(tail)
}
