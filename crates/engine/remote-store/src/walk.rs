//! Verifies and indexes a segment's bytes while they are uploaded: they must be whole batches of that
//! segment.
//!
//! The remote copy becomes the only one once the local replicas delete the segment, so a corrupt segment must
//! not be uploaded.

use model::Offset;
use model::batch::{BATCH_HEADER_LEN, CRC_FROM, crc};
use storage::BatchCursor;

use crate::indexes::{INTERVAL_BYTES, IndexEntry};
use crate::segment::RemoteSegment;

/// Maximum batch size. A header that claims more is corrupt.
pub(crate) const BATCH_BYTES_MAX: usize = 256 << 20;

#[derive(Debug)]
pub(crate) struct SegmentWalk {
    start_offset: Offset,
    /// Compaction may have left a segment without any batch.
    is_empty: bool,
    /// Number of bytes consumed.
    position: u64,
    batch: Batch,
    cursor: BatchCursor,
    max_timestamp: i64,
    entries: Vec<IndexEntry>,
}

/// The parser's state within the current batch.
#[derive(Debug)]
enum Batch {
    /// The header bytes consumed so far.
    Header(Vec<u8>),
    Records {
        left: usize,
        stored_crc: u32,
        crc: u32,
    },
}

impl SegmentWalk {
    pub(crate) fn new(segment: &RemoteSegment) -> Self {
        Self {
            start_offset: segment.start_offset,
            is_empty: segment.size_bytes == 0,
            position: 0,
            batch: Batch::Header(Vec::with_capacity(BATCH_HEADER_LEN)),
            cursor: BatchCursor::within(segment.start_offset..segment.end_offset()),
            max_timestamp: -1,
            entries: Vec::new(),
        }
    }

    /// Consumes the next bytes.
    ///
    /// # Errors
    /// A description of the defect in the bytes.
    pub(crate) fn take(&mut self, mut bytes: &[u8]) -> Result<(), String> {
        while !bytes.is_empty() {
            let taken = match &mut self.batch {
                Batch::Header(header) => {
                    let taken = bytes.len().min(BATCH_HEADER_LEN - header.len());
                    header.extend(bytes.get(..taken).unwrap_or_default());
                    if header.len() == BATCH_HEADER_LEN {
                        let header = std::mem::take(header);
                        self.begin_batch(&header, self.position + taken as u64 - BATCH_HEADER_LEN as u64)?;
                    }
                    taken
                }
                Batch::Records { left, crc, .. } => {
                    let taken = bytes.len().min(*left);
                    *crc = crc32c::crc32c_append(*crc, bytes.get(..taken).unwrap_or_default());
                    *left -= taken;
                    taken
                }
            };
            self.position += taken as u64;
            bytes = bytes.get(taken..).unwrap_or_default();
            self.maybe_end_batch()?;
        }
        Ok(())
    }

    fn begin_batch(&mut self, bytes: &[u8], position: u64) -> Result<(), String> {
        // `finish` notices a batch that extends past the end.
        let header =
            self.cursor.next(bytes, u64::MAX).map_err(|error| format!("at byte {position}, {error}"))?;
        if header.size() > BATCH_BYTES_MAX {
            return Err(format!("at byte {position}, a batch is too large ({} bytes)", header.size()));
        }
        if self.entries.last().is_none_or(|last| position >= u64::from(last.position) + INTERVAL_BYTES) {
            let relative_offset = u32::try_from(header.base_offset.0 - self.start_offset.0);
            let (Ok(relative_offset), Ok(position)) = (relative_offset, u32::try_from(position)) else {
                return Err(format!(
                    "at byte {position}, offset {} is too large for the index",
                    header.base_offset
                ));
            };
            let timestamp_before = self.max_timestamp;
            self.entries.push(IndexEntry { relative_offset, position, timestamp_before });
        }
        self.max_timestamp = self.max_timestamp.max(header.max_timestamp);
        let crc = crc(bytes.get(CRC_FROM..).unwrap_or_default());
        let left = header.size() - BATCH_HEADER_LEN;
        self.batch = Batch::Records { left, stored_crc: header.crc, crc };
        Ok(())
    }

    fn maybe_end_batch(&mut self) -> Result<(), String> {
        if let Batch::Records { left: 0, stored_crc, crc } = self.batch {
            if stored_crc != crc {
                let position = self.position;
                return Err(format!("the batch before byte {position} does not match its checksum"));
            }
            self.batch = Batch::Header(Vec::with_capacity(BATCH_HEADER_LEN));
        }
        Ok(())
    }

    /// Returns the index, once all bytes have been consumed.
    ///
    /// # Errors
    /// The bytes end within a batch, or there are none although the segment is not empty.
    pub(crate) fn finish(self) -> Result<Vec<IndexEntry>, String> {
        match self.batch {
            Batch::Header(header) if header.is_empty() && self.entries.is_empty() == self.is_empty => {
                Ok(self.entries)
            }
            _ => Err(format!("the segment ends in the middle of a batch, at byte {}", self.position)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{batch, segment};

    fn walk(bytes: &[u8], at_once: usize) -> Result<Vec<IndexEntry>, String> {
        let mut walk = SegmentWalk::new(&segment(1, 10, 30));
        for part in bytes.chunks(at_once) {
            walk.take(part)?;
        }
        walk.finish()
    }

    #[test]
    fn an_entry_is_made_for_every_64_kib_however_the_bytes_come() {
        let batches: Vec<_> = (10..30).map(|offset| batch(offset, 1, offset * 10, 20 << 10)).collect();
        let size = batches[0].len();
        let bytes = batches.concat();
        let entries = walk(&bytes, bytes.len()).unwrap();
        let expected = (0..5).map(|i| IndexEntry {
            relative_offset: i * 4,
            position: i * 4 * size as u32,
            timestamp_before: if i == 0 { -1 } else { (9 + i64::from(i) * 4) * 10 },
        });
        assert_eq!(entries, expected.collect::<Vec<_>>());
        for at_once in [1, 60, 61, 62, 4_097] {
            assert_eq!(walk(&bytes, at_once).unwrap(), entries);
        }
    }

    #[test]
    fn corrupt_truncated_or_foreign_batches_are_rejected() {
        let good = [batch(10, 10, 0, 100), batch(20, 10, 0, 100)].concat();
        assert!(walk(&good, 50).is_ok());
        for at in 0..good.len() {
            let mut changed = good.clone();
            changed[at] ^= 0x40;
            let is_leader_epoch = (12..16).contains(&(at % (good.len() / 2)));
            assert_eq!(walk(&changed, 4_096).is_ok(), is_leader_epoch, "byte {at}");
        }
        assert!(walk(&good[..good.len() - 1], 50).unwrap_err().contains("in the middle of a batch"));
        assert!(walk(&[], 50).is_err());
        let behind = [good, batch(30, 1, 0, 100)].concat();
        assert!(walk(&behind, 50).unwrap_err().contains("offsets 30 to 30"), "of the next segment");
    }
}
