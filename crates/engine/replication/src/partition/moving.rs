//! Moves the partition's log to another log directory on this broker. A copy follows the log, as a follower
//! does its leader, and replaces it once it has caught up. This works the same on leaders and followers.

use std::ops::DerefMut;
use std::sync::Arc;

use bytes::Bytes;
use model::{Millis, Offset};
use storage::fs::read_limit::Exemption;
use storage::log::{Log, LogSlice, StorageError};
use storage::log_manager::{FutureLog, LogGone, ManagedLog};
use storage::scrub::check_untrusted;
use storage::{CopyPosition, Extent};
use timebase::Monotonic;

use super::{Closed, Partition, PartitionError, failed};
use crate::follower::truncation_offset;
use crate::leader::Event;

/// Maximum number of copy rounds while writes to the log are blocked.
const LAST_ROUNDS: u32 = 4;
/// Identifies the copy among the log's readers. The others are brokers.
const READER: i32 = -1;

/// The result of one copy round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Copied {
    pub bytes: u64,
    /// The copy had caught up at that moment.
    pub is_complete: bool,
}

/// The next step for the copy.
enum Next {
    Append(LogSlice, Box<Extent>, Offset),
    /// Nothing to copy; only the log start offset may have changed.
    Nothing(Offset),
    Truncate(Offset),
    RestartAt(Offset),
}

impl Partition {
    /// Copies up to about `max_bytes`, and at least one batch, to the future log in the other directory.
    ///
    /// # Errors
    /// The partition is closed or not moving, or a disk fails.
    pub fn copy_some(&self, max_bytes: usize, now: Millis) -> Result<Copied, PartitionError> {
        let log = self.open_local(now)?;
        let future = self.future(now)?;
        copy_round(&log, &future, max_bytes, now, (self.host.monotonic_clock)())
    }

    /// Replaces the log with its copy, if the remainder is small enough to copy while writes are blocked.
    /// Returns false if it is not. Blocks on disk I/O.
    ///
    /// # Errors
    /// Same as [`Self::copy_some`]. If the log becomes unusable, the partition goes offline.
    pub fn finish_move(&self, max_bytes: usize, now: Millis) -> Result<bool, PartitionError> {
        let mut state = self.lock();
        let log = Arc::clone(&self.ensure_open(&mut state, now)?.log);
        let future = self.future(now)?;
        let mut rounds = 0;
        let round = || copy_round(&log, &future, max_bytes, now, (self.host.monotonic_clock)());
        while !Exemption::Moving.run(round)?.is_complete {
            rounds += 1;
            if rounds == LAST_ROUNDS {
                return Ok(false);
            }
        }
        let replaced = Exemption::Moving
            .run(|| self.host.log_manager.replace_by_future(&self.id, self.settings.config.clone(), now));
        let new = match replaced {
            Ok(new) => new,
            Err(error) => {
                if log.lock().is_err() {
                    Self::shut(&mut state, Closed::Offline);
                }
                return Err(error.into());
            }
        };
        let open = self.open_mut(&mut state)?;
        new.set_listener(self.this.clone() as _);
        new.set_high_watermark(open.high_watermark());
        open.log = new;
        let durable_end = open.log.lock()?.durable_end();
        let effects = open.step(Event::Flushed { durable_end });
        self.apply_effects(&mut state, effects);
        state.waiters.wake_durable(durable_end);
        Ok(true)
    }

    fn future(&self, now: Millis) -> Result<Arc<FutureLog>, PartitionError> {
        Ok(self.host.log_manager.open_future(&self.id, self.topic_id, &self.settings.config.load(), now)?)
    }
}

pub(crate) fn copy_round(
    log: &ManagedLog,
    future: &FutureLog,
    max_bytes: usize,
    now: Millis,
    monotonic: Monotonic,
) -> Result<Copied, PartitionError> {
    let of_copy = |error| copy_failed(future, error);
    let next = next(log, future, max_bytes, monotonic)?;
    let mut copied = Copied { bytes: 0, is_complete: false };
    match next {
        Next::Nothing(start) => {
            follow_start(&mut *locked(future)?, start).map_err(of_copy)?;
            copied.is_complete = true;
        }
        Next::Append(slice, extent, start) => {
            // The copy would refuse a wrong checksum too, but the damage must reach the repair of the original.
            check_untrusted(log, &slice, &extent, now).map_err(|error| failed(log, error))?;
            let mut records = Vec::with_capacity(slice.len());
            let read = slice.read_to(&mut records);
            read.map_err(|source| {
                failed(log, StorageError::Io { path: log.dir().path().to_owned(), source })
            })?;
            copied.bytes = records.len() as u64;
            let mut copy = locked(future)?;
            copy.append_fetched(Bytes::from(records), log.high_watermark(), now).map_err(of_copy)?;
            follow_start(&mut copy, start).map_err(of_copy)?;
        }
        Next::Truncate(offset) => {
            locked(future)?.truncate_to(offset).map_err(of_copy)?;
        }
        Next::RestartAt(start) => {
            locked(future)?.truncate_fully_and_start_at(start, now).map_err(of_copy)?;
        }
    }
    Ok(copied)
}

fn next(
    log: &ManagedLog,
    future: &FutureLog,
    max_bytes: usize,
    now: Monotonic,
) -> Result<Next, PartitionError> {
    let mut copy = locked(future)?;
    let (offset, is_empty) = (copy.log_end_offset(), Log::latest_epoch(&copy).is_none());
    let is_admitted =
        log.admit_copy(CopyPosition { reader: READER, session: (0, 0), offset, is_empty }, now)?;
    let original = log.lock()?;
    let (start, end) = (original.log_start_offset(), original.log_end_offset());
    // If the start lies within a batch, only an empty copy can take that.
    let has_only_deleted = offset < start || offset == start && !is_empty;
    // The original's start has gone back, as after an unclean election.
    let lacks_start = copy.log_start_offset() > start;
    if has_only_deleted || lacks_start || !is_admitted {
        return Ok(Next::RestartAt(start));
    }
    if let Some(epoch) = Log::latest_epoch(&copy) {
        let shared = original.end_offset_for_epoch(epoch);
        if shared.0 != epoch || shared.1 < offset {
            return Ok(Next::Truncate(truncation_offset(&*copy, shared)));
        }
    }
    if offset > end {
        return Ok(Next::Truncate(end));
    }
    // Not part of `RestartAt`, because a crash can leave an empty copy without its producer snapshot.
    if offset == start
        && let Some(producers) = original.producers_of_remote_log().map_err(|error| failed(log, error))?
    {
        copy.start_with_producers(producers).map_err(|error| copy_failed(future, error))?;
    }
    let read = original.read(offset, end, max_bytes, true).map_err(|error| failed(log, error))?;
    Ok(match read.slice.zip(read.extent) {
        Some((slice, extent)) => Next::Append(slice, Box::new(extent), start),
        // Compaction may have removed the last records.
        None if read.next_offset < end || offset < end => {
            return Err(PartitionError::OffsetOutOfRange {
                offset,
                log_start_offset: start,
                log_end_offset: end,
            });
        }
        None => Next::Nothing(start),
    })
}

/// Advances the copy's log start offset to that of the original.
fn follow_start(copy: &mut Log, start: Offset) -> Result<(), StorageError> {
    let start = start.min(Log::log_end_offset(copy));
    copy.delete_records_before(start).map(drop)
}

fn copy_failed(future: &FutureLog, error: StorageError) -> PartitionError {
    future.check_disk(&error);
    PartitionError::Storage(error)
}

fn locked(future: &FutureLog) -> Result<impl DerefMut<Target = Log>, LogGone> {
    future.lock()
}

#[cfg(test)]
mod tests;
