//! Aborted transactions of a segment: `<base offset>.txnindex`, in the order of their markers.
//!
//! Kafka's format has no checksum. Between two starts, the log's digest covers the file. While the log is open, every read is verified
//! against checksums in memory, so damage reaches neither a consumer, nor compaction, nor an upload, nor the next digest.

use std::io::{self, IoSlice};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{Offset, ProducerId};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::error::StorageError;
use crate::fs::mapped_reads::inspect;
use crate::fs::{File, FileSlot};
use crate::location::{LogLocation, TXN_INDEX_SUFFIX};

/// A transaction that was aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTxn {
    pub producer_id: ProducerId,
    pub first_offset: Offset,
    /// Offset of the ABORT marker.
    pub last_offset: Offset,
    /// The last stable offset just after the marker was appended.
    pub last_stable_offset: Offset,
}

const ENTRY_BYTES: usize = 34;
/// The unit in which an index is read and verified: 120 entries.
const BLOCK_BYTES: usize = 120 * ENTRY_BYTES;

impl AbortedTxn {
    fn encode(&self) -> [u8; ENTRY_BYTES] {
        let mut bytes = [0; ENTRY_BYTES];
        let numbers =
            [self.producer_id.0, self.first_offset.0, self.last_offset.0, self.last_stable_offset.0];
        // Skip the version, which is 0.
        for (field, number) in bytes[2..].as_chunks_mut().0.iter_mut().zip(numbers) {
            *field = number.to_be_bytes();
        }
        bytes
    }

    fn decode(bytes: &[u8; ENTRY_BYTES]) -> Option<Self> {
        let mut numbers = bytes.strip_prefix(&[0, 0])?.as_chunks().0.iter().copied().map(i64::from_be_bytes);
        Some(Self {
            producer_id: ProducerId(numbers.next()?),
            first_offset: Offset(numbers.next()?),
            last_offset: Offset(numbers.next()?),
            last_stable_offset: Offset(numbers.next()?),
        })
    }
}

/// The length and checksum of each block of an index file. Only the last block can be shorter than [`BLOCK_BYTES`].
#[derive(Clone, Debug, Default)]
struct Blocks(Vec<Block>);

#[derive(Clone, Copy, Debug)]
struct Block {
    bytes: usize,
    crc: u32,
    /// The marker offset of the last entry.
    last_offset: Offset,
}

impl Blocks {
    fn bytes(&self) -> u64 {
        self.0.last().map_or(0, |last| ((self.0.len() - 1) * BLOCK_BYTES + last.bytes) as u64)
    }

    fn push(&mut self, entry: &AbortedTxn) {
        let (bytes, crc) =
            self.0.pop_if(|last| last.bytes < BLOCK_BYTES).map_or((0, 0), |it| (it.bytes, it.crc));
        let crc = crc32c::crc32c_append(crc, &entry.encode());
        self.0.push(Block { bytes: bytes + ENTRY_BYTES, crc, last_offset: entry.last_offset });
    }

    /// Returns the number of the first block that has a marker at or after `offset`.
    fn first_ending_at(&self, offset: Offset) -> usize {
        self.0.partition_point(|block| block.last_offset < offset)
    }

    /// Describes the entries of `file` before the first one that is malformed, or that `is_kept` rejects.
    fn scan(file: &dyn File, is_kept: impl Fn(&AbortedTxn) -> bool) -> io::Result<Self> {
        let (mut blocks, len) = (Self::default(), file.len()?);
        for at in (0..len).step_by(BLOCK_BYTES) {
            if blocks.bytes() < at {
                break;
            }
            let entries = inspect(file, at, (len - at).min(BLOCK_BYTES as u64) as usize, decode_all)?;
            entries.iter().take_while(|it| is_kept(it)).for_each(|entry| blocks.push(entry));
        }
        Ok(blocks)
    }
}

fn decode_all(bytes: &[u8]) -> Vec<AbortedTxn> {
    bytes.as_chunks().0.iter().map_while(AbortedTxn::decode).collect()
}

/// The transaction index of one segment. There is no file before the first entry.
///
/// The methods that read entries return `Corrupt` if the file is damaged. The scrubber then rebuilds it.
#[derive(Debug)]
pub(crate) struct TxnIndex {
    location: Arc<LogLocation>,
    base_offset: Offset,
    slot: FileSlot,
    /// Caches that the file does not exist. Most segments never get one.
    is_absent: AtomicBool,
    /// `None` until an existing file is first read. Recovery does that when it verifies the digest.
    blocks: Mutex<Option<Blocks>>,
}

impl TxnIndex {
    /// Describes an index whose file may exist.
    pub(crate) fn existing(location: Arc<LogLocation>, base_offset: Offset) -> Self {
        let (slot, is_absent, blocks) = Default::default();
        Self { location, base_offset, slot, is_absent, blocks }
    }

    /// Returns the same index with the file name of `location`.
    pub(crate) fn at(&self, location: Arc<LogLocation>) -> Self {
        Self { blocks: Mutex::new(self.blocks.lock().clone()), ..Self::existing(location, self.base_offset) }
    }

    /// Records that the file does not exist.
    pub(crate) fn mark_absent(&self) {
        self.is_absent.store(true, Ordering::Relaxed);
        *self.blocks.lock() = Some(Blocks::default());
    }

    /// Returns the file, if it exists.
    pub(crate) fn file(&self) -> io::Result<Option<Arc<dyn File>>> {
        if self.is_absent.load(Ordering::Relaxed) {
            return Ok(None);
        }
        match self.location.open(&self.slot, self.base_offset, TXN_INDEX_SUFFIX) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.is_absent.store(true, Ordering::Relaxed);
                Ok(None)
            }
            file => file.map(Some),
        }
    }

    fn blocks(&self) -> Result<MappedMutexGuard<'_, Blocks>, StorageError> {
        let mut known = self.blocks.lock();
        if known.is_none()
            && let Some(file) = self.file().map_err(|error| self.failed(error))?
        {
            let found = Blocks::scan(&*file, |_| true).map_err(|error| self.failed(error))?;
            // A failed write may have left a partial entry.
            if file.len().map_err(|error| self.failed(error))? >= found.bytes() + ENTRY_BYTES as u64 {
                return Err(self.corrupt(found.bytes(), "the entry is malformed"));
            }
            *known = Some(found);
        }
        Ok(MutexGuard::map(known, Option::get_or_insert_default))
    }

    /// Returns the entries of the block with this number.
    fn read(&self, number: usize, block: Block) -> Result<Vec<AbortedTxn>, StorageError> {
        let at = (number * BLOCK_BYTES) as u64;
        let Some(file) = self.file().map_err(|error| self.failed(error))? else {
            return Err(self.corrupt(at, "the file is missing"));
        };
        let verified = |bytes: &[u8]| (crc32c::crc32c(bytes) == block.crc).then(|| decode_all(bytes));
        match inspect(&*file, at, block.bytes, verified) {
            Ok(entries) => {
                entries.ok_or_else(|| self.corrupt(at, "the entries differ from those that were written"))
            }
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Err(self.corrupt(at, "the file is too short"))
            }
            Err(error) => Err(self.failed(error)),
        }
    }

    fn failed(&self, error: io::Error) -> StorageError {
        StorageError::io(&self.location.path(self.base_offset, TXN_INDEX_SUFFIX), error)
    }

    fn corrupt(&self, position: u64, reason: &str) -> StorageError {
        let path = self.location.path(self.base_offset, TXN_INDEX_SUFFIX);
        StorageError::Corrupt { path, position, reason: reason.to_owned() }
    }

    /// Appends an entry and returns the file, which the caller must sync. The next call overwrites what a failed one has written.
    pub(crate) fn push(&self, aborted: AbortedTxn) -> Result<Arc<dyn File>, StorageError> {
        let mut blocks = self.blocks()?;
        let file = self.create_file()?;
        file.write_at(&[IoSlice::new(&aborted.encode())], blocks.bytes())
            .map_err(|error| self.failed(error))?;
        blocks.push(&aborted);
        Ok(file)
    }

    /// Replaces all entries and syncs them, but not the directory.
    pub(crate) fn replace(&self, entries: &[AbortedTxn]) -> Result<(), StorageError> {
        self.remove().map_err(|error| self.failed(error))?;
        let file = entries.iter().try_fold(None, |_, entry| self.push(*entry).map(Some))?;
        file.map_or(Ok(()), |file| file.sync_data()).map_err(|error| self.failed(error))
    }

    /// Returns the offset of the last marker.
    pub(crate) fn last_offset(&self) -> Result<Option<Offset>, StorageError> {
        Ok(self.blocks()?.0.last().map(|block| block.last_offset))
    }

    /// Returns all entries, ordered by last offset.
    pub(crate) fn load(&self) -> Result<Vec<AbortedTxn>, StorageError> {
        let mut entries = Vec::new();
        self.find(Offset(i64::MIN), Offset(i64::MAX), &mut entries)?;
        Ok(entries)
    }

    /// Adds to `found` the transactions that were aborted at or after `from` and began before `to`. Returns
    /// true if no later index can hold more of them.
    pub(crate) fn find(
        &self,
        from: Offset,
        to: Offset,
        found: &mut Vec<AbortedTxn>,
    ) -> Result<bool, StorageError> {
        let blocks = self.blocks()?;
        for (number, block) in blocks.0.iter().enumerate().skip(blocks.first_ending_at(from)) {
            for entry in self.read(number, *block)?.into_iter().filter(|it| it.last_offset >= from) {
                if entry.first_offset < to {
                    found.push(entry);
                }
                // All transactions that began before `to` had ended by this entry.
                if entry.last_stable_offset >= to {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Removes the transactions that ended at or after `offset`, and any garbage left by a power loss.
    pub(crate) fn truncate_to(&self, offset: Offset) -> Result<(), StorageError> {
        let failed = |error| self.failed(error);
        let (file, mut known) = (self.file().map_err(failed)?, self.blocks.lock());
        let kept = match (&*known, &file) {
            (Some(blocks), _) => {
                let number = blocks.first_ending_at(offset);
                let mut kept = Blocks(blocks.0.iter().take(number).copied().collect());
                if let Some(block) = blocks.0.get(number) {
                    let entries = self.read(number, *block)?;
                    entries
                        .iter()
                        .take_while(|it| it.last_offset < offset)
                        .for_each(|entry| kept.push(entry));
                }
                kept
            }
            // This rejects an all-zero entry: a marker is never the first record of its transaction.
            (None, Some(file)) => {
                Blocks::scan(&**file, |it| it.first_offset < it.last_offset && it.last_offset < offset)
                    .map_err(failed)?
            }
            (None, None) => Blocks::default(),
        };
        file.map_or(Ok(()), |file| file.set_len(kept.bytes())).map_err(failed)?;
        *known = Some(kept);
        Ok(())
    }

    /// Creates the file even without entries, so that it can replace one that has entries.
    pub(crate) fn create_file(&self) -> Result<Arc<dyn File>, StorageError> {
        self.is_absent.store(false, Ordering::Relaxed);
        self.location
            .create(&self.slot, self.base_offset, TXN_INDEX_SUFFIX)
            .map_err(|error| self.failed(error))
    }

    /// Removes the file if the index has no entries.
    pub(crate) fn remove_if_empty(&self) -> io::Result<()> {
        if matches!(self.last_offset(), Ok(None)) { self.remove() } else { Ok(()) }
    }

    pub(crate) fn close(&self) {
        self.location.fs.file_cache().close(&self.slot);
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        self.location.remove(&self.slot, self.base_offset, TXN_INDEX_SUFFIX)?;
        self.mark_absent();
        Ok(())
    }
}

#[cfg(test)]
mod tests;
