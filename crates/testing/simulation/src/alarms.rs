//! Fails a run in which a node reports damage that no fault explains. Another replica often hides such damage from the clients.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tracing::Level;
use virtual_os::Process;

/// The only topics whose unclean elections may lose committed records have names that begin with this.
pub(crate) const LOSSY_TOPIC: &str = "lossy";
const TRUNCATED: &str = "truncated committed records";
const UNSUPPLIED: &str = "that no replica can supply";

/// Parts of the messages that no fault within the guarantees may cause.
const NEVER: [&str; 6] = [
    "internal error",
    TRUNCATED,
    UNSUPPLIED,
    "committed metadata is lost",
    "records are neither on this disk",
    "remote segment metadata was",
];
/// Warnings that, like any error, only a bad disk may cause.
const DAMAGE: [&str; 4] =
    ["log is corrupt", "log is missing records", "lacks committed entries", "corrupt metadata snapshot"];

/// A broker that missed a deletion cannot tell whether its replica ever had a record.
pub(crate) const UNCERTAIN: &str = "its files are no longer on this broker";

/// openraft logs an error when it refuses a change of members, because another is in progress or the leader has changed. No client
/// can prevent that, because observers are added and removed in the background. Every caller retries.
const REFUSED_CHANGE: [&str; 2] =
    ["already undergoing a configuration change", "step error: has to forward request"];
/// openraft logs an error when a query is cancelled, which only a stop may do.
const CANCELLED_QUERY: &str = "to-Raft tx send error";
/// A copied log cannot tell a gap that compaction left from a missing file, so it refetches what follows.
const REFETCHED: &str = "log is missing records; refetching them";

/// The topic that a failback truncates.
pub(crate) const MIRRORED_TOPIC: &str = "mirrored";

static HAS_BAD_DISK: AtomicBool = AtomicBool::new(false);
static HAS_COPIED_DISK: AtomicBool = AtomicBool::new(false);
static STOPPING: Mutex<Vec<Process>> = Mutex::new(Vec::new());

/// Notes that a disk is full, fails or is replaced.
pub(crate) fn expect_damage() {
    HAS_BAD_DISK.store(true, Ordering::Relaxed);
}

pub(crate) fn is_damage_expected() -> bool {
    HAS_BAD_DISK.load(Ordering::Relaxed)
}

/// Notes that a node has a complete copy of its disk.
pub(crate) fn expect_copy() {
    HAS_COPIED_DISK.store(true, Ordering::Relaxed);
}

/// Notes that a process was asked to stop.
pub(crate) fn expect_stop(process: Process) {
    STOPPING.lock().push(process);
}

pub(crate) fn check(level: Level, line: &str) {
    let has = |parts: &[&str]| level <= Level::WARN && parts.iter().any(|part| line.contains(part));
    let is_stopping = || virtual_os::current_process().is_some_and(|it| STOPPING.lock().contains(&it));
    let is_harmless = has(&[UNCERTAIN])
        || has(&REFUSED_CHANGE)
        || has(&[CANCELLED_QUERY]) && is_stopping()
        || has(&[REFETCHED]) && HAS_COPIED_DISK.load(Ordering::Relaxed);
    let is_damage = (level == Level::ERROR || has(&DAMAGE)) && !is_harmless;
    let is_of = |topic| line.contains(&format!("partition={topic}"));
    let is_accepted_loss =
        || has(&[TRUNCATED]) && is_of(MIRRORED_TOPIC) || has(&[TRUNCATED, UNSUPPLIED]) && is_of(LOSSY_TOPIC);
    let is_forbidden = has(&NEVER) && !is_accepted_loss();
    assert!((!is_damage || is_damage_expected()) && !is_forbidden, "no fault explains: {line}");
}
