//! Appends batches from another cluster with their original offsets (`ottla import`).

use model::{Millis, Offset};
use storage::log::{AppendInfo, CopiedBatches};
use storage::log_manager::LogListener as _;

use super::{Partition, PartitionError};

impl Partition {
    /// Appends copied batches on the leader; the caller will wait for their commit. Without a batch, the only
    /// effect is that an empty log adopts the source's log start offset.
    ///
    /// # Errors
    /// This broker is not the leader, too few replicas are in sync, these offsets are taken, or the disk
    /// fails.
    pub fn append_copies(&self, copies: &CopiedBatches, now: Millis) -> Result<AppendInfo, PartitionError> {
        let appended = self.append_with(copies.bytes(), true, now, |log, leader_epoch| {
            Ok((log.append_copies(copies, leader_epoch, now)?, copies.size_bytes() as u64))
        });
        let (info, _) = appended?;
        if copies.is_empty() {
            // A log that was restarted at a higher offset has nothing to fsync before its start.
            self.flushed(Offset(info.last_offset.0 + 1));
        }
        Ok(info)
    }
}
