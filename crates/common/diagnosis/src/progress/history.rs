//! Summarizes the samples of one partition of a group, in constant space.
//!
//! The age of the next record proves little: it may carry the time of an event an hour ago, and its consumer may commit only every five
//! minutes. So a partition is judged only once it is *overdue*: the group took longer than its *patience* to reach an end offset that an
//! earlier sample saw. The patience is twice the group's recent wait between commits, and at least 90 seconds.
//!
//! ```text
//! time        0    30   60   90   120
//! end        100  130  160  190  220
//! group a     70  100  130  160  190    reaches each end 30 s later: on time, however old the records are
//! group b     70   75   80   85   90    has not reached 100 after 120 s: overdue
//! group c     70   70   70   70   70    likewise, and it stands still
//! ```

use std::ops::Range;

use super::{ExpectedDelay, HOUR_MS, Inspection, MINUTE_MS, PATIENCE_MS, PartitionSample, Unread};
use crate::clients::{Fetches, Repeats, recurs};

/// A consumer keeps up if it commits a record within this time of its arrival.
const KEPT_UP_MS: i64 = 4 * MINUTE_MS;
const LOSS_RETENTION_MS: i64 = 24 * HOUR_MS;
/// A consumer that leaves a record unfetched for this long is not just between two fetches.
const UNFETCHED_MS: i64 = 40_000;
/// Fewer returns to the same records may be rebalances.
const REPEATS_MIN: u32 = 3;
const REPEATS_S_MIN: u32 = 20;

/// The facts about the group that a sample of one partition needs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Context {
    pub(super) time_ms: i64,
    pub(super) expected_delay: ExpectedDelay,
    /// Whether a member subscribes to the topic, or has just come and gone.
    pub(super) has_consumer: bool,
    /// Whether a new period for rates begins. All partitions share their periods, so that their rates can be added.
    pub(super) begins_period: bool,
    /// Whether a long rebalance has just ended.
    pub(super) is_released: bool,
    /// Whether several members have the identity of the partition's owner, and so may hand it to each other.
    pub(super) has_twins: bool,
    /// The number of members that have left the group so far.
    pub(super) departures: u64,
    pub(super) members: usize,
}

/// What is known about a consumer's pace. A partition that enters the history inherits it from the others.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Habits {
    /// The longest recent wait that ended with a commit.
    pub(super) commit_wait_ms: i64,
    /// The shortest time after its arrival in which it was seen to commit a record. A consumer that delays records on purpose holds
    /// none for longer.
    quickest_ms: Option<i64>,
    /// The same by the records' timestamps, which also tells in a backlog.
    youngest_ms: Option<i64>,
}

impl Habits {
    pub(super) fn merge(self, other: Self) -> Self {
        let min = |a: Option<i64>, b| a.into_iter().chain(b).min();
        Self {
            commit_wait_ms: self.commit_wait_ms.max(other.commit_wait_ms),
            quickest_ms: min(self.quickest_ms, other.quickest_ms),
            youngest_ms: min(self.youngest_ms, other.youngest_ms),
        }
    }

    pub(super) fn has_kept_up(self) -> bool {
        self.quickest_ms.is_some_and(|ms| ms <= KEPT_UP_MS)
    }

    /// Returns whether the partition's next record has waited for longer than any delay that the consumer may apply on purpose.
    pub(super) fn is_exceeded_by(self, history: &History) -> bool {
        let exceeds =
            |ms: i64, usual_ms: Option<i64>| usual_ms.is_some_and(|usual_ms| ms > usual_ms + PATIENCE_MS / 2);
        exceeds(history.delay_ms(), self.quickest_ms) || exceeds(history.age_ms, self.youngest_ms)
    }
}

#[derive(Clone, Debug)]
pub(super) struct History {
    pub(super) time_ms: i64,
    pub(super) log: Range<i64>,
    pub(super) committed: Option<i64>,
    /// The committed offset, moved past any offsets without a record.
    pub(super) position: i64,
    /// The number of records to process.
    pub(super) records: i64,
    /// The age of the next record by its timestamp, or 0 if that is unknown.
    pub(super) age_ms: i64,
    pub(super) habits: Habits,
    expected_delay: ExpectedDelay,
    /// Kept while the partition lags.
    inspected: Option<Box<Inspected>>,
    /// When the partition last had a consumer, or the offset moved.
    active_at: Option<i64>,
    /// The samples between which the offset last moved.
    pub(super) moved_after: i64,
    pub(super) moved_at: Option<i64>,
    /// The time that the latest commit took for each offset. 0 if the consumer may have been idle meanwhile.
    ms_per_offset: i64,
    /// When the offset last moved within a backlog.
    pub(super) busy_at: Option<i64>,
    /// Since when records remain and the offset has not moved.
    pub(super) waiting_since: Option<i64>,
    /// [`Context::departures`] when the offset last moved.
    departures: u64,
    /// An end offset that the group has yet to reach, and when it was seen.
    goal: Option<Point>,
    /// How long the group was seen short of the previous goal.
    previous_delay_ms: i64,
    /// Whether the latest commit reached the end.
    pub(super) has_finished: bool,
    /// Whether two samples in a row have found the committed offset beyond the end.
    pub(super) is_past_end: bool,
    /// Whether the partition was unassigned, and has had neither an owner nor a commit since.
    is_unassigned: bool,
    /// The starts of the previous and the current rate period.
    periods: [Point; 2],
    start_moved_at: Option<i64>,
    /// The number of deleted offsets that the group has skipped, and when it last did.
    skipped: i64,
    skipped_at: i64,
}

#[derive(Clone, Copy, Debug)]
struct Point {
    time_ms: i64,
    position: i64,
    end: i64,
}

#[derive(Clone, Debug, Default)]
struct Inspected {
    time_ms: i64,
    stable_end: Option<i64>,
    /// The records after the current committed offset.
    unread: Option<Unread>,
    /// `None` if they are unknown or ambiguous.
    fetches: Option<Fetches>,
    /// Since when the consumer has left records unfetched, without any fetch.
    unfetched_since: Option<i64>,
}

/// What a consumer's fetches show while its offset stands still.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fetching {
    Repeats(Repeats),
    Advances,
    /// It has every record.
    Complete,
    /// It has left records unfetched, but not for long.
    Paused,
    Stalled,
    Unknown,
}

impl History {
    /// An upper bound on the memory of a history, in bytes.
    pub(super) const BYTES_MAX: usize = size_of::<Self>() + size_of::<Inspected>();

    /// Begins a history. Pass the same sample to [`Self::observe`] next.
    pub(super) fn new(context: &Context, sample: &PartitionSample, log: &Range<i64>, habits: Habits) -> Self {
        let position = sample.position(log);
        Self {
            time_ms: context.time_ms,
            log: log.clone(),
            committed: sample.committed,
            position,
            records: 0,
            age_ms: 0,
            habits,
            expected_delay: context.expected_delay,
            inspected: None,
            active_at: None,
            moved_after: 0,
            moved_at: None,
            ms_per_offset: 0,
            busy_at: None,
            waiting_since: None,
            departures: context.departures,
            goal: None,
            previous_delay_ms: 0,
            has_finished: false,
            is_past_end: false,
            is_unassigned: false,
            periods: [Point { time_ms: context.time_ms, position, end: log.end }; 2],
            start_moved_at: None,
            skipped: 0,
            skipped_at: 0,
        }
    }

    /// Returns whether the partition looks wrong enough to ask its brokers, at `now`. A group that keeps up is spared that.
    pub(super) fn needs_inspection(&self, now: i64) -> bool {
        let delay_ms = self.goal.map_or(0, |goal| (now - goal.time_ms).max(self.previous_delay_ms));
        delay_ms >= self.patience_ms() / 2
    }

    /// Returns whether the unread records must be scanned again.
    pub(super) fn needs_scan(&self, sample: &PartitionSample, log: &Range<i64>) -> bool {
        let Some(unread) = self.unread().filter(|_| self.is_at_same_offset(sample, log)) else { return true };
        // A long backlog is not counted exactly anyway, and a group without consumers only needs the age of its next record.
        let is_worth_it = unread.records == 0 || (unread.is_exact && self.is_active());
        is_worth_it && (unread.end != log.end || self.open_transaction().is_some())
    }

    /// Adds a sample. Returns the offsets that the consumer has committed without fetching them.
    pub(super) fn observe(
        &mut self,
        context: &Context,
        sample: &PartitionSample,
        log: &Range<i64>,
    ) -> Option<Range<i64>> {
        let last = self.clone();
        let now = context.time_ms;
        let has_moved = sample.committed != last.committed;
        self.update_position(context, sample, log);
        let is_active = has_moved || context.has_consumer;
        // The consumer needs time to read and commit what a long transaction has held back.
        let is_unblocked = last.is_at_stable_end()
            && last.waited_ms() > last.patience_ms()
            && self.stable_end() > last.stable_end();
        self.is_unassigned =
            sample.is_unassigned || (last.is_unassigned && sample.owner.is_none() && !has_moved);
        let is_assigned = last.is_unassigned && !self.is_unassigned;
        let resumes = is_active && (!last.is_active() || is_unblocked || is_assigned || context.is_released);
        let mut unfetched = None;
        if has_moved {
            unfetched = self.unfetched_jump(&last, context).or(self.count_skipped(&last));
            self.note_move(&last, context);
        }
        if has_moved || resumes || self.records == 0 {
            self.waiting_since = None;
        }
        let restarts = resumes || (last.committed.is_some() && sample.committed < last.committed);
        if restarts || (has_moved && last.committed.is_none()) {
            self.goal = None;
            self.previous_delay_ms = 0;
        }
        // A first commit counts towards the rate, because it may be all that a busy consumer has done meanwhile.
        if restarts {
            self.periods = [self.point(); 2];
        }
        if let Some(goal) = self.goal.take_if(|goal| self.records == 0 || self.position >= goal.end) {
            self.previous_delay_ms = if self.records == 0 { 0 } else { last.time_ms - goal.time_ms };
        }
        if self.records > 0 {
            self.waiting_since.get_or_insert(now);
            self.goal = self.goal.or(Some(self.point()));
        }
        if context.begins_period {
            self.periods = [self.periods[1], self.point()];
        }
        self.active_at = is_active.then_some(now).or(self.active_at);
        self.start_moved_at = (log.start > last.log.start).then_some(now).or(self.start_moved_at);
        self.has_finished =
            self.position >= last.log.end || self.records == 0 || (self.has_finished && !has_moved);
        // The end may have been read before the offset.
        self.is_past_end = !has_moved && now > last.time_ms && sample.committed > Some(log.end);
        unfetched
    }

    /// Takes over the sample's offsets and inspection.
    fn update_position(&mut self, context: &Context, sample: &PartitionSample, log: &Range<i64>) {
        let is_same = self.is_at_same_offset(sample, log);
        if is_same && self.age_ms > 0 {
            self.age_ms += context.time_ms - self.time_ms;
        }
        if let Some(inspected) = self.inspected.as_mut().filter(|_| !is_same) {
            inspected.unread = None;
        }
        let goal_end = self.goal.map(|goal| goal.end);
        self.time_ms = context.time_ms;
        self.expected_delay = context.expected_delay;
        self.log = log.clone();
        self.committed = sample.committed;
        self.position = sample.position(log);
        match &sample.inspection {
            Some(inspection) => {
                // A consumer without an offset may begin at the end.
                let unfetched_from = if sample.committed.is_some() { Some(self.position) } else { goal_end };
                self.inspected.get_or_insert_default().update(context, inspection, unfetched_from);
                self.age_ms = inspection.unread.map_or(self.age_ms, |unread| unread.age_ms.unwrap_or(0));
            }
            None if !is_same && !self.needs_inspection(context.time_ms) => {
                self.inspected = None;
                self.age_ms = 0;
            }
            None => {}
        }
        let offsets = log.end - self.position.max(log.start).min(log.end);
        self.records = match self.unread() {
            Some(unread) => (unread.records + (log.end - unread.end).max(0)).min(offsets),
            None => offsets,
        };
        if let Some(unread) =
            self.unread().filter(|_| self.position >= log.start && sample.share_start.is_none())
        {
            self.position = self.position.max(unread.first.min(log.end));
        }
    }

    fn is_at_same_offset(&self, sample: &PartitionSample, log: &Range<i64>) -> bool {
        sample.committed == self.committed && log.start <= self.position.max(self.log.start)
    }

    /// Learns the consumer's pace from a commit. `last` is the history before it.
    fn note_move(&mut self, last: &Self, context: &Context) {
        let now = context.time_ms;
        self.moved_after = last.time_ms;
        self.moved_at = Some(now);
        self.departures = context.departures;
        // The time for which a partition had no consumer says nothing about its pace.
        let had_no_consumer = last.is_unassigned || (context.has_consumer && !last.is_active());
        let waited_ms = if had_no_consumer { 0 } else { last.waited_ms() };
        self.habits.commit_wait_ms = waited_ms.max(last.habits.commit_wait_ms / 2);
        let was_behind = waited_ms > 0 || self.position < last.log.end;
        let took_ms = if was_behind { waited_ms + now - last.time_ms } else { 0 };
        self.ms_per_offset = took_ms / (self.position - last.position).max(1);
        // The first measure is an upper bound on the delay of the committed records, and the second a lower one.
        let may_be_overdue = last.goal.is_some_and(|goal| now - goal.time_ms > last.patience_ms());
        // A first commit has no goal, and the wait for it inflates the patience.
        let earlier = last.periods[0];
        let is_in_backlog = self.position < earlier.end && now - earlier.time_ms > PATIENCE_MS;
        if may_be_overdue || is_in_backlog || last.delay_ms() > last.patience_ms() / 2 {
            self.busy_at = Some(now);
        }
        let recent = last.periods[1];
        self.habits = self.habits.merge(Habits {
            commit_wait_ms: 0,
            quickest_ms: (self.position > recent.end).then_some(now - recent.time_ms),
            youngest_ms: (last.age_ms > 0).then_some(last.age_ms + now - last.time_ms),
        });
    }

    /// Counts the deleted offsets that a commit jumps over, and returns them. A commit among them shows that the consumer had fetched
    /// them in time.
    fn count_skipped(&mut self, last: &Self) -> Option<Range<i64>> {
        let deleted = last.deleted_unread();
        if deleted == 0 || self.committed < Some(last.log.start) {
            return None;
        }
        self.skipped = last.recently_skipped().saturating_add(deleted);
        self.skipped_at = self.time_ms;
        Some(last.log.start - deleted..last.log.start)
    }

    /// Returns the offsets that the latest commit has passed although no member has fetched them.
    fn unfetched_jump(&self, last: &Self, context: &Context) -> Option<Range<i64>> {
        let skip = self.fetches()?.skip?;
        let from = skip.from.unwrap_or(0).max(last.position);
        // Another member may have read them, unless the consumer's own fetches lead up to them, or it is alone.
        let is_proven = context.departures == last.departures
            && (skip.from >= Some(last.position) || context.members == 1);
        (is_proven && last.committed.is_some() && from < skip.to && skip.to <= self.position)
            .then_some(from..skip.to)
    }

    pub(super) fn patience_ms(&self) -> i64 {
        match self.expected_delay {
            ExpectedDelay::Ms(ms) => ms.saturating_add(PATIENCE_MS),
            _ => (2 * self.habits.commit_wait_ms + MINUTE_MS / 2).max(PATIENCE_MS),
        }
    }

    pub(super) fn is_active(&self) -> bool {
        self.active_at.is_some_and(|time| self.time_ms - time <= self.patience_ms())
    }

    pub(super) fn waited_ms(&self) -> i64 {
        self.waiting_since.map_or(0, |since| self.time_ms - since)
    }

    /// Returns whether the offset has outstayed the patience while the partition had a consumer.
    pub(super) fn stands_still(&self) -> bool {
        self.active_at
            .zip(self.waiting_since)
            .is_some_and(|(active, since)| active - since > self.patience_ms())
    }

    /// Returns whether the consumer, at half its latest pace, would still be working on what it has fetched. KafkaJS processes a whole
    /// response before it commits or fetches again, and has no poll interval that limits this.
    pub(super) fn may_be_working(&self) -> bool {
        let fetched = self.fetches().and_then(|it| it.end).map_or(0, |end| end - self.position);
        self.waited_ms() < fetched.saturating_mul(2 * self.ms_per_offset)
    }

    /// Returns how long the group takes to reach a record after it has arrived, at least.
    fn delay_ms(&self) -> i64 {
        self.goal.map_or(0, |goal| (self.time_ms - goal.time_ms).max(self.previous_delay_ms))
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.delay_ms() > self.patience_ms()
    }

    pub(super) fn behind_ms(&self) -> i64 {
        self.goal.map_or(0, |goal| self.age_ms.max(self.time_ms - goal.time_ms))
    }

    /// Returns the offsets per second that are committed and written, and the time over which they are measured.
    pub(super) fn rates(&self) -> (f64, f64, i64) {
        let then = self.periods[0];
        let window_ms = (self.time_ms - then.time_ms).max(1_000);
        let per_second = |offsets: i64| offsets.max(0) as f64 * 1e3 / window_ms as f64;
        (per_second(self.position - then.position), per_second(self.log.end - then.end), window_ms)
    }

    /// Returns whether the log's start has moved while the group was behind, and three quarters of the rest are unread.
    pub(super) fn trails_start(&self) -> bool {
        let has_moved = self.start_moved_at.is_some_and(|time| self.time_ms - time <= self.delay_ms());
        has_moved && self.log.end - self.position >= (self.log.end - self.log.start) / 4 * 3
    }

    /// Returns the first offset of the oldest open transaction.
    pub(super) fn open_transaction(&self) -> Option<i64> {
        self.stable_end().filter(|stable| *stable < self.log.end)
    }

    /// Returns whether an open transaction keeps the consumer from its next record.
    pub(super) fn is_at_stable_end(&self) -> bool {
        let sees_all = self.fetches().is_some_and(|it| it.end.is_some() && !it.is_read_committed);
        !sees_all && self.open_transaction() == Some(self.position)
    }

    /// Returns the number of deleted offsets that the consumer has neither committed nor fetched.
    pub(super) fn deleted_unread(&self) -> i64 {
        let is_continuous = |it: &Fetches| it.skip.is_some_and(|skip| skip.to <= self.position);
        let fetched = self.fetches().filter(|it| is_continuous(it) && self.is_active()).and_then(|it| it.end);
        (self.log.start - self.position.max(fetched.unwrap_or(0))).max(0)
    }

    pub(super) fn recently_skipped(&self) -> i64 {
        if self.time_ms - self.skipped_at < LOSS_RETENTION_MS { self.skipped } else { 0 }
    }

    pub(super) fn fetching(&self) -> Fetching {
        let Some((inspected, fetches)) = self.inspected.as_ref().zip(self.fetches()) else {
            return Fetching::Unknown;
        };
        let repeats = fetches.repeats.filter(|it| {
            it.count >= REPEATS_MIN
                && it.first_s_ago.saturating_sub(it.last_s_ago) >= REPEATS_S_MIN
                && recurs(it.count.into(), it.first_s_ago, it.last_s_ago)
                && it.offset >= self.committed.unwrap_or(0).min(self.log.end)
        });
        if let Some(repeats) = repeats {
            return Fetching::Repeats(repeats);
        }
        let is_recent = i64::from(fetches.s_ago) * 1_000 <= PATIENCE_MS / 2;
        let is_old = i64::from(fetches.s_ago) * 1_000 >= PATIENCE_MS;
        match inspected.unfetched_since {
            _ if is_recent && fetches.end.is_some() => Fetching::Advances,
            Some(since) if is_old && inspected.time_ms - since >= UNFETCHED_MS => Fetching::Stalled,
            Some(_) if fetches.end.is_some() => Fetching::Paused,
            None if fetches.end.is_some() => Fetching::Complete,
            _ => Fetching::Unknown,
        }
    }

    pub(super) fn fetches(&self) -> Option<Fetches> {
        self.inspected.as_ref()?.fetches
    }

    pub(super) fn unread(&self) -> Option<Unread> {
        self.inspected.as_ref()?.unread
    }

    fn stable_end(&self) -> Option<i64> {
        self.inspected.as_ref()?.stable_end
    }

    fn point(&self) -> Point {
        Point { time_ms: self.time_ms, position: self.position, end: self.log.end }
    }
}

impl Inspected {
    /// `unfetched_from` is the first offset that the consumer needs, if it has fetched nothing.
    fn update(&mut self, context: &Context, inspection: &Inspection, unfetched_from: Option<i64>) {
        let is_ambiguous = |it: &Fetches| it.is_interleaved || (it.has_rival && !context.has_twins);
        let fetches = inspection.fetches.filter(|it| !is_ambiguous(it));
        if fetches.map(|it| it.end) != self.fetches.map(|it| it.end) {
            self.unfetched_since = None;
        }
        self.time_ms = context.time_ms;
        self.stable_end = inspection.stable_end.or(self.stable_end);
        self.unread = inspection.unread.or(self.unread);
        self.fetches = fetches;
        let fetched_end = fetches.and_then(|it| it.end.or(unfetched_from));
        let has_unfetched =
            fetched_end.zip(self.stable_end).is_some_and(|(fetched, stable)| fetched < stable);
        self.unfetched_since = has_unfetched.then(|| self.unfetched_since.unwrap_or(context.time_ms));
    }
}
