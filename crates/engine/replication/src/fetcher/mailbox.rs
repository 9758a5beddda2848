//! Commands for a fetcher. Each ends the fetch that is waiting at the leader.

use std::collections::HashMap;
use std::sync::Arc;

use model::LeaderEpoch;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::endpoint::PartitionKey;
use crate::counters::Counter;
use crate::partition::Partition;

/// The command queue of a fetcher.
#[derive(Debug, Default)]
pub struct Mailbox {
    pub(super) commands: Mutex<Vec<Command>>,
    pub(super) signal: Notify,
    /// The last error of each partition that is backing off.
    pub(super) problems: Mutex<HashMap<PartitionKey, String>>,
    /// Number of fetches that got a response.
    pub answered: Counter,
    /// Size of the records in those responses.
    pub received_bytes: Counter,
}

#[derive(Debug)]
pub(super) enum Command {
    Follow(Arc<Partition>, LeaderEpoch),
    Leave(PartitionKey),
    /// The checkpoint of these partitions' log start offsets has ended.
    LogStartsStored {
        keys: Vec<PartitionKey>,
        has_failed: bool,
    },
    Stop,
}

impl Mailbox {
    /// Starts following this partition, which the fetcher's leader leads in `leader_epoch`.
    pub fn follow(&self, partition: &Arc<Partition>, leader_epoch: LeaderEpoch) {
        self.send(Command::Follow(Arc::clone(partition), leader_epoch));
    }

    pub fn leave(&self, key: PartitionKey) {
        self.send(Command::Leave(key));
    }

    pub fn stop(&self) {
        self.send(Command::Stop);
    }

    /// Returns why the fetcher has last failed to replicate the partition, unless it has succeeded since.
    #[must_use]
    pub fn problem(&self, key: PartitionKey) -> Option<String> {
        self.problems.lock().get(&key).cloned()
    }

    pub(super) fn send(&self, command: Command) {
        self.commands.lock().push(command);
        self.signal.notify_one();
    }
}
