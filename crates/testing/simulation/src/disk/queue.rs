//! A disk's bandwidth, and the queue in front of it.
//!
//! Written bytes are dirty until a write-back or a sync sends them through the queue. Each sender has one request in it at a time, so a
//! small write waits for one request of each large one, as it does behind a real disk's limited queue.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;

use parking_lot::Mutex;
use storage::fs::WriteCounter;
use virtual_os::elapsed;

/// Without a fault or a burst.
const BYTES_PER_SECOND: u64 = 200 << 20;
/// A request occupies the disk for at most this fraction of a second.
const REQUESTS_PER_SECOND_MIN: u64 = 25;
/// A shorter wait is not worth a switch of threads.
const WAIT_MIN: Duration = Duration::from_micros(200);

#[derive(Debug)]
pub(crate) struct Queue(Mutex<State>);

#[derive(Debug)]
struct State {
    bytes_per_second: u64,
    /// The time at which the queue is empty.
    free_at: Duration,
    dirty_bytes: BTreeMap<PathBuf, u64>,
    written_bytes: u64,
}

impl Queue {
    pub(super) fn new() -> Self {
        Self(Mutex::new(State {
            bytes_per_second: BYTES_PER_SECOND,
            free_at: Duration::ZERO,
            dirty_bytes: BTreeMap::new(),
            written_bytes: 0,
        }))
    }

    pub(crate) fn set_bandwidth(&self, bytes_per_second: u64) {
        self.0.lock().bytes_per_second = bytes_per_second;
    }

    pub(super) fn add_dirty(&self, path: &Path, bytes: u64) {
        *self.0.lock().dirty_bytes.entry(path.to_owned()).or_default() += bytes;
    }

    /// Returns the number of a file's dirty bytes, up to `bytes_max`. The caller must write them.
    pub(super) fn take_dirty(&self, path: &Path, bytes_max: u64) -> u64 {
        let mut state = self.0.lock();
        let Some(dirty) = state.dirty_bytes.get_mut(path) else { return 0 };
        let bytes = bytes_max.min(*dirty);
        *dirty -= bytes;
        bytes
    }

    pub(super) fn take_all_dirty(&self) -> u64 {
        std::mem::take(&mut self.0.lock().dirty_bytes).into_values().sum()
    }

    /// Returns once `bytes` have passed through the queue.
    pub(super) fn write(&self, bytes: u64) {
        self.waits(bytes).for_each(sleep);
    }

    /// Returns the waits for the requests of a write. Each request is queued when the caller has waited for the previous one.
    pub(super) fn waits(&self, mut bytes: u64) -> impl Iterator<Item = Duration> {
        let mut in_flight = 0;
        let next = move || {
            let mut state = self.0.lock();
            state.written_bytes += in_flight;
            in_flight = bytes.min(state.bytes_per_second / REQUESTS_PER_SECOND_MIN);
            bytes -= in_flight;
            let time = Duration::from_secs_f64(in_flight as f64 / state.bytes_per_second as f64);
            state.free_at = state.free_at.max(elapsed()) + time;
            (in_flight > 0).then(|| state.free_at.saturating_sub(elapsed()))
        };
        std::iter::from_fn(next).filter(|wait| *wait >= WAIT_MIN)
    }
}

impl WriteCounter for Queue {
    fn written_bytes(&self) -> Option<u64> {
        Some(self.0.lock().written_bytes)
    }
}
