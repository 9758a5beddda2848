//! Zeros behind the batches of a busy log, which make its appends cheaper.
//!
//! Little of what an append costs is the copy. Most is for each new piece of the page cache, whatever its size, and for each block that the
//! file system has to reserve. A write that ends anywhere makes several small pieces; with zeros behind it one large one, which the next
//! batches fill. And blocks are allocated megabytes at a time, without being written.
//!
//! ```text
//! │ large page          │ large page                   │
//! │ batches     │ the batch   │ end mark │ zeros, written│ zeros, allocated       │
//!                             ▲ size                                              ▲ end
//! ```

use model::Millis;

use super::stored::Stored;
use super::{Log, LogConfig, StorageError};
use crate::fs::serving::elsewhere;
use crate::fs::{File, ZEROS};

/// Stands before the zeros: the beginning of a batch that is longer than any file. Apache Kafka's tools take it for one that is being
/// written, and stop there. Zeros alone they take for damage.
const END_MARK: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff];
/// A log is busy if it fills so many pages between two syncs, each of which writes the zeros too; and as many within `PERIOD_MS`: below
/// that nothing worth it is saved.
const BUSY_PAGES_MIN: u64 = 16;
const PERIOD_MS: i64 = 1_000;
/// Large pages that are allocated at a time, for a segment that has as many already: 4 MiB.
const ALLOCATED_PAGES: u64 = 64;

/// The zeros behind the active segment's batches, and whether there are to be more.
#[derive(Debug, Default)]
pub(super) struct Padding {
    /// Up to where the file has zeros that are ours to cut off; 0 if there are none.
    pub(super) end: u64,
    /// Some were added since `cut_unused_padding` was called last.
    is_in_use: bool,
    period: i64,
    /// Appended in `period`, and in the one before.
    bytes: [u64; 2],
}

impl Padding {
    /// Zeros were added, up to `end`.
    pub(super) fn grow(&mut self, end: u64) {
        (self.end, self.is_in_use) = (self.end.max(end), true);
    }

    /// Counts an append. Gives how many bytes come in a period.
    fn pace(&mut self, bytes: u64, now: Millis) -> u64 {
        let period = now.0 / PERIOD_MS;
        // Those who append have read the clock at different times.
        match period - self.period {
            -1 | 0 => {}
            1 => (self.period, self.bytes) = (period, [0, self.bytes[0]]),
            _ => (self.period, self.bytes) = (period, [0, 0]),
        }
        self.bytes[0] += bytes;
        self.bytes[0].max(self.bytes[1])
    }
}

/// Whether `bytes`, which lie where a batch would begin, are what follows the last one: zeros, with or without the end mark.
pub(crate) fn is_padding(bytes: &[u8]) -> bool {
    bytes.iter().enumerate().all(|(index, byte)| *byte == 0 || END_MARK.get(index) == Some(byte))
}

impl Stored {
    /// `bytes` of batches are about to be appended to `file`, that of the active segment. Gives what is to be written behind them.
    pub(super) fn pad(
        &mut self,
        file: &dyn File,
        bytes: u64,
        config: &LogConfig,
        now: Millis,
    ) -> [&'static [u8]; 2] {
        let end = self.active().size + bytes;
        let zeros_to = self.add_page(file, bytes, config, now);
        let up_to = |all: &'static [u8], from: u64, to: u64| {
            &all[..usize::try_from(to.saturating_sub(from)).map_or(all.len(), |len| len.min(all.len()))]
        };
        let mark = up_to(&END_MARK, end, self.padding.end);
        [mark, up_to(&ZEROS.0, end + mark.len() as u64, zeros_to.unwrap_or(0))]
    }

    /// Where the large page ends that this append begins, if it does and the log is busy. Allocates room ahead.
    fn add_page(&mut self, file: &dyn File, bytes: u64, config: &LogConfig, now: Millis) -> Option<u64> {
        let best = file.large_page_bytes()?;
        let between_syncs = self.unflushed_bytes.max(self.last_flush_bytes);
        let allowed = between_syncs.min(self.padding.pace(bytes, now)) / BUSY_PAGES_MIN;
        let page = [best, best / 2].into_iter().find(|page| *page <= allowed)?;
        let (position, limit) = (self.active().size, u64::try_from(config.segment_bytes).unwrap_or(0));
        let marked = position + END_MARK.len() as u64;
        if marked + bytes <= marked.next_multiple_of(page) || marked + bytes >= limit {
            return None;
        }
        let (page_end, step) = ((marked + bytes).next_multiple_of(page).min(limit), ALLOCATED_PAGES * best);
        // What `preallocate` has made stays, and is as Apache Kafka's.
        if config.file_bytes() > 0 {
            return Some(page_end);
        }
        if page_end > self.padding.end && position >= step {
            let to = (page_end + step).min(limit);
            self.file_len = self.file_len.max(to);
            match elsewhere(|| file.allocate(position, to)) {
                Ok(()) => self.padding.grow(to),
                // The last room of a disk is for records. Whatever is wrong, the write hears of it.
                Err(_) => {
                    self.forget_zeros();
                    drop(elsewhere(|| file.set_len(position)));
                }
            }
        }
        self.padding.grow(page_end);
        Some(page_end)
    }

    /// To be called before the active segment's file is cut or removed. Nothing is zeroed from here on.
    pub(super) fn forget_zeros(&mut self) {
        self.stop_preparing();
        self.padding.end = 0;
    }
}

impl Log {
    /// Appends leave no zeros behind the batches. For a log that no log manager looks after: nobody would cut them off.
    pub fn never_pad(&mut self) {
        self.may_pad = false;
    }

    /// Cuts the zeros off unless some were added since the last call: they take room. Not durable, so `file_len` stays, and
    /// the file is cut once more when it is sealed.
    ///
    /// # Errors
    /// `Io`: they stay until the next call.
    pub(crate) fn cut_unused_padding(&mut self) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.padding.end > 0) else {
            return Ok(());
        };
        if std::mem::take(&mut stored.padding.is_in_use) {
            return Ok(());
        }
        stored.stop_preparing();
        let active = stored.active();
        active.file()?.set_len(active.size).map_err(|error| StorageError::io(&active.path(), error))?;
        stored.padding.end = 0;
        Ok(())
    }
}
