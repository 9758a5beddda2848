//! Compares a mirror with its source, in parts that each take a few seconds at most.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::Topics;
use client::admin::mirrors::{Verified, Verify};
use client::admin::{Wait, groups};
use client::copy::compare;
use model::{ApiError, ErrorCode};
use network::file_work;
use node::{Node, clock};
use replication::PartitionOffsets;
use tokio::time::{Instant, sleep};

use crate::decide::{refusal, unknown};
use crate::discovery::discover;
use crate::lead::promotion::sync_all_groups;
use crate::lead::{access, setting_changes};
use crate::local_log::{self, headers};
use crate::running::{Definition, Led, Running, RunningMirrors};
use crate::settings::Patterns;
use crate::{objects, source};

const READ_BYTES: usize = 2 << 20;
/// A request returns what it has compared after this long.
const WORK_TIME: Duration = Duration::from_secs(2);
/// How long the copy may take to reach the offsets that the source had when the comparison began.
const CATCH_UP_TIME: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) async fn verify(
    node: &Node,
    mirrors: &RunningMirrors,
    part: Verify,
) -> Result<Verified, ApiError> {
    let verified = match part {
        Verify::Metadata { mirror, patterns } => {
            let running = mirrors.get(&mirror).ok_or_else(|| unknown(&mirror))?;
            let filter = Patterns::parse(patterns.iter().map(String::as_str)).map_err(refusal)?;
            Box::pin(metadata(&running, &filter, patterns.is_empty())).await
        }
        Verify::Records { topic, partition, from, until } => {
            let state = node.image().read_only_topic(&topic).cloned().filter(|state| state.is_copying());
            let state = state.ok_or_else(|| refusal(format!("Topic {topic} is not being mirrored.")))?;
            let running = mirrors.get(&state.mirror).ok_or_else(|| unknown(&state.mirror))?;
            let partition = node.replicas.topic(&topic).and_then(|topic| topic.partition(partition));
            let partition = partition
                .filter(|it| it.leader().0 == Some(node.node_id))
                .ok_or(ErrorCode::NotLeaderOrFollower)?;
            Box::pin(records(&running, &Led { epoch: partition.leader().1, partition, state }, from, until))
                .await
        }
        _ => {
            return Err(ApiError::new(
                ErrorCode::UnsupportedVersion,
                "This broker does not know the comparison.",
            ));
        }
    };
    verified.map_err(|reason| ApiError::new(ErrorCode::OperationNotAttempted, reason))
}

/// `is_whole` includes what belongs to no topic.
async fn metadata(running: &Running, filter: &Patterns, is_whole: bool) -> Result<Verified, String> {
    let (definition, image) = (running.definition(), running.node().image());
    let (source, mut verified) = (&definition.source, Verified::default());
    let mut topics = running.copying_topics(&image);
    topics.retain(|(topic, _)| filter.selects(&topic.name));
    if topics.is_empty() && (!is_whole || definition.mirror.is_ended) {
        return Err("no such topic is being mirrored".to_owned());
    }
    let found = discover(running.node(), &running.name, source, &definition.settings).await?;
    let differences = &mut verified.differences;
    differences.extend(
        found
            .new
            .iter()
            .filter(|(_, name, _)| filter.selects(name))
            .map(|(_, name, _)| format!("topic {name} is missing")),
    );
    let grown = found.grown.iter().filter(|(topic, _)| filter.selects(&topic.name));
    differences.extend(
        grown.map(|(topic, count)| format!("topic {} has {count} partitions in the source", topic.name)),
    );
    let (changes, problems) = setting_changes(running, &definition).await?;
    for (topic, changes) in changes.iter().filter(|(topic, _)| filter.selects(&topic.name)) {
        let describe = |(key, value): &(String, Option<String>)| {
            format!("topic {}: {key} is {} in the source", topic.name, value.as_deref().unwrap_or("not set"))
        };
        differences.extend(changes.iter().map(describe));
    }
    if is_whole {
        differences.extend(found.conflicts.into_iter().chain(problems));
        differences.extend(access_differences(running, &definition).await?);
    }

    source.metadata(&source.admin, Topics::None).await?;
    let listed = groups::list(&source.admin, &[]).await.map_err(|error| source::failed(&error))?;
    let idle = listed
        .iter()
        .filter(|it| &*it.group_state == "Empty" && !it.group_type.eq_ignore_ascii_case("share"));
    let idle: Vec<&str> =
        idle.map(|group| &*group.group_id).filter(|id| definition.settings.selects_group(id)).collect();
    let names: BTreeMap<&str, &str> =
        topics.iter().map(|(topic, state)| (&*state.source_name, &*topic.name)).collect();
    for (group, offsets) in
        idle.iter().zip(groups::offsets_of_all(&source.admin, &idle, Wait::ForFailover).await)
    {
        for it in offsets.map_err(|error| source::failed(&error))? {
            let copy = |name: &&str| ((*group).to_owned(), (*name).to_owned(), it.partition, it.offset);
            verified.group_offsets.extend(names.get(&*it.topic).map(copy));
        }
    }
    if !verified.group_offsets.is_empty() {
        // If that fails, the offsets differ.
        drop(sync_all_groups(running).await);
    }
    verified.topics = topics.iter().map(|(topic, _)| topic.name.to_string()).collect();
    verified.topics.sort();
    Ok(verified)
}

async fn access_differences(running: &Running, definition: &Definition) -> Result<Vec<String>, String> {
    let mut differences = Vec::new();
    for kind in access::KINDS.into_iter().filter(|kind| definition.settings.copies(*kind)) {
        let Some(listed) =
            access::list(&definition.source.admin, kind).await.map_err(|error| source::failed(&error))?
        else {
            continue;
        };
        let image = running.node().image();
        let local = objects::local(&image, kind);
        for (object, content) in &listed {
            match local.get(object) {
                None => differences.push(format!("{object} is missing")),
                Some(known) if known != content => differences.push(format!("{object} differs")),
                Some(_) => {}
            }
        }
        let deleted = objects::copied(&image, &running.name)
            .into_iter()
            .filter(|it| local.contains_key(it) && !listed.contains_key(it));
        differences.extend(deleted.map(|object| format!("{object} was deleted in the source")));
    }
    Ok(differences)
}

/// Waits until the local log spans `wanted`, as far as it should, or the time is up.
async fn catch_up(led: &Led, wanted: &Range<i64>) -> Result<PartitionOffsets, String> {
    let deadline = Instant::now() + CATCH_UP_TIME;
    loop {
        let (partition, epoch) = (Arc::clone(&led.partition), led.epoch);
        let local = file_work::run(move || partition.offsets(epoch, clock::now()))
            .await
            .map_err(|error| local_log::failed(&error))?;
        if local.log_start_offset.0 >= wanted.start && local.high_watermark.0 >= wanted.end
            || Instant::now() >= deadline
        {
            return Ok(local);
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn records(running: &Running, led: &Led, from: i64, until: Option<i64>) -> Result<Verified, String> {
    let source = Arc::clone(&running.definition().source);
    let differs = |what: String| {
        Ok(Verified { differences: vec![format!("{}: {what}", led.partition.id())], ..Verified::default() })
    };
    let before = source.bounds(&led.state, led.index()).await?;
    let until = until.unwrap_or(before.end).min(before.end);
    let local = catch_up(led, &(before.start..until)).await?;
    // The source may have moved on meanwhile, but never back.
    let after = source.bounds(&led.state, led.index()).await?;
    let (start, end) = (local.log_start_offset.0, local.high_watermark.0);
    if !(before.start..=after.start).contains(&start) || !(until..=after.end).contains(&end) {
        return differs(format!(
            "it has offsets {start} to {end} here, and {} to {} in the source",
            after.start, after.end
        ));
    }
    let is_compacted = local_log::config(running.node(), led).cleanup_policy.compact;
    let (deadline, mut next) = (Instant::now() + WORK_TIME, from.max(after.start));
    while next < until {
        let there = source.read(&led.state, led.index(), next, READ_BYTES).await?;
        if there.offsets.start > next {
            next = there.offsets.start;
            continue;
        }
        let here = local_log::read(led, next, READ_BYTES).await?;
        let ends =
            [&here, &there.batches].map(|batches| headers(batches).last().map(|last| last.next_offset().0));
        if ends[1].is_none() && !is_compacted {
            return Err(format!("the source has not returned offset {next}"));
        }
        let offsets = next..ends.into_iter().flatten().fold(until, i64::min);
        next = offsets.end;
        let _memory = local_log::reserve_decoding(running, &[&here, &there.batches]).await;
        let comparison = file_work::run(move || compare(&here, &there.batches, &offsets)).await?;
        match (comparison.difference, comparison.one_sided) {
            (Some(offset), _) => return differs(format!("the record at offset {offset} differs")),
            (None, Some(offset)) if !is_compacted => {
                return differs(format!("only one cluster has a record at offset {offset}"));
            }
            _ if Instant::now() >= deadline => break,
            _ => {}
        }
    }
    Ok(Verified { rest: (next < until).then_some((next, until)), ..Verified::default() })
}
