//! Compares the records of one partition with the source's.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::admin::mirrors::Verified;
use client::copy::compare;
use network::file_work;
use network::memory::{Account, Kind};
use node::clock;
use replication::PartitionOffsets;
use tokio::time::{Instant, sleep};

use crate::local_log::{self, headers};
use crate::progress::Deletions;
use crate::running::{Comparison, Led, Running};
use crate::stray_keys::{Side, StrayKeys};

const READ_BYTES: usize = 2 << 20;
/// A request returns what it has compared after this long.
const WORK_TIME: Duration = Duration::from_secs(2);
/// How long the copy may take to reach the offsets that the source had when the comparison began.
const CATCH_UP_TIME: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const FIRST_COPY_INTERVAL: Duration = Duration::from_millis(500);
/// Limits for the comparisons of compacted partitions that wait for their next request.
const PENDING_MAX: usize = 12;
const PENDING_TIME_MAX: Duration = Duration::from_secs(60);

pub(super) enum Part {
    Equal,
    /// The offsets that remain.
    Unfinished(Range<i64>),
    Differs(String),
    /// The only record of its key that one side has, at this offset.
    StrayKey(Side, i64),
}

impl Part {
    pub(super) fn into_verified(self, led: &Led) -> Verified {
        let what = match self {
            Self::Equal => return Verified::default(),
            Self::Unfinished(rest) => {
                return Verified { rest: Some((rest.start, rest.end)), ..Verified::default() };
            }
            Self::Differs(what) => what,
            Self::StrayKey(Side::Here, offset) => {
                format!("the key of the record at offset {offset} was deleted in the source")
            }
            Self::StrayKey(Side::Source, offset) => {
                format!("the source's record at offset {offset} is its key's latest, and is missing")
            }
        };
        Verified { differences: vec![format!("{}: {what}", led.partition.id())], ..Verified::default() }
    }
}

fn resume(running: &Running, led: &Led, rest: &Range<i64>) -> Option<StrayKeys> {
    let mut all = running.comparisons.lock();
    let position = all.iter().position(|it| it.partition == led.id() && it.rest == *rest)?;
    Some(all.swap_remove(position).keys)
}

/// Keeps the state of a comparison for its next request.
fn suspend(running: &Running, led: &Led, rest: Range<i64>, keys: StrayKeys) -> Result<Part, String> {
    let mut all = running.comparisons.lock();
    if all.len() >= PENDING_MAX {
        return Err(format!(
            "this broker is already comparing {PENDING_MAX} compacted partitions; try again later"
        ));
    }
    let memory = Account::new(running.node().connections.budget()).reservation(Kind::RemoteReads);
    let (partition, since) = (led.id(), Instant::now());
    all.push(Comparison {
        partition,
        rest: rest.clone(),
        since,
        _memory: memory.with_allocated(keys.bytes()),
        keys,
    });
    Ok(Part::Unfinished(rest))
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

/// Returns both logs' batches from `next` on, and the offsets that both reads span. The batches are `None` if the source has deleted those.
async fn read_both(
    running: &Running,
    led: &Led,
    wanted: Range<i64>,
) -> Result<(Option<[Bytes; 2]>, Range<i64>), String> {
    let next = wanted.start;
    let there = running.definition().source.read(&led.state, led.index(), next, READ_BYTES).await?;
    if there.offsets.start > next {
        return Ok((None, next..there.offsets.start));
    }
    let both = [local_log::read(led, next, READ_BYTES).await?, there.batches];
    let ends = both.each_ref().map(|batches| headers(batches).last().map(|last| last.next_offset().0));
    if ends[1].is_none() && !local_log::config(running.node(), led).cleanup_policy.compact {
        return Err(format!("the source has not returned offset {next}"));
    }
    Ok((Some(both), next..ends.into_iter().flatten().fold(wanted.end, i64::min)))
}

pub(super) async fn compare_part(
    running: &Running,
    led: &Led,
    from: i64,
    until: Option<i64>,
) -> Result<Part, String> {
    let source = Arc::clone(&running.definition().source);
    let pending = until.and_then(|until| resume(running, led, &(from..until)));
    let before = source.bounds(&led.state, led.index()).await?;
    let until = until.unwrap_or(before.end).min(before.end);
    let local = catch_up(led, &(before.start..until)).await?;
    // The source may have moved on meanwhile, but never back.
    let after = source.bounds(&led.state, led.index()).await?;
    let (start, end) = (local.log_start_offset.0, local.high_watermark.0);
    if !(before.start..=after.start).contains(&start) || !(until..=after.end).contains(&end) {
        return Ok(Part::Differs(format!(
            "it has offsets {start} to {end} here, and {} to {} in the source",
            after.start, after.end
        )));
    }
    let is_compacted = local_log::config(running.node(), led).cleanup_policy.compact;
    // Without the state of the earlier parts, as on a new leader, keys are compared from the start.
    let mut next = if is_compacted && pending.is_none() { 0 } else { from }.max(after.start);
    let (deadline, mut keys) =
        (Instant::now() + WORK_TIME, pending.unwrap_or_else(|| StrayKeys::until(until)));
    while next < until && Instant::now() < deadline {
        let (both, offsets) = read_both(running, led, next..until).await?;
        next = offsets.end;
        let Some(both) = both else { continue };
        let _memory = local_log::reserve_decoding(running, &both.each_ref()).await;
        let comparison;
        (comparison, keys) = file_work::run(move || {
            let comparison = compare(&both[0], &both[1], &offsets)?;
            if is_compacted && (comparison.one_sided.is_some() || !keys.is_empty()) {
                keys.take(&both, &offsets)?;
            }
            Ok::<_, String>((comparison, keys))
        })
        .await?;
        if let Some(offset) = comparison.difference {
            return Ok(Part::Differs(format!("the record at offset {offset} differs")));
        } else if let Some(offset) = comparison.one_sided.filter(|_| !is_compacted) {
            return Ok(Part::Differs(format!("only one cluster has a record at offset {offset}")));
        }
    }
    match (next < until, is_compacted) {
        (true, false) => Ok(Part::Unfinished(next..until)),
        (true, true) => suspend(running, led, next..until, keys),
        (false, _) => end_pass(running, led, until, keys).await,
    }
}

async fn end_pass(running: &Running, led: &Led, until: i64, mut keys: StrayKeys) -> Result<Part, String> {
    // The records that have replaced them may be newer than the comparison.
    if !keys.is_empty() && !std::mem::replace(&mut keys.is_extended, true) {
        let end = running.definition().source.bounds(&led.state, led.index()).await?.end;
        if end > until {
            return suspend(running, led, until..end, keys);
        }
    }
    for (side, offset) in keys.examples() {
        // Compaction or retention may have removed it since.
        let (Some(both), offsets) = read_both(running, led, offset..offset + 1).await? else { continue };
        let _memory = local_log::reserve_decoding(running, &both.each_ref()).await;
        if file_work::run(move || compare(&both[0], &both[1], &offsets)).await?.one_sided.is_some() {
            return Ok(Part::StrayKey(side, offset));
        }
    }
    match keys.unchecked() {
        Some(rest) => suspend(running, led, rest.clone(), StrayKeys::until(rest.end)),
        None => Ok(Part::Equal),
    }
}

/// Settles whether the slow first copies of compacted partitions have missed a deletion, and drops abandoned comparisons.
pub(crate) async fn check_first_copies(running: Arc<Running>) {
    loop {
        sleep(FIRST_COPY_INTERVAL).await;
        running.comparisons.lock().retain(|pending| pending.since.elapsed() < PENDING_TIME_MAX);
        let is_due = |progress: &crate::progress::Progress| {
            progress.deletions == Deletions::Uncertain && progress.has_caught_up && progress.is_current
        };
        if !running.progress.lock().values().any(is_due) {
            continue;
        }
        for led in running.led(&running.node().image()) {
            if !running.with_progress(led.id(), |progress| is_due(progress)) {
                continue;
            }
            let mut part = Box::pin(compare_part(&running, &led, 0, None)).await;
            while let Ok(Part::Unfinished(rest)) = part {
                part = Box::pin(compare_part(&running, &led, rest.start, Some(rest.end))).await;
            }
            running.with_progress(led.id(), |progress| match part {
                Ok(Part::StrayKey(..)) => progress.deletions = Deletions::Missed,
                Ok(Part::Differs(error)) | Err(error) => progress.error = Some(error),
                Ok(_) => progress.deletions = Deletions::Complete,
            });
        }
    }
}
