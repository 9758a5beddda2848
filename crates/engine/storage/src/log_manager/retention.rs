//! One pass of retention over all logs.
//!
//! An open log enforces retention itself. A closed log is scanned once, without opening it: its files do not
//! change, so that scan determines when its first segment expires, and only then is it opened. Each pass
//! scans and opens a bounded number of logs and leaves the rest to the next pass.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, Offset, TopicPartition};

use super::managed_log::ManagedLog;
use super::{Entry, LogManager, LogOwners, State, dir_name};
use crate::flush::FlushTarget;
use crate::fs::{Fs, Open, read_exact_at, remove_if_exists};
use crate::location::{DELETED_SUFFIX, LOG_SUFFIX, TIME_INDEX_SUFFIX, parse_file_name};
use crate::log::retention::SEGMENTS_PER_STEP;
use crate::log::{Expired, RetentionTime};
use crate::reserve::{User, with_share_of};

/// Maximum number of closed logs scanned per pass, at 10 to 20 microseconds each.
const SCANS_MAX: usize = 1_000;
/// Maximum number of logs opened per pass.
const OPENED_MAX: usize = 100;

/// The result of a retention pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionPass {
    pub expired: Expired,
    /// Number of closed logs scanned for the first time.
    pub scanned: usize,
    pub opened: usize,
    /// The pass reached a limit, so the next one should run soon.
    pub is_cut_short: bool,
}

/// The result of scanning a closed log's files for retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClosedLogScan {
    /// Nothing can be deleted, regardless of the configuration.
    Empty,
    /// The log must be opened, because it needs cleanup or the scan was inconclusive.
    Due,
    Segments {
        /// Largest timestamp in the first segment.
        largest_timestamp: Millis,
        first_bytes: u64,
        /// Total size of all segments.
        bytes: u64,
    },
}

impl LogManager {
    /// Enforces retention on every owned log; see [`crate::Log::enforce_retention`]. Then writes the
    /// checkpoints if necessary, so that the files can be deleted.
    ///
    /// Records expire only before the offset that `held_from` returns. That is `None` unless this broker leads the partition: a follower
    /// with a wrong clock would otherwise delete records everywhere once it leads.
    pub fn enforce_retention(
        &self,
        owners: &dyn LogOwners,
        held_from: &dyn Fn(&TopicPartition) -> Option<Offset>,
        time: impl Into<RetentionTime>,
    ) -> RetentionPass {
        let time = time.into();
        let mut pass = RetentionPass::default();
        for (partition, entry) in self.entries() {
            let Some(state) = entry.state.try_lock() else { continue };
            let open = match &*state {
                State::Open(log) => Some(Arc::clone(log)),
                State::Closed => None,
                State::New | State::Gone => continue,
            };
            drop(state);
            if !entry.dir.is_responsive() {
                continue;
            }
            let log = open.or_else(|| self.open_if_due(&partition, &entry, owners, time, &mut pass));
            let Some(log) = log else { continue };
            while log.responds() {
                // If all records have expired, the log rolls and keeps the old segment's files open until they are synced.
                self.release_descriptors();
                // A failure is reported with the directory, and only delays that roll.
                drop(self.note_in_checkpoints(&log));
                let expired = log.enforce_retention(&|| held_from(&partition), time);
                pass.expired.add(expired);
                if expired.segments() < SEGMENTS_PER_STEP as u64 {
                    break;
                }
            }
        }
        if pass.expired.segments() > 0 || pass.opened > 0 {
            self.write_checkpoints();
        }
        pass
    }

    fn entries(&self) -> Vec<(TopicPartition, Arc<Entry>)> {
        let logs = self.logs.lock();
        logs.iter().map(|(partition, entry)| (partition.clone(), Arc::clone(entry))).collect()
    }

    fn open_if_due(
        &self,
        partition: &TopicPartition,
        entry: &Entry,
        owners: &dyn LogOwners,
        time: RetentionTime,
        pass: &mut RetentionPass,
    ) -> Option<Arc<ManagedLog>> {
        let seen = *entry.retention_scan.lock();
        if seen == Some(ClosedLogScan::Empty) {
            return None;
        }
        let topic = owners.topic_of(partition)?;
        let retention_scan = match seen {
            Some(retention_scan) => retention_scan,
            None if pass.scanned == SCANS_MAX => {
                pass.is_cut_short = true;
                return None;
            }
            None => {
                pass.scanned += 1;
                let dir = entry.dir.path().join(dir_name(partition));
                let log_start_offset = entry.dir.log_start_offset(partition).unwrap_or(Offset(0));
                let end = entry.dir.recovery_point(partition).unwrap_or(Offset(i64::MAX));
                let retention_scan = ClosedLogScan::of(&*self.fs, &dir, log_start_offset..end);
                *entry.retention_scan.lock() = Some(retention_scan);
                retention_scan
            }
        };
        if !retention_scan.is_due(&topic.1.load(), time) {
            return None;
        }
        if pass.opened == OPENED_MAX {
            pass.is_cut_short = true;
            return None;
        }
        pass.opened += 1;
        self.open_by_owner(owners, partition, &topic, time.now)
    }
}

impl ManagedLog {
    /// Works in steps, each with the role and the settings that are current then.
    fn enforce_retention(
        self: &Arc<Self>,
        held_from: &dyn Fn() -> Option<Offset>,
        time: RetentionTime,
    ) -> Expired {
        let mut expired = Expired::default();
        loop {
            expired.add(self.step_retention(held_from(), time));
            if !std::mem::take(&mut expired.is_unfinished) || !self.responds() {
                return expired;
            }
        }
    }

    fn step_retention(self: &Arc<Self>, held_from: Option<Offset>, time: RetentionTime) -> Expired {
        let high_watermark = self.high_watermark();
        let Ok(mut log) = self.lock() else { return Expired::default() };
        let (segments, start) = (log.segment_count(), log.earliest_offset());
        let expired =
            with_share_of(User::Retention, || log.enforce_retention_as(held_from, high_watermark, time));
        let (has_rolled, has_deleted) = (log.segment_count() > segments, log.earliest_offset() > start);
        drop(log);
        if has_deleted && let Some(listener) = self.listener() {
            listener.log_start_moved();
        }
        if has_rolled {
            self.dir().flusher().request_sync(Arc::clone(self) as Arc<dyn FlushTarget>);
        }
        match expired {
            Ok(expired) => expired,
            Err(error) => {
                self.check_disk(&error);
                tracing::warn!(partition = %self.partition(), %error, "failed to apply retention; expired segments are kept");
                Expired::default()
            }
        }
    }
}

impl ClosedLogScan {
    /// Scans a log's directory, and removes `.deleted` files left by an earlier process.
    fn of(fs: &dyn Fs, dir: &Path, offsets: Range<Offset>) -> Self {
        Self::read(fs, dir, offsets).unwrap_or_else(|error| match error.kind() {
            io::ErrorKind::NotFound => Self::Empty,
            // Opening the log will report the error.
            _ => Self::Due,
        })
    }

    fn read(fs: &dyn Fs, dir: &Path, offsets: Range<Offset>) -> io::Result<Self> {
        let names = fs.read_dir(dir)?;
        let mut bases: Vec<Offset> = Vec::new();
        for name in &names {
            let Some((base_offset, suffix)) = parse_file_name(name) else { continue };
            if suffix == LOG_SUFFIX {
                bases.push(base_offset);
            } else if suffix.ends_with(DELETED_SUFFIX) {
                remove_if_exists(fs, &dir.join(name))?;
            }
        }
        bases.sort();
        let path = |base: &Offset, suffix: &str| dir.join(format!("{:020}{suffix}", base.0));
        let Some(first) = bases.first() else { return Ok(Self::Empty) };
        let first_bytes = fs.file_len(&path(first, LOG_SUFFIX))?;
        if bases.len() == 1 && first_bytes == 0 {
            return Ok(Self::Empty);
        }
        // All records of the first segment are deleted.
        if *bases.get(1).unwrap_or(&offsets.end) <= offsets.start {
            return Ok(Self::Due);
        }
        let sizes = bases.iter().map(|base| fs.file_len(&path(base, LOG_SUFFIX)));
        let bytes = sizes.sum::<io::Result<u64>>()?;
        Ok(Self::segments(last_timestamp(fs, &path(first, TIME_INDEX_SUFFIX))?, first_bytes, bytes))
    }

    fn segments(largest_timestamp: Option<Millis>, first_bytes: u64, bytes: u64) -> Self {
        match largest_timestamp {
            Some(largest_timestamp) => Self::Segments { largest_timestamp, first_bytes, bytes },
            None => Self::Due,
        }
    }

    fn is_due(self, config: &LogConfig, RetentionTime { now, pauses_aging }: RetentionTime) -> bool {
        let Self::Segments { largest_timestamp, first_bytes, bytes } = self else {
            return self == Self::Due;
        };
        let has_age_limit = config.retention_ms >= 0 && !pauses_aging;
        let is_old = has_age_limit && now.0.saturating_sub(largest_timestamp.0) > config.retention_ms;
        let limit = u64::try_from(config.retention_bytes).ok();
        let is_too_much =
            limit.and_then(|limit| bytes.checked_sub(limit)).is_some_and(|excess| excess >= first_bytes);
        // Only an open log can tell how long such a timestamp has held retention up.
        let is_future = has_age_limit && largest_timestamp > now;
        config.cleanup_policy.delete && (is_old || is_future || is_too_much)
    }
}

/// Returns the timestamp of a time index's last entry, or `None` if it has no trustworthy one.
fn last_timestamp(fs: &dyn Fs, path: &Path) -> io::Result<Option<Millis>> {
    const ENTRY_BYTES: u64 = 12;
    let len = match fs.file_len(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        len => len?,
    };
    if len < ENTRY_BYTES || !len.is_multiple_of(ENTRY_BYTES) {
        return Ok(None);
    }
    let mut timestamp = [0; 8];
    read_exact_at(&*fs.open(path, Open::Read)?, &mut timestamp, len - ENTRY_BYTES)?;
    // Zeros are preallocated space.
    Ok(Some(Millis(i64::from_be_bytes(timestamp))).filter(|timestamp| timestamp.0 > 0))
}
