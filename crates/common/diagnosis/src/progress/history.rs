//! Decides the state of one partition of a group, from its offsets and their history.
//!
//! The age of the next record proves little: it may carry the time of an event an hour ago, and its consumer may commit only every five
//! minutes. So a partition is judged only once it is *overdue*: the group took longer than its *patience* to reach an end offset that an
//! earlier sample saw. The patience is twice the group's recent wait between commits, and at least 90 seconds.
//!
//! ```text
//! time        0    30   60   90   120
//! end        100  130  160  190  220
//! group a     70  100  130  160  190    reaches each end 30 s later: reading, however old the records are
//! group b     70   75   80   85   90    has not reached 100 after 120 s: behind, if the next record is ten minutes old
//! group c     70   70   70   70   70    likewise, and does not move: stuck
//! ```

use super::{Partition, State};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
/// Longer than the default commit intervals of Kafka Streams (30 s) and Connect (60 s).
pub const PATIENCE_MS: i64 = 90_000;
pub const FAR_BEHIND_MS: i64 = 10 * MINUTE_MS;
/// A group without a commit for this long is not even a nightly job.
pub const ABANDONED_MS: i64 = 26 * HOUR_MS;
/// A consumer that stays this long although it keeps up is a service. A batch job would have ended.
const SERVICE_MS: i64 = HOUR_MS;
/// Rates cover between one and two such periods.
const RATE_PERIOD_MS: i64 = 2 * MINUTE_MS;
const LOSS_RETENTION_MS: i64 = 24 * HOUR_MS;

/// The facts about a partition and its group at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    /// On a monotonic clock.
    pub time_ms: i64,
    pub start: i64,
    pub end: i64,
    /// The last stable offset. Needed only once the partition [is waiting](History::is_waiting).
    pub stable_end: Option<i64>,
    pub committed: Option<i64>,
    /// The number of records to process, which is 0 if only transaction markers remain.
    pub records: i64,
    /// The age of the next record by its timestamp, or 0 if that is unknown.
    pub age_ms: i64,
    /// `retention.ms`, if the topic deletes records by age.
    pub retention_ms: Option<i64>,
    /// Whether the topic deletes records by size.
    pub has_size_limit: bool,
    pub has_members: bool,
    /// Whether a member subscribes to the topic. True if the subscriptions are unknown.
    pub is_subscribed: bool,
    /// Whether the group's last member was evicted, and did not leave.
    pub has_crashed: bool,
    /// The time since the group's latest commit in any partition.
    pub committed_ms_ago: Option<i64>,
}

/// A summary of the samples so far, of constant size.
#[derive(Clone, Debug)]
pub struct History {
    last: Sample,
    /// When the group last had members, or the offset moved.
    active_at: Option<i64>,
    /// Since when records remain and the offset has not moved.
    waiting_since: Option<i64>,
    /// The longest recent wait that ended with a commit.
    commit_wait_ms: i64,
    /// An end offset that the group has yet to reach, and when it was seen.
    goal: Option<Point>,
    /// How long the group was seen short of the previous goal.
    previous_delay_ms: i64,
    /// Since when an active group has not been overdue.
    on_time_since: i64,
    is_service: bool,
    /// Whether the committed offset was once the end.
    has_finished: bool,
    is_unsubscribed: bool,
    /// The starts of the previous and the current rate period.
    periods: [Point; 2],
    grown_after: Option<i64>,
    start_moved_at: Option<i64>,
    /// Deleted offsets that the group has skipped, and when it last did.
    skipped: (i64, i64),
}

#[derive(Clone, Copy, Debug)]
struct Point {
    time_ms: i64,
    position: i64,
    end: i64,
}

impl Sample {
    fn point(&self) -> Point {
        // Clients may commit any number.
        let position = self.committed.unwrap_or(self.start).min(self.end).max(0);
        Point { time_ms: self.time_ms, position, end: self.end }
    }

    fn deleted_unread(&self) -> i64 {
        (self.start - self.point().position).max(0)
    }
}

impl History {
    /// Begins a history. Pass the same sample to [`Self::observe`] next.
    #[must_use]
    pub fn new(first: Sample) -> Self {
        Self {
            last: first,
            active_at: None,
            waiting_since: None,
            commit_wait_ms: 0,
            goal: None,
            previous_delay_ms: 0,
            on_time_since: first.time_ms,
            is_service: false,
            has_finished: false,
            is_unsubscribed: false,
            periods: [first.point(); 2],
            grown_after: None,
            start_moved_at: None,
            skipped: (0, 0),
        }
    }

    pub fn observe(&mut self, sample: Sample) {
        let (last, now) = (self.last, sample.time_ms);
        let has_moved = sample.committed != last.committed;
        let is_active = has_moved || (sample.has_members && sample.is_subscribed);
        // The consumer needs time to read and commit what a long transaction has held back.
        let is_unblocked = self.is_at_stable_end()
            && self.waited_ms() > self.patience_ms()
            && sample.stable_end > last.stable_end;
        let resumes = is_active && (!self.is_active() || is_unblocked);
        if has_moved {
            self.commit_wait_ms = self.waited_ms().max(self.commit_wait_ms / 2);
            self.count_skipped(&sample);
        }
        if has_moved || resumes || sample.records == 0 {
            self.waiting_since = None;
        }
        // Measure the delay and the rates anew when a consumer resumes, commits for the first time, or rewinds.
        if resumes || (has_moved && (last.committed.is_none() || sample.committed < last.committed)) {
            (self.goal, self.previous_delay_ms, self.periods) = (None, 0, [sample.point(); 2]);
            (self.on_time_since, self.is_service) = (now, false);
        }
        if let Some(goal) =
            self.goal.take_if(|goal| sample.records == 0 || sample.point().position >= goal.end)
        {
            self.previous_delay_ms = if sample.records == 0 { 0 } else { last.time_ms - goal.time_ms };
        }
        if sample.records > 0 {
            self.waiting_since.get_or_insert(now);
            self.goal.get_or_insert(sample.point());
        }
        if now - self.periods[1].time_ms >= RATE_PERIOD_MS {
            self.periods = [self.periods[1], sample.point()];
        }
        self.active_at = is_active.then_some(now).or(self.active_at);
        self.grown_after = (sample.end > last.end).then_some(last.time_ms).or(self.grown_after);
        self.start_moved_at = (sample.start > last.start).then_some(now).or(self.start_moved_at);
        self.is_unsubscribed = !is_active && (sample.has_members || self.is_unsubscribed);
        self.has_finished =
            sample.point().position >= last.end || sample.records == 0 || (self.has_finished && !has_moved);
        self.last = sample;
        if self.is_overdue() {
            self.on_time_since = now;
        }
        self.is_service |=
            is_active && now - self.on_time_since >= SERVICE_MS && self.patience_ms() < SERVICE_MS;
    }

    /// Counts the deleted offsets that a commit jumps over. A commit among them shows that the consumer had fetched them in time.
    fn count_skipped(&mut self, sample: &Sample) {
        let deleted = self.last.deleted_unread();
        if deleted > 0 && sample.committed >= Some(self.last.start) && !self.is_unsubscribed {
            self.skipped = (self.recently_skipped().saturating_add(deleted), sample.time_ms);
        }
    }

    /// Returns the partition's state. The first row that applies decides:
    ///
    /// | Facts | State |
    /// |---|---|
    /// | The last members subscribed to other topics | unsubscribed |
    /// | Records, but no commit | uncommitted |
    /// | No active consumer, records are unread, and the last commit was over a day ago | stopped |
    /// | The committed offset is below the log's start | lost |
    /// | Far behind, and the offset has outstayed the patience while the group had members | blocked at the last stable offset, else stuck |
    /// | Overdue, not catching up, and three quarters of the retention are used | expiring |
    /// | Far behind, no active consumer, and it crashed, was a service, or was seen to leave old records unread | stopped |
    /// | Far behind, and not catching up | behind |
    /// | Otherwise | reading or idle |
    #[must_use]
    pub fn state(&self) -> State {
        let sample = &self.last;
        let is_far_behind = self.is_overdue() && self.behind_ms() >= FAR_BEHIND_MS;
        let stands_still = self
            .active_at
            .zip(self.waiting_since)
            .is_some_and(|(active, since)| active - since > self.patience_ms());
        let has_unread = sample.records > 0 || sample.deleted_unread() > 0;
        let is_active = self.is_active();
        if self.is_unsubscribed {
            State::Unsubscribed
        } else if sample.committed.is_none() && has_unread {
            State::Uncommitted
        } else if !is_active
            && has_unread
            && sample.committed_ms_ago.unwrap_or(self.waited_ms()) >= ABANDONED_MS
        {
            State::Stopped
        } else if sample.deleted_unread() > 0 {
            State::Lost
        } else if is_far_behind && is_active && stands_still {
            if self.is_at_stable_end() { State::Blocked } else { State::Stuck }
        } else if self.is_overdue() && !self.is_catching_up() && self.is_near_deletion() {
            State::Expiring
        } else if !is_active {
            let left_old_records = self.active_at.is_some()
                && !self.has_finished
                && sample.committed_ms_ago.is_none_or(|ago| sample.age_ms - ago >= FAR_BEHIND_MS);
            let is_missed = sample.has_crashed || self.is_service || left_old_records;
            if is_far_behind && is_missed { State::Stopped } else { State::Idle }
        } else if is_far_behind && !self.is_catching_up() && self.waited_ms() <= self.patience_ms() {
            State::Behind
        } else {
            State::Reading
        }
    }

    /// Returns the state with its evidence. The caller fills in the partition's name and owner.
    #[must_use]
    pub fn report(&self) -> Partition {
        let (sample, (reads_per_s, writes_per_s)) = (&self.last, self.rates());
        Partition {
            state: self.state(),
            next: sample.point().position.max(sample.start),
            records: sample.records,
            behind_ms: self.behind_ms(),
            waited_ms: self.waited_ms(),
            grown_ms_ago: self.grown_after.map(|time| sample.time_ms - time),
            has_open_transaction: self.open_transaction().is_some(),
            lost: if self.is_unsubscribed {
                0
            } else {
                self.recently_skipped().saturating_add(sample.deleted_unread())
            },
            expires_in_ms: sample
                .retention_ms
                .map(|retention| (retention - self.behind_ms()).max(0))
                .filter(|_| !self.fills_size_limit()),
            reads_per_s,
            writes_per_s,
            ..Partition::default()
        }
    }

    /// Returns whether the group runs, and two samples in a row have found records remaining at the same offset.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        self.waited_ms() > 0 && self.is_active()
    }

    /// Returns whether the next record's timestamp may decide the next state. Reading it costs I/O, which a group that keeps up is spared.
    #[must_use]
    pub fn needs_age(&self) -> bool {
        self.delay_ms() > 0 && !self.is_unsubscribed
    }

    fn patience_ms(&self) -> i64 {
        (2 * self.commit_wait_ms + MINUTE_MS / 2).max(PATIENCE_MS)
    }

    fn is_active(&self) -> bool {
        self.active_at.is_some_and(|time| self.last.time_ms - time <= self.patience_ms())
    }

    fn waited_ms(&self) -> i64 {
        self.waiting_since.map_or(0, |since| self.last.time_ms - since)
    }

    /// Returns how long the group takes to reach a record after it has arrived, at least.
    fn delay_ms(&self) -> i64 {
        self.goal.map_or(0, |goal| (self.last.time_ms - goal.time_ms).max(self.previous_delay_ms))
    }

    fn is_overdue(&self) -> bool {
        self.delay_ms() > self.patience_ms()
    }

    fn behind_ms(&self) -> i64 {
        self.last.age_ms.max(self.goal.map_or(0, |goal| self.last.time_ms - goal.time_ms))
    }

    fn rates(&self) -> (f64, f64) {
        let (then, now) = (self.periods[0], self.last.point());
        let per_second =
            |offsets: i64| offsets.max(0) as f64 * 1e3 / (now.time_ms - then.time_ms).max(1_000) as f64;
        (per_second(now.position - then.position), per_second(now.end - then.end))
    }

    /// Returns whether the group will reach the end in less time than it is behind.
    fn is_catching_up(&self) -> bool {
        let (reads, writes) = self.rates();
        (reads - writes) * self.behind_ms() as f64 / 1e3 >= self.last.records as f64
    }

    fn is_near_deletion(&self) -> bool {
        self.fills_size_limit()
            || self.last.retention_ms.is_some_and(|retention| self.behind_ms() >= retention / 4 * 3)
    }

    /// Returns whether `retention.bytes` is deleting records, and three quarters of the rest are unread.
    fn fills_size_limit(&self) -> bool {
        let Sample { has_size_limit, records, start, end, .. } = self.last;
        let moved_meanwhile =
            self.start_moved_at.is_some_and(|time| self.last.time_ms - time <= self.delay_ms());
        has_size_limit && moved_meanwhile && records >= (end - start) / 4 * 3
    }

    /// Returns the first offset of the oldest open transaction.
    fn open_transaction(&self) -> Option<i64> {
        self.last.stable_end.filter(|stable| *stable < self.last.end)
    }

    fn is_at_stable_end(&self) -> bool {
        // Many clients do not commit past the previous transaction's marker.
        self.open_transaction().is_some_and(|first| (first - 1..=first).contains(&self.last.point().position))
    }

    fn recently_skipped(&self) -> i64 {
        let (offsets, time) = self.skipped;
        if self.last.time_ms - time < LOSS_RETENTION_MS { offsets } else { 0 }
    }
}
