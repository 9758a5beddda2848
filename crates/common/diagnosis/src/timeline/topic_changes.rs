//! The recent changes of all topics. They are kept once per broker, and merged into a group's timeline when that is requested.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::{EVENTS_MAX, Event, Kind, Timeline};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TopicChange {
    pub topic: String,
    pub change: Change,
    /// The number of partitions after the change, or at the deletion.
    pub partitions: i32,
    /// The keys that were set or removed, separated by commas. Their values need a permission of their own.
    pub settings: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    Created,
    Deleted,
    PartitionsAdded,
    SettingsChanged,
    /// A change of a newer release.
    #[serde(other)]
    Other,
}

#[derive(Debug)]
pub struct TopicChanges {
    /// With their Unix times, the oldest first.
    changes: VecDeque<(i64, TopicChange)>,
    bytes: usize,
    bytes_max: usize,
    /// The time of the latest change that was dropped.
    dropped_ms: i64,
}

impl TopicChanges {
    #[must_use]
    pub fn new(bytes_max: usize) -> Self {
        Self { changes: VecDeque::new(), bytes: 0, bytes_max, dropped_ms: 0 }
    }

    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn add(&mut self, time_ms: i64, change: TopicChange) {
        self.bytes += change.bytes();
        self.changes.push_back((time_ms, change));
        while self.bytes > self.bytes_max
            && let Some((time_ms, dropped)) = self.changes.pop_front()
        {
            self.bytes -= dropped.bytes();
            self.dropped_ms = time_ms;
        }
    }

    /// Adds the changes of the topics for which `is_read` holds to a group's timeline.
    pub fn merge_into(&self, timeline: &mut Timeline, is_read: &dyn Fn(&str) -> bool) {
        // Every topic was created before its groups, so a creation is an event only for a group that had one before.
        let first_ms = timeline.events.first().map_or(i64::MAX, |event| event.time_ms);
        let changes = self.changes.iter().filter(|(time_ms, it)| {
            *time_ms >= timeline.since_ms
                && (it.change != Change::Created || *time_ms >= first_ms)
                && is_read(&it.topic)
        });
        let mut events: Vec<Event> = changes
            .map(|(time_ms, it)| Event { time_ms: *time_ms, kind: Kind::TopicChanged(it.clone()) })
            .collect();
        // A change precedes the rebalance that it causes within the same millisecond.
        events.append(&mut timeline.events);
        events.sort_by_key(|event| event.time_ms);
        let omitted_ms =
            events.drain(..events.len().saturating_sub(EVENTS_MAX)).map(|event| event.time_ms).max();
        timeline.since_ms = timeline.since_ms.max(self.dropped_ms).max(omitted_ms.unwrap_or(0));
        timeline.events = events;
    }
}

impl TopicChange {
    /// Includes the spare room of a queue, which doubles its capacity.
    fn bytes(&self) -> usize {
        2 * size_of::<(i64, Self)>() + self.topic.len() + self.settings.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(topic: &str, change: Change) -> TopicChange {
        TopicChange { topic: topic.to_owned(), change, partitions: 1, settings: String::new() }
    }

    #[test]
    fn a_group_gets_the_changes_of_its_topics_and_learns_of_dropped_ones() {
        let mut changes = TopicChanges::new(1_000);
        changes.add(10, change("own", Change::Created));
        changes.add(30, change("own", Change::PartitionsAdded));
        changes.add(35, change("other", Change::Deleted));
        let merged = |changes: &TopicChanges| {
            let events = [20, 40].map(|time_ms| Event { time_ms, kind: Kind::Other }).into();
            let mut timeline = Timeline { since_ms: 5, events };
            changes.merge_into(&mut timeline, &|topic| topic == "own");
            (timeline.since_ms, timeline.events.iter().map(|it| it.time_ms).collect::<Vec<_>>())
        };
        assert_eq!(merged(&changes), (5, vec![20, 30, 40]));
        (0..100).for_each(|_| changes.add(50, change("other", Change::Created)));
        assert!(changes.bytes() <= 1_000);
        assert_eq!(merged(&changes), (50, vec![20, 40]));
    }
}
