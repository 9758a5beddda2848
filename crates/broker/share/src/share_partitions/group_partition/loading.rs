//! Loads a share partition's state and determines its start offset.

use std::sync::Arc;
use std::time::Duration;

use coordinator::share::{DeliveryState, WriteState};
use coordinator::share_partition::{Effect, SharePartition};
use model::{ApiError, ErrorCode, LeaderEpoch, Offset};
use network::file_work;
use node::clock;
use node::reader::LookupError;
use replication::{FetchIsolation, Partition, PartitionError};
use storage::fs::serving;
use tokio::time::Instant;

use super::writing::{Writes, to_member_error};
use super::{GroupPartition, Open, State, retriable};
use crate::share_partitions::accounts::Entries;
use crate::share_partitions::settings::OffsetReset;

/// Longest wait for written records to be flushed and committed.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

impl GroupPartition {
    pub(in crate::share_partitions) async fn load(self: Arc<Self>) {
        let (mut open, effects) = match self.read_state().await {
            Ok(loaded) => loaded,
            Err(error) => {
                let (group, partition) = (&*self.group.id, self.partition.id());
                tracing::warn!(group, %partition, %error, "failed to read share group state");
                // A client would take the coordinator's troubles for its end. Its next fetch tries again.
                let is_reported = error.code != ErrorCode::CoordinatorNotAvailable;
                return self.close(is_reported.then_some(error.code));
            }
        };
        let mut state = serving::lock(&self.state);
        if matches!(&*state, State::Loading) {
            let now = Instant::now();
            // The settings may have changed while the state was read.
            open.core.configure(now, self.config());
            let (leader_since, saved) = self.host.retry_delays.load(now, &self.key);
            open.core.restore_delays(now, leader_since, &saved);
            self.apply_effects(&mut open, effects, None);
            *state = State::Open(open);
        }
        drop(state);
        self.loaded.notify_waiters();
        self.queue.wake_all();
    }

    /// Waits until the state is loaded.
    ///
    /// # Errors
    /// The share partition is closed. The error is retriable.
    pub(crate) async fn until_loaded(&self) -> Result<(), ErrorCode> {
        loop {
            let loaded = self.loaded.notified();
            match &*serving::lock(&self.state) {
                State::Loading => {}
                State::Open(_) => return Ok(()),
                State::Closed(member_error) => return Err(retriable(*member_error)),
            }
            loaded.await;
        }
    }

    /// Closes the share partition if the stored state is no longer the one that it has loaded.
    pub(crate) async fn close_if_replaced(&self) {
        let state_epoch = match &*serving::lock(&self.state) {
            State::Open(open) => open.state_epoch,
            _ => return,
        };
        let Ok(stored) = self.host.states.read_summary_once(&self.key).await else { return };
        let is_loaded_again = stored.progress.is_some_and(|progress| progress.load_id != self.load_id);
        if stored.state_epoch != state_epoch || stored.start_offset.is_none() || is_loaded_again {
            self.close(Some(ErrorCode::NotLeaderOrFollower));
        }
    }

    async fn read_state(&self) -> Result<(Box<Open>, Vec<Effect>), ApiError> {
        let state = self
            .host
            .states
            .read(&self.key, self.leader_epoch, self.load_id)
            .await
            .map_err(to_member_error)?;
        let start_offset = match state.start_offset {
            Some(start_offset) => start_offset,
            None => {
                // The account may be that of a deleted group with the same name.
                *self.account.entries.lock() = Entries::default();
                let start_offset = self.first_offset(self.group.settings().reset).await?;
                // Persist the start offset, so that the next leader does not start later if nothing has been
                // acknowledged by then.
                let write = WriteState {
                    state_epoch: state.state_epoch,
                    leader_epoch: self.leader_epoch,
                    start_offset: Some(start_offset),
                    delivery_complete_count: 0,
                    batches: Vec::new(),
                    edits: None,
                };
                self.host.states.write(&self.key, &write).await.map_err(to_member_error)?;
                start_offset
            }
        };
        let jobs = &state.failed_jobs;
        let (mut core, effects) = SharePartition::load(self.config(), start_offset, &state.batches);
        core.restore_redriven(&jobs.redriven);
        let letters = state.batches.iter().filter(|batch| batch.state == DeliveryState::Archiving);
        let unlisted =
            letters.filter(|batch| jobs.failed.count(batch.first_offset.0..batch.last_offset.0 + 1) == 0);
        let open = Open {
            core,
            state_epoch: state.state_epoch,
            previous_load_id: (jobs.load_id == self.load_id).then_some(jobs.previous_load_id),
            unlisted_letters: unlisted.map(|batch| batch.first_offset).collect(),
            writes: Writes::default(),
            letters: 0,
            timer: None,
        };
        Ok((Box::new(open), effects))
    }

    async fn first_offset(&self, reset: OffsetReset) -> Result<Offset, ApiError> {
        // Include records that were acknowledged with `acks=1` but may not be on disk yet.
        if let Some(end) = self.partition.commit_written() {
            drop(self.partition.wait_for_high_watermark(end, Instant::now() + FLUSH_TIMEOUT).await);
        }
        // Read the end first: a record that is appended during the search must not be skipped.
        let partition = Arc::clone(&self.partition);
        let bounds = file_work::run(move || bounds(&partition)).await;
        let (start, end) = bounds.map_err(|error| ApiError::from(error.error_code()))?;
        let timestamp = match reset {
            OffsetReset::Earliest => return Ok(start),
            OffsetReset::Latest => return Ok(end),
            OffsetReset::ByDuration { ms } => clock::now().0.saturating_sub(ms).max(0),
        };
        let (isolation, epoch) = (FetchIsolation::HighWatermark, LeaderEpoch::NONE);
        match self.host.reader.find_by_timestamp(&self.partition, timestamp, isolation, epoch).await {
            Ok(found) => Ok(found.map_or(end, |found| found.offset)),
            Err(LookupError::Partition(error)) => Err(error.error_code().into()),
            // The next fetch tries again.
            Err(LookupError::Remote(reason)) => {
                Err(ApiError::new(ErrorCode::CoordinatorNotAvailable, reason))
            }
        }
    }
}

/// Returns the partition's log start offset and high watermark.
fn bounds(partition: &Partition) -> Result<(Offset, Offset), PartitionError> {
    let offsets = partition.offsets(LeaderEpoch::NONE, clock::now())?;
    Ok((offsets.log_start_offset, offsets.known_upper_bound(FetchIsolation::HighWatermark)?))
}
