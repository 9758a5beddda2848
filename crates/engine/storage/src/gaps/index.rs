//! A second copy of the base offsets of the batches that are next to a compaction gap: `<base offset>.gapindex`.
//!
//! A batch's checksum does not cover its base offset, and usually a wrong one shows as an overlap with a neighbour. But if compaction
//! has left the batches 0-2, 8-10 and 20-22, a flipped bit can turn the second into 12-14 without any overlap.
//!
//! The file is optional. Programs that do not know it can replace its segment, so an entry counts only if it was provably written for
//! this batch and this segment. A missing, damaged or outdated file therefore never makes an intact batch unreadable.

use std::io;
use std::sync::Arc;

use model::{BatchHeader, Offset};

use crate::index_file::{Entry, IndexFile};
use crate::location::{GAP_INDEX_SUFFIX, LogLocation};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct GapEntry {
    position: u32,
    /// The low 32 bits of the base offset. A change of the others would move the batch out of its segment.
    offset: u32,
    /// Covers both fields and the batch's own checksum.
    checksum: u32,
}

impl GapEntry {
    fn new(position: u32, offset: u32, batch_crc: u32) -> Self {
        let checksum = crc32c::crc32c([position, offset, batch_crc].map(u32::to_be_bytes).as_flattened());
        Self { position, offset, checksum }
    }

    /// Returns the last entry of the file, which identifies the segment by its size and end offset.
    fn trailer(bytes: u64, end: Offset) -> Self {
        Self::new(bytes as u32, low_bits(end), 0)
    }
}

fn low_bits(offset: Offset) -> u32 {
    offset.0.cast_unsigned() as u32
}

impl Entry for GapEntry {
    const BYTES: usize = 12;
    const SUFFIX: &'static str = GAP_INDEX_SUFFIX;

    fn encode(self, into: &mut Vec<u8>) {
        into.extend([self.position, self.offset, self.checksum].map(u32::to_be_bytes).as_flattened());
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let words: [[u8; 4]; 3] = bytes.as_chunks().0.try_into().ok()?;
        let [position, offset, checksum] = words.map(u32::from_be_bytes);
        Some(Self { position, offset, checksum })
    }
}

/// The gap index of one segment. Its file is not accessed until first use.
#[derive(Debug)]
pub(crate) struct GapIndex(IndexFile<GapEntry>);

impl GapIndex {
    pub(crate) fn existing(location: &Arc<LogLocation>, base_offset: Offset) -> Arc<Self> {
        Arc::new(Self(IndexFile::existing(Arc::clone(location), base_offset)))
    }

    pub(crate) fn close(&self) {
        self.0.close();
    }
}

impl Drop for GapIndex {
    fn drop(&mut self) {
        self.close();
    }
}

/// Compares the batches of a segment with its gap index. It can be used without the log's lock.
#[derive(Clone, Debug)]
pub(crate) struct OffsetCheck {
    pub(crate) index: Arc<GapIndex>,
    pub(crate) segment_bytes: u64,
    pub(crate) end_offset: Offset,
}

impl OffsetCheck {
    /// Returns whether the segment has a gap index that was written for it.
    pub(crate) fn is_current(&self) -> bool {
        self.index.0.last().ok().flatten() == Some(GapEntry::trailer(self.segment_bytes, self.end_offset))
    }

    /// Fails if the batch at `position` was written with another base offset.
    pub(crate) fn check(&self, position: u64, header: &BatchHeader) -> Result<(), String> {
        let entries = &self.index.0;
        let Ok(Some((_, entry))) = entries.last_below(|it| u64::from(it.position) <= position) else {
            return Ok(());
        };
        let has_moved = u64::from(entry.position) == position
            && entry.offset != low_bits(header.base_offset)
            && entry == GapEntry::new(entry.position, entry.offset, header.crc)
            && self.is_current();
        if has_moved {
            return Err(format!("base offset {} differs from the one in the gap index", header.base_offset));
        }
        Ok(())
    }
}

/// Writes the gap index of a new segment. A segment without gaps gets no file.
pub(crate) struct GapIndexWriter {
    index: GapIndex,
    bytes: u64,
    end: Offset,
    /// The entry of the previous batch, unless it was added. It is needed if a gap follows.
    previous: Option<GapEntry>,
}

impl GapIndexWriter {
    pub(crate) fn new(location: &Arc<LogLocation>, base_offset: Offset) -> Self {
        let index = GapIndex(IndexFile::new(Arc::clone(location), base_offset));
        Self { index, bytes: 0, end: base_offset, previous: None }
    }

    /// Records the segment's next batch.
    pub(crate) fn add(&mut self, header: &BatchHeader) -> io::Result<()> {
        let entries = &mut self.index.0;
        let entry = GapEntry::new(self.bytes as u32, low_bits(header.base_offset), header.crc);
        if header.base_offset > self.end {
            self.previous.take().into_iter().chain([entry]).for_each(|it| entries.push(it));
        } else {
            self.previous = Some(entry);
        }
        self.bytes += header.size() as u64;
        self.end = header.next_offset();
        if entries.is_tail_long() {
            entries.write_out()?;
        }
        Ok(())
    }

    /// Completes the file and syncs its contents.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        let entries = &mut self.index.0;
        if entries.len()? == 0 {
            return Ok(());
        }
        entries.push(GapEntry::trailer(self.bytes, self.end));
        entries.seal()?.sync_data()
    }
}
