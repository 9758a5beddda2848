//! Hides the traces of compaction from consumers.
//!
//! A log keeps a batch without records where its header matters: at the end of a segment, at the start of a leader epoch, and as a
//! producer's last batch. Replicas need those. But many clients advance only by records, and stall or crash on them. So a consumer
//! gets only batches that have records, and a [`Filler`] if no record is left between its offset and the end.
//!
//! ```text
//! stored    [0-4 empty] [5-9: 5, 7] [10-12 empty] [13: 13] [14-19 empty]      the log ends at 20
//! from 0                [5-9: 5, 7]               [13: 13]
//! from 14                                                  [19: marker]
//! ```

mod filler;
#[cfg(test)]
mod tests;

use std::io;
use std::ops::{ControlFlow, Range};

use model::batch::check_crc;
use model::{BATCH_HEADER_LEN, BatchHeader, LeaderEpoch, Offset};
use storage::LogSlice;
use storage::stored_records::with_records;

use super::{PartitionError, PartitionRead, ReadRequest};
pub use filler::Filler;

/// After skipping this many batches, a read returns a filler, and leaves the rest to the next one.
const SKIPPED_BATCHES_MAX: usize = 10_000;

/// Adapts reads for one consumer.
#[derive(Clone, Copy, Debug)]
pub struct ConsumerView {
    pub filler: Filler,
}

impl ConsumerView {
    /// Calls `locate` until its result has a record for the consumer, or the end is reached.
    ///
    /// # Errors
    /// The error of `locate`, or the skipped batches are damaged or cannot be read.
    #[inline]
    pub fn locate(
        self,
        mut request: ReadRequest,
        locate: impl Fn(ReadRequest) -> Result<PartitionRead, PartitionError>,
    ) -> Result<PartitionRead, PartitionError> {
        let (from, mut skipped) = (request.offset, 0);
        let mut read = locate(request)?;
        while read.may_have_sparse_batches()
            && let Some((count, last)) = read.scan(|slice| without_records(slice, request.offset))?
        {
            // A damaged header could make the consumer skip records.
            read.old_read.iter_mut().for_each(|old| old.is_critical = true);
            read.verify()?;
            skipped += count;
            // The first call has checked the consumer's own offset for divergence.
            (request.offset, request.last_fetched_epoch) = (last.next_offset(), LeaderEpoch::NONE);
            read = locate(request)?;
            if !read.has_more || skipped >= SKIPPED_BATCHES_MAX {
                return Ok(self.fill(&read, from, &last));
            }
        }
        Ok(read)
    }

    /// Returns a result that leads from `from` to the end of `last`, where `next` was located.
    #[cold]
    fn fill(self, next: &PartitionRead, from: Offset, last: &BatchHeader) -> PartitionRead {
        PartitionRead {
            slice: Some(LogSlice::of_bytes(self.filler.batch(from, last))),
            offset_count: 0,
            // A client that ignores the empty batch fetches it again, so it must wait as it would for records.
            available_bytes: if self.filler == Filler::EmptyBatch && !next.has_more { 0 } else { usize::MAX },
            has_more: true,
            is_remote: false,
            aborted_transactions: Vec::new(),
            has_sparse_batches: false,
            old_read: None,
            ..*next
        }
    }

    /// Returns what to send in place of the slice of a verified read, or `None` if the slice needs no change. Records after the
    /// first `runs_max` runs of adjacent batches are left for the next read.
    ///
    /// # Errors
    /// A batch is damaged, or the disk fails.
    #[inline]
    pub fn parts(
        self,
        read: &PartitionRead,
        runs_max: usize,
    ) -> Result<Option<Vec<LogSlice>>, PartitionError> {
        if read.has_sparse_batches { read.scan(|slice| self.split(read, slice, runs_max)) } else { Ok(None) }
    }

    fn split(
        self,
        read: &PartitionRead,
        slice: &LogSlice,
        runs_max: usize,
    ) -> io::Result<Option<Vec<LogSlice>>> {
        let (mut runs, mut last) = (Vec::<Range<usize>>::new(), None);
        // The first run may have only records before the fetch offset.
        let runs_max = runs_max.max(2);
        slice.visit_headers(|position, header| {
            let (end, is_full) = (position + header.size(), runs.len() == runs_max);
            match runs.last_mut() {
                _ if is_empty(header) => return ControlFlow::Continue(()),
                Some(run) if run.end == position => run.end = end,
                _ if is_full => return ControlFlow::Break(()),
                _ => runs.push(position..end),
            }
            last = Some(*header);
            ControlFlow::Continue(())
        })?;
        let (Some(last), Some(last_run)) = (last, runs.last_mut()) else { return Ok(None) };
        let is_at_end = [read.last_stable_offset, read.high_watermark].contains(&last.next_offset());
        let mut ending = None;
        if self.filler == Filler::Marker && is_at_end && last.is_sparse() {
            let start = last_run.end - last.size();
            ending = end_with_marker(&last, &slice.part(start..last_run.end))?;
            last_run.end = if ending.is_some() { start } else { last_run.end };
        }
        let runs = runs.into_iter().filter(|run| !run.is_empty()).map(|run| slice.part(run));
        Ok(Some(runs.chain(ending.into_iter().flatten()).collect()))
    }
}

impl PartitionRead {
    fn may_have_sparse_batches(&self) -> bool {
        self.has_sparse_batches || self.old_read.as_ref().is_some_and(|old| old.is_unverified)
    }
}

/// If `slice` has no record at or after `from`, returns the number of its batches and the last one's header.
fn without_records(slice: &LogSlice, from: Offset) -> io::Result<Option<(usize, BatchHeader)>> {
    let (mut found, mut count, mut partly_read) = (None, 0, None);
    slice.visit_headers(|position, header| {
        count += 1;
        found = Some((count, *header));
        if is_empty(header) {
            ControlFlow::Continue(())
        } else if position == 0 && header.base_offset < from && header.is_sparse() {
            partly_read = Some(*header);
            ControlFlow::Continue(())
        } else {
            found = None;
            ControlFlow::Break(())
        }
    })?;
    let (Some(_), Some(first)) = (found, partly_read) else { return Ok(found) };
    let Some((_, last_delta)) = load(&first, slice)? else { return Ok(None) };
    Ok(found.filter(|_| i64::from(last_delta) < from.0 - first.base_offset.0))
}

/// If `batch` has lost its last record, returns its header shortened to the remaining ones, those records, and a marker.
///
/// For example, `[5-9: 5, 7]` becomes `[5-7: 5, 7] [9: marker]`. With the original, librdkafka would report position 8 but fetch from 10,
/// and so never get a filler.
fn end_with_marker(header: &BatchHeader, batch: &LogSlice) -> io::Result<Option<[LogSlice; 3]>> {
    let shorter = load(header, batch)?.filter(|(_, last_delta)| *last_delta < header.last_offset_delta);
    let Some((mut bytes, last_offset_delta)) = shorter else { return Ok(None) };
    let mut shortened = BatchHeader { last_offset_delta, ..*header };
    shortened.write_with_crc(&mut bytes);
    Ok(Some([
        LogSlice::of_bytes(shortened.encode().to_vec().into()),
        batch.part(BATCH_HEADER_LEN..batch.len()),
        LogSlice::of_bytes(Filler::Marker.batch(shortened.next_offset(), header)),
    ]))
}

/// Returns the first batch of `slice` and the offset delta of its last record, or `None` if it was stored with invalid records.
fn load(header: &BatchHeader, slice: &LogSlice) -> io::Result<Option<(Vec<u8>, i32)>> {
    let mut batch = Vec::new();
    slice.part(0..header.size()).read_to(&mut batch)?;
    check_crc(&batch).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error.to_string()))?;
    let last_delta = with_records(header, &batch, |mut records| {
        records.try_fold(0, |_, record| record.map(|it| it.offset_delta)).map_err(|error| error.to_string())
    });
    Ok(last_delta.ok().map(|last_delta| (batch, last_delta)))
}

/// Checks the size too, so that a damaged count does not hide records.
fn is_empty(header: &BatchHeader) -> bool {
    header.records_count == 0 && header.size() == BATCH_HEADER_LEN
}
