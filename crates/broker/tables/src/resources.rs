//! Shares the tables' memory and CPU cores.
//!
//! Half of the memory is for upsert indexes. The other half is divided into slots, of which a round takes one while it has rows. All of it counts
//! against the budget's share for remote reads, and takes at most half of that.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use config::keys;
use network::file_work;
use network::memory::{Account, Kind, Reservation};
use node::Node;
use table_format::KeyIndex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::fault::Fault;

/// Limit for a metadata file, manifest or manifest list.
pub(crate) const FILE_BYTES_MAX: u64 = 64 << 20;
/// With more memory, there are more slots instead of larger ones.
const SLOT_BYTES: usize = 64 << 20;
/// So that one slow table does not delay all others.
const SLOTS_MIN: usize = 2;
/// A slot also holds a fetch, the rows while they are split into partitions, and the encoded pieces.
const ROW_GROUPS_PER_SLOT: usize = 4;

#[derive(Debug)]
pub(crate) struct Resources {
    account: Arc<Account>,
    slots: Arc<Semaphore>,
    slot_bytes: usize,
    cores: Arc<Semaphore>,
    index_bytes: Arc<AtomicUsize>,
    index_bytes_max: usize,
}

pub(crate) struct Slot {
    _memory: Reservation,
    _permit: Option<OwnedSemaphorePermit>,
}

/// The memory of one index.
pub(crate) struct IndexMemory {
    reservation: Reservation,
    total: Arc<AtomicUsize>,
}

impl Drop for IndexMemory {
    fn drop(&mut self) {
        self.total.fetch_sub(self.reservation.bytes(), Ordering::Relaxed);
    }
}

impl Resources {
    pub(crate) fn new(node: &Node) -> Self {
        let budget = node.connections.budget();
        let half = node
            .config
            .get_size(keys::OTTLA_TABLE_MEMORY_BYTES)
            .min(budget.reservation_bytes_max(Kind::RemoteReads))
            / 2;
        let (slots, cores) = ((half / SLOT_BYTES).max(SLOTS_MIN), node.compute.cores().div_ceil(2));
        Self {
            account: Account::new(budget),
            slots: Arc::new(Semaphore::new(slots)),
            slot_bytes: half / slots,
            cores: Arc::new(Semaphore::new(cores)),
            index_bytes: Arc::default(),
            index_bytes_max: half,
        }
    }

    pub(crate) fn row_group_bytes(&self) -> usize {
        self.slot_bytes / ROW_GROUPS_PER_SLOT
    }

    pub(crate) async fn slot(&self) -> Slot {
        let permit = Arc::clone(&self.slots).acquire_owned().await.ok();
        Slot {
            _memory: self.account.reservation(Kind::RemoteReads).with_allocated(self.slot_bytes),
            _permit: permit,
        }
    }

    /// Runs `work` on the blocking pool, on one of the tables' cores.
    pub(crate) async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let core = Arc::clone(&self.cores).acquire_owned().await;
        file_work::run(move || (work(), core).0).await
    }

    /// Replaces `memory` by that of `index`, and limits it to a share that leaves room for the others.
    pub(crate) fn fit_index(
        &self,
        memory: &mut Option<IndexMemory>,
        index: &mut KeyIndex,
    ) -> Result<(), Fault> {
        *memory = None;
        let bytes = index.memory_bytes();
        let others = self.index_bytes.fetch_add(bytes, Ordering::Relaxed);
        let reservation = self.account.reservation(Kind::RemoteReads).with_allocated(bytes);
        *memory = Some(IndexMemory { reservation, total: Arc::clone(&self.index_bytes) });
        let (left, indexes) =
            (self.index_bytes_max.saturating_sub(others), Arc::strong_count(&self.index_bytes) - 1);
        index.limit_memory((left / 4 * 3).min(self.index_bytes_max / indexes));
        if others + bytes <= self.index_bytes_max {
            return Ok(());
        }
        Err(Fault::Stop(format!(
            "the index of its {} rows needs {} KiB, and this broker has {} KiB left for indexes; raise {}, and {} to 16 times that",
            index.rows(),
            bytes >> 10,
            left >> 10,
            keys::OTTLA_TABLE_MEMORY_BYTES,
            keys::OTTLA_MEMORY_BUDGET_BYTES,
        )))
    }
}
