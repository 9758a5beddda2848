//! Decides the state of each partition of a group, from its own history and that of the other partitions of its consumer.
//!
//! Nothing is said about a partition until it is *far behind*: overdue, with a next record that is ten minutes old. A verdict is a
//! *note* whenever a harmless cause fits the same evidence. If the group has an expected delay, being overdue is enough, and no cause of
//! a longer delay is harmless.

use std::collections::BTreeSet;

use super::history::{Fetching, Habits, History};
use super::{
    Cause, ExpectedDelay, FAR_BEHIND_MS, Group, GroupSample, HOUR_MS, MINUTE_MS, Partition, PartitionSample,
    State, TopicSample,
};

/// A group without a commit for this long is not even a nightly job.
const ABANDONED_MS: i64 = 26 * HOUR_MS;
/// The longest that a library takes to notice new partitions by default, which is Sarama's ten minutes, and time for the rebalance.
const METADATA_AGE_MS_MAX: i64 = 11 * MINUTE_MS;
/// Commits within this time of each other may belong to one round.
const TOGETHER_MS: i64 = 30_000;
/// A consumer falls behind if its deficit exceeds this share of what arrives in its overdue partitions, and this many offsets in the
/// time that the rates cover.
const DEFICIT_SHARE_MIN: f64 = 0.1;
const DEFICIT_MIN: f64 = 5.0;
/// Kafka's console consumer makes up a group id with this prefix, to which no consumer ever returns.
const CONSOLE_GROUP_PREFIX: &str = "console-consumer-";

/// How a group has run since it last started, and how it stopped.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Life {
    /// It has kept up for an hour.
    pub(super) is_service: bool,
    /// It has committed records just after their arrival.
    pub(super) has_kept_up: bool,
    /// It has come back after a long absence, as a batch job does.
    pub(super) is_periodic: bool,
    /// It had not reached the end when it was last active.
    pub(super) left_backlog: bool,
    /// It had kept up, but had stopped committing when it was last active.
    pub(super) stood_still: bool,
    /// Its last member has left, and nothing was committed since.
    pub(super) has_left: bool,
    /// Its last member timed out.
    pub(super) has_crashed: bool,
}

impl Life {
    /// Returns whether the group's absence cannot be a pause between two runs.
    pub(super) fn is_missed(self) -> bool {
        self.is_service || self.stood_still || (self.has_crashed && !self.is_periodic)
    }
}

/// The partitions of one member together, or those without an owner.
#[derive(Clone, Copy, Debug, Default)]
struct Consumer {
    /// The samples between which it last committed in any partition.
    moved_after: i64,
    moved_at: Option<i64>,
    /// Whether it has recently committed within a backlog, so that its other partitions may be waiting for their turn.
    is_busy: bool,
    /// Whether its fetches advance in a partition that stands still.
    is_fetching: bool,
    standing_still: usize,
    repeating: usize,
    records: i64,
    /// Offsets per second.
    reads: f64,
    writes: f64,
    overdue_writes: f64,
    /// Records per second.
    record_rates: (f64, f64),
    window_ms: i64,
}

#[derive(Clone, Copy, Debug)]
struct Verdict {
    state: State,
    cause: Option<Cause>,
    is_note: bool,
}

/// One partition with all that is known about it.
#[derive(Clone, Copy)]
struct Case<'a> {
    topic: &'a TopicSample,
    partition: &'a PartitionSample,
    history: &'a History,
    consumer: &'a Consumer,
    /// Those of the topic's partitions together. Another topic may be a retry topic, so it proves nothing.
    habits: Habits,
}

type Histories<'a> = &'a dyn Fn(&TopicSample, &PartitionSample) -> Option<&'a History>;

pub(super) struct Verdicts<'a> {
    sample: &'a GroupSample,
    life: Life,
    history: Histories<'a>,
    /// By member, and last for the partitions without an owner.
    consumers: Vec<Consumer>,
    is_rebalancing: bool,
}

impl<'a> Verdicts<'a> {
    pub(super) fn new(sample: &'a GroupSample, life: Life, history: Histories<'a>) -> Self {
        let mut consumers = vec![Consumer::default(); sample.members.len() + 1];
        for topic in sample.topics.iter().filter(|topic| topic.is_subscribed || !sample.has_members) {
            for partition in &topic.partitions {
                if let Some(history) = history(topic, partition) {
                    consumers[consumer_index(sample, partition)].add(history);
                }
            }
        }
        Self { sample, life, history, consumers, is_rebalancing: sample.is_in_long_rebalance() }
    }

    /// Returns a report with unsorted partitions. `is_former` returns whether the group has stopped subscribing to a topic.
    pub(super) fn report(&self, is_former: &dyn Fn(&TopicSample) -> bool) -> Group {
        let sample = self.sample;
        let mut partitions = Vec::new();
        let mut unfollowed = Vec::new();
        for topic in &sample.topics {
            let histories = topic.partitions.iter().filter_map(|partition| (self.history)(topic, partition));
            let habits = histories.map(|history| history.habits).fold(Habits::default(), Habits::merge);
            for partition in &topic.partitions {
                let consumer = &self.consumers[consumer_index(sample, partition)];
                let report = match (self.history)(topic, partition).filter(|_| partition.log.is_some()) {
                    _ if is_former(topic) => {
                        Partition { state: State::Unsubscribed, lost: 0, ..offsets(topic, partition) }
                    }
                    Some(history) => self.followed(Case { topic, partition, history, consumer, habits }),
                    None if partition.is_unassigned => {
                        Partition { state: State::Unassigned, ..offsets(topic, partition) }
                    }
                    None => {
                        unfollowed.extend(
                            partition
                                .log
                                .is_some()
                                .then_some((partitions.len(), partition.committed.is_some())),
                        );
                        offsets(topic, partition)
                    }
                };
                let next = partition.share_start.unwrap_or(report.next);
                partitions.push(Partition {
                    topic: topic.name.clone(),
                    partition: partition.index,
                    owner: partition.owner,
                    next,
                    ..report
                });
            }
        }
        let stopped = partitions
            .iter()
            .find(|it| matches!(it.state, State::Stopped | State::Expiring))
            .map(|it| it.is_note);
        for (index, has_committed) in unfollowed {
            let partition = &mut partitions[index];
            let Verdict { state, is_note, .. } = self.unfollowed(partition, has_committed, stopped);
            partition.state = state;
            partition.is_note = is_note;
        }
        if sample.expected_delay == ExpectedDelay::Muted {
            partitions.iter_mut().for_each(|partition| partition.is_note = true);
        }
        let read = partitions.iter().filter(|partition| partition.state != State::Unsubscribed);
        Group {
            id: sample.id.clone(),
            is_share: sample.is_share,
            members: sample.members.clone(),
            committed_ms_ago: sample.committed_ms_ago,
            expected_delay: sample.expected_delay,
            rebalancing_ms: sample.membership.rebalancing_ms,
            topics: read
                .map(|partition| &partition.topic)
                .collect::<BTreeSet<_>>()
                .into_iter()
                .cloned()
                .collect(),
            has_hidden_topics: false,
            partitions,
            ..Group::default()
        }
    }

    /// Judges a partition without a history by its offsets. If the group has `stopped`, that says whether it is only a note.
    fn unfollowed(&self, partition: &Partition, has_committed: bool, stopped: Option<bool>) -> Verdict {
        let has_unread = partition.records > 0 || partition.lost > 0;
        match stopped {
            _ if !has_committed && has_unread => State::Uncommitted.into(),
            _ if has_unread && self.is_abandoned() => self.absent(State::Stopped),
            _ if partition.lost > 0 && self.sample.has_members => State::Lost.into(),
            _ if partition.lost > 0 => self.absent(State::Lost),
            _ if self.sample.has_members => if has_unread { State::Unknown } else { State::Reading }.into(),
            Some(is_note) if has_unread => Verdict::from(State::Stopped).note_if(is_note),
            _ => State::Idle.into(),
        }
    }

    fn followed(&self, case: Case<'_>) -> Partition {
        let Case { topic, history, consumer, .. } = case;
        let verdict = self.judge(case);
        let (reads_per_s, writes_per_s) = record_rates(history);
        let is_exact = history.unread().is_some_and(|it| it.is_exact && it.end >= history.log.end);
        let trails_size_limit = topic.retention_bytes.filter(|_| history.trails_start());
        let retention = trails_size_limit
            .map(|bytes| ("retention.bytes", bytes))
            .or(topic.retention_ms.map(|ms| ("retention.ms", ms)));
        let fetched = history.fetches().filter(|it| it.end.is_some());
        let skipped = history.recently_skipped();
        Partition {
            state: verdict.state,
            cause: verdict.cause,
            is_note: verdict.is_note && skipped == 0,
            next: history.position.max(history.log.start),
            end: history.log.end,
            records: history.records,
            is_upper_bound: topic.may_have_gaps && !is_exact,
            may_have_gaps: topic.may_have_gaps,
            behind_ms: history.behind_ms(),
            waited_ms: history.waited_ms(),
            fetched: fetched.map(|it| (it.furthest.min(history.log.end), i64::from(it.s_ago) * 1_000)),
            repeats: if let Fetching::Repeats(repeats) = history.fetching() { Some(repeats) } else { None },
            has_open_transaction: history.open_transaction().is_some(),
            past_end: history.committed.filter(|_| history.is_past_end),
            lost: skipped.saturating_add(unscanned_records(topic, history.deleted_unread())),
            expires_in_ms: topic
                .retention_ms
                .map(|ms| (ms - history.behind_ms()).max(0))
                .filter(|_| trails_size_limit.is_none()),
            retention: retention
                .filter(|_| verdict.state == State::Expiring)
                .map(|(key, value)| (key.to_owned(), value)),
            reads_per_s,
            writes_per_s,
            owner_rates: Some(consumer.record_rates),
            ..Partition::default()
        }
    }

    /// The first row that applies decides:
    ///
    /// | Facts | State |
    /// |---|---|
    /// | No member owns it | unassigned, with a cause once it is far behind |
    /// | Records, but no commit | uncommitted, with a cause if its consumer repeats or has stopped its fetches |
    /// | No active consumer, records are unread, and the last commit was over a day ago | stopped |
    /// | Records were deleted that the consumer has not fetched | lost |
    /// | Far behind, and the offset stands still although it is not waiting for its turn | see [`Self::standstill`] |
    /// | Overdue, not catching up, and three quarters of the retention are used | expiring |
    /// | Far behind, no active consumer, and not a batch job between its runs | stopped |
    /// | Far behind, and its consumer works through a backlog without catching up soon | behind |
    /// | Otherwise | reading or idle |
    fn judge(&self, case: Case<'_>) -> Verdict {
        let Case { topic, history, consumer, .. } = case;
        let is_active = history.is_active();
        let has_lost = unscanned_records(topic, history.deleted_unread()) > 0;
        let has_unread = history.records > 0 || has_lost;
        let is_far_behind =
            history.is_overdue() && (self.has_expectation() || history.behind_ms() >= FAR_BEHIND_MS);
        let stands_still = is_far_behind && is_active && history.stands_still();
        if case.partition.is_unassigned {
            let may_be_noticed = history.waited_ms() <= METADATA_AGE_MS_MAX && !self.has_expectation();
            return Verdict {
                state: State::Unassigned,
                cause: stands_still.then_some(Cause::NoOwner),
                is_note: stands_still && may_be_noticed && !has_lost,
            };
        }
        let standstill = stands_still.then(|| self.standstill(case)).flatten();
        // A partition stays active for a while after its consumer has left, because that may be a restart.
        let is_present = is_active && !self.life.has_left;
        let present = |state: State| if is_present { state.into() } else { self.absent(state) };
        if history.committed.is_none() && has_unread {
            // Many consumers never commit, so only their fetches can show a fault.
            let is_telling = |it: &Verdict| it.cause.is_some_and(|cause| cause <= Cause::Halted);
            let verdict = standstill.filter(is_telling).unwrap_or(State::Reading.into());
            Verdict { state: State::Uncommitted, ..verdict }
        } else if !is_active && has_unread && self.is_abandoned() {
            self.absent(State::Stopped)
        } else if has_lost {
            present(State::Lost)
        } else if let Some(verdict) = standstill {
            verdict
        } else if history.is_overdue()
            && is_near_deletion(topic, history)
            && !self.is_catching_up(case)
            && !is_read_ahead(history)
        {
            present(State::Expiring)
        } else if !is_present {
            let Life { has_kept_up, is_periodic, left_backlog, .. } = self.life;
            let is_unusual = self.is_missed() || (!is_periodic && (has_kept_up || left_backlog));
            if is_far_behind && is_unusual && !is_active {
                self.absent(State::Stopped)
            } else {
                State::Idle.into()
            }
        } else if is_far_behind && consumer.is_busy && !self.is_catching_up(case) {
            let (reads, writes) = self.rates(consumer);
            let deficit_min = (DEFICIT_SHARE_MIN * consumer.overdue_writes)
                .max(DEFICIT_MIN * 1e3 / consumer.window_ms as f64);
            let falls_behind = writes - reads > deficit_min && case.habits.is_exceeded_by(history);
            Verdict::from(State::Behind).note_if(!falls_behind && !self.has_expectation())
        } else {
            State::Reading.into()
        }
    }

    /// Judges an offset that does not move. Returns `None` if the partition only waits for its turn.
    ///
    /// | The consumer's fetches | Its other partitions | Cause | Harmless cause that may fit |
    /// |---|---|---|---|
    /// | repeat | have a backlog | repeats | it drops prefetched records |
    /// | repeat here alone | advance | fails | |
    /// | repeat | | repeats | |
    /// | do not repeat | have a backlog | none: it takes them in turn | |
    /// | advance | | reads | it commits rarely |
    /// | have every record | | fetched | it commits rarely |
    /// | have stopped | advance | left out | it delays records, unless it has committed younger ones |
    /// | have stopped | stand still | halted | the same, or it may still be working on its last poll |
    /// | are unknown | | unmatched | any of these |
    fn standstill(&self, case: Case<'_>) -> Option<Verdict> {
        let Case { partition, history, consumer, .. } = case;
        if history.is_at_stable_end() {
            let may_be_on_time = history.waited_ms() <= self.sample.transaction_timeout_ms_max;
            return Some(Verdict::from(State::Blocked).note_if(may_be_on_time && !self.has_expectation()));
        }
        let others_advance = consumer.moved_at.zip(history.waiting_since).is_some_and(|(moved_at, since)| {
            consumer.moved_after > since + TOGETHER_MS
                && (consumer.standing_still == 1 || history.time_ms - moved_at <= history.patience_ms())
        });
        let owner = partition.owner.and_then(|index| self.sample.members.get(index));
        let (cause, may_be_harmless) = match history.fetching() {
            Fetching::Repeats(_) if consumer.is_busy => (Cause::Repeats, true),
            Fetching::Repeats(_) if others_advance && consumer.repeating == 1 => (Cause::Fails, false),
            Fetching::Repeats(_) => (Cause::Repeats, false),
            _ if self.is_rebalancing => return Some(State::Rebalancing.into()),
            _ if consumer.is_busy => return None,
            // A share group finishes records one by one, so it has no reason to pause its progress.
            _ if self.sample.is_share => (Cause::Unmatched, false),
            Fetching::Advances | Fetching::Paused => (Cause::Reads, true),
            Fetching::Complete => (Cause::Fetched, true),
            Fetching::Stalled if others_advance => (Cause::LeftOut, !case.habits.is_exceeded_by(history)),
            Fetching::Stalled if consumer.is_fetching => (Cause::LeftOut, true),
            Fetching::Stalled => {
                let may_be_polling = owner.is_some_and(|it| history.waited_ms() <= it.poll_interval_ms)
                    || history.may_be_working();
                (Cause::Halted, may_be_polling || !case.habits.is_exceeded_by(history))
            }
            Fetching::Unknown => (Cause::Unmatched, true),
        };
        let is_note = may_be_harmless && !self.has_expectation();
        Some(Verdict {
            state: if is_note { State::Waiting } else { State::Stuck },
            cause: Some(cause),
            is_note,
        })
    }

    /// Returns the verdict for a group without an active consumer, which may be unused.
    fn absent(&self, state: State) -> Verdict {
        Verdict::from(state).note_if(!self.is_missed())
    }

    fn is_missed(&self) -> bool {
        // A queue is meant to be worked off.
        self.has_expectation()
            || self.sample.is_share
            || (self.life.is_missed() && !self.sample.id.starts_with(CONSOLE_GROUP_PREFIX))
    }

    fn is_abandoned(&self) -> bool {
        !self.sample.has_members
            && !self.has_expectation()
            && self.sample.committed_ms_ago >= Some(ABANDONED_MS)
    }

    fn has_expectation(&self) -> bool {
        matches!(self.sample.expected_delay, ExpectedDelay::Ms(_))
    }

    /// Returns the offsets per second that the consumer processes, and that arrive for it.
    fn rates(&self, consumer: &Consumer) -> (f64, f64) {
        // What it has processed since its last commit does not show in the offsets yet.
        let moved_ms_ago = consumer.moved_at.map_or(0, |time| self.sample.time_ms - time);
        let uncommitted_ms =
            moved_ms_ago.max(self.sample.committed_ms_ago.unwrap_or(0)).min(consumer.window_ms / 2);
        let credit = consumer.window_ms.max(1) as f64 / (consumer.window_ms - uncommitted_ms).max(1) as f64;
        (consumer.reads * credit, consumer.writes)
    }

    /// Returns whether the consumer will reach the end in less time than the partition is behind.
    fn is_catching_up(&self, Case { history, consumer, .. }: Case<'_>) -> bool {
        let (reads, writes) = self.rates(consumer);
        (reads - writes) * history.behind_ms() as f64 / 1e3 >= consumer.records as f64
    }
}

impl Consumer {
    fn add(&mut self, history: &History) {
        let (reads, writes, window_ms) = history.rates();
        let (read_records, written_records) = record_rates(history);
        self.moved_after = self.moved_after.max(history.moved_after);
        self.moved_at = self.moved_at.max(history.moved_at);
        self.is_busy |= history.busy_at.is_some_and(|time| history.time_ms - time <= history.patience_ms());
        if history.stands_still() {
            let fetching = history.fetching();
            self.standing_still += 1;
            self.repeating += usize::from(matches!(fetching, Fetching::Repeats(_)));
            self.is_fetching |= fetching == Fetching::Advances;
        }
        self.records = self.records.saturating_add(history.records);
        self.reads += reads;
        self.writes += writes;
        self.overdue_writes += if history.is_overdue() { writes } else { 0.0 };
        self.record_rates = (self.record_rates.0 + read_records, self.record_rates.1 + written_records);
        self.window_ms = self.window_ms.max(window_ms);
    }
}

impl Verdict {
    fn note_if(self, is_note: bool) -> Self {
        Self { is_note, ..self }
    }
}

impl From<State> for Verdict {
    fn from(state: State) -> Self {
        Self { state, cause: None, is_note: false }
    }
}

fn consumer_index(sample: &GroupSample, partition: &PartitionSample) -> usize {
    partition.owner.unwrap_or(usize::MAX).min(sample.members.len())
}

/// Returns what the offsets alone say about a partition, in the state [`State::Unknown`].
fn offsets(topic: &TopicSample, partition: &PartitionSample) -> Partition {
    let unknown = Partition { state: State::Unknown, ..Partition::default() };
    let Some(log) = &partition.log else { return unknown };
    let next = partition.position(log).max(log.start);
    Partition {
        next,
        end: log.end,
        records: unscanned_records(topic, (log.end - next).max(0)),
        is_upper_bound: topic.may_have_gaps,
        may_have_gaps: topic.may_have_gaps,
        lost: unscanned_records(topic, next - partition.position(log)),
        ..unknown
    }
}

/// Returns the number of records in offsets that cannot be scanned. Many clients do not commit past a transaction's marker, so a
/// single offset is taken for one.
fn unscanned_records(topic: &TopicSample, offsets: i64) -> i64 {
    if offsets == 1 && topic.may_have_gaps { 0 } else { offsets }
}

/// Returns the records per second that are committed and written.
fn record_rates(history: &History) -> (f64, f64) {
    let (reads, writes, _) = history.rates();
    let share = 1.0 - history.unread().map_or(0.0, |unread| unread.overhead);
    (reads * share, writes * share)
}

fn is_near_deletion(topic: &TopicSample, history: &History) -> bool {
    (topic.retention_bytes.is_some() && history.trails_start())
        || topic.retention_ms.is_some_and(|retention| history.behind_ms() >= retention / 4 * 3)
}

/// Returns whether the consumer has fetched the records that it has not committed, so that their deletion costs it nothing.
fn is_read_ahead(history: &History) -> bool {
    history.is_active()
        && history.stands_still()
        && matches!(history.fetching(), Fetching::Advances | Fetching::Complete | Fetching::Paused)
}
