//! Shares the tables' memory and CPU cores.
//!
//! Half of the memory is for upsert indexes. The other half is divided into slots, of which a round takes one while it has rows. All of it counts
//! against the budget's share for remote reads, and takes at most half of that.

use std::sync::Arc;

use config::keys;
use network::file_work;
use network::memory::{Account, Kind, Reservation};
use node::Node;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::index_memory::IndexBudget;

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
    pub(crate) indexes: Arc<IndexBudget>,
}

pub(crate) struct Slot {
    _memory: Reservation,
    _permit: Option<OwnedSemaphorePermit>,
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
            indexes: IndexBudget::new(Account::new(budget), half),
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
}
