//! Finds superseded records through a temporary file, for logs whose keys do not fit in memory.
//!
//! ```text
//! record ─▶ (hash of its key, number of the record) ─▶ block of the hash's class ─full─▶ file
//! each class, from the file ─▶ map: the newest of each key ─▶ a bit for each record that was replaced in the map
//! ```
//!
//! All records with the same key fall into one class, in log order. A record's number is the count of records
//! of any kind that precede it in the log. The file is unlinked, so nothing is left behind however the run
//! ends.

use std::io::IoSlice;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use model::{BatchHeader, Offset, clamp};

use super::offset_map::{Fingerprint, Full, OffsetMap};
use super::{CleanError, Pace};
use crate::error::StorageError;
use crate::fs::{File, Open, read_exact_at, remove_if_exists};
use crate::location::LogLocation;

const CLASSES: usize = Fingerprint::CLASSES;
/// Size of an entry: 96 bits of hash and a 32-bit record number.
const ENTRY_BYTES: usize = 16;
const BLOCK_ENTRIES_MIN: u64 = 4;
const BLOCK_ENTRIES_MAX: u64 = 4096;
/// The bitmap takes at most half of the memory budget, which allows four records per byte of budget. The map
/// for one class holds a 256th of the records and needs less than the other half.
const RECORDS_MAX_PER_BYTE: u64 = 4;
const RECORDS_MAX_MIN: u64 = 1024;
/// Load factor of a class's map, which must not fill up before the whole class is inserted.
const LOAD_FACTOR: f64 = 0.75;

/// A key in a batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeyAt {
    pub(super) key: Fingerprint,
    pub(super) offset: Offset,
    /// Index of the record within its batch.
    pub(super) index: u32,
}

/// A temporary file of key hashes and record numbers, partitioned into classes by hash.
pub(super) struct KeyFile<'a> {
    file: Arc<dyn File>,
    path: PathBuf,
    pace: &'a dyn Pace,
    /// File position of the next block.
    end: u64,
    block_bytes: usize,
    classes: Vec<Class>,
    /// Number of records seen so far.
    records: u64,
    records_max: u64,
}

#[derive(Clone, Default)]
struct Class {
    /// File positions of the class's blocks.
    blocks: Vec<u64>,
    /// Entries not yet written; less than one block.
    pending: Vec<u8>,
}

impl<'a> KeyFile<'a> {
    /// Creates the file for a run that starts at `base_offset` and may use `memory_bytes` of memory.
    pub(super) fn create(
        location: &LogLocation,
        base_offset: Offset,
        memory_bytes: u64,
        pace: &'a dyn Pace,
    ) -> Result<Self, StorageError> {
        // Leftover files with this suffix are deleted at startup.
        let path = location.path(base_offset, ".keys.tmp");
        let create = || {
            remove_if_exists(&*location.fs, &path)?;
            let file = location.fs.open(&path, Open::CreateNew)?;
            location.fs.remove_file(&path)?;
            Ok(file)
        };
        let file = create().map_err(|error| StorageError::io(&path, error))?;
        let entries = memory_bytes / 8 / (CLASSES * ENTRY_BYTES) as u64;
        let block_bytes = entries.clamp(BLOCK_ENTRIES_MIN, BLOCK_ENTRIES_MAX) as usize * ENTRY_BYTES;
        let records_max = (memory_bytes.saturating_mul(RECORDS_MAX_PER_BYTE)).max(RECORDS_MAX_MIN);
        Ok(Self {
            file,
            path,
            pace,
            end: 0,
            block_bytes,
            classes: vec![Class::default(); CLASSES],
            records: 0,
            records_max: records_max.min(u64::from(u32::MAX - 1)),
        })
    }

    /// Adds the keys of the next batch, or breaks if its records would exceed the bitmap's capacity.
    pub(super) fn push(
        &mut self,
        header: &BatchHeader,
        keys: &[KeyAt],
    ) -> Result<ControlFlow<Offset>, CleanError> {
        let first = self.records;
        let end = first + clamp::unsigned(header.records_count);
        if end > self.records_max {
            return Ok(ControlFlow::Break(header.base_offset));
        }
        self.records = end;
        for found in keys {
            // The cast is lossless: the number is below `records_max`.
            let record = first as u32 + found.index;
            let class = &mut self.classes[found.key.class()];
            class.pending.extend_from_slice(&encode(found.key, record));
            if class.pending.len() < self.block_bytes {
                continue;
            }
            let written = self.file.write_at(&[IoSlice::new(&class.pending)], self.end);
            written.map_err(|error| StorageError::io(&self.path, error))?;
            class.blocks.push(self.end);
            class.pending.clear();
            self.end += self.block_bytes as u64;
            self.pace.did_io(self.block_bytes as u64);
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Returns the superseded records and the number of distinct keys. Returns `None` if a class overflowed
    /// its map, which takes a very skewed hash distribution.
    pub(super) fn superseded(self) -> Result<Option<(Superseded, u64)>, CleanError> {
        let mut superseded = Superseded::new(self.records);
        let mut keys = 0;
        let mut block = vec![0; self.block_bytes];
        for class in &self.classes {
            if self.pace.is_stopping() {
                return Err(CleanError::Stopping);
            }
            let bytes = class.blocks.len() * self.block_bytes + class.pending.len();
            let mut map = OffsetMap::new(u64::MAX, LOAD_FACTOR, (bytes / ENTRY_BYTES) as u64, Offset(0));
            for at in &class.blocks {
                let read = read_exact_at(&*self.file, &mut block, *at);
                read.map_err(|error| StorageError::io(&self.path, error))?;
                self.pace.did_io(self.block_bytes as u64);
                if note(&mut map, &block, &mut superseded).is_err() {
                    return Ok(None);
                }
            }
            if note(&mut map, &class.pending, &mut superseded).is_err() {
                return Ok(None);
            }
            keys += map.len() as u64;
        }
        Ok(Some((superseded, keys)))
    }
}

fn encode(key: Fingerprint, record: u32) -> [u8; ENTRY_BYTES] {
    (u128::from(key.high) << 64 | u128::from(key.low) << 32 | u128::from(record)).to_le_bytes()
}

fn decode(entry: [u8; ENTRY_BYTES]) -> (Fingerprint, u32) {
    let entry = u128::from_le_bytes(entry);
    (Fingerprint { high: (entry >> 64) as u64, low: (entry >> 32) as u32 }, entry as u32)
}

/// Inserts entries of a class into its map, and marks each record that they replace as superseded.
fn note(map: &mut OffsetMap, entries: &[u8], superseded: &mut Superseded) -> Result<(), Full> {
    for entry in entries.as_chunks::<ENTRY_BYTES>().0 {
        let (key, record) = decode(*entry);
        if let Some(older) = map.put(key, Offset(record.into()))? {
            superseded.insert(older.0 as u64);
        }
    }
    Ok(())
}

/// A set of record numbers, stored as a bitmap.
#[derive(Debug)]
pub(super) struct Superseded {
    words: Vec<u64>,
}

impl Superseded {
    fn new(records: u64) -> Self {
        Self { words: vec![0; clamp::size(records.div_ceil(64))] }
    }

    fn insert(&mut self, record: u64) {
        self.words[(record / 64) as usize] |= 1 << (record % 64);
    }

    #[inline]
    pub(super) fn contains(&self, record: u64) -> bool {
        self.words.get((record / 64) as usize).is_some_and(|word| word >> (record % 64) & 1 == 1)
    }
}
