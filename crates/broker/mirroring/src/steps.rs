//! Carries out the steps of a partition that need no source: ending the copy, aborting open transactions, skipping schema ids, and
//! confirming a truncation.
//! Each can be repeated by any later leader.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use metadata::{MirrorPhase, MirrorStep, StopPoint};
use model::{BatchBuilder, Offset};
use network::file_work;
use node::clock;
use replication::PartitionError;
use schema_store::Record;
use storage::log::{CopiedBatches, Writers};
use tokio::time::timeout;

use crate::calls::LogEnd;
use crate::ownership::needs_id_gap;
use crate::reclaim;
use crate::running::{Led, Running};
use crate::update::{Change, Done, StepReport};

/// Pauses while a step waits for replication.
const POLLS: Backoff = Backoff::new(Duration::from_millis(10), Duration::from_millis(500));
pub(crate) const REPORTS_MAX: usize = 2_000;

pub(crate) async fn run(running: Arc<Running>) {
    let mut changes = running.host.metadata_changed.subscribe();
    let mut polls = POLLS;
    loop {
        changes.mark_unchanged();
        let image = running.node().image();
        let with_step = |led: Led| {
            let step = image.mirror_step(led.partition.topic_id(), led.index());
            let is_stopping = matches!(led.state.phase, MirrorPhase::Stopping { .. })
                && !matches!(step, Some(MirrorStep::Stopped(_)));
            (is_stopping || matches!(step, Some(MirrorStep::Truncate { .. }))).then_some((led, step))
        };
        let pending: Vec<_> = running.led(&image).into_iter().filter_map(with_step).collect();
        if pending.is_empty() {
            // Another leader may have completed the step that failed here.
            running.report("steps", Ok(Vec::new()));
            polls = POLLS;
            changes.changed().await.ok();
            continue;
        }
        let mirror = Arc::clone(&running);
        let reports = file_work::run(move || {
            pending.iter().filter_map(|(led, step)| report(&mirror, led, *step)).collect::<Vec<_>>()
        });
        for reports in reports.await.chunks(REPORTS_MAX) {
            running.report("steps", send(&running, reports).await);
        }
        if timeout(polls.next_pause(), changes.changed()).await.is_ok() {
            polls = POLLS;
        }
    }
}

/// A step that is done. If the partition is about to be copied again, the highest offset that a group may keep comes with it.
pub(crate) type Finished = (StepReport, Option<i64>);

/// Reports steps to the controller, each after its partition has been [reclaimed](reclaim) if that is needed.
pub(crate) async fn send(running: &Running, finished: &[Finished]) -> Result<Vec<String>, String> {
    let end = |(it, end): &Finished| {
        Some(LogEnd { topic: it.topic.clone(), partition: it.partition, offset: (*end)? })
    };
    let reclaimed = reclaim::everywhere(running, finished.iter().filter_map(end).collect()).await;
    let ready = finished.iter().filter(|(_, end)| end.is_none() || reclaimed.is_ok());
    let reports: Vec<StepReport> = ready.map(|(report, _)| report.clone()).collect();
    let refusals =
        if reports.is_empty() { Vec::new() } else { running.update(Change::Steps(reports)).await? };
    reclaimed.map(|()| refusals)
}

fn report(running: &Running, led: &Led, step: Option<MirrorStep>) -> Option<Finished> {
    let attempted = attempt(running, led, step);
    let error = attempted.as_ref().err().map(|error| crate::local_log::failed(error));
    running.with_progress(led.id(), |progress| progress.error = error);
    let (done, end) = attempted.ok()??;
    Some((StepReport { topic: led.topic(), partition: led.index(), leader_epoch: led.epoch.0, done }, end))
}

/// Appends the record that makes the registry skip the ids which the source may have issued, unless an earlier attempt has.
fn append_id_gap(led: &Led, copy_end: Offset) -> Result<(), PartitionError> {
    let now = clock::now();
    if led.partition.offsets(led.epoch, now)?.log_end_offset > copy_end {
        return Ok(());
    }
    let (record, mut batch) =
        (Record::id_gap(rand::random()), BatchBuilder::new().with_base_offset(copy_end));
    batch.push(now.0, Some(&record.key), record.value.as_deref(), &[]);
    // It fails only for an offset that no log can reach.
    let Ok(batch) = CopiedBatches::check(batch.build(), Offset::ZERO) else { return Ok(()) };
    led.partition.append_after_copies(&batch, led.epoch, now).map(drop)
}

/// Returns `None` while records are still being replicated. Blocks on disk I/O.
fn attempt(
    running: &Running,
    led: &Led,
    step: Option<MirrorStep>,
) -> Result<Option<(Done, Option<i64>)>, PartitionError> {
    let (partition, epoch, now) = (&led.partition, led.epoch, clock::now());
    match step {
        Some(MirrorStep::Truncate { offset, .. }) => {
            let end = partition.has_replicated_truncation(Offset(offset), epoch, now)?;
            let Some(end) = end else { return Ok(None) };
            // For example, a failover aborted a transaction that began at 90, and a group skipped its records. Truncating to 100 removes
            // the abort marker, and the source may have committed the transaction. So the group must return to 90, not to 100.
            let open = partition.open_transactions(epoch, now)?;
            let stable_offset =
                open.first().and_then(|oldest| oldest.current_txn_first_offset).unwrap_or(end);
            return Ok(Some((Done::Truncated { is_empty: end == Offset::ZERO }, Some(stable_offset.0))));
        }
        Some(MirrorStep::Abort(stop)) => {
            if needs_id_gap(&partition.id().topic, &led.state) {
                append_id_gap(led, Offset(stop.offset))?;
            }
            partition.abort_copied_transactions(epoch, now)?;
            return Ok(partition
                .settled_offsets(Writers::MirrorAborts, epoch, now)?
                .map(|_| (Done::Aborted, None)));
        }
        _ => {}
    }
    let Some(offsets) = partition.settled_offsets(Writers::MirrorAborts, epoch, now)? else {
        return Ok(None);
    };
    let is_original = matches!(step, Some(MirrorStep::Align { is_original: true, .. }));
    let open = if is_original { Vec::new() } else { partition.open_transactions(epoch, now)? };
    let offset = offsets.log_end_offset.0;
    let source_end = running.with_progress(led.id(), |progress| progress.source_end);
    let stop = StopPoint {
        offset,
        stable_offset: open
            .first()
            .and_then(|oldest| oldest.current_txn_first_offset)
            .map_or(offset, |first| first.0),
        open_transactions: open.len(),
        uncopied: source_end.map_or(0, |end| (end - offset).max(0)),
        ..StopPoint::default()
    };
    Ok(Some((Done::Ended(stop), None)))
}
