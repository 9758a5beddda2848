//! Reserves response memory for records from remote storage, which stay in memory until the client has read
//! them.

use std::future::pending;
use std::pin::Pin;

use node::response_memory::MemoryPermit;
use replication::Watch;
use tokio::time::{Instant, timeout_at};

use super::Fetch;
use super::read::ReadOutcome;

/// The state of a fetch's wait for response memory.
#[derive(Default)]
pub(super) enum MemoryWait {
    /// Memory has been sufficient so far.
    #[default]
    NotNeeded,
    Awaited(Pin<Box<dyn Future<Output = MemoryPermit> + Send>>),
    /// Memory has been granted, for use by the next check.
    Granted(MemoryPermit),
}

impl Fetch {
    /// Reserves memory for the remote records in `found`. If there is none, drops them from the result and
    /// queues the fetch for memory.
    pub(super) fn hold(&mut self, mut found: ReadOutcome) -> ReadOutcome {
        let ReadOutcome::Read(read) = &mut found else { return found };
        let Some(slice) = read.slice.take_if(|_| read.is_remote) else { return found };
        let mut memory_permit = match std::mem::take(&mut self.memory_wait) {
            MemoryWait::Granted(memory_permit) => Some(memory_permit),
            memory_wait => {
                self.memory_wait = memory_wait;
                None
            }
        };
        let memory = &self.context.node.response_memory;
        match memory.hold(&slice, self.round.remote_bytes, &mut memory_permit) {
            Ok(held) => {
                self.round.remote_bytes += held.len();
                read.slice = Some(held);
            }
            Err(needed) if matches!(self.memory_wait, MemoryWait::NotNeeded) => {
                self.memory_wait = MemoryWait::Awaited(Box::pin(memory.memory_permit(needed)));
            }
            Err(_) => {}
        }
        found
    }

    /// Waits until a partition changes or memory is granted. Returns false if the deadline passes first.
    pub(super) async fn wait_for_change(&mut self, watch: &Watch, deadline: Instant) -> bool {
        let memory_wait = async {
            match &mut self.memory_wait {
                MemoryWait::Awaited(memory_permit) => memory_permit.await,
                _ => pending().await,
            }
        };
        tokio::select! {
            changed = timeout_at(deadline, watch.notified()) => changed.is_ok(),
            memory_permit = memory_wait => {
                self.memory_wait = MemoryWait::Granted(memory_permit);
                true
            }
        }
    }
}
