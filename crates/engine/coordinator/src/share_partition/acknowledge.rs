//! Acknowledgements of acquired records.

use std::ops::Range;

use model::{ApiError, ErrorCode, Offset};
use tokio::time::Instant;

use super::changes::Changes;
use super::run::{Run, Settled, State};
use super::{AcknowledgeType, ArchiveCause, Effect, SharePartition};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcknowledgeBatch {
    pub first_offset: Offset,
    /// Inclusive.
    pub last_offset: Offset,
    /// Either one type for all records, or one per offset.
    pub types: Vec<AcknowledgeType>,
}

impl SharePartition {
    /// Applies all of a member's acknowledgements, or none. If the result has no [`Effect::Persist`], the
    /// member can be answered at once.
    ///
    /// # Errors
    /// INVALID_REQUEST: the batches are inconsistent, or cover records that were never acquired.
    /// INVALID_RECORD_STATE: this member does not hold the records, or no longer does.
    pub fn acknowledge(
        &mut self,
        now: Instant,
        member_id: &str,
        batches: &[AcknowledgeBatch],
    ) -> Result<Vec<Effect>, ApiError> {
        let mut previous = Offset::NONE;
        for batch in batches {
            batch.check(previous)?;
            self.check_acquired(member_id, batch, previous)?;
            if !self.config.is_renewing && batch.types.contains(&AcknowledgeType::Renew) {
                let message = "Renewing acquisition locks is not enabled for the group.";
                return Err(ApiError::new(ErrorCode::InvalidRecordState, message));
            }
            previous = batch.last_offset;
        }
        let mut settled = Changes::default();
        for batch in batches {
            for (range, kind) in batch.ranges(self.window.start()) {
                if kind == AcknowledgeType::Renew {
                    self.renew(now, range);
                } else {
                    self.settle(range, &mut settled, |this, run| this.outcome(now, kind, run));
                }
            }
        }
        Ok(self.persist(settled).into_iter().collect())
    }

    /// Releases the records of a member that closed its session or lost its connection. The delivery counts and the retry delay
    /// applies, because the record may be what crashed the member.
    pub fn release(&mut self, now: Instant, member_id: &str) -> Vec<Effect> {
        let held = self.window.runs().filter(|(_, run)| run.is_acquired_by(member_id));
        let held: Vec<i64> = held.map(|(first, _)| first).collect();
        let mut settled = Changes::default();
        for first in held {
            let Some(range) = self.window.run_at(first) else { continue };
            self.settle(range, &mut settled, |this, run| this.after_failure(now, run));
        }
        self.persist(settled).into_iter().collect()
    }

    fn check_acquired(
        &self,
        member_id: &str,
        batch: &AcknowledgeBatch,
        previous: Offset,
    ) -> Result<(), ApiError> {
        let invalid = |message: &str| Err(ApiError::new(ErrorCode::InvalidRecordState, message));
        if batch.last_offset < self.start_offset() {
            return Ok(());
        }
        if self.window.is_empty() {
            return invalid("Batch record not found. The request batch offsets are not found in the cache.");
        }
        if batch.last_offset >= self.end_offset() {
            let which = if batch.first_offset >= self.end_offset() { "first" } else { "last" };
            let message =
                format!("Batch record not found. The {which} offset in request is past acquired records.");
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        let being_written =
            "The record state is invalid. The acknowledgement of delivery could not be completed.";
        if batch.first_offset == previous {
            return invalid(being_written);
        }
        for (_, run) in self.window.within(batch.first_offset.0..batch.last_offset.0 + 1) {
            match &run.state {
                State::Acquired(lock) if &*lock.member_id == member_id => {}
                State::Acquired(_) => return invalid("Member is not the owner of batch record"),
                State::Settling { .. } => return invalid(being_written),
                State::Available { .. } | State::Archiving(_) | State::Done => {
                    return invalid(
                        "The batch cannot be acknowledged. The batch is not in the acquired state.",
                    );
                }
            }
        }
        Ok(())
    }

    pub(super) fn renew(&mut self, now: Instant, range: Range<i64>) {
        let until = self.config.lock_deadline(now);
        self.window.change(range, |_, run| {
            if let State::Acquired(lock) = &mut run.state {
                lock.deadline = until;
            }
        });
        self.due_at(until);
    }

    /// Marks acquired records as settling. They change state when the next write succeeds.
    pub(super) fn settle(
        &mut self,
        range: Range<i64>,
        settled: &mut Changes,
        outcome: impl Fn(&Self, &Run) -> Settled,
    ) {
        let outcomes = self.window.within(range).map(|(range, run)| (range, outcome(self, run)));
        for (range, next) in outcomes.collect::<Vec<_>>() {
            let write = self.next_write;
            self.window.change(range, |range, run| {
                let State::Acquired(lock) = &run.state else { return };
                run.state = State::Settling { write, lock: Some(lock.clone()), next };
                settled.add(&range, run, next);
            });
        }
    }

    pub(super) fn outcome(&self, now: Instant, kind: AcknowledgeType, run: &Run) -> Settled {
        match kind {
            AcknowledgeType::Accept => Settled::Acknowledged,
            AcknowledgeType::Reject => self.config.archived(ArchiveCause::Rejected),
            AcknowledgeType::Gap => Settled::Gap,
            AcknowledgeType::Release | AcknowledgeType::Renew | AcknowledgeType::Cancel => {
                self.after_failure(now, run)
            }
        }
    }

    /// Returns the next state of a record whose delivery failed at `now`.
    pub(super) fn after_failure(&self, now: Instant, run: &Run) -> Settled {
        if run.delivery_count < self.config.delivery_count_limit {
            Settled::Available { due: self.config.retry_at(now, run.delivery_count) }
        } else {
            self.config.archived(ArchiveCause::DeliveryCountExceeded)
        }
    }
}

impl AcknowledgeBatch {
    fn check(&self, previous: Offset) -> Result<(), ApiError> {
        let count = self.last_offset.0.checked_sub(self.first_offset.0).and_then(|span| span.checked_add(1));
        let has_type_each = self.types.len() == 1 || count == i64::try_from(self.types.len()).ok();
        if count.is_none_or(|count| count < 1) || self.first_offset < previous || !has_type_each {
            return Err(ErrorCode::InvalidRequest.into());
        }
        Ok(())
    }

    /// Returns the ranges of consecutive offsets with the same type, from `start` on.
    fn ranges(&self, start: i64) -> Vec<(Range<i64>, AcknowledgeType)> {
        let (first, end) = (self.first_offset.0, self.last_offset.0 + 1);
        if let [one] = self.types[..] {
            return vec![(first.max(start)..end, one)];
        }
        let mut ranges = Vec::new();
        let mut next = first;
        for same in self.types.chunk_by(|a, b| a == b) {
            let begin = next;
            next += same.len() as i64;
            ranges.push((begin.max(start)..next, same[0]));
        }
        ranges.retain(|(range, _)| !range.is_empty());
        ranges
    }
}
