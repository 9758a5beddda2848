//! Time lag: the age of a group's first unread record. The record is fetched rather than estimated.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::ClientError;
use futures_util::future::join_all;
use model::BrokerId;
use tokio::time::timeout;

use super::Group;
use crate::ask::BROKER_TIMEOUT;
use crate::compute;
use crate::lag_timestamps::RecordLocation;
use crate::reading::{Cursor, FetchPosition, fetch};
use crate::topology::Topology;
use crate::user::User;

/// Maximum number of records fetched per call.
const FETCHED_RECORDS_MAX: usize = 200;
/// Fetch size. A broker returns at least one batch, however large.
const BYTES_MAX: i32 = 64 << 10;

/// Fills in `unread_since` for partitions with lag. Timestamps are cached, so a stalled group causes no
/// further fetches.
pub(super) async fn date(user: &User, topology: &Topology, groups: &mut [Group]) {
    let behind = groups
        .iter()
        .flat_map(|group| &group.positions)
        .filter(|position| position.lag().is_some_and(|lag| lag > 0));
    let all: BTreeSet<FetchPosition> = behind
        .map(|position| FetchPosition {
            topic: position.topic.clone(),
            partition: position.partition,
            offset: position.oldest(),
        })
        .collect();
    let known =
        |wanted: &FetchPosition| Some((wanted.clone(), user.lag_timestamps.date(&record_location(wanted))?));
    let mut dates: HashMap<FetchPosition, i64> = all.iter().filter_map(known).collect();
    let mut requested: BTreeMap<BrokerId, Vec<FetchPosition>> = BTreeMap::new();
    for wanted in all.iter().filter(|wanted| !dates.contains_key(wanted)).take(FETCHED_RECORDS_MAX) {
        if let Some(leader) = topology.leader(&wanted.topic, wanted.partition) {
            requested.entry(leader).or_default().push(wanted.clone());
        }
    }
    let looks = requested.into_iter().map(|(leader, wanted)| async move {
        let mut seen = Vec::new();
        // Fetch one partition at a time, because a broker returns an oversized batch only for the first
        // partition of a response.
        for wanted in wanted {
            let topic_id = topology.id(&wanted.topic);
            let data = match fetch(&user.cluster, leader, topic_id, &wanted, (0, BYTES_MAX)).await {
                Ok(data) => data,
                // Only this partition failed: retention may have deleted the group's next record.
                Err(ClientError::Refused { .. }) => continue,
                Err(_) => break,
            };
            let mut cursor =
                Cursor::new(&wanted.topic.as_str().into(), data, wanted.offset..i64::MAX, user.allowance());
            let first = async move { Some(cursor.next().await?.ok()?.0.timestamp) };
            let first = compute::drive(Box::pin(first)).await.ok().flatten();
            seen.extend(first.map(|timestamp| (wanted, timestamp)));
        }
        seen
    });
    for seen in join_all(looks.map(|look| timeout(BROKER_TIMEOUT, look))).await.into_iter().flatten() {
        dates.extend(seen);
    }
    for position in groups.iter_mut().flat_map(|group| &mut group.positions) {
        let wanted = FetchPosition {
            topic: position.topic.clone(),
            partition: position.partition,
            offset: position.oldest(),
        };
        position.unread_since = dates.get(&wanted).copied();
    }
    user.lag_timestamps
        .remember(dates.iter().map(|(wanted, date)| (record_location(wanted), *date)).collect());
}

fn record_location(wanted: &FetchPosition) -> RecordLocation {
    (wanted.topic.clone(), wanted.partition, wanted.offset)
}
