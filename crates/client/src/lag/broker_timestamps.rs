//! Asks the leaders for the timestamps of records, which spares downloading their batches. Apache Kafka does not answer.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use model::BrokerId;
use protocol::diagnostics::{DiagnosticsRequest, FirstTimestamp, OffsetRange, TIMESTAMPS_SECTION};

use crate::admin::Wait;
use crate::{Cluster, Target};

/// Ranges per request.
const RANGES_MAX: usize = 1_000;

/// A range with its index in the caller's list.
type Lookup<'a> = (usize, OffsetRange<'a>);

/// Calls `found` with the index and the first timestamp of each range that its leader can tell. The timestamp is `None` if the range
/// has no record. Failures are ignored, because the caller fetches the remaining records, with retries and errors.
pub(super) async fn look_up(
    cluster: &Cluster,
    ranges: &[(&str, i32, Range<i64>)],
    wait: Wait,
    mut found: impl FnMut(usize, Option<i64>),
) {
    let timeout = match wait {
        // Leave time for the fetch.
        Wait::AtMost(timeout) => timeout / 2,
        Wait::ForFailover => cluster.options().request_timeout,
    };
    let by_leader = by_leader(cluster, ranges).await;
    let mut pending = FuturesUnordered::new();
    for (leader, lookups) in &by_leader {
        pending.push(ask(cluster, *leader, lookups, timeout));
    }
    while let Some((leader, lookups, answers)) = pending.next().await {
        for ((at, _), answer) in lookups.iter().zip(&answers) {
            match answer {
                FirstTimestamp::Record(timestamp) => found(*at, Some(*timestamp)),
                FirstTimestamp::NoRecord => found(*at, None),
                FirstTimestamp::Unknown => {}
            }
        }
        if (1..lookups.len()).contains(&answers.len()) {
            pending.push(ask(cluster, leader, &lookups[answers.len()..], timeout));
        }
    }
}

async fn by_leader<'a>(
    cluster: &Cluster,
    ranges: &[(&'a str, i32, Range<i64>)],
) -> BTreeMap<BrokerId, Vec<Lookup<'a>>> {
    let mut topics = BTreeMap::new();
    let mut by_leader = BTreeMap::<_, Vec<Lookup<'a>>>::new();
    for (at, (topic, partition, offsets)) in ranges.iter().enumerate() {
        if !topics.contains_key(topic) {
            topics.insert(*topic, cluster.topic(topic).await.ok());
        }
        if let Some(leader) = topics[topic].as_ref().and_then(|it| it.partition(*partition)?.leader) {
            let range = OffsetRange { topic, partition: *partition, offsets: offsets.clone() };
            by_leader.entry(leader).or_default().push((at, range));
        }
    }
    for lookups in by_leader.values_mut() {
        lookups.sort_by_key(|(_, range)| (range.topic, range.partition, range.offsets.start));
    }
    by_leader
}

/// Returns its arguments, and the answers for the first of `lookups`. There are none after a failure.
async fn ask<'a>(
    cluster: &Cluster,
    leader: BrokerId,
    lookups: &'a [Lookup<'a>],
    timeout: Duration,
) -> (BrokerId, &'a [Lookup<'a>], Vec<FirstTimestamp>) {
    let names = lookups.iter().take(RANGES_MAX).map(|(_, range)| range.to_string().into()).collect();
    let request =
        DiagnosticsRequest { section: TIMESTAMPS_SECTION.into(), names, ..DiagnosticsRequest::default() };
    let answers =
        match tokio::time::timeout(timeout, cluster.diagnostics(Target::Broker(leader), &request)).await {
            Ok(Ok(Some(body))) => FirstTimestamp::decode_all(&body),
            _ => Vec::new(),
        };
    (leader, lookups, answers)
}
