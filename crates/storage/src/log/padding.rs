//! Zeros behind the batches of a busy log, which make its appends cheaper.
//!
//! Little of what an append costs is the copy. Most is for each new piece of the page cache, whatever its size, and for each block that the
//! file system has to reserve. A write that ends anywhere makes several small pieces; with zeros behind it one large one, which the next
//! batches fill. And blocks are allocated megabytes at a time, without being written.
//!
//! ```text
//! │ large page          │ large page          │
//! │ batches     │ the batch   │ zeros, written│ zeros, allocated       │
//!                             ▲ size                                   ▲ file_len
//! ```

use super::stored::Stored;
use super::{Log, LogConfig, StorageError};
use crate::fs::serving::elsewhere;
use crate::fs::{File, ZEROS};

/// A sync writes the zeros too, and the next one that place again: so many pages lie between two syncs at least.
const PAGES_PER_SYNC_MIN: u64 = 16;
/// Large pages that are allocated at a time, for a segment that has as many already: 4 MiB.
const ALLOCATED_PAGES: u64 = 64;

impl Stored {
    /// `bytes` of batches are about to be appended to `file`, that of the active segment. Gives what is to be written behind them.
    pub(super) fn pad(&mut self, file: &dyn File, bytes: u64, config: &LogConfig) -> &'static [u8] {
        let Some(best) = file.large_page_bytes() else { return &[] };
        let allowed = self.unflushed_bytes.max(self.last_flush_bytes) / PAGES_PER_SYNC_MIN;
        let Some(page) = [best, best / 2].into_iter().find(|page| *page <= allowed) else { return &[] };
        let (position, limit) = (self.active().size, u64::try_from(config.segment_bytes).unwrap_or(0));
        let end = position + bytes;
        if end <= position.next_multiple_of(page) || end >= limit {
            return &[];
        }
        // What `preallocate` has made stays.
        self.is_padded = config.file_bytes() == 0;
        let (padded_to, step) = (end.next_multiple_of(page).min(limit), ALLOCATED_PAGES * best);
        if padded_to > self.file_len && position >= step {
            self.file_len = (padded_to + step).min(limit);
            // The last room of a disk is for records. Whatever is wrong, the write hears of it.
            drop(elsewhere(|| file.allocate(position, self.file_len).or_else(|_| file.set_len(position))));
        }
        usize::try_from(padded_to - end).ok().and_then(|len| ZEROS.0.get(..len)).unwrap_or_default()
    }
}

impl Log {
    /// Appends leave no zeros behind the batches. For a log that no log manager looks after: nobody would cut them off.
    pub fn never_pad(&mut self) {
        self.may_pad = false;
    }

    /// Cuts the zeros off a log that has become idle: they take room, and `kafka-dump-log.sh` complains of them. Not durable, so `file_len` stays, and
    /// the file is cut once more when it is sealed.
    ///
    /// # Errors
    /// `Io`: they stay.
    pub(crate) fn cut_padding(&mut self) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.is_padded) else { return Ok(()) };
        (stored.is_padded, stored.last_flush_bytes) = (false, 0);
        let active = stored.active();
        active.file()?.set_len(active.size).map_err(|error| StorageError::io(&active.path(), error))
    }
}
