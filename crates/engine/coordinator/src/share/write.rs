//! WriteShareGroupState: the partition's leader persists the delivery state of records.

use std::cmp::Ordering;
use std::sync::Arc;

use model::{ApiError, ErrorCode, LeaderEpoch, Millis, Offset};
use timebase::Now;

use super::failed::FAILED_RANGES_MIN;
use super::share_shard::{FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, ShareShard};
use super::state::Update;
use super::{
    FAILED_RANGES_MAX, FailedJobs, ShareEffect, SharePartitionKey, ShareResponse, ShareState, WriteState,
    combine, records,
};
use crate::shard::{CoordinatorRecord, Effect, Ticket};

/// The ranges of failed jobs that a shard divides among those of its share partitions that have many.
const SHARD_RANGES_MAX: usize = 4 * FAILED_RANGES_MAX;

impl ShareShard {
    pub(super) fn write(
        &mut self,
        now: Now,
        ticket: Ticket,
        key: &SharePartitionKey,
        write: &WriteState,
    ) -> ShareEffect {
        if let Err(error) = self.check_write(key, write) {
            return Effect::Reply(ticket, ShareResponse::Done(Err(error)));
        }
        // Only a read changes the leader epoch.
        let leader_epoch = self.partitions[key].state.leader_epoch;
        let record = self.next_record(now.wall, key, write, leader_epoch);
        Self::write_one(record, ticket, ShareResponse::Done(Ok(())))
    }

    fn check_write(&self, key: &SharePartitionKey, write: &WriteState) -> Result<(), ApiError> {
        Self::check_not_negative(key.partition, "partition id")?;
        Self::check_not_negative(write.leader_epoch.0, "leader epoch")?;
        Self::check_not_negative(write.state_epoch, "state epoch")?;
        let Some(known) = self.partitions.get(key) else {
            let message = "Write operation on uninitialized share partition not allowed.";
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        };
        if known.leader_epoch_max > write.leader_epoch {
            return Err(ApiError::new(ErrorCode::FencedLeaderEpoch, FENCED_LEADER_EPOCH));
        }
        let is_overtaken = write.edits.as_ref().is_some_and(|edits| !known.state.failed_jobs.accepts(edits));
        if known.state_epoch_max > write.state_epoch || is_overtaken {
            return Err(ApiError::new(ErrorCode::FencedStateEpoch, FENCED_STATE_EPOCH));
        }
        self.check_exists(key)
    }

    /// Returns the record for a write to an existing share partition: an update, or a snapshot after many
    /// updates.
    pub(super) fn next_record(
        &self,
        now: Millis,
        key: &SharePartitionKey,
        write: &WriteState,
        leader_epoch: LeaderEpoch,
    ) -> CoordinatorRecord {
        let known = &self.partitions[key];
        let current = &known.state;
        let start_offset = write.start_offset.max(current.start_offset);
        let delivery_complete_count = match write.start_offset.cmp(&current.start_offset) {
            Ordering::Less => current.delivery_complete_count,
            Ordering::Equal => write.delivery_complete_count.max(current.delivery_complete_count),
            Ordering::Greater => write.delivery_complete_count,
        };
        let update = Update {
            snapshot_epoch: current.snapshot_epoch,
            leader_epoch,
            start_offset,
            delivery_complete_count,
            batches: combine(write.batches.iter().copied(), start_offset.unwrap_or(Offset::ZERO)),
            edits: write.edits.clone(),
        };
        let room = write.edits.as_ref().and_then(|_| self.exceeded_room(&current.failed_jobs));
        if known.updates < self.config.updates_per_snapshot && room.is_none() {
            return records::update_record(key, &update);
        }
        let snapshot_epoch = current.snapshot_epoch + 1;
        let mut state = ShareState { snapshot_epoch, created_at: now, written_at: now, ..current.clone() };
        state.apply(&update);
        if let Some(room) = room {
            // Leaves some room, so that few writes need a snapshot.
            Arc::make_mut(&mut state.failed_jobs).shrink_to(room - room / 8);
        }
        records::snapshot(key, &state)
    }

    /// Returns the number of ranges that the failed jobs may have, if they have more.
    fn exceeded_room(&self, jobs: &FailedJobs) -> Option<usize> {
        let is_large = |jobs: &FailedJobs| jobs.failed.len() > FAILED_RANGES_MIN;
        if !is_large(jobs) {
            return None;
        }
        let large = self.partitions.values().filter(|known| is_large(&known.state.failed_jobs)).count();
        let room = jobs.room(FAILED_RANGES_MAX.min(SHARD_RANGES_MAX / large.max(1)));
        (jobs.failed.len() > room).then_some(room)
    }
}
