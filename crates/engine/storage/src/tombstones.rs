//! Tracks which tombstones a log has lost to compaction, and who is copying the log. Here, "tombstone" includes
//! transaction markers: both cancel earlier records, and compaction removes both after `delete.retention.ms`.
//!
//! A copy that has a record but never receives its tombstone keeps the record for good. So a copy that ends before
//! `removed_below` may continue only if it has been taken from this log without interruption, and no tombstone was
//! removed ahead of it meanwhile. Any other must start over.
//!
//! ```text
//!   copies must start over           copies may continue
//! ├──────────────────────────────┼─────────────────────────────┤
//! log start                      removed_below                 log end
//! ```
//!
//! `removed_below` may be too high, which costs a needless copy. It must never be too low, so `tombstone-checkpoint` is
//! durable before the log changes.

use std::io::{self, IoSlice};
use std::sync::Arc;

use model::batch::crc;
use model::{Millis, Offset};
use timebase::Monotonic;

use crate::error::StorageError;
use crate::fs::{File, Open, read_exact_at};
use crate::location::LogLocation;

const TOMBSTONE_CHECKPOINT: &str = "tombstone-checkpoint";
const CHECKPOINT_BYTES: usize = 51;
/// In the checkpoint, stands for the log end offset. A log that is receiving compacted batches writes this once,
/// instead of syncing a new offset for each.
const LOG_END: Offset = Offset(i64::MAX);
/// Time after its last read for which a copy keeps the tombstones ahead of it from being removed.
const HOLD_MS: i64 = 5 * 60 * 1000;

/// The progress of a reader that keeps a copy of a log.
#[derive(Clone, Copy, Debug)]
pub struct CopyPosition {
    pub reader: i32,
    /// Changes whenever the copy may have been changed other than by reading this log.
    pub session: (i32, i64),
    /// End offset of the copy.
    pub offset: Offset,
    pub is_empty: bool,
}

/// The tombstones that the last compaction has retained, without markers. A time that is unknown is 0.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Retained {
    /// The earliest time at which one can be removed.
    pub(crate) next_horizon: Millis,
    /// The time at which the oldest was written. It is not checkpointed, so a restart can cause one early compaction.
    pub(crate) oldest: Millis,
    /// The offset that the compaction has kept as the log's last record, and the `next_horizon` without that record. It is not
    /// checkpointed either.
    pub(crate) without_last: Option<(Offset, Millis)>,
}

impl Retained {
    pub(crate) const NONE: Self =
        Self { next_horizon: Millis(i64::MAX), oldest: Millis(i64::MAX), without_last: None };
    pub(crate) const UNKNOWN: Self = Self { next_horizon: Millis(0), oldest: Millis(0), without_last: None };

    /// Returns the earliest time at which a compaction that keeps `last_record` can remove a tombstone.
    pub(crate) fn next_removal(self, last_record: Option<Offset>) -> Millis {
        let unchanged = self.without_last.filter(|(offset, _)| Some(*offset) == last_record);
        unchanged.map_or(self.next_horizon, |(_, horizon)| horizon)
    }
}

/// The tombstone state of one log.
#[derive(Debug)]
pub(crate) struct Tombstones {
    /// The log has all tombstones from this offset on that no later record supersedes.
    removed_below: Offset,
    /// The `removed_below` in the checkpoint. `None` if the log was opened without one, until
    /// [`Self::assume_removed_below`] is called.
    checkpointed: Option<Offset>,
    /// This process has durably checkpointed [`LOG_END`].
    is_open_ended: bool,
    retained: Retained,
    /// The copies that lack no tombstone, and the time of each one's last read. At most one per reader.
    copies: Vec<(CopyPosition, Monotonic)>,
}

impl Default for Tombstones {
    fn default() -> Self {
        Self {
            removed_below: Offset(0),
            checkpointed: Some(Offset(0)),
            is_open_ended: false,
            retained: Retained::UNKNOWN,
            copies: Vec::new(),
        }
    }
}

impl Tombstones {
    /// Reads the checkpoint of a log. If it is damaged, any tombstone may be missing.
    pub(crate) fn load(location: &LogLocation, log_end_offset: Offset) -> Self {
        let mut bytes = [0; CHECKPOINT_BYTES];
        let file = location.fs.open(&location.dir.join(TOMBSTONE_CHECKPOINT), Open::Read);
        let found = match file.and_then(|file| read_exact_at(&*file, &mut bytes, 0)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Self { checkpointed: None, ..Self::default() };
            }
            read => read.ok().and_then(|()| decode(&bytes)),
        };
        let (checkpointed, next_horizon) = found.unwrap_or((LOG_END, Millis(0)));
        let removed_below = checkpointed.min(log_end_offset);
        let retained = Retained { next_horizon, ..Retained::UNKNOWN };
        Self { removed_below, checkpointed: Some(checkpointed), retained, ..Self::default() }
    }

    /// Handles a log that was opened without a checkpoint, because Apache Kafka or an earlier version compacted it.
    /// `cleaned_up_to` returns how far they got.
    pub(crate) fn assume_removed_below(&mut self, cleaned_up_to: impl FnOnce() -> Offset) {
        if self.checkpointed.is_none() {
            self.removed_below = self.removed_below.max(cleaned_up_to());
            self.checkpointed = Some(if self.is_open_ended { LOG_END } else { Offset(0) });
        }
    }

    pub(crate) fn removed_below(&self) -> Offset {
        self.removed_below
    }

    pub(crate) fn retained(&self) -> Retained {
        self.retained
    }

    /// Returns whether the copy may continue from its position. If so, the tombstones ahead of it are kept for a while.
    pub(crate) fn admit(&mut self, copy: CopyPosition, now: Monotonic) -> bool {
        let continues = |(known, _): &(CopyPosition, Monotonic)| {
            (known.reader, known.session) == (copy.reader, copy.session) && known.offset <= copy.offset
        };
        let is_complete =
            copy.is_empty || copy.offset >= self.removed_below || self.copies.iter().any(continues);
        if is_complete {
            self.release(copy.reader);
            self.copies.push((copy, now));
        }
        is_complete
    }

    /// Forgets the reader's copy.
    pub(crate) fn release(&mut self, reader: i32) {
        self.copies.retain(|(copy, _)| copy.reader != reader);
    }

    /// Returns the offset from which tombstones must be kept for the copies in progress.
    pub(crate) fn held_from(&self, now: Monotonic) -> Offset {
        let active = self.copies.iter().filter(|(_, read_at)| now.ms_since(*read_at) < HOLD_MS);
        active.map(|(copy, _)| copy.offset).min().unwrap_or(Offset(i64::MAX))
    }

    /// Checkpoints that tombstones below `end` are about to be removed. The returned file and the log's directory must be
    /// synced before [`Self::removed`].
    pub(crate) fn prepare_removal(
        &mut self,
        location: &LogLocation,
        end: Offset,
    ) -> Result<Arc<dyn File>, StorageError> {
        let checkpointed = self.checkpointed.unwrap_or(LOG_END).max(self.removed_below).max(end);
        let file = self.write(location, checkpointed)?;
        self.checkpointed = Some(checkpointed);
        Ok(file)
    }

    /// Records that compaction has removed tombstones, the last of them just before `end`.
    pub(crate) fn removed(&mut self, end: Offset) {
        self.removed_below = self.removed_below.max(end);
        self.copies.retain(|(copy, _)| copy.offset >= end);
    }

    /// Returns whether [`Self::open_end`] must be called before [`Self::receives_compacted`].
    pub(crate) fn needs_open_end(&self) -> bool {
        !self.is_open_ended
    }

    /// Durably checkpoints that tombstones may be missing anywhere in the log.
    pub(crate) fn open_end(&mut self, location: &LogLocation) -> Result<(), StorageError> {
        let file = self.write(location, LOG_END)?;
        self.checkpointed = self.checkpointed.map(|_| LOG_END);
        let synced = file.sync_data().and_then(|()| location.fs.sync_dir(&location.dir));
        synced.map_err(|error| StorageError::io(&location.dir, error))?;
        self.is_open_ended = true;
        Ok(())
    }

    /// Records that the offsets from `from` to `to` are about to be appended with records missing. Another log's
    /// compaction removed those, and they may have been tombstones.
    pub(crate) fn receives_compacted(&mut self, from: Offset, to: Offset) {
        self.removed_below = self.removed_below.max(to);
        // A copy that is ahead of this log was taken before a truncation, and will not read these offsets.
        self.copies.retain(|(copy, _)| copy.offset <= from);
    }

    /// Replaces [`LOG_END`] in the checkpoint with the exact offset. It needs no sync, since either value is safe. Must not
    /// be called between [`Self::prepare_removal`] and [`Self::removed`].
    pub(crate) fn close_end(&mut self, location: &LogLocation) -> Result<(), StorageError> {
        if self.checkpointed == Some(LOG_END) {
            self.is_open_ended = false;
            self.write(location, self.removed_below)?;
            self.checkpointed = Some(self.removed_below);
        }
        Ok(())
    }

    /// Records the result of a compaction, and checkpoints its next horizon without a sync.
    pub(crate) fn set_retained(
        &mut self,
        location: &LogLocation,
        retained: Retained,
    ) -> Result<(), StorageError> {
        if std::mem::replace(&mut self.retained, retained).next_horizon != retained.next_horizon {
            self.prepare_removal(location, Offset(0))?;
        }
        Ok(())
    }

    /// Overwrites the checkpoint in place, so that the caller can sync it without the log's lock.
    fn write(&self, location: &LogLocation, removed_below: Offset) -> Result<Arc<dyn File>, StorageError> {
        let path = location.dir.join(TOMBSTONE_CHECKPOINT);
        let opened = match location.fs.open(&path, Open::Write) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => location.fs.open(&path, Open::CreateNew),
            opened => opened,
        };
        let text = encode(removed_below, self.retained.next_horizon);
        let written =
            opened.and_then(|file| file.write_at(&[IoSlice::new(text.as_bytes())], 0).map(|()| file));
        written.map_err(|error| StorageError::io(&path, error))
    }
}

fn encode(removed_below: Offset, next_horizon: Millis) -> String {
    let lines = format!("0\n{:019}\n{:019}\n", removed_below.0.max(0), next_horizon.0.max(0));
    format!("{lines}{:08x}\n", crc(lines.as_bytes()))
}

fn decode(bytes: &[u8]) -> Option<(Offset, Millis)> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut numbers = text.lines().skip(1).map(|line| line.parse().ok());
    let (removed_below, next_horizon) = (Offset(numbers.next()??), Millis(numbers.next()??));
    (encode(removed_below, next_horizon) == text).then_some((removed_below, next_horizon))
}
