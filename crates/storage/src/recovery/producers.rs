//! What a log that is opened knows of its producers and their transactions.

use model::{Millis, Offset};

use super::files::Files;
use super::{Recovery, Trust};
use crate::log::StorageError;
use crate::log::place::Place;
use crate::log::producers::{load_snapshot, remember_batches, remove_snapshots, replay, write_snapshot};
use crate::producer_state::ProducerState;
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// A producer that wrote nothing for so long does not send again what it wrote.
const RESENT_WITHIN_MS: i64 = 60 * 60 * 1000;

impl Recovery {
    /// From the last snapshot that can be trusted and the batches behind it. Fills the transaction indexes too, and gives each segment on
    /// the way its snapshot again: once compaction has taken markers, a replay from an older one would find their transactions open.
    pub(super) fn load_producers(
        &mut self,
        place: &Place,
        segments: &[Segment],
        files: &Files,
    ) -> Result<(Offset, ProducerState), StorageError> {
        let failed = |error| StorageError::io(&place.dir, error);
        let end = self.report.log_end_offset;
        let trusted = self.trusted_below.min(self.rewritten_from).min(end);
        let (usable, stale): (Vec<Offset>, Vec<Offset>) =
            files.snapshots.iter().partition(|offset| **offset <= trusted);
        remove_snapshots(place, &stale).map_err(failed)?;
        let (mut from, mut producers) = load_snapshot(place, &usable).map_err(failed)?;
        // Those that wrote later live until the next look, as Kafka has it.
        producers.remove_expired(self.now, self.producer_id_expiration_ms);
        let since = Millis(self.now.0.saturating_sub(RESENT_WITHIN_MS));
        remember_batches(segments, from, &mut producers, since)?;
        let mut snapshot_offset = from;
        for base_offset in segments.iter().skip(1).map(|segment| segment.base_offset) {
            if base_offset <= from {
                continue;
            }
            self.index_aborted(place, segments, &replay(segments, from, base_offset, &mut producers)?)?;
            from = base_offset;
            match write_snapshot(place, base_offset, &producers) {
                Ok(file) => {
                    snapshot_offset = base_offset;
                    self.scanned.push(file);
                }
                // A full disk is no reason not to serve the log.
                Err(error) if error.fault().passes() => tracing::warn!(%error, "an older snapshot has to do"),
                Err(error) => return Err(error),
            }
        }
        self.index_aborted(place, segments, &replay(segments, from, end, &mut producers)?)?;
        Ok((snapshot_offset, producers))
    }

    /// Adds to the transaction indexes what they lack of `aborted`. Before a snapshot behind these is written: recovery looks for
    /// them behind the snapshot alone.
    fn index_aborted(
        &mut self,
        place: &Place,
        segments: &[Segment],
        aborted: &[AbortedTxn],
    ) -> Result<(), StorageError> {
        let failed = |error| StorageError::io(&place.dir, error);
        // A process can die between a marker and its entry.
        let from_here = if self.trust == Trust::Written { Offset(0) } else { self.rewritten_from };
        let mut pushed = Vec::new();
        for entry in aborted.iter().filter(|entry| entry.last_offset >= from_here) {
            let holder = segments.iter().rev().find(|segment| segment.base_offset <= entry.last_offset);
            let Some(segment) = holder else { continue };
            // By its marker: where its records begin a replay may know less exactly than the entry.
            let known = segment.txn_index.load().map_err(failed)?.last().map(|last| last.last_offset);
            if known < Some(entry.last_offset) {
                pushed.push(segment.txn_index.push(*entry).map_err(failed)?);
            }
        }
        if self.rewritten_from < self.recovery_point && !pushed.is_empty() {
            // The next recovery believes what it says of transactions below the recovery point, if there are offset and
            // time index: these are written later.
            pushed.iter().try_for_each(|file| file.sync_data()).map_err(failed)?;
            place.fs.sync_dir(&place.dir).map_err(failed)?;
        }
        self.scanned.append(&mut pushed);
        Ok(())
    }
}
