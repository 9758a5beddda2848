//! Rebuilds the producer and transaction state when a log is opened.

use std::sync::Arc;

use model::{Millis, Offset};

use super::files::Files;
use super::{Method, Recovery};
use crate::error::StorageError;
use crate::fs::{File, Open};
use crate::location::SNAPSHOT_SUFFIX;
use crate::producer_replay::{forget_emptied_transactions, remember_batches, replay, replay_to_end};
use crate::producer_snapshots::{load_snapshot, load_snapshot_up_to, remove_snapshots, write_snapshot};
use crate::producer_state::ProducerState;
use crate::producer_state::expiry::{Appended, RESENT_WITHIN_MS};
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

impl Recovery<'_> {
    /// Loads the last trusted snapshot and replays the batches after it. Also fills the transaction indexes
    /// and rewrites the snapshot of each segment on the way: once compaction has removed markers, a replay
    /// from an older snapshot would find their transactions open.
    pub(super) fn load_producers(
        &mut self,
        segments: &[Segment],
        files: &Files,
    ) -> Result<(Offset, ProducerState), StorageError> {
        let failed = |error| StorageError::io(&self.location.dir, error);
        let end = self.report.log_end_offset;
        let trusted = self.snapshots_trusted_up_to(segments).min(end);
        let (usable, stale): (Vec<Offset>, Vec<Offset>) =
            files.snapshots.iter().partition(|offset| **offset <= trusted);
        remove_snapshots(self.location, &stale).map_err(failed)?;
        let (mut from, mut producers) = load_snapshot(self.location, &usable).map_err(failed)?;
        self.check_replay_from(from, segments)?;
        self.rebuild_indexes_before(from, segments, &usable)?;
        producers.remove_expired(self.now, self.config.producer_id_expiration_ms);
        let loaded_at = from;
        let replays_sealed = segments.last().is_some_and(|active| active.base_offset > from);
        if replays_sealed && self.has_all_batches(segments)? {
            forget_emptied_transactions(segments, from, self.plan.limits.contiguous_from, &mut producers)?;
        }
        let mut snapshot_offset = from;
        let first_unseen =
            segments.iter().flat_map(|it| &it.damage).find(|it| it.to > from).map(|it| it.from);
        for [previous, segment] in segments.array_windows() {
            let base_offset = segment.base_offset;
            if base_offset <= from {
                // The process may have died before it synced the snapshot of a roll.
                if self.plan.method == Method::Resume
                    && base_offset >= self.plan.synced_below()
                    && usable.binary_search(&base_offset).is_ok()
                {
                    let path = self.location.path(base_offset, SNAPSHOT_SUFFIX);
                    self.scanned.push(self.location.fs.open(&path, Open::Read).map_err(failed)?);
                }
                continue;
            }
            self.check_adjoins(previous, base_offset)?;
            let appended = self.appended_before(base_offset);
            self.index_aborted(
                segments,
                &replay_to_end(segments, from, base_offset, &mut producers, appended)?,
            )?;
            from = base_offset;
            // The state lacks the damaged batches, and a snapshot would hide that from the repair.
            if first_unseen.is_some_and(|offset| offset < base_offset) {
                continue;
            }
            match write_snapshot(self.location, base_offset, &producers) {
                Ok(file) => {
                    snapshot_offset = base_offset;
                    self.scanned.push(file);
                }
                // A full disk must not prevent the log from being served.
                Err(error) if error.fault().is_transient() => {
                    tracing::warn!(%error, "failed to write a producer snapshot; recovery will use an older one");
                }
                Err(error) => return Err(error),
            }
        }
        self.index_aborted(
            segments,
            &replay_to_end(segments, from, end, &mut producers, Appended::By(self.now))?,
        )?;
        // Only the replay shows which producers have written recently.
        let since = Millis(self.now.0.saturating_sub(RESENT_WITHIN_MS));
        remember_batches(segments, loaded_at, &mut producers, since)?;
        Ok((snapshot_offset, producers))
    }

    /// Returns whether no batch is in remote storage or known to be lost. Only a rebuild marks an emptied segment as damaged.
    fn has_all_batches(&self, segments: &[Segment]) -> Result<bool, StorageError> {
        for [segment, next] in segments.array_windows() {
            if segment.is_emptied(next.base_offset, self.plan.limits)? {
                return Ok(false);
            }
        }
        Ok(self.config.tiered.is_none() && segments.iter().all(|it| it.damage.is_empty()))
    }

    /// Returns `LostBeginning` if a replay from the snapshot at `from` could miss a transaction that began in remote storage. Its
    /// records would then count as committed.
    fn check_replay_from(&self, from: Offset, segments: &[Segment]) -> Result<(), StorageError> {
        // Without a checkpoint, a tiered log is taken to start at 0.
        let start = self.plan.log_start_offset.unwrap_or_default();
        let follows_remote =
            |first: &&Segment| self.config.tiered.is_some() && start.max(from) < first.base_offset;
        // The repair of a lost segment derives its outcomes.
        let is_present = |first: &&Segment| !first.damage.iter().any(|it| it.is_missing);
        let Some(first) = segments.first().filter(follows_remote).filter(is_present) else { return Ok(()) };
        // A leader uploads only decided transactions, so it has the marker of any that continues in the local log.
        if self.plan.is_leader {
            let mut producers = ProducerState::default();
            replay(segments, from, self.report.log_end_offset, &mut producers, Appended::By(self.now))?;
            if producers.entries().all(|it| it.coordinator_epoch < 0) {
                return Ok(());
            }
        }
        Err(StorageError::lost_beginning(self.location, first.base_offset))
    }

    /// Returns when the batches of the sealed segment that ends at `end` were appended. A synced segment is replayed only if its snapshot
    /// is lost or not trusted, and can have any age.
    fn appended_before(&self, end: Offset) -> Appended {
        if end < self.plan.synced_below() || self.plan.has_mixed_ages {
            Appended::Earlier { now: self.now, expiration_ms: self.config.producer_id_expiration_ms }
        } else {
            Appended::By(self.now)
        }
    }

    /// Returns `Corrupt` if a replay from `segment` to the one at `next` would miss batches that are not marked as damaged.
    fn check_adjoins(&self, segment: &Segment, next: Offset) -> Result<(), StorageError> {
        if self.plan.method == Method::Rebuild || self.plan.limits.allows_hole_before(next) {
            return Ok(());
        }
        let end = segment.end_before(next)?;
        if end < next && self.plan.requires(end) { Err(segment.missing_batches(end)) } else { Ok(()) }
    }

    /// Returns the highest offset at which a producer snapshot may be loaded.
    ///
    /// The snapshots of a restored backup may not match its segments. With segments at 100 and 200, recovery therefore
    /// ignores the snapshot at 200, and replays the batches from 100. If any batches are damaged, a replay would miss
    /// them, so every snapshot is allowed.
    fn snapshots_trusted_up_to(&self, segments: &[Segment]) -> Offset {
        match segments.first() {
            Some(first) if self.plan.has_mixed_ages && segments.iter().all(|it| it.damage.is_empty()) => {
                first.base_offset
            }
            _ if self.plan.has_mixed_ages => Offset(i64::MAX),
            // The snapshot at a tiered log's first segment was synced before the earlier segments were deleted.
            Some(first) if self.config.tiered.is_some() => self.plan.trusted_below.max(first.base_offset),
            _ => self.plan.trusted_below,
        }
    }

    /// Compares the index entries after the recovery point with the batches, and rewrites them if they differ. No digest covers them, and
    /// the process may have died between writing a marker and its entry, or in a recovery that had reset the index.
    pub(super) fn verify_recent_aborts(
        &mut self,
        segments: &[Segment],
        has_recent_marker: bool,
    ) -> Result<(), StorageError> {
        // The checkpointed recovery point can lie in a deleted segment, whose snapshot is gone too.
        let first = segments.first().map_or(Offset(0), |first| first.base_offset);
        let start = self.plan.synced_below().max(first);
        if start >= self.report.log_end_offset {
            return Ok(());
        }
        let recent = &segments[segments.partition_point(|it| it.base_offset <= start).saturating_sub(1)..];
        let mut indexed = Vec::new();
        for segment in recent {
            segment.txn_index.find(start, Offset(i64::MAX), &mut indexed)?;
        }
        // A log without transactions is spared the replay.
        if indexed.is_empty() && !has_recent_marker {
            return Ok(());
        }
        let (from, mut producers) = load_snapshot_up_to(self.location, start)?;
        self.check_replay_from(from, segments)?;
        let mut aborted =
            replay(segments, from, self.report.log_end_offset, &mut producers, Appended::By(self.now))?;
        aborted.retain(|it| it.last_offset >= start);
        if aborted != indexed {
            recent.iter().try_for_each(|segment| segment.txn_index.truncate_to(start))?;
            self.index_aborted(segments, &aborted)?;
        }
        Ok(())
    }

    /// Refills the transaction indexes that the scan has reset before the snapshot at `end`. Each replay stops at the next snapshot, which
    /// knows of the markers that compaction has removed.
    fn rebuild_indexes_before(
        &mut self,
        end: Offset,
        segments: &[Segment],
        snapshots: &[Offset],
    ) -> Result<(), StorageError> {
        for (index, to) in snapshots.iter().enumerate().filter(|(_, to)| **to <= end) {
            if *to > self.rewritten_from && segments.first().is_some_and(|first| first.base_offset < *to) {
                let (from, mut producers) = load_snapshot(self.location, &snapshots[..index])
                    .map_err(|error| StorageError::io(&self.location.dir, error))?;
                self.check_replay_from(from, segments)?;
                self.index_aborted(
                    segments,
                    &replay(segments, from, *to, &mut producers, Appended::By(self.now))?,
                )?;
            }
        }
        Ok(())
    }

    /// Adds the missing entries of `aborted` to the transaction indexes. Call this before writing a later
    /// snapshot, since recovery scans for aborted transactions only after the snapshot.
    fn index_aborted(&mut self, segments: &[Segment], aborted: &[AbortedTxn]) -> Result<(), StorageError> {
        let failed = |error| StorageError::io(&self.location.dir, error);
        // The process may have died between writing a marker and its index entry.
        let from_here = if self.plan.method == Method::Resume { Offset(0) } else { self.rewritten_from };
        let mut pushed: Vec<Arc<dyn File>> = Vec::new();
        for entry in aborted.iter().filter(|entry| entry.last_offset >= from_here) {
            let holder = segments.iter().rev().find(|segment| segment.base_offset <= entry.last_offset);
            let Some(segment) = holder else { continue };
            // Compare by marker offset: a replay may know the first offset less exactly than the existing
            // entry.
            if segment.txn_index.last_offset()? < Some(entry.last_offset) {
                let file = segment.txn_index.push(*entry)?;
                if pushed.last().is_none_or(|last| !Arc::ptr_eq(last, &file)) {
                    pushed.push(file);
                }
            }
        }
        if self.rewritten_from < self.plan.synced_below() && !pushed.is_empty() {
            // Sync now, before the offset and time indexes are written. Once those exist, the next recovery
            // trusts the transaction index below the recovery point.
            pushed.iter().try_for_each(|file| file.sync_data()).map_err(failed)?;
            self.location.fs.sync_dir(&self.location.dir).map_err(failed)?;
        }
        self.scanned.append(&mut pushed);
        Ok(())
    }
}
