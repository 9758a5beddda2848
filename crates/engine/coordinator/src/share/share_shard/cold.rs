//! Bulk operations on share partitions: new snapshots for idle ones, so that the earlier log can be deleted,
//! and removal when their topic is deleted.

use std::collections::BTreeSet;

use model::Uuid;
use timebase::Now;

use super::ShareShard;
use crate::shard::{CoordinatorRecord, Effect, Ticket, Write};
use crate::share::{ShareEffect, ShareResponse, ShareState, records};

/// Records are appended together up to this size, so that no batch is too large for the log.
const WRITE_BYTES_MAX: usize = 256 * 1024;

impl ShareShard {
    pub(super) fn snapshot_cold(&mut self, now: Now) -> Vec<ShareEffect> {
        if now.monotonic < self.next_cold_check {
            return Vec::new();
        }
        self.next_cold_check = now.deadline_in(self.config.cold_snapshot_interval_ms);
        let is_cold = |state: &ShareState| state.created_at != state.written_at;
        if self.partitions.values().all(|known| is_cold(&known.state)) {
            return Vec::new();
        }
        // A snapshot stamped in the future is due as well: the wall clock was stepped back, and an early snapshot is harmless.
        let recent = 0..self.config.cold_snapshot_interval_ms;
        let due = self
            .partitions
            .iter()
            .filter(|(_, known)| !recent.contains(&(now.wall.0 - known.state.written_at.0)));
        let snapshots = due.map(|(key, known)| {
            let snapshot_epoch = known.state.snapshot_epoch + 1;
            records::snapshot(
                key,
                &ShareState { snapshot_epoch, written_at: now.wall, ..known.state.clone() },
            )
        });
        writes(snapshots.collect()).map(Effect::Write).collect()
    }

    pub(super) fn topics_deleted(&mut self, ticket: Ticket, topic_ids: &[Uuid]) -> Vec<ShareEffect> {
        let topic_ids: BTreeSet<&Uuid> = topic_ids.iter().collect();
        let gone = self.partitions.keys().filter(|key| topic_ids.contains(&key.topic_id));
        let mut writes: Vec<_> = writes(gone.map(records::tombstone).collect()).collect();
        let response = ShareResponse::Done(Ok(()));
        let Some(last) = writes.last_mut() else { return vec![Effect::ReplyWhenCommitted(ticket, response)] };
        last.replies.push((ticket, response));
        writes.into_iter().map(Effect::Write).collect()
    }

    /// Removes the state of topics that were purged while no shard was loaded. An unknown topic keeps its
    /// state, because restored metadata may be older than the topic.
    pub(super) fn forget_purged_topics(&self) -> Vec<ShareEffect> {
        let gone = self.partitions.keys().filter(|key| {
            self.host.partitions(&key.topic_id).is_none() && self.host.is_purged(&key.topic_id)
        });
        writes(gone.map(records::tombstone).collect()).map(Effect::Write).collect()
    }
}

fn writes(records: Vec<CoordinatorRecord>) -> impl Iterator<Item = Write<ShareResponse, ()>> {
    let mut writes: Vec<Vec<CoordinatorRecord>> = Vec::new();
    let mut size = 0;
    for record in records {
        let record_size = record.key.len() + record.value.as_ref().map_or(0, bytes::Bytes::len);
        size += record_size;
        match writes.last_mut() {
            Some(write) if size <= WRITE_BYTES_MAX => write.push(record),
            _ => {
                size = record_size;
                writes.push(vec![record]);
            }
        }
    }
    writes.into_iter().map(|records| Write { records, producer: None, replies: Vec::new(), tag: () })
}
