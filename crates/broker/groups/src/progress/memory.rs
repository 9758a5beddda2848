//! Divides the memory budget's share for diagnosis. Each part keeps within its own limit, and reports what it uses.

use std::sync::Arc;

use network::memory::{Account, Kind, MemoryBudget, Reservation};
use parking_lot::Mutex;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Part {
    Histories,
    Timelines,
    TopicChanges,
    FetchPositions,
    Ranking,
    /// The timestamps of the groups' next records, for metrics.
    MetricTimestamps,
    /// The same for charts.
    ChartTimestamps,
}

const PARTS: usize = 7;

#[derive(Debug)]
pub(crate) struct Memory {
    account: Arc<Account>,
    reservations: Mutex<[Option<Reservation>; PARTS]>,
}

impl Memory {
    pub(super) fn new(budget: &Arc<MemoryBudget>) -> Self {
        Self { account: Account::new(budget), reservations: Mutex::default() }
    }

    pub(crate) fn bytes_max(&self, part: Part) -> usize {
        let parts_in_32 = match part {
            Part::Histories => 14,
            Part::MetricTimestamps => 6,
            Part::FetchPositions => 4,
            Part::Timelines => 3,
            Part::Ranking | Part::ChartTimestamps => 2,
            Part::TopicChanges => 1,
        };
        self.account.budget().share_bytes(Kind::Diagnosis) / 32 * parts_in_32
    }

    pub(crate) fn set(&self, part: Part, bytes: usize) {
        let reservation = &mut self.reservations.lock()[part as usize];
        // Released first, so that the peak does not count both.
        *reservation = None;
        *reservation = Some(self.account.reservation(Kind::Diagnosis).with_allocated(bytes));
    }
}
