//! Carries out the steps of a partition that need no source: ending the copy, aborting open transactions, and confirming a truncation.
//! Each can be repeated by any later leader.

use std::sync::Arc;
use std::time::Duration;

use metadata::{MirrorPhase, MirrorStep, StopPoint};
use model::Offset;
use network::file_work;
use node::clock;
use replication::PartitionError;
use storage::log::Writers;
use tokio::time::timeout;

use crate::running::{Led, Running};
use crate::update::{Change, Done, StepReport};

/// Pause while a step waits for replication. It doubles up to the maximum.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(10);
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(500);
pub(crate) const REPORTS_MAX: usize = 2_000;

pub(crate) async fn run(running: Arc<Running>) {
    let (mut changes, mut pause) = (running.host.metadata_changed.subscribe(), POLL_INTERVAL_MIN);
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
            pause = POLL_INTERVAL_MIN;
            changes.changed().await.ok();
            continue;
        }
        let mirror = Arc::clone(&running);
        let reports = file_work::run(move || {
            pending.iter().filter_map(|(led, step)| report(&mirror, led, *step)).collect::<Vec<_>>()
        });
        for reports in reports.await.chunks(REPORTS_MAX) {
            let updated = running.update(Change::Steps(reports.to_vec())).await;
            running.report("steps", updated);
        }
        let has_changed = timeout(pause, changes.changed()).await.is_ok();
        pause = if has_changed { POLL_INTERVAL_MIN } else { (pause * 2).min(POLL_INTERVAL_MAX) };
    }
}

fn report(running: &Running, led: &Led, step: Option<MirrorStep>) -> Option<StepReport> {
    let attempted = attempt(running, led, step);
    let error = attempted.as_ref().err().map(|error| crate::local_log::failed(error));
    running.with_progress(led.id(), |progress| progress.error = error);
    Some(StepReport {
        topic: led.topic(),
        partition: led.index(),
        leader_epoch: led.epoch.0,
        done: attempted.ok()??,
    })
}

/// Returns `None` while records are still being replicated. Blocks on disk I/O.
fn attempt(running: &Running, led: &Led, step: Option<MirrorStep>) -> Result<Option<Done>, PartitionError> {
    let (partition, epoch, now) = (&led.partition, led.epoch, clock::now());
    match step {
        Some(MirrorStep::Truncate { offset, .. }) => {
            let end = partition.has_replicated_truncation(Offset(offset), epoch, now)?;
            return Ok(end.map(|end| Done::Truncated { is_empty: end == Offset::ZERO }));
        }
        Some(MirrorStep::Abort(_)) => {
            partition.abort_copied_transactions(epoch, now)?;
            return Ok(partition.settled_offsets(Writers::MirrorAborts, epoch, now)?.map(|_| Done::Aborted));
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
    Ok(Some(Done::Ended(StopPoint {
        offset,
        stable_offset: open
            .first()
            .and_then(|oldest| oldest.current_txn_first_offset)
            .map_or(offset, |first| first.0),
        open_transactions: open.len(),
        uncopied: source_end.map_or(0, |end| (end - offset).max(0)),
        ..StopPoint::default()
    })))
}
