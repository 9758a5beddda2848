//! Opens a log: lists its directory and decides how much of it can be trusted.
//!
//! After a clean shutdown, everything is trusted. After an unclean one, only the part below the recovery
//! point is: its batches are not verified, and index entries that point into it are kept. Every later batch
//! is verified, and the log is truncated at the first one that is incomplete, out of sequence, or from an
//! earlier leader epoch. An invalid batch below the recovery point is corruption, which is reported and left
//! untouched.
//!
//! Without a recovery point, every batch is verified and a gap is attributed to compaction, since only a
//! recovery point could prove that it held records. Without a checkpointed log start offset, the first
//! segment determines it.
//!
//! If only the process died, all its writes are present. Then only the last batch, which may be partial, is
//! verified, and the indexes are completed from their last entries. Whether the kernel still has all writes
//! is determined per file; see [`File::set_inode_marker`](crate::fs::File::set_inode_marker).
//!
//! A copy of a running node mixes files of different ages, so neither its recovery point nor its indexes are trusted: see [`Origin`].
//! A log that ends before its recovery point is recovered in the same way, and the report says what is missing (`short.rs`).
//!
//! What is taken out of the log is kept beside it, see `set_aside.rs`.

mod beginning;
mod check;
mod files;
mod producers;
mod set_aside;
mod short;

use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};

use crate::checkpoint::{TextFileError, load_text};
use crate::epoch_cache::{LEADER_EPOCH_CHECKPOINT, LeaderEpochCache};
use crate::fs::{File, copy_range};
use crate::log::place::Place;
use crate::log::{Gaps, LogConfig, OpenHint, StorageError, Stored};
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use beginning::{has_inode_marker, lost_its_beginning, remove_all, remove_deleted};
use check::{Check, Window};
use files::Files;
use set_aside::{has_batch, set_aside, set_tail_aside};
pub use short::MissingRecords;
use short::is_cut_short;

/// The work done to open a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    pub segments: usize,
    /// Number of batches verified after the recovery point.
    pub batches_checked: u64,
    pub bytes_checked: u64,
    /// Bytes truncated after the log's end: torn batches and preallocated space.
    pub bytes_cut: u64,
    /// Number of segments removed because they lay past the log's end.
    pub segments_removed: usize,
    pub log_end_offset: Offset,
    /// The offsets between the end of the log and the recovery point of the hint, if the log ends before it.
    pub missing: Option<MissingRecords>,
    /// The first gap between two segments of a copy: either compaction left it, or a segment was not copied.
    pub hole: Option<MissingRecords>,
}

/// The last writer of a log's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// This broker, which checkpoints a recovery point above every gap before it acknowledges later records.
    Own,
    /// Apache Kafka, whose followers have gaps above the recovery point.
    Kafka,
    /// A backup tool. Every batch is verified and every index is rebuilt.
    Copy,
    /// Like `Copy`, but the log ends at the first gap between two segments, because the leader can supply the rest.
    RefetchableCopy,
}

impl Origin {
    fn is_copy(self) -> bool {
        matches!(self, Self::Copy | Self::RefetchableCopy)
    }
}

/// The part of a log that can be assumed intact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trust {
    /// All of it, because it was closed cleanly.
    Closed,
    /// All but the write that was in progress when the process died.
    Written,
    /// The part below the recovery point.
    Flushed,
}

/// The state of a log after recovery.
pub(crate) struct Loaded {
    pub(crate) log_start_offset: Offset,
    pub(crate) log_end_offset: Offset,
    pub(crate) recovery_point: Offset,
    /// Offset gaps found after the recovery point.
    pub(crate) gaps: Option<Gaps>,
    pub(crate) epochs: LeaderEpochCache,
    pub(crate) producers: ProducerState,
    pub(crate) stored: Option<Box<Stored>>,
    pub(crate) report: RecoveryReport,
}

/// Recovers the log in the directory of `place`.
pub(crate) fn load(
    place: &Arc<Place>,
    config: &LogConfig,
    (hint, trust, origin): (OpenHint, Trust, Origin),
    now: Millis,
) -> Result<Loaded, StorageError> {
    let missing = |loaded: &Loaded| MissingRecords::between(loaded.log_end_offset, hint.recovery_point);
    if !origin.is_copy() {
        match recover(place, config, (hint, trust, origin), now) {
            Ok(loaded) if missing(&loaded).is_none() => return Ok(loaded),
            Err(error) if !is_cut_short(place, &error)? => return Err(error),
            // The indexes and snapshots of a short log may describe records that it lacks.
            Ok(_) | Err(_) => {}
        }
    }
    let untrusted = OpenHint { recovery_point: None, clean_shutdown: false, ..hint };
    let origin = if origin.is_copy() { origin } else { Origin::Copy };
    let mut loaded = recover(place, config, (untrusted, Trust::Flushed, origin), now)?;
    loaded.report.missing = missing(&loaded);
    Ok(loaded)
}

fn recover(
    place: &Arc<Place>,
    config: &LogConfig,
    (hint, trust, origin): (OpenHint, Trust, Origin),
    now: Millis,
) -> Result<Loaded, StorageError> {
    let files = Files::list(place)?;
    let mut segments = files.segments(place, now)?;
    remove_deleted(&mut segments, hint.log_start_offset.unwrap_or(Offset(0)))?;
    let trust =
        if trust == Trust::Written && !has_inode_marker(&segments, hint)? { Trust::Flushed } else { trust };
    // A power loss may drop the directory entries of all segments and leave the producer snapshots.
    let lost_all = segments.is_empty() && !files.snapshots.is_empty();
    if lost_all || trust == Trust::Flushed && origin == Origin::Own && lost_its_beginning(&segments, hint) {
        remove_all(place, &mut segments, &files, "what came before was never flushed, and is lost")?;
    }
    let Some(first) = segments.first() else { return Ok(Loaded::empty(hint, RecoveryReport::default())) };
    // A copy keeps the producer snapshot and the leader epochs from before its first segment: its batches cannot restore them.
    let recovery_point =
        if origin.is_copy() { first.base_offset } else { hint.recovery_point.unwrap_or(Offset(0)) };
    let mut recovery = Recovery {
        now,
        producer_id_expiration_ms: config.producer_id_expiration_ms,
        is_tiered: config.tiered.is_some(),
        interval_bytes: config.index_interval_bytes,
        place: Arc::clone(place),
        trusted_below: if trust == Trust::Flushed { recovery_point } else { Offset(i64::MAX) },
        recovery_point,
        trust,
        origin,
        hint,
        report: RecoveryReport::default(),
        stored_epochs: LeaderEpochCache::default(),
        gaps: None,
        walked: Vec::new(),
        scanned: Vec::new(),
        rewritten_from: Offset(i64::MAX),
    };
    let mut epochs = load_epochs(place)?;
    if let Some(epochs) = &mut epochs {
        recovery.stored_epochs = epochs.clone();
        epochs.truncate_from_end(recovery.trusted_below);
    }
    let log_end_offset = recovery.walk_all(&mut segments, &files, epochs.as_mut())?;
    recovery.report.segments = segments.len();
    recovery.report.log_end_offset = log_end_offset;
    if hint.log_start_offset > Some(log_end_offset) {
        // The offsets of deleted records must not be reused.
        remove_all(place, &mut segments, &files, "the log begins behind it, says the checkpoint")?;
        return Ok(Loaded::empty(hint, recovery.report));
    }
    let epochs = match epochs {
        Some(epochs) => epochs,
        None => epochs_of_batches(&segments)?,
    };
    recovery.finish(place, segments, &files, epochs)
}

/// Loads the epoch checkpoint. A malformed one counts as missing, since the epochs can be rebuilt from the
/// batches.
fn load_epochs(place: &Place) -> Result<Option<LeaderEpochCache>, StorageError> {
    let path = place.dir.join(LEADER_EPOCH_CHECKPOINT);
    let text = load_text(&*place.fs, &path);
    match text.and_then(|text| text.map(|text| LeaderEpochCache::decode(&path, &text)).transpose()) {
        Ok(epochs) => Ok(epochs),
        Err(error @ TextFileError::Io { .. }) => Err(error.into()),
        Err(error) => {
            tracing::warn!(%error, "leader epochs are read from the batches");
            Ok(None)
        }
    }
}

fn epochs_of_batches(segments: &[Segment]) -> Result<LeaderEpochCache, StorageError> {
    let mut epochs = LeaderEpochCache::default();
    for segment in segments {
        let (file, path) = (segment.file()?, segment.path());
        let mut scan = segment.scan(&*file, &path, 0, segment.size);
        while let Some((_, header)) = scan.next()? {
            note_epoch(&mut epochs, header.partition_leader_epoch, header.base_offset);
        }
    }
    Ok(epochs)
}

fn note_epoch(epochs: &mut LeaderEpochCache, epoch: LeaderEpoch, offset: Offset) {
    if epochs.latest() < Some(epoch) {
        epochs.assign(epoch, offset);
    }
}

impl Loaded {
    fn empty(hint: OpenHint, report: RecoveryReport) -> Self {
        let start = hint.log_start_offset.unwrap_or(Offset(0)).max(Offset(0));
        Self {
            log_start_offset: start,
            log_end_offset: start,
            recovery_point: start,
            gaps: None,
            epochs: LeaderEpochCache::default(),
            producers: ProducerState::default(),
            stored: None,
            report: RecoveryReport { log_end_offset: start, ..report },
        }
    }
}

struct Recovery {
    place: Arc<Place>,
    now: Millis,
    producer_id_expiration_ms: i64,
    is_tiered: bool,
    hint: OpenHint,
    trust: Trust,
    origin: Origin,
    trusted_below: Offset,
    /// The hint's recovery point, or 0.
    recovery_point: Offset,
    interval_bytes: i32,
    report: RecoveryReport,
    /// The leader epochs in the checkpoint file.
    stored_epochs: LeaderEpochCache,
    gaps: Option<Gaps>,
    /// Base offsets of the scanned segments.
    walked: Vec<Offset>,
    /// Files that may have unsynced bytes.
    scanned: Vec<Arc<dyn File>>,
    /// The transaction indexes have no entries for transactions that ended at or after this offset.
    rewritten_from: Offset,
}

impl Recovery {
    /// Scans the active segment and all segments whose data or indexes cannot be trusted. Removes the
    /// segments past the log's end, and returns the log end offset.
    fn walk_all(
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
                set_aside(&self.place, &segments.remove(index), "the previous segment covers its offsets")?;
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
            let has_indexes = files.has_indexes(segment) && !self.origin.is_copy();
            index += 1;
            match next_base.filter(|next| *next < self.trusted_below && has_indexes && is_sealed) {
                Some(next_base) => end = next_base,
                None => {
                    let Some(segment) = segments.get_mut(index - 1) else { break };
                    let file_len = segment.size;
                    end = self.walk(segment, (end, next_base), has_indexes, epochs.as_deref_mut())?;
                    let is_trusted = next_base.is_some_and(|next| next < self.trusted_below);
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
        let reason = format!("the log ends at {end}: what follows there was never flushed, or is damaged");
        // Remove the last segment first, so that a crash midway leaves no gap.
        while segments.len() > index.max(1) {
            let Some(last) = segments.pop() else { break };
            self.report.bytes_cut += last.size;
            self.report.segments_removed += 1;
            set_aside(&self.place, &last, &reason)?;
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
            epoch: LeaderEpoch::NONE,
            window: Window::default(),
            stopped_at: None,
        };
        // Where the batch before ended, if it was looked at.
        let mut before = (position == 0).then_some(start);
        while let Some(header) = check.next(segment.size)? {
            if let Some(before) = before.filter(|_| self.trust == Trust::Flushed) {
                Gaps::add(&mut self.gaps, before.max(self.recovery_point), &header);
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
            self.keep_tail(&*file, segment, (end, file_len), stopped_at)?;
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
        // Skip reading a tail that is known to be preallocated space.
        if self.place.is_of_copy || reason.is_none() && self.hint.recovery_point.is_some() {
            return Ok(());
        }
        let tail = (segment.size, file_len);
        if has_batch(file, &path, tail, end)? {
            let reason = reason.unwrap_or_else(|| "there are zeros in place of a batch".to_owned());
            return set_tail_aside(&self.place, (file, &path), tail, end, &reason);
        }
        if let Some(reason) = reason {
            let (position, bytes) = (segment.size, file_len - segment.size);
            tracing::warn!(path = %path.display(), position, bytes, reason, "torn end of a log cut off");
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
            return segment.keep_below(self.trusted_below);
        }
        self.rewritten_from = self.rewritten_from.min(segment.base_offset);
        segment.reset_indexes()?;
        Ok(0)
    }

    fn finish(
        mut self,
        place: &Place,
        mut segments: Vec<Segment>,
        files: &Files,
        mut epochs: LeaderEpochCache,
    ) -> Result<Loaded, StorageError> {
        let log_end_offset = self.report.log_end_offset;
        let first = segments.first().map_or(Offset(0), |first| first.base_offset);
        let log_start_offset = self.hint.log_start_offset.unwrap_or(first).max(first);
        let (snapshot_offset, producers) = self.load_producers(place, &segments, files)?;
        // Only the active segment is appended to; the others' indexes are complete.
        let sealed = segments.len().saturating_sub(1);
        let bases = segments.iter().map(|segment| segment.base_offset);
        let ends: Vec<Offset> = bases.skip(1).chain([log_end_offset]).collect();
        match self.trust {
            Trust::Flushed if !self.origin.is_copy() => self.write_again(&segments, &ends)?,
            // The walk skipped everything before the last index entry.
            Trust::Written => self.gaps = Gaps::find(&segments, self.recovery_point)?,
            Trust::Flushed | Trust::Closed => {}
        }
        for (index, segment) in (0..).zip(&mut segments) {
            let is_unflushed = ends.get(index).is_some_and(|end| *end >= self.recovery_point);
            let is_walked = self.walked.contains(&segment.base_offset);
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
        // At other trust levels no write was lost, and the scan from the last index entry has seen all
        // timestamps that the time index lacks.
        if let Some(active) = segments.last_mut().filter(|_| self.trust == Trust::Flushed) {
            self.scanned.extend(active.complete_time_index()?);
        }
        let file_len = segments.last().map_or(0, |active| active.size);
        let mut stored = Stored::new(segments, file_len);
        stored.snapshot_offset = snapshot_offset;
        let mut recovery_point = log_end_offset;
        // A tiered log keeps the epochs of its records in remote storage.
        let epochs_from =
            if self.is_tiered { self.hint.log_start_offset.unwrap_or(Offset(0)) } else { log_start_offset };
        let cut_at_start = epochs.truncate_from_start(epochs_from);
        epochs.truncate_from_end(Offset(log_end_offset.0 + 1));
        stored.epochs_changed = cut_at_start;
        if self.trust != Trust::Closed {
            recovery_point = self.recovery_point.min(log_end_offset);
            // Use the offset of the last record: it exists, so the next flush covers all these files.
            let needed_from = Offset(log_end_offset.0 - 1);
            self.scanned.into_iter().for_each(|file| stored.unsynced.file(needed_from, file));
            stored.unsynced.dir(needed_from);
            stored.unsynced.parent(needed_from);
            stored.epochs_changed = true;
        }
        let stored = Some(Box::new(stored));
        let (gaps, report) = (self.gaps, self.report);
        Ok(Loaded {
            log_start_offset,
            log_end_offset,
            recovery_point,
            gaps,
            epochs,
            producers,
            stored,
            report,
        })
    }

    /// Rewrites the data after the recovery point, so that the next sync includes it. It may exist only in
    /// the page cache: pages that a sync failed to write stay readable, but no later sync writes them.
    fn write_again(&self, segments: &[Segment], ends: &[Offset]) -> Result<(), StorageError> {
        let from = self.recovery_point;
        for (segment, _) in segments.iter().zip(ends).filter(|(_, end)| **end > from) {
            let at = segment.find(from)?.map_or(segment.size, |found| found.position);
            let (file, path) = (segment.file()?, segment.path());
            let written = copy_range(&*file, (at, segment.size), &*file, at);
            written.map_err(|error| StorageError::io(&path, error))?;
        }
        Ok(())
    }
}
