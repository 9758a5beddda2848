//! Makes retention and compaction wait for a reader that the configuration names.

use model::{Millis, Offset};

use super::Log;

/// A disk is nearly full when less than this part of it is free.
const FREE_DIVISOR: u64 = 20;

impl Log {
    /// Returns the offset before which records may be deleted or compacted now, if that is `wanted` for all other purposes.
    ///
    /// The wait starts when a deletion first passes the reader, and ends when the reader has passed that deletion. After
    /// [`Hold::ms`](super::Hold::ms), or on a nearly full disk, the reader is ignored. A restart begins the wait again.
    pub fn releasable(&mut self, wanted: Offset, now: Millis) -> Offset {
        let Some(hold) = &self.config.hold else {
            self.held = None;
            return wanted;
        };
        let needed = usize::try_from(self.partition.partition).ok().and_then(|index| hold.offsets.get(index));
        let needed = Offset(needed.copied().unwrap_or(0).max(0));
        self.held.take_if(|(offset, _)| *offset <= needed);
        if wanted <= needed {
            return wanted;
        }
        let (_, since) = *self.held.get_or_insert((wanted, now));
        if now.0.saturating_sub(since.0) >= hold.ms || self.is_disk_nearly_full() { wanted } else { needed }
    }

    pub(super) fn is_disk_nearly_full(&self) -> bool {
        let space = platform::file_system::space(&self.location.dir);
        self.location.fs.check_accepts_records().is_err()
            || space.is_ok_and(|space| space.available_bytes < space.total_bytes / FREE_DIVISOR)
    }
}
