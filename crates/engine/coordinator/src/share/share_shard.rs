//! Holds the share partitions of one partition of `__share_group_state` and routes requests to them.

mod cold;

use std::collections::BTreeMap;
use std::fmt;

use model::{ApiError, ErrorCode, LeaderEpoch, Offset};
use timebase::{Monotonic, Now};

use super::records::{self, ShareRecord};
use super::{
    ShareConfig, ShareEffect, ShareHost, SharePartitionKey, ShareRequest, ShareResponse, ShareState,
};
use crate::shard::{CoordinatorRecord, Effect, Replay, ReplayContent, Shard, Ticket, Write};

pub(super) const FENCED_LEADER_EPOCH: &str =
    "The leader epoch in the request is older than the epoch on the broker.";
pub(super) const FENCED_STATE_EPOCH: &str =
    "The coordinator rejected the request because the state epoch did not match.";

/// The share partitions of one partition of `__share_group_state`.
pub struct ShareShard {
    pub(super) config: ShareConfig,
    host: Box<dyn ShareHost>,
    pub(super) partitions: BTreeMap<SharePartitionKey, PartitionEntry>,
    /// Log offset of the latest snapshot or tombstone.
    newest_snapshot_at: Offset,
    next_cold_check: Monotonic,
}

/// A share partition that is initialised.
#[derive(Debug)]
pub(super) struct PartitionEntry {
    pub(super) state: ShareState,
    /// The highest epochs seen. A request with a lower one is fenced.
    pub(super) leader_epoch_max: LeaderEpoch,
    pub(super) state_epoch_max: i32,
    /// Number of updates since the latest snapshot.
    pub(super) updates: u32,
    snapshot_at: Offset,
}

impl ShareShard {
    #[must_use]
    pub fn new(config: ShareConfig, host: Box<dyn ShareHost>) -> Self {
        Self {
            config,
            host,
            partitions: BTreeMap::new(),
            newest_snapshot_at: Offset::ZERO,
            next_cold_check: Monotonic(0),
        }
    }

    pub(super) fn check_not_negative(number: i32, name: &str) -> Result<(), ApiError> {
        let message = || format!("The {name} cannot be a negative number.");
        if number < 0 { Err(ApiError::new(ErrorCode::InvalidRequest, message())) } else { Ok(()) }
    }

    pub(super) fn check_exists(&self, key: &SharePartitionKey) -> Result<(), ApiError> {
        if self.host.partitions(&key.topic_id).is_some_and(|partitions| key.partition < partitions) {
            return Ok(());
        }
        let message = "This server does not host this topic-partition.";
        Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message))
    }

    pub(super) fn write_one(
        record: CoordinatorRecord,
        ticket: Ticket,
        response: ShareResponse,
    ) -> ShareEffect {
        let replies = vec![(ticket, response)];
        Effect::Write(Write { records: vec![record], producer: None, replies, tag: () })
    }

    /// Returns the offset before which the log is no longer needed: the oldest of the share partitions'
    /// latest snapshots.
    fn redundant_offset(&self) -> Option<Offset> {
        let snapshots = self.partitions.values().map(|known| known.snapshot_at);
        Some(snapshots.min().unwrap_or(self.newest_snapshot_at)).filter(|offset| *offset > Offset::ZERO)
    }

    fn replay_snapshot(&mut self, offset: Offset, key: SharePartitionKey, state: Option<ShareState>) {
        self.newest_snapshot_at = offset;
        let before = self.partitions.remove(&key);
        let Some(state) = state else { return };
        let known = PartitionEntry {
            leader_epoch_max: before
                .as_ref()
                .map_or(state.leader_epoch, |b| b.leader_epoch_max.max(state.leader_epoch)),
            state_epoch_max: before
                .as_ref()
                .map_or(state.state_epoch, |b| b.state_epoch_max.max(state.state_epoch)),
            updates: 0,
            snapshot_at: offset,
            state,
        };
        self.partitions.insert(key, known);
    }

    /// Asserts the invariants that hold between calls.
    ///
    /// # Panics
    /// If an invariant is violated.
    pub fn check(&self) {
        for (key, known) in &self.partitions {
            let batches = &known.state.batches;
            assert!(batches.iter().all(|batch| batch.first_offset <= batch.last_offset), "{key:?} {known:?}");
            assert!(
                batches.windows(2).all(|pair| pair[0].last_offset < pair[1].first_offset),
                "{key:?} {known:?}"
            );
            let first = batches.first().map(|batch| Some(batch.first_offset));
            assert!(first.is_none_or(|first| first >= known.state.start_offset), "{key:?} {known:?}");
            assert!(known.snapshot_at <= self.newest_snapshot_at, "{key:?} {known:?}");
        }
    }
}

impl Shard for ShareShard {
    type Request = ShareRequest;
    type Response = ShareResponse;
    type Tag = ();

    fn handle(&mut self, now: Now, ticket: Ticket, request: ShareRequest) -> Vec<ShareEffect> {
        let effect = match request {
            ShareRequest::Initialize { key, state_epoch, start_offset } => {
                self.initialize(now, ticket, &key, state_epoch, start_offset)
            }
            ShareRequest::Read { key, leader_epoch, load_id } => {
                self.read(now, ticket, &key, leader_epoch, load_id)
            }
            ShareRequest::Write { key, write } => self.write(now, ticket, &key, &write),
            ShareRequest::Delete { key } => self.delete(ticket, &key),
            ShareRequest::ReadSummary { key } => {
                Effect::ReplyWhenCommitted(ticket, ShareResponse::ReadSummary(self.read_summary(&key)))
            }
            ShareRequest::ReadProgress { key } => {
                Effect::ReplyWhenCommitted(ticket, ShareResponse::ReadSummary(self.read_progress(&key)))
            }
            ShareRequest::ReadFailed { key } => Effect::ReplyWhenCommitted(ticket, self.read_failed(&key)),
            ShareRequest::ListFailed => Effect::ReplyWhenCommitted(ticket, self.list_failed()),
            ShareRequest::TopicsDeleted(topic_ids) => return self.topics_deleted(ticket, &topic_ids),
            ShareRequest::RedundantOffset => {
                Effect::ReplyWhenCommitted(ticket, ShareResponse::RedundantOffset(self.redundant_offset()))
            }
        };
        vec![effect]
    }

    fn replay(&mut self, _now: Now, record: Replay<'_>) {
        let ReplayContent::Record { key, value } = record.content else { return };
        match records::decode(key, value) {
            Some(ShareRecord::Snapshot(key, state)) => self.replay_snapshot(record.offset, key, state),
            // Skip an update without a snapshot: the share partition was removed, and the log starts after
            // its snapshot.
            Some(ShareRecord::Update(key, update)) => {
                let Some(known) = self.partitions.get_mut(&key) else { return };
                known.state.apply(&update);
                known.leader_epoch_max = known.leader_epoch_max.max(update.leader_epoch);
                known.updates += 1;
            }
            None => {}
        }
    }

    fn loaded(&mut self, now: Now) -> Vec<ShareEffect> {
        self.next_cold_check = now.deadline_in(self.config.cold_snapshot_interval_ms);
        self.forget_purged_topics()
    }

    fn expire(&mut self, now: Now) -> Vec<ShareEffect> {
        self.snapshot_cold(now)
    }

    fn next_deadline(&self) -> Option<Monotonic> {
        (!self.partitions.is_empty()).then_some(self.next_cold_check)
    }

    /// Nothing changes before its record is in the log.
    fn write_failed(&mut self, _now: Now, (): ()) -> Vec<ShareEffect> {
        Vec::new()
    }
}

impl fmt::Debug for ShareShard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShareShard").field("partitions", &self.partitions.len()).finish_non_exhaustive()
    }
}
