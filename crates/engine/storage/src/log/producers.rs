//! A log's producers: their in-memory state, its snapshots, and their aborted transactions.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

use model::batch::BatchHeader;
use model::{EndTxnMarker, LeaderEpoch, Millis, Offset, TransactionMarker};

use super::place::{Place, SNAPSHOT_SUFFIX, parse_file_name, remove_if_exists};
use super::stored::Stored;
use super::{AppendInfo, Log, StorageError};
use crate::fs::mapped_reads::inspect;
use crate::fs::serving::elsewhere;
use crate::fs::{File, Open, read_exact_at};
use crate::producer_state::{ProducerEntry, ProducerError, ProducerState, Verdict};
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// Bytes appended between producer snapshots.
const SNAPSHOT_BYTES: u64 = 64 << 20;
/// With at most this many producers, the snapshot is written inline during an append.
const PRODUCERS_FEW: usize = 1_000;
/// How many bytes before a snapshot are scanned for batches that a producer may retry. The second distance is
/// used only if the first was not enough.
const REMEMBERED_BYTES: [u64; 2] = [128 << 10, 1 << 20];

impl Log {
    /// Returns the first offset of the earliest transaction that has no marker below the high watermark.
    pub fn first_unstable_offset(&mut self, high_watermark: Offset) -> Option<Offset> {
        let first = self.producers.first_unstable_offset(high_watermark);
        first.map(|first| first.max(self.log_start_offset))
    }

    /// Returns the producer state, which tells whether a marker may be appended and which transactions are
    /// open.
    #[must_use]
    pub fn producer_state(&self) -> &ProducerState {
        &self.producers
    }

    /// Returns the known producers in arbitrary order.
    #[must_use]
    pub fn producers(&self) -> Vec<ProducerEntry> {
        self.producers.entries().cloned().collect()
    }

    /// Removes producers whose last record timestamp has expired. Call this periodically, not on every change
    /// to the log: a producer that sends old timestamps needs its state for as long as it is active.
    pub fn remove_expired_producers(&mut self, now: Millis) {
        self.producers.remove_expired(now, self.config.producer_id_expiration_ms);
    }

    /// Checks whether a leader may append the batch. Returns `Some` if it is a duplicate.
    pub(super) fn check_producer(&self, header: &BatchHeader) -> Result<Option<AppendInfo>, ProducerError> {
        if header.attributes.is_control() {
            return Ok(None);
        }
        let verdict = self.producers.check(header);
        let is_new = !matches!(verdict, Ok(Verdict::Duplicate(_)));
        if is_new && header.attributes.is_transactional() && self.config.verifies_transactions {
            self.producers.check_verified(header)?;
        }
        match verdict? {
            Verdict::New => Ok(None),
            Verdict::Duplicate(batch) => Ok(Some(AppendInfo {
                base_offset: batch.first_offset(),
                last_offset: batch.last_offset,
                log_append_time: Some(Millis(batch.timestamp)),
                log_start_offset: self.log_start_offset,
                leader_epoch: LeaderEpoch::NONE,
                is_duplicate: true,
            })),
        }
    }

    /// Updates the producer state with an appended batch.
    pub(super) fn note_producer(&mut self, header: &BatchHeader, batch: &[u8]) -> Result<(), StorageError> {
        if !header.has_producer_id() {
            return Ok(());
        }
        let Some(aborted) = note(&mut self.producers, header, || Ok(marker(header, batch)))? else {
            return Ok(());
        };
        let Some(stored) = &mut self.stored else { return Ok(()) };
        if let Err(error) = stored.note_aborted(aborted) {
            tracing::warn!(partition = %self.partition, %error, "an aborted transaction is put into its index later");
        }
        Ok(())
    }

    /// Writes a producer snapshot at `offset`, the log end offset. It becomes durable with a later flush.
    pub(super) fn store_snapshot(&mut self, offset: Offset) -> Result<(), StorageError> {
        let file = self.write_snapshot(offset)?;
        if let (Some(stored), Some(file)) = (&mut self.stored, file) {
            stored.unsynced.file(offset, file);
            stored.unsynced.dir(offset);
        }
        Ok(())
    }

    /// Writes a snapshot, or returns `None` if one already exists at `offset`.
    fn write_snapshot(&mut self, offset: Offset) -> Result<Option<Arc<dyn File>>, StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.snapshot_offset != offset) else {
            return Ok(None);
        };
        let written = elsewhere(|| write_snapshot(&self.place, offset, &self.producers));
        // Reset the counter even on failure, so that the next attempt waits a full interval.
        stored.bytes_since_snapshot = 0;
        let file = written?;
        stored.snapshot_offset = offset;
        Ok(Some(file))
    }

    /// Like [`Self::maybe_store_snapshot`], but only if the snapshot is small. For serving threads.
    pub(super) fn maybe_store_small_snapshot(&mut self) {
        let is_due = |stored: &Stored| stored.bytes_since_snapshot > SNAPSHOT_BYTES;
        if self.stored.as_deref().is_none_or(|stored| !is_due(stored)) || self.producers.len() > PRODUCERS_FEW
        {
            return;
        }
        if let Err(error) = elsewhere(|| self.maybe_store_snapshot()) {
            tracing::warn!(partition = %self.partition, %error, "an older snapshot of the producers has to do");
        }
    }

    /// Writes a producer snapshot at intervals, so that startup need not scan the whole active segment. It is
    /// never synced: if a power loss damages it, its checksum fails and the segment's snapshot is used
    /// instead.
    ///
    /// # Errors
    /// `Io`. Recovery then uses an older snapshot.
    pub fn maybe_store_snapshot(&mut self) -> Result<(), StorageError> {
        // Recovery scans for aborted transactions only after the snapshot, so all earlier ones must be
        // indexed.
        let is_due =
            |stored: &Stored| stored.bytes_since_snapshot > SNAPSHOT_BYTES && stored.unindexed.is_empty();
        let Some(stored) = self.stored.as_deref().filter(|stored| is_due(stored)) else { return Ok(()) };
        let previous = stored.snapshot_offset;
        let is_of_segment = stored.segments.iter().any(|segment| segment.base_offset == previous);
        self.write_snapshot(self.log_end_offset)?;
        if is_of_segment {
            return Ok(());
        }
        remove_snapshots(&self.place, &[previous]).map_err(|error| StorageError::io(&self.place.dir, error))
    }

    /// Rebuilds the producer state at the log's end after a truncation.
    pub(super) fn restore_producers(&mut self) -> Result<(), StorageError> {
        let Some(stored) = &mut self.stored else { return Ok(()) };
        let end = self.log_end_offset;
        let failed = |error| StorageError::io(&self.place.dir, error);
        let names = self.place.fs.read_dir(&self.place.dir).map_err(failed)?;
        let (behind, usable): (Vec<Offset>, Vec<Offset>) =
            snapshots(&names).into_iter().partition(|offset| *offset > end);
        remove_snapshots(&self.place, &behind).map_err(failed)?;
        let (from, mut producers) = load_snapshot(&self.place, &usable).map_err(failed)?;
        stored.snapshot_offset = from;
        remember_batches(&stored.segments, from, &mut producers, Millis(i64::MIN))?;
        replay(&stored.segments, from, end, &mut producers)?;
        producers.keep_decided_of(&self.producers, end);
        self.producers = producers;
        Ok(())
    }

    pub(super) fn clear_producers(&mut self) -> Result<(), StorageError> {
        self.producers = ProducerState::default();
        let failed = |error| StorageError::io(&self.place.dir, error);
        match self.place.fs.read_dir(&self.place.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            names => {
                let names = names.map_err(failed)?;
                remove_snapshots(&self.place, &snapshots(&names)).map_err(failed)
            }
        }
    }
}

/// Returns the transaction marker in a control batch, or `None` if it holds another kind of record.
fn marker(header: &BatchHeader, batch: &[u8]) -> Option<EndTxnMarker> {
    EndTxnMarker::of_batch(header, batch).ok().flatten()
}

/// Applies a batch from the log to the producer state. `read_marker` reads the batch's only record. Returns
/// the transaction that the batch aborts, if any.
fn note(
    producers: &mut ProducerState,
    header: &BatchHeader,
    read_marker: impl FnOnce() -> Result<Option<EndTxnMarker>, StorageError>,
) -> Result<Option<AbortedTxn>, StorageError> {
    if !header.attributes.is_control() {
        producers.update(header);
        return Ok(None);
    }
    // Other control records belong to the metadata log and have no producer.
    let Some(marker) = read_marker()? else { return Ok(None) };
    let first_offset = producers.end_transaction(header, marker.coordinator_epoch);
    let last_stable_offset = producers.first_undecided_offset().unwrap_or_else(|| header.next_offset());
    Ok(first_offset.filter(|_| marker.marker == TransactionMarker::Abort).map(|first_offset| AbortedTxn {
        producer_id: header.producer_id,
        first_offset,
        last_offset: header.last_offset(),
        last_stable_offset,
    }))
}

/// Returns the offsets of all snapshots in ascending order.
pub(crate) fn snapshots(names: &[String]) -> Vec<Offset> {
    let parsed = names.iter().filter_map(|name| parse_file_name(name));
    let mut offsets: Vec<Offset> =
        parsed.filter(|(_, suffix)| *suffix == SNAPSHOT_SUFFIX).map(|(offset, _)| offset).collect();
    offsets.sort();
    offsets
}

/// Writes a producer snapshot, without syncing.
pub(crate) fn write_snapshot(
    place: &Place,
    offset: Offset,
    producers: &ProducerState,
) -> Result<Arc<dyn File>, StorageError> {
    let path = place.path(offset, SNAPSHOT_SUFFIX);
    let write = || {
        remove_if_exists(&*place.fs, &path)?;
        let file = place.fs.open(&path, Open::CreateNew)?;
        file.write_at(&[IoSlice::new(&producers.encode())], 0)?;
        Ok(file)
    };
    write().map_err(|error| StorageError::io(&path, error))
}

pub(crate) fn remove_snapshots(place: &Place, offsets: &[Offset]) -> io::Result<()> {
    offsets.iter().try_for_each(|offset| remove_if_exists(&*place.fs, &place.path(*offset, SNAPSHOT_SUFFIX)))
}

/// Loads the newest readable snapshot and its offset. Without one, returns an empty state at offset -1.
pub(crate) fn load_snapshot(place: &Place, offsets: &[Offset]) -> io::Result<(Offset, ProducerState)> {
    for offset in offsets.iter().rev() {
        let path = place.path(*offset, SNAPSHOT_SUFFIX);
        match ProducerState::decode(&read_file(place, &path)?) {
            Ok(producers) => return Ok((*offset, producers)),
            Err(error) => tracing::warn!(path = %path.display(), %error, "older snapshot taken"),
        }
    }
    Ok((Offset::NONE, ProducerState::default()))
}

fn read_file(place: &Place, path: &Path) -> io::Result<Vec<u8>> {
    let file = place.fs.open(path, Open::Read)?;
    let mut bytes = vec![0; usize::try_from(file.len()?).map_err(|_| io::ErrorKind::InvalidData)?];
    read_exact_at(&*file, &mut bytes, 0)?;
    Ok(bytes)
}

/// Restores each producer's earlier batches from the log, since a snapshot holds only the last one. Without
/// them, a producer that retries after a lost response would get an out-of-order error. Only producers that
/// wrote after `since` are considered.
pub(crate) fn remember_batches(
    segments: &[Segment],
    snapshot_offset: Offset,
    producers: &mut ProducerState,
    since: Millis,
) -> Result<(), StorageError> {
    for bytes in REMEMBERED_BYTES {
        if !producers.forgot_batches(since) {
            return Ok(());
        }
        let mut headers = Vec::new();
        let mut left = bytes;
        let before = segments.iter().rev().filter(|segment| segment.base_offset < snapshot_offset);
        for segment in before {
            let end = segment.find(snapshot_offset)?.map_or(segment.size, |found| found.position);
            let start = if end > left { segment.cut(0, end - left)?.0 } else { 0 };
            let (file, path) = (segment.file()?, segment.path());
            let mut scan = segment.scan(&*file, &path, start, end);
            let mut of_segment = Vec::new();
            while let Some((_, header)) = scan.next()? {
                of_segment.push(header);
            }
            headers.push(of_segment);
            left = left.saturating_sub(end - start);
            if left == 0 || start > 0 {
                break;
            }
        }
        headers.iter().rev().flatten().for_each(|header| producers.remember(header));
    }
    Ok(())
}

/// Applies the batches between two offsets to the producer state, and returns the transactions that they
/// abort. Records below the log start offset are included if they still exist: they may hold the marker of a
/// transaction that is open in the snapshot.
pub(crate) fn replay(
    segments: &[Segment],
    from: Offset,
    to: Offset,
    producers: &mut ProducerState,
) -> Result<Vec<AbortedTxn>, StorageError> {
    let mut aborted = Vec::new();
    let first_base = segments.first().map_or(Offset(0), |segment| segment.base_offset);
    if from < first_base {
        producers.forget_open_transactions();
    }
    let from = from.max(first_base);
    let first = segments.partition_point(|segment| segment.base_offset <= from).saturating_sub(1);
    for segment in segments.get(first..).unwrap_or_default() {
        if segment.base_offset >= to || from >= to {
            break;
        }
        let Some(start) = segment.find(from)? else { continue };
        let (file, path) = (segment.file()?, segment.path());
        let mut scan = segment.scan(&*file, &path, start.position, segment.size);
        while let Some((position, header)) = scan.next()? {
            if header.base_offset >= to {
                break;
            }
            if !header.has_producer_id() {
                continue;
            }
            let read_marker = || {
                inspect(&*file, position, header.size(), |batch| marker(&header, batch))
                    .map_err(|e| StorageError::io(&path, e))
            };
            aborted.extend(note(producers, &header, read_marker)?);
        }
    }
    Ok(aborted)
}
