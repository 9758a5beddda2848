//! Looks up records by time, without holding a lock while their batches are read.

use std::task::Poll;

use model::{LeaderEpoch, Millis};
use storage::log::{TimeLookup, TimestampOffset};

use super::{FetchIsolation, Partition, PartitionError};

impl Partition {
    /// Runs `lookup`, limited to the records that `isolation` makes visible. Blocks on disk I/O.
    ///
    /// # Errors
    /// Same as [`Self::read`]. `EndUnknown` if nothing was found, but a match may lie past the high watermark
    /// known to this new leader.
    pub fn find_offset(
        &self,
        lookup: &mut TimeLookup,
        isolation: FetchIsolation,
        current_leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<Option<TimestampOffset>, PartitionError> {
        loop {
            let (step, offsets) = self.with_log(current_leader_epoch, now, |log, offsets| {
                Ok((lookup.step(log, offsets.upper_bound(isolation))?, offsets))
            })?;
            match step {
                Poll::Pending => lookup.search(),
                Poll::Ready(None) => return offsets.known_upper_bound(isolation).map(|_| None),
                Poll::Ready(found) => return Ok(found),
            }
        }
    }
}
