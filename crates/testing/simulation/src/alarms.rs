//! Fails a run in which a node reports damage that no fault explains. Another replica often hides such damage from the clients.
//!
//! A fault excuses only the messages that it explains, from its node, and for as long as its effects last.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tracing::Level;
use virtual_os::{Machine, Process, elapsed};

/// The only topics whose unclean elections may lose committed records have names that begin with this.
pub(crate) const LOSSY_TOPIC: &str = "lossy";
const TRUNCATED: &str = "truncated committed records";
const UNSUPPLIED: &str = "that no replica can supply";
const LOST_BEGINNING: &str = "missing records at its beginning";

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
const DAMAGE: [&str; 5] = [
    "the metadata log is missing",
    "was emptied",
    "log is missing records",
    "lacks committed entries",
    "corrupt metadata snapshot",
];

/// A broker that missed a deletion cannot tell whether its replica ever had a record.
pub(crate) const UNCERTAIN: &str = "its files are no longer on this broker";

/// openraft logs an error when it refuses a change of members, because another is in progress or the leader is new. No client
/// can prevent that, because observers are added and removed in the background. Every caller retries.
const REFUSED_CHANGE: [&str; 3] = [
    "already undergoing a configuration change",
    "step error: has to forward request",
    "must first commit the leader's own blank log",
];
/// openraft logs an error when a query is cancelled, which only a stop may do.
const CANCELLED_QUERY: &str = "to-Raft tx send error";
/// A copied log can be shorter than its checkpoint.
const REFETCHED: &str = "log is missing records; refetching them";

/// Parts of the messages that each fault of a disk explains.
const OF_FULL_DISK: &[&str] = &["No space left", "the disk is full"];
const OF_DISK_ERRORS: &[&str] = &[
    "Input/output error",
    "offline",
    "no log directory is online",
    "metadata quorum: channel closed",
    "failed to receive from RaftCore",
];
const OF_LOST_DISK: &[&str] = &["lacks committed entries", "the replica's disk is missing", REFETCHED];
/// Parts of the messages about a hole, each with the text before its first offset.
const OF_HOLE: [(&str, &str); 5] = [
    ("found damaged records", " first_offset="),
    ("failed to repair damaged records", " first_offset="),
    (UNSUPPLIED, " from="),
    // These wait for the repair.
    ("append failed", " from offset "),
    ("failed to move a replica", " from offset "),
];

/// The topic that a failback truncates.
pub(crate) const MIRRORED_TOPIC: &str = "mirrored";
/// Whether a failback truncates the registry's topic too.
pub(crate) static MIRRORS_SCHEMAS: AtomicBool = AtomicBool::new(false);

/// A fault of a node's disk, which the node may report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    Full,
    /// Operations fail with an I/O error. That excuses only the current process.
    Errors,
    /// A file of this log is damaged. Without a log, the file concerns all of them.
    Damage(Option<String>),
    /// The disk or a log directory is empty, or a backup.
    Lost,
    /// The disk is a complete copy.
    Copied,
    /// The disk is a copy, in which this log has a hole within offsets that the node's own recovery would have cut off.
    Torn(String, Range<i64>),
    /// A power cut has changed this restored log from this offset on, before its first checkpoint.
    TornCopy(String, i64),
    /// The oldest segments were removed on all nodes.
    OldestSegmentsRemoved,
}

struct Excuse {
    machine: Machine,
    cause: Cause,
    until: Duration,
    /// The node has logged a message that this fault explains.
    is_reported: bool,
}

static EXCUSES: Mutex<Vec<Excuse>> = Mutex::new(Vec::new());
/// The lines that contain [`UNCERTAIN`].
static UNCERTAINTIES: Mutex<Vec<String>> = Mutex::new(Vec::new());
/// The machine, log and time of each bit that has flipped in a segment of a running node.
static FLIPS: Mutex<Vec<(Machine, String, Duration)>> = Mutex::new(Vec::new());
static STOPPING: Mutex<Vec<Process>> = Mutex::new(Vec::new());

static IS_MUTED: AtomicBool = AtomicBool::new(false);

/// Accepts all messages, for a run whose faults are beyond the guarantees.
pub(crate) fn mute() {
    IS_MUTED.store(true, Ordering::Relaxed);
}

/// Notes that a fault has begun. Its excuse lasts until [`end`].
pub(crate) fn expect(machine: Machine, cause: Cause) {
    // The deep check takes intact batches for the truth, but a flipped offset or a skipped marker leaves them intact.
    if matches!(cause, Cause::Damage(_) | Cause::Torn(..)) {
        storage::log::set_deep_checks(false);
    }
    EXCUSES.lock().push(Excuse { machine, cause, until: Duration::MAX, is_reported: false });
}

/// Notes that a bit has flipped in a batch that a running node may still trust.
pub(crate) fn note_flip(machine: Machine, log: String) {
    FLIPS.lock().push((machine, log, elapsed()));
}

/// Returns whether a consumer may get a damaged batch of this log, because the node's trust in it need not have expired yet.
pub(crate) fn may_serve_damage(machine: Machine, log: &str) -> bool {
    let is_recent = |at: Duration| elapsed() <= at + Duration::from_millis(storage::log::TRUST_MS);
    FLIPS.lock().iter().any(|it| it.0 == machine && it.1 == log && is_recent(it.2))
}

/// Ends a machine's excuses for this cause.
pub(crate) fn end(machine: Machine, cause: &Cause) {
    for excuse in EXCUSES.lock().iter_mut().filter(|it| it.machine == machine && it.cause == *cause) {
        excuse.until = excuse.until.min(elapsed());
    }
}

/// Ends the excuses, because the cluster has converged and every repair is done. Damage to a log that nothing has read since may still be found.
/// An only replica keeps the hole of a torn write, so each later backup reports it again.
pub(crate) fn end_all() {
    let is_undiscovered =
        |it: &Excuse| matches!(it.cause, Cause::Damage(Some(_)) | Cause::TornCopy(..)) && !it.is_reported;
    for excuse in
        EXCUSES.lock().iter_mut().filter(|it| !is_undiscovered(it) && !matches!(it.cause, Cause::Torn(..)))
    {
        excuse.until = excuse.until.min(elapsed());
    }
}

/// Returns whether a current fault of the machine explains the line, and marks that fault as reported.
fn explain(machine: Machine, line: &str) -> bool {
    let (mut excuses, now) = (EXCUSES.lock(), elapsed());
    let found =
        excuses.iter_mut().find(|it| it.machine == machine && it.until >= now && it.cause.explains(line));
    found.map(|excuse| excuse.is_reported = true).is_some()
}

/// Returns whether a machine has had a fault at any time from `since` on that `explains` accepts.
pub(crate) fn is_excused(machine: Machine, since: Duration, explains: impl Fn(&Cause) -> bool) -> bool {
    EXCUSES.lock().iter().any(|it| it.machine == machine && it.until >= since && explains(&it.cause))
}

impl Cause {
    pub(crate) fn fails_operations(&self) -> bool {
        matches!(self, Self::Full | Self::Errors)
    }

    pub(crate) fn damages(&self, log: &str) -> bool {
        matches!(self, Self::Damage(damaged) if damaged.as_ref().is_none_or(|it| it == log))
    }

    fn explains(&self, line: &str) -> bool {
        let has = |parts: &[&str]| parts.iter().any(|part| line.contains(part));
        match self {
            Self::Full => has(OF_FULL_DISK),
            Self::Errors => has(OF_DISK_ERRORS),
            Self::Damage(log) => log.as_ref().is_none_or(|log| names_log(line, log)),
            Self::Lost => has(OF_LOST_DISK),
            Self::OldestSegmentsRemoved => has(&[LOST_BEGINNING]),
            Self::Copied => has(&[REFETCHED]),
            Self::Torn(log, offsets) => reports_hole(line, log, offsets),
            // The leader supplies the records.
            Self::TornCopy(log, from) => {
                let is_refetched = has(&[REFETCHED]) && line.contains(&format!("{log} "));
                is_refetched || !has(&[UNSUPPLIED]) && reports_hole(line, log, &(*from..i64::MAX))
            }
        }
    }
}

/// Returns whether a line is about a hole in `log` that begins within `offsets`.
fn reports_hole(line: &str, log: &str, offsets: &Range<i64>) -> bool {
    let offset_after = |text| line.split_once(text)?.1.split(' ').next()?.parse().ok();
    let is_within = |text| offset_after(text).is_some_and(|it| offsets.contains(&it));
    line.contains(&format!("{log} "))
        && OF_HOLE.iter().any(|&(part, text)| line.contains(part) && is_within(text))
}

/// Returns whether a line names a log, as `TOPIC-PARTITION` or in two fields.
fn names_log(line: &str, log: &str) -> bool {
    let in_fields = |(topic, partition)| line.contains(&format!("topic=\"{topic}\" partition={partition} "));
    line.contains(log) || log.rsplit_once('-').is_some_and(in_fields)
}

/// Returns whether a broker has found no files of this undeleted partition.
pub(crate) fn is_uncertain(topic: &str, partition: i32) -> bool {
    let field = format!("partition={topic}-{partition}");
    UNCERTAINTIES.lock().iter().any(|line| line.split(' ').any(|word| word == field))
}

/// Notes that a process was asked to stop.
pub(crate) fn expect_stop(process: Process) {
    STOPPING.lock().push(process);
}

pub(crate) fn check(level: Level, line: &str) {
    if IS_MUTED.load(Ordering::Relaxed) {
        return;
    }
    let has = |parts: &[&str]| level <= Level::WARN && parts.iter().any(|part| line.contains(part));
    if has(&[UNCERTAIN]) {
        UNCERTAINTIES.lock().push(line.to_owned());
    }
    let process = virtual_os::current_process();
    let is_stopping = || process.is_some_and(|it| STOPPING.lock().contains(&it));
    let is_harmless = has(&[UNCERTAIN]) || has(&REFUSED_CHANGE) || has(&[CANCELLED_QUERY]) && is_stopping();
    let is_explained = || process.is_some_and(|it| explain(it.machine(), line));
    let is_damage = (level == Level::ERROR || has(&DAMAGE)) && !is_harmless && !is_explained();
    let is_of = |topic| line.contains(&format!("partition={topic}"));
    let has_cause = |accepts: &dyn Fn(&Cause) -> bool| {
        process.is_some_and(|it| is_excused(it.machine(), elapsed(), accepts))
    };
    let is_accepted_loss = || {
        has(&[TRUNCATED])
            && (is_of(MIRRORED_TOPIC) || is_of("_schemas") && MIRRORS_SCHEMAS.load(Ordering::Relaxed))
            || has(&[TRUNCATED, UNSUPPLIED]) && is_of(LOSSY_TOPIC)
            || has(&[LOST_BEGINNING]) && has_cause(&|cause| *cause == Cause::OldestSegmentsRemoved)
            || has(&[UNSUPPLIED])
                && has_cause(&|cause| matches!(cause, Cause::Torn(..)) && cause.explains(line))
    };
    let is_forbidden = has(&NEVER) && !is_accepted_loss();
    assert!(!is_damage && !is_forbidden, "no fault explains: {line}");
}

#[test]
fn a_torn_write_explains_only_its_own_hole() {
    let cause = Cause::Torn("t-1".to_owned(), 40..50);
    for (line, is_explained) in [
        ("found damaged records partition=t-1 first_offset=40 last_offset=44", true),
        ("append failed error=the records of t-1 from offset 40 to 44 are damaged", true),
        ("found damaged records partition=t-1 first_offset=39 last_offset=44", false),
        ("found damaged records partition=t-1 first_offset=50 last_offset=54", false),
        ("found damaged records partition=t-10 first_offset=40 last_offset=44", false),
        ("failed to open a log partition=t-1 first_offset=40", false),
    ] {
        assert_eq!(cause.explains(line), is_explained, "{line}");
    }
}
