//! Records a broker's totals and its busiest topics: every 10 seconds for an hour, and every 5 minutes for a day.

mod topics;

use model::Uuid;

use crate::report::{
    COARSE_STEP_MS, DAY_MS, FINE_STEP_MS, HOUR_MS, Latencies, Point, Report, Traffic, step_ms,
};
use crate::ring::Ring;
use topics::Topics;

pub use topics::{TOPICS_MAX, TopicInterval};

/// The activity of a broker between two samples.
#[derive(Clone, Debug, Default)]
pub struct Interval {
    /// The time of the earlier sample. The whole interval counts towards the slot that contains it.
    pub start_ms: i64,
    /// By the monotonic clock.
    pub duration_ms: u32,
    pub produce: Latencies,
    pub fetch: Latencies,
    /// Every topic that has had traffic or data on this broker. The history of other topics is dropped.
    pub topics: Vec<TopicInterval>,
}

#[derive(Debug)]
pub struct Recorder {
    since_ms: Option<i64>,
    totals: Rings<Totals>,
    topics: Topics,
}

#[derive(Debug, Default)]
struct Totals {
    duration_ms: u32,
    traffic: Traffic,
    disk_bytes: u64,
    produce: Latencies,
    fetch: Latencies,
}

impl Default for Recorder {
    fn default() -> Self {
        Self { since_ms: None, totals: Rings::new(), topics: Topics::default() }
    }
}

impl Recorder {
    pub fn record(&mut self, interval: &Interval) {
        self.since_ms = Some(self.since_ms.map_or(interval.start_ms, |since| since.min(interval.start_ms)));
        let mut traffic = Traffic::default();
        interval.topics.iter().for_each(|topic| traffic.add(&topic.traffic));
        let disk_bytes = interval.topics.iter().map(|topic| topic.disk_bytes).sum();
        for totals in self.totals.at(interval.start_ms) {
            totals.duration_ms = totals.duration_ms.saturating_add(interval.duration_ms);
            totals.traffic.add(&traffic);
            totals.disk_bytes = disk_bytes;
            totals.produce.add(&interval.produce);
            totals.fetch.add(&interval.fetch);
        }
        self.topics.record(interval.start_ms, &interval.topics);
    }

    /// Returns the `range_ms` before `now_ms`, for one topic or else for the whole broker.
    #[must_use]
    pub fn report(&self, topic: Option<Uuid>, range_ms: i64, now_ms: i64) -> Report {
        let start_ms = now_ms - range_ms.clamp(0, DAY_MS);
        let slots = self.totals.of(range_ms).iter().filter(|(time_ms, _)| *time_ms >= start_ms);
        let points = slots.map(|(time_ms, totals)| {
            let duration_ms = totals.duration_ms;
            let Some(topic) = topic else {
                let (traffic, disk_bytes) = (Some(totals.traffic), Some(totals.disk_bytes));
                let (produce, fetch) = (totals.produce.clone(), totals.fetch.clone());
                return Point { time_ms, duration_ms, traffic, disk_bytes, produce, fetch };
            };
            let (traffic, disk_bytes) = self.topics.at(topic, range_ms, time_ms);
            Point { time_ms, duration_ms, traffic, disk_bytes, ..Point::default() }
        });
        Report { since_ms: self.since_ms.unwrap_or(now_ms), points: points.collect() }
    }
}

/// One series in both resolutions.
#[derive(Debug)]
struct Rings<T> {
    fine: Ring<T>,
    coarse: Ring<T>,
}

impl<T: Default> Rings<T> {
    fn new() -> Self {
        Self { fine: Ring::new(FINE_STEP_MS, HOUR_MS), coarse: Ring::new(COARSE_STEP_MS, DAY_MS) }
    }

    fn at(&mut self, time_ms: i64) -> [&mut T; 2] {
        [self.fine.at(time_ms), self.coarse.at(time_ms)]
    }

    /// Returns the ring that serves a range.
    fn of(&self, range_ms: i64) -> &Ring<T> {
        if step_ms(range_ms) == FINE_STEP_MS { &self.fine } else { &self.coarse }
    }
}

#[cfg(test)]
mod tests;
