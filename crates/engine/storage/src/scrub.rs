//! Finds batches that a disk has damaged, and repairs them.
//!
//! ```text
//! a pass reads every segment, slowly ─┐                              ┌─▶ readers get an error for those offsets
//! a read or compaction fails a check ─┼─▶ suspect ─▶ examined under ─┤
//! readers keep returning to an offset ┘              the log's lock  └─▶ repair.rs: the segment is rewritten with a copy
//! ```
//!
//! A pass works on the files alone, so it neither opens nor locks a log. It may therefore see a truncation in progress, and only
//! raises suspicions. It reads past the page cache: it checks what the disk holds, and displaces nothing.

mod placeholders;
mod progress;
mod reads;
mod repair;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, Weak};

use model::{Millis, Offset, TopicPartition};
use parking_lot::Mutex;

use crate::cleaner::Pace;
use crate::damage::Damage;
use crate::error::StorageError;
use crate::extent::Extent;
use crate::fs::{File, Fs, Open};
use crate::gaps::{GapIndex, GapLimits, OffsetCheck};
use crate::location::{LOG_SUFFIX, LogLocation, parse_file_name};
use crate::log::{Log, SegmentToCopy};
use crate::log_manager::{LogDir, LogManager, LogOwners, ManagedLog, Suspicion, dir_name};
use crate::meta_properties::META_PROPERTIES;
use crate::summary::Summary;
use crate::verify::verify;
use progress::Progress;
use reads::check;
pub use reads::{check_read, check_untrusted};
pub use repair::{Copies, RepairError, check_copy, repair};

/// Bytes charged to the throttle for opening a log, so that a pass over many small logs is throttled too.
const BYTES_PER_LOG: u64 = 256 << 10;
/// Interval at which a pass stores its position.
const STORE_INTERVAL_MS: i64 = 600_000;

/// Scrubs one log directory.
#[derive(Debug)]
pub struct Scrubber {
    logs: Arc<LogManager>,
    dir: Arc<LogDir>,
    progress: Mutex<Progress>,
    /// Serializes writes of `progress`.
    storing: Mutex<()>,
    damaged: Mutex<BTreeMap<TopicPartition, Weak<ManagedLog>>>,
}

impl Scrubber {
    /// Continues where the previous process stopped, and suspects the damage that it knew. Blocks on disk I/O.
    #[must_use]
    pub fn load(logs: Arc<LogManager>, dir: Arc<LogDir>) -> Self {
        let progress = Progress::load(&dir);
        for (partition, segment) in &progress.damaged {
            dir.suspect(partition, *segment, Suspicion::Invalid);
        }
        Self {
            logs,
            dir,
            progress: Mutex::new(progress),
            storing: Mutex::default(),
            damaged: Mutex::default(),
        }
    }

    #[must_use]
    pub fn dir(&self) -> &Arc<LogDir> {
        &self.dir
    }

    /// Returns when the last complete pass ended.
    #[must_use]
    pub fn completed_at(&self) -> Option<Millis> {
        self.progress.lock().completed_at
    }

    /// Verifies every log up to its recovery point. Returns early if `pace` stops it or the disk does not respond.
    pub fn run_pass(&self, pace: &dyn Pace) {
        let (resume_at, mut stored_at) = (self.progress.lock().next.clone(), pace.monotonic());
        for partition in self.logs.partitions_in(&self.dir) {
            let dir = self.dir.path().join(dir_name(&partition));
            // Maintenance notices the removed files of an open log.
            self.logs.activate(&partition);
            for extent in self.extents(&partition, &dir) {
                let position = Some((partition.clone(), extent.segment));
                if position < resume_at {
                    continue;
                }
                self.progress.lock().next = position;
                if pace.monotonic().ms_since(stored_at) >= STORE_INTERVAL_MS {
                    self.store();
                    stored_at = pace.monotonic();
                }
                let path = dir.join(format!("{:020}{LOG_SUFFIX}", extent.segment.0));
                let is_intact =
                    verify_file(self.dir.fs(), &path, &extent, Some(pace)).map(|found| found.is_empty());
                if pace.is_stopping() || !self.dir.is_responsive() {
                    return self.store();
                }
                // Retention or compaction may have removed the file.
                if !is_intact.unwrap_or_else(|error| error.kind() == io::ErrorKind::NotFound) {
                    self.dir.suspect(&partition, extent.segment, Suspicion::Invalid);
                }
            }
            pace.did_io(BYTES_PER_LOG);
        }
        let mut progress = self.progress.lock();
        (progress.completed_at, progress.next) = (Some(pace.now()), None);
        drop(progress);
        self.store();
    }

    /// Returns the durable part of each of the log's segments. Raises a suspicion if the first ones are missing.
    fn extents(&self, partition: &TopicPartition, dir: &Path) -> Vec<Extent> {
        let names = self.dir.fs().read_dir(dir).unwrap_or_default();
        let files = names.iter().filter_map(|name| parse_file_name(name));
        let mut bases: Vec<Offset> =
            files.filter(|(_, suffix)| *suffix == LOG_SUFFIX).map(|(base, _)| base).collect();
        bases.sort_unstable();
        let start = self.dir.log_start_offset(partition).unwrap_or(Offset(0));
        let flushed = self.dir.flushed_offset(partition).unwrap_or(Offset(0));
        let ends = bases.iter().skip(1).copied().chain([flushed]).map(|end| end.min(flushed));
        let extents = bases.iter().zip(ends).filter(|(base, end)| *end > start.max(**base));
        let limits =
            self.dir.summary(partition).map_or(GapLimits::UNLIMITED, Summary::gap_limits).at_least(start);
        if start < flushed && bases.first().is_none_or(|first| !limits.allows_hole_before(*first)) {
            self.dir.suspect(partition, start, Suspicion::Invalid);
        }
        let location = Arc::new(LogLocation::new(self.dir.fs_of_log(partition), dir.to_owned()));
        let offset_check = |base: Offset, end_offset| {
            let segment_bytes = location.fs.file_len(&location.path(base, LOG_SUFFIX)).ok()?;
            Some(OffsetCheck { index: GapIndex::existing(&location, base), segment_bytes, end_offset })
        };
        let extent = |(&base, end)| Extent {
            offset_check: if base < limits.contiguous_from { offset_check(base, end) } else { None },
            ..Extent::of_segment(base..end, u64::MAX, limits)
        };
        extents.map(extent).collect()
    }

    /// Examines the suspects of the directory, opening their logs if necessary. `pace` should not throttle: readers may be waiting.
    pub fn examine_suspects(&self, owners: &dyn LogOwners, pace: &dyn Pace) {
        for ((partition, offset), suspicion) in self.dir.take_suspects() {
            let Some(topic) = owners.topic_of(&partition).filter(|_| self.logs.has_log(&partition)) else {
                continue;
            };
            // A log that cannot be opened is reported as such.
            let Some(log) = self.logs.open_by_owner(owners, &partition, &topic, pace.now()) else { continue };
            self.examine_and_report(&log, offset, suspicion, pace);
        }
        self.update_damaged();
    }

    /// Reads the unreadable ranges again, and examines a segment if the result differs. Otherwise a passing I/O error would keep
    /// intact records from their readers, and an operator could give them up.
    pub fn retry_unreadable(&self, pace: &dyn Pace) {
        for (log, all) in self.damaged_logs() {
            for damage in all.chunk_by(|a, b| a.segment == b.segment) {
                let has_changed =
                    |it: &&Damage| it.is_unreadable && !self.is_still_unreadable(&log, it, pace);
                if let Some(changed) = damage.iter().find(has_changed) {
                    self.examine_and_report(&log, changed.segment, Suspicion::Invalid, pace);
                }
            }
        }
    }

    fn is_still_unreadable(&self, log: &ManagedLog, damage: &Damage, pace: &dyn Pace) -> bool {
        let Some(segment) = log.lock().ok().and_then(|log| log.segment_at(damage.segment)) else {
            return false;
        };
        let (positions, offsets) = (damage.positions.clone(), damage.from..damage.to);
        let extent = Extent { positions, offsets, ..segment.extent };
        verify_file(self.dir.fs(), &segment.path, &extent, Some(pace)).is_ok_and(|found| {
            found.first().is_some_and(|it| it.is_unreadable && it.positions == damage.positions)
        })
    }

    fn examine_and_report(
        &self,
        log: &Arc<ManagedLog>,
        offset: Offset,
        suspicion: Suspicion,
        pace: &dyn Pace,
    ) {
        if let Err(error) = self.examine(log, offset, suspicion, pace) {
            tracing::warn!(partition = %log.partition(), %error, "failed to check a segment for damage");
        }
    }

    fn examine(
        &self,
        log: &Arc<ManagedLog>,
        offset: Offset,
        suspicion: Suspicion,
        pace: &dyn Pace,
    ) -> Result<(), StorageError> {
        if matches!(suspicion, Suspicion::Reread(bytes) if is_readable(log, offset, bytes)) {
            return Ok(());
        }
        log.store_first_offsets()?;
        let structure = log.structure();
        let Some(segment) = log.lock().ok().and_then(|log| log.segment_at(offset)) else { return Ok(()) };
        let base_offset = segment.shape.base_offset;
        let is_removed = matches!(self.dir.fs().file_len(&segment.path), Err(error) if error.kind() == io::ErrorKind::NotFound);
        let still_open = if is_removed { self.replace_removed_file(log, base_offset)? } else { None };
        let found = match &still_open {
            Some(file) => verify(&**file, &segment.extent, Some(pace)),
            None => verify_file(self.dir.fs(), &segment.path, &segment.extent, Some(pace)),
        };
        let found = found.map_err(|error| StorageError::io(&segment.path, error))?;
        let Some(mut locked) = log.lock().ok().filter(|_| !pace.is_stopping()) else { return Ok(()) };
        // Opening a log finds some damage without reporting it.
        let known =
            if self.damaged.lock().contains_key(log.partition()) { locked.damage() } else { Vec::new() };
        let is_known = |new: &Damage| {
            known.iter().any(|old| old.positions == new.positions && old.segment == new.segment)
        };
        for new in found.iter().filter(|new| new.to > locked.log_start_offset() && !is_known(new)) {
            tracing::error!(
                partition = %log.partition(), first_offset = %new.from, last_offset = new.to.0 - 1, path = %segment.path.display(),
                position = new.positions.start, reason = new.reason, "found damaged records; looking for an intact copy"
            );
            self.dir.count_damage(&format_args!(
                "offsets {} to {} of {}",
                new.from,
                new.to.0 - 1,
                log.partition()
            ));
        }
        let needs_copy = found.iter().any(|damage| damage.to > locked.log_start_offset());
        let needs_rewrite = !found.is_empty() || suspicion == Suspicion::ReadFailed || still_open.is_some();
        let has_unknown_outcomes = locked.set_damage(base_offset, found);
        drop(locked);
        // After the checkpointed recovery point, a recovery would take the damage for a torn write, and end the log there.
        let checkpointed = if needs_copy { log.store_recovery_point(Offset(i64::MAX)) } else { Ok(()) };
        drop(structure);
        if needs_copy {
            self.damaged.lock().insert(log.partition().clone(), Arc::downgrade(log));
        } else if needs_rewrite || has_unknown_outcomes {
            match repair(log, base_offset, &mut |_| Err(RepairError::Interrupted), pace) {
                Ok(()) => {
                    tracing::warn!(path = %segment.path.display(), "rewrote a segment whose files were damaged or removed, without loss; check the disk");
                    self.dir.count_damage(&segment.path.display());
                }
                Err(RepairError::Storage(error)) => return Err(error),
                Err(_) if has_unknown_outcomes => self.dir.suspect(log.partition(), offset, suspicion),
                // The next read that fails tries again.
                Err(_) => {}
            }
        }
        checkpointed
    }

    /// See [`Log::replace_removed_file`]. If the whole log directory was emptied, it goes offline instead: a few saved logs would
    /// make it pass for its former self.
    fn replace_removed_file(
        &self,
        log: &ManagedLog,
        base_offset: Offset,
    ) -> Result<Option<Arc<dyn File>>, StorageError> {
        let identity = self.dir.path().join(META_PROPERTIES);
        if !self.dir.fs().exists(&identity) {
            self.dir.take_offline(&io::Error::other("its files were removed while the node was running"));
            return Err(StorageError::io(&identity, io::ErrorKind::NotFound.into()));
        }
        // Once some of its files are back, only the recovery point shows that the log was longer.
        log.store_recovery_point(Offset(i64::MAX))?;
        log.lock().map_or(Ok(None), |mut log| log.replace_removed_file(base_offset))
    }

    /// Returns the logs with known damage.
    #[must_use]
    pub fn damaged_logs(&self) -> Vec<(Arc<ManagedLog>, Vec<Damage>)> {
        let logs: Vec<_> = self.damaged.lock().values().filter_map(Weak::upgrade).collect();
        let with_damage = logs.into_iter().filter(|log| log.responds()).filter_map(|log| {
            let damage = log.lock().ok()?.damage();
            (!damage.is_empty()).then_some((log, damage))
        });
        with_damage.collect()
    }

    /// Stores which segments are damaged, so that a restart does not serve them again. Blocks on disk I/O.
    pub fn update_damaged(&self) {
        if !self.dir.is_responsive() {
            return;
        }
        let logs = self.damaged_logs();
        self.damaged.lock().retain(|partition, _| logs.iter().any(|(log, _)| log.partition() == partition));
        let segments = logs
            .iter()
            .flat_map(|(log, damage)| damage.iter().map(|it| (log.partition().clone(), it.segment)));
        let segments = segments.collect();
        if std::mem::replace(&mut self.progress.lock().damaged, Clone::clone(&segments)) != segments {
            self.store();
        }
    }

    fn store(&self) {
        let _storing = self.storing.lock();
        let progress = self.progress.lock().clone();
        if self.dir.is_responsive()
            && let Err(error) = progress.store(&self.dir)
        {
            tracing::warn!(%error, "failed to store the progress of the scrub");
        }
    }
}

/// Verifies what the disk holds, and not the page cache.
fn verify_file(
    fs: &dyn Fs,
    path: &Path,
    extent: &Extent,
    pace: Option<&dyn Pace>,
) -> io::Result<Vec<Damage>> {
    let file = fs.open(path, Open::Read)?;
    file.bypass_page_cache();
    let end = if extent.positions.end == u64::MAX { file.len()? } else { extent.positions.end };
    verify(&*file, &Extent { positions: extent.positions.start..end, ..extent.clone() }, pace)
}

/// Returns a search for damage below `end`, in a log that no [`Scrubber`] covers. It is slow, and runs without the log.
pub fn search(log: &Log, end: Offset) -> impl FnOnce() -> Option<Damage> + use<> {
    let next = |offset: Offset| log.segment_at(offset).filter(|it| offset < end.min(it.shape.end_offset));
    let segments: Vec<_> =
        std::iter::successors(next(log.log_start_offset()), |it| next(it.shape.end_offset)).collect();
    let fs = log.fs();
    move || {
        segments.into_iter().find_map(|mut segment| {
            segment.extent.offsets.end = segment.extent.offsets.end.min(end);
            verify_file(&*fs, &segment.path, &segment.extent, None).ok()?.pop()
        })
    }
}

/// Verifies a segment before it is uploaded. Afterwards every replica may delete its own, intact copy. Slow.
///
/// # Errors
/// `Corrupt`, which the caller must pass to [`ManagedLog::check_disk`]; `Io`.
pub fn check_before_upload(segment: &SegmentToCopy) -> Result<(), StorageError> {
    check(&segment.extent, verify(&*segment.file, &segment.extent, None))
}

/// Returns whether `bytes` from `offset` on are read correctly, or are known not to be.
fn is_readable(log: &ManagedLog, offset: Offset, bytes: usize) -> bool {
    let Ok(read) = log.lock().map(|log| log.read(offset, log.log_end_offset(), bytes, true)) else {
        return true;
    };
    match read {
        Ok(read) => {
            read.slice.zip(read.extent).is_none_or(|(slice, extent)| check_read(log, &slice, &extent).is_ok())
        }
        Err(error) => error.damaged_file().is_none(),
    }
}

#[cfg(test)]
mod tests;
