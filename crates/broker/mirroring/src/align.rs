//! Prepares a partition for a failback, a revert or a resync: finds the last offset that it has in common with the source, and saves the records
//! after it. The controller then orders the truncation.

mod surplus;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use metadata::{MirrorPhase, MirrorStep, StopPoint};
use model::Offset;
use network::file_work;
use node::clock;
use replication::PartitionOffsets;
use storage::log::Writers;
use tokio::time::sleep;

use crate::local_log::{self, Verdict, headers};
use crate::progress::Deletions;
use crate::running::{Led, Running};
use crate::source_api;
use crate::steps::{self, Finished, REPORTS_MAX};
use crate::topic_settings::Rules;
use crate::update::{Done, StepReport};
use surplus::Surplus;

const RETRY_DELAY: Duration = Duration::from_millis(500);
const CONCURRENCY: usize = 8;
/// The least that a fetch asks for.
const PROBE_BYTES: usize = 1;

pub(crate) async fn run(running: Arc<Running>) {
    let mut changes = running.host.metadata_changed.subscribe();
    loop {
        changes.mark_unchanged();
        let image = running.node().image();
        let mut attempts = Vec::new();
        for led in running
            .led(&image)
            .into_iter()
            .filter(|led| !matches!(led.state.phase, MirrorPhase::Stopping { .. }))
        {
            if let Some(MirrorStep::Align { failover, .. }) =
                image.mirror_step(led.partition.topic_id(), led.index())
            {
                attempts.push(Box::pin(report(Arc::clone(&running), led, failover)));
            }
        }
        if attempts.is_empty() {
            changes.changed().await.ok();
            continue;
        }
        let finished: Vec<Option<Finished>> =
            stream::iter(attempts).buffer_unordered(CONCURRENCY).collect().await;
        let (untouched, truncated): (Vec<Finished>, Vec<Finished>) =
            finished.into_iter().flatten().partition(|(_, end)| end.is_some());
        for finished in truncated.chunks(REPORTS_MAX).chain(untouched.chunks(REPORTS_MAX)) {
            // Aligning again would save the surplus twice.
            while let Err(error) = steps::send(&running, &still_aligning(&running, finished)).await {
                running.report("alignment", Err(error));
                sleep(RETRY_DELAY).await;
            }
        }
        running.report("alignment", Ok(Vec::new()));
        sleep(RETRY_DELAY).await;
    }
}

fn still_aligning(running: &Running, finished: &[Finished]) -> Vec<Finished> {
    let image = running.node().image();
    let is_aligning = |(report, _): &&Finished| {
        image.topic(&report.topic.name).is_some_and(|topic| {
            image.mirror_topic(topic.id).is_some_and(|state| state.generation == report.topic.generation)
                && matches!(image.mirror_step(topic.id, report.partition), Some(MirrorStep::Align { .. }))
        })
    };
    finished.iter().filter(is_aligning).cloned().collect()
}

async fn report(running: Arc<Running>, led: Led, failover: Option<StopPoint>) -> Option<Finished> {
    let aligned = align(&running, &led, failover).await;
    running.with_progress(led.id(), |progress| progress.error = aligned.as_ref().err().cloned());
    let (kept, end) = aligned.ok()?;
    let done = Done::Aligned((kept < end).then_some(kept));
    // If the log is to be truncated, `steps` lowers the group offsets after the truncation.
    let report = StepReport { topic: led.topic(), partition: led.index(), leader_epoch: led.epoch.0, done };
    Some((report, (kept >= end).then_some(end)))
}

/// Returns the offset up to which the log is kept, and its end.
async fn align(running: &Running, led: &Led, failover: Option<StopPoint>) -> Result<(i64, i64), String> {
    check_direction(running, led).await?;
    let (partition, epoch) = (Arc::clone(&led.partition), led.epoch);
    let settled =
        file_work::run(move || partition.settled_offsets(Writers::MirrorCopies, epoch, clock::now())).await;
    let local = settled
        .map_err(|error| local_log::failed(&error))?
        .ok_or("its last records are not committed yet")?;
    let (start, end) = (local.log_start_offset.0, local.log_end_offset.0);
    let common = common_end(running, led, &local, failover).await?;

    let open_since = failover.map_or(common, |stop| stop.stable_offset.min(common));
    let is_complete = is_complete(running, led, start..common).await?;
    let Surplus { saved, has_marker } =
        surplus::save(running, led, open_since.max(start), common.max(start)..end).await?;
    let kept = match failover.filter(|stop| limit(*stop) == common) {
        _ if !is_complete => 0,
        _ if !has_marker || !local_log::config(running.node(), led).cleanup_policy.compact => common,
        // For example, a transaction has a record at 90 and its marker at 110, and `common` is 100. Compaction may have removed records
        // because of that marker, but the source can end the transaction the other way. So the log is kept only up to 90.
        // A log that was compacted beyond the offset of its truncation is discarded.
        Some(_) => open_since,
        None => 0,
    };
    tracing::info!(mirror = %running.name, partition = %led.partition.id(), common, end, saved, "compared a log with its mirror's source");
    Ok((kept, end))
}

/// Returns whether the copy can continue after the `common` offsets. Otherwise it must begin again.
async fn is_complete(running: &Running, led: &Led, common: Range<i64>) -> Result<bool, String> {
    let (source, now_ms) = (Arc::clone(&running.definition().source), clock::now().0);
    if running.with_progress(led.id(), |progress| progress.deletions != Deletions::Complete) {
        return Ok(false);
    }
    // Records that the source still needs may have been deleted here, as a Kafka Streams application does during a drill.
    let there = source.bounds(&led.state, led.index()).await?;
    if there.start < common.start && common.start <= there.end {
        let before = source.read(&led.state, led.index(), common.start - 1, PROBE_BYTES).await?;
        let age_ms = headers(&before.batches).next().map_or(0, |it| now_ms.saturating_sub(it.max_timestamp));
        let (node, image) = (running.node(), running.node().image());
        if !Rules::new(&node.config, &image).may_have_expired(&led.partition.id().topic, age_ms) {
            return Ok(false);
        }
    }
    // A transaction that began before the source's log may be unknown there. No marker would ever end it.
    if there.start > 0 {
        let (partition, epoch, end) = (Arc::clone(&led.partition), led.epoch, Offset(common.end));
        let first_open = file_work::run(move || {
            partition.with_log(epoch, clock::now(), |log, _| log.first_open_before(end, clock::now()))
        });
        if first_open.await.map_err(|error| local_log::failed(&error))?.is_some_and(|it| it.0 < there.start) {
            return Ok(false);
        }
    }
    let config = local_log::config(running.node(), led);
    if !config.cleanup_policy.compact || common.is_empty() {
        return Ok(true);
    }
    let last = headers(&local_log::read(led, common.end - 1, 1).await?).next();
    let next = source.read(&led.state, led.index(), common.end, PROBE_BYTES).await?;
    let since_ms = last.map_or(0, |last| last.max_timestamp);
    Ok(next.offsets.start != common.end
        || !local_log::may_lack_deletions(&config, &next.batches, common.end, since_ms, now_ms))
}

/// Returns the highest offset up to which the logs can be the same. The search for the common offset must not look beyond it.
///
/// For example, the copy stopped at 100. A forwarded batch is at 105 in the old source, and its retry happens to be at 105 in the new one.
/// The logs match there, although they differ from 100 to 104.
fn limit(stop: StopPoint) -> i64 {
    if stop.is_unaligned { stop.stable_offset } else { stop.offset }
}

/// Fails if the source copies this topic in turn, because each cluster would remove records on the strength of the other's copy.
///
/// The command's own check cannot see a failback that the source accepts at the same time. Here, this cluster's failback is committed, so
/// at least the later of the two sees the other.
async fn check_direction(running: &Running, led: &Led) -> Result<(), String> {
    let (source, name) = (Arc::clone(&running.definition().source), &led.state.source_name);
    let links = source_api::links(&source.admin, vec![name.clone()]).await?.links;
    let own_id = led.partition.topic_id().to_string();
    if links.get(name).is_some_and(|link| link.is_copy() && link.state.source_id == own_id) {
        return Err(format!(
            "the source mirrors this topic too; run `ottla mirror failover {}` in the cluster that is to take writes",
            running.name
        ));
    }
    Ok(())
}

/// Returns the offset up to which both logs are the same, or 0 if they have nothing in common.
async fn common_end(
    running: &Running,
    led: &Led,
    local: &PartitionOffsets,
    failover: Option<StopPoint>,
) -> Result<i64, String> {
    let source = Arc::clone(&running.definition().source);
    let (there, end) = (source.bounds(&led.state, led.index()).await?, local.log_end_offset.0);
    let copied = failover.map_or(end, |stop| limit(stop).min(end));
    let (mut low, high) = (there.start.max(local.log_start_offset.0), copied.min(there.end));
    // What the source has copied from this log is the same, unless a comparison shows otherwise.
    let is_trusted = high == copied && (is_copy(failover) || local.log_start_offset == local.log_end_offset);
    if high <= low {
        return Ok(if is_trusted { high } else { 0 });
    }
    match probe(running, led, high - 1, high).await? {
        (Verdict::Same, _) => return Ok(high),
        (Verdict::Unknown, _) if is_trusted => return Ok(high),
        _ => {}
    }
    let (mut common, mut differs) = (0, high - 1);
    while low < differs {
        let middle = low + (differs - low) / 2;
        match probe(running, led, middle, high).await? {
            (Verdict::Same, batch_end) => (common, low) = (batch_end, batch_end),
            _ => differs = middle,
        }
    }
    Ok(common)
}

/// Returns whether the source had nothing but copies of this log's records when it stopped copying.
fn is_copy(failover: Option<StopPoint>) -> bool {
    failover.is_some_and(|stop| !stop.is_unaligned)
}

/// Judges the local batch that has `offset`, and returns its end. One that ends after `limit` differs.
async fn probe(running: &Running, led: &Led, offset: i64, limit: i64) -> Result<(Verdict, i64), String> {
    let local = local_log::read(led, offset, 1).await?;
    let Some(batch) = headers(&local).next().filter(|batch| batch.base_offset.0 < limit) else {
        return Ok((Verdict::Unknown, offset));
    };
    let offsets = batch.base_offset.0..batch.next_offset().0;
    if offsets.end > limit {
        return Ok((Verdict::Different, offsets.end));
    }
    let source = Arc::clone(&running.definition().source);
    let there = source.read(&led.state, led.index(), offsets.end - 1, PROBE_BYTES).await?;
    if there.offsets.end < offsets.end {
        return Err(format!("the source has not returned offset {}", offsets.end - 1));
    }
    let _memory = local_log::reserve_decoding(running, &[&local, &there.batches]).await;
    file_work::run(move || Ok((local_log::judge(&local, &there.batches, &offsets)?, offsets.end))).await
}
