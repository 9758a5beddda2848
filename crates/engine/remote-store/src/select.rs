//! Selects the requested batches from bytes read from the store. Pure.

use std::ops::Range;

use model::batch::{BATCH_HEADER_LEN, check_crc};
use model::{BatchError, BatchHeader, Offset};

use crate::walk::BATCH_BYTES_MAX;

/// The requested range.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequestedRange {
    pub(crate) from: Offset,
    /// Batches at or after this offset are not wanted.
    pub(crate) end: Offset,
    /// End offset of the whole segment. No batch may extend past it.
    pub(crate) segment_end: Offset,
    pub(crate) max_bytes: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Selected {
    Records {
        range: Range<usize>,
        next_offset: Offset,
    },
    /// No batch is available yet: read at least `needed` bytes from `at`.
    More {
        at: usize,
        needed: usize,
    },
    /// The segment has no matching batch.
    Nothing,
}

/// Selects whole batches, starting with the one that holds `from`: at least one, and otherwise at most
/// `max_bytes`. `bytes` must begin with a batch, and `left` is the number of bytes from there to the end of
/// the segment.
///
/// # Errors
/// A description of the defect in the bytes. Checksums are verified only for the selected batches.
pub(crate) fn select(bytes: &[u8], left: u64, wanted: &RequestedRange) -> Result<Selected, String> {
    let (mut at, mut next_offset) = (0, Offset::ZERO);
    let mut range: Option<Range<usize>> = None;
    while (at as u64) < left {
        let header = match BatchHeader::parse(bytes.get(at..).unwrap_or_default()) {
            Ok(header) => header,
            Err(BatchError::Truncated) if range.is_some() => break,
            Err(BatchError::Truncated) if left - at as u64 >= BATCH_HEADER_LEN as u64 => {
                return Ok(Selected::More { at, needed: BATCH_HEADER_LEN });
            }
            Err(error) => return Err(error.to_string()),
        };
        let size = header.size();
        if size > BATCH_BYTES_MAX || size as u64 > left - at as u64 {
            return Err(format!(
                "the batch at offset {} has an invalid size of {size} bytes",
                header.base_offset
            ));
        }
        if header.base_offset < next_offset || header.last_offset_delta < 0 {
            return Err(format!(
                "the batch at offset {} has an invalid offset range; the next offset is {next_offset}",
                header.base_offset
            ));
        }
        if header.next_offset() > wanted.segment_end {
            return Err(format!(
                "a batch ends at offset {}, past the end of the segment",
                header.last_offset()
            ));
        }
        if header.base_offset >= wanted.end {
            break;
        }
        if header.last_offset() < wanted.from {
            (at, next_offset) = (at + size, header.next_offset());
            continue;
        }
        let start = range.as_ref().map_or(at, |range| range.start);
        if range.is_some() && at + size - start > wanted.max_bytes {
            break;
        }
        let Some(batch) = bytes.get(at..at + size) else {
            if range.is_some() {
                break;
            }
            return Ok(Selected::More { at, needed: size });
        };
        check_crc(batch).map_err(|error| format!("the batch at offset {}: {error}", header.base_offset))?;
        (at, next_offset) = (at + size, header.next_offset());
        range = Some(start..at);
    }
    Ok(range.map_or(Selected::Nothing, |range| Selected::Records { range, next_offset }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::batch;

    /// Three batches of 161 bytes at most: offsets 0 to 4, 5 to 9, and 12 to 16.
    fn three() -> (Vec<u8>, usize) {
        let batches = [0, 5, 12].map(|offset| batch(offset, 5, 0, 100));
        assert!(batches.iter().all(|it| it.len() == batches[0].len()));
        (batches.concat(), batches[0].len())
    }

    fn wanted(from: i64, max_bytes: usize) -> RequestedRange {
        RequestedRange { from: Offset(from), end: Offset(17), segment_end: Offset(17), max_bytes }
    }

    #[test]
    fn a_read_begins_with_the_batch_that_holds_the_offset() {
        let (bytes, size) = three();
        let select =
            |from, batches: usize| select(&bytes, bytes.len() as u64, &wanted(from, batches * size)).unwrap();
        let records = |from: usize, to: usize, next_offset| Selected::Records {
            range: from * size..to * size,
            next_offset: Offset(next_offset),
        };
        assert_eq!(select(0, 3), records(0, 3, 17));
        assert_eq!(select(7, 1), records(1, 2, 10), "from the middle of a batch");
        assert_eq!(select(10, 9), records(2, 3, 17), "in a gap");
        assert_eq!(select(0, 0), records(0, 1, 5), "at least one");
        assert_eq!(select(17, 9), Selected::Nothing);
    }

    #[test]
    fn records_past_the_end_of_the_lineage_are_not_read() {
        let (bytes, size) = three();
        let wanted = RequestedRange { end: Offset(12), ..wanted(5, 9_999) };
        let selected = select(&bytes, bytes.len() as u64, &wanted);
        assert_eq!(selected, Ok(Selected::Records { range: size..2 * size, next_offset: Offset(10) }));
    }

    #[test]
    fn more_bytes_are_asked_for_until_there_is_one_whole_batch() {
        let (bytes, size) = three();
        let all = bytes.len() as u64;
        for len in 0..size {
            let needed = if len < BATCH_HEADER_LEN { BATCH_HEADER_LEN } else { size };
            assert_eq!(select(&bytes[..len], all, &wanted(0, 9_999)), Ok(Selected::More { at: 0, needed }));
        }
        assert_eq!(
            select(&bytes[..size], all, &wanted(7, 9_999)),
            Ok(Selected::More { at: size, needed: BATCH_HEADER_LEN })
        );
        let whole = select(&bytes[..2 * size - 1], all, &wanted(0, 9_999));
        assert_eq!(whole, Ok(Selected::Records { range: 0..size, next_offset: Offset(5) }));
    }

    #[test]
    fn corrupt_bytes_are_rejected() {
        let (bytes, size) = three();
        for at in (0..size).filter(|at| !(12..16).contains(at)) {
            let mut changed = bytes.clone();
            changed[at] ^= 0x80;
            assert!(select(&changed, bytes.len() as u64, &wanted(0, size)).is_err(), "byte {at}");
        }
        assert!(select(&bytes[..20], 20, &wanted(0, size)).is_err(), "the segment ends within a header");
    }
}
