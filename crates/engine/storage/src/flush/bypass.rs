//! Counts why logs are synced in their own files instead of the journal.

use std::sync::atomic::{AtomicU64, Ordering};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bypass {
    /// Writing the tail twice would cost more than the sync.
    Long,
    /// The disk is saturated or behind, so large tails are written once.
    BusyDisk,
    /// The journal has no room, or is not in use yet.
    Full,
    /// More than the tail needs a sync, as after a new segment or a truncation.
    Files,
    /// Its frame has failed, or did not continue the log's durable records.
    Refused,
}

/// The values of the metric's `reason` label, in the order of [`Bypass`].
const REASONS: [&str; 5] = ["long", "busy_disk", "full", "files", "refused"];

#[derive(Default)]
pub(super) struct Bypasses([AtomicU64; REASONS.len()]);

impl Bypasses {
    pub(super) fn add(&self, reason: Bypass) {
        self.0[reason as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        REASONS.into_iter().zip(self.0.iter().map(|count| count.load(Ordering::Relaxed)))
    }
}
