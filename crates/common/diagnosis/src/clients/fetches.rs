//! What a client has fetched from each partition. It tells a consumer that reads on from one that repeats itself or has stopped.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Weak};

use serde::{Deserialize, Serialize};

use super::TopicName;

/// A partition without a fetch for this long is forgotten.
const RETENTION_S: u32 = 86_400;
/// A pause of this length ends a series of repeats, or of turns between two connections.
const SERIES_GAP_S: u32 = 900;
/// Two connections that take this many turns at a partition are two consumers. Rebalances do not move it back and forth so often.
const TURNS_MIN: u8 = 4;
/// The memory of a topic without its partitions.
const TOPIC_BYTES: usize = 128;

/// The records that one fetch returned from one partition.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub partition: i32,
    pub offsets: Range<i64>,
    pub is_read_committed: bool,
}

/// A client's fetches from one partition. Only fetches that returned records count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Fetches {
    /// The end of the latest fetch. `None` if there was none in the last `s_ago` seconds.
    pub end: Option<i64>,
    pub s_ago: u32,
    /// The highest end of any fetch.
    pub furthest: i64,
    pub is_read_committed: bool,
    pub repeats: Option<Repeats>,
    /// The latest fetch that began after the end of the previous one, or else the first fetch.
    pub skip: Option<Skip>,
    /// Whether another connection with the same identity has read the partition and is still open.
    pub has_rival: bool,
    /// Whether two such connections take turns, so that the other fields mix two consumers.
    pub is_interleaved: bool,
}

/// Fetches that went back to records which the client had already received, each to no later offset than the one before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeats {
    /// The offset of the latest one.
    pub offset: i64,
    pub count: u32,
    pub first_s_ago: u32,
    pub last_s_ago: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Skip {
    /// The end of the previous fetch, if there was one.
    pub from: Option<i64>,
    pub to: i64,
}

/// The fetch positions of one client. Times are seconds of the table's clock.
#[derive(Debug, Default)]
pub(super) struct Positions {
    /// Each topic's positions, sorted by partition.
    topics: BTreeMap<TopicName, Vec<Position>>,
    /// Since when every fetch has been recorded. `None` before the first one.
    complete_since: Option<u32>,
}

#[derive(Debug)]
struct Position {
    partition: i32,
    end: i64,
    furthest: i64,
    fetched_at: u32,
    is_read_committed: bool,
    skip: Skip,
    repeats: u32,
    repeated_offset: i64,
    first_repeat_at: u32,
    last_repeat_at: u32,
    /// Alive while the connection of the latest fetch is open.
    connection: Weak<()>,
    /// The connection before that.
    rival: Weak<()>,
    turns: u8,
    last_turn_at: u32,
}

impl Positions {
    /// Records a fetch of `connection`. `reserve` is asked for the memory of a new partition, which is not recorded without it.
    pub(super) fn record(
        &mut self,
        now: u32,
        connection: &Arc<()>,
        (topic, fetched): (&TopicName, &Fetched),
        reserve: impl FnOnce(usize) -> bool,
    ) {
        let positions = self.topics.get_mut(&**topic);
        let index =
            positions.as_ref().map(|it| it.binary_search_by_key(&fetched.partition, |it| it.partition));
        if let (Some(positions), Some(Ok(index))) = (positions, index) {
            return positions[index].update(now, connection, fetched);
        }
        // A vector doubles its capacity.
        if !reserve(2 * size_of::<Position>() + if index.is_none() { TOPIC_BYTES } else { 0 }) {
            self.complete_since = Some(now);
            return;
        }
        self.complete_since.get_or_insert(now);
        let positions = self.topics.entry(Arc::clone(topic)).or_insert_with(|| Vec::with_capacity(1));
        positions.insert(index.and_then(Result::err).unwrap_or(0), Position::new(now, connection, fetched));
    }

    /// Forgets old positions, and returns the memory of the others in bytes.
    pub(super) fn expire(&mut self, now: u32) -> usize {
        self.topics.retain(|_, positions| {
            positions.retain(|it| now <= it.fetched_at + RETENTION_S);
            !positions.is_empty()
        });
        self.topics.values().map(|it| TOPIC_BYTES + it.capacity() * size_of::<Position>()).sum()
    }

    /// Returns `None` if the client has fetched no partition at all: its fetches may arrive under another identity.
    pub(super) fn report(&self, now: u32, topic: &str, partition: i32) -> Option<Fetches> {
        let positions = self.topics.get(topic).map_or(&[][..], Vec::as_slice);
        match positions.binary_search_by_key(&partition, |it| it.partition) {
            Ok(index) => Some(positions[index].report(now)),
            Err(_) => {
                let s_ago = now.saturating_sub(self.complete_since?).min(RETENTION_S);
                Some(Fetches { s_ago, ..Fetches::default() })
            }
        }
    }
}

impl Position {
    fn new(now: u32, connection: &Arc<()>, fetched: &Fetched) -> Self {
        Self {
            partition: fetched.partition,
            end: fetched.offsets.end,
            furthest: fetched.offsets.end,
            fetched_at: now,
            is_read_committed: fetched.is_read_committed,
            skip: Skip { from: None, to: fetched.offsets.start },
            repeats: 0,
            repeated_offset: 0,
            first_repeat_at: 0,
            last_repeat_at: 0,
            connection: Arc::downgrade(connection),
            rival: Weak::new(),
            turns: 0,
            last_turn_at: 0,
        }
    }

    fn update(&mut self, now: u32, connection: &Arc<()>, fetched: &Fetched) {
        if self.connection.as_ptr() != Arc::as_ptr(connection) {
            self.change_connection(now, connection);
        }
        let start = fetched.offsets.start;
        if start > self.end {
            self.skip = Skip { from: Some(self.end), to: start };
        } else if start < self.end {
            // A client that pauses often drops what it has prefetched, but resumes further on each time.
            if self.repeats == 0 || start > self.repeated_offset || now > self.last_repeat_at + SERIES_GAP_S {
                self.repeats = 0;
                self.first_repeat_at = now;
            }
            self.repeats = self.repeats.saturating_add(1);
            self.repeated_offset = start;
            self.last_repeat_at = now;
        }
        self.end = fetched.offsets.end;
        self.furthest = self.furthest.max(self.end);
        self.fetched_at = now;
        self.is_read_committed = fetched.is_read_committed;
    }

    fn change_connection(&mut self, now: u32, connection: &Arc<()>) {
        let has_returned = self.rival.as_ptr() == Arc::as_ptr(connection);
        let previous = std::mem::replace(&mut self.connection, Arc::downgrade(connection));
        if has_returned {
            self.turns =
                if now > self.last_turn_at + SERIES_GAP_S { 1 } else { self.turns.saturating_add(1) };
            self.last_turn_at = now;
        }
        if has_returned || previous.strong_count() > 0 {
            self.rival = previous;
        }
    }

    fn report(&self, now: u32) -> Fetches {
        let repeats = Repeats {
            offset: self.repeated_offset,
            count: self.repeats,
            first_s_ago: now.saturating_sub(self.first_repeat_at),
            last_s_ago: now.saturating_sub(self.last_repeat_at),
        };
        Fetches {
            end: Some(self.end),
            s_ago: now.saturating_sub(self.fetched_at),
            furthest: self.furthest,
            is_read_committed: self.is_read_committed,
            repeats: Some(repeats).filter(|it| it.count > 0),
            skip: Some(self.skip),
            has_rival: self.rival.strong_count() > 0,
            is_interleaved: self.turns >= TURNS_MIN && now <= self.last_turn_at + SERIES_GAP_S,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays fetches of ten offsets, one a second, each given by its connection and offset.
    fn play(connections: &[Arc<()>], fetches: &[(usize, i64)]) -> Fetches {
        let mut positions = Positions::default();
        for (second, (connection, offset)) in (0..).zip(fetches) {
            let fetched = Fetched { partition: 0, offsets: *offset..offset + 10, is_read_committed: false };
            positions.record(second, &connections[*connection], (&"t".into(), &fetched), |_| true);
        }
        positions.report(100, "t", 0).unwrap()
    }

    #[test]
    fn only_returns_without_progress_add_up() {
        let repeats = |offsets: &[i64]| {
            let fetches: Vec<_> = offsets.iter().map(|offset| (0, *offset)).collect();
            play(&[Arc::new(())], &fetches).repeats.map(|it| (it.offset, it.count))
        };
        assert_eq!(repeats(&[0, 10, 20]), None);
        assert_eq!(repeats(&[0, 4, 14, 4, 4]), Some((4, 3)));
        assert_eq!(repeats(&[0, 2, 4, 6]), Some((6, 1)), "backpressure");
    }

    #[test]
    fn two_consumers_with_one_identity_are_noticed() {
        let connections = [Arc::new(()), Arc::new(())];
        let handover = play(&connections, &[(0, 0), (1, 10), (1, 20)]);
        assert!(handover.has_rival && !handover.is_interleaved);
        assert!(play(&connections, &[(0, 0), (1, 0), (0, 10), (1, 10), (0, 20), (1, 20)]).is_interleaved);
    }

    #[test]
    fn a_partition_without_memory_does_not_pass_for_unfetched() {
        let mut positions = Positions::default();
        assert_eq!(positions.report(50, "t", 0), None);
        let fetched = Fetched { partition: 0, offsets: 0..1, is_read_committed: false };
        positions.record(500, &Arc::new(()), (&"t".into(), &fetched), |_| false);
        assert_eq!(positions.report(501, "t", 0), Some(Fetches { s_ago: 1, ..Fetches::default() }));
        assert_eq!(positions.expire(501), 0);
    }
}
