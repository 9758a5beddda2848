//! End offsets of other brokers' partitions as past scrapes saw them. They give a group's lag in time without fetching records.

use std::collections::HashMap;
use std::ops::Range;

use model::{Millis, Offset, TopicPartition};

/// Samples per partition. When they are used up, every second one is dropped, so older periods are covered more coarsely.
const SAMPLES_MAX: usize = 64;

#[derive(Debug, Default)]
pub(super) struct EndHistory(HashMap<TopicPartition, History>);

#[derive(Debug, Default)]
struct History {
    /// The start and end offset at the last scrape; `None` if the leader did not respond.
    log: Option<Range<Offset>>,
    /// Increasing end offsets, each with the time at which it was first seen.
    samples: Vec<(Offset, Millis)>,
}

impl EndHistory {
    /// Records the end offsets of one scrape, and forgets all other partitions.
    pub(super) fn update(&mut self, logs: Vec<(TopicPartition, Option<Range<Offset>>)>, now: Millis) {
        let mut previous = std::mem::take(&mut self.0);
        for (id, log) in logs {
            let mut samples = previous.remove(&id).unwrap_or_default().samples;
            if let Some(log) = &log {
                add_sample(&mut samples, log.end, now);
            }
            self.0.insert(id, History { log, samples });
        }
    }

    /// Returns the offsets from `committed` on that the log has, and the earliest time at which the first was seen to hold a record.
    pub(super) fn position(
        &self,
        id: &TopicPartition,
        committed: Offset,
    ) -> Option<(Range<Offset>, Option<Millis>)> {
        let history = self.0.get(id)?;
        let log = history.log.as_ref()?;
        let next = committed.max(log.start);
        let first_seen = history.samples.iter().find(|(end, _)| *end > next).map(|(_, time)| *time);
        Some((next..log.end, first_seen))
    }
}

fn add_sample(samples: &mut Vec<(Offset, Millis)>, end: Offset, now: Millis) {
    // The end moves back when a log is truncated or a topic is recreated.
    samples.retain(|(known, _)| *known <= end);
    if samples.last().is_some_and(|(known, _)| *known == end) {
        return;
    }
    if samples.len() == SAMPLES_MAX {
        *samples = samples.iter().copied().step_by(2).collect();
    }
    samples.push((end, now));
}

#[test]
fn lag_in_time_is_never_overstated_and_history_is_bounded() {
    let id = TopicPartition { topic: "t".into(), partition: 0 };
    let mut history = EndHistory::default();
    for second in 1..=1000 {
        history.update(vec![(id.clone(), Some(Offset(0)..Offset(second * 10)))], Millis(second * 1000));
    }
    assert!(history.0[&id].samples.len() <= SAMPLES_MAX);
    assert_eq!(history.position(&id, Offset(0)), Some((Offset(0)..Offset(10_000), Some(Millis(1000)))));
    assert_eq!(history.position(&id, Offset(10_000)), Some((Offset(10_000)..Offset(10_000), None)));
    for committed in (0..10_000).step_by(7) {
        let (_, first_seen) = history.position(&id, Offset(committed)).unwrap();
        assert!(first_seen.unwrap() >= Millis((committed / 10 + 1) * 1000));
    }
    let emptied = Offset(10_000)..Offset(10_000);
    history.update(vec![(id.clone(), Some(emptied.clone()))], Millis(0));
    assert_eq!(history.position(&id, Offset(0)), Some((emptied, None)));
    history.update(vec![(id.clone(), None)], Millis(0));
    assert_eq!(history.position(&id, Offset(0)), None);
}
