//! Loads a share partition's state and determines its start offset.

use std::sync::Arc;
use std::time::Duration;

use coordinator::share::WriteState;
use coordinator::share_partition::SharePartition;
use model::{ApiError, ErrorCode, LeaderEpoch, Offset};
use network::file_work;
use replication::{FetchIsolation, Partition, PartitionError};
use storage::fs::serving;
use tokio::time::Instant;

use super::writing::{Writes, as_told};
use super::{GroupPartition, Open, State};
use crate::broker::share_partitions::settings::OffsetReset;
use crate::broker::tiering::LookUpError;
use crate::clock;

/// Longest wait for written records to be flushed and committed.
const DISK_MAX: Duration = Duration::from_secs(1);

impl GroupPartition {
    pub(in crate::broker::share_partitions) async fn load(self: Arc<Self>) {
        let loaded = self.read_state().await;
        let (state_epoch, core, effects) = match loaded {
            Ok(loaded) => loaded,
            Err(error) => {
                let (group, partition) = (&*self.group.id, self.partition.id());
                tracing::warn!(group, %partition, %error, "failed to read share group state");
                // A client would take the coordinator's troubles for its end. Its next fetch tries again.
                let is_told = error.code != ErrorCode::CoordinatorNotAvailable;
                return self.close(is_told.then_some(error.code));
            }
        };
        let mut state = serving::lock(&self.state);
        if matches!(&*state, State::Loading) {
            let mut open =
                Box::new(Open { core, state_epoch, writes: Writes::default(), letters: 0, alarm: None });
            let now = Instant::now();
            // The settings may have changed while the state was read.
            open.core.configure(now, self.config());
            let (leader_since, saved) = self.host.retry_delays.load(now, &self.key);
            open.core.restore_delays(now, leader_since, &saved);
            self.carry_out(&mut open, effects, None);
            *state = State::Open(open);
        }
        drop(state);
        self.queue.wake_all();
    }

    async fn read_state(
        &self,
    ) -> Result<(i32, SharePartition, Vec<coordinator::share_partition::Effect>), ApiError> {
        let state = self.host.states.read(&self.key, self.leader_epoch).await.map_err(as_told)?;
        let start_offset = match state.start_offset {
            Some(start_offset) => start_offset,
            None => {
                let start_offset = self.first_offset(self.group.settings().reset).await?;
                // Persist the start offset, so that the next leader does not start later if nothing has been
                // acknowledged by then.
                let write = WriteState {
                    state_epoch: state.state_epoch,
                    leader_epoch: self.leader_epoch,
                    start_offset: Some(start_offset),
                    delivery_complete_count: 0,
                    batches: Vec::new(),
                };
                self.host.states.write(&self.key, &write).await.map_err(as_told)?;
                start_offset
            }
        };
        let (core, effects) = SharePartition::load(self.config(), start_offset, &state.batches);
        Ok((state.state_epoch, core, effects))
    }

    async fn first_offset(&self, reset: OffsetReset) -> Result<Offset, ApiError> {
        // Include records that were acknowledged with `acks=1` but may not be on disk yet.
        if let Some(end) = self.partition.commit_written() {
            drop(self.partition.wait_for_high_watermark(end, Instant::now() + DISK_MAX).await);
        }
        if let (OffsetReset::ByDuration { ms }, Some(tiering)) = (reset, &self.host.tiering) {
            // The first matching record may exist only in remote storage.
            let (isolation, epoch) = (FetchIsolation::HighWatermark, LeaderEpoch::NONE);
            let timestamp = timestamp_before(ms);
            match tiering.find_by_timestamp(&self.partition, timestamp, isolation, epoch).await {
                Ok(Some(found)) => return Ok(found.offset),
                // A matching record may have been appended since.
                Ok(None) => {}
                Err(LookUpError::Partition(error)) => return Err(error.error_code().into()),
                // The next fetch tries again.
                Err(LookUpError::Remote(error)) => {
                    return Err(ApiError::new(ErrorCode::CoordinatorNotAvailable, error.to_string()));
                }
            }
        }
        let partition = Arc::clone(&self.partition);
        let found = file_work::run(move || find(&partition, reset)).await;
        found.map_err(|error| error.error_code().into())
    }
}

fn timestamp_before(ms: i64) -> i64 {
    clock::now().0.saturating_sub(ms).max(0)
}

fn find(partition: &Partition, reset: OffsetReset) -> Result<Offset, PartitionError> {
    const ISOLATION: FetchIsolation = FetchIsolation::HighWatermark;
    let now = clock::now();
    let offsets = partition.offsets(LeaderEpoch::NONE, now)?;
    let end = offsets.known_upper_bound(ISOLATION)?;
    let ms = match reset {
        OffsetReset::Earliest => return Ok(offsets.log_start_offset),
        OffsetReset::Latest => return Ok(end),
        OffsetReset::ByDuration { ms } => ms,
    };
    let timestamp = timestamp_before(ms);
    let find = |log: &mut storage::log::Log, end| log.offset_for_timestamp(timestamp, end);
    let found = partition.find_offset(find, ISOLATION, LeaderEpoch::NONE, now)?;
    Ok(found.map_or(end, |found| found.offset))
}
