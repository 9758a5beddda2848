//! The copy of one partition. Its methods block on disk I/O.
//!
//! ```text
//! Waiting ──▶ Verifying: does the source have the last local batch? ──▶ Copying
//!    ▲            │ the source has no record there                        │
//!    │            ▼                                                       │
//!    └─────── Probing: is its log shorter, or only its high watermark? ◀──┘ any error, or a failure, leads back to Waiting
//! ```
//!
//! A failed partition is checked again from time to time, and resumes if the cause was an outdated broker or a missing permission.

use std::sync::Arc;
use std::time::Duration;

use client::copy::{Chunk, CopyError, Fetched, Position};
use model::{LeaderEpoch, Offset, clamp};
use node::clock;
use replication::{FetchIsolation, Partition, PartitionError, PartitionOffsets};
use storage::log::CopiedBatches;
use tokio::time::Instant;

use crate::local_log::{self, Verdict, headers};
use crate::progress::Deletions;
use crate::running::{Led, Running};
use crate::source;

const RETRY_DELAY: Duration = Duration::from_millis(250);
const RECHECK_DELAY: Duration = Duration::from_secs(20);
/// Bytes that are appended before the copy waits for their commit.
const UNCOMMITTED_BYTES_MAX: usize = 16 << 20;

/// What the copier does for a partition.
pub(super) enum Order {
    Continue,
    Start(Position),
    Remove,
    AwaitCommit(Arc<Partition>, (LeaderEpoch, Offset)),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waiting { until: Instant },
    Verifying,
    Probing,
    Copying,
}

enum Fault {
    Retry(String),
    Diverged(String),
    Failed(String),
}

impl From<PartitionError> for Fault {
    fn from(error: PartitionError) -> Self {
        Self::Retry(local_log::failed(&error))
    }
}

fn missed_deletions(running: &Running) -> Fault {
    Fault::Failed(format!(
        "the copy is more than delete.retention.ms behind a compacted source, and may have missed deletions; run `ottla mirror resync {}`",
        running.name
    ))
}

pub(super) struct PartitionCopy {
    led: Led,
    stage: Stage,
    /// The local log's end.
    end: i64,
    /// The source's log start offset, while the local one is lower.
    pending_start: Option<i64>,
    /// A time, in Unix milliseconds, before which the source can have compacted away nothing that the copy still needs.
    current_ms: i64,
    emptied_ms: Option<i64>,
    uncommitted_bytes: usize,
    has_diverged: bool,
}

impl PartitionCopy {
    /// `emptied_ms` is when the copy began with an empty log, if it did.
    pub(super) fn new(led: Led, emptied_ms: Option<i64>) -> Self {
        let stage = Stage::Waiting { until: Instant::now() };
        Self {
            led,
            stage,
            end: 0,
            pending_start: None,
            current_ms: emptied_ms.unwrap_or(0),
            emptied_ms,
            uncommitted_bytes: 0,
            has_diverged: false,
        }
    }

    pub(super) fn partition(&self) -> &Arc<Partition> {
        &self.led.partition
    }

    pub(super) fn continues_as(&self, led: &Led) -> bool {
        (self.led.id(), self.led.epoch, self.led.state.generation)
            == (led.id(), led.epoch, led.state.generation)
    }

    pub(super) fn maintain(&mut self, running: &Running) -> Order {
        let done = match self.stage {
            Stage::Waiting { until } if until <= Instant::now() => self.begin(running),
            Stage::Copying
                if running.with_progress(self.led.id(), |it| it.deletions == Deletions::Missed) =>
            {
                Err(missed_deletions(running))
            }
            Stage::Copying => self.follow_start().map(|()| Order::Continue),
            _ => Ok(Order::Continue),
        };
        done.unwrap_or_else(|fault| self.fail(running, fault))
    }

    pub(super) fn take(&mut self, running: &Running, fetched: Fetched) -> Order {
        if let Some(at) = fetched.caught_up_at.filter(|_| self.stage == Stage::Copying) {
            self.current_ms = self.current_ms.max(clock::now().0 - clamp::millis_i64(at.elapsed()));
            running.with_progress(self.led.id(), |progress| progress.has_caught_up = true);
        }
        let done = match fetched.result {
            Ok(chunk) => self.take_chunk(running, chunk),
            Err(CopyError::Transient(error)) => {
                let error = Some(source::failed(&error));
                running.with_progress(self.led.id(), |progress| {
                    (progress.is_current, progress.error) = (false, error);
                });
                Ok(Order::Continue)
            }
            Err(CopyError::Diverged(error)) => Err(Fault::Diverged(error.to_string())),
            Err(CopyError::Permanent(error)) => Err(Fault::Failed(source::failed(&error))),
        };
        done.unwrap_or_else(|fault| self.fail(running, fault))
    }

    fn fail(&mut self, running: &Running, fault: Fault) -> Order {
        self.has_diverged |= matches!(fault, Fault::Diverged(_));
        let (error, failure) = match fault {
            Fault::Retry(error) => (Some(error), None),
            Fault::Diverged(cause) => (
                None,
                Some(format!("the source has diverged: {cause}; run `ottla mirror resync {}`", running.name)),
            ),
            Fault::Failed(failure) => (None, Some(failure)),
        };
        self.stage = Stage::Waiting {
            until: Instant::now() + if failure.is_some() { RECHECK_DELAY } else { RETRY_DELAY },
        };
        self.pending_start = None;
        running.with_progress(self.led.id(), |progress| {
            (progress.is_current, progress.error) = (false, error);
            if let Some(failure) = failure.filter(|_| progress.failure.is_none() || self.has_diverged) {
                if progress.failure.is_none() {
                    tracing::warn!(mirror = %running.name, partition = %self.led.partition.id(), reason = failure, "stopped mirroring a partition");
                }
                progress.failure = Some(failure);
            }
        });
        Order::Remove
    }

    fn offsets(&self) -> Result<PartitionOffsets, PartitionError> {
        self.led.partition.offsets(self.led.epoch, clock::now())
    }

    fn read_from(&mut self, running: &Running, stage: Stage, offset: i64) -> Order {
        self.stage = stage;
        let is_compacted = local_log::config(running.node(), &self.led).cleanup_policy.compact;
        Order::Start(source::position(&self.led.state, offset, is_compacted))
    }

    fn begin(&mut self, running: &Running) -> Result<Order, Fault> {
        let offsets = self.offsets()?;
        self.end = offsets.log_end_offset.0;
        // An earlier leader may have copied past a compaction gap that held a tombstone. It noted that only in memory.
        let config = local_log::config(running.node(), &self.led);
        let age_ms = self.emptied_ms.map(|at_ms| clock::now().0.saturating_sub(at_ms));
        if config.cleanup_policy.compact && age_ms > Some(config.delete_retention_ms) {
            self.doubt_first_copy(running);
        }
        Ok(if offsets.log_start_offset == offsets.log_end_offset {
            self.read_from(running, Stage::Copying, self.end)
        } else {
            self.read_from(running, Stage::Verifying, self.end - 1)
        })
    }

    /// Has the keys compared once the partition has caught up. Returns false if its first copy is over.
    fn doubt_first_copy(&self, running: &Running) -> bool {
        let state = running.node().image().mirror_topic(self.led.id().0).cloned();
        let is_first_copy = self.emptied_ms.is_some() && state.is_some_and(|state| state.is_first_copy);
        running.with_progress(self.led.id(), |progress| {
            let is_first_copy = is_first_copy && !progress.has_caught_up;
            if is_first_copy && progress.deletions == Deletions::Complete {
                progress.deletions = Deletions::Uncertain;
            }
            is_first_copy
        })
    }

    fn take_chunk(&mut self, running: &Running, chunk: Chunk) -> Result<Order, Fault> {
        let mut chunk = source::with_local_ids(&self.led.state, chunk).map_err(Fault::Failed)?;
        match self.stage {
            Stage::Waiting { .. } => return Ok(Order::Remove),
            Stage::Probing => {
                return Err(Fault::Retry(
                    "the source's high watermark is below the end of the copy".to_owned(),
                ));
            }
            Stage::Verifying if chunk.offsets.end < self.end => {
                return Ok(if chunk.high_watermark < self.end {
                    self.read_from(running, Stage::Probing, self.end)
                } else {
                    Order::Continue
                });
            }
            Stage::Verifying => {
                self.verify(running, &chunk)?;
                let known: usize = headers(&chunk.batches)
                    .take_while(|it| it.base_offset.0 < self.end)
                    .map(|it| it.size())
                    .sum();
                // A batch that stands for a compaction gap may span the end of the copy, as 90..120 does for 100. Fetch again from 100.
                let resumes_at =
                    headers(&chunk.batches[..known]).last().map_or(self.end, |it| it.next_offset().0);
                if resumes_at > self.end {
                    return Ok(self.read_from(running, Stage::Copying, self.end));
                }
                (chunk.batches, chunk.offsets.start) =
                    (chunk.batches.slice(known..), chunk.offsets.start.max(self.end));
                self.stage = Stage::Copying;
            }
            Stage::Copying => {}
        }
        self.copy(running, &chunk)
    }

    /// Checks the last local batch against `chunk`, which was fetched from its last offset.
    fn verify(&mut self, running: &Running, chunk: &Chunk) -> Result<(), Fault> {
        let local = local_log::try_read(&self.led, self.end - 1, 1, FetchIsolation::LogEnd)
            .map_err(Fault::Retry)?
            .unwrap_or_default();
        let last = headers(&local).next();
        let offsets = last.map_or(self.end, |last| last.base_offset.0)..self.end;
        let (memory, bytes) = local_log::decoding_memory(running, &[&local, &chunk.batches]);
        let _memory = memory.with_allocated(bytes);
        match local_log::judge(&local, &chunk.batches, &offsets).map_err(Fault::Failed)? {
            Verdict::Same => self.has_diverged = false,
            Verdict::Unknown if !self.has_diverged => {}
            _ => return Err(Fault::Diverged(format!("it has other records before offset {}", self.end))),
        }
        // The records that remain to be copied are newer than that batch.
        self.current_ms = self.current_ms.max(last.map_or(0, |last| last.max_timestamp).min(clock::now().0));
        Ok(())
    }

    fn copy(&mut self, running: &Running, chunk: &Chunk) -> Result<Order, Fault> {
        let Led { partition, epoch, .. } = self.led.clone();
        let (now, mut offsets) = (clock::now(), self.offsets()?);
        let is_cut_off = chunk.offsets.start > self.end;
        if is_cut_off {
            offsets = self.discard(running, offsets, chunk.offsets.start)?;
        }
        let config = local_log::config(running.node(), &self.led);
        if offsets.log_start_offset == offsets.log_end_offset {
            self.current_ms = now.0;
            running.with_progress(self.led.id(), |progress| progress.deletions = Deletions::Complete);
        } else if running.with_progress(self.led.id(), |progress| progress.deletions == Deletions::Missed)
            || local_log::may_lack_deletions(&config, &chunk.batches, self.end, self.current_ms, now.0)
                && !self.doubt_first_copy(running)
        {
            return Err(missed_deletions(running));
        }
        if is_cut_off || !chunk.batches.is_empty() {
            let start = Offset(if is_cut_off { chunk.offsets.start } else { 0 });
            let copies = CopiedBatches::check(chunk.batches.clone(), start)
                .map_err(|error| Fault::Failed(source::failed(&error)))?;
            self.end = partition.append_mirrored(&copies, epoch, now)?.last_offset.0 + 1;
            partition.counters.messages_in.add(copies.records());
            partition.counters.bytes_in.add(copies.size_bytes() as u64);
        }
        self.pending_start = Some(chunk.log_start_offset).filter(|start| *start > offsets.log_start_offset.0);
        self.follow_start()?;
        running.with_progress(self.led.id(), |progress| {
            if progress.failure.take().is_some() {
                tracing::info!(mirror = %running.name, partition = %partition.id(), "resumed mirroring a partition");
            }
            (progress.source_end, progress.is_current, progress.error) = (Some(chunk.high_watermark), true, None);
            progress.has_caught_up |= self.end >= chunk.high_watermark;
            progress.writes.observe(chunk.high_watermark, Instant::now());
        });
        let was_committed = offsets.high_watermark == offsets.log_end_offset;
        self.uncommitted_bytes = if was_committed { 0 } else { self.uncommitted_bytes } + chunk.batches.len();
        let must_wait = self.uncommitted_bytes > UNCOMMITTED_BYTES_MAX;
        Ok(if must_wait { Order::AwaitCommit(partition, (epoch, Offset(self.end))) } else { Order::Continue })
    }

    /// Deletes all local records, because the source's log starts after them. The log then restarts at `start`, which also forgets
    /// open transactions whose markers are among the records that were never copied.
    fn discard(
        &self,
        running: &Running,
        offsets: PartitionOffsets,
        start: i64,
    ) -> Result<PartitionOffsets, Fault> {
        if offsets.log_start_offset < offsets.log_end_offset {
            // An abandoned job can get here late, when its successor has appended past `start`.
            let before = offsets.log_end_offset.min(Offset(start));
            self.led.partition.delete_records(Some(before), clock::now())?;
        }
        if self.end > 0 {
            let (partition, from) = (self.led.partition.id(), self.end);
            tracing::warn!(mirror = %running.name, %partition, from, to = start, "the source has deleted records before they were copied");
            running.report_loss(format!(
                "{partition}: the source deleted offsets {from} to {} before they were copied",
                start - 1
            ));
        }
        Ok(self.offsets()?)
    }

    /// Deletes what the source has deleted, as far as it is committed here.
    fn follow_start(&mut self) -> Result<(), Fault> {
        let Some(wanted) = self.pending_start else { return Ok(()) };
        let offsets = self.offsets()?;
        let start = Offset(wanted).min(offsets.high_watermark);
        if start > offsets.log_start_offset {
            self.led.partition.delete_records(Some(start), clock::now())?;
        }
        self.pending_start.take_if(|wanted| *wanted == start.0);
        Ok(())
    }
}
