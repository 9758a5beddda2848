//! Shares memory among the indexes of the upsert tables.
//!
//! Each index has a fixed part, and keys that it can move to scratch files. The keys get equal shares of what the fixed parts leave. An index
//! that has grown while there were fewer gives its memory back when another needs it, so a table stops only if the fixed parts do not fit.

use std::sync::Arc;

use config::keys;
use network::memory::{Account, Kind, Reservation};
use parking_lot::Mutex;
use table_format::KeyIndex;
use tokio::sync::watch;

use crate::fault::Fault;

#[derive(Debug)]
pub(crate) struct IndexBudget {
    account: Arc<Account>,
    bytes_max: usize,
    used: Mutex<Used>,
    /// Signals that an index cannot get its share.
    pub(crate) shortage: watch::Sender<()>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Used {
    indexes: usize,
    fixed_bytes: usize,
    key_bytes: usize,
}

/// The memory of one index.
pub(crate) struct IndexMemory {
    budget: Arc<IndexBudget>,
    fixed_bytes: usize,
    key_bytes: usize,
    _reservation: Reservation,
}

impl IndexBudget {
    pub(crate) fn new(account: Arc<Account>, bytes_max: usize) -> Arc<Self> {
        Arc::new(Self { account, bytes_max, used: Mutex::default(), shortage: watch::Sender::new(()) })
    }

    /// Replaces `memory` by that of `index`, and limits it to its share.
    pub(crate) fn fit(
        self: &Arc<Self>,
        memory: &mut Option<IndexMemory>,
        index: &mut KeyIndex,
    ) -> Result<(), Fault> {
        *memory = None;
        let fixed_bytes = index.fixed_bytes();
        let key_bytes = index.memory_bytes() - fixed_bytes;
        *memory = Some(self.reserve(fixed_bytes, key_bytes));
        let used = *self.used.lock();
        let (share, left) = (
            self.share(used),
            (self.bytes_max + key_bytes).saturating_sub(used.fixed_bytes + used.key_bytes),
        );
        // The last quarter is for the fixed parts to grow.
        index.limit_memory(fixed_bytes + share.min(left / 4 * 3));
        if left < share {
            self.shortage.send_replace(());
        }
        if used.fixed_bytes <= self.bytes_max {
            return Ok(());
        }
        Err(Fault::Stop(format!(
            "the index of its {} rows needs {} KiB, and this broker has {} KiB left for indexes; raise {}, and {} to 16 times that",
            index.rows(),
            fixed_bytes >> 10,
            (self.bytes_max + fixed_bytes).saturating_sub(used.fixed_bytes) >> 10,
            keys::OTTLA_TABLE_MEMORY_BYTES,
            keys::OTTLA_MEMORY_BUDGET_BYTES,
        )))
    }

    fn reserve(self: &Arc<Self>, fixed_bytes: usize, key_bytes: usize) -> IndexMemory {
        let reservation = self.account.reservation(Kind::RemoteReads).with_allocated(fixed_bytes + key_bytes);
        let mut used = self.used.lock();
        used.indexes += 1;
        used.fixed_bytes += fixed_bytes;
        used.key_bytes += key_bytes;
        IndexMemory { budget: Arc::clone(self), fixed_bytes, key_bytes, _reservation: reservation }
    }

    /// Returns the bytes that the keys of each index may take.
    fn share(&self, used: Used) -> usize {
        self.bytes_max.saturating_sub(used.fixed_bytes) / used.indexes.max(1)
    }
}

impl IndexMemory {
    pub(crate) fn exceeds_share(&self) -> bool {
        self.key_bytes > self.budget.share(*self.budget.used.lock())
    }
}

impl Drop for IndexMemory {
    fn drop(&mut self) {
        let mut used = self.budget.used.lock();
        used.indexes -= 1;
        used.fixed_bytes -= self.fixed_bytes;
        used.key_bytes -= self.key_bytes;
    }
}

#[test]
fn keys_are_asked_to_make_room_and_only_fixed_parts_stop_a_table() {
    let budget = IndexBudget::new(Account::new(&network::memory::MemoryBudget::new(1 << 20, None)), 1_000);
    let mut index =
        KeyIndex::of_deletes(&[], Arc::new(|| Err(std::io::ErrorKind::Unsupported.into()))).unwrap();
    let (shortage, mut memory, small) = (budget.shortage.subscribe(), None, budget.reserve(100, 200));
    assert_eq!((budget.fit(&mut memory, &mut index), shortage.has_changed().unwrap()), (Ok(()), false));
    let large = budget.reserve(100, 700);
    assert_eq!((budget.fit(&mut memory, &mut index), shortage.has_changed().unwrap()), (Ok(()), true));
    assert!(large.exceeds_share() && !small.exceeds_share());
    let _fixed = budget.reserve(801, 0);
    crate::testing::assert_stops(budget.fit(&mut memory, &mut index), "0 KiB left");
}
