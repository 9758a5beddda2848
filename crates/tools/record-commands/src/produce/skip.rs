//! `--skip`: the records of the input that an earlier run has written.
//!
//! Usually they are the first N. Partitions are written in parallel, so when a broker fails or rejects a batch, later records may
//! already be in other partitions. Listing those would take thousands of numbers, so ranges can be limited to a *lane*, the records
//! that go to one partition: `1200,1201-1500@2/6` is the first 1,200 records, and those up to 1,500 that go to partition 2 of 6.

use std::collections::BTreeMap;
use std::fmt;

use client::NewRecord;
use client::partitioning::Partitioner;

const KEYLESS: &str = "nokey";

/// The number that determines a record's partition, or `None` if the producer chooses freely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Route(Option<u32>);

impl Route {
    pub(super) fn of(record: &NewRecord, partitioner: Partitioner) -> Self {
        let hash = || record.key.as_ref().map(|key| partitioner.hash(key));
        Self(record.partition.map(i32::unsigned_abs).or_else(hash))
    }

    fn lane(self, count: u32) -> Lane {
        self.0.map_or(Lane::Keyless, |number| Lane::Partition { index: number % count, count })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Lane {
    Keyless,
    /// Includes the partition count, so that it still selects the same records if partitions are added.
    Partition {
        index: u32,
        count: u32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Range {
    first: u64,
    last: u64,
    lane: Option<Lane>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Skip {
    first: u64,
    /// Sorted by `last`.
    ranges: Vec<Range>,
}

impl Skip {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut items = text.split(',');
        let first = items.next().and_then(|first| first.parse().ok());
        let ranges: Option<Vec<Range>> = items.map(parse_range).collect();
        let skip = first.zip(ranges).map(|(first, ranges)| Self::new(first, ranges));
        skip.ok_or_else(|| "expected a number of records, or the list that a failed load printed".to_owned())
    }

    fn new(first: u64, mut ranges: Vec<Range>) -> Self {
        ranges.retain(|range| range.last > first);
        ranges.sort_by_key(|range| range.last);
        Self { first, ranges }
    }

    /// Returns the number of records that are skipped at the start.
    pub(super) fn first(&self) -> u64 {
        self.first
    }

    /// Returns whether a record is skipped. Without a route, ranges that are limited to a lane do not apply.
    pub(super) fn covers(&self, record: u64, route: Option<Route>) -> bool {
        let is_in = |lane: Lane| match lane {
            Lane::Keyless => route == Some(Route(None)),
            Lane::Partition { count, .. } => route.is_some_and(|route| route.lane(count) == lane),
        };
        let mut open = self.ranges.iter().rev().take_while(|range| range.last >= record);
        record <= self.first || open.any(|range| range.first <= record && range.lane.is_none_or(is_in))
    }

    /// Adds what a run has written: all records up to `first`, and the `later` ones that are marked as written. `later` has every
    /// record that was sent after `first`, in order.
    pub(super) fn extended(&self, first: u64, later: &[(u64, Route, bool)], partitions: u32) -> Self {
        let mut ranges = self.ranges.clone();
        let mut open: BTreeMap<Lane, Range> = BTreeMap::new();
        for &(record, route, is_written) in later {
            let lane = route.lane(partitions.max(1));
            if is_written {
                open.entry(lane).or_insert(Range { first: record, last: record, lane: Some(lane) }).last =
                    record;
            } else {
                ranges.extend(open.remove(&lane));
            }
        }
        ranges.extend(open.into_values());
        Self::new(first.max(self.first), ranges)
    }
}

fn parse_range(text: &str) -> Option<Range> {
    let (numbers, lane) = match text.split_once('@') {
        None => (text, None),
        Some((numbers, KEYLESS)) => (numbers, Some(Lane::Keyless)),
        Some((numbers, lane)) => {
            let (index, count) = lane.split_once('/')?;
            let (index, count): (u32, u32) = (index.parse().ok()?, count.parse().ok()?);
            (numbers, Some((index < count).then_some(Lane::Partition { index, count })?))
        }
    };
    // A single number is refused, because `1,200` must not pass for a list.
    let (first, last) = numbers.split_once('-')?;
    Some(Range { first: first.parse().ok()?, last: last.parse().ok()?, lane })
        .filter(|range| range.first <= range.last)
}

impl fmt::Display for Skip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.first)?;
        for range in &self.ranges {
            write!(f, ",{}-{}", range.first, range.last)?;
            match range.lane {
                None => {}
                Some(Lane::Keyless) => write!(f, "@{KEYLESS}")?,
                Some(Lane::Partition { index, count }) => write!(f, "@{index}/{count}")?,
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_failures_skip_exactly_the_written_records() {
        let route = |record: u64| Route((!record.is_multiple_of(5)).then_some((record * 7 % 11) as u32));
        let (mut skip, mut written) = (Skip::default(), Vec::new());
        // In each run, one lane fails from some record on.
        for (lane, from, partitions) in
            [(Route(Some(1)), 20, 3), (Route(None), 60, 4), (Route(Some(0)), 90, 2)]
        {
            let sent = (1..=from + 50).filter(|record| !skip.covers(*record, Some(route(*record))));
            let fails =
                |record: u64| record >= from && route(record).lane(partitions) == lane.lane(partitions);
            let sent: Vec<_> = sent.map(|record| (record, route(record), !fails(record))).collect();
            written.extend(sent.iter().filter(|(.., is_written)| *is_written).map(|(record, ..)| *record));
            let gap = sent.iter().position(|(.., is_written)| !is_written).unwrap();
            let text = skip.extended(sent[gap].0 - 1, &sent[gap..], partitions).to_string();
            assert!(text.len() < 100, "{text}");
            skip = Skip::parse(&text).unwrap();
            for record in 1..200 {
                assert_eq!(
                    skip.covers(record, Some(route(record))),
                    written.contains(&record),
                    "{record} in {text}"
                );
            }
        }
    }

    #[test]
    fn malformed_lists_are_refused() {
        for text in ["", "-1", "1,200", "1,5-4", "1,2-3@0/0", "1,2-3@x", "2-3"] {
            assert!(Skip::parse(text).is_err(), "{text}");
        }
        assert!(Skip::parse("1,3-3").unwrap().covers(3, None));
    }
}
