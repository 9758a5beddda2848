//! Merges the reports of several brokers into series that can be drawn.
//!
//! A slot that no broker knows is a gap. A slot that some broker lacks has the sum of the others and is marked as
//! incomplete, because a gap would hide the whole day after each restart.

use serde::Serialize;

use crate::report::{DAY_MS, FINE_STEP_MS, Latencies, Point, Report, Traffic, step_ms};

/// Brokers sample a little after a slot ends, each by its own clock. Slots of this age may still be on their way.
const SETTLING_MS: i64 = 3 * FINE_STEP_MS;

/// Brokers that start within this time of each other count as starting together.
const START_SPREAD_MS: i64 = 3_000;

/// One broker's contribution.
#[derive(Debug)]
pub struct Source {
    pub broker: i32,
    /// Whether slots are incomplete without this broker. False if it has no replica of the topic.
    pub is_needed: bool,
    /// `None` if the broker is down or keeps no history.
    pub report: Option<Report>,
}

/// Series of equal length, with `None` for an unknown value. Bytes and records are per second.
#[derive(Debug, Default, PartialEq, Serialize)]
pub struct Chart {
    pub step_ms: i64,
    /// The start of each slot, from the first one that a broker has.
    pub times: Vec<i64>,
    pub bytes_in: Vec<Option<f64>>,
    pub bytes_out: Vec<Option<f64>>,
    pub records_in: Vec<Option<f64>>,
    pub records_out: Vec<Option<f64>>,
    pub produce_mean_ms: Vec<Option<f64>>,
    pub produce_p50_ms: Vec<Option<f64>>,
    pub produce_p99_ms: Vec<Option<f64>>,
    pub fetch_mean_ms: Vec<Option<f64>>,
    pub fetch_p50_ms: Vec<Option<f64>>,
    pub fetch_p99_ms: Vec<Option<f64>>,
    /// Whether the series above lack a broker.
    pub incomplete: Vec<bool>,
    pub disk_bytes: Vec<Option<u64>>,
    pub disk_incomplete: Vec<bool>,
    /// The brokers that responded but lack some slots.
    pub lacking: Vec<Lacking>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Lacking {
    pub broker: i32,
    /// The end of the last period that the broker lacks.
    pub until_ms: i64,
    /// Whether the broker was running then, but the topic was not among its busiest.
    pub is_untracked: bool,
}

impl Chart {
    #[must_use]
    pub fn merge(sources: &[Source], range_ms: i64, now_ms: i64) -> Self {
        let step_ms = step_ms(range_ms);
        let mut chart = Self { step_ms, ..Self::default() };
        // A broker whose clock is a little ahead no longer reports the oldest slot of the range.
        let start_ms = now_ms - range_ms.clamp(0, DAY_MS) + FINE_STEP_MS;
        let first = (start_ms + step_ms - 1) / step_ms;
        let slots = (first..=now_ms / step_ms).map(|slot| slot * step_ms);
        let is_unknown = |time_ms: &i64| sources.iter().all(|source| source.point(*time_ms).is_none());
        let mut times: Vec<i64> = slots.skip_while(is_unknown).collect();
        let is_awaited = |time_ms: i64| {
            let is_late = |source: &Source| {
                source.is_needed && source.report.is_some() && source.point(time_ms).is_none()
            };
            now_ms - time_ms < SETTLING_MS && (is_unknown(&time_ms) || sources.iter().any(is_late))
        };
        while times.last().is_some_and(|time_ms| is_awaited(*time_ms)) {
            times.pop();
        }
        times.iter().for_each(|time_ms| chart.push(sources, *time_ms));
        chart.lacking =
            sources.iter().filter_map(|source| source.lacking(sources, &times, step_ms)).collect();
        Self { times, ..chart }
    }

    fn push(&mut self, sources: &[Source], time_ms: i64) {
        let points = || sources.iter().filter_map(|source| Some((source, source.point(time_ms)?)));
        let longest_ms = points().map(|(_, point)| point.duration_ms).max().unwrap_or(0);
        let mut sum = Sum::default();
        for (source, point) in points() {
            // A broker that started during the slot had no traffic before that.
            let is_first = source.report.as_ref().is_some_and(|report| report.since_ms >= time_ms);
            sum.add(point, if is_first { longest_ms } else { point.duration_ms });
        }
        let needed = || sources.iter().filter(|source| source.is_needed).map(|source| source.point(time_ms));
        let traffic = || needed().map(|point| point.is_some_and(|point| point.traffic.is_some()));
        let disk = || needed().map(|point| point.is_some_and(|point| point.disk_bytes.is_some()));
        let is_complete = traffic().all(|is_known| is_known)
            && !sources.iter().any(|source| source.is_needed && source.starts_late(sources, time_ms));
        // The zeros of a broker without a replica, or of a mere follower, must not pass for the topic's traffic.
        let is_untracked = needed().flatten().any(|point| point.traffic.is_none());
        let is_known = traffic().any(|is_known| is_known) && !(is_untracked && sum.traffic.is_zero());
        let [bytes_in, bytes_out, records_in, records_out] =
            sum.rates.map(|rate| is_known.then(|| rounded(rate)));
        self.bytes_in.push(bytes_in);
        self.bytes_out.push(bytes_out);
        self.records_in.push(records_in);
        self.records_out.push(records_out);
        let mean =
            |us: f32, count: f32| (count > 0.0).then(|| rounded(f64::from(us) / f64::from(count) / 1e3));
        let percentile = |of: &Latencies, percent| of.percentile_us(percent).map(|us| f64::from(us) / 1e3);
        self.produce_mean_ms.push(mean(sum.traffic.produce_us, sum.traffic.produces));
        self.produce_p50_ms.push(percentile(&sum.produce, 50));
        self.produce_p99_ms.push(percentile(&sum.produce, 99));
        self.fetch_mean_ms.push(mean(sum.traffic.fetch_us, sum.traffic.fetches));
        self.fetch_p50_ms.push(percentile(&sum.fetch, 50));
        self.fetch_p99_ms.push(percentile(&sum.fetch, 99));
        self.incomplete.push(!is_complete);
        self.disk_bytes.push(disk().any(|is_known| is_known).then_some(sum.disk_bytes));
        self.disk_incomplete.push(!disk().all(|is_known| is_known));
    }
}

impl Source {
    fn point(&self, time_ms: i64) -> Option<&Point> {
        let points = &self.report.as_ref()?.points;
        points.get(points.binary_search_by_key(&time_ms, |point| point.time_ms).ok()?)
    }

    /// Returns whether this broker's history begins after the start of the slot, while another broker was running.
    fn starts_late(&self, sources: &[Self], time_ms: i64) -> bool {
        let since_ms = |source: &Self| source.report.as_ref().map(|report| report.since_ms);
        let expected_ms = sources.iter().filter_map(since_ms).min().unwrap_or(0).max(time_ms);
        since_ms(self).is_some_and(|since_ms| since_ms > expected_ms + START_SPREAD_MS)
    }

    fn lacking(&self, sources: &[Self], times: &[i64], step_ms: i64) -> Option<Lacking> {
        let report = self.report.as_ref().filter(|_| self.is_needed)?;
        times.iter().rev().find_map(|time_ms| {
            let (until_ms, is_untracked) = match self.point(*time_ms) {
                None => (time_ms + step_ms, false),
                Some(point) if point.traffic.is_none() || point.disk_bytes.is_none() => {
                    (time_ms + step_ms, true)
                }
                Some(_) if self.starts_late(sources, *time_ms) => (report.since_ms, false),
                Some(_) => return None,
            };
            Some(Lacking { broker: self.broker, until_ms, is_untracked })
        })
    }
}

/// The sum of the brokers' points in one slot.
#[derive(Default)]
struct Sum {
    /// Bytes in, bytes out, records in and records out, per second.
    rates: [f64; 4],
    traffic: Traffic,
    disk_bytes: u64,
    produce: Latencies,
    fetch: Latencies,
}

impl Sum {
    fn add(&mut self, point: &Point, duration_ms: u32) {
        let traffic = point.traffic.unwrap_or_default();
        let counts = [traffic.bytes_in, traffic.bytes_out, traffic.records_in, traffic.records_out];
        for (rate, count) in self.rates.iter_mut().zip(counts) {
            *rate += f64::from(count) * 1e3 / f64::from(duration_ms.max(1));
        }
        self.traffic.add(&traffic);
        self.disk_bytes = self.disk_bytes.saturating_add(point.disk_bytes.unwrap_or(0));
        self.produce.add(&point.produce);
        self.fetch.add(&point.fetch);
    }
}

/// Rounds to three decimals, which keeps the JSON short.
fn rounded(value: f64) -> f64 {
    (value * 1e3).round() / 1e3
}

#[cfg(test)]
mod tests;
