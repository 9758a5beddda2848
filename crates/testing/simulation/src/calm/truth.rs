//! What a calm run's cluster has acknowledged, and what of that must remain or be gone at a given time.

use std::collections::BTreeMap;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::{groups, transactions};
use client::{ClientError, Cluster};
use model::BrokerId;

use crate::clients::fetch;
use crate::world::World;

pub(super) const EXPIRING: &str = "expiring";
pub(super) const COMPACTED: &str = "compacted";
pub(super) const HOUR_MS: i64 = 3_600_000;
pub(super) const DAY_MS: i64 = 24 * HOUR_MS;
pub(super) const RETENTION_DAYS: i64 = 3;
pub(super) const MIN_LAG_DAYS: i64 = 1;
pub(super) const MAX_LAG_DAYS: i64 = 2;
/// The defaults of `producer.id.expiration.ms` and `offsets.retention.minutes`.
const PRODUCER_DAYS: i64 = 1;
const OFFSET_DAYS: i64 = 7;
/// A segment spans up to an hour, and a producer that is known only from its timestamps has an hour of grace.
const SLACK_MS: i64 = HOUR_MS + HOUR_MS / 2;
/// Above the time that a check takes.
const MARGIN_MS: i64 = 600_000;

#[derive(Clone, Copy, Debug)]
pub(super) struct Written {
    pub(super) offset: i64,
    pub(super) id: u64,
    pub(super) key: u64,
    pub(super) time: i64,
    pub(super) producer_id: i64,
}

#[derive(Clone, Default)]
pub(super) struct Truth {
    records: BTreeMap<&'static str, Vec<Written>>,
    /// By group, the committed offset and the time of its commit.
    commits: BTreeMap<usize, (i64, i64)>,
}

pub(super) fn group_name(group: usize) -> String {
    format!("group-{group}")
}

fn is_younger(time: i64, days: i64) -> bool {
    client::now_ms() - time < days * DAY_MS - MARGIN_MS
}

fn is_older(time: i64, days: i64) -> bool {
    client::now_ms() - time > days * DAY_MS + SLACK_MS
}

impl Truth {
    pub(super) fn add(&mut self, topic: &'static str, written: Written) {
        let records = self.records.entry(topic).or_default();
        let last = records.last();
        assert!(
            last.is_none_or(|last| last.offset < written.offset),
            "{written:?} is not new after {last:?}"
        );
        records.push(written);
    }

    pub(super) fn end(&self, topic: &str) -> i64 {
        self.records.get(topic).and_then(|records| records.last()).map_or(0, |last| last.offset + 1)
    }

    pub(super) fn commit(&mut self, group: usize, offset: i64) {
        self.commits.insert(group, (offset, client::now_ms()));
    }

    /// Panics if something is gone too early. Returns an error while something that has expired remains.
    pub(super) async fn check(&self, world: &World) -> Result<(), String> {
        let cluster = world.client().cluster();
        let started_at = world.nodes.iter().map(|node| node.started_at.get()).max().unwrap_or(0);
        let check = async {
            for (topic, records) in &self.records {
                for broker in &world.plan.brokers {
                    check_records(&cluster, BrokerId(*broker), topic, records).await?;
                }
                check_producers(&cluster, topic, records, started_at).await?;
            }
            self.check_commits(&cluster, started_at).await
        };
        check.await.map_err(|error: ClientError| error.to_string())
    }

    async fn check_commits(&self, cluster: &Cluster, started_at: i64) -> Result<(), ClientError> {
        for (group, (offset, time)) in &self.commits {
            let earliest = [Wanted::new(EXPIRING, 0, OffsetSpec::Earliest)];
            let all = groups::offsets(cluster, &group_name(*group)).await?;
            let found = groups::find_offset(&all, EXPIRING, 0).map(|it| it.offset);
            let is_below_start =
                *offset < offsets::list(cluster, &earliest, false).await?.remove(0).1?.offset;
            let may_expire = is_below_start && !is_younger(*time, OFFSET_DAYS);
            let is_right = found == Some(*offset) || found.is_none() && may_expire;
            assert!(is_right, "group {group} has {found:?} instead of {offset}");
            // A start after a long absence counts as a step of the clock, which delays the expiry.
            if found.is_some() && is_below_start && is_older(started_at.max(*time), OFFSET_DAYS) {
                return Err(ClientError::Invalid(format!("the offset of group {group} remains")));
            }
        }
        Ok(())
    }
}

async fn check_records(
    cluster: &Cluster,
    broker: BrokerId,
    topic: &str,
    records: &[Written],
) -> Result<(), ClientError> {
    let earliest = [Wanted::new(topic, 0, OffsetSpec::Earliest)];
    let mut next = offsets::list(cluster, &earliest, false).await?.remove(0).1?.offset;
    let end = records.last().map_or(0, |last| last.offset + 1);
    let mut found = BTreeMap::new();
    while next < end {
        let fetched = fetch(cluster, broker, (topic, 0), next).await?;
        if fetched.high_watermark < end {
            return Err(ClientError::Invalid(format!("{topic} on {broker} has {fetched:?}")));
        }
        found.extend(fetched.records.iter().map(|it| (it.offset, it.id)));
        next = fetched.offsets.end;
    }
    for record in records {
        let newer = records.iter().find(|it| it.offset > record.offset && it.key == record.key);
        let (must_remain, must_go) = match topic {
            EXPIRING => (is_younger(record.time, RETENTION_DAYS), is_older(record.time, RETENTION_DAYS)),
            // The lag protects the successor's segment from being read at all.
            _ => (
                newer.is_none_or(|it| is_younger(it.time, MIN_LAG_DAYS)),
                newer.is_some_and(|it| is_older(it.time, MAX_LAG_DAYS)),
            ),
        };
        match found.remove(&record.offset) {
            Some(id) if must_go => {
                return Err(ClientError::Invalid(format!("{topic} on {broker} still has {id}")));
            }
            Some(id) => assert_eq!(id, record.id, "{topic} on {broker}: {record:?}"),
            None => assert!(!must_remain, "{topic} on {broker} lacks {record:?}"),
        }
    }
    assert!(found.is_empty(), "{topic} on {broker} has {found:?}, which nobody wrote");
    Ok(())
}

async fn check_producers(
    cluster: &Cluster,
    topic: &str,
    records: &[Written],
    started_at: i64,
) -> Result<(), ClientError> {
    let known = transactions::producers(cluster, &[(topic.to_owned(), 0)]).await.remove(0)?;
    let last_writes: BTreeMap<i64, i64> = records.iter().map(|it| (it.producer_id, it.time)).collect();
    for (id, time) in last_writes {
        let is_known = known.iter().any(|it| it.producer_id == id);
        assert!(is_known || !is_younger(time, PRODUCER_DAYS), "{topic} has forgotten producer {id}");
        // After a start, the time of a producer's last write may count from then.
        if is_known && is_older(time.max(started_at), PRODUCER_DAYS) {
            return Err(ClientError::Invalid(format!("{topic} still knows producer {id}")));
        }
    }
    Ok(())
}
