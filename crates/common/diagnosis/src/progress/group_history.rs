//! Summarizes the samples of one group. A running group has a history for each partition; any other keeps only its worst one.

use std::collections::HashMap;

use super::first_stops::FirstStops;
use super::history::{Context, Habits, History};
use super::verdict::{Life, Verdicts};
use super::{
    ExpectedDelay, FAR_BEHIND_MS, Group, GroupSample, HOUR_MS, MINUTE_MS, PATIENCE_MS, PartitionSample,
    TopicSample,
};
use crate::timeline::{Departure, Direction, Jump, Process};

/// A consumer that stays this long although it keeps up is a service. A batch job would have ended.
const SERVICE_MS: i64 = HOUR_MS;
/// A consumer that assigns its partitions itself counts as running for this long after a commit.
const COMMIT_INTERVAL_MS_MAX: i64 = HOUR_MS;
/// Rates cover between one and two such periods, unless the patience is longer.
const RATE_PERIOD_MS: i64 = 2 * MINUTE_MS;
/// The memory of a history without its partitions and names, with its place in a hash table.
const GROUP_BYTES: usize = size_of::<GroupHistory>() + 64;

/// A topic's id and a partition's index.
type Key = (u64, i32);

/// How many partitions of a group have a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    All,
    /// The one with the most unread offsets, and any that have recently lost records.
    Summary,
}

/// A request for an [`Inspection`](super::Inspection).
#[derive(Clone, Debug)]
pub struct Question {
    /// Indexes into the sample's topics, and into that topic's partitions.
    pub topic: usize,
    pub partition: usize,
    /// The offset from which to count the unread records, if they must be counted.
    pub count_from: Option<i64>,
    /// The client whose fetches are wanted.
    pub consumer: Option<Process>,
}

#[derive(Debug, Default)]
pub struct GroupHistory {
    /// Sorted by key.
    partitions: Vec<(Key, History)>,
    /// The topics with offsets that the last members did not subscribe to.
    former_topics: Vec<u64>,
    life: Life,
    first_stops: FirstStops,
    /// When the group last had a member, or an offset moved.
    active_at: Option<i64>,
    /// Since when the running group has not been overdue.
    on_time_since: i64,
    period_began_at: i64,
    departures: u64,
    /// The last departure, and its time.
    departure: Option<Box<(Departure, i64)>>,
    was_rebalancing: bool,
}

impl GroupHistory {
    /// Returns the detail that a group deserves if memory allows, or `None` if it needs no history.
    #[must_use]
    pub fn wanted_detail(&self, sample: &GroupSample) -> Option<Detail> {
        let committed_ms_ago = sample.committed_ms_ago.unwrap_or(i64::MAX);
        let departed_ms_ago =
            sample.membership.last_departure.as_ref().map(|_| sample.membership.departed_ms_ago);
        let is_running = match departed_ms_ago.filter(|ms| *ms <= committed_ms_ago) {
            // A consumer that crashes and restarts is no member most of the time.
            Some(ms) => ms < FAR_BEHIND_MS,
            None => committed_ms_ago < COMMIT_INTERVAL_MS_MAX,
        };
        if sample.has_members || is_running {
            return Some(Detail::All);
        }
        (self.has_seen_consumer() || partitions(sample).any(|(_, it)| it.unread_offsets() > 0))
            .then_some(Detail::Summary)
    }

    /// Returns whether a consumer was seen in the last ten minutes.
    #[must_use]
    pub fn is_running(&self, sample: &GroupSample) -> bool {
        self.active_at.is_some_and(|time| sample.time_ms - time < FAR_BEHIND_MS)
    }

    #[must_use]
    pub fn has_seen_consumer(&self) -> bool {
        self.active_at.is_some()
    }

    /// Returns an upper bound on the memory that the history takes, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let departure = self.departure.as_ref().map_or(0, |it| size_of_val(&**it) + it.0.text_bytes());
        Self::bytes_of(self.partitions.capacity())
            + departure
            + size_of_val(&*self.former_topics)
            + self.first_stops.bytes()
    }

    /// Estimates [`Self::bytes`] after `sample` has been observed.
    #[must_use]
    pub fn bytes_for(sample: &GroupSample, detail: Detail) -> usize {
        Self::bytes_of(if detail == Detail::All { partitions(sample).count() } else { 1 })
    }

    fn bytes_of(partitions: usize) -> usize {
        GROUP_BYTES + partitions * (size_of::<Key>() + History::BYTES_MAX)
    }

    /// Returns what to ask the partitions' brokers before `sample` is observed.
    #[must_use]
    pub fn questions(&self, sample: &GroupSample) -> Vec<Question> {
        let mut questions = Vec::new();
        if sample.expected_delay == ExpectedDelay::Muted {
            return questions;
        }
        let recent_member =
            sample.membership.last_departure.as_ref().filter(|_| has_recent_departure(sample));
        for (topic_index, topic) in
            sample.topics.iter().enumerate().filter(|(_, it)| !self.is_former(sample, it))
        {
            for (index, partition) in topic.partitions.iter().enumerate() {
                let Some(log) = &partition.log else { continue };
                let history = self.history(topic, partition);
                let owner = partition.owner.and_then(|index| sample.members.get(index));
                // Its consumer may have fetched the deleted records in time.
                let may_have_lost = owner.is_some() && partition.position(log) < log.start;
                if !may_have_lost && !history.is_some_and(|it| it.needs_inspection(sample.time_ms)) {
                    continue;
                }
                let owner =
                    owner.map(|it| Process { client_id: it.client_id.clone(), address: it.address.clone() });
                let consumer = owner.or_else(|| Some(recent_member?.process.clone()));
                let from = partition.share_start.unwrap_or(partition.position(log)).max(log.start);
                let count_from = history.is_none_or(|it| it.needs_scan(partition, log)).then_some(from);
                if count_from.is_some() || consumer.is_some() || history.is_some_and(History::is_active) {
                    questions.push(Question { topic: topic_index, partition: index, count_from, consumer });
                }
            }
        }
        questions
    }

    /// Adds a sample, and returns the jumps of offsets that only samples reveal.
    pub fn observe(&mut self, sample: &GroupSample, detail: Detail) -> Vec<Jump> {
        let context = self.context(sample);
        if context.begins_period {
            self.period_began_at = sample.time_ms;
        }
        let has_consumer =
            sample.has_members || (context.departures > self.departures && has_recent_departure(sample));
        let mut identities = HashMap::<_, usize>::new();
        sample
            .members
            .iter()
            .for_each(|it| *identities.entry((&it.client_id, &it.address)).or_default() += 1);
        let worst = self.worst(sample);
        let habits = self.habits();
        let was_absent = self.active_at.is_none_or(|time| sample.time_ms - time > self.patience_ms());
        let mut previous: HashMap<Key, History> = std::mem::take(&mut self.partitions).into_iter().collect();
        let mut jumps = Vec::new();
        for (topic, partition) in partitions(sample) {
            let key = (topic.id, partition.index);
            let history = previous.remove(&key);
            if detail == Detail::Summary
                && Some(key) != worst
                && history.as_ref().is_none_or(|it| it.recently_skipped() == 0)
            {
                continue;
            }
            let Some(log) = &partition.log else {
                self.partitions.extend(history.map(|history| (key, history)));
                continue;
            };
            let owner = partition.owner.and_then(|index| sample.members.get(index));
            let context = Context {
                has_consumer: has_consumer && topic.is_subscribed && !self.is_former(sample, topic),
                has_twins: owner.is_some_and(|it| identities[&(&it.client_id, &it.address)] > 1),
                ..context
            };
            let habits = habits.get(&topic.id).copied().unwrap_or_default();
            // Records of a former topic were not lost, so a return to it starts anew.
            let is_returning = self.former_topics.contains(&topic.id)
                && history.as_ref().is_some_and(|it| it.committed != partition.committed);
            let mut history = history
                .filter(|_| !is_returning)
                .unwrap_or_else(|| History::new(&context, partition, log, habits));
            if is_returning {
                self.former_topics.retain(|id| *id != topic.id);
            }
            let was_past_end = history.is_past_end;
            let jump = |direction, from, to| Jump {
                direction,
                topic: topic.name.clone(),
                partition: partition.index,
                from,
                to,
                count: 1,
            };
            jumps.extend(
                history
                    .observe(&context, partition, log)
                    .map(|it| jump(Direction::Forwards, it.start, it.end)),
            );
            if let Some(committed) = history.committed.filter(|_| history.is_past_end && !was_past_end) {
                jumps.push(jump(Direction::PastEnd, log.end, committed));
            }
            self.partitions.push((key, history));
        }
        self.keep_absent(previous, sample.time_ms, detail);
        self.observe_life(sample, has_consumer, was_absent);
        if !self.first_stops.is_empty() || self.partitions.iter().any(|(_, it)| it.stands_still()) {
            let current = self.verdicts(sample);
            self.first_stops.observe(&current, sample.time_ms);
        }
        jumps
    }

    /// Returns the state of each partition. `sample` supplies the members, and the offsets of partitions without a history.
    #[must_use]
    pub fn report(&self, sample: &GroupSample) -> Group {
        let mut group = self.verdicts(sample);
        self.first_stops.apply(&mut group, sample.time_ms);
        group.sort_partitions();
        group
    }

    /// Judges the partitions by the current evidence alone.
    fn verdicts(&self, sample: &GroupSample) -> Group {
        let history = |topic: &TopicSample, partition: &PartitionSample| self.history(topic, partition);
        let is_former = |topic: &TopicSample| self.is_former(sample, topic);
        let last_departure = self
            .departure
            .as_deref()
            .map(|(departure, time_ms)| (departure.clone(), (sample.time_ms - time_ms).max(0)));
        Group { last_departure, ..Verdicts::new(sample, self.life, &history).report(&is_former) }
    }

    /// Keeps the recent histories that a sample lacked. A partition without a commit is absent while it has no owner, and a share
    /// group's while its coordinator does not respond.
    fn keep_absent(&mut self, absent: HashMap<Key, History>, now: i64, detail: Detail) {
        self.partitions.extend(
            absent.into_iter().filter(|(_, it)| detail == Detail::All && now - it.time_ms < FAR_BEHIND_MS),
        );
        self.partitions.sort_unstable_by_key(|(key, _)| *key);
        self.partitions.shrink_to_fit();
    }

    fn context(&self, sample: &GroupSample) -> Context {
        Context {
            time_ms: sample.time_ms,
            expected_delay: sample.expected_delay,
            has_consumer: false,
            begins_period: sample.time_ms - self.period_began_at >= self.patience_ms().max(RATE_PERIOD_MS),
            is_released: self.was_rebalancing && !sample.is_in_long_rebalance(),
            has_twins: false,
            departures: sample.membership.departures,
            members: sample.members.len(),
        }
    }

    /// Follows how the group runs and stops, after its partitions have been observed.
    fn observe_life(&mut self, sample: &GroupSample, has_consumer: bool, was_absent: bool) {
        let now = sample.time_ms;
        let histories = || self.partitions.iter().map(|(_, history)| history);
        let has_moved = histories().any(|it| it.moved_at == Some(now));
        if sample.has_members {
            self.former_topics =
                sample.topics.iter().filter(|it| !it.is_subscribed).map(|it| it.id).collect();
        }
        if let Some(departure) = &sample.membership.last_departure {
            self.departure = Some(Box::new((departure.clone(), now - sample.membership.departed_ms_ago)));
        }
        self.departures = sample.membership.departures;
        self.was_rebalancing = sample.is_in_long_rebalance();
        if has_consumer || has_moved {
            if was_absent {
                let is_periodic =
                    self.active_at.is_some_and(|time| now - time >= FAR_BEHIND_MS) && !self.life.is_missed();
                self.life = Life { is_periodic, ..Life::default() };
                self.on_time_since = now;
            }
            if histories().any(History::is_overdue) {
                self.on_time_since = now;
            }
            self.active_at = Some(now);
            self.life.is_service |= now - self.on_time_since >= SERVICE_MS && self.patience_ms() < SERVICE_MS;
            self.life.has_kept_up |= histories().any(|it| it.habits.has_kept_up());
            self.life.left_backlog = histories().any(|it| !it.has_finished && it.is_active());
            self.life.stood_still =
                histories().any(|it| it.stands_still() && it.committed.is_some() && it.habits.has_kept_up());
        }
        // A later commit shows that a consumer without membership has taken over, or that an operator has reset the group.
        let is_last_sign = sample
            .committed_ms_ago
            .is_none_or(|ms| self.departure.as_ref().is_some_and(|it| now - it.1 <= ms));
        self.life.has_left = is_last_sign && !sample.has_members && self.departure.is_some();
        self.life.has_crashed =
            self.life.has_left && self.departure.as_ref().is_some_and(|it| it.0.is_failure);
    }

    fn patience_ms(&self) -> i64 {
        self.partitions.iter().map(|(_, history)| history.patience_ms()).max().unwrap_or(PATIENCE_MS)
    }

    /// Returns the habits of each topic's partitions together.
    fn habits(&self) -> HashMap<u64, Habits> {
        let mut topics = HashMap::<u64, Habits>::new();
        for ((topic, _), history) in &self.partitions {
            let habits = topics.entry(*topic).or_default();
            *habits = habits.merge(history.habits);
        }
        topics
    }

    fn history(&self, topic: &TopicSample, partition: &PartitionSample) -> Option<&History> {
        let index =
            self.partitions.binary_search_by_key(&(topic.id, partition.index), |(key, _)| *key).ok()?;
        Some(&self.partitions[index].1)
    }

    /// Returns the partition that represents the group in a summary.
    fn worst(&self, sample: &GroupSample) -> Option<Key> {
        let read = partitions(sample).filter(|(topic, _)| !self.is_former(sample, topic));
        let worst = read.max_by_key(|(topic, it)| {
            (it.unread_offsets() > 0, self.is_only_history(topic, it), it.unread_offsets())
        });
        worst.map(|(topic, it)| (topic.id, it.index))
    }

    /// Returns whether the partition represents a summarized group already. Changing it would restart the clock.
    fn is_only_history(&self, topic: &TopicSample, partition: &PartitionSample) -> bool {
        matches!(&*self.partitions, [(key, history)] if *key == (topic.id, partition.index) && history.records > 0)
    }

    fn is_former(&self, sample: &GroupSample, topic: &TopicSample) -> bool {
        if sample.has_members { !topic.is_subscribed } else { self.former_topics.contains(&topic.id) }
    }
}

fn partitions(sample: &GroupSample) -> impl Iterator<Item = (&TopicSample, &PartitionSample)> {
    sample.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (topic, partition)))
}

fn has_recent_departure(sample: &GroupSample) -> bool {
    sample.membership.last_departure.is_some() && sample.membership.departed_ms_ago <= PATIENCE_MS
}
