//! Tells those who copy a log whether compaction has made their copy unusable. See `tombstones.rs`.

use model::Offset;
use timebase::Monotonic;

use crate::log_manager::{LogGone, ManagedLog};
use crate::tombstones::CopyPosition;

impl ManagedLog {
    /// Returns whether the copy may continue from its position. If not, it may have records whose tombstone or
    /// transaction marker is gone, and must start over. Call this before each read: the cleaner then keeps the
    /// tombstones ahead of the copy.
    ///
    /// # Errors
    /// The log was deleted.
    pub fn admit_copy(&self, copy: CopyPosition, now: Monotonic) -> Result<bool, LogGone> {
        let mut log = self.lock()?;
        // A tiered log is not compacted, and its copies start at its first local segment with the state from before it.
        if log.config().tiered.is_some() {
            return Ok(true);
        }
        let tombstones = log.tombstones(|| self.dir().cleaned_up_to(self.partition()));
        Ok(tombstones.is_none_or(|tombstones| tombstones.admit(copy, now)))
    }

    /// Returns the offset below which compaction may have removed records, here or in the log that this one was copied
    /// from.
    ///
    /// # Errors
    /// The log was deleted.
    pub fn compacted_below(&self) -> Result<Offset, LogGone> {
        let cleaned_up_to = self.dir().cleaned_up_to(self.partition());
        let mut log = self.lock()?;
        let removed_below = log.tombstones(|| cleaned_up_to).map(|it| it.removed_below());
        // A run of the cleaner writes its checkpoint last, so one that was interrupted has left no trace.
        Ok(cleaned_up_to.max(removed_below).max(log.compactable_end()).unwrap_or(Offset(0)))
    }
}
