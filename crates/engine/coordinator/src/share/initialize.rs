//! InitializeShareGroupState and DeleteShareGroupState, with which the group coordinator sets a share
//! partition's start offset or deletes its state.

use std::sync::Arc;

use model::{ApiError, ErrorCode, LeaderEpoch, Offset};
use timebase::Now;

use super::share_shard::{FENCED_STATE_EPOCH, ShareShard};
use super::{ShareEffect, SharePartitionKey, ShareResponse, ShareState, records};
use crate::shard::{Effect, Ticket};

impl ShareShard {
    pub(super) fn initialize(
        &mut self,
        now: Now,
        ticket: Ticket,
        key: &SharePartitionKey,
        state_epoch: i32,
        start_offset: Option<Offset>,
    ) -> ShareEffect {
        if let Err(error) = self.check_initialize(key, state_epoch) {
            return Effect::Reply(ticket, ShareResponse::Done(Err(error)));
        }
        // A late duplicate would erase the members' progress, and the leader could then skip to the log's end
        // (KAFKA-21516). An explicit offset still applies, because release 0.5 alters offsets within one epoch.
        let is_repeated =
            self.partitions.get(key).is_some_and(|known| known.state.state_epoch == state_epoch);
        if is_repeated && start_offset.is_none() {
            return Effect::ReplyWhenCommitted(ticket, ShareResponse::Done(Ok(())));
        }
        let seek = self.partitions.get(key).zip(start_offset);
        let failed_jobs = seek.map_or_default(|(known, offset)| known.state.failed_jobs.after_seek(offset.0));
        let state = ShareState {
            snapshot_epoch: self.partitions.get(key).map_or(0, |known| known.state.snapshot_epoch + 1),
            state_epoch,
            leader_epoch: LeaderEpoch(0),
            start_offset,
            delivery_complete_count: if start_offset.is_some() { 0 } else { -1 },
            batches: Vec::new(),
            failed_jobs: Arc::new(failed_jobs),
            created_at: now.wall,
            written_at: now.wall,
        };
        Self::write_one(records::snapshot(key, &state), ticket, ShareResponse::Done(Ok(())))
    }

    fn check_initialize(&self, key: &SharePartitionKey, state_epoch: i32) -> Result<(), ApiError> {
        Self::check_not_negative(key.partition, "partition id")?;
        Self::check_not_negative(state_epoch, "state epoch")?;
        if self.partitions.get(key).is_some_and(|known| known.state_epoch_max > state_epoch) {
            return Err(ApiError::new(ErrorCode::FencedStateEpoch, FENCED_STATE_EPOCH));
        }
        self.check_exists(key)
    }

    pub(super) fn delete(&mut self, ticket: Ticket, key: &SharePartitionKey) -> ShareEffect {
        // A state can be deleted even if its topic is unknown. Nothing else would remove it.
        if !self.partitions.contains_key(key) {
            let checked =
                Self::check_not_negative(key.partition, "partition id").and_then(|()| self.check_exists(key));
            return Effect::ReplyWhenCommitted(ticket, ShareResponse::Done(checked));
        }
        Self::write_one(records::tombstone(key), ticket, ShareResponse::Done(Ok(())))
    }
}
