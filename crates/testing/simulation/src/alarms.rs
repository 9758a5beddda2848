//! Fails a run in which a node reports damage that no fault explains. Another replica often hides such damage from the clients.

use std::sync::atomic::{AtomicBool, Ordering};

use tracing::Level;

/// Parts of the messages that no fault within the guarantees may cause.
const NEVER: [&str; 6] = [
    "internal error",
    "truncated committed records",
    "that no replica can supply",
    "committed metadata is lost",
    "records are neither on this disk",
    "remote segment metadata was",
];
/// Warnings that, like any error, only a bad disk may cause.
const DAMAGE: [&str; 4] =
    ["log is corrupt", "log is missing records", "lacks committed entries", "corrupt metadata snapshot"];

/// A broker that missed a deletion cannot tell whether its replica ever had a record.
pub(crate) const UNCERTAIN: &str = "its files are no longer on this broker";

/// openraft logs these errors when it refuses a second change of the voters, and when a node is stopped while it starts.
const HARMLESS: [&str; 2] = ["already undergoing a configuration change", "to-Raft tx send error"];

static HAS_BAD_DISK: AtomicBool = AtomicBool::new(false);
static HAS_STALLED_DISK: AtomicBool = AtomicBool::new(false);

/// Notes that a disk is full, fails, or is replaced or copied.
pub(crate) fn expect_damage() {
    HAS_BAD_DISK.store(true, Ordering::Relaxed);
}

pub(crate) fn is_damage_expected() -> bool {
    HAS_BAD_DISK.load(Ordering::Relaxed)
}

pub(crate) fn check(level: Level, line: &str) {
    let has = |parts: &[&str]| level <= Level::WARN && parts.iter().any(|part| line.contains(part));
    let is_damage = level == Level::ERROR && !has(&[UNCERTAIN]) && !has(&HARMLESS) || has(&DAMAGE);
    // A stalled disk explains refused operations, but no damage.
    let has_stalled = HAS_STALLED_DISK.fetch_or(has(&["the disk hangs or is very slow"]), Ordering::Relaxed);
    let is_explained = !is_damage || is_damage_expected() || has_stalled && has(&["KAFKA_STORAGE_ERROR"]);
    assert!(is_explained && !has(&NEVER), "no fault explains: {line}");
}
