//! The recent events of each group: joins, departures, rebalances, jumps of its offsets, and changes of its topics.

mod topic_changes;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::clients::{Reason, Trouble};
pub use topic_changes::{Change, TopicChange, TopicChanges};

/// Events that are kept per group.
const EVENTS_MAX: usize = 100;
/// Jumps in the same topic and direction within this time are one event.
const FOLD_MS: i64 = 60_000;
/// The memory of a group's timeline without its id and events.
const TIMELINE_BYTES: usize = 200;

/// A group's events, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timeline {
    /// No event after this Unix time is missing.
    pub since_ms: i64,
    pub events: Vec<Event>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// Unix time.
    pub time_ms: i64,
    #[serde(flatten)]
    pub kind: Kind,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Kind {
    Joined(Process),
    Left(Departure),
    Rebalanced(Rebalance),
    Jumped(Jump),
    TopicChanged(TopicChange),
    /// An event of a newer release.
    #[serde(other)]
    Other,
}

/// The client behind a member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Process {
    pub client_id: String,
    pub address: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Departure {
    #[serde(flatten)]
    pub process: Process,
    /// Why the coordinator removed the member. `None` if the member asked to leave.
    pub eviction: Option<String>,
    /// The client's own explanation. Few libraries send one, and the `consumer` protocol has no field for it.
    pub client_reason: Option<String>,
    /// Whether the member timed out, says that it did, or left after a fatal error.
    pub is_failure: bool,
    /// The error that its client got just before, from any broker. Its ages count back from the departure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_error: Option<Box<Trouble>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rebalance {
    pub reason: String,
    pub client_reason: Option<String>,
    /// `None` until it has ended.
    pub duration_ms: Option<i64>,
    /// The number of members at its end.
    pub members: Option<usize>,
}

/// The first of `count` similar jumps of committed offsets.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Jump {
    pub direction: Direction,
    pub topic: String,
    pub partition: i32,
    /// The previous offset, or the log's end for [`Direction::PastEnd`].
    pub from: i64,
    pub to: i64,
    pub count: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    Backwards,
    /// The consumer has not fetched the records in between.
    Forwards,
    /// A client that is not a member has moved the offset forwards, as a reset does.
    ResetForwards,
    PastEnd,
}

/// What a group's events say about its members now.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Membership {
    /// The number of departures so far.
    pub departures: u64,
    pub last_departure: Option<Departure>,
    pub departed_ms_ago: i64,
    /// The duration of the current rebalance.
    pub rebalancing_ms: Option<i64>,
}

/// The timelines of a broker's groups, within a memory limit.
#[derive(Debug)]
pub struct Timelines {
    groups: HashMap<Arc<str>, Events>,
    bytes: usize,
    bytes_max: usize,
    /// The time of the latest event that was dropped with its whole timeline.
    evicted_ms: i64,
    /// When events of unknown groups were last lost.
    lost_ms: i64,
}

#[derive(Debug, Default)]
struct Events {
    events: VecDeque<Event>,
    since_ms: i64,
    departures: u64,
    /// The number of departures that [`Timelines::take_departures`] has returned.
    taken_departures: u64,
    /// The start of the current rebalance.
    rebalancing_since: Option<i64>,
    is_confirmed: bool,
}

impl Timelines {
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self { groups: HashMap::new(), bytes: 0, bytes_max, evicted_ms: 0, lost_ms: 0 }
    }

    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds an event. A rebalance that starts during another one is part of it.
    pub fn add(&mut self, group_id: &Arc<str>, event: Event) {
        let since_ms = self.evicted_ms;
        let before = self.groups.get(group_id).map_or(0, |events| events.bytes(group_id));
        let events = self
            .groups
            .entry(Arc::clone(group_id))
            .or_insert_with(|| Events { since_ms, ..Events::default() });
        events.add(event);
        self.bytes = self.bytes - before + events.bytes(group_id);
        if self.bytes > self.bytes_max {
            self.evict();
        }
    }

    /// Ends the group's current rebalance. One that leaves no members is dropped, because it has paused nobody.
    pub fn end_rebalance(&mut self, group_id: &str, time_ms: i64, members: usize) {
        let Some(timeline) = self.groups.get_mut(group_id) else { return };
        let Some(started_ms) = timeline.rebalancing_since.take() else { return };
        let before = timeline.bytes(group_id);
        let Some(index) = timeline.events.iter().rposition(|it| matches!(it.kind, Kind::Rebalanced(_)))
        else {
            return;
        };
        if members == 0 {
            timeline.events.remove(index);
        } else if let Kind::Rebalanced(rebalance) = &mut timeline.events[index].kind {
            rebalance.duration_ms = Some((time_ms - started_ms).max(0));
            rebalance.members = Some(members);
        }
        self.bytes = self.bytes - before + timeline.bytes(group_id);
    }

    /// Returns up to `count` departures that no earlier call has returned, with their groups and times. Each group's latest come first.
    pub fn take_departures(&mut self, count: usize) -> Vec<(Arc<str>, i64, Process)> {
        let mut taken = Vec::new();
        for (id, timeline) in &mut self.groups {
            let new =
                timeline.departures - std::mem::replace(&mut timeline.taken_departures, timeline.departures);
            let departures = timeline.events.iter().rev().filter_map(|event| match &event.kind {
                Kind::Left(departure) => Some((Arc::clone(id), event.time_ms, departure.process.clone())),
                _ => None,
            });
            taken
                .extend(departures.take(usize::try_from(new).unwrap_or(usize::MAX).min(count - taken.len())));
        }
        taken
    }

    /// Adds a client's last error to its departures at `time_ms`.
    pub fn add_last_error(&mut self, group_id: &str, time_ms: i64, process: &Process, error: &Trouble) {
        let Some(timeline) = self.groups.get_mut(group_id) else { return };
        let before = timeline.bytes(group_id);
        for event in timeline.events.iter_mut().filter(|event| event.time_ms == time_ms) {
            if let Kind::Left(departure) = &mut event.kind
                && departure.process == *process
            {
                departure.is_failure |=
                    error.is_fatal && matches!(error.reason, Reason::Denied | Reason::RequestFailed);
                departure.last_error = Some(Box::new(error.clone()));
            }
        }
        self.bytes = self.bytes - before + timeline.bytes(group_id);
        if self.bytes > self.bytes_max {
            self.evict();
        }
    }

    /// Notes that events up to `time_ms` may be missing, among them the ends of rebalances.
    pub fn note_loss(&mut self, time_ms: i64) {
        self.lost_ms = time_ms;
        self.groups.values_mut().for_each(|events| events.rebalancing_since = None);
    }

    /// Notes that the group still exists.
    pub fn confirm(&mut self, group_id: &str) {
        if let Some(events) = self.groups.get_mut(group_id) {
            events.is_confirmed = true;
        }
    }

    /// Drops the timelines that were not confirmed since the previous call, unless they have an event after `recent_ms`.
    pub fn end_round(&mut self, recent_ms: i64) {
        self.groups
            .retain(|_, events| std::mem::take(&mut events.is_confirmed) || events.latest_ms() > recent_ms);
        self.groups.shrink_to(2 * self.groups.len());
        self.bytes = self.groups.iter().map(|(id, events)| events.bytes(id)).sum();
    }

    /// Returns the group's latest `count` events. `loaded_ms` is the time since which this broker has coordinated the group.
    #[must_use]
    pub fn timeline(&self, group_id: &str, loaded_ms: i64, count: usize) -> Timeline {
        let since_ms = loaded_ms.max(self.lost_ms);
        let Some(Events { events, since_ms: own_ms, .. }) = self.groups.get(group_id) else {
            return Timeline { since_ms: since_ms.max(self.evicted_ms), events: Vec::new() };
        };
        let omitted = events.len().saturating_sub(count);
        let omitted_ms = events.iter().take(omitted).map(|event| event.time_ms).max().unwrap_or(0);
        Timeline {
            since_ms: since_ms.max(*own_ms).max(omitted_ms),
            events: events.range(omitted..).cloned().collect(),
        }
    }

    /// See [`Self::timeline`] for `loaded_ms`.
    #[must_use]
    pub fn membership(&self, group_id: &str, loaded_ms: i64, now_ms: i64) -> Membership {
        let Some(timeline) = self.groups.get(group_id) else { return Membership::default() };
        let mut current = timeline.events.iter().rev().take_while(|event| event.time_ms >= loaded_ms);
        let departure = current.find_map(|event| match &event.kind {
            Kind::Left(departure) => Some((departure, event.time_ms)),
            _ => None,
        });
        Membership {
            departures: timeline.departures,
            last_departure: departure.map(|(departure, _)| departure.clone()),
            departed_ms_ago: departure.map_or(0, |(_, time_ms)| (now_ms - time_ms).max(0)),
            rebalancing_ms: timeline
                .rebalancing_since
                .filter(|ms| *ms >= loaded_ms)
                .map(|ms| (now_ms - ms).max(0)),
        }
    }

    /// Drops the timelines that have been quiet for longest, until a quarter of the memory is free.
    fn evict(&mut self) {
        let mut by_age: Vec<_> =
            self.groups.iter().map(|(id, events)| (events.latest_ms(), Arc::clone(id))).collect();
        by_age.sort_unstable();
        for (latest_ms, id) in by_age {
            if self.bytes <= self.bytes_max / 4 * 3 {
                break;
            }
            self.bytes -= self.groups.remove(&id).map_or(0, |events| events.bytes(&id));
            self.evicted_ms = self.evicted_ms.max(latest_ms);
        }
    }
}

impl Events {
    fn add(&mut self, event: Event) {
        match &event.kind {
            Kind::Left(_) => self.departures += 1,
            Kind::Rebalanced(_) if self.rebalancing_since.is_some() => return,
            Kind::Rebalanced(_) => self.rebalancing_since = Some(event.time_ms),
            Kind::Jumped(jump) => {
                let recent =
                    self.events.iter_mut().rev().take_while(|it| event.time_ms - it.time_ms < FOLD_MS);
                let mut jumps = recent
                    .map_while(|it| if let Kind::Jumped(jump) = &mut it.kind { Some(jump) } else { None });
                if let Some(similar) =
                    jumps.find(|it| it.direction == jump.direction && it.topic == jump.topic)
                {
                    similar.count = similar.count.saturating_add(jump.count);
                    return;
                }
            }
            Kind::Joined(_) | Kind::TopicChanged(_) | Kind::Other => {}
        }
        if self.events.len() == EVENTS_MAX {
            self.since_ms = self.events.pop_front().map_or(self.since_ms, |dropped| dropped.time_ms);
        }
        self.events.push_back(event);
    }

    fn latest_ms(&self) -> i64 {
        self.events.back().map_or(0, |event| event.time_ms)
    }

    fn bytes(&self, group_id: &str) -> usize {
        let texts: usize = self.events.iter().map(|event| event.kind.text_bytes()).sum();
        TIMELINE_BYTES + group_id.len() + self.events.capacity() * size_of::<Event>() + texts
    }
}

impl Kind {
    fn text_bytes(&self) -> usize {
        match self {
            Self::Joined(process) => process.text_bytes(),
            Self::Left(departure) => departure.text_bytes(),
            Self::Rebalanced(rebalance) => {
                rebalance.reason.len() + rebalance.client_reason.as_ref().map_or(0, String::len)
            }
            Self::Jumped(jump) => jump.topic.len(),
            Self::TopicChanged(change) => change.topic.len() + change.settings.len(),
            Self::Other => 0,
        }
    }
}

impl Process {
    fn text_bytes(&self) -> usize {
        self.client_id.len() + self.address.len()
    }
}

impl Departure {
    pub(crate) fn text_bytes(&self) -> usize {
        let error_bytes = self.last_error.as_deref().map_or(0, |it| {
            let failure_bytes = it.failure.as_ref().map_or(0, |it| it.request.len() + it.error.len());
            size_of_val(it) + it.resource.parts().1.len() + it.detail.len() + failure_bytes
        });
        self.process.text_bytes()
            + error_bytes
            + self.eviction.iter().chain(&self.client_reason).map(String::len).sum::<usize>()
    }

    /// Returns the words that follow "left", with their leading space or comma.
    #[must_use]
    pub fn manner(&self) -> String {
        match (&self.eviction, &self.client_reason) {
            (Some(eviction), _) => format!(", removed by the coordinator: {eviction}"),
            (None, Some(reason)) => format!(", saying \"{reason}\""),
            (None, None) => " without giving a reason".to_owned(),
        }
    }

    /// Returns the same as words that follow "because".
    #[must_use]
    pub fn cause(&self) -> String {
        match (&self.eviction, &self.client_reason) {
            (Some(eviction), _) => format!("the coordinator removed it: {eviction}"),
            (None, Some(reason)) => format!("it asked to leave, saying \"{reason}\""),
            (None, None) => "it asked to leave".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(time_ms: i64) -> Event {
        Event { time_ms, kind: Kind::Joined(Process { client_id: "c".repeat(200), address: String::new() }) }
    }

    #[test]
    fn a_timeline_is_complete_since_the_time_that_it_states() {
        let mut timelines = Timelines::new(100_000);
        let mut truth = HashMap::<Arc<str>, Vec<i64>>::new();
        for time_ms in 1..5_000 {
            // One busy group, and many that return after they were evicted.
            let id: Arc<str> =
                if time_ms % 2 == 0 { "busy".into() } else { (time_ms % 701).to_string().into() };
            timelines.add(&id, joined(time_ms));
            truth.entry(id).or_default().push(time_ms);
            assert!(timelines.bytes() <= 100_000);
        }
        for (id, times) in truth {
            for count in [3, usize::MAX] {
                let Timeline { since_ms, events } = timelines.timeline(&id, 0, count);
                let kept = events.iter().map(|it| it.time_ms).filter(|ms| *ms > since_ms);
                assert!(kept.eq(times.iter().copied().filter(|ms| *ms > since_ms)), "{id}");
            }
        }
        assert_eq!(timelines.timeline("busy", 0, usize::MAX).events.len(), EVENTS_MAX);
    }

    #[test]
    fn a_rebalance_lasts_from_its_first_cause_to_its_end() {
        let (mut timelines, id) = (Timelines::new(100_000), Arc::from("g"));
        let rebalance = |duration_ms, members| {
            Kind::Rebalanced(Rebalance {
                reason: "member left".to_owned(),
                client_reason: None,
                duration_ms,
                members,
            })
        };
        for time_ms in [10, 20] {
            timelines.add(&id, Event { time_ms, kind: rebalance(None, None) });
        }
        assert_eq!(timelines.membership(&id, 0, 25).rebalancing_ms, Some(15));
        assert_eq!(
            timelines.membership(&id, 15, 25).rebalancing_ms,
            None,
            "another broker has coordinated it since"
        );
        timelines.end_rebalance(&id, 40, 2);
        assert_eq!(
            timelines.timeline(&id, 0, 9).events,
            [Event { time_ms: 10, kind: rebalance(Some(30), Some(2)) }]
        );
    }
}
