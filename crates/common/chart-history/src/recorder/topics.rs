//! The series of a broker's busiest topics.
//!
//! For every other topic, the broker knows until when it had traffic or data. So it can tell a quiet topic, whose traffic
//! is zero, from one whose traffic is unknown.

use std::collections::HashMap;

use model::Uuid;

use super::Rings;
use crate::ranking;
use crate::report::Traffic;

/// The number of topics that have a series on one broker.
pub const TOPICS_MAX: usize = 64;
/// Halves a score in an hour of samples, so that a busy topic keeps its series when an incident stops its traffic.
const SCORE_DECAY: f32 = 0.998;

/// The activity of a topic's replicas on one broker between two samples.
#[derive(Clone, Copy, Debug, Default)]
pub struct TopicInterval {
    pub id: Uuid,
    pub traffic: Traffic,
    /// Bytes received as a follower. They count only towards the topic's rank.
    pub replicated_bytes: f32,
    /// The size of the logs at the later sample.
    pub disk_bytes: u64,
}

#[derive(Debug, Default)]
pub(super) struct Topics {
    ranks: HashMap<Uuid, Rank>,
    series: HashMap<Uuid, Rings<Slot>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Rank {
    /// Recent bytes in and out.
    score: f32,
    /// Slots that start at or before this time have unknown traffic.
    traffic_missed_ms: Option<i64>,
    /// The same for the size of the logs.
    disk_missed_ms: Option<i64>,
}

/// A slot is stored only if it has traffic or a new size.
#[derive(Debug, Default)]
struct Slot {
    traffic: Traffic,
    disk_bytes: u64,
}

impl Topics {
    pub(super) fn record(&mut self, start_ms: i64, topics: &[TopicInterval]) {
        self.rank(start_ms, topics);
        for topic in topics {
            let has_traffic = !topic.traffic.is_zero();
            if let Some(series) = self.series.get_mut(&topic.id) {
                // After the clock was set back, the newest slot is in the future and must go.
                let newest = series.fine.iter().next_back();
                if has_traffic
                    || newest
                        .is_none_or(|(time, slot)| time > start_ms || slot.disk_bytes != topic.disk_bytes)
                {
                    for slot in series.at(start_ms) {
                        slot.traffic.add(&topic.traffic);
                        slot.disk_bytes = topic.disk_bytes;
                    }
                }
            } else if let Some(rank) = self.ranks.get_mut(&topic.id) {
                rank.traffic_missed_ms = has_traffic.then_some(start_ms).or(rank.traffic_missed_ms);
                rank.disk_missed_ms = (topic.disk_bytes > 0).then_some(start_ms).or(rank.disk_missed_ms);
            }
        }
    }

    /// Updates the scores, forgets deleted topics, and gives the series to the busiest.
    fn rank(&mut self, start_ms: i64, topics: &[TopicInterval]) {
        let ranks = topics.iter().map(|topic| {
            let mut rank = self.ranks.get(&topic.id).copied().unwrap_or_default();
            let bytes = topic.traffic.bytes_in + topic.traffic.bytes_out + topic.replicated_bytes;
            rank.score = rank.score * SCORE_DECAY + bytes;
            for missed_ms in [&mut rank.traffic_missed_ms, &mut rank.disk_missed_ms] {
                // The clock may have been set back.
                *missed_ms = missed_ms.map(|missed_ms| missed_ms.min(start_ms));
            }
            (topic.id, rank)
        });
        self.ranks = ranks.collect();
        self.series.retain(|id, _| self.ranks.contains_key(id));
        let scores = self.ranks.iter().map(|(id, rank)| (*id, rank.score));
        let (holders, candidates): (Vec<_>, Vec<_>) =
            scores.partition(|(id, _)| self.series.contains_key(id));
        for (admitted, evicted) in ranking::admit(candidates, holders, TOPICS_MAX) {
            if let Some(evicted) = evicted {
                self.series.remove(&evicted);
                self.ranks.entry(evicted).and_modify(|rank| {
                    (rank.traffic_missed_ms, rank.disk_missed_ms) = (Some(start_ms), Some(start_ms));
                });
            }
            self.series.insert(admitted, Rings::new());
        }
    }

    /// Returns a topic's traffic and size in the slot that starts at `time_ms`, each if it is known.
    pub(super) fn at(&self, id: Uuid, range_ms: i64, time_ms: i64) -> (Option<Traffic>, Option<u64>) {
        let rank = self.ranks.get(&id).copied().unwrap_or_default();
        let is_known = |missed_ms: Option<i64>| missed_ms.is_none_or(|missed_ms| missed_ms < time_ms);
        let latest = self.series.get(&id).and_then(|series| series.of(range_ms).latest_at(time_ms));
        let traffic = latest.filter(|(time, _)| *time == time_ms).map(|(_, slot)| slot.traffic);
        let disk_bytes = latest.map_or(0, |(_, slot)| slot.disk_bytes);
        (
            is_known(rank.traffic_missed_ms).then(|| traffic.unwrap_or_default()),
            is_known(rank.disk_missed_ms).then_some(disk_bytes),
        )
    }

    #[cfg(test)]
    pub(super) fn series_heap_bytes(&self) -> usize {
        self.series.values().map(|series| series.fine.heap_bytes() + series.coarse.heap_bytes()).sum()
    }
}
