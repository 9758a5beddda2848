//! Pads a busy log with zeros after its last batch, which makes appends cheaper.
//!
//! Copying is a small part of an append's cost. Most of it is per new page cache folio, whatever its size,
//! and per block that the file system must reserve. A write that ends at an arbitrary position creates
//! several small folios. Padded with zeros, it creates one large folio, which the following batches fill.
//! Blocks are also allocated megabytes at a time, without being written.
//!
//! ```text
//! │ large page          │ large page                   │
//! │ batches     │ the batch   │ end mark │ zeros, written│ zeros, allocated       │
//!                             ▲ size                                              ▲ end
//! ```

use std::ops::Range;

use log_config::LogConfig;
use model::{Millis, clamp};

use super::ActiveFile;
use crate::error::StorageError;
use crate::fs::serving::run_blocking;
use crate::fs::{File, ZEROS};
use crate::segment::{END_MARK, Segment};

/// A log is busy if it fills this many pages both between two syncs, each of which also writes the zeros, and
/// within a second. Below that rate, the savings are negligible.
const BUSY_PAGES_MIN: u64 = 16;
/// Number of large pages (4 MiB) allocated at a time, once a segment is at least that large.
const ALLOCATED_PAGES: u64 = 64;
/// The period over which the append rate is measured.
const PERIOD_MS: i64 = 1_000;

/// The padding after the active segment's batches, and the append rate that decides whether to add more.
#[derive(Debug, Default)]
pub(super) struct Padding {
    /// End position of the padding that must eventually be trimmed, or 0 if there is none.
    pub(super) end: u64,
    /// Padding was added since the last call to `cut_unused_padding`.
    is_in_use: bool,
    period: i64,
    /// Bytes appended in `period` and in the previous period.
    bytes: [u64; 2],
}

impl Padding {
    /// Records that padding was added up to `end`.
    fn grow(&mut self, end: u64) {
        (self.end, self.is_in_use) = (self.end.max(end), true);
    }

    /// Counts an append and returns the append rate in bytes per period.
    fn pace(&mut self, bytes: u64, now: Millis) -> u64 {
        let period = now.0 / PERIOD_MS;
        // Appenders read the clock at different times, so `now` may step backwards.
        match period - self.period {
            -1 | 0 => {}
            1 => (self.period, self.bytes) = (period, [0, self.bytes[0]]),
            _ => (self.period, self.bytes) = (period, [0, 0]),
        }
        self.bytes[0] += bytes;
        self.bytes[0].max(self.bytes[1])
    }
}

/// The inputs that decide an append's padding.
#[derive(Clone, Copy)]
pub(in crate::log) struct Load<'a> {
    pub(in crate::log) config: &'a LogConfig,
    pub(in crate::log) bytes_per_sync: u64,
    pub(in crate::log) now: Millis,
}

impl ActiveFile {
    /// Returns the padding to write after `bytes` of batches that are about to be appended to `file` at `position`.
    pub(super) fn pad(
        &mut self,
        file: &dyn File,
        position: u64,
        bytes: u64,
        load: Load<'_>,
    ) -> [&'static [u8]; 2] {
        let end = position + bytes;
        let zeros_to = file.large_page_bytes().and_then(|page| {
            let pace = self.padding.pace(bytes, load.now);
            if pace >= BUSY_PAGES_MIN * page / 2 {
                self.allocate_ahead(file, position..end + END_MARK.len() as u64, page, load.config);
            }
            let allowed = load.bytes_per_sync.min(pace) / BUSY_PAGES_MIN;
            let page = [page, page / 2].into_iter().find(|page| *page <= allowed)?;
            self.add_page(position, bytes, page, load.config)
        });
        let up_to = |all: &'static [u8], from: u64, to: u64| {
            &all[..usize::try_from(to.saturating_sub(from)).map_or(all.len(), |len| len.min(all.len()))]
        };
        let mark = up_to(&END_MARK, end, self.padding.end);
        [mark, up_to(&ZEROS.0, end + mark.len() as u64, zeros_to.unwrap_or(0))]
    }

    /// Allocates disk space if the page in which `written` ends lacks it. Even a log that is synced too often for padding gains:
    /// its syncs then change less of the file system's metadata.
    fn allocate_ahead(&mut self, file: &dyn File, written: Range<u64>, page: u64, config: &LogConfig) {
        let Range { start: position, end } = written;
        let limit = clamp::unsigned(config.segment_bytes);
        let page_end = end.next_multiple_of(page).min(limit);
        let step = ALLOCATED_PAGES * page;
        // A file sized by `preallocate` keeps its length, as in Apache Kafka.
        if page_end <= self.padding.end || position < step || end >= limit || config.file_bytes() > 0 {
            return;
        }
        let to = (page_end + step).min(limit);
        self.len = self.len.max(to);
        match run_blocking(|| file.allocate(position, to)) {
            Ok(()) => self.padding.grow(to),
            // Leave the last free space to records. If the disk has a problem, the write will report it.
            Err(_) => {
                self.forget_zeros();
                drop(run_blocking(|| file.set_len(position)));
            }
        }
    }

    /// If this append starts a new large page, returns the end of that page.
    fn add_page(&mut self, position: u64, bytes: u64, page: u64, config: &LogConfig) -> Option<u64> {
        let marked = position + END_MARK.len() as u64;
        let limit = clamp::unsigned(config.segment_bytes);
        if marked + bytes <= marked.next_multiple_of(page) || marked + bytes >= limit {
            return None;
        }
        let page_end = (marked + bytes).next_multiple_of(page).min(limit);
        if config.file_bytes() == 0 {
            self.padding.grow(page_end);
        }
        Some(page_end)
    }

    /// Forgets the padding. Call this before the active segment's file is truncated or removed.
    pub(in crate::log) fn forget_zeros(&mut self) {
        self.padding.end = 0;
    }

    /// Trims the padding to free its space, unless some was added since the last call. The truncation is not
    /// durable, so `len` is kept and the file is truncated again when it is sealed.
    ///
    /// # Errors
    /// `Io`. The padding stays until the next call.
    pub(in crate::log) fn cut_unused_padding(&mut self, segment: &Segment) -> Result<(), StorageError> {
        if self.padding.end == 0 || std::mem::take(&mut self.padding.is_in_use) {
            return Ok(());
        }
        segment.file()?.set_len(segment.size).map_err(|error| StorageError::io(&segment.path(), error))?;
        self.forget_zeros();
        Ok(())
    }

    #[cfg(test)]
    pub(in crate::log) fn assume_padding(&mut self, end: u64) {
        self.padding.end = end;
    }
}
