//! Rebuilds the producer and transaction state when a log is opened.

use model::{Millis, Offset};

use super::files::Files;
use super::{Recovery, Trust};
use crate::error::StorageError;
use crate::fs::Open;
use crate::location::{LogLocation, SNAPSHOT_SUFFIX};
use crate::producer_replay::{remember_batches, replay};
use crate::producer_snapshots::{load_snapshot, remove_snapshots, write_snapshot};
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// A producer that has been idle for this long is assumed not to retry its batches.
const RESENT_WITHIN_MS: i64 = 60 * 60 * 1000;

impl Recovery {
    /// Loads the last trusted snapshot and replays the batches after it. Also fills the transaction indexes
    /// and rewrites the snapshot of each segment on the way: once compaction has removed markers, a replay
    /// from an older snapshot would find their transactions open.
    pub(super) fn load_producers(
        &mut self,
        location: &LogLocation,
        segments: &[Segment],
        files: &Files,
    ) -> Result<(Offset, ProducerState), StorageError> {
        let failed = |error| StorageError::io(&location.dir, error);
        let end = self.report.log_end_offset;
        let trusted = self.trusted_below.min(self.rewritten_from).min(end);
        let (usable, stale): (Vec<Offset>, Vec<Offset>) =
            files.snapshots.iter().partition(|offset| **offset <= trusted);
        remove_snapshots(location, &stale).map_err(failed)?;
        let (mut from, mut producers) = load_snapshot(location, &usable).map_err(failed)?;
        producers.remove_expired(self.now, self.producer_id_expiration_ms);
        let since = Millis(self.now.0.saturating_sub(RESENT_WITHIN_MS));
        remember_batches(segments, from, &mut producers, since)?;
        let mut snapshot_offset = from;
        for base_offset in segments.iter().skip(1).map(|segment| segment.base_offset) {
            if base_offset <= from {
                // The process may have died before it synced the snapshot of a roll.
                if self.trust == Trust::Written
                    && base_offset >= self.recovery_point
                    && usable.binary_search(&base_offset).is_ok()
                {
                    let path = location.path(base_offset, SNAPSHOT_SUFFIX);
                    self.scanned.push(location.fs.open(&path, Open::Read).map_err(failed)?);
                }
                continue;
            }
            self.index_aborted(
                location,
                segments,
                &replay(segments, from, base_offset, &mut producers, self.now)?,
            )?;
            from = base_offset;
            match write_snapshot(location, base_offset, &producers) {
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
        self.index_aborted(location, segments, &replay(segments, from, end, &mut producers, self.now)?)?;
        Ok((snapshot_offset, producers))
    }

    /// Adds the missing entries of `aborted` to the transaction indexes. Call this before writing a later
    /// snapshot, since recovery scans for aborted transactions only after the snapshot.
    fn index_aborted(
        &mut self,
        location: &LogLocation,
        segments: &[Segment],
        aborted: &[AbortedTxn],
    ) -> Result<(), StorageError> {
        let failed = |error| StorageError::io(&location.dir, error);
        // The process may have died between writing a marker and its index entry.
        let from_here = if self.trust == Trust::Written { Offset(0) } else { self.rewritten_from };
        let mut pushed = Vec::new();
        for entry in aborted.iter().filter(|entry| entry.last_offset >= from_here) {
            let holder = segments.iter().rev().find(|segment| segment.base_offset <= entry.last_offset);
            let Some(segment) = holder else { continue };
            // Compare by marker offset: a replay may know the first offset less exactly than the existing
            // entry.
            let known = segment.txn_index.load().map_err(failed)?.last().map(|last| last.last_offset);
            if known < Some(entry.last_offset) {
                pushed.push(segment.txn_index.push(*entry).map_err(failed)?);
            }
        }
        if self.rewritten_from < self.recovery_point && !pushed.is_empty() {
            // Sync now, before the offset and time indexes are written. Once those exist, the next recovery
            // trusts the transaction index below the recovery point.
            pushed.iter().try_for_each(|file| file.sync_data()).map_err(failed)?;
            location.fs.sync_dir(&location.dir).map_err(failed)?;
        }
        self.scanned.append(&mut pushed);
        Ok(())
    }
}
