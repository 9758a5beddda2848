//! Aborted transactions of a segment: `<base offset>.txnindex`, in the order of their markers.
//!
//! Kafka's format has no checksum. Between two starts, the log's digest covers the file. While the log is open, a checksum in memory does, so
//! that compaction, an upload or a new digest cannot make damage permanent.

use std::io::{self, IoSlice};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{Offset, ProducerId, clamp};
use parking_lot::Mutex;

use crate::fs::mapped_reads::{append_to, inspect};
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
/// Number of entries read at a time.
const ENTRIES_AT_ONCE: u64 = 120;

impl AbortedTxn {
    fn encode(&self) -> [u8; ENTRY_BYTES] {
        let mut bytes = [0; ENTRY_BYTES];
        let numbers =
            [self.producer_id.0, self.first_offset.0, self.last_offset.0, self.last_stable_offset.0];
        // Skip the version, which is 0.
        for (field, number) in bytes[2..].chunks_exact_mut(8).zip(numbers) {
            field.copy_from_slice(&number.to_be_bytes());
        }
        bytes
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut numbers = bytes
            .strip_prefix(&[0, 0])?
            .chunks_exact(8)
            .filter_map(|n| Some(i64::from_be_bytes(n.try_into().ok()?)));
        Some(Self {
            producer_id: ProducerId(numbers.next()?),
            first_offset: Offset(numbers.next()?),
            last_offset: Offset(numbers.next()?),
            last_stable_offset: Offset(numbers.next()?),
        })
    }
}

/// The CRC-32C of an index's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Checksum {
    /// The file has not been read in full yet.
    Unknown,
    Known(u32),
    /// The file has changed by itself.
    Mismatch,
}

/// The transaction index of one segment. There is no file before the first entry.
#[derive(Debug)]
pub(crate) struct TxnIndex {
    location: Arc<LogLocation>,
    base_offset: Offset,
    slot: FileSlot,
    /// Caches that the file does not exist. Most segments never get one, and every read-committed fetch
    /// checks.
    is_absent: AtomicBool,
    checksum: Mutex<Checksum>,
}

impl TxnIndex {
    pub(crate) fn new(location: Arc<LogLocation>, base_offset: Offset) -> Self {
        let (is_absent, checksum) = (AtomicBool::new(false), Mutex::new(Checksum::Unknown));
        Self { location, base_offset, slot: FileSlot::default(), is_absent, checksum }
    }

    /// Records that the file does not exist.
    pub(crate) fn mark_absent(&mut self) {
        *self.is_absent.get_mut() = true;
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

    /// Appends an entry and returns the file, which the caller must sync.
    pub(crate) fn push(&self, aborted: AbortedTxn) -> io::Result<Arc<dyn File>> {
        let file = self.location.create(&self.slot, self.base_offset, TXN_INDEX_SUFFIX)?;
        self.is_absent.store(false, Ordering::Relaxed);
        // Overwrite any partial entry left by a failed write.
        let (len, entry) = (file.len()?, aborted.encode());
        let written = file.write_at(&[IoSlice::new(&entry)], len - len % ENTRY_BYTES as u64);
        let mut checksum = self.checksum.lock();
        if let Checksum::Known(crc) = *checksum {
            // A failed write may have stored the entry all the same.
            *checksum = if written.is_ok() {
                Checksum::Known(crc32c::crc32c_append(crc, &entry))
            } else {
                Checksum::Unknown
            };
        }
        written.map(|()| file)
    }

    /// Returns all entries, ordered by last offset.
    ///
    /// # Errors
    /// `InvalidData` if they are malformed, or differ from those of an earlier call and the later changes.
    pub(crate) fn load(&self) -> io::Result<Vec<AbortedTxn>> {
        let decode = |bytes: &[u8]| {
            (crc32c::crc32c(bytes), bytes.chunks_exact(ENTRY_BYTES).map(AbortedTxn::decode).collect())
        };
        let (crc, entries): (u32, Option<Vec<AbortedTxn>>) = match self.file()? {
            Some(file) => {
                let len = usize::try_from(file.len()?).map_err(|_| io::ErrorKind::InvalidData)?;
                inspect(&*file, 0, len - len % ENTRY_BYTES, decode)?
            }
            None => decode(&[]),
        };
        self.compare(crc);
        self.check_undamaged()?;
        entries.ok_or_else(|| io::ErrorKind::InvalidData.into())
    }

    fn compare(&self, found: u32) {
        let mut checksum = self.checksum.lock();
        match *checksum {
            Checksum::Unknown => *checksum = Checksum::Known(found),
            Checksum::Known(expected) if expected != found => {
                *checksum = Checksum::Mismatch;
                let path = self.location.path(self.base_offset, TXN_INDEX_SUFFIX);
                tracing::error!(path = %path.display(), "a transaction index is damaged; restart the broker to rebuild it, and check the disk");
            }
            Checksum::Known(_) | Checksum::Mismatch => {}
        }
    }

    fn check_undamaged(&self) -> io::Result<()> {
        if *self.checksum.lock() == Checksum::Mismatch {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the transaction index is damaged; restart the broker to rebuild it",
            ));
        }
        Ok(())
    }

    /// Adds to `found` the transactions that were aborted at or after `from` and began before `to`. Returns
    /// true if no later index can hold more of them.
    pub(crate) fn find(&self, from: Offset, to: Offset, found: &mut Vec<AbortedTxn>) -> io::Result<bool> {
        self.check_undamaged()?;
        let Some(file) = self.file()? else { return Ok(false) };
        let count = file.len()? / ENTRY_BYTES as u64;
        let mut next = first_ending_at(&*file, count, from)?;
        let mut bytes = Vec::new();
        while next < count {
            let entries = (count - next).min(ENTRIES_AT_ONCE);
            bytes.clear();
            let len = clamp::size(entries) * ENTRY_BYTES;
            append_to(&*file, next * ENTRY_BYTES as u64, len, &mut bytes)?;
            for entry in bytes.chunks_exact(ENTRY_BYTES) {
                let entry = AbortedTxn::decode(entry).ok_or(io::ErrorKind::InvalidData)?;
                if entry.first_offset < to {
                    found.push(entry);
                }
                // All transactions that began before `to` had ended by this entry.
                if entry.last_stable_offset >= to {
                    return Ok(true);
                }
            }
            next += entries;
        }
        Ok(false)
    }

    /// Removes the transactions that ended at or after `offset`, and any garbage left by a power loss.
    pub(crate) fn truncate_to(&self, offset: Offset) -> io::Result<()> {
        let Some(file) = self.file()? else { return Ok(()) };
        let len = usize::try_from(file.len()?).map_err(|_| io::ErrorKind::InvalidData)?;
        // This rejects an all-zero entry: a marker is never the first record of its transaction.
        let is_kept = |it: &AbortedTxn| it.first_offset < it.last_offset && it.last_offset < offset;
        let kept = inspect(&*file, 0, len, |bytes| {
            bytes.chunks_exact(ENTRY_BYTES).map_while(AbortedTxn::decode).take_while(is_kept).count()
        })?;
        let mut checksum = self.checksum.lock();
        if *checksum != Checksum::Mismatch {
            *checksum = Checksum::Unknown;
        }
        file.set_len((kept * ENTRY_BYTES) as u64)
    }

    /// Creates the file even without entries, so that it can replace one that has entries.
    pub(crate) fn create_file(&self) -> io::Result<Arc<dyn File>> {
        self.is_absent.store(false, Ordering::Relaxed);
        self.location.create(&self.slot, self.base_offset, TXN_INDEX_SUFFIX)
    }

    /// Removes the file if it has no entries.
    pub(crate) fn remove_if_empty(&self) -> io::Result<()> {
        match self.file()? {
            Some(file) if file.is_empty()? => self.remove(),
            _ => Ok(()),
        }
    }

    pub(crate) fn close(&self) {
        self.location.fs.file_cache().close(&self.slot);
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        *self.checksum.lock() = Checksum::Unknown;
        self.location.remove(&self.slot, self.base_offset, TXN_INDEX_SUFFIX)
    }
}

/// Returns the index of the first entry whose transaction ended at or after `offset`.
fn first_ending_at(file: &dyn File, count: u64, offset: Offset) -> io::Result<u64> {
    let (mut low, mut high) = (0, count);
    while low < high {
        let middle = u64::midpoint(low, high);
        let entry = inspect(file, middle * ENTRY_BYTES as u64, ENTRY_BYTES, AbortedTxn::decode)?;
        let entry = entry.ok_or(io::ErrorKind::InvalidData)?;
        if entry.last_offset < offset { low = middle + 1 } else { high = middle }
    }
    Ok(low)
}
