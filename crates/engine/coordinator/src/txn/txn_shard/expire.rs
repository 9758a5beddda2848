//! Expiry of timed-out transactions and unused transactional ids.
//!
//! Both are checked at intervals, as in Kafka. No timer runs while nothing can expire.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use model::Millis;
use timebase::{ClockSteps, Monotonic, Now};

use super::{TxnShard, TxnTag};
use crate::events;
use crate::shard::{Effect, Write};
use crate::txn::transaction::Transaction;
use crate::txn::{TxnEffect, records};

/// Maximum number of tombstones per batch.
const TOMBSTONES_MAX: usize = 500;

#[derive(Debug, Default)]
pub(in crate::txn) struct Expiry {
    /// Ongoing transactions, ordered by deadline.
    timeouts: BTreeSet<(Monotonic, Arc<str>)>,
    /// The same deadlines, by transactional id.
    deadlines: HashMap<Arc<str>, Monotonic>,
    pub(super) clock_steps: Arc<ClockSteps>,
    /// Earliest time of the next scan for timed-out transactions. `None` until the shard is loaded.
    timeout_check_at: Option<Monotonic>,
    /// Earliest time of the next scan for expired transactional ids.
    id_check_at: Option<Monotonic>,
    /// Number of transactions aborted because they timed out.
    pub(in crate::txn) timed_out: u64,
}

impl TxnShard {
    pub(in crate::txn) fn start_expiry(&mut self, now: Now) {
        self.expiry.clock_steps.observe(now);
        self.expiry.timeout_check_at = Some(now.deadline_in(self.config.timeout_check_interval_ms));
        self.expiry.id_check_at = Some(now.deadline_in(self.config.id_expiration_check_interval_ms));
    }

    /// Starts or cancels the timeout of a transactional id whose state changed.
    ///
    /// A transaction that began under an earlier coordinator has only its stored start time. It gets the rest of its timeout by the
    /// wall clock, but never more than a full timeout.
    pub(in crate::txn) fn follow_timeouts(
        &mut self,
        now: Now,
        transactional_id: &Arc<str>,
        (before, after): (Option<&Transaction>, Option<&Transaction>),
    ) {
        let times = |of: Option<&Transaction>| of.and_then(Transaction::times_out_at);
        if times(before) == times(after) {
            return;
        }
        if let Some(at) = self.expiry.deadlines.remove(transactional_id) {
            self.expiry.timeouts.remove(&(at, Arc::clone(transactional_id)));
        }
        if let (Some(transaction), Some(times_out_at)) = (after, times(after)) {
            let full_ms = i64::from(transaction.timeout_ms.max(0)) + 1;
            let wall = self.expiry.clock_steps.expiry_time(now, full_ms);
            let at = now.deadline_in(times_out_at.0.saturating_sub(wall.0).clamp(0, full_ms));
            self.expiry.deadlines.insert(Arc::clone(transactional_id), at);
            self.expiry.timeouts.insert((at, Arc::clone(transactional_id)));
        }
    }

    pub(in crate::txn) fn next_check(&self) -> Option<Monotonic> {
        let timeouts = self.expiry.timeouts.first().and_then(|(at, _)| {
            let check_at = self.expiry.timeout_check_at?;
            // The first periodic check at or after the timeout.
            let interval_ms = self.config.timeout_check_interval_ms.max(1);
            let checks = (at.0.saturating_sub(check_at.0).max(0) + interval_ms - 1) / interval_ms;
            Some(Monotonic(check_at.0.saturating_add(checks.saturating_mul(interval_ms))))
        });
        let ids = self.expiry.id_check_at.filter(|_| !self.transactions.is_empty());
        timeouts.into_iter().chain(ids).min()
    }

    pub(in crate::txn) fn check_timeouts(&mut self, now: Now, effects: &mut Vec<TxnEffect>) {
        let Some(check_at) = self.expiry.timeout_check_at.filter(|&at| at <= now.monotonic) else { return };
        self.expiry.timeout_check_at =
            Some(next_tick(check_at, self.config.timeout_check_interval_ms, now.monotonic));
        let due = self.expiry.timeouts.iter().take_while(|(at, _)| *at <= now.monotonic);
        let due: Vec<Arc<str>> = due.map(|(_, transactional_id)| Arc::clone(transactional_id)).collect();
        for transactional_id in due {
            // If no producer id is available, the next check retries.
            if let Ok(effect) = self.fence(now.wall, &transactional_id, Vec::new()) {
                tracing::info!(target: events::TARGET, transactional_id = events::shorten(&transactional_id), "transaction timed out; aborting it");
                self.expiry.timed_out += 1;
                effects.push(effect);
            }
        }
    }

    pub(in crate::txn) fn check_ids(&mut self, now: Now, effects: &mut Vec<TxnEffect>) {
        let Some(check_at) = self.expiry.id_check_at.filter(|&at| at <= now.monotonic) else { return };
        self.expiry.id_check_at =
            Some(next_tick(check_at, self.config.id_expiration_check_interval_ms, now.monotonic));
        let wall = self.expiry.clock_steps.expiry_time(now, self.config.id_expiration_ms);
        let limit = Millis(wall.0.saturating_sub(self.config.id_expiration_ms));
        let is_unused = |of: &Transaction| of.state.is_idle() && of.updated_at <= limit;
        let unused = self.transactions.iter().filter(|(_, of)| is_unused(of));
        let mut unused: Vec<_> = unused.map(|(transactional_id, _)| transactional_id).collect();
        unused.sort();
        for ids in unused.chunks(TOMBSTONES_MAX) {
            let records = ids.iter().map(|transactional_id| records::tombstone(transactional_id)).collect();
            let write = Write { records, producer: None, replies: Vec::new(), tag: TxnTag::default() };
            effects.push(Effect::Write(write));
        }
    }
}

/// Returns the first time after `now` in the series that starts at `at` and repeats every `interval_ms`.
fn next_tick(at: Monotonic, interval_ms: i64, now: Monotonic) -> Monotonic {
    let interval_ms = interval_ms.max(1);
    let passed = now.0.saturating_sub(at.0).max(0) / interval_ms;
    Monotonic(at.0.saturating_add((passed + 1).saturating_mul(interval_ms)))
}
