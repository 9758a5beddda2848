//! Keeps consumers from seeing a partition's end move backwards.
//!
//! A leader that has just been elected or restarted may have 72 records, and a high watermark of 27 until they are synced and replicated
//! again. A client that reads to the end would stop at 27. So a response that reaches offset 27 waits for the end, whatever `max.wait.ms`
//! says. If that takes long, the consumer gets NOT_LEADER_OR_FOLLOWER, as it did while the partition had no leader.

use std::time::Duration;

use model::{ErrorCode, Offset};
use replication::FetchIsolation;
use tokio::time::Instant;

use super::read::ReadOutcome;

/// Limit on the wait. It counts from the election, so that a consumer's other partitions are delayed only once.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// One request's wait for the ends of its partitions.
#[derive(Default)]
pub(super) struct EndWait {
    /// Set once, so that further elections cannot prolong the wait.
    deadline: Option<Instant>,
    /// The last scan has found a partition to wait for.
    pub(super) is_pending: bool,
}

impl EndWait {
    /// Returns the time until which the response must be held back.
    pub(super) fn until(&self) -> Option<Instant> {
        self.deadline.filter(|_| self.is_pending)
    }

    /// Returns what a consumer at `offset` may be told, or `None` if the partition must be checked again.
    pub(super) fn filter(
        &mut self,
        found: ReadOutcome,
        offset: Offset,
        isolation: FetchIsolation,
    ) -> Option<ReadOutcome> {
        let ReadOutcome::Read(read) = &found else { return Some(found) };
        let Some(unknown_for) = read.end_unknown_for else { return Some(found) };
        let end = if isolation == FetchIsolation::TxnCommitted {
            read.last_stable_offset
        } else {
            read.high_watermark
        };
        if offset.0.saturating_add_unsigned(read.offset_count) < end.0 {
            return Some(found);
        }
        let now = Instant::now();
        let waits = WAIT_MAX
            .checked_sub(unknown_for)
            .is_some_and(|left| now < *self.deadline.get_or_insert(now + left));
        self.is_pending |= waits;
        (!waits).then(|| ReadOutcome::failed(ErrorCode::NotLeaderOrFollower))
    }
}
