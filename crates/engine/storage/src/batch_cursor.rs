//! The rule for which batch may follow which. Pure.
//!
//! A batch's checksum covers neither its base offset, nor its length, nor its leader epoch. Only its neighbours and the bounds of its
//! segment reveal that one of them is wrong, so a reader that relies on them takes its headers from a [`BatchCursor`].

use std::ops::Range;

use model::{BatchHeader, LeaderEpoch, Offset};

/// A point between two batches, which yields a header only if its batch may come next. Copy it to look ahead.
#[derive(Clone, Copy, Debug)]
pub struct BatchCursor {
    next_offset: Offset,
    end_offset: Offset,
    /// A gap that ends after this offset is damage.
    contiguous_from: Offset,
    /// The previous batch's leader epoch, if epochs are checked.
    epoch: Option<LeaderEpoch>,
}

impl BatchCursor {
    /// Creates a cursor for batches that ascend within `offsets`, with any gaps and leader epochs.
    #[must_use]
    pub fn within(offsets: Range<Offset>) -> Self {
        // `BatchHeader::next_offset` saturates, so the largest offset stands for an overflow.
        let end_offset = offsets.end.min(Offset(i64::MAX - 1));
        Self { next_offset: offsets.start, end_offset, contiguous_from: end_offset, epoch: None }
    }

    /// Like [`Self::within`], where the end is not known.
    pub(crate) fn starting_at(offset: Offset) -> Self {
        Self::within(offset..Offset(i64::MAX))
    }

    /// Also rejects a gap that ends after `contiguous_from`.
    pub(crate) fn contiguous_from(self, contiguous_from: Offset) -> Self {
        Self { contiguous_from, ..self }
    }

    /// Also rejects a leader epoch that is older than `epoch`, or than the previous batch's.
    pub(crate) fn epochs_from(self, epoch: LeaderEpoch) -> Self {
        Self { epoch: Some(epoch), ..self }
    }

    /// Returns the end offset of the previous batch.
    pub(crate) fn next_offset(&self) -> Offset {
        self.next_offset
    }

    /// Returns the header with which `bytes` begin, and moves past its batch, which must end within `bytes_left`.
    ///
    /// # Errors
    /// The reason why this is not the next batch. The cursor has not moved.
    pub fn next(&mut self, bytes: &[u8], bytes_left: u64) -> Result<BatchHeader, String> {
        self.accept(parse_within(bytes, bytes_left)?)
    }

    /// Like [`Self::next`], for the header of a batch that is known to be complete.
    pub(crate) fn accept(&mut self, header: BatchHeader) -> Result<BatchHeader, String> {
        let (first, next, epoch) = (header.base_offset, self.next_offset, header.partition_leader_epoch);
        if first < next || self.lacks_batches_before(&header) {
            return Err(format!("base offset {first}, expected {next}"));
        }
        if header.last_offset_delta < 0 {
            return Err(format!("last offset delta {}", header.last_offset_delta));
        }
        if header.next_offset() > self.end_offset {
            let (last, end) = (header.last_offset(), self.end_offset);
            return Err(format!("offsets {first} to {last}, expected them below {end}"));
        }
        if let Some(previous) = self.epoch.filter(|previous| epoch < *previous) {
            return Err(format!("leader epoch {epoch} is older than the preceding epoch {previous}"));
        }
        (self.next_offset, self.epoch) = (header.next_offset(), self.epoch.and(Some(epoch)));
        Ok(header)
    }

    /// Returns whether a gap that is not allowed lies between the cursor and this batch.
    pub(crate) fn lacks_batches_before(&self, header: &BatchHeader) -> bool {
        header.base_offset > self.next_offset.max(self.contiguous_from)
    }
}

/// Parses the header of a batch that must end within `bytes_left`. Its offsets and leader epoch are not checked.
pub(crate) fn parse_within(bytes: &[u8], bytes_left: u64) -> Result<BatchHeader, String> {
    let header = BatchHeader::parse(bytes).map_err(|error| error.to_string())?;
    if header.size() as u64 > bytes_left {
        return Err(format!("a batch of {} bytes extends past the end of the segment", header.size()));
    }
    Ok(header)
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;

    fn batch() -> bytes::Bytes {
        let mut builder = BatchBuilder::new();
        builder.push(0, None, None, &[]);
        builder.build()
    }

    fn header(base_offset: i64, last_offset_delta: i32, epoch: i32) -> BatchHeader {
        let (base_offset, partition_leader_epoch) = (Offset(base_offset), LeaderEpoch(epoch));
        BatchHeader {
            base_offset,
            last_offset_delta,
            partition_leader_epoch,
            ..BatchHeader::parse(&batch()).unwrap()
        }
    }

    #[test]
    fn only_a_batch_that_may_follow_moves_the_cursor() {
        let mut start = BatchCursor::within(Offset(0)..Offset(30))
            .contiguous_from(Offset(20))
            .epochs_from(LeaderEpoch(1));
        start.accept(header(0, 9, 2)).unwrap();
        for (name, header, end) in [
            ("adjacent", header(10, 19, 2), Some(30)),
            ("allowed gap", header(20, 0, 3), Some(21)),
            ("other gap", header(21, 0, 2), None),
            ("overlap", header(9, 5, 2), None),
            ("backwards", header(10, -1, 2), None),
            ("past the end", header(10, 20, 2), None),
            ("older epoch", header(10, 0, 1), None),
        ] {
            let mut cursor = start;
            assert_eq!(cursor.accept(header).is_ok(), end.is_some(), "{name}");
            assert_eq!(cursor.next_offset().0, end.unwrap_or(10), "{name}");
        }
    }

    #[test]
    fn a_batch_must_fit_its_file_and_the_range_of_offsets() {
        let (mut cursor, batch) = (BatchCursor::starting_at(Offset(0)), batch());
        assert!(cursor.accept(header(i64::MAX - 2, 5, 0)).is_err());
        assert!(cursor.next(&batch, batch.len() as u64 - 1).is_err());
        assert!(cursor.next(&batch, batch.len() as u64).is_ok());
    }
}
