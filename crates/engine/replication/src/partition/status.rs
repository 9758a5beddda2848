//! A partition's status, for monitoring and for the controller.

use model::{LeaderEpoch, Millis, Offset};
use std::ops::Range;
use storage::log_manager::ClosedLog;

use super::{Partition, offsets};

/// A partition's offsets and size.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionStatus {
    pub log_start_offset: Offset,
    pub high_watermark: Offset,
    /// False while `high_watermark` may be too low, after a crash or an election.
    pub is_end_known: bool,
    /// For a log that awaits its recovery, the high watermark.
    pub log_end_offset: Offset,
    /// 0 for a log that is not open.
    pub segment_count: usize,
    pub size: LogSize,
}

/// The size of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogSize {
    Known(u64),
    /// The log is not open, so its size is fixed. Get it from
    /// [`storage::log_manager::LogManager::closed_size_bytes`].
    OnDisk(ClosedLog),
}

impl Partition {
    /// Returns the number of producer ids that the log remembers, and when the producer of its oldest open transaction last wrote.
    /// Returns `None` if the log is not open.
    pub fn producer_status(&self) -> Option<(usize, Option<model::Millis>)> {
        let state = self.lock();
        let log = state.open.as_ref()?.log.lock().ok()?;
        let producers = log.producer_state();
        let oldest = producers.first_undecided_offset();
        let owner =
            oldest.and_then(|_| producers.entries().find(|entry| entry.current_txn_first_offset == oldest));
        Some((producers.len(), owner.map(|entry| entry.last_written)))
    }

    /// Opens the log, and returns the leader epoch of its last record and its range of offsets. Returns `None` if the log cannot
    /// be opened, or unless the partition is in `partition_epoch` and has no leader, which keeps the log from changing.
    #[must_use]
    pub fn leaderless_log(&self, partition_epoch: i32, now: Millis) -> Option<(LeaderEpoch, Range<Offset>)> {
        let mut state = self.lock();
        let is_current = state.image.partition_epoch == partition_epoch && state.image.leader.is_none();
        if !is_current {
            return None;
        }
        let log = self.ensure_open(&mut state, now).ok()?.log.lock().ok()?;
        let end = log.log_end_offset();
        // A log that retention has emptied still knows the epoch at its end. One that never had a record must not outrank others.
        let last_epoch = log.epoch_for_offset(Offset(end.0 - 1)).or_else(|| log.latest_epoch());
        Some((
            last_epoch.filter(|_| end > Offset(0)).unwrap_or(LeaderEpoch::NONE),
            log.earliest_offset()..end,
        ))
    }

    /// Returns the status without opening the log. Returns `None` if the partition was deleted or its log
    /// directory is offline.
    #[must_use]
    pub fn status(&self) -> Option<PartitionStatus> {
        let state = self.lock();
        if state.closed.is_some() {
            return None;
        }
        if let Some(open) = &state.open {
            let mut log = open.log.lock().ok()?;
            let offsets = offsets(&mut log, open.high_watermark());
            return Some(PartitionStatus {
                log_start_offset: offsets.log_start_offset,
                high_watermark: offsets.high_watermark,
                is_end_known: self.end_unknown_for(open).is_none(),
                log_end_offset: offsets.log_end_offset,
                segment_count: log.segment_count(),
                size: LogSize::Known(log.size_bytes()),
            });
        }
        let is_alone = state.image.replicas.len() == 1;
        drop(state);
        let closed = self.host.log_manager.closed(&self.id);
        let end = closed.as_ref().and_then(|log| log.log_end_offset);
        let checkpointed = closed.as_ref().map_or(Offset(0), |log| log.high_watermark);
        Some(PartitionStatus {
            log_start_offset: closed.as_ref().map_or(Offset(0), |log| log.log_start_offset),
            // The sync at shutdown has committed all records of a single replica.
            high_watermark: end.filter(|_| is_alone).unwrap_or(checkpointed),
            is_end_known: end.is_some() || !self.host.log_manager.has_log(&self.id),
            log_end_offset: end.unwrap_or(checkpointed),
            segment_count: 0,
            size: closed.map_or(LogSize::Known(0), LogSize::OnDisk),
        })
    }
}
