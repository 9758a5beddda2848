//! Rebalance counters for all shards of a broker since it started, and the members that have recently left.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

/// Departures that wait to be taken. Further ones are dropped.
const DEPARTURES_MAX: usize = 256;

/// A member's removal from its group.
#[derive(Debug)]
pub struct Departure {
    pub group_id: Arc<str>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    /// The reason, unless the member asked to leave.
    pub eviction: Option<&'static str>,
    /// The size of the group with this member.
    pub members: usize,
    pub is_share: bool,
}

/// Monotonic counters that outlive the shards, which are loaded and dropped as leadership moves.
#[derive(Debug, Default)]
pub struct Rebalances {
    classic: AtomicU64,
    consumer: AtomicU64,
    departures: Mutex<Vec<Departure>>,
}

impl Rebalances {
    /// Returns the number of assignments submitted by classic group leaders.
    pub fn classic(&self) -> u64 {
        self.classic.load(Ordering::Relaxed)
    }

    /// Returns the number of consumer group epoch bumps.
    pub fn consumer(&self) -> u64 {
        self.consumer.load(Ordering::Relaxed)
    }

    /// Returns the departures since the last call.
    pub fn take_departures(&self) -> Vec<Departure> {
        std::mem::take(&mut self.departures.lock())
    }

    pub(super) fn note_departure(&self, departure: Departure) {
        let mut departures = self.departures.lock();
        if departures.len() < DEPARTURES_MAX {
            departures.push(departure);
        }
    }

    pub(super) fn count_classic(&self) {
        self.classic.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_consumer(&self) {
        self.consumer.fetch_add(1, Ordering::Relaxed);
    }
}
