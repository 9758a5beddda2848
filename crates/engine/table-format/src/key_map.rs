//! Maps key hashes to rows, in memory as far as that is allowed, and in sorted scratch files beyond it.
//!
//! ```text
//! insert ─▶ recent ── full ──▶ a new run ── merged while the one before is under four times as long ──▶ older runs
//! ```
//!
//! Runs are written in order, so that building a large map needs no random writes. A lookup reads one block of each run, newest first.

use std::fmt;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::sync::Arc;

use hashbrown::HashMap;

/// The 128-bit XXH3 hash of a key.
pub(crate) type KeyHash = [u8; 16];
/// A hash and its encoded entry.
type Record = [[u8; 16]; 2];

const BLOCK_RECORDS: usize = 128;
const RUN_RATIO: usize = 4;
/// The map may take this much, however little memory is left.
const RECENT_BYTES_MIN: usize = 32 << 10;
const PARTITION_BITS: u32 = 20;
/// The file number of a tombstone.
const NO_FILE: u32 = u32::MAX;

/// An empty file that disappears when it is dropped.
pub trait Scratch: Read + Write + Seek + Send + Sync {}

impl<T: Read + Write + Seek + Send + Sync> Scratch for T {}

pub type NewScratch = Arc<dyn Fn() -> io::Result<Box<dyn Scratch>> + Send + Sync>;

/// A record's timestamp and partition, ordered by both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stamp(u64);

impl Stamp {
    pub(crate) fn new(timestamp_ms: i64, partition: i32) -> Self {
        let time = timestamp_ms.max(0).unsigned_abs().min(u64::MAX >> PARTITION_BITS);
        Self((time << PARTITION_BITS) | (u64::from(partition.unsigned_abs()) % (1 << PARTITION_BITS)))
    }

    /// Returns whether a record replaces one of the same key that was read before it: in its own partition always, and in another
    /// if it has the higher timestamp, or else the higher partition. `latest()` of `ottla sql` chooses the same.
    pub(crate) fn supersedes(self, earlier: Self) -> bool {
        (self.0 ^ earlier.0).trailing_zeros() >= PARTITION_BITS || self.0 > earlier.0
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) stamp: Stamp,
    file: u32,
    /// For a tombstone, the generation in which it counts.
    position: u32,
}

impl Entry {
    pub(crate) fn of_row(stamp: Stamp, (file, position): (u32, u32)) -> Self {
        Self { stamp, file, position }
    }

    /// Returns the number of the row's file and its position there, or `None` for a tombstone.
    pub(crate) fn row(self) -> Option<(u32, u32)> {
        (self.file != NO_FILE).then_some((self.file, self.position))
    }

    fn counts_in(self, generation: u32) -> bool {
        self.file != NO_FILE || self.position == generation
    }

    fn encode(self) -> [u8; 16] {
        (u128::from(self.stamp.0) << 64 | u128::from(self.file) << 32 | u128::from(self.position))
            .to_le_bytes()
    }

    fn decode(bytes: [u8; 16]) -> Self {
        let bits = u128::from_le_bytes(bytes);
        Self { stamp: Stamp((bits >> 64) as u64), file: (bits >> 32) as u32, position: bits as u32 }
    }
}

/// Records in the order of their hashes.
struct Run {
    file: Box<dyn Scratch>,
    records: usize,
    /// The first hash of each block.
    fences: Vec<KeyHash>,
}

impl Run {
    fn write(file: Box<dyn Scratch>, records: impl Iterator<Item = io::Result<Record>>) -> io::Result<Self> {
        let (mut out, mut fences, mut count) =
            (io::BufWriter::with_capacity(64 << 10, file), Vec::new(), 0_usize);
        for record in records {
            let record = record?;
            fences.extend(count.is_multiple_of(BLOCK_RECORDS).then_some(record[0]));
            out.write_all(record.as_flattened())?;
            count += 1;
        }
        fences.shrink_to_fit();
        Ok(Self { file: out.into_inner().map_err(io::IntoInnerError::into_error)?, records: count, fences })
    }

    fn get(&mut self, hash: &KeyHash) -> io::Result<Option<Entry>> {
        let Some(number) = self.fences.partition_point(|first| first <= hash).checked_sub(1) else {
            return Ok(None);
        };
        let (mut buffer, first) = ([0; BLOCK_RECORDS * size_of::<Record>()], number * BLOCK_RECORDS);
        let bytes = &mut buffer[..(self.records - first).min(BLOCK_RECORDS) * size_of::<Record>()];
        self.file.seek(SeekFrom::Start((first * size_of::<Record>()) as u64))?;
        self.file.read_exact(bytes)?;
        let block: &[Record] = bytes.as_chunks().0.as_chunks().0;
        Ok(block.binary_search_by(|[known, _]| known.cmp(hash)).ok().map(|at| Entry::decode(block[at][1])))
    }

    fn into_records(mut self) -> io::Result<impl Iterator<Item = io::Result<Record>>> {
        self.file.rewind()?;
        let mut input = io::BufReader::with_capacity(64 << 10, self.file);
        Ok((0..self.records).map(move |_| {
            let mut record = Record::default();
            input.read_exact(record.as_flattened_mut()).map(|()| record)
        }))
    }
}

/// Merges two runs. Of two records with the same hash it keeps the newer.
fn merged(older: Run, newer: Run) -> io::Result<impl Iterator<Item = io::Result<Record>>> {
    let (mut older, mut newer) = (older.into_records()?.peekable(), newer.into_records()?.peekable());
    Ok(std::iter::from_fn(move || match (older.peek(), newer.peek()) {
        (Some(Ok([old, _])), Some(Ok([new, _]))) if old == new => older.next().and_then(|_| newer.next()),
        (Some(Ok([old, _])), Some(Ok([new, _]))) if old < new => older.next(),
        (Some(Err(_)), _) | (_, None) => older.next(),
        _ => newer.next(),
    }))
}

pub(crate) struct KeyMap {
    recent: HashMap<KeyHash, Entry>,
    recent_bytes_max: usize,
    /// The oldest first.
    runs: Vec<Run>,
    new_scratch: NewScratch,
    generation: u32,
    has_tombstones: bool,
}

impl fmt::Debug for KeyMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeyMap").field("runs", &self.runs.len()).finish_non_exhaustive()
    }
}

fn failed(error: impl fmt::Display) -> String {
    format!("failed to use the scratch file of the key index: {error}")
}

impl KeyMap {
    pub(crate) fn new(new_scratch: NewScratch) -> Self {
        let (recent, runs) = Default::default();
        Self { recent, recent_bytes_max: usize::MAX, runs, new_scratch, generation: 0, has_tombstones: false }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.recent.allocation_size() + self.fence_bytes()
    }

    pub(crate) fn fence_bytes(&self) -> usize {
        self.runs.iter().map(|run| size_of_val(&run.fences[..])).sum()
    }

    /// Limits the memory from the next insertion on.
    pub(crate) fn limit_memory(&mut self, bytes: usize) {
        self.recent_bytes_max = bytes.saturating_sub(self.fence_bytes()).max(RECENT_BYTES_MIN);
    }

    pub(crate) fn get(&mut self, hash: &KeyHash) -> Result<Option<Entry>, String> {
        let mut found = self.recent.get(hash).copied();
        for run in self.runs.iter_mut().rev() {
            if found.is_none() {
                found = run.get(hash).map_err(failed)?;
            }
        }
        Ok(found.filter(|entry| entry.counts_in(self.generation)))
    }

    pub(crate) fn insert(&mut self, hash: KeyHash, entry: Entry) -> Result<(), String> {
        let growth = if self.recent.len() == self.recent.capacity() { 2 } else { 1 };
        if self.recent.allocation_size() * growth > self.recent_bytes_max {
            self.spill().map_err(failed)?;
        }
        self.recent.insert(hash, entry);
        Ok(())
    }

    /// Remembers that a key is deleted, until [`Self::forget_tombstones`].
    pub(crate) fn insert_tombstone(&mut self, hash: KeyHash, stamp: Stamp) -> Result<(), String> {
        self.has_tombstones = true;
        self.insert(hash, Entry { stamp, file: NO_FILE, position: self.generation })
    }

    pub(crate) fn forget_tombstones(&mut self) {
        self.generation = self.generation.wrapping_add(1);
        // Otherwise they still hide the rows in the runs.
        if std::mem::take(&mut self.has_tombstones) && self.runs.is_empty() {
            self.recent.retain(|_, entry| entry.row().is_some());
        }
    }

    pub(crate) fn clear(&mut self) {
        (self.recent, self.runs) = Default::default();
    }

    /// Moves all keys to the scratch files.
    pub(crate) fn release_memory(&mut self) -> Result<(), String> {
        self.spill().map_err(failed)
    }

    fn spill(&mut self) -> io::Result<()> {
        let recent = std::mem::take(&mut self.recent);
        if recent.is_empty() {
            return Ok(());
        }
        // A sixteenth at a time, so that sorting needs little memory.
        let sorted = (0..16).flat_map(|prefix| {
            let part = recent.iter().filter(|(hash, _)| hash[0] >> 4 == prefix);
            let mut part: Vec<Record> = part.map(|(hash, entry)| [*hash, entry.encode()]).collect();
            part.sort_unstable_by_key(|[hash, _]| u128::from_be_bytes(*hash));
            part
        });
        let mut run = Run::write((self.new_scratch)()?, sorted.map(Ok))?;
        drop(recent);
        while let Some(older) = self.runs.pop_if(|older| older.records < run.records * RUN_RATIO) {
            let (is_oldest, generation) = (self.runs.is_empty(), self.generation);
            let is_needed = |record: &io::Result<Record>| {
                !is_oldest
                    || !record.as_ref().is_ok_and(|[_, entry]| !Entry::decode(*entry).counts_in(generation))
            };
            run = Run::write((self.new_scratch)()?, merged(older, run)?.filter(is_needed))?;
        }
        self.runs.push(run);
        Ok(())
    }
}

#[test]
fn a_map_beyond_its_memory_answers_like_one_within() {
    let mut map = KeyMap::new(Arc::new(|| Ok(Box::new(io::Cursor::new(Vec::new())))));
    let (mut expected, mut random) = (HashMap::new(), 1_u32);
    map.limit_memory(0);
    for step in 0..40_000 {
        random = random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let hash = twox_hash::XxHash3_128::oneshot(&(random >> 19).to_le_bytes()).to_be_bytes();
        let stamp = Stamp::new(step.into(), 0);
        assert_eq!(map.get(&hash).unwrap().map(|it| (it.stamp, it.row())), expected.get(&hash).copied());
        let row = (random >> 8 & 3 != 0).then_some((1, step));
        match row {
            Some(row) => map.insert(hash, Entry::of_row(stamp, row)).unwrap(),
            None => map.insert_tombstone(hash, stamp).unwrap(),
        }
        expected.insert(hash, (stamp, row));
        if step % 3_000 == 0 {
            map.forget_tombstones();
            expected.retain(|_, (_, row)| row.is_some());
        }
    }
    assert!(expected.len() > 5_000 && map.memory_bytes() < 2 * RECENT_BYTES_MIN && map.runs.len() < 4);
}
