//! Finds the leader epochs of remote-only records, which a power cut can take from a replica's checkpoint.

use std::ops::Range;

use model::Offset;
use remote_store::{RemoteError, SegmentState};
use replication::Partition;
use storage::epoch_cache::EpochStart;

use crate::{Tiering, id_of, key_of};

impl Tiering {
    /// Returns the epochs that were copied with the segment before `first`, the first known epoch. `offsets` are those of the
    /// remote-only records.
    pub(crate) async fn earlier_epochs(
        &self,
        partition: &Partition,
        offsets: Range<Offset>,
        first: Option<EpochStart>,
    ) -> Result<Option<Vec<EpochStart>>, RemoteError> {
        // The known epochs may start inside the remote range, if a crash brought back deleted records but not
        // their epochs.
        let known_from = first.map_or(offsets.end, |it| it.start_offset.min(offsets.end));
        let before = Offset(known_from.0 - 1);
        let mut copies = self.remote_state.with(key_of(partition), |remote_state| remote_state.segments());
        copies.retain(|it| {
            it.state == SegmentState::CopyFinished
                && (it.start_offset..=it.last_offset).contains(&before)
                && it.leader_epochs.first().map(|first| first.epoch) <= first.map(|first| first.epoch)
        });
        let Some(copy) = copies.iter().max_by_key(|it| it.leader_epochs.first().map(|first| first.epoch))
        else {
            return Ok(None);
        };
        let mut state = self.store.log_state(&id_of(partition), copy).await?;
        // The copy may date from a time when the log start offset was higher: see `leading/epochs.rs`.
        if let Some(first) = state.leader_epochs.first_mut() {
            first.start_offset = first.start_offset.min(offsets.start);
        }
        Ok(Some(state.leader_epochs))
    }
}
