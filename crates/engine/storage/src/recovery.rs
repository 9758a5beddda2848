//! Opens a log: lists its directory and decides how much of it can be trusted.
//!
//! After a clean shutdown, everything is trusted. After an unclean one, only the part below the recovery
//! point is: its batches are not verified, and index entries that point into it are kept. Every later batch
//! is verified, and the log is truncated at the first one that is incomplete, out of sequence, or from an
//! earlier leader epoch. An invalid batch below the recovery point is corruption, which is reported and left
//! untouched.
//!
//! Without a recovery point, every batch is verified and a gap is attributed to compaction, since only a
//! recovery point could prove that it held records. Without a checkpointed log start offset, the first
//! segment determines it.
//!
//! If only the process died, all its writes are present. Then only the last batch, which may be partial, is
//! verified, and the indexes are completed from their last entries. Whether the kernel still has all writes
//! is determined per file; see [`File::set_inode_marker`](crate::fs::File::set_inode_marker).
//!
//! A copy of a running node mixes files of different ages, so neither its recovery point nor its indexes are trusted: see [`Origin`].
//! A log that ends before its recovery point is recovered in the same way, and the report says what is missing (`short.rs`).
//!
//! Indexes and leader epochs that do not match the log's [`Summary`] are rebuilt from the batches.
//!
//! Data that recovery removes from the log is quarantined next to it; see `quarantine.rs`.

mod beginning;
mod check;
mod epochs;
mod files;
mod finish;
mod producers;
mod quarantine;
mod scan;
mod short;

use std::io;
use std::path::Path;
use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, Offset};

use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::fs::File;
use crate::gap_limits::GapLimits;
use crate::location::{INDEX_SUFFIX, LogLocation, TXN_INDEX_SUFFIX};
use crate::pending_gaps::PendingGaps;
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use crate::summary::{Digest, Summary, hash_aborts};
use beginning::{has_inode_marker, lost_first_segment, remove_all, remove_deleted, restore_lost};
use epochs::{epochs_of_batches, load_epochs};
use files::Files;
pub use short::MissingRecords;
use short::is_cut_short;

/// Checkpointed facts about a log that speed up opening it. A missing hint costs time, never records.
#[derive(Clone, Copy, Debug)]
pub struct OpenHint {
    /// All records below this offset were durable, and there was no offset gap after it.
    pub recovery_point: Option<Offset>,
    /// Exactly the records below this offset are deleted.
    pub log_start_offset: Option<Offset>,
    /// The log was closed by `close_clean` and has not been modified since.
    pub clean_shutdown: bool,
}

impl OpenHint {
    /// Returns whether the checkpoints describe the log. Until they do, a recovery would take a lost end of a segment for a gap that
    /// compaction left.
    pub(crate) fn is_verified(self, origin: Origin) -> bool {
        self.recovery_point.is_some() && self.log_start_offset.is_some() && origin == Origin::Own
    }
}

/// All that is known about a log before it is opened.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Opening {
    pub(crate) hint: OpenHint,
    pub(crate) trust: Trust,
    pub(crate) origin: Origin,
    pub(crate) summary: Option<Summary>,
}

impl Opening {
    pub(crate) fn own(hint: OpenHint, trust: Trust) -> Self {
        Self { hint, trust, origin: Origin::Own, summary: None }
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
    /// The first gap between two segments of a copy: either compaction left it, or a segment was not copied.
    pub hole: Option<MissingRecords>,
    /// The indexes and leader epochs were rebuilt from the batches.
    pub is_rebuilt: bool,
    /// They were damaged, and not merely newer than the log's summary.
    pub had_damaged_index: bool,
}

/// The last writer of a log's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// This broker, which checkpoints a recovery point above every gap before it acknowledges later records.
    Own,
    /// Apache Kafka, whose followers have gaps above the recovery point.
    Kafka,
    /// A backup tool. Every batch is verified and every index is rebuilt.
    Copy,
    /// Like `Copy`, but the log ends at the first gap between two segments, because the leader can supply the rest.
    RefetchableCopy,
}

impl Origin {
    pub(crate) fn is_copy(self) -> bool {
        matches!(self, Self::Copy | Self::RefetchableCopy)
    }
}

/// The part of a log that can be assumed intact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trust {
    /// All of it, because it was closed cleanly.
    Closed,
    /// All but the write that was in progress when the process died.
    Written,
    /// The part below the recovery point.
    Flushed,
}

/// The state of a log after recovery.
pub(crate) struct Loaded {
    pub(crate) log_start_offset: Offset,
    pub(crate) log_end_offset: Offset,
    pub(crate) recovery_point: Offset,
    /// Offset gaps found after the recovery point.
    pub(crate) gaps: Option<PendingGaps>,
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

/// Recovers the log in the directory of `location`. With `has_journal`, a log that ends before its checkpointed start
/// offset is kept and starts at its end, so that `Log::append_journaled` can extend it.
pub(crate) fn load(
    location: &Arc<LogLocation>,
    config: &LogConfig,
    opening: Opening,
    has_journal: bool,
    now: Millis,
) -> Result<Loaded, StorageError> {
    let Opening { hint, origin, .. } = opening;
    let missing = |loaded: &Loaded| MissingRecords::between(loaded.log_end_offset, hint.recovery_point);
    if !origin.is_copy() {
        match recover_verified(location, config, opening, has_journal, now) {
            Ok(loaded) if missing(&loaded).is_none() => return Ok(loaded),
            Err(error) if !is_cut_short(location, &error)? => return Err(error),
            // The indexes and snapshots of a short log may describe records that it lacks.
            Ok(_) | Err(_) => {}
        }
    }
    let untrusted = OpenHint { recovery_point: None, clean_shutdown: false, ..hint };
    let origin = if origin.is_copy() { origin } else { Origin::Copy };
    let opening = Opening { hint: untrusted, trust: Trust::Flushed, origin, ..opening };
    let mut loaded = recover(location, config, (opening, false), has_journal, now)?;
    loaded.report.missing = missing(&loaded);
    Ok(loaded)
}

/// Like [`recover`], but repeats it without the indexes and leader epochs if they turn out to be wrong.
fn recover_verified(
    location: &Arc<LogLocation>,
    config: &LogConfig,
    opening: Opening,
    has_journal: bool,
    now: Millis,
) -> Result<Loaded, StorageError> {
    let digest = opening.summary.and_then(|it| it.digest);
    let is_certain = match recover(location, config, (opening, false), has_journal, now) {
        Ok(loaded) if !loaded.contradicts(digest) => return Ok(loaded),
        Ok(_) => opening.trust == Trust::Closed,
        Err(StorageError::Corrupt { path, .. }) if is_index(&path) => true,
        Err(StorageError::Io { source, .. }) if source.kind() == io::ErrorKind::InvalidData => true,
        Err(error) => return Err(error),
    };
    let mut loaded =
        recover(location, config, (Opening { trust: Trust::Flushed, ..opening }, true), has_journal, now)?;
    // Compaction drops index entries before the digest follows, and a rebuild can bring them back.
    let confirms_digest = !config.cleanup_policy.compact && !loaded.contradicts(digest);
    (loaded.report.is_rebuilt, loaded.report.had_damaged_index) = (true, is_certain || confirms_digest);
    Ok(loaded)
}

fn is_index(path: &Path) -> bool {
    [INDEX_SUFFIX, TXN_INDEX_SUFFIX].iter().any(|suffix| path.to_string_lossy().ends_with(suffix))
}

fn recover(
    location: &Arc<LogLocation>,
    config: &LogConfig,
    (Opening { hint, trust, origin, summary }, rebuilds): (Opening, bool),
    has_journal: bool,
    now: Millis,
) -> Result<Loaded, StorageError> {
    let limits = summary.map_or(GapLimits::UNLIMITED, Summary::gap_limits);
    let files = Files::list(location)?;
    let mut segments = files.segments(location, now)?;
    remove_deleted(&mut segments, hint.log_start_offset.unwrap_or(Offset(0)))?;
    restore_lost(location, &mut segments, &files, (hint, summary), config.cleanup_policy.compact, now)?;
    let trust =
        if trust == Trust::Written && !has_inode_marker(&segments, hint)? { Trust::Flushed } else { trust };
    // A power loss may drop the directory entries of all segments and leave the producer snapshots.
    let lost_all = segments.is_empty() && !files.snapshots.is_empty();
    if lost_all || trust == Trust::Flushed && origin == Origin::Own && lost_first_segment(&segments, hint) {
        remove_all(location, &mut segments, &files, "the preceding records were never flushed and are lost")?;
    }
    let Some(first) = segments.first() else { return Ok(Loaded::empty(hint, RecoveryReport::default())) };
    // A copy keeps the producer snapshot and the leader epochs from before its first segment: its batches cannot restore them.
    let recovery_point =
        if origin.is_copy() { first.base_offset } else { hint.recovery_point.unwrap_or(Offset(0)) };
    let mut recovery = Recovery {
        now,
        producer_id_expiration_ms: config.producer_id_expiration_ms,
        is_tiered: config.tiered.is_some(),
        interval_bytes: config.index_interval_bytes,
        location: Arc::clone(location),
        trusted_below: if trust == Trust::Flushed { recovery_point } else { Offset(i64::MAX) },
        recovery_point,
        trust,
        origin,
        hint,
        rebuilds,
        limits: limits.at_least(hint.log_start_offset.unwrap_or_default()),
        report: RecoveryReport::default(),
        stored_epochs: LeaderEpochCache::default(),
        gaps: None,
        walked: Vec::new(),
        scanned: Vec::new(),
        rewritten_from: Offset(i64::MAX),
    };
    let mut epochs = if rebuilds { None } else { load_epochs(location)? };
    if let Some(epochs) = &mut epochs {
        recovery.stored_epochs = epochs.clone();
        epochs.truncate_from_end(recovery.trusted_below);
    }
    let log_end_offset = recovery.walk_all(&mut segments, &files, epochs.as_mut())?;
    recovery.report.segments = segments.len();
    recovery.report.log_end_offset = log_end_offset;
    if hint.log_start_offset > Some(log_end_offset) && !has_journal {
        // The offsets of deleted records must not be reused.
        remove_all(
            location,
            &mut segments,
            &files,
            "the checkpointed log start offset is past the end of the segment",
        )?;
        return Ok(Loaded::empty(hint, recovery.report));
    }
    let epochs = match epochs {
        Some(epochs) => epochs,
        None => epochs_of_batches(&segments)?,
    };
    recovery.finish(location, segments, &files, epochs)
}

impl Loaded {
    /// Returns whether the log has the records that `digest` describes, but other epochs or aborted transactions.
    fn contradicts(&self, digest: Option<Digest>) -> bool {
        // A tiered log starts earlier after a restart, if segments were about to be deleted.
        let is_comparable = |it: &Digest| it.start >= self.log_start_offset && it.end <= self.log_end_offset;
        let (Some(files), Some(digest)) = (&self.files, digest.filter(is_comparable)) else { return false };
        let from = files
            .segments
            .iter()
            .rfind(|it| it.base_offset <= digest.start)
            .map_or(digest.start, |it| it.base_offset);
        match hash_aborts(&files.segments, from..digest.end) {
            Ok(aborts) => Digest::new(digest.start..digest.end, &self.epochs, aborts) != digest,
            Err(error) => matches!(error, StorageError::Corrupt { .. }),
        }
    }

    fn empty(hint: OpenHint, report: RecoveryReport) -> Self {
        let start = hint.log_start_offset.unwrap_or(Offset(0)).max(Offset(0));
        Self {
            log_start_offset: start,
            log_end_offset: start,
            recovery_point: start,
            gaps: None,
            epochs: LeaderEpochCache::default(),
            producers: ProducerState::default(),
            files: None,
            report: RecoveryReport { log_end_offset: start, ..report },
        }
    }
}

/// A recovery in progress. Its steps are in `scan.rs`, `producers.rs` and `finish.rs`.
struct Recovery {
    location: Arc<LogLocation>,
    now: Millis,
    producer_id_expiration_ms: i64,
    is_tiered: bool,
    hint: OpenHint,
    trust: Trust,
    origin: Origin,
    /// The indexes and the leader epoch checkpoint are ignored.
    rebuilds: bool,
    limits: GapLimits,
    trusted_below: Offset,
    /// The hint's recovery point, or 0.
    recovery_point: Offset,
    interval_bytes: i32,
    report: RecoveryReport,
    /// The leader epochs in the checkpoint file.
    stored_epochs: LeaderEpochCache,
    gaps: Option<PendingGaps>,
    /// Base offsets of the scanned segments.
    walked: Vec<Offset>,
    /// Files that may have unsynced bytes.
    scanned: Vec<Arc<dyn File>>,
    /// The transaction indexes have no entries for transactions that ended at or after this offset.
    rewritten_from: Offset,
}
