//! Acquires the available records among those that were read for a member.

use std::ops::Range;
use std::sync::Arc;

use model::Offset;
use tokio::time::Instant;

use super::key_order::BlockedKeys;
use super::run::{Lock, Run, State};
use super::{Effect, SharePartition, SharePartitionConfig};

/// The batches that were read from the log for a member.
#[derive(Clone, Copy, Debug)]
pub struct Fetched<'a> {
    /// Offset at which the read started. The first batch may start before it, or after it if records were
    /// deleted.
    pub fetch_offset: Offset,
    /// In offset order.
    pub batches: &'a [FetchedBatch],
}

#[derive(Clone, Debug, Default)]
pub struct FetchedBatch {
    pub first_offset: Offset,
    /// Inclusive.
    pub last_offset: Offset,
    /// Whether the batch has nothing to deliver: it is a marker, is empty, or is aborted while the group reads only committed records.
    /// Its offsets are completed at once.
    pub is_skipped: bool,
    /// For key ordering, each record's offset and key hash. `None` if the keys were not read, so any key may
    /// be present.
    pub keys: Option<Vec<(Offset, Option<u64>)>>,
    /// If the group [needs ages](SharePartitionConfig::needs_ages), each record's offset and its age in milliseconds. A record without a
    /// timestamp, or with one in the future, has the age 0.
    pub ages_ms: Option<Vec<(Offset, i64)>>,
}

/// A member's limits for one acquisition.
#[derive(Clone, Copy, Debug)]
pub struct AcquireOptions {
    pub mode: AcquireMode,
    pub records_max: i32,
    /// Approximate number of records per reported range.
    pub batch_size: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcquireMode {
    /// Log batches are not split, so `records_max` may be exceeded.
    BatchOptimized,
    /// Never more than `records_max`.
    RecordLimit,
}

/// A range of records that the member has acquired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquiredRecords {
    pub first_offset: Offset,
    /// Inclusive.
    pub last_offset: Offset,
    /// Includes this delivery.
    pub delivery_count: i16,
}

impl SharePartition {
    /// Returns the offset of the first available record, or else the end offset.
    #[cfg(test)]
    pub(super) fn next_fetch_offset(&self, now: Instant) -> Offset {
        self.next_read(now, 1).map_or(self.end_offset(), |range| range.start)
    }

    /// Returns the range to read next, estimated to hold `records_max` available records. Returns `None` if
    /// nothing can be acquired now, whatever the log contains.
    #[must_use]
    pub fn next_read(&self, now: Instant, records_max: i32) -> Option<Range<Offset>> {
        let mut busy = BlockedKeys::new(&self.config, &self.window);
        let (mut first, mut wanted) = (None, i64::from(records_max));
        let barrier = self.barrier();
        let end = barrier.unwrap_or(self.window.end());
        let mut last_end = 0;
        // Everything between the first and the last record is read and sent, and the window can span millions of finished ones.
        let is_far =
            |from: i64, offset: i64| self.is_sparse() && offset - from >= self.config.record_locks_max;
        for (range, run) in self.window.within(self.window.start()..end) {
            // A delayed record with an unknown key blocks every key, so its key is read although it is not due.
            let needs_key = self.config.is_ordered_by_key && run.needs_key();
            if !needs_key && (!run.is_available(now) || busy.has(run.key)) {
                busy.add(run);
                continue;
            }
            let from = *first.get_or_insert(range.start);
            if is_far(from, range.start) {
                return Some(Offset(from)..Offset(last_end));
            }
            last_end = range.end;
            let count = if !needs_key && busy.claim(run.key) { 1 } else { range.end - range.start };
            if count >= wanted {
                return Some(Offset(from)..Offset(range.start + wanted));
            }
            wanted -= count;
        }
        if let Some(from) = first.filter(|from| is_far(*from, end)) {
            return Some(Offset(from)..Offset(last_end));
        }
        let room = if barrier.is_some() { 0 } else { self.room().max(0) };
        if first.is_none() && room == 0 {
            return None;
        }
        Some(Offset(first.unwrap_or(end))..Offset(end.saturating_add(wanted.min(room))))
    }

    /// Acquires records for a member, which holds them until it acknowledges them or the lock expires. The effect archives those
    /// that are too old.
    pub fn acquire(
        &mut self,
        now: Instant,
        member_id: &Arc<str>,
        acquire_options: &AcquireOptions,
        fetched: &Fetched<'_>,
    ) -> (Vec<AcquiredRecords>, Option<Effect>) {
        // The end offset may have moved back during the read, which would leave an unread gap before these
        // batches.
        let is_late = fetched.fetch_offset > self.end_offset();
        if acquire_options.records_max <= 0
            || fetched.batches.is_empty()
            || is_late
            || self.lacks_ages(fetched)
        {
            return (Vec::new(), None);
        }
        self.add_to_window(acquire_options.mode, fetched);
        let expired = self.apply_ages(now, fetched);
        let (picks, looked_at) = self.pick(now, acquire_options, fetched.batches);
        let deadline = self.config.lock_deadline(now);
        for pick in &picks {
            self.window.change(pick.range.clone(), |_, run| {
                run.state = State::Acquired(Lock { member_id: Arc::clone(member_id), deadline });
                run.delivery_count += 1;
            });
        }
        if !picks.is_empty() {
            self.due_at(deadline);
        }
        self.window.forget_new(looked_at);
        self.advance();
        let write =
            self.persist(expired).or_else(|| picks.is_empty().then(|| self.redrive_progress()).flatten());
        (acquired_ranges(&picks, fetched.batches, acquire_options), write)
    }

    /// Undoes [`Self::acquire`] for records that were never sent to the member, so that the delivery does not count.
    pub fn cancel_acquisition(&mut self, member_id: &str, acquired: &[AcquiredRecords]) -> Vec<Effect> {
        let mut effects = Vec::new();
        for records in acquired {
            self.window.change(records.first_offset.0..records.last_offset.0 + 1, |_, run| {
                if run.is_acquired_by(member_id) && run.delivery_count == records.delivery_count {
                    run.cancel_delivery();
                    effects = vec![Effect::Wake];
                }
            });
        }
        effects
    }

    /// Adds the fetched batches to the window.
    fn add_to_window(&mut self, mode: AcquireMode, fetched: &Fetched<'_>) {
        let [first, ..] = fetched.batches else { return };
        let done = |_: Range<i64>, run: &mut Run| {
            if matches!(run.state, State::Available { .. }) {
                *run = Run::DONE;
            }
        };
        // Offsets before the first batch have no records, because the log was compacted.
        self.window.change(fetched.fetch_offset.0..first.first_offset.0, done);
        self.window.advance();
        if self.window.is_empty() {
            self.window.drop_before(first.first_offset.0);
        }
        let room = self.room();
        let mut end =
            if room > 0 { self.window.end().max(first.first_offset.0) + room } else { self.window.end() };
        if mode == AcquireMode::BatchOptimized && room > 0 && !self.config.is_ordered_by_key {
            end = batch_end(fetched.batches, end - 1);
        }
        let mut previous_end = first.first_offset.0;
        for batch in fetched.batches {
            let range = batch.first_offset.0..batch.last_offset.0 + 1;
            self.window.change(previous_end..range.start, done);
            previous_end = range.end;
            self.window.extend(range.start.min(end), Run::DONE);
            self.window.extend(range.end.min(end), Run::NEW);
            if batch.is_skipped {
                self.window.change(range, done);
            } else if let Some(keys) = batch.keys.as_ref().filter(|_| self.config.is_ordered_by_key) {
                self.learn_keys(range, keys);
            }
        }
    }

    /// Finishes the offsets in `range` whose records compaction has removed. Returns the part of a batch's `records` within `range`.
    pub(super) fn finish_gaps<'a, T>(
        &mut self,
        range: Range<i64>,
        records: &'a [(Offset, T)],
    ) -> &'a [(Offset, T)] {
        let records = &records[records.partition_point(|(offset, _)| offset.0 < range.start)..];
        let records = &records[..records.partition_point(|(offset, _)| offset.0 < range.end)];
        let mut next = range.start;
        for (offset, _) in records {
            self.window.change(next..offset.0, |_, run| *run = Run::DONE);
            next = offset.0 + 1;
        }
        self.window.change(next..range.end, |_, run| *run = Run::DONE);
        records
    }

    /// Selects the records for the member. Also returns the offset up to which records were considered.
    fn pick(
        &self,
        now: Instant,
        acquire_options: &AcquireOptions,
        batches: &[FetchedBatch],
    ) -> (Vec<Pick>, i64) {
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return (Vec::new(), 0) };
        let end = self.barrier().unwrap_or(self.window.end());
        let fetched = first.first_offset.0..(last.last_offset.0 + 1).min(end);
        let mut busy = BlockedKeys::new(&self.config, &self.window);
        let (mut picks, mut count) = (Vec::new(), 0);
        let records_max = i64::from(acquire_options.records_max);
        let records_read = last.last_offset.0 + 1 - first.first_offset.0;
        let from = if self.config.is_ordered_by_key { self.window.start() } else { fetched.start };
        for (range, run) in self.window.within(from..fetched.end) {
            if range.start < fetched.start || !run.is_available(now) || busy.has(run.key) {
                busy.add(run);
                continue;
            }
            let isolation_limit =
                isolation_limit(&self.config, run.delivery_count, records_read, records_max);
            if isolation_limit.is_some() && count > 0 {
                return (picks, range.start);
            }
            let limit = isolation_limit.unwrap_or(records_max - count);
            let mut end = range.end;
            if busy.claim(run.key) {
                end = range.start + 1;
            } else if range.end - range.start > limit {
                end = range.start + limit;
                if acquire_options.mode == AcquireMode::BatchOptimized && isolation_limit.is_none() {
                    end = batch_end(batches, end - 1).min(range.end);
                }
            }
            count += end - range.start;
            picks.push(Pick { range: range.start..end, delivery_count: run.delivery_count + 1 });
            if count >= records_max || isolation_limit.is_some() {
                return (picks, end);
            }
        }
        (picks, fetched.end)
    }
}

struct Pick {
    range: Range<i64>,
    delivery_count: i16,
}

/// Returns the limit on records delivered together, or `None` if there is none. A poison record can make the
/// others in its delivery fail too, so often-redelivered records go out in ever smaller groups, and alone on
/// their last attempt.
fn isolation_limit(
    config: &SharePartitionConfig,
    delivery_count: i16,
    records_read: i64,
    records_max: i64,
) -> Option<i64> {
    let limit = config.delivery_count_limit;
    let often = ((limit + 1) / 2).max(2);
    if limit > 2 && delivery_count >= limit - 1 {
        return Some(1);
    }
    let halvings = u32::try_from(delivery_count - often + 1).ok().filter(|halvings| *halvings > 0)?;
    // Kafka rounds down: an eighth of 500 is 62. The records read are rounded up, because the first record of the earlier
    // delivery may be in the previous log batch.
    let parts = 1i64 << halvings.min(32);
    Some(((records_read + parts - 1) / parts).min(records_max / parts).max(1))
}

/// Returns the end of the batch that contains `offset`, or `offset + 1` if none does.
fn batch_end(batches: &[FetchedBatch], offset: i64) -> i64 {
    let next = batches.partition_point(|batch| batch.first_offset.0 <= offset);
    let batch = next.checked_sub(1).map(|index| batches[index].last_offset.0);
    batch.filter(|last| *last >= offset).unwrap_or(offset) + 1
}

/// Builds the ranges for the response. Adjacent records with equal delivery counts are merged, and long
/// ranges are split at log batch boundaries.
fn acquired_ranges(
    picks: &[Pick],
    batches: &[FetchedBatch],
    acquire_options: &AcquireOptions,
) -> Vec<AcquiredRecords> {
    let mut acquired_ranges: Vec<AcquiredRecords> = Vec::new();
    for pick in picks {
        match acquired_ranges.last_mut() {
            Some(last)
                if (last.last_offset.0 + 1, last.delivery_count)
                    == (pick.range.start, pick.delivery_count) =>
            {
                last.last_offset = Offset(pick.range.end - 1);
            }
            _ => acquired_ranges.push(AcquiredRecords {
                first_offset: Offset(pick.range.start),
                last_offset: Offset(pick.range.end - 1),
                delivery_count: pick.delivery_count,
            }),
        }
    }
    if acquire_options.mode == AcquireMode::RecordLimit {
        return acquired_ranges;
    }
    let size = i64::from(acquire_options.batch_size.max(1));
    let mut cut = Vec::with_capacity(acquired_ranges.len());
    for mut records in acquired_ranges {
        let from = batches.partition_point(|batch| batch.first_offset <= records.first_offset);
        for batch in batches[from..].iter().take_while(|batch| batch.first_offset <= records.last_offset) {
            if batch.first_offset.0 - records.first_offset.0 >= size {
                cut.push(AcquiredRecords { last_offset: Offset(batch.first_offset.0 - 1), ..records });
                records.first_offset = batch.first_offset;
            }
        }
        cut.push(records);
    }
    cut
}
