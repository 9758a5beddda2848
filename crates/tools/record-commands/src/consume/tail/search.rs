//! The state of a backward search for the newest matching records. Pure: no I/O.
//!
//! The candidates are the last N matches of each partition, by offset. The result is the N candidates with the highest
//! timestamps. A partition is read in windows that grow, until it has N matches or reaches its floor. Once there are N
//! candidates, the floor rises to the first offset whose timestamp could still displace one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// Offsets added to the first window, for transaction markers and uneven partitions.
const WINDOW_SLACK: usize = 16;
const WINDOW_GROWTH: i64 = 4;
/// Limit on a window's growth, and thereby on what is read beyond the last match that is needed.
const WINDOW_MAX: i64 = 1 << 18;
/// Matches that the open windows may hold together, if that is more than twice the number of results.
const HELD_MIN: usize = 10_000;

pub(super) type Key = (Arc<str>, i32);

/// A formatted record. The order of the fields is the order of the output.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Match {
    pub(super) timestamp: i64,
    pub(super) key: Key,
    pub(super) offset: i64,
    pub(super) text: Vec<u8>,
}

pub(super) struct Search {
    count: usize,
    /// The partitions that may have more candidates.
    partitions: BTreeMap<Key, Partition>,
    newest: BinaryHeap<Reverse<Match>>,
}

struct Partition {
    unread: Range<i64>,
    window_size: i64,
    /// Number of candidates that the partition still lacks.
    needed: usize,
    /// The last matches in the open window.
    matches: VecDeque<Match>,
}

impl Partition {
    fn window(&self) -> Range<i64> {
        self.unread.end.saturating_sub(self.window_size).max(self.unread.start)..self.unread.end
    }

    fn is_finished(&self) -> bool {
        self.needed == 0 || self.unread.is_empty()
    }
}

impl Search {
    pub(super) fn new(count: usize, mut ranges: Vec<(Key, Range<i64>)>) -> Self {
        ranges.retain(|(_, range)| count > 0 && !range.is_empty());
        let share = (count / ranges.len().max(1)).saturating_add(WINDOW_SLACK);
        let window_size = i64::try_from(share).unwrap_or(i64::MAX);
        let partition = |unread| Partition { unread, window_size, needed: count, matches: VecDeque::new() };
        let partitions = ranges.into_iter().map(|(key, range)| (key, partition(range))).collect();
        Self { count, partitions, newest: BinaryHeap::new() }
    }

    pub(super) fn unfinished(&self) -> impl Iterator<Item = &Key> {
        self.partitions.keys()
    }

    /// Returns the next window of every unfinished partition, in groups that may be open at the same time.
    pub(super) fn round(&self) -> Vec<Vec<(Key, Range<i64>)>> {
        let held_max = self.count.saturating_mul(2).max(HELD_MIN);
        let (mut groups, mut group, mut held) = (Vec::new(), Vec::new(), 0usize);
        for (key, partition) in &self.partitions {
            let window = partition.window();
            held = held.saturating_add(
                partition.needed.min(usize::try_from(window.end - window.start).unwrap_or(usize::MAX)),
            );
            group.push((key.clone(), window));
            if held >= held_max {
                groups.push(std::mem::take(&mut group));
                held = 0;
            }
        }
        groups.extend((!group.is_empty()).then_some(group));
        groups
    }

    /// Returns how many of a window's last matches are of use.
    pub(super) fn needed(&self, key: &Key) -> usize {
        self.partitions.get(key).map_or(0, |partition| partition.needed)
    }

    /// Adds a match from an open window. Each window's matches come in offset order.
    pub(super) fn add(&mut self, found: Match) {
        let Some(partition) = self.partitions.get_mut(&found.key) else { return };
        partition.matches.push_back(found);
        if partition.matches.len() > partition.needed {
            partition.matches.pop_front();
        }
    }

    /// Closes a window that was read to its end.
    pub(super) fn close_window(&mut self, key: &Key) {
        let Some(partition) = self.partitions.get_mut(key) else { return };
        partition.unread.end = partition.window().start;
        partition.window_size = partition.window_size.saturating_mul(WINDOW_GROWTH).min(WINDOW_MAX);
        partition.needed -= partition.matches.len();
        for found in std::mem::take(&mut partition.matches) {
            self.newest.push(Reverse(found));
            if self.newest.len() > self.count {
                self.newest.pop();
            }
        }
        if partition.is_finished() {
            self.partitions.remove(key);
        }
    }

    /// Returns the timestamp that a record needs to be among the results, once there are enough candidates.
    pub(super) fn threshold(&self) -> Option<i64> {
        self.newest.peek().filter(|_| self.newest.len() == self.count).map(|oldest| oldest.0.timestamp)
    }

    /// Excludes the offsets before `floor`.
    pub(super) fn raise_floor(&mut self, key: &Key, floor: i64) {
        let Some(partition) = self.partitions.get_mut(key) else { return };
        partition.unread.start = partition.unread.start.max(floor);
        if partition.is_finished() {
            self.partitions.remove(key);
        }
    }

    /// Stops searching a partition that cannot be read.
    pub(super) fn abandon(&mut self, key: &Key) {
        self.partitions.remove(key);
    }

    /// Returns the formatted results, oldest first.
    pub(super) fn finish(self) -> Vec<Vec<u8>> {
        self.newest.into_sorted_vec().into_iter().rev().map(|found| found.0.text).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The timestamp of each offset, and whether the offset has a matching record.
    type Log = Vec<(i64, bool)>;

    fn key(partition: usize) -> Key {
        ("t".into(), i32::try_from(partition).unwrap())
    }

    fn found(logs: &[Log], partition: usize, offset: i64) -> Option<Match> {
        let (timestamp, is_match) = logs[partition][offset as usize];
        is_match.then(|| Match {
            timestamp,
            key: key(partition),
            offset,
            text: format!("{partition}@{offset}").into(),
        })
    }

    /// Returns the results and the number of offsets that were read.
    fn search(logs: &[Log], count: usize) -> (Vec<Vec<u8>>, i64) {
        let ranges = logs.iter().enumerate().map(|(index, log)| (key(index), 0..log.len() as i64));
        let (mut search, mut read) = (Search::new(count, ranges.collect()), 0);
        while search.unfinished().next().is_some() {
            for (key, window) in search.round().into_iter().flatten() {
                read += window.end - window.start;
                window.filter_map(|offset| found(logs, key.1 as usize, offset)).for_each(|it| search.add(it));
                search.close_window(&key);
            }
            let Some(threshold) = search.threshold() else { continue };
            for (index, log) in logs.iter().enumerate() {
                let floor =
                    log.iter().position(|(timestamp, _)| *timestamp >= threshold).unwrap_or(log.len());
                search.raise_floor(&key(index), floor as i64);
            }
        }
        (search.finish(), read)
    }

    #[test]
    fn result_is_that_of_reading_everything_even_if_timestamps_are_out_of_order() {
        let mut state = 7u64;
        let mut random = |limit: i64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) as i64 % limit
        };
        for _ in 0..200 {
            let (count, jitter, rarity) = (random(40) as usize, 1 + random(3).pow(8), 1 + random(30));
            let logs: Vec<Log> = (0..1 + random(4))
                .map(|_| (0..random(300)).map(|at| (at / 2 + random(jitter), random(rarity) == 0)).collect())
                .collect();
            let mut all = Vec::new();
            for (index, log) in logs.iter().enumerate() {
                all.extend(
                    (0..log.len() as i64).rev().filter_map(|offset| found(&logs, index, offset)).take(count),
                );
            }
            all.sort();
            let expected: Vec<_> =
                all.drain(all.len().saturating_sub(count)..).map(|found| found.text).collect();
            assert_eq!(search(&logs, count).0, expected);
        }
    }

    #[test]
    fn partition_without_matches_is_not_read_beyond_the_oldest_result() {
        let log = |has_matches| (0..100_000).map(|at| (at, has_matches && at % 100 == 0)).collect::<Log>();
        let (results, read) = search(&[log(true), log(false)], 3);
        assert_eq!(results, [b"0@99700", b"0@99800", b"0@99900"]);
        assert!(read < 1000, "{read}");
    }

    #[test]
    fn open_windows_hold_a_bounded_number_of_matches() {
        let search = Search::new(100, (0..2000).map(|index| (key(index), 0..1000)).collect());
        let sizes: Vec<usize> = search.round().iter().map(Vec::len).collect();
        assert_eq!((sizes[0], sizes.iter().sum::<usize>()), (HELD_MIN / WINDOW_SLACK, 2000));
    }
}
