//! What stricter limits do to the records that a topic has.
//!
//! Brokers delete whole segments, whose bounds Kafka's protocol does not reveal. An Ottla leader forecasts its next check. For other
//! brokers, the records before the first one that is recent enough are an upper bound.

use std::ops::Range;

use client::admin::log_dirs::replica_sizes;
use client::admin::offsets::{self, Listed, OffsetSpec, Wanted};
use client::text::{count, plural, size};
use client::{Cluster, Topic};
use protocol::tags::RetentionForecast;

use super::Retention;
use crate::logs::{self, Ranges};
use crate::timing::BRIEFLY;
use crate::words::{records, span};

/// Records that go within this time count as destroyed: nobody could be expected to notice a mistake sooner.
const IMMINENT_MS: i64 = 15 * 60_000;

/// A topic whose limits become stricter.
#[derive(Clone, Debug)]
pub(crate) struct Tightening {
    pub(crate) topic: Topic,
    pub(crate) ranges: Ranges,
    pub(crate) after: Retention,
    pub(crate) is_tiered: bool,
}

/// The forecast for one topic.
#[derive(Clone, Debug, Default)]
pub(crate) struct Expiry {
    /// The offsets that the next retention check deletes.
    pub(crate) deleted: Ranges,
    /// Whether `deleted` is only an upper bound.
    is_bound: bool,
    kept: u64,
    /// The leading records that are too old, but share a segment with newer ones.
    overdue: u64,
    /// The time until the first and the last of the kept records go, in milliseconds.
    first_ms: Option<i64>,
    last_ms: Option<i64>,
    /// By how much the partitions exceed `retention.bytes`, apart from `deleted`.
    excess_bytes: u64,
    /// The number of partitions that could not be checked.
    unknown: usize,
}

/// Returns the forecast for each topic.
pub(crate) async fn forecast(cluster: &Cluster, topics: &[Tightening], now_ms: i64) -> Vec<Expiry> {
    let mut wanted = Vec::new();
    for Tightening { topic, ranges, after, .. } in topics {
        let spec = after.ms.map_or(OffsetSpec::Earliest, |ms| OffsetSpec::At(now_ms.saturating_sub(ms)));
        let limits = (after.ms.unwrap_or(-1), after.bytes.unwrap_or(-1));
        wanted.extend(ranges.keys().map(|index| (Wanted::new(&topic.name, *index, spec), limits)));
    }
    let mut found = offsets::list_with_forecasts(cluster, &wanted, BRIEFLY).await.into_iter();
    let mut expiries = Vec::new();
    let mut unforecast = Vec::new();
    for (at, Tightening { topic, ranges, after, .. }) in topics.iter().enumerate() {
        let mut expiry = Expiry { unknown: topic.partitions.len() - ranges.len(), ..Expiry::default() };
        for ((index, log), found) in ranges.iter().zip(found.by_ref()) {
            match found {
                _ if log.is_empty() => {}
                Ok((recent, Some(forecast))) => expiry.add(*index, log, recent, (&forecast, after), now_ms),
                Ok((recent, None)) => {
                    expiry.add_bound(*index, log, recent, after, now_ms);
                    unforecast.push((at, *index));
                }
                Err(_) => expiry.unknown += 1,
            }
        }
        expiries.push(expiry);
    }
    if !unforecast.is_empty() {
        complete(cluster, topics, &unforecast, &mut expiries, now_ms).await;
    }
    expiries
}

/// Adds the newest timestamp and the size of the partitions that have no forecast. Each is named by its position in `topics`.
async fn complete(
    cluster: &Cluster,
    topics: &[Tightening],
    partitions: &[(usize, i32)],
    expiries: &mut [Expiry],
    now_ms: i64,
) {
    let newest =
        |(at, index): &(usize, i32)| Wanted::new(&topics[*at].topic.name, *index, OffsetSpec::MaxTimestamp);
    let wanted: Vec<Wanted> = partitions.iter().map(newest).collect();
    let limited: Vec<Topic> =
        topics.iter().filter(|it| it.after.bytes.is_some()).map(|it| it.topic.clone()).collect();
    let newest = offsets::list_with(cluster, &wanted, BRIEFLY).await;
    let sizes = replica_sizes(cluster, &limited, BRIEFLY).await.bytes;
    for ((at, index), newest) in partitions.iter().zip(newest) {
        let Tightening { topic, after, is_tiered, .. } = &topics[*at];
        let expiry = &mut expiries[*at];
        let last_ms = newest.ok().and_then(|newest| after.left_ms(newest.timestamp, now_ms));
        expiry.last_ms = expiry.last_ms.max(last_ms);
        let Some(limit) = after.bytes else { continue };
        let leader = topic.partition(*index).and_then(|partition| partition.leader);
        // The sizes of replicas leave out remote segments.
        match leader
            .and_then(|leader| sizes.get(&(topic.name.clone(), *index, leader)))
            .filter(|_| !is_tiered)
        {
            Some(bytes) => expiry.excess_bytes += bytes.saturating_sub(limit.unsigned_abs()),
            None => expiry.unknown += 1,
        }
    }
}

impl Retention {
    /// Returns the time until a segment with this largest timestamp expires.
    fn left_ms(&self, timestamp_ms: i64, now_ms: i64) -> Option<i64> {
        Some(timestamp_ms.saturating_add(self.ms?).saturating_sub(now_ms))
    }
}

/// Returns the offset of the first record that is recent enough, or the end of the log.
fn first_recent(log: &Range<i64>, recent: Listed) -> i64 {
    if recent.offset < 0 { log.end } else { recent.offset.clamp(log.start, log.end) }
}

impl Expiry {
    fn add(
        &mut self,
        index: i32,
        log: &Range<i64>,
        recent: Listed,
        (forecast, after): (&RetentionForecast, &Retention),
        now_ms: i64,
    ) {
        let start = forecast.log_start_offset.0.clamp(log.start, log.end);
        self.split(index, log, start, after.left_ms(forecast.first_written.0, now_ms));
        if start < log.end {
            // Records without a timestamp are never found, and age from their append.
            if recent.offset >= 0 {
                self.overdue += (first_recent(log, recent) - start).max(0).unsigned_abs();
            }
            self.last_ms = self.last_ms.max(after.left_ms(forecast.last_written.0, now_ms));
            let limit = after.bytes.map_or(u64::MAX, i64::unsigned_abs);
            self.excess_bytes += forecast.kept_bytes.saturating_sub(limit);
        }
    }

    fn add_bound(&mut self, index: i32, log: &Range<i64>, recent: Listed, after: &Retention, now_ms: i64) {
        let start = first_recent(log, recent);
        self.is_bound |= after.bytes.is_some() || log.start < start && start < log.end;
        self.split(index, log, start, after.left_ms(recent.timestamp, now_ms));
    }

    /// Counts the offsets before `start` as deleted, and the others as kept for at least `left_ms`.
    fn split(&mut self, index: i32, log: &Range<i64>, start: i64, left_ms: Option<i64>) {
        self.deleted.insert(index, log.start..start);
        self.kept += (log.end - start).unsigned_abs();
        if start < log.end {
            self.first_ms = self.first_ms.into_iter().chain(left_ms).min();
        }
    }

    pub(crate) fn is_loss(&self) -> bool {
        let is_imminent = self.first_ms.is_some_and(|ms| ms < IMMINENT_MS);
        logs::count(&self.deleted) > 0
            || self.overdue > 0
            || self.excess_bytes > 0
            || self.unknown > 0
            || is_imminent
    }

    /// Returns sentences that say what goes now and when the rest goes, or `None` if nothing is going to go.
    pub(crate) fn describe(&self, topic: &str) -> Option<String> {
        let deleted = logs::count(&self.deleted);
        let all = records(deleted + self.kept);
        let mut sentences = Vec::new();
        if deleted > 0 {
            let share = format!("{}{}", if self.is_bound { "up to " } else { "" }, count(deleted));
            sentences
                .push(format!("The next retention check deletes {share} of the {all} of topic {topic}."));
        } else if self.excess_bytes > 0 && self.is_bound {
            sentences.push(format!("Topic {topic} has {all}."));
        } else if self.unknown == 0 && (self.first_ms.is_some() || self.excess_bytes > 0) {
            sentences.push(format!("The next retention check deletes none of the {all} of topic {topic}."));
        }
        if self.overdue > 0 {
            sentences.push(format!(
                "A segment that also has newer ones keeps {} beyond the limit.",
                records(self.overdue)
            ));
        }
        if let Some(first) = self.first_ms.map(span) {
            let when = match self.last_ms.map(span) {
                Some(last) if last == first => first,
                Some(last) => format!("{first} to {last}"),
                None => format!("{first} or more"),
            };
            let subject = if deleted > 0 { "The rest" } else { "They" };
            sentences.push(format!("{subject} go in {when}, or later if their segment gets newer records."));
        }
        if self.excess_bytes > 0 {
            let when = if self.is_bound { "The partitions exceed" } else { "The remaining segments exceed" };
            sentences.push(format!(
                "{when} retention.bytes by {}. The oldest segment goes whenever the newer ones reach that limit.",
                size(self.excess_bytes)
            ));
        }
        if self.unknown > 0 {
            sentences.push(format!(
                "Failed to check {} of topic {topic}, which may lose records at once.",
                plural(self.unknown, "partition")
            ));
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;
    const NOW: i64 = 1000 * HOUR;

    fn without_forecast(retention_ms: i64, offset: i64, timestamp: i64) -> (bool, String) {
        let mut expiry = Expiry::default();
        let after = Retention { ms: Some(retention_ms), ..Retention::default() };
        expiry.add_bound(0, &(10..110), Listed { offset, timestamp, leader_epoch: 0 }, &after, NOW);
        (expiry.is_loss(), expiry.describe("t").unwrap())
    }

    #[test]
    fn without_a_forecast_only_a_partly_expired_log_is_an_upper_bound() {
        let (is_loss, all) = without_forecast(HOUR, -1, -1);
        assert!(is_loss && all.ends_with("deletes 100 of the 100 records of topic t."), "{all}");
        let (is_loss, part) = without_forecast(2 * HOUR, 40, NOW - HOUR);
        assert!(
            is_loss && part.contains("up to 30 of") && part.contains("The rest go in 1h or more"),
            "{part}"
        );
    }

    #[test]
    fn records_that_go_within_minutes_are_a_loss() {
        assert!(without_forecast(60_000, 10, NOW).0);
        assert!(!without_forecast(HOUR, 10, NOW).0);
    }
}
