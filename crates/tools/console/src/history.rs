//! One user's in-memory history of group lag: one point per minute over the last day. Pure;
//! [`crate::lag_sampler`] fills it.

use std::collections::{BTreeMap, HashMap, VecDeque};

use parking_lot::Mutex;
use serde_json::{Value, json};

const MINUTE_MS: i64 = 60_000;
/// A day.
const MINUTES_KEPT: i64 = 24 * 60;
/// Maximum number of groups with a history. At full length, these take 4 MB.
const GROUPS_MAX: usize = 256;
/// Number of points per curve on list pages.
const SMALL_CURVE_POINTS: usize = 48;

/// Topic, partition and offset of a record.
pub(crate) type RecordLocation = (String, i32, i64);

/// A group's current lag.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lag<'a> {
    pub(crate) group: &'a str,
    pub(crate) records: i64,
    /// The age of the oldest unread record.
    pub(crate) behind_ms: Option<i64>,
}

#[derive(Debug, Default)]
pub(crate) struct History(Mutex<Kept>);

#[derive(Debug, Default)]
struct Kept {
    /// Time of the first sample, in minutes since the epoch.
    since: Option<i64>,
    is_looking: bool,
    used: i64,
    /// Version of the user's ACLs with which the data was read.
    acl_version: u64,
    curves: BTreeMap<String, Curve>,
    /// Cached timestamps of the records that groups will read next.
    dates: HashMap<RecordLocation, i64>,
}

/// Points in time order. A flat stretch is stored as just its two ends.
#[derive(Debug, Default, PartialEq)]
struct Curve(VecDeque<Point>);

#[derive(Clone, Copy, Debug, PartialEq)]
struct Point {
    /// Minutes since the epoch.
    minute: u32,
    records: u32,
    /// Lag in seconds. `u32::MAX` means unknown.
    seconds: u32,
}

impl Point {
    fn of(minute: i64, lag: Lag<'_>) -> Self {
        let seconds = lag.behind_ms.map_or(i64::from(u32::MAX), |ms| ms / 1000);
        let small = |number: i64| u32::try_from(number).unwrap_or(u32::MAX);
        Self { minute: small(minute), records: small(lag.records), seconds: small(seconds) }
    }

    fn to_json(self) -> Value {
        let seconds = (self.seconds != u32::MAX).then_some(self.seconds);
        json!([i64::from(self.minute) * MINUTE_MS, self.records, seconds])
    }
}

impl Curve {
    fn push(&mut self, point: Point) {
        let same = |other: &Point| (other.records, other.seconds) == (point.records, point.seconds);
        let is_flat = self.0.len() >= 2 && self.0.iter().rev().take(2).all(same);
        if is_flat || self.0.back().is_some_and(|last| last.minute == point.minute) {
            self.0.pop_back();
        }
        self.0.push_back(point);
        let oldest = i64::from(point.minute) - MINUTES_KEPT;
        while self.0.front().is_some_and(|first| i64::from(first.minute) < oldest) {
            self.0.pop_front();
        }
    }

    /// Downsamples to at most `max` points, keeping the highest of each chunk so that no peak is lost.
    fn downsampled(&self, max: usize) -> Vec<Point> {
        let each = self.0.len().div_ceil(max.max(1)).max(1);
        let points: Vec<Point> = self.0.iter().copied().collect();
        points.chunks(each).filter_map(|few| few.iter().copied().max_by_key(|point| point.records)).collect()
    }
}

impl History {
    /// Records that the history is in use. Returns `true` if no sampling task is running, in which case the
    /// caller must start one.
    pub(crate) fn mark_used(&self, now: i64) -> bool {
        let mut kept = self.0.lock();
        kept.used = now;
        !std::mem::replace(&mut kept.is_looking, true)
    }

    /// Clears the history if it has been unused for a day. Returns `true` in that case, and the sampling task
    /// must stop.
    pub(crate) fn clear_if_unused(&self, now: i64) -> bool {
        let mut kept = self.0.lock();
        let is_over = now - kept.used > MINUTES_KEPT * MINUTE_MS;
        if is_over {
            *kept = Kept::default();
        }
        is_over
    }

    /// Clears the data unless it was read with this version of the user's ACLs. Sampling continues.
    pub(crate) fn clear_unless_read_with(&self, acl_version: u64) {
        let mut kept = self.0.lock();
        if kept.acl_version != acl_version {
            *kept = Kept { is_looking: kept.is_looking, used: kept.used, acl_version, ..Kept::default() };
        }
    }

    pub(crate) fn note<'a>(&self, now: i64, lags: impl Iterator<Item = Lag<'a>>) {
        let minute = now / MINUTE_MS;
        let mut kept = self.0.lock();
        kept.since.get_or_insert(minute);
        for lag in lags {
            if kept.curves.len() < GROUPS_MAX || kept.curves.contains_key(lag.group) {
                kept.curves.entry(lag.group.to_owned()).or_default().push(Point::of(minute, lag));
            }
        }
        let oldest = minute - MINUTES_KEPT;
        kept.curves.retain(|_, curve| curve.0.back().is_some_and(|last| i64::from(last.minute) >= oldest));
    }

    /// Returns the start of the history, in milliseconds since the epoch.
    pub(crate) fn since(&self) -> Option<i64> {
        self.0.lock().since.map(|minute| minute * MINUTE_MS)
    }

    /// Returns a group's curve as triples of time, lag in records and lag in seconds.
    pub(crate) fn curve(&self, group: &str) -> Value {
        self.points(group, usize::MAX)
    }

    /// Returns a downsampled curve for list pages.
    pub(crate) fn small_curve(&self, group: &str) -> Value {
        self.points(group, SMALL_CURVE_POINTS)
    }

    fn points(&self, group: &str, max: usize) -> Value {
        let kept = self.0.lock();
        let points = kept.curves.get(group).map(|curve| curve.downsampled(max)).unwrap_or_default();
        points.into_iter().map(Point::to_json).collect()
    }

    /// Returns the record's cached timestamp, if any.
    pub(crate) fn date(&self, record_location: &RecordLocation) -> Option<i64> {
        self.0.lock().dates.get(record_location).copied()
    }

    /// Replaces the timestamp cache, so that it holds only the records of the latest check.
    pub(crate) fn remember(&self, dates: HashMap<RecordLocation, i64>) {
        self.0.lock().dates = dates;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(history: &History, minute: i64, records: i64) {
        let now = minute * MINUTE_MS;
        let behind_ms = Some(if records == 0 { 0 } else { now });
        history.note(now, [Lag { group: "g", records, behind_ms }].into_iter());
    }

    #[test]
    fn flat_history_has_two_points_and_expires_after_a_day() {
        let history = History::default();
        for minute in 0..100 {
            note(&history, minute, 0);
        }
        assert_eq!(history.curve("g"), json!([[0, 0, 0], [99 * MINUTE_MS, 0, 0]]));
        note(&history, 100, 7);
        let later = MINUTES_KEPT + 100;
        note(&history, later, 3);
        assert_eq!(
            history.curve("g"),
            json!([[100 * MINUTE_MS, 7, 6000], [later * MINUTE_MS, 3, later * 60]])
        );
        history.note(later * 3 * MINUTE_MS, std::iter::empty());
        assert_eq!(history.curve("g"), json!([]));
    }

    #[test]
    fn data_read_with_other_acls_is_cleared() {
        let (history, record) = (History::default(), ("t".to_owned(), 0, 7));
        assert!(history.mark_used(0));
        note(&history, 1, 5);
        history.remember(HashMap::from([(record.clone(), 9)]));
        history.clear_unless_read_with(0);
        assert_eq!((history.since(), history.date(&record)), (Some(MINUTE_MS), Some(9)));
        history.clear_unless_read_with(1);
        assert_eq!((history.curve("g"), history.date(&record)), (json!([]), None));
        assert!(!history.mark_used(0), "the sampler is still running");
    }

    #[test]
    fn a_small_curve_keeps_the_peaks() {
        let history = History::default();
        for minute in 0..480 {
            note(&history, minute, if minute == 301 { 900 } else { minute % 7 });
        }
        let curve = history.small_curve("g");
        let points = curve.as_array().unwrap();
        assert!(points.len() <= SMALL_CURVE_POINTS && points.iter().any(|point| point[1] == 900), "{curve}");
    }

    #[test]
    fn one_sampler_runs_until_history_is_unused_for_a_day() {
        let history = History::default();
        assert!(history.mark_used(0) && !history.mark_used(1));
        note(&history, 1, 5);
        assert!(!history.clear_if_unused(MINUTES_KEPT * MINUTE_MS));
        assert!(history.clear_if_unused(MINUTES_KEPT * MINUTE_MS + 2));
        assert_eq!((history.since(), history.mark_used(0)), (None, true));
    }
}
