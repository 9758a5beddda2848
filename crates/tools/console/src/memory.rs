//! Divides the console's part of the broker's memory budget among its users.
//!
//! A user may hold at most half of what the other users leave free, so nobody can take everything. A user's first
//! reservation needs only to fit. One reservation counts for at most a quarter of the whole, so that a small broker can
//! still run a search.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::answer::Failure;
use crate::host::Host;
use crate::identity::Holder;

/// Estimated memory for reading records: a fetch response, a decompressed batch, and the output.
pub(crate) const READING_BYTES: usize = 8 << 20;
/// Estimated memory of a live tail, which fetches less at a time.
pub(crate) const TAIL_BYTES: usize = 1 << 20;
/// The size of a decompressed batch that [`READING_BYTES`] includes.
const COVERED_BATCH_BYTES: usize = 4 << 20;
/// Bounds of the size limit of a decompressed batch.
const BATCH_BYTES_MIN: usize = 16 << 20;
const BATCH_BYTES_MAX: usize = 64 << 20;
/// How long a batch waits for the memory of other batches before it is skipped.
const BATCH_WAIT_MAX: Duration = Duration::from_secs(20);
/// Bounds of the memory for one SQL query's groups, keys and sorted rows.
const SQL_BYTES_MIN: usize = 2 << 20;
const SQL_BYTES_MAX: usize = 64 << 20;
/// The memory that one request body may need, however small the budget. It suffices for a record of 1 MiB.
const BODY_BYTES_MIN: usize = 10 << 20;
/// A search that has just been stopped needs a moment to release its memory.
const WAIT_MAX: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// The purpose of a reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Request,
    Search,
    Export,
    Tail,
}

impl Purpose {
    /// Returns the number that one user may run at once, and their name.
    fn limit(self) -> (usize, &'static str) {
        match self {
            Self::Request => (usize::MAX, "requests"),
            Self::Search => (4, "searches"),
            Self::Export => (4, "exports"),
            Self::Tail => (16, "live tails"),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Memory {
    host: Arc<dyn Host>,
    /// The purpose and bytes of each reservation. The limit on connections bounds their number.
    held: Mutex<HashMap<Holder, Vec<(Purpose, usize)>>>,
}

/// Memory that is held until this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    memory: Arc<Memory>,
    holder: Holder,
    entry: (Purpose, usize),
    _of_broker: Box<dyn fmt::Debug + Send + Sync>,
}

/// A user's memory for decompressed batches.
#[derive(Clone, Debug)]
pub(crate) struct Allowance {
    memory: Arc<Memory>,
    holder: Holder,
    /// The size of a batch that the request's own reservation includes.
    pub(crate) covered_bytes: usize,
}

impl Allowance {
    pub(crate) fn new(memory: &Arc<Memory>, holder: Holder) -> Self {
        Self { memory: Arc::clone(memory), holder, covered_bytes: COVERED_BATCH_BYTES }
    }

    pub(crate) fn for_tail(self) -> Self {
        Self { covered_bytes: TAIL_BYTES / 2, ..self }
    }

    pub(crate) fn batch_bytes_max(&self) -> usize {
        self.memory.counted_bytes_max().clamp(BATCH_BYTES_MIN, BATCH_BYTES_MAX)
    }

    pub(crate) async fn reserve(&self, bytes: usize) -> Result<Reservation, Failure> {
        self.memory.reserve_within(BATCH_WAIT_MAX, &self.holder, Purpose::Request, bytes).await
    }
}

impl Memory {
    pub(crate) fn new(host: Arc<dyn Host>) -> Arc<Self> {
        Arc::new(Self { host, held: Mutex::default() })
    }

    /// Returns the memory limit of one SQL query.
    pub(crate) fn sql_bytes_max(&self) -> usize {
        self.counted_bytes_max().saturating_sub(READING_BYTES).clamp(SQL_BYTES_MIN, SQL_BYTES_MAX)
    }

    /// Returns the most memory that handling one request body may need.
    pub(crate) fn body_bytes_max(&self) -> usize {
        (self.host.memory_bytes_max() / 2).max(BODY_BYTES_MIN)
    }

    fn counted_bytes_max(&self) -> usize {
        self.host.memory_bytes_max() / 4
    }

    /// Like [`Self::try_reserve`], but waits briefly.
    pub(crate) async fn reserve(
        self: &Arc<Self>,
        holder: &Holder,
        purpose: Purpose,
        bytes: usize,
    ) -> Result<Reservation, Failure> {
        self.reserve_within(WAIT_MAX, holder, purpose, bytes).await
    }

    async fn reserve_within(
        self: &Arc<Self>,
        wait_max: Duration,
        holder: &Holder,
        purpose: Purpose,
        bytes: usize,
    ) -> Result<Reservation, Failure> {
        let deadline = Instant::now() + wait_max;
        loop {
            match self.try_reserve(holder, purpose, bytes) {
                Err(_) if Instant::now() < deadline => sleep(RETRY_INTERVAL).await,
                outcome => return outcome,
            }
        }
    }

    /// Fails with status 503 if the holder's share or the broker's budget has no room.
    pub(crate) fn try_reserve(
        self: &Arc<Self>,
        holder: &Holder,
        purpose: Purpose,
        bytes: usize,
    ) -> Result<Reservation, Failure> {
        let busy = |message: String| Failure::new(StatusCode::SERVICE_UNAVAILABLE, message);
        let bytes = bytes.min(self.counted_bytes_max());
        let mut held = self.held.lock();
        let own = held.get(holder).map_or(&[][..], Vec::as_slice);
        let (count_max, name) = purpose.limit();
        if own.iter().filter(|(known, _)| *known == purpose).count() >= count_max {
            return Err(busy(format!("{count_max} of your {name} are already running; stop one")));
        }
        let own_bytes: usize = own.iter().map(|(_, bytes)| bytes).sum();
        let all_bytes: usize = held.values().flatten().map(|(_, bytes)| bytes).sum();
        let left_bytes = self.host.memory_bytes_max().saturating_sub(all_bytes - own_bytes);
        let share_bytes = if own.is_empty() { left_bytes } else { left_bytes / 2 };
        let reserved = (own_bytes + bytes <= share_bytes).then(|| self.host.reserve(bytes)).flatten();
        let of_broker = reserved.ok_or_else(|| {
            busy(format!(
                "not enough memory: the request needs {} KiB, and your other searches, exports and requests hold {} KiB; \
                 stop one, try again later, or raise ottla.memory.budget.bytes",
                bytes >> 10,
                own_bytes >> 10
            ))
        })?;
        let (holder, entry) = (holder.clone(), (purpose, bytes));
        held.entry(holder.clone()).or_default().push(entry);
        Ok(Reservation { memory: Arc::clone(self), holder, entry, _of_broker: of_broker })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut held = self.memory.held.lock();
        let Some(own) = held.get_mut(&self.holder) else { return };
        if let Some(index) = own.iter().position(|entry| *entry == self.entry) {
            own.swap_remove(index);
        }
        if own.is_empty() {
            held.remove(&self.holder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::SingleBroker;

    /// Reserves until the user is refused.
    fn fill(memory: &Arc<Memory>, user: &str, purpose: Purpose, bytes: usize) -> Vec<Reservation> {
        let holder = Holder::User(user.to_owned());
        std::iter::from_fn(|| memory.try_reserve(&holder, purpose, bytes).ok()).collect()
    }

    #[test]
    fn each_user_leaves_half_of_the_free_memory_to_the_others() {
        let memory = Memory::new(Arc::new(SingleBroker(1600)));
        let held = ["a", "b", "c"].map(|user| fill(&memory, user, Purpose::Request, 100));
        assert_eq!(held.each_ref().map(Vec::len), [8, 4, 2]);
        drop(held);
        assert!(memory.held.lock().is_empty());
        assert_eq!(fill(&memory, "a", Purpose::Request, 9999).len(), 2);
    }

    #[test]
    fn exports_do_not_take_the_slots_of_searches_or_of_other_users() {
        let memory = Memory::new(Arc::new(SingleBroker(1600)));
        let uses = [("a", Purpose::Export), ("a", Purpose::Search), ("b", Purpose::Export)];
        let held = uses.map(|(user, purpose)| fill(&memory, user, purpose, 1));
        assert_eq!(held.each_ref().map(Vec::len), [4, 4, 4]);
    }

    #[test]
    fn first_reservation_of_a_user_needs_only_to_fit() {
        let memory = Memory::new(Arc::new(SingleBroker(1600)));
        let held = ["a", "b", "c", "d"].map(|user| fill(&memory, user, Purpose::Export, 400));
        assert_eq!(held.each_ref().map(Vec::len), [2, 1, 1, 0]);
    }
}
