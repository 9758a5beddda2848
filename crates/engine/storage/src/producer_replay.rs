//! Derives producer state from a log's batches, on append and after a truncation or restart.

use std::ops::Range;

use model::batch::BatchHeader;
use model::batch::check_crc;
use model::{Batches, EndTxnMarker, Millis, Offset, ProducerId, TransactionMarker};

use crate::error::StorageError;
use crate::fs::mapped_reads::inspect;
use crate::producer_snapshots::load_snapshot_up_to;
use crate::producer_state::ProducerState;
use crate::producer_state::expiry::Appended;
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// How many bytes before a snapshot are scanned for batches that a producer may retry. The second distance is
/// used only if the first was not enough.
const REMEMBERED_BYTES: [u64; 2] = [128 << 10, 1 << 20];

/// Above the size of a transaction marker.
const SMALL_BATCH_BYTES: usize = 1024;

/// Returns the transaction marker in a control batch, or `None` if it holds another kind of record.
pub(crate) fn marker(header: &BatchHeader, batch: &[u8]) -> Option<EndTxnMarker> {
    EndTxnMarker::of_batch(header, batch).ok().flatten()
}

/// Applies a batch from the log to the producer state. `read_marker` reads the batch's only record. Returns
/// the transaction that the batch aborts, if any.
pub(crate) fn apply_batch(
    producers: &mut ProducerState,
    header: &BatchHeader,
    appended: Appended,
    read_marker: impl FnOnce() -> Result<Option<EndTxnMarker>, StorageError>,
) -> Result<Option<AbortedTxn>, StorageError> {
    let written = producers.date(header, appended);
    if !header.attributes.is_control() {
        producers.update(header, written);
        return Ok(None);
    }
    // Other control records belong to the metadata log and have no producer.
    let Some(marker) = read_marker()? else { return Ok(None) };
    let first_offset = producers.end_transaction(header, marker, written);
    let last_stable_offset = producers.first_undecided_offset().unwrap_or_else(|| header.next_offset());
    Ok(first_offset.filter(|_| marker.marker == TransactionMarker::Abort).map(|first_offset| AbortedTxn {
        producer_id: header.producer_id,
        first_offset,
        last_offset: header.last_offset(),
        last_stable_offset,
    }))
}

impl ProducerState {
    /// Applies those of the verified `batches` that begin before `end`. They may have any age.
    pub fn replay_batches(&mut self, batches: &[u8], end: Offset, now: Millis, expiration_ms: i64) {
        let appended = Appended::Earlier { now, expiration_ms };
        let batches = Batches::new(batches).map_while(Result::ok);
        for (header, batch) in batches.take_while(|(header, _)| header.base_offset < end) {
            // Only reading the marker could fail.
            drop(apply_batch(self, &header, appended, || Ok(marker(&header, batch))));
        }
    }
}

/// Restores each producer's earlier batches from the log, since a snapshot holds only the last one. Without
/// them, a producer that retries after a lost response would get an out-of-order error. The scan is for
/// producers that may have written after `since`.
pub(crate) fn remember_batches(
    segments: &[Segment],
    snapshot_offset: Offset,
    producers: &mut ProducerState,
    since: Millis,
) -> Result<(), StorageError> {
    for bytes in REMEMBERED_BYTES {
        // A replica that has copied old batches only estimates when their producers wrote, so the short scan also goes by the log's age.
        let is_needed = producers.forgot_batches(since)
            || bytes == REMEMBERED_BYTES[0]
                && producers.forgot_batches(Millis(i64::MIN))
                && is_modified_since(segments, since)?;
        if !is_needed {
            return Ok(());
        }
        let mut headers = Vec::new();
        let mut left = bytes;
        let before = segments.iter().rev().filter(|segment| segment.base_offset < snapshot_offset);
        for segment in before {
            let end = segment.find(snapshot_offset)?.map_or(segment.size, |found| found.position);
            let start = if end > left { segment.cut(0, end - left)?.0 } else { 0 };
            let file = segment.file()?;
            let mut scan = segment.scan(&*file, start, end);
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

fn is_modified_since(segments: &[Segment], since: Millis) -> Result<bool, StorageError> {
    let Some(last) = segments.iter().rfind(|segment| segment.size > 0) else { return Ok(false) };
    Ok(last.modified()? >= since)
}

/// Closes the transactions that are open in the snapshot at `snapshot_offset`, but have no batch left before it. Compaction may have
/// removed their markers, and a replay would then keep them open for good. A later batch of one opens it again. Batches that
/// are missing from `contiguous_from` on are lost, and not removed.
pub(crate) fn forget_emptied_transactions(
    segments: &[Segment],
    snapshot_offset: Offset,
    contiguous_from: Offset,
    producers: &mut ProducerState,
) -> Result<(), StorageError> {
    let open = producers.entries().filter_map(|it| Some((it.producer_id, it.current_txn_first_offset?)));
    for (producer_id, first_offset) in open.collect::<Vec<_>>() {
        if first_offset < contiguous_from
            && !has_batch_of(segments, producer_id, first_offset..snapshot_offset)?
        {
            producers.forget_open_transaction(producer_id);
        }
    }
    Ok(())
}

fn has_batch_of(
    segments: &[Segment],
    producer_id: ProducerId,
    offsets: Range<Offset>,
) -> Result<bool, StorageError> {
    let first = segments.partition_point(|segment| segment.base_offset <= offsets.start).saturating_sub(1);
    for segment in segments.iter().skip(first).take_while(|segment| segment.base_offset < offsets.end) {
        let Some(start) = segment.find(offsets.start.max(segment.base_offset))? else { continue };
        let file = segment.file()?;
        let mut scan = segment.scan(&*file, start.position, segment.size);
        while let Some((_, header)) = scan.next()?.filter(|(_, it)| it.base_offset < offsets.end) {
            if header.producer_id == producer_id {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the first offset of the earliest transaction that is open at `offset`, or `offset` if there is none. If the
/// log's `earliest` records are in remote storage and no snapshot covers them, any of them may belong to one.
pub(crate) fn first_undecided_at(
    segments: &[Segment],
    earliest: Offset,
    offset: Offset,
    now: Millis,
) -> Result<Offset, StorageError> {
    let Some(first) = segments.first() else { return Ok(offset) };
    let (from, mut producers) = load_snapshot_up_to(first.location(), offset)?;
    if from.max(earliest) < first.base_offset {
        return Ok(earliest);
    }
    replay(segments, from, offset, &mut producers, Appended::By(now))?;
    Ok(producers.first_undecided_offset().unwrap_or(offset))
}

/// Applies the batches between two offsets to the producer state, and returns the transactions that they
/// abort. Records below the log start offset are included if they still exist: they may hold the marker of a
/// transaction that is open in the snapshot.
pub(crate) fn replay(
    segments: &[Segment],
    from: Offset,
    to: Offset,
    producers: &mut ProducerState,
    appended: Appended,
) -> Result<Vec<AbortedTxn>, StorageError> {
    replay_range(segments, from..to, false, producers, appended)
}

/// Like [`replay`], where a segment or the log ends at `to`. A batch beyond that has a damaged offset, and must not end the replay unnoticed.
pub(crate) fn replay_to_end(
    segments: &[Segment],
    from: Offset,
    to: Offset,
    producers: &mut ProducerState,
    appended: Appended,
) -> Result<Vec<AbortedTxn>, StorageError> {
    replay_range(segments, from..to, true, producers, appended)
}

fn replay_range(
    segments: &[Segment],
    Range { start: from, end: to }: Range<Offset>,
    ends_segment: bool,
    producers: &mut ProducerState,
    appended: Appended,
) -> Result<Vec<AbortedTxn>, StorageError> {
    let mut aborted = Vec::new();
    let first_base = segments.first().map_or(Offset(0), |segment| segment.base_offset);
    // A snapshot at 100 is useless if the first segment begins at 200. It lacks the deleted batches in between, so it would
    // reject a producer's next sequence number, and keep a transaction open whose marker was at 150.
    if from < first_base {
        *producers = ProducerState::default();
    }
    let from = from.max(first_base);
    let first = segments.partition_point(|segment| segment.base_offset <= from).saturating_sub(1);
    for segment in segments.iter().skip(first) {
        if segment.base_offset >= to || from >= to {
            break;
        }
        let Some(start) = segment.find(from)? else { continue };
        let file = segment.file()?;
        let mut scan = segment.scan(&*file, start.position, segment.size);
        while let Some((position, header)) = scan.next()? {
            if header.base_offset >= to && ends_segment {
                let reason = format!("offset {} lies beyond the segment's end at {to}", header.base_offset);
                return Err(segment.corrupt(position, reason));
            }
            if header.base_offset >= to {
                break;
            }
            if is_decisive(producers, &header) {
                let checked = inspect(&*file, position, header.size(), check_crc)
                    .map_err(|e| StorageError::io(&segment.path(), e))?;
                checked.map_err(|error| segment.corrupt(position, error.to_string()))?;
            }
            if !header.has_producer_id() {
                continue;
            }
            let read_marker = || {
                inspect(&*file, position, header.size(), |batch| marker(&header, batch))
                    .map_err(|e| StorageError::io(&segment.path(), e))
            };
            aborted.extend(apply_batch(producers, &header, appended, read_marker)?);
        }
    }
    Ok(aborted)
}

/// Returns whether a replay must verify the batch's checksum. A damaged header could fence a producer, leave a transaction open for
/// good, or make a new batch pass for a duplicate. But a header that continues its producer's sequence is right.
fn is_decisive(producers: &ProducerState, header: &BatchHeader) -> bool {
    let is_of_transaction = header.attributes.is_transactional() || header.attributes.is_control();
    // The scan has read most small batches anyway.
    is_of_transaction && header.size() <= SMALL_BATCH_BYTES || !producers.is_continued_by(header)
}
