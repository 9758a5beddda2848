//! Carries out planned promotions. A new lead starts again from the metadata.
//!
//! ```text
//! no direct writes, little lag ─▶ drain: forwarding pauses ─▶ the copy ends where the source does ─▶ final group offsets ─▶ stop
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::mirrors;
use client::copy::Key;
use client::{Target, Topics};
use futures_util::future::join_all;
use metadata::{MirrorPhase, MirrorTopic, Promotion, TopicImage};
use node::topics::CONSUMER_OFFSETS;
use protocol::mirroring::operation;
use tokio::time::{Instant, sleep, timeout_at};

use crate::calls::{self, NodeCall};
use crate::running::{Definition, Running};
use crate::source_api::{SourceQuery, SourceState};
use crate::status::{self, PartitionStatus};
use crate::update::{Change, Coverage, LeadChange};
use crate::{group_sync, source};

/// How long nothing may have been written to a source that is not fenced.
const QUIET_MS_MIN: u64 = 10_000;
/// Forwarding continues while a partition lags by more offsets than this.
const LAG_MAX: i64 = 10_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

type PromotedTopics = Vec<(Arc<TopicImage>, Arc<MirrorTopic>)>;

/// What this broker knows of a running promotion.
struct Attempt {
    deadline: Instant,
    is_synced: bool,
    obstacle: String,
}

pub(crate) async fn run(running: Arc<Running>) {
    let (mut changes, mut attempts) =
        (running.host.metadata_changed.subscribe(), BTreeMap::<i64, Attempt>::new());
    loop {
        changes.mark_unchanged();
        let mut promotions: BTreeMap<i64, (Promotion, PromotedTopics)> = BTreeMap::new();
        for (topic, state) in running.copying_topics(&running.node().image()) {
            if let MirrorPhase::Promoting(promotion) = state.phase {
                promotions.entry(promotion.id).or_insert((promotion, Vec::new())).1.push((topic, state));
            }
        }
        attempts.retain(|id, _| promotions.contains_key(id));
        for (id, (promotion, _)) in &promotions {
            let deadline = Instant::now() + Duration::from_millis(promotion.timeout_ms);
            attempts.entry(*id).or_insert(Attempt {
                deadline,
                is_synced: false,
                obstacle: "the source does not respond".to_owned(),
            });
        }
        if promotions.is_empty() || !super::is_lead(&running) {
            changes.changed().await.ok();
            continue;
        }
        let mut advancing = Vec::new();
        for (attempt, (promotion, topics)) in attempts.values_mut().zip(promotions.values()) {
            advancing.push(Box::pin(advance(&running, attempt, *promotion, topics)));
        }
        if !join_all(advancing).await.contains(&true) {
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Returns whether the promotion has reached its next stage.
async fn advance(
    running: &Arc<Running>,
    attempt: &mut Attempt,
    promotion: Promotion,
    topics: &PromotedTopics,
) -> bool {
    if Instant::now() >= attempt.deadline {
        let reason = attempt.obstacle.clone();
        if running.update(Change::CancelPromotion { id: promotion.id, reason }).await.is_ok() {
            tracing::info!(mirror = %running.name, reason = attempt.obstacle, "a promotion has timed out; mirroring continues");
        }
        return false;
    }
    let definition = running.definition();
    let step = async {
        if !attempt.is_synced && !promotion.is_draining {
            super::sync_topics(running, &definition).await?;
            super::sync_settings(running, &definition).await?;
            super::access::sync(running, &definition).await?;
            attempt.is_synced = true;
            return Ok(());
        }
        try_to_finish(running, &definition, promotion, topics).await
    };
    match timeout_at(attempt.deadline, Box::pin(step)).await {
        Ok(Ok(())) => return true,
        Ok(Err(obstacle)) => attempt.obstacle = obstacle,
        Err(_) => {}
    }
    false
}

/// Fails with what the promotion waits for.
async fn try_to_finish(
    running: &Arc<Running>,
    definition: &Definition,
    promotion: Promotion,
    topics: &PromotedTopics,
) -> Result<(), String> {
    let drain =
        |is_draining| running.update_as_lead(LeadChange::Drain { promotion: promotion.id, is_draining });
    let (statuses, mut partitions) = (status::gather(running).await, Vec::new());
    for (topic, state) in topics {
        for index in 0..topic.partition_count() {
            match check_ready(statuses.get(&topic.name, state, index), state, promotion) {
                Ok(status) => partitions.push(((state.source_name.as_str().into(), index), status)),
                Err(obstacle) => {
                    // Producers must not wait for something that may take long.
                    if promotion.is_draining {
                        drain(false).await?;
                    }
                    return Err(format!("{}-{index} {obstacle}", topic.name));
                }
            }
        }
    }
    if !promotion.is_draining {
        return drain(true).await.map(drop);
    }
    check_ends(definition, promotion, topics, &partitions).await?;
    sync_groups(running, topics).await?;
    check_ends(definition, promotion, topics, &partitions).await?;
    running.update_as_lead(LeadChange::Stop { promotion: promotion.id }).await.map(drop)
}

fn check_ready<'a>(
    status: Option<&'a PartitionStatus>,
    state: &MirrorTopic,
    promotion: Promotion,
) -> Result<&'a PartitionStatus, String> {
    let status = status.ok_or("has no leader that responds")?;
    match (&status.failure, status.lag()) {
        (Some(failure), _) => Err(format!("has failed: {failure}")),
        (None, None) => Err(format!(
            "is not being copied: {}",
            status.error.as_deref().unwrap_or("it is paused or starting")
        )),
        _ if !promotion.is_reverse && status.quiet_ms < QUIET_MS_MIN => Err(format!(
            "may have been written to in the source within the last {} seconds; stop its producers there, or move them with `ottla mirror forward`",
            QUIET_MS_MIN / 1000
        )),
        (None, Some(lag)) if lag > LAG_MAX || state.is_first_copy => {
            Err(format!("has not caught up; its lag is {lag}"))
        }
        _ => Ok(status),
    }
}

/// Checks that every partition has stopped forwarding, and has all of the source's records without an open transaction.
async fn check_ends(
    definition: &Definition,
    promotion: Promotion,
    topics: &PromotedTopics,
    partitions: &[(Key, &PartitionStatus)],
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
    let (image, call) = (running.node().image(), NodeCall::SyncGroups(running.name.to_string()));
    let mut asked = Vec::new();
    for broker in image.brokers().filter(|broker| !broker.fenced).map(|broker| broker.id) {
        let (image, call) = (&image, &call);
        asked.push(async move {
            if broker == running.node().node_id {
                group_sync::sync_now(running).await
            } else {
                calls::to_broker(&running.host.sync_peers, image, broker, call).await
            }
        });
    }
    let mut all = Coverage::default();
    for coverage in join_all(asked).await {
        let Coverage { shards, obstacles } = coverage?;
        all.shards.extend(shards);
        all.obstacles.extend(obstacles);
    }
    Ok(all)
}

async fn sync_groups(running: &Running, topics: &PromotedTopics) -> Result<(), String> {
    let mut coverage = sync_all_groups(running).await?;
    let shards = running.node().image().topic(CONSUMER_OFFSETS).map_or(0, |topic| topic.partitions.len());
    if coverage.shards.iter().collect::<BTreeSet<_>>().len() < shards {
        return Err(format!("a partition of {CONSUMER_OFFSETS} has no leader"));
    }
    topics.iter().find_map(|(topic, _)| coverage.obstacles.remove(&*topic.name)).map_or(Ok(()), Err)
}
