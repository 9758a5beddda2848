//! Copies the offsets of the groups that this broker coordinates, up to a recovery point.
//!
//! ```text
//! list the groups ─▶ read their offsets ─▶ read the end offsets ─▶ wait until the copy is stable up to those ─▶ commit
//! ```
//!
//! An application writes its output before it commits its input. With this order, the output of all input that a copied offset skips has
//! been copied too.

mod recovery_point;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::Topics;
use client::admin::groups::{self, GroupOffset};
use client::admin::{Wait, shares};
use coordinator::group::{CommitOffsets, GroupRequest, GroupResponse, Membership, OffsetToCommit};
use futures_util::{StreamExt as _, stream};
use metadata::MetadataImage;
use model::ErrorCode;
use node::topics::CONSUMER_OFFSETS;
use share::StartOffsets;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::running::{Definition, Running, SYNC_TIMEOUT};
use crate::source::{self, REQUEST_TIMEOUT, Source};
use crate::status;
use crate::update::Coverage;
use recovery_point::{Outcome, RecoveryPoint};

/// The least time between the starts of two rounds, however many members wait to join.
const ROUND_INTERVAL_MIN: Duration = Duration::from_millis(200);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(20);
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// A round that has waited this long although nothing is left to copy starts again.
const STALL_TIME_MAX: Duration = Duration::from_secs(10);
const COMMITS_AT_ONCE: usize = 32;

/// A group in the source.
struct Group {
    id: Arc<str>,
    is_share: bool,
    has_members: bool,
    offsets: Vec<GroupOffset>,
}

pub(crate) async fn run(running: Arc<Running>) {
    loop {
        let (started, definition) = (Instant::now(), running.definition());
        let result = if definition.mirror.is_ended || definition.mirror.is_paused {
            running.report("groups", Ok(Vec::new()));
            Err("the mirror does not copy".to_owned())
        } else {
            let result = Box::pin(round(&running, &definition, started)).await;
            running.report(
                "groups",
                result.as_ref().map(|(_, problems)| problems.clone()).map_err(Clone::clone),
            );
            result.map(|(coverage, _)| coverage)
        };
        let interval = definition.settings.sync_interval();
        let next =
            if result.is_ok() { started + interval } else { Instant::now() + RETRY_DELAY.min(interval) };
        running.rounds.send_replace(Some((started, result)));
        sleep_until(started + ROUND_INTERVAL_MIN.min(interval)).await;
        tokio::select! {
            biased;
            () = running.round_wanted.notified() => {}
            () = sleep_until(next) => {}
        }
    }
}

/// Runs a round that starts after this call.
pub(crate) async fn sync_now(running: &Running) -> Result<Coverage, String> {
    let (asked, mut rounds) = (Instant::now(), running.rounds.subscribe());
    running.round_wanted.notify_one();
    let finished = async {
        rounds
            .wait_for(|round| round.as_ref().is_some_and(|(started, _)| *started >= asked))
            .await
            .ok()?
            .clone()
    };
    let round = timeout(SYNC_TIMEOUT, finished).await.ok().flatten();
    round.map_or_else(
        || Err("group offsets are waiting for records that are not copied yet".to_owned()),
        |(_, result)| result,
    )
}

/// Returns what the round has covered, and its problems.
async fn round(
    running: &Arc<Running>,
    definition: &Definition,
    started: Instant,
) -> Result<(Coverage, Vec<String>), String> {
    let source = &definition.source;
    let listed = list(running, definition).await?;
    let image = running.node().image();
    let me = Some(running.node().node_id);
    let partitions = image.topic(CONSUMER_OFFSETS).into_iter().flat_map(|topic| (0..).zip(&topic.partitions));
    let shards: BTreeSet<i32> =
        partitions.filter(|(_, it)| it.leader == me).map(|(index, _)| index).collect();
    let mut own: Vec<Group> = listed
        .into_iter()
        .filter(|group| shards.contains(&running.host.groups.partition_for(&group.id)))
        .collect();
    let problems = read_offsets(definition, &mut own).await?;

    let topics = running.copying_topics(&image);
    let names: Vec<&str> = topics.iter().map(|(_, state)| &*state.source_name).collect();
    let metadata = source.metadata(&source.groups, Topics::Named(&names)).await?;
    let originals: Vec<_> =
        topics.iter().filter_map(|(_, state)| source::original(&metadata, state).ok()).collect();
    let point = RecoveryPoint::new(topics.clone(), source::ends(&source.groups, originals.into_iter()).await);
    let covered = await_copy(running, &point).await?;

    let mut coverage = Coverage { shards: shards.into_iter().collect(), obstacles: BTreeMap::new() };
    let (mut commits, mut settled) = (Vec::new(), BTreeSet::new());
    for group in &own {
        let (offsets, is_complete) =
            point.select(&covered, (&group.id, group.has_members), &group.offsets, &mut coverage.obstacles);
        settled.extend((is_complete && !group.has_members).then_some(&group.id));
        if !offsets.is_empty() {
            commits.push(commit(running, &image, group, offsets));
        }
    }
    let results: Vec<Result<(), String>> =
        stream::iter(commits).buffer_unordered(COMMITS_AT_ONCE).collect().await;
    results.into_iter().collect::<Result<(), _>>()?;

    let mut state = running.groups.lock();
    let ready: Vec<_> =
        state.waiting.extract_if(.., |id, since| *since <= started && settled.contains(id)).collect();
    for (group, _) in ready {
        tracing::info!(mirror = %running.name, %group, "a group has left the source, and may have members here");
        state.handed_over.insert(group);
    }
    state.recovery_point = Some(started);
    Ok((coverage, problems))
}

/// Lists the mirrored groups, and creates the topic for their offsets.
async fn list(running: &Running, definition: &Definition) -> Result<Vec<Group>, String> {
    let source = &definition.source;
    check_coordinators(source).await?;
    let listed = groups::list(&source.groups, &[]).await.map_err(|error| source::failed(&error))?;
    check_coordinators(source).await?;
    let selected =
        listed.iter().filter(|group| definition.settings.selects_group(&group.group_id)).map(|group| Group {
            id: (&*group.group_id).into(),
            is_share: group.group_type.eq_ignore_ascii_case("share"),
            has_members: !matches!(&*group.group_state, "Empty" | "Dead"),
            offsets: Vec::new(),
        });
    let selected: Vec<Group> = selected.collect();
    {
        let listed: BTreeMap<_, _> =
            selected.iter().map(|group| (Arc::clone(&group.id), group.has_members)).collect();
        let mut state = running.groups.lock();
        state.handed_over.retain(|id| listed.get(id) == Some(&false));
        state.waiting.retain(|id, _| listed.contains_key(id));
        state.listed = Some(listed);
    }
    let (node, image) = (running.node(), running.node().image());
    if !selected.is_empty() && image.topic(CONSUMER_OFFSETS).is_none() {
        let created = running.host.groups.create_topic(&node.controller_channel, &image).await;
        created.map_err(|error| format!("failed to create {CONSUMER_OFFSETS}: {error}"))?;
        // Another broker may coordinate the groups, and this one must not claim a recovery point for them.
        node.image().topic(CONSUMER_OFFSETS).ok_or_else(|| format!("{CONSUMER_OFFSETS} is being created"))?;
    }
    Ok(selected)
}

/// A listing silently lacks the groups that have no coordinator, and a recovery point would then claim their offsets.
async fn check_coordinators(source: &Source) -> Result<(), String> {
    let metadata = source.metadata(&source.groups, Topics::Named(&[CONSUMER_OFFSETS])).await?;
    let mut shards = metadata.topic(CONSUMER_OFFSETS).into_iter().flat_map(|topic| &topic.partitions);
    match shards.find(|shard| shard.leader.and_then(|id| metadata.broker(id)).is_none()) {
        Some(shard) => Err(format!(
            "the source cannot list all groups: {CONSUMER_OFFSETS}-{} has no leader",
            shard.index
        )),
        None => Ok(()),
    }
}

/// Fills in the groups' offsets, and removes the groups that may not be read. Returns a problem for each of those.
async fn read_offsets(definition: &Definition, own: &mut Vec<Group>) -> Result<Vec<String>, String> {
    let (client, wait) = (&definition.source.groups, Wait::AtMost(REQUEST_TIMEOUT));
    own.sort_by_key(|group| group.is_share);
    let ids = |is_share| {
        own.iter().filter(|group| group.is_share == is_share).map(|group| &*group.id).collect::<Vec<_>>()
    };
    let mut results = groups::offsets_of_all(client, &ids(false), wait).await;
    for topics in shares::offsets_of_all(client, &ids(true), wait).await {
        results.push(topics.map(|topics| {
            let mut offsets = Vec::new();
            for topic in topics {
                offsets.extend(topic.partitions.iter().filter(|it| it.start_offset >= 0).map(|it| {
                    GroupOffset {
                        topic: topic.topic_name.to_string(),
                        partition: it.partition_index,
                        offset: it.start_offset,
                        leader_epoch: -1,
                        metadata: String::new(),
                    }
                }));
            }
            offsets
        }));
    }
    let mut problems = Vec::new();
    for (group, result) in std::mem::take(own).into_iter().zip(results) {
        match result {
            Ok(offsets) => own.push(Group { offsets, ..group }),
            Err(error) if error.code() == Some(ErrorCode::GroupAuthorizationFailed) => {
                problems.push(source::failed(&error));
            }
            // It was deleted since the listing.
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {}
            Err(error) => return Err(source::failed(&error)),
        }
    }
    Ok(problems)
}

/// Waits until the copy has reached the recovery point, and returns the partitions that it covers.
async fn await_copy(
    running: &Arc<Running>,
    point: &RecoveryPoint,
) -> Result<recovery_point::Covered, String> {
    let (since, mut pause) = (Instant::now(), POLL_INTERVAL_MIN);
    loop {
        let statuses = status::gather(running).await;
        if running.definition().mirror.is_paused {
            return Err("the mirror is paused".to_owned());
        }
        match point.check(&running.node().image(), &statuses)? {
            Outcome::Reached(covered) => return Ok(covered),
            Outcome::Stalled(reason) if since.elapsed() > STALL_TIME_MAX => return Err(reason),
            Outcome::Stalled(_) | Outcome::Copying => sleep(pause).await,
        }
        pause = (pause * 2).min(POLL_INTERVAL_MAX);
    }
}

async fn commit(
    running: &Running,
    image: &MetadataImage,
    group: &Group,
    offsets: Vec<OffsetToCommit>,
) -> Result<(), String> {
    let failed = |error: &dyn std::fmt::Display| {
        format!("failed to commit the offsets of group {}: {error}", group.id)
    };
    if group.is_share {
        let mut starts = StartOffsets::new();
        for offset in offsets {
            starts.entry(offset.topic_id).or_default().insert(offset.partition, offset.offset);
        }
        // After a failback, the group's own start offsets may lie in the records that were truncated.
        let is_own = running.groups.lock().handed_over.contains(&group.id);
        let may_rewind =
            |id| !is_own && image.mirror_topic(id).is_some_and(|state| state.created_ms.is_none());
        return running
            .host
            .share
            .copy_start_offsets(&group.id, starts, &may_rewind)
            .await
            .map_err(|error| failed(&error));
    }
    let member = Membership {
        group_id: (&*group.id).into(),
        member_id: "".into(),
        group_instance_id: None,
        generation_or_member_epoch: -1,
    };
    let request =
        CommitOffsets { member, retention_ms: None, reports_unknown_group: false, partitions: offsets };
    let coordinator = &running.host.groups;
    match coordinator
        .submit(&group.id, GroupRequest::CopyOffsets(request))
        .outcome(coordinator.commit_timeout_ms())
        .await
    {
        Ok(GroupResponse::CommitOffsets(codes)) => {
            codes.iter().find(|code| **code != ErrorCode::None).map_or(Ok(()), |code| Err(failed(code)))
        }
        Ok(other) => Err(failed(&::groups::replies::unexpected(&other))),
        Err(code) => Err(failed(&code)),
    }
}
