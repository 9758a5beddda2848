//! What retention does to records that are about to be written with their own timestamps.

use super::Retention;
use crate::words::{records, span};

/// A summary, in constant memory, of the records that a command is about to write to one topic.
#[derive(Clone, Copy, Debug)]
pub struct Incoming {
    retention: Retention,
    now_ms: i64,
    count: u64,
    expired: u64,
    /// The oldest and newest timestamps that have not expired.
    kept: Option<(i64, i64)>,
}

impl Incoming {
    #[must_use]
    pub fn new(retention: Retention, now_ms: i64) -> Self {
        Self { retention, now_ms, count: 0, expired: 0, kept: None }
    }

    /// Returns the oldest timestamp that retention keeps now, or `None` if it keeps all.
    #[must_use]
    pub fn cutoff_ms(&self) -> Option<i64> {
        let retention_ms = self.retention.ms.filter(|_| !self.retention.uses_append_time)?;
        Some(self.now_ms.saturating_sub(retention_ms))
    }

    /// Returns whether retention may delete a record with this timestamp as soon as it is written. A record without a
    /// timestamp (−1) ages from its append.
    #[must_use]
    pub fn is_expired(&self, timestamp_ms: i64) -> bool {
        timestamp_ms >= 0 && self.cutoff_ms().is_some_and(|cutoff| timestamp_ms < cutoff)
    }

    /// Counts `count` records that have this timestamp.
    pub fn add(&mut self, timestamp_ms: i64, count: u64) {
        self.count += count;
        if self.is_expired(timestamp_ms) {
            self.expired += count;
        } else if count > 0 {
            let timestamp_ms = if timestamp_ms < 0 { self.now_ms } else { timestamp_ms };
            let (oldest, newest) = self.kept.unwrap_or((timestamp_ms, timestamp_ms));
            self.kept = Some((oldest.min(timestamp_ms), newest.max(timestamp_ms)));
        }
    }

    /// Returns sentences that say which records go now and when the rest goes, or `None` if none has expired.
    #[must_use]
    pub fn loss(&self, topic: &str) -> Option<String> {
        let cutoff = self.cutoff_ms().filter(|_| self.expired > 0)?;
        let limit = span(self.retention.ms?);
        let Some((oldest, newest)) = self.kept else {
            return Some(format!(
                "Topic {topic} keeps records for {limit} (retention.ms), so its next retention check can delete the {}, which {} older.",
                records(self.count),
                if self.count == 1 { "is" } else { "are" }
            ));
        };
        Some(format!(
            "Topic {topic} keeps records for {limit} (retention.ms), so its next retention check can delete {} of the {}, which are older. \
             The rest expire in {} to {}.",
            client::text::count(self.expired),
            records(self.count),
            span(oldest - cutoff),
            span(newest - cutoff),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    #[test]
    fn only_records_older_than_a_limit_that_applies_are_a_loss() {
        let week = Retention { ms: Some(7 * DAY), ..Retention::default() };
        let loss = |retention, ages: &[i64]| {
            let mut incoming = Incoming::new(retention, 100 * DAY);
            ages.iter().for_each(|age| incoming.add((100 - age) * DAY, 10));
            incoming.loss("t")
        };
        assert_eq!(loss(week, &[0, 6]), None);
        assert_eq!(loss(Retention::default(), &[30]), None);
        assert_eq!(loss(Retention { uses_append_time: true, ..week }, &[30]), None);
        assert!(loss(week, &[30]).unwrap().contains("delete the 10 records"));
        let mixed = loss(week, &[30, 6, 2]).unwrap();
        assert!(mixed.contains("10 of the 30 records") && mixed.ends_with("in 1d to 5d."), "{mixed}");
    }
}
