//! The conditions for a promotion. Each check fails with what the promotion waits for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::admin::mirrors;
use client::copy::Key;
use client::{Target, Topics};
use metadata::{MirrorTopic, Promotion, TopicImage};
use model::{Batches, EndTxnMarker, TransactionMarker};
use node::topics::CONSUMER_OFFSETS;
use protocol::mirroring::operation;

use crate::calls::{self, NodeCall};
use crate::running::{Definition, Running};
use crate::source_api::{SourceQuery, SourceState};
use crate::status::{PartitionStatus, Statuses};
use crate::update::{Coverage, Reader};
use crate::{group_sync, source};

/// How long nothing may have been written to a source that is not fenced.
const QUIET_MS_MIN: u64 = 10_000;
/// Forwarding continues while a partition lags by more offsets than this.
const LAG_MAX: i64 = 10_000;
/// A group that is further from the end than this is behind, whatever those records are.
const TAIL_BYTES_MAX: usize = 1 << 20;

pub(crate) type Selected = Vec<(Arc<TopicImage>, Arc<MirrorTopic>)>;
/// By their names in the source.
pub(super) type Partitions<'a> = Vec<(Key, &'a PartitionStatus)>;
/// Offsets by topic in this cluster and partition.
pub(super) type Marks = BTreeMap<(String, i32), i64>;

pub(super) fn high_watermarks(partitions: &Partitions<'_>) -> Marks {
    partitions.iter().map(|(_, it)| ((it.topic.clone(), it.index), it.high_watermark)).collect()
}

/// Returns the status of each partition, if all pass `check`.
pub(super) fn check_each<'a>(
    statuses: &'a Statuses,
    topics: &Selected,
    check: impl Fn(&PartitionStatus, &MirrorTopic) -> Result<(), String>,
) -> Result<Partitions<'a>, String> {
    let mut partitions = Vec::new();
    for (topic, state) in topics {
        for index in 0..topic.partition_count() {
            let status = statuses
                .get(&topic.name, state, index)
                .ok_or_else(|| "has no leader that responds".to_owned());
            let status = status.and_then(|status| check(status, state).map(|()| status));
            let status = status.map_err(|obstacle| format!("{}-{index} {obstacle}", topic.name))?;
            partitions.push(((state.source_name.as_str().into(), index), status));
        }
    }
    Ok(partitions)
}

/// Checks for what may last: a failure, or an open transaction.
pub(super) fn check_sound(status: &PartitionStatus) -> Result<(), String> {
    match &status.failure {
        Some(failure) => Err(format!("has failed: {failure}")),
        None if status.stable_offset < status.high_watermark => {
            Err(format!("has a transaction that has been open since offset {}", status.stable_offset))
        }
        None => Ok(()),
    }
}

pub(super) fn check_ready(
    status: &PartitionStatus,
    state: &MirrorTopic,
    promotion: Promotion,
) -> Result<(), String> {
    match status.lag() {
        _ if status.failure.is_some() => check_sound(status),
        None => Err(format!(
            "is not being copied: {}",
            status.error.as_deref().unwrap_or("it is paused or starting")
        )),
        _ if !promotion.is_reverse && status.quiet_ms < QUIET_MS_MIN => Err(format!(
            "may have been written to in the source within the last {} seconds; stop its producers there, or move them with `ottla mirror forward`",
            QUIET_MS_MIN / 1000
        )),
        Some(lag) if lag > LAG_MAX || state.is_first_copy => {
            Err(format!("has not caught up; its lag is {lag}"))
        }
        _ => check_sound(status),
    }
}

/// Checks that every partition has stopped forwarding, and has all of the source's records without an open transaction.
pub(super) async fn check_ends(
    definition: &Definition,
    promotion: Promotion,
    topics: &Selected,
    partitions: &Partitions<'_>,
) -> Result<(), String> {
    let source = &definition.source;
    let names: Vec<&str> = topics.iter().map(|(_, state)| &*state.source_name).collect();
    let metadata = source.metadata(&source.admin, Topics::Named(&names)).await?;
    let mut originals = Vec::new();
    for (topic, state) in topics {
        let original = source::original(&metadata, state)?;
        if original.partitions.len() != topic.partitions.len() {
            return Err(format!(
                "topic {} has {} partitions in the source",
                topic.name,
                original.partitions.len()
            ));
        }
        originals.push(original);
    }
    let mut ends = BTreeMap::new();
    if promotion.is_reverse {
        let query = SourceQuery::FencedEnds { promotion: promotion.id };
        for broker in &metadata.brokers {
            let state = mirrors::call::<SourceState>(
                &source.admin,
                Target::Broker(broker.id),
                operation::ASK_SOURCE,
                &query,
            )
            .await;
            let fenced = state.map_err(|error| source::failed(&error))?.ends.into_iter();
            ends.extend(fenced.map(|(name, index, end)| ((name.into(), index), Ok(end))));
        }
    } else {
        ends = source::ends(&source.admin, originals.into_iter()).await;
    }
    for (key, status) in partitions {
        let name = format!("{}-{}", status.topic, status.index);
        let end = ends.remove(key).ok_or_else(|| format!("{name} is not read-only in the source yet"))?;
        let end = end.map_err(|error| source::failed(&error))?;
        if !status.is_drained || status.high_watermark != end || status.source_end != Some(end) {
            return Err(format!(
                "{name} ends at offset {} here, and at {end} in the source",
                status.high_watermark
            ));
        } else if status.stable_offset != end {
            return Err(format!(
                "{name} has a transaction that has been open since offset {}",
                status.stable_offset
            ));
        }
    }
    Ok(())
}

/// Has every broker run a round of the group sync, and returns what they have covered together.
pub(crate) async fn sync_all_groups(running: &Running) -> Result<Coverage, String> {
    let (call, mut all) = (NodeCall::RunGroupSync(running.name.to_string()), Coverage::default());
    for coverage in
        calls::to_all(running, &running.host.sync_peers, call, group_sync::sync_now(running)).await
    {
        let Coverage { shards, obstacles, failures, readers, own_commits } = coverage?;
        all.shards.extend(shards);
        all.obstacles.extend(obstacles);
        all.failures.extend(failures);
        all.readers.extend(readers);
        all.own_commits.extend(own_commits);
    }
    Ok(all)
}

/// Checks that no group reads the topics in the source. After a switchover, it would go on there while it also starts here.
pub(super) fn check_no_readers(coverage: &Coverage, topics: &Selected) -> Result<(), String> {
    let names: BTreeSet<&str> = topics.iter().map(|(topic, _)| &*topic.name).collect();
    coverage.readers.iter().find(|it| names.contains(&*it.topic)).map_or(Ok(()), |Reader { group, topic, .. }| {
        Err(format!(
            "group {group} reads topic {topic} in the source, and would then run in both clusters; move its members to this cluster \
             first, or leave it out with groups.exclude"
        ))
    })
}

/// Copies the groups' offsets, and checks that the source's members have read everything before `marks`.
pub(super) async fn check_groups(
    running: &Running,
    is_reverse: bool,
    topics: &Selected,
    marks: &Marks,
) -> Result<(), String> {
    let mut coverage = sync_all_groups(running).await?;
    let shards = running.node().image().topic(CONSUMER_OFFSETS).map_or(0, |topic| topic.partitions.len());
    if coverage.shards.iter().collect::<BTreeSet<_>>().len() < shards {
        return Err(format!("a partition of {CONSUMER_OFFSETS} has no leader"));
    }
    let obstacle = topics.iter().find_map(|(topic, _)| coverage.obstacles.remove(&*topic.name));
    coverage.failures.pop().or(obstacle).map_or(Ok(()), Err)?;
    if is_reverse {
        return check_no_readers(&coverage, topics);
    }
    let states: BTreeMap<&str, &MirrorTopic> =
        topics.iter().map(|(topic, state)| (&*topic.name, &**state)).collect();
    for Reader { group, topic, partition, offset } in &coverage.readers {
        let mark = marks.get(&(topic.clone(), *partition)).filter(|mark| offset < mark);
        let Some((state, mark)) = states.get(&**topic).zip(mark) else { continue };
        if !is_up_to_date(&running.definition(), state, *partition, *offset..*mark).await? {
            return Err(format!(
                "group {group} has members in the source that have not committed the end of {topic}-{partition}"
            ));
        }
    }
    Ok(())
}

/// Returns whether the source has only markers and aborted records at `unread`. Most consumers commit no offset beyond their last record.
async fn is_up_to_date(
    definition: &Definition,
    state: &MirrorTopic,
    index: i32,
    mut unread: std::ops::Range<i64>,
) -> Result<bool, String> {
    let (mut open, mut bytes) = (BTreeSet::new(), 0);
    while !unread.is_empty() {
        let chunk = definition.source.read(state, index, unread.start, TAIL_BYTES_MAX).await?;
        for (header, batch) in Batches::new(&chunk.batches).map_while(Result::ok) {
            if header.base_offset.0 >= unread.end || header.records_count == 0 {
                continue;
            }
            match EndTxnMarker::of_batch(&header, batch).map_err(|error| source::failed(&error))? {
                Some(end) if open.remove(&header.producer_id) && end.marker == TransactionMarker::Commit => {
                    return Ok(false);
                }
                Some(_) => {}
                None if header.attributes.is_transactional() => drop(open.insert(header.producer_id)),
                None => return Ok(false),
            }
        }
        bytes += chunk.batches.len();
        if chunk.offsets.end <= unread.start || bytes > TAIL_BYTES_MAX {
            return Ok(false);
        }
        unread.start = chunk.offsets.end;
    }
    Ok(open.is_empty())
}
