//! Reads one page of matches from several partitions, backward from their ends or forward from a position, within a
//! budget of bytes and time. A search that exhausts its budget reports how far it got.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use client::{ClientError, Cluster};
use futures_util::stream::{self, StreamExt as _};
use model::{ErrorCode, Uuid};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;

use super::cursor::Cursor;
use super::decoding::{Message, TopicDecoder};
use super::fetching::{FetchPosition, fetch};
use super::filter::Filter;
use super::scope::{Direction, Range};
use super::shown::{row, row_bytes};
use crate::answer::Failure;
use crate::memory::Allowance;
use crate::missing::Missing;

/// Maximum bytes that one search may read or keep.
const BYTES_MAX: i64 = 64 << 20;
const TIME_MAX: Duration = Duration::from_secs(4);
/// Further time for schema look-ups, so that records are shown, undecoded, even if the registry times out.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(10);
const FETCH_BYTES: i32 = 1 << 20;
/// Maximum records per window of a backward search. Windows start small and grow until enough matches are
/// found.
const WINDOW_MAX: i64 = 50_000;
/// Maximum number of partitions that are read concurrently.
const PARTITIONS_AT_ONCE: usize = 8;

/// The topic to search.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) topic: &'a Arc<str>,
    pub(crate) topic_id: Uuid,
    pub(crate) decoder: &'a TopicDecoder,
    pub(crate) allowance: &'a Allowance,
}

#[derive(Debug)]
pub(crate) struct PageReader<'a> {
    source: Source<'a>,
    filter: &'a Filter,
    direction: Direction,
    limit: usize,
    bytes_left: AtomicI64,
    until: Instant,
    looked_at: AtomicU64,
    missing: Mutex<Missing>,
}

/// The result of a search.
#[derive(Debug, Default)]
pub(crate) struct Found {
    /// Matches, in the direction of the search.
    pub(crate) rows: Vec<Value>,
    /// The offset at which to resume each unfinished partition.
    pub(crate) rest: BTreeMap<i32, i64>,
    pub(crate) looked_at: u64,
    /// Whether the search ran out of its byte or time budget.
    pub(crate) is_over_budget: bool,
    pub(crate) missing: Missing,
}

/// One partition's matches in the direction of the search, and the offset at which to resume.
#[derive(Debug)]
struct Part {
    range: Range,
    rows: VecDeque<Row>,
    at: i64,
}

#[derive(Debug)]
struct Row {
    offset: i64,
    timestamp: i64,
    shown: Value,
    bytes: i64,
}

impl<'a> PageReader<'a> {
    pub(crate) fn new(source: Source<'a>, filter: &'a Filter, direction: Direction, limit: usize) -> Self {
        Self {
            source,
            filter,
            direction,
            limit,
            bytes_left: AtomicI64::new(BYTES_MAX),
            until: Instant::now() + TIME_MAX,
            looked_at: AtomicU64::new(0),
            missing: Mutex::default(),
        }
    }

    pub(crate) async fn run(&self, ranges: Vec<Range>, missing: Missing) -> Result<Found, Failure> {
        *self.missing.lock() = missing;
        let mut found = Found::default();
        // Size the first window so that every partition can finish it, even if each record is as large as a
        // fetch.
        let partitions = i64::try_from(ranges.len()).unwrap_or(i64::MAX).max(1);
        let few = (BYTES_MAX / i64::from(FETCH_BYTES) / 2 / partitions).max(1);
        let searches =
            ranges.into_iter().map(|range| async move { (range.partition, self.part(range, few).await) });
        let mut parts = Vec::new();
        let mut answers = stream::iter(searches).buffer_unordered(PARTITIONS_AT_ONCE);
        while let Some((partition, answer)) = answers.next().await {
            match answer {
                Ok(part) => parts.push(part),
                Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                    return Err(Failure::about(self.source.topic, error));
                }
                Err(error) => {
                    let name = format!("{}-{partition}", self.source.topic);
                    self.missing.lock().add(&name, Failure::about(&name, error));
                }
            }
        }
        found.missing = std::mem::take(&mut *self.missing.lock());
        found.is_over_budget = self.is_over_budget();
        found.looked_at = self.looked_at.load(Ordering::Relaxed);
        merge(parts, self.direction, self.limit, &mut found);
        Ok(found)
    }

    fn is_over_budget(&self) -> bool {
        self.bytes_left.load(Ordering::Relaxed) <= 0 || self.is_out_of_time()
    }

    fn is_out_of_time(&self) -> bool {
        Instant::now() >= self.until + self.source.decoder.lookup_time().min(LOOKUP_TIME_MAX)
    }

    async fn part(&self, range: Range, few: i64) -> Result<Part, ClientError> {
        match self.direction {
            Direction::Forward => Ok(self.forward(range, Keep::First(self.limit)).await?.0),
            Direction::Backward => self.backward(range, few).await,
        }
    }

    /// Scans `range` forward. Also returns whether matches were dropped.
    async fn forward(&self, range: Range, keep: Keep) -> Result<(Part, bool), ClientError> {
        let Source { cluster, topic, topic_id, decoder, allowance } = self.source;
        let mut part = Part { range, rows: VecDeque::new(), at: range.low };
        let mut has_dropped = false;
        while part.at < range.high && !keep.is_done(part.rows.len()) && !self.is_over_budget() {
            let wanted =
                FetchPosition { topic: topic.to_string(), partition: range.partition, offset: part.at };
            let data = fetch(cluster, range.leader, topic_id, &wanted, 0, FETCH_BYTES).await?;
            let mut cursor = Cursor::new(topic, data, part.at..range.high, allowance.clone());
            self.bytes_left.fetch_sub(cursor.bytes_left() as i64, Ordering::Relaxed);
            // The budget is checked for each record: a regular expression can be slow, and a batch can be huge.
            while !keep.is_done(part.rows.len()) {
                if self.is_out_of_time() || self.bytes_left.load(Ordering::Relaxed) < -BYTES_MAX {
                    part.at = cursor.position();
                    return Ok((part, has_dropped));
                }
                match cursor.next().await {
                    Some(Ok(record)) => {
                        has_dropped |= self.offer(&decoder.decode(record).await, keep, &mut part);
                    }
                    Some(Err(unreadable)) => self.missing.lock().add(unreadable.what, unreadable.why),
                    None => break,
                }
            }
            // No progress means that nothing further is committed or readable.
            part.at = if cursor.position() > part.at { cursor.position() } else { range.high };
        }
        Ok((part, has_dropped))
    }

    /// Keeps the message if it matches. Returns whether that displaced another.
    fn offer(&self, message: &Message, keep: Keep, part: &mut Part) -> bool {
        self.looked_at.fetch_add(1, Ordering::Relaxed);
        if !self.filter.accepts(message, &mut self.missing.lock()) {
            return false;
        }
        let (record, bytes) = (&message.stored, row_bytes(message) as i64);
        part.rows.push_back(Row {
            offset: record.offset,
            timestamp: record.timestamp,
            shown: row(message),
            bytes,
        });
        let dropped = if keep.is_over(part.rows.len()) { part.rows.pop_front() } else { None };
        self.bytes_left.fetch_sub(bytes - dropped.as_ref().map_or(0, |row| row.bytes), Ordering::Relaxed);
        dropped.is_some()
    }

    /// Scans backward in windows, reading each window forward.
    async fn backward(&self, range: Range, few: i64) -> Result<Part, ClientError> {
        let mut part = Part { range, rows: VecDeque::new(), at: range.high };
        let mut window = i64::try_from(self.limit).unwrap_or(WINDOW_MAX).clamp(1, few);
        while part.at > range.low && part.rows.len() < self.limit {
            let low = range.low.max(part.at - window);
            let wanted = self.limit - part.rows.len();
            let (read, has_dropped) =
                self.forward(Range { low, high: part.at, ..range }, Keep::Last(wanted)).await?;
            if read.at < part.at {
                // The budget ran out before the window's newest records were seen.
                break;
            }
            part.rows.extend(read.rows.into_iter().rev());
            part.at = match part.rows.back() {
                Some(last) if has_dropped => last.offset,
                _ => low,
            };
            window = (window * 4).min(WINDOW_MAX);
        }
        Ok(part)
    }
}

/// The matches of a range to keep.
#[derive(Clone, Copy, Debug)]
enum Keep {
    First(usize),
    Last(usize),
}

impl Keep {
    fn is_done(self, rows: usize) -> bool {
        matches!(self, Self::First(limit) if rows >= limit)
    }

    fn is_over(self, rows: usize) -> bool {
        matches!(self, Self::Last(limit) if rows > limit)
    }
}

/// Merges the first `limit` rows of all parts by timestamp, preserving each part's own order, and records
/// where each part resumes.
fn merge(mut parts: Vec<Part>, direction: Direction, limit: usize, found: &mut Found) {
    // Equal timestamps are ordered by partition.
    parts.sort_by_key(|part| part.range.partition);
    let is_sooner = |a: i64, b: i64| if direction == Direction::Forward { a < b } else { a >= b };
    while found.rows.len() < limit {
        let mut first: Option<(usize, i64)> = None;
        for (index, part) in parts.iter().enumerate() {
            if let Some(row) = part.rows.front()
                && first.is_none_or(|(_, timestamp)| is_sooner(row.timestamp, timestamp))
            {
                first = Some((index, row.timestamp));
            }
        }
        let Some(row) = first.and_then(|(index, _)| parts.get_mut(index)?.rows.pop_front()) else { break };
        found.rows.push(row.shown);
    }
    for part in parts {
        let at = match (part.rows.front(), direction) {
            (Some(left), Direction::Forward) => left.offset,
            (Some(left), Direction::Backward) => left.offset + 1,
            (None, _) => part.at,
        };
        let is_through = match direction {
            Direction::Forward => at >= part.range.high,
            Direction::Backward => at <= part.range.low,
        };
        if !is_through {
            found.rest.insert(part.range.partition, at);
        }
    }
}

#[cfg(test)]
mod tests {
    use model::BrokerId;
    use serde_json::json;

    use super::*;

    fn part(partition: i32, rows: &[(i64, i64)], at: i64) -> Part {
        let range = Range { partition, leader: BrokerId(1), low: 0, high: 100 };
        let row = |(offset, timestamp): &(i64, i64)| Row {
            offset: *offset,
            timestamp: *timestamp,
            shown: json!(format!("{partition}:{offset}")),
            bytes: 0,
        };
        Part { range, rows: rows.iter().map(row).collect(), at }
    }

    #[test]
    fn backward_search_merges_newest_first_and_resumes_per_partition() {
        let parts =
            vec![part(0, &[(9, 50), (8, 40)], 8), part(1, &[(99, 45), (98, 10)], 98), part(2, &[], 0)];
        let mut found = Found::default();
        merge(parts, Direction::Backward, 3, &mut found);
        assert_eq!(found.rows, ["0:9", "1:99", "0:8"]);
        assert_eq!(found.rest, BTreeMap::from([(0, 8), (1, 99)]));
    }

    #[test]
    fn forwards_the_oldest_come_first() {
        let parts = vec![part(0, &[(0, 50), (1, 60)], 2), part(1, &[(5, 45)], 100)];
        let mut found = Found::default();
        merge(parts, Direction::Forward, 2, &mut found);
        assert_eq!(found.rows, ["1:5", "0:0"]);
        assert_eq!(found.rest, BTreeMap::from([(0, 1)]));
    }
}
