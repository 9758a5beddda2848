//! What a log must look like after a crash, and the check of a crash image against that.

use std::sync::Arc;

use bytes::Bytes;
use model::batch::Batches;
use model::{BatchBuilder, LeaderEpoch, Millis, Offset, TopicPartition};

use super::super::{NOW, id, open, partition};
use crate::log::{Log, LogConfig};
use crate::log_manager::{LogManager, ManagedLog};
use crate::sim_fs::SimFs;

pub(super) const DIRS: [&str; 2] = ["/a", "/b"];

pub(super) fn subject() -> TopicPartition {
    partition("orders", 0)
}

/// A batch that was appended at some time. Its timestamp is its index in [`Promise::history`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Batch {
    pub(super) base: Offset,
    pub(super) end: Offset,
    /// The batch that it was appended after.
    pub(super) parent: Option<usize>,
    /// Its records share one key with other such batches, so compaction may remove it.
    pub(super) is_overwritten: bool,
}

impl Batch {
    pub(super) fn encode(&self, index: usize, epoch: i32) -> Bytes {
        let mut batch = BatchBuilder::new().with_base_offset(self.base).with_leader_epoch(LeaderEpoch(epoch));
        for offset in self.base.0..self.end.0 {
            let key = if self.is_overwritten { -1 } else { offset };
            batch.push(index as i64, Some(&key.to_be_bytes()), Some(b"value"), &[]);
        }
        batch.build()
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Promise {
    pub(super) history: Vec<Batch>,
    /// The batches of the running log. Those below `durable_end` must survive.
    pub(super) current: Vec<usize>,
    pub(super) durable_end: Offset,
    /// The deletion of records below this offset was acknowledged.
    pub(super) deleted_below: Offset,
    /// The deletion of records below this offset was requested.
    pub(super) start_max: Offset,
    /// Records below this offset may be in remote storage only.
    pub(super) local_start_max: Offset,
    /// The topic is deleted but restorable.
    pub(super) is_restorable: bool,
}

impl Promise {
    /// Recovers `image`, and returns how the log breaks the promise, if it does.
    pub(super) fn check_image(&self, image: &SimFs, config: &LogConfig) -> Result<(), String> {
        let logs = open(image, &DIRS);
        let log = self.reopen(&logs, config)?;
        self.check(&log.lock().unwrap())
    }

    pub(super) fn reopen(&self, logs: &LogManager, config: &LogConfig) -> Result<Arc<ManagedLog>, String> {
        if self.is_restorable && !logs.has_log(&subject()) {
            logs.schedule_undelete(&[subject()], id(7));
            logs.retry_unreadable(&|_: &_| Some((id(7), config.clone())), Millis(NOW.0 + 1));
            logs.allow_empty_restart(&subject());
        }
        logs.get_or_create(&subject(), id(7), config.clone(), NOW).map_err(|error| error.to_string())
    }

    pub(super) fn check(&self, log: &Log) -> Result<(), String> {
        let (start, local_start, end) = (log.earliest_offset(), log.log_start_offset(), log.log_end_offset());
        let found = batches_of(log);
        let broken =
            |reason: String| Err(format!("{reason}; the log {start}..{end} has the batches {found:?}"));
        if end < self.durable_end {
            return broken(format!("it was durable up to {}", self.durable_end));
        }
        if start < self.deleted_below && start < end {
            return broken(format!("the records below {} were deleted", self.deleted_below));
        }
        let kept_from = self.start_max.max(self.local_start_max);
        for index in &self.current {
            let batch = self.history[*index];
            let is_due = batch.end <= self.durable_end && batch.end > self.start_max && !batch.is_overwritten;
            let is_local = found.contains(index) && local_start <= batch.base.max(kept_from);
            if is_due && (start > batch.base.max(self.start_max) || batch.end > kept_from && !is_local) {
                return broken(format!("the durable batch {index} is lost: {batch:?}"));
            }
        }
        match found.windows(2).find(|pair| !self.follows(pair[1], pair[0])) {
            Some(pair) => broken(format!("batch {} was never appended after batch {}", pair[1], pair[0])),
            None => Ok(()),
        }
    }

    fn follows(&self, later: usize, earlier: usize) -> bool {
        let is_skipped = |parent: usize| self.history[parent].is_overwritten && self.follows(parent, earlier);
        self.history[later].parent.is_some_and(|parent| parent == earlier || is_skipped(parent))
    }
}

/// Returns the history index of each batch on local disk, except those that compaction emptied.
pub(super) fn batches_of(log: &Log) -> Vec<usize> {
    let bytes = bytes_of(log);
    let headers = Batches::new(&bytes).map(|batch| batch.unwrap().0);
    headers.filter(|header| header.records_count > 0).map(|header| header.max_timestamp as usize).collect()
}

pub(super) fn bytes_of(log: &Log) -> Vec<u8> {
    let (mut bytes, mut next, end) = (Vec::new(), log.log_start_offset(), log.log_end_offset());
    while next < end {
        let read = log.read(next, end, 1 << 20, true).unwrap();
        let Some(slice) = read.slice else { break };
        slice.read_to(&mut bytes).unwrap();
        next = read.next_offset;
    }
    bytes
}
