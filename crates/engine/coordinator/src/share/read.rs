//! ReadShareGroupState, with which a new leader of the partition takes over, and ReadShareGroupStateSummary.

use std::sync::Arc;

use model::{ApiError, ErrorCode, LeaderEpoch};
use timebase::Now;

use super::share_shard::{FENCED_LEADER_EPOCH, ShareShard};
use super::{Edits, ShareEffect, SharePartitionKey, ShareResponse, StateSummary, WriteState};
use crate::shard::{Effect, Ticket};

impl ShareShard {
    /// Reads the state. A read with a new leader epoch fences the earlier leaders.
    pub(super) fn read(
        &mut self,
        now: Now,
        ticket: Ticket,
        key: &SharePartitionKey,
        leader_epoch: LeaderEpoch,
        load_id: Option<u64>,
    ) -> ShareEffect {
        let known = match self.check_read(key, leader_epoch) {
            Ok(()) => &self.partitions[key],
            Err(error) => return Effect::Reply(ticket, ShareResponse::Read(Err(error))),
        };
        let mut state = known.state.clone();
        let new_load_id = load_id.filter(|id| *id != state.failed_jobs.load_id);
        let edits = new_load_id.map(|load_id| Edits { load_id, sequence: 0, at: now.wall, list: Vec::new() });
        if let Some(edits) = &edits {
            Arc::make_mut(&mut state.failed_jobs).apply(edits);
        } else if load_id.is_none() {
            state.failed_jobs = Arc::default();
        }
        let response = ShareResponse::Read(Ok(state));
        if known.leader_epoch_max == leader_epoch && edits.is_none() {
            return Effect::ReplyWhenCommitted(ticket, response);
        }
        let write = WriteState {
            state_epoch: known.state.state_epoch,
            leader_epoch,
            start_offset: known.state.start_offset,
            delivery_complete_count: known.state.delivery_complete_count,
            batches: Vec::new(),
            edits,
        };
        let record = self.next_record(now.wall, key, &write, leader_epoch);
        Self::write_one(record, ticket, response)
    }

    fn check_read(&self, key: &SharePartitionKey, leader_epoch: LeaderEpoch) -> Result<(), ApiError> {
        Self::check_not_negative(key.partition, "partition id")?;
        Self::check_not_negative(leader_epoch.0, "leader epoch")?;
        let Some(known) = self.partitions.get(key) else {
            let message = "Read operation on uninitialized share partition not allowed.";
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        };
        if known.leader_epoch_max > leader_epoch {
            return Err(ApiError::new(ErrorCode::FencedLeaderEpoch, FENCED_LEADER_EPOCH));
        }
        self.check_exists(key)
    }

    pub(super) fn read_summary(&self, key: &SharePartitionKey) -> Result<StateSummary, ApiError> {
        Self::check_not_negative(key.partition, "partition id")?;
        self.check_exists(key)?;
        let uninitialized = StateSummary {
            state_epoch: 0,
            leader_epoch: LeaderEpoch(0),
            start_offset: None,
            delivery_complete_count: -1,
            progress: None,
        };
        Ok(self.partitions.get(key).map_or(uninitialized, |known| StateSummary {
            state_epoch: known.state.state_epoch,
            leader_epoch: known.state.leader_epoch,
            start_offset: known.state.start_offset,
            delivery_complete_count: known.state.delivery_complete_count,
            progress: None,
        }))
    }

    pub(super) fn read_progress(&self, key: &SharePartitionKey) -> Result<StateSummary, ApiError> {
        let progress = self.partitions.get(key).map(|known| known.state.progress());
        Ok(StateSummary { progress, ..self.read_summary(key)? })
    }

    pub(super) fn read_failed(&self, key: &SharePartitionKey) -> ShareResponse {
        ShareResponse::ReadFailed(
            self.partitions.get(key).map_or_default(|known| Arc::clone(&known.state.failed_jobs)),
        )
    }

    pub(super) fn list_failed(&self) -> ShareResponse {
        let listed = self.partitions.iter().filter(|(_, known)| !known.state.failed_jobs.is_empty());
        ShareResponse::ListFailed(
            listed.map(|(key, known)| (key.clone(), Arc::clone(&known.state.failed_jobs))).collect(),
        )
    }
}
