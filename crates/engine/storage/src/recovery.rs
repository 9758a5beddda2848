//! Opens a log: finds its end, and restores what is derived from its batches.
//!
//! ```text
//! facts.rs ─▶ plan.rs ─┬─ Reopen, Resume, VerifyTail ─▶ scan.rs ────────────────┬─▶ producers.rs, finish.rs
//!               ▲      └─ Rebuild ────────────────────▶ survey.rs, rebuild.rs ──┘              │
//!               └───────────────────────── an anomaly, at most once ◀──────────────────────────┘
//! ```
//!
//! Read [`plan`] first: it has the cases and an example. Recovery never removes an intact batch that is known to have been durable. Other
//! batches that it removes are kept next to the log; see [`quarantine`].

mod beginning;
mod check;
mod epochs;
mod facts;
mod files;
mod finish;
mod holes;
mod plan;
mod producers;
mod quarantine;
mod rebuild;
mod scan;
mod survey;
mod verdict;

use std::io;
use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, Offset};

use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::fs::File;
use crate::gaps::PendingGaps;
use crate::journal::JournaledTail;
use crate::location::LogLocation;
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use beginning::{has_inode_markers, remove_all, remove_deleted};
pub(crate) use epochs::{load_epochs, with_earlier_epochs};
pub(crate) use facts::{Facts, Origin, Stop};
pub use facts::{OpenHint, Redundancy};
use files::Files;
use plan::{Anomaly, Method, Plan};
pub(crate) use verdict::Verdict;

/// A range of offsets that a log once had and now lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingRecords {
    pub from: Offset,
    /// Exclusive. Records written after the last checkpoint may be missing too.
    pub to: Offset,
}

impl MissingRecords {
    /// Returns the offsets between the end of a log and the end that a checkpoint expects, if there are any.
    pub(crate) fn between(log_end_offset: Offset, expected: Option<Offset>) -> Option<Self> {
        expected.filter(|to| *to > log_end_offset).map(|to| Self { from: log_end_offset, to })
    }
}

/// The work done to open a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    pub segments: usize,
    /// Number of batches verified after the recovery point.
    pub batches_checked: u64,
    pub bytes_checked: u64,
    /// Bytes truncated after the log's end: torn batches and preallocated space.
    pub bytes_cut: u64,
    /// Number of segments removed because they lay past the log's end.
    pub segments_removed: usize,
    pub log_end_offset: Offset,
    /// The offsets between the end of the log and the recovery point of the hint, if the log ends before it.
    pub missing: Option<MissingRecords>,
    /// The first hole in a copy that counts as a loss, but is not marked as damage.
    pub hole: Option<MissingRecords>,
    /// The indexes and leader epochs were rebuilt from the batches.
    pub is_rebuilt: bool,
    /// They were damaged, and not merely newer than the log's summary.
    pub had_damaged_index: bool,
}

/// The state of a log after recovery.
pub(crate) struct Loaded {
    pub(crate) log_start_offset: Offset,
    pub(crate) log_end_offset: Offset,
    pub(crate) recovery_point: Offset,
    /// Offset gaps found after the recovery point.
    pub(crate) gaps: Option<PendingGaps>,
    /// The limit for holes. `None` if it is unknown, so that the existing ones must be accepted.
    pub(crate) segments_adjoin_from: Option<Offset>,
    pub(crate) epochs: LeaderEpochCache,
    pub(crate) producers: ProducerState,
    /// `None` if the log has no segments.
    pub(crate) files: Option<LoadedFiles>,
    pub(crate) report: RecoveryReport,
}

/// The files of a log after recovery.
pub(crate) struct LoadedFiles {
    /// Sorted by base offset. The last one's file ends with its last batch.
    pub(crate) segments: Vec<Segment>,
    /// Offset of the last producer snapshot.
    pub(crate) snapshot_offset: Offset,
    /// The leader epochs may differ from their checkpoint file.
    pub(crate) epochs_changed: bool,
    /// Files that the next flush must sync, along with the log's directory and its parent. `None` after a clean shutdown.
    pub(crate) unsynced: Option<Vec<Arc<dyn File>>>,
}

/// Recovers the log in the directory of `location`.
pub(crate) fn load(
    location: &Arc<LogLocation>,
    config: &LogConfig,
    mut facts: Facts,
    journaled: &[&JournaledTail],
    now: Millis,
) -> Result<Loaded, StorageError> {
    let list = || {
        let files = Files::list(location)?;
        let mut segments = files.segments(location, now)?;
        remove_deleted(&mut segments, facts.log_start_offset.unwrap_or_default())?;
        Ok::<_, StorageError>((files, segments))
    };
    let (files, segments) = list()?;
    // A disk can be restored or remounted without a reboot.
    if facts.stop == Stop::ProcessDied && !has_inode_markers(&segments, facts.recovery_point)? {
        facts.stop = Stop::MachineDied;
    }
    let plan = Plan::of(&facts, config, None);
    let attempt = Recovery::new(location, config, plan, journaled, now).run(&files, segments);
    let recovered = match find_anomaly(&plan, config, &attempt) {
        None => attempt,
        Some(anomaly) => {
            drop(attempt);
            tracing::info!(path = %location.dir.display(), ?anomaly, "verifying every batch of a log and rebuilding its indexes");
            let (files, segments) = list()?;
            let second = Plan::of(&facts, config, Some(anomaly));
            Recovery::new(location, config, second, journaled, now).run(&files, segments).map(|mut loaded| {
                loaded.report.had_damaged_index = loaded.blames_indexes(&plan, anomaly, config);
                loaded
            })
        }
    };
    let mut loaded = match recovered {
        Err(error @ StorageError::LostBeginning { .. }) if facts.has_replacement => {
            let (files, mut segments) = list()?;
            remove_all(location, &mut segments, &files, &error.to_string())?;
            Loaded::empty(&plan, RecoveryReport::default())
        }
        recovered => recovered?,
    };
    loaded.report.missing = MissingRecords::between(loaded.log_end_offset, facts.recovery_point);
    Ok(loaded)
}

/// Checks the result of a plan that took something on trust.
fn find_anomaly(plan: &Plan, config: &LogConfig, attempt: &Result<Loaded, StorageError>) -> Option<Anomaly> {
    match attempt {
        _ if plan.method == Method::Rebuild => None,
        Ok(loaded) if let Some(next) = loaded.segment_after_loss(plan, config) => {
            Some(Anomaly::LostBefore(next))
        }
        Ok(loaded) if loaded.contradicts_checkpoints(plan) => Some(Anomaly::WrongOffsets),
        Ok(loaded) => loaded.check_digest(plan),
        Err(StorageError::Corrupt { .. }) => Some(Anomaly::Unreadable),
        Err(StorageError::Io { source, .. }) if source.kind() == io::ErrorKind::InvalidData => {
            Some(Anomaly::Unreadable)
        }
        Err(_) => None,
    }
}

impl Loaded {
    fn empty(plan: &Plan, report: RecoveryReport) -> Self {
        let start = plan.log_start_offset.unwrap_or_default().max(Offset(0));
        Self {
            log_start_offset: start,
            log_end_offset: start,
            recovery_point: start,
            gaps: None,
            segments_adjoin_from: plan.knows_holes.then_some(plan.limits.segments_adjoin_from),
            epochs: LeaderEpochCache::default(),
            producers: ProducerState::default(),
            files: None,
            report: RecoveryReport { log_end_offset: start, ..report },
        }
    }

    /// Returns the base offset of the last segment whose predecessor is lost, where the checkpoints are too old to show that.
    ///
    /// A kill tears no roll, so segments adjoin after the recovery point too. With segments at 0, 100 and 200 and a recovery point of 20,
    /// a hole from 100 to 199 is therefore not a gap that was copied from a compacted log.
    fn segment_after_loss(&self, plan: &Plan, config: &LogConfig) -> Option<Offset> {
        let segments =
            &self.files.as_ref().filter(|_| plan.method == Method::Resume && plan.knows_holes)?.segments;
        let is_lost = |[segment, next]: &&[Segment; 2], gaps: PendingGaps| {
            let next = next.base_offset;
            // A gap that no index can span is the exception; see `Log::base_of_new_segment`.
            let is_loss = |end: Offset| end < next && gaps.to.0 - end.0 <= i64::from(i32::MAX);
            gaps.from < next
                && next <= gaps.to
                && !plan.limits.allows_hole_before(next)
                && segment.end_before(next).is_ok_and(is_loss)
        };
        let hole = self.gaps.and_then(|gaps| segments.array_windows().rev().find(|pair| is_lost(pair, gaps)));
        let first = segments.first()?;
        // A tiered follower restarts after the remote records, and raises its recovery point before it appends.
        let may_follow_remote =
            config.tiered.is_some() && (first.size == 0 || first.base_offset <= plan.synced_below());
        let first = first.base_offset;
        let is_within_reach = |start: Offset| first.0 - start.0 <= i64::from(i32::MAX);
        let lacks_beginning = !may_follow_remote
            && !plan.limits.allows_hole_before(first)
            && plan.log_start_offset.is_some_and(is_within_reach);
        hole.map(|[_, next]| next.base_offset).or(lacks_beginning.then_some(first))
    }

    fn contradicts_checkpoints(&self, plan: &Plan) -> bool {
        let (end, synced) = (self.log_end_offset, plan.synced_below());
        let has_grown = plan.method == Method::Reopen && plan.digest().is_some() && end > synced;
        let is_loss =
            |gaps: PendingGaps| plan.requires(gaps.from) && gaps.from >= plan.limits.contiguous_from;
        end < synced || has_grown || self.gaps.is_some_and(is_loss)
    }

    /// Checks that the digest confirms the epochs and aborted transactions of all records that `plan` has not verified.
    fn check_digest(&self, plan: &Plan) -> Option<Anomaly> {
        let confirmed_end = match self.matches_digest(plan) {
            Some(false) => return Some(Anomaly::WrongDigest),
            Some(true) => plan.digest()?.end,
            None => self.log_start_offset,
        };
        (plan.needs_digest && confirmed_end < self.recovery_point).then_some(Anomaly::NoDigest)
    }

    /// Returns whether the epochs and aborted transactions match the digest, or `None` if that describes other records.
    fn matches_digest(&self, plan: &Plan) -> Option<bool> {
        // A tiered log starts earlier after a restart, if segments were about to be deleted.
        let digest =
            plan.digest().filter(|it| it.start >= self.log_start_offset && it.end <= self.log_end_offset)?;
        digest.matches(&self.files.as_ref()?.segments, &self.epochs)
    }

    /// Returns whether only a damaged index or epoch checkpoint explains the `anomaly` of the `first` plan, given this rebuilt log.
    fn blames_indexes(&self, first: &Plan, anomaly: Anomaly, config: &LogConfig) -> bool {
        let mut segments = self.files.iter().flat_map(|files| &files.segments);
        let has_all_batches =
            self.log_end_offset >= first.synced_below() && segments.all(|it| it.damage.is_empty());
        match anomaly {
            _ if !has_all_batches => false,
            Anomaly::Unreadable => true,
            Anomaly::WrongDigest if first.method == Method::Reopen => true,
            // Compaction drops index entries before the digest follows, and a rebuild can bring them back.
            Anomaly::WrongDigest => {
                !config.cleanup_policy.compact && self.matches_digest(first) != Some(false)
            }
            Anomaly::NoDigest | Anomaly::WrongOffsets | Anomaly::LostBefore(_) => false,
        }
    }
}

/// Carries out a [`Plan`].
struct Recovery<'a> {
    location: &'a Arc<LogLocation>,
    config: &'a LogConfig,
    plan: Plan,
    /// The log's tails in the flush journal, in write order.
    journaled: &'a [&'a JournaledTail],
    now: Millis,
    report: RecoveryReport,
    /// The leader epochs in the checkpoint file.
    stored_epochs: LeaderEpochCache,
    gaps: Option<PendingGaps>,
    /// Base offsets of the scanned segments, in order.
    walked: Vec<Offset>,
    /// Files that may have unsynced bytes.
    scanned: Vec<Arc<dyn File>>,
    /// The transaction indexes lack the transactions that ended at or after this offset.
    rewritten_from: Offset,
}

impl<'a> Recovery<'a> {
    fn new(
        location: &'a Arc<LogLocation>,
        config: &'a LogConfig,
        plan: Plan,
        journaled: &'a [&'a JournaledTail],
        now: Millis,
    ) -> Self {
        let (report, stored_epochs, gaps, walked, scanned) = Default::default();
        let rewritten_from = Offset(i64::MAX);
        Self {
            location,
            config,
            plan,
            journaled,
            now,
            report,
            stored_epochs,
            gaps,
            walked,
            scanned,
            rewritten_from,
        }
    }

    fn run(mut self, files: &Files, mut segments: Vec<Segment>) -> Result<Loaded, StorageError> {
        let plan = self.plan;
        self.restore_lost(&mut segments, files)?;
        self.remove_unacknowledged(&mut segments, files)?;
        if segments.is_empty() {
            return Ok(Loaded::empty(&plan, self.report));
        }
        let stored_epochs = load_epochs(self.location)?;
        self.stored_epochs = stored_epochs.clone().unwrap_or_default();
        let (end, epochs) = match plan.method {
            Method::Rebuild => self.rebuild(&mut segments)?,
            Method::Reopen | Method::Resume | Method::VerifyTail => {
                self.scan(&mut segments, files, stored_epochs)?
            }
        };
        (self.report.segments, self.report.log_end_offset) = (segments.len(), end);
        if plan.log_start_offset > Some(end) && !plan.awaits_journal {
            // The offsets of deleted records must not be reused.
            let reason = "the checkpointed log start offset is past the end of the segment";
            remove_all(self.location, &mut segments, files, reason)?;
            return Ok(Loaded::empty(&plan, self.report));
        }
        let now = self.now;
        let mut loaded = self.finish(segments, files, epochs)?;
        if plan.method == Method::Rebuild {
            loaded.mark_unknown_outcomes(&plan, now)?;
        }
        Ok(loaded)
    }
}
