//! Makes failed records available again, in place.
//!
//! There can be millions of them, so they wait outside the window, and enter it in offset order as earlier ones are finished. The window
//! then starts at the oldest. They take at most half of its room, so new records continue, except under key ordering.
//!
//! The stored start offset and batches ignore them: their state is in the [failed jobs](crate::share::FailedJobs).

use std::ops::Range;

use model::Offset;

use super::changes::Changes;
use super::run::{Run, State};
use super::{Effect, SharePartition};
use crate::share::{ALL_OFFSETS, Edit, EditKind, OffsetRanges, Redriven};

#[derive(Debug, Default)]
pub(super) struct Redrive {
    /// The delivery counts of the redriven records that are not in the window yet.
    waiting: OffsetRanges<i16>,
    /// The offset before which the stored state has no redriven record. `None` if it has none at all.
    stored_from: Option<i64>,
    /// A log start offset that the next write must store.
    deleted_before: Option<i64>,
}

impl Redrive {
    pub(super) fn is_running(&self) -> bool {
        self.stored_from.is_some()
    }

    pub(super) fn waiting(&self) -> u64 {
        self.waiting.count(ALL_OFFSETS)
    }

    fn first_waiting(&self) -> Option<i64> {
        self.waiting.iter().next().map(|(range, _)| range.start)
    }

    fn add(&mut self, range: Range<i64>, delivery_count: i16) {
        self.stored_from = Some(self.stored_from.map_or(range.start, |from| from.min(range.start)));
        self.waiting.insert(range, delivery_count, |one, other| (one == other).then_some(one));
    }
}

impl SharePartition {
    /// Restores the redriven records after [`Self::load`].
    pub fn restore_redriven(&mut self, redriven: &OffsetRanges<Redriven>) {
        for (range, Redriven { delivery_count, .. }) in redriven.iter() {
            // The write that archived them may have failed.
            self.window.extend(range.end, Run::NEW);
            self.window.change(range.clone(), |_, run| *run = Run::DONE);
            self.redrive.add(range, delivery_count);
        }
        self.advance();
    }

    /// Makes the records in `failed` available, except those that are not archived yet. Returns their number. This takes effect at once,
    /// and is durable once the write has succeeded.
    pub fn redrive(&mut self, failed: &[Range<i64>]) -> (u64, Vec<Effect>) {
        let mut changes = Changes::default();
        let mut count = 0;
        for range in failed {
            let before = range.start..range.end.min(self.window.start());
            let done = self.window.within(range.clone()).filter(|(_, run)| run.state == State::Done);
            for range in [before].into_iter().chain(done.map(|(range, _)| range)).filter(|it| !it.is_empty())
            {
                count += range.end.abs_diff(range.start);
                self.redrive.add(range.clone(), 0);
                changes.edit(range, EditKind::Redriven { delivery_count: 0 });
            }
        }
        self.advance();
        (count, self.persist(changes).map_or_default(|write| vec![write, Effect::Wake]))
    }

    /// Returns a write that removes `failed` from the failed jobs.
    pub fn forget(&mut self, failed: &[Range<i64>]) -> Option<Effect> {
        let mut changes = Changes::default();
        failed.iter().for_each(|range| changes.edit(range.clone(), EditKind::Forgotten));
        self.persist(changes)
    }

    /// Like [`Self::log_start_moved`], and returns a write that marks the failed jobs before the log start offset as deleted.
    pub fn failed_jobs_deleted(&mut self, log_start_offset: Offset) -> Effect {
        self.log_start_moved(log_start_offset);
        self.redrive.deleted_before = Some(log_start_offset.0).filter(|offset| *offset > 0);
        Effect::Persist(self.progress())
    }

    /// Returns a write if redriven records have ended without an acknowledgement, because the log no longer has them.
    pub fn redrive_progress(&mut self) -> Option<Effect> {
        let has_advanced = self.redrive.stored_from.is_some_and(|from| from < self.first_redriven());
        has_advanced.then(|| Effect::Persist(self.progress()))
    }

    /// Lets waiting redriven records into the window, and moves its start past the completed records.
    pub(super) fn advance(&mut self) {
        if let Some(first) = self.redrive.first_waiting() {
            // Later ones do not count, because key ordering holds them back until these are finished.
            let admitted = self.window.within(self.window.start()..first).filter(|(_, run)| run.is_redriven);
            let admitted: i64 = admitted.map(|(range, _)| range.end - range.start).sum();
            self.admit((self.config.record_locks_max / 2).max(1) - admitted, i64::MAX);
        }
        self.window.advance();
    }

    /// Lets the redriven records before the log's start into the window, where their deletion is counted.
    pub(super) fn admit_deleted(&mut self, log_start: i64) {
        if self.redrive.stored_from.is_some_and(|from| from < log_start) {
            self.admit(i64::MAX, log_start);
            self.redrive.deleted_before = Some(log_start);
        }
    }

    fn admit(&mut self, mut room: i64, end: i64) {
        while room > 0 {
            let Some((range, delivery_count)) = self.redrive.waiting.within(0..end).next() else { return };
            let range = range.start..range.end.min(range.start.saturating_add(room));
            room -= range.end - range.start;
            self.redrive.waiting.remove(range.clone());
            self.window.rewind(range.start);
            self.window.change(range, |_, run| *run = Run { delivery_count, is_redriven: true, ..Run::NEW });
        }
    }

    /// Returns the offset from which no record may be delivered, because a waiting one may have its key.
    pub(super) fn barrier(&self) -> Option<i64> {
        self.redrive.first_waiting().filter(|_| self.config.is_ordered_by_key)
    }

    /// Returns the first unfinished redriven offset, or `i64::MAX`.
    fn first_redriven(&self) -> i64 {
        let admitted = self.window.runs().find(|(_, run)| run.is_redriven).map(|(first, _)| first);
        admitted.into_iter().chain(self.redrive.first_waiting()).min().unwrap_or(i64::MAX)
    }

    /// Returns the start offset to store, and the number of complete records from there on.
    pub(super) fn stored_position(&self) -> (i64, i64) {
        if !self.redrive.is_running() {
            return (self.window.start(), self.window.complete());
        }
        let end = self.window.end();
        let unfinished = self.window.runs().find(|(_, run)| !run.is_redriven && run.state != State::Done);
        let start = unfinished.map_or(end, |(first, _)| first);
        let complete = self.window.within(start..end).filter(|(_, run)| run.is_redriven || run.is_complete());
        (start, complete.map(|(range, _)| range.end - range.start).sum())
    }

    /// Adds the edits for redriven records that have ended without an acknowledgement.
    pub(super) fn add_redrive_edits(&mut self, edits: &mut Vec<Edit>) {
        if let Some(end) = self.redrive.deleted_before.take() {
            edits.push(Edit { offsets: 0..end, kind: EditKind::Deleted });
        }
        if let Some(from) = self.redrive.stored_from
            && let first = self.first_redriven()
            && from < first
        {
            edits.push(Edit { offsets: from..first, kind: EditKind::Finished });
            self.redrive.stored_from = (first < i64::MAX).then_some(first);
        }
    }
}
