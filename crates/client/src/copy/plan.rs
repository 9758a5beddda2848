//! Divides the partitions of one leader, and their memory, among connections. Pure.
//!
//! A connection carries at most the broker's send buffer per round trip, and a response delays all partitions in it. So the *live*
//! partitions, which have caught up, share one connection, and backlogs take turns on the others.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Key;
use super::cursor::Cursor;
use crate::cluster::Lane;

/// How long a broker waits for records when there are none.
pub(super) const WAIT_MAX: Duration = Duration::from_millis(500);
/// The wait of the live partitions while others may catch up, which can only join the next request.
const WAIT_BESIDE_BACKLOGS: Duration = Duration::from_millis(100);
const CONNECTIONS_MAX: usize = 12;
/// A broker returns one batch whatever the limit is, so each connection needs room for the largest that was seen, and at least this.
const CONNECTION_BYTES_MIN: usize = 1 << 20;
const FETCH_BYTES_MIN: usize = 64 << 10;
const FETCH_BYTES_MAX: usize = 1 << 30;

pub(super) type Partition<'a> = (&'a Key, &'a Cursor);

#[derive(Debug)]
pub(super) struct PlannedFetch<'a> {
    pub(super) lane: Lane,
    pub(super) partitions: Vec<Partition<'a>>,
    pub(super) bytes_max: usize,
    pub(super) wait: Duration,
}

/// Returns the fetches to send. With those `in_flight`, given by their size limits, they ask for at most `bytes_max`.
pub(super) fn plan<'a>(
    partitions: Vec<Partition<'a>>,
    in_flight: &BTreeMap<Lane, usize>,
    bytes_max: usize,
) -> Vec<PlannedFetch<'a>> {
    let bytes_max = bytes_max.clamp(FETCH_BYTES_MIN, FETCH_BYTES_MAX);
    let connections =
        if partitions.len() > 1 { (bytes_max / CONNECTION_BYTES_MIN).clamp(1, CONNECTIONS_MAX) } else { 1 };
    let live_bytes = bytes_max / connections;
    let (backlogs, mut live): (Vec<_>, Vec<_>) =
        partitions.into_iter().partition(|(_, cursor)| connections > 1 && cursor.has_backlog());
    let wait = if backlogs.is_empty() { WAIT_MAX } else { WAIT_BESIDE_BACKLOGS };
    let mut fetches = plan_backlogs(backlogs, in_flight, connections - 1, bytes_max - live_bytes);
    live.retain(|(_, cursor)| !cursor.is_in_flight);
    if !live.is_empty() && !in_flight.contains_key(&Lane::Waiting) {
        // A small response shows which of the new partitions have a backlog, before that delays the others.
        let is_probe = connections > 1 && live.iter().any(|(_, cursor)| cursor.lag().is_none());
        let bytes_max = if is_probe { FETCH_BYTES_MIN } else { live_bytes };
        fetches.push(PlannedFetch { lane: Lane::Waiting, partitions: live, bytes_max, wait });
    }
    fetches
}

fn plan_backlogs<'a>(
    mut backlogs: Vec<Partition<'a>>,
    in_flight: &BTreeMap<Lane, usize>,
    connections: usize,
    bytes_max: usize,
) -> Vec<PlannedFetch<'a>> {
    let batch_bytes = backlogs.iter().map(|(_, cursor)| cursor.batch_bytes).max().unwrap_or(0);
    let bytes_min = batch_bytes.min(bytes_max).max(CONNECTION_BYTES_MIN);
    let fair_bytes = (bytes_max / connections.min(backlogs.len()).max(1)).max(bytes_min);
    let free_bytes =
        bytes_max.saturating_sub(in_flight.range(Lane::Backlog(0)..).map(|(_, bytes)| bytes).sum());
    backlogs.retain(|(_, cursor)| !cursor.is_in_flight);
    // A partition that has only just fallen behind goes first.
    backlogs.sort_by_key(|(_, cursor)| (cursor.served_at, cursor.lag()));
    let free = (0..connections).map(Lane::Backlog).filter(|lane| !in_flight.contains_key(lane));
    let free: Vec<Lane> = free.take(backlogs.len().min(free_bytes / bytes_min)).collect();
    let fetch = |(first, lane): (usize, &Lane)| {
        let partitions: Vec<_> = backlogs[first..].iter().step_by(free.len()).copied().collect();
        let bytes_max =
            in_whole_batches(fair_bytes.min(free_bytes / free.len()), backlogs[first].1.batch_bytes);
        PlannedFetch { lane: *lane, partitions, bytes_max, wait: WAIT_MAX }
    };
    free.iter().enumerate().map(fetch).collect()
}

/// Lowers a size limit to a little more than a multiple of `batch_bytes`. Kafka fills a response with the beginning of a batch, which
/// must then be fetched again.
fn in_whole_batches(bytes_max: usize, batch_bytes: usize) -> usize {
    let step = (batch_bytes + batch_bytes / 64).clamp(1, bytes_max);
    bytes_max / step * step
}

#[cfg(test)]
mod tests {
    use model::Uuid;
    use protocol::messages::fetch::PartitionData;
    use tokio::time::Instant;

    use super::*;
    use crate::FetchedEpochs;
    use crate::copy::cursor::Position;

    const MIB: usize = 1 << 20;

    /// Returns partitions whose first response has shown these lags.
    fn partitions(lags: &[i64]) -> Vec<(Key, Cursor)> {
        let partition = |(index, lag): (i32, &i64)| {
            let position = Position {
                topic_id: Uuid::ZERO,
                offset: 0,
                epochs: FetchedEpochs::default(),
                fills_gaps: false,
            };
            let (key, mut cursor) = (("t".into(), index), Cursor::new(position, 0));
            let data = PartitionData { high_watermark: *lag, ..PartitionData::default() };
            cursor.take_fetched(&key, &data, Instant::now()).unwrap();
            cursor.confirm(Instant::now(), false);
            (key, cursor)
        };
        (0..).zip(lags).map(partition).collect()
    }

    fn planned(
        all: &[(Key, Cursor)],
        in_flight: &[(Lane, usize)],
        bytes_max: usize,
    ) -> Vec<(Lane, Vec<i32>, usize)> {
        let all = all.iter().map(|(key, cursor)| (key, cursor)).collect();
        let fetches = plan(all, &in_flight.iter().copied().collect(), bytes_max).into_iter();
        fetches
            .map(|it| (it.lane, it.partitions.iter().map(|(key, _)| key.1).collect(), it.bytes_max))
            .collect()
    }

    #[test]
    fn backlogs_take_turns_apart_from_the_live_partitions() {
        let mut all = partitions(&[0, 30, 20, 10, 0]);
        all[3].1.served_at = Some(Instant::now());
        assert_eq!(
            planned(&all, &[], 3 * MIB),
            [
                (Lane::Backlog(0), vec![2, 3], MIB),
                (Lane::Backlog(1), vec![1], MIB),
                (Lane::Waiting, vec![0, 4], MIB)
            ]
        );
        assert_eq!(planned(&all, &[], MIB), [(Lane::Waiting, vec![0, 1, 2, 3, 4], MIB)]);
    }

    #[test]
    fn fetches_in_flight_keep_their_partitions_and_their_memory() {
        let mut all = partitions(&[10, 10]);
        assert_eq!(planned(&all[..1], &[], 5 * MIB), [(Lane::Waiting, vec![0], 5 * MIB)]);
        all[0].1.is_in_flight = true;
        assert_eq!(planned(&all, &[(Lane::Backlog(0), 4 * MIB)], 5 * MIB), []);
        assert_eq!(
            planned(&all, &[(Lane::Backlog(0), 3 * MIB)], 5 * MIB),
            [(Lane::Backlog(1), vec![1], MIB)]
        );
    }

    #[test]
    fn larger_batches_get_fewer_connections() {
        let mut all = partitions(&[10; 11]);
        for (batch_bytes, connections) in [(MIB, 11), (5 * MIB, 2), (50 * MIB, 1)] {
            all[0].1.batch_bytes = batch_bytes;
            assert_eq!(planned(&all, &[], 12 * MIB).len(), connections);
        }
    }

    #[test]
    fn a_limit_cuts_off_little_of_a_batch() {
        assert_eq!(
            [0, 640, 5_000].map(|batch_bytes| in_whole_batches(1_900, batch_bytes)),
            [1_900, 1_300, 1_900]
        );
    }
}
