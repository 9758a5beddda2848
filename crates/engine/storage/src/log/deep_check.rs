//! Derives a log's state afresh from its batches, and compares it with memory and the indexes. For tests, since it reads the whole log.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use model::batch::check_crc;
use model::{BatchHeader, Batches, Offset, ProducerId, TransactionMarker};

use super::{Log, StorageError};
use crate::fs::read_exact_at;
use crate::fs::read_limit::Exemption;
use crate::fs::serving::run_blocking;
use crate::producer_replay::marker;
use crate::segment::Segment;
use crate::time_index::NO_TIMESTAMP;
use crate::txn_index::AbortedTxn;

/// A stored batch, with the outcome if it is a transaction marker.
type Found = (BatchHeader, Option<TransactionMarker>);

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Sets whether every log of this process checks itself after each structural change, such as a roll, a truncation or a compaction.
pub fn set_deep_checks(is_enabled: bool) {
    IS_ENABLED.store(is_enabled, Ordering::Relaxed);
}

impl Log {
    pub(super) fn maybe_check_deeply(&self) {
        if IS_ENABLED.load(Ordering::Relaxed) {
            self.check_deeply();
        }
    }

    /// Compares the producers, aborted transactions, leader epochs and largest timestamps with the batches. Does nothing if the log
    /// is damaged or cannot be read.
    ///
    /// # Panics
    /// If they differ.
    pub fn check_deeply(&self) {
        self.producers.check_invariants();
        let read = || {
            let segments = self.stored.iter().flat_map(|stored| &stored.segments);
            let batches = segments.map(checked_batches).collect::<Option<Vec<_>>>()?.concat();
            Some((batches, self.aborted_transactions(self.log_start_offset, Offset(i64::MAX)).ok()?))
        };
        let Some((mut batches, aborted)) = run_blocking(|| Exemption::Rebuilding.run(read)) else { return };
        batches.retain(|(header, _)| header.next_offset() > self.log_start_offset);
        self.check_epochs_of(&batches);
        self.check_transactions_of(&batches, &aborted);
        self.check_producers_of(&batches);
    }

    fn check_epochs_of(&self, batches: &[Found]) {
        // A moved log takes the original's epochs, and compaction may have removed batches there that the copy has.
        let known_from = self.epochs.entries().first().map_or(Offset(0), |first| first.start_offset);
        let known_from = known_from.min(self.gap_limits().contiguous_from);
        for (header, _) in batches.iter().filter(|(header, _)| header.last_offset() >= known_from) {
            let epoch = self.epochs.epoch_for_offset(header.last_offset());
            assert_eq!(
                epoch,
                Some(header.partition_leader_epoch),
                "{}: the epoch of {header:?}",
                self.partition
            );
        }
    }

    /// The outcome of a transactional batch is that of its producer's next marker.
    fn check_transactions_of(&self, batches: &[Found], aborted: &[AbortedTxn]) {
        let open: BTreeMap<ProducerId, Offset> = self
            .producers
            .entries()
            .filter_map(|it| Some((it.producer_id, it.current_txn_first_offset?)))
            .collect();
        let mut next_markers = BTreeMap::new();
        for (header, marker) in batches.iter().rev() {
            let BatchHeader { producer_id, base_offset, .. } = *header;
            let is_open = open.get(&producer_id).is_some_and(|first| *first <= base_offset);
            if let Some(marker) = marker {
                assert!(!is_open, "{}: a transaction is open despite {header:?}", self.partition);
                next_markers.insert(producer_id, (*marker, base_offset));
            } else if header.attributes.is_transactional()
                && header.records_count > 0
                && !header.attributes.is_control()
            {
                let next = next_markers.get(&producer_id);
                let abort = next.filter(|(marker, _)| *marker == TransactionMarker::Abort).map(|it| it.1);
                let covers = |it: &&AbortedTxn| {
                    it.producer_id == producer_id && (it.first_offset..it.last_offset).contains(&base_offset)
                };
                let indexed = aborted.iter().find(covers).map(|it| it.last_offset);
                assert_eq!(
                    (indexed, is_open),
                    (abort, next.is_none()),
                    "{}: the outcome of {header:?}",
                    self.partition
                );
            }
        }
    }

    /// A producer may have expired, but its entry may not be outdated.
    fn check_producers_of(&self, batches: &[Found]) {
        let data = batches.iter().map(|(header, _)| header).filter(|it| !it.attributes.is_control());
        let last_batches: BTreeMap<_, _> = data.map(|header| (header.producer_id, header)).collect();
        for entry in self.producers.entries() {
            let Some(known) = entry.batches.back() else { continue };
            let last = last_batches.get(&entry.producer_id);
            let is_current = last.is_none_or(|last| match last.last_offset() == known.last_offset {
                true => {
                    (last.producer_epoch, last.last_sequence()) == (entry.producer_epoch, known.last_sequence)
                }
                false => {
                    last.last_offset() < known.last_offset
                        && known.last_offset < self.gap_limits().contiguous_from
                }
            });
            assert!(
                is_current && known.last_offset < self.log_end_offset,
                "{}: {entry:?} after {last:?}",
                self.partition
            );
        }
    }
}

/// Reads a segment, and checks its largest timestamp if that counts as verified. Returns `None` if it is not intact.
fn checked_batches(segment: &Segment) -> Option<Vec<Found>> {
    let read = || {
        let mut bytes = vec![0; usize::try_from(segment.size).unwrap_or_default()];
        read_exact_at(&*segment.file()?, &mut bytes, 0)
            .map_err(|error| StorageError::io(&segment.path(), error))?;
        Ok::<_, StorageError>((bytes, segment.max_timestamp()?.timestamp))
    };
    let (bytes, known_max) = read().ok().filter(|_| segment.damage.is_empty())?;
    let mut batches = Batches::new(&bytes);
    let intact = batches.by_ref().map(|batch| {
        let (header, batch) = batch.ok().filter(|(_, batch)| check_crc(batch).is_ok())?;
        let marker = header.attributes.is_control().then(|| marker(&header, batch)).flatten();
        Some((header, marker.map(|it| it.marker)))
    });
    let found: Vec<Found> = intact.collect::<Option<_>>().filter(|_| batches.rest().is_empty())?;
    let max = found.iter().map(|(header, _)| header.max_timestamp).fold(NO_TIMESTAMP, i64::max);
    let is_right = !segment.is_max_timestamp_verified() || known_max == max;
    assert!(is_right, "the largest timestamp of {} is {max}, not {known_max}", segment.path().display());
    Some(found)
}
