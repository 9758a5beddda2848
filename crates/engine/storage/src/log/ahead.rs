//! Preallocates zeros after the active segment's last batch, for small flushes that the journal cannot take.
//! They are trimmed in the same way as those of `padding.rs`.
//!
//! Overwriting zeros does not change the file length, so the sync is fast. A background thread writes the
//! zeros without the log's lock, in steps that grow while the log is in use. An append that catches up with
//! it raises the `Floor` and takes precedence.
//!
//! ```text
//! │ batches │ zeros, ready │ being zeroed │
//!           ▲ size         ▲ file_len     ▲ to
//! ```

use std::io;
use std::sync::Arc;

use model::clamp;

use super::Log;
use super::stored::Stored;
use super::zeros::Floor;
use crate::fault::Fault;
use crate::fs::File;
use crate::journal::TAIL_BYTES_MAX;

/// Size of the first preallocation step. Steps grow up to `STEP_BYTES_MAX`.
const STEP_BYTES_MIN: u64 = 64 << 10;
const STEP_BYTES_MAX: u64 = 1 << 20;
/// A log with fewer flushes than this since it was opened is treated as idle.
const FLUSHES_MIN: u32 = 8;
/// Like the journal, zeroing writes everything twice, so it is limited to the same small flushes.
const FLUSH_BYTES_MAX: u64 = TAIL_BYTES_MAX as u64;
/// Bytes zeroed at a time, which bounds how long an append may have to wait.
const CHUNK_BYTES: u64 = 64 << 10;

/// A range of a segment file to fill with zeros. Holds no lock on the log.
#[derive(Debug)]
pub struct Preparation {
    file: Arc<dyn File>,
    from: u64,
    to: u64,
    floor: Arc<Floor>,
}

impl Preparation {
    /// Writes and syncs the zeros. A full disk is not an error here; the next append reports it.
    ///
    /// # Errors
    /// The OS error. The log directory must go offline.
    pub fn run(&self) -> io::Result<()> {
        let mut at = self.from;
        while at < self.to {
            let end = (at + CHUNK_BYTES).min(self.to);
            let floor = self.floor.lock();
            if at.max(*floor) < end {
                match self.file.allocate_zeroed(at.max(*floor), end) {
                    Err(error) if Fault::of(&error).is_transient() => break,
                    allocated => allocated?,
                }
            }
            drop(floor);
            at = end;
        }
        self.file.sync_data()
    }
}

impl Log {
    /// Returns a range to preallocate, if that is worthwhile. Call this after a flush, `run` the result
    /// without the log's lock, and then call `prepared`.
    pub fn preparation(&mut self) -> Option<Preparation> {
        let (flush_messages, segment_bytes) = (self.config.flush_messages, self.config.segment_bytes);
        let stored =
            self.stored.as_mut().filter(|stored| flush_messages != i64::MAX && !stored.has_torn_end)?;
        let is_worth_it =
            stored.flushes >= FLUSHES_MIN && (1..=FLUSH_BYTES_MAX).contains(&stored.last_flush_bytes);
        let room = stored.file_len - stored.active().size;
        if !is_worth_it || stored.preparing.is_some() || room > stored.step_bytes / 4 {
            return None;
        }
        stored.step_bytes = (stored.step_bytes * 4).clamp(STEP_BYTES_MIN, STEP_BYTES_MAX);
        let from = stored.file_len;
        let to = (from + stored.step_bytes).min(clamp::unsigned(segment_bytes));
        let file = stored.active().file().ok().filter(|_| from < to)?;
        let floor = Arc::new(Floor::default());
        stored.preparing = Some((Arc::clone(&floor), from, to));
        Some(Preparation { file, from, to, floor })
    }

    /// Records that `preparation` has been run.
    #[expect(clippy::needless_pass_by_value, reason = "a preparation must not be reused")]
    pub fn prepared(&mut self, preparation: Preparation) {
        let Some(stored) = &mut self.stored else { return };
        let is_current = |(floor, _, _): &(Arc<Floor>, u64, u64)| Arc::ptr_eq(floor, &preparation.floor);
        if stored.preparing.as_ref().is_some_and(is_current) {
            stored.preparing = None;
            stored.file_len = stored.file_len.max(preparation.to);
            if self.config.file_bytes() == 0 {
                stored.padding.grow(preparation.to);
            }
        }
    }
}

impl Stored {
    /// Claims the file up to `end` for an append that is about to be written.
    pub(super) fn take_space(&self, end: u64) {
        if let Some((floor, from, _)) = &self.preparing
            && end > *from
        {
            floor.raise(end);
        }
    }

    /// Cancels any zeroing in progress. Afterwards the file's length is at most `file_len`.
    pub(super) fn stop_preparing(&mut self) {
        if let Some((floor, _, to)) = self.preparing.take() {
            floor.raise(u64::MAX);
            self.file_len = self.file_len.max(to);
        }
    }
}
