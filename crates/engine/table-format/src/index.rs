//! The index of an upsert table: where each key's row is, and which rows are deleted.
//!
//! It is rebuilt from the table's own columns and the delete files. It changes while a commit is prepared, so it must be dropped
//! unless that commit succeeds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hashbrown::HashMap;

use crate::batch::Upserts;
use crate::convert::{Converter, KEY_HASH_COLUMN};
use crate::key_map::{Entry, KeyHash, KeyMap, NewScratch, Stamp};
use crate::manifest::{Content, FileInfo};
use crate::metadata::TableMetadata;
use crate::partition::Partition;
use crate::rows::{Cell, Column, Rows, field_id};
use crate::tree::position_deletes;

/// A row's file, and its position there.
pub(crate) type Location = (Arc<str>, u64);
/// The columns with the key's hash, the partition and the time, as far as a file has them.
pub(crate) type KeyColumns<'a> = [Option<&'a Column>; 3];

#[derive(Debug)]
pub struct KeyIndex {
    /// The field ids of the [`KeyColumns`].
    pub(crate) field_ids: [i32; 3],
    keys: KeyMap,
    files: BTreeMap<u32, IndexedFile>,
    numbers: HashMap<Arc<str>, u32>,
    next_number: u32,
}

#[derive(Debug)]
struct IndexedFile {
    url: Arc<str>,
    partition: Partition,
    rows: u64,
    deleted: Positions,
    deleted_rows: u64,
    /// Deleted rows that no delete file has yet.
    unwritten: Positions,
}

/// A bit for each row, up to the last that is set.
#[derive(Clone, Debug, Default)]
struct Positions(Vec<u64>);

impl Positions {
    fn contains(&self, position: u64) -> bool {
        self.0.get((position / 64) as usize).is_some_and(|word| word >> (position % 64) & 1 == 1)
    }

    fn insert(&mut self, position: u64) {
        let word = (position / 64) as usize;
        self.0.resize(self.0.len().max(word + 1), 0);
        self.0[word] |= 1 << (position % 64);
    }

    fn iter(&self) -> impl Iterator<Item = u64> {
        let words = (0_u64..).zip(&self.0).filter(|(_, word)| **word != 0);
        words.flat_map(|(at, word)| {
            (0..64).filter(move |bit| word >> bit & 1 == 1).map(move |bit| at * 64 + bit)
        })
    }
}

impl IndexedFile {
    /// Returns whether the row was there.
    fn mark_deleted(&mut self, position: u64) -> bool {
        let is_live = position < self.rows && !self.deleted.contains(position);
        if is_live {
            self.deleted.insert(position);
            self.deleted_rows += 1;
        }
        is_live
    }

    fn delete(&mut self, position: u64) {
        if self.mark_deleted(position) {
            self.unwritten.insert(position);
        }
    }
}

/// Iterates over the rows' keys. An invalid record may have none.
fn keys_in([hashes, partitions, times]: KeyColumns<'_>) -> impl Iterator<Item = Option<(KeyHash, Stamp)>> {
    fn cells(column: Option<&Column>) -> impl Iterator<Item = Option<Cell<'_>>> {
        column.into_iter().flat_map(Column::entries).map(|(.., cell)| cell)
    }
    let (mut partitions, mut times) = (cells(partitions), cells(times));
    cells(hashes).map(move |hash| {
        let partition = if let Some(Some(Cell::Int(partition))) = partitions.next() { partition } else { 0 };
        let micros = if let Some(Some(Cell::Long(micros))) = times.next() { micros } else { 0 };
        let Cell::Bytes(hash) = hash? else { return None };
        Some((hash.try_into().ok()?, Stamp::new(micros / 1_000, partition)))
    })
}

impl KeyIndex {
    /// Returns an index without keys for a table that has these files. [`ParquetFile::index`](crate::ParquetFile::index) fills it.
    ///
    /// # Errors
    /// Another engine has changed the table in a way that upserts cannot follow.
    pub fn new(
        table: &TableMetadata,
        converter: &Converter,
        files: &[FileInfo],
        new_scratch: NewScratch,
    ) -> Result<Self, String> {
        let last_id = table.columns()?.last_id;
        let field_ids = converter.key_fields().filter(|[hash, ..]| files.is_empty() || *hash <= last_id);
        let field_ids = field_ids.ok_or_else(|| format!("the column {KEY_HASH_COLUMN} was dropped"))?;
        Ok(Self { field_ids, ..Self::of_deletes(files, new_scratch)? })
    }

    /// Like [`Self::new`], for an index that receives only the delete files.
    pub fn of_deletes(files: &[FileInfo], new_scratch: NewScratch) -> Result<Self, String> {
        let (keys, numbers) = (KeyMap::new(new_scratch), HashMap::new());
        let mut index = Self { field_ids: [-1; 3], keys, files: BTreeMap::new(), numbers, next_number: 0 };
        for file in files {
            match file.content {
                Content::Data => _ = index.grow(&file.url, &file.partition, file.rows)?,
                Content::PositionDeletes => {}
                Content::EqualityDeletes => {
                    return Err("another engine has added equality deletes".to_owned());
                }
            }
        }
        Ok(index)
    }

    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.keys.memory_bytes() + self.position_bytes()
    }

    /// Returns the part of its memory that cannot move to scratch files.
    #[must_use]
    pub fn fixed_bytes(&self) -> usize {
        self.keys.fence_bytes() + self.position_bytes()
    }

    /// Moves all keys to scratch files.
    pub fn release_memory(&mut self) -> Result<(), String> {
        self.keys.release_memory()
    }

    fn position_bytes(&self) -> usize {
        self.files.values().map(|file| (file.deleted.0.capacity() + file.unwritten.0.capacity()) * 8).sum()
    }

    /// Moves keys to scratch files whenever the index would take more memory than this.
    pub fn limit_memory(&mut self, bytes: usize) {
        self.keys.limit_memory(bytes.saturating_sub(self.position_bytes()));
    }

    /// Returns the number of rows that are not deleted.
    #[must_use]
    pub fn rows(&self) -> u64 {
        self.files.values().map(|file| file.rows - file.deleted_rows).sum()
    }

    /// Returns the number of deleted rows in all data files.
    #[must_use]
    pub fn deleted_rows(&self) -> u64 {
        self.files.values().map(|file| file.deleted_rows).sum()
    }

    pub(crate) fn deleted_rows_in(&self, url: &str) -> u64 {
        self.file(url).map_or(0, |file| file.deleted_rows)
    }

    fn file(&self, url: &str) -> Option<&IndexedFile> {
        self.files.get(self.numbers.get(url)?)
    }

    /// Notes that a file has this many rows, and returns its number.
    fn grow(&mut self, url: &Arc<str>, partition: &Partition, rows: u64) -> Result<u32, String> {
        u32::try_from(rows).map_err(|_| format!("{url} has too many rows"))?;
        let number = *self.numbers.entry(Arc::clone(url)).or_insert(self.next_number);
        self.next_number = self.next_number.max(number + 1);
        let new = || IndexedFile {
            url: Arc::clone(url),
            partition: partition.clone(),
            rows,
            deleted: Positions::default(),
            deleted_rows: 0,
            unwritten: Positions::default(),
        };
        self.files.entry(number).or_insert_with(new).rows = rows;
        Ok(number)
    }

    fn key_columns<'a>(&self, rows: &'a Rows) -> KeyColumns<'a> {
        let position = |id| rows.schema.columns().iter().position(|column| field_id(column) == Some(id));
        self.field_ids.map(|id| position(id).map(|position| &rows.columns[position]))
    }

    pub(crate) fn locate(&mut self, hash: &KeyHash) -> Result<Option<Location>, String> {
        let row = self.keys.get(hash)?.and_then(Entry::row);
        Ok(row.and_then(|(number, position)| {
            Some((Arc::clone(&self.files.get(&number)?.url), position.into()))
        }))
    }

    pub(crate) fn restore_delete(&mut self, url: &str, position: i64) {
        if let Some((number, position)) = self.numbers.get(url).zip(u64::try_from(position).ok()) {
            self.files.get_mut(number).into_iter().for_each(|file| _ = file.mark_deleted(position));
        }
    }

    /// Points the keys of the rows from position `first` on to this file, unless they are deleted.
    pub(crate) fn add_keys(&mut self, url: &str, first: u64, columns: KeyColumns<'_>) -> Result<(), String> {
        let Some((number, file)) = self.numbers.get(url).and_then(|number| self.files.get_key_value(number))
        else {
            return Ok(());
        };
        for (position, key) in (first..).zip(keys_in(columns)) {
            if let Some((hash, stamp)) = key.filter(|_| !file.deleted.contains(position)) {
                self.keys.insert(hash, Entry::of_row(stamp, (*number, position as u32)))?;
            }
        }
        Ok(())
    }

    /// Deletes the stored rows that a batch replaces, and takes the batch's rows that a later record replaces out of their groups.
    pub(crate) fn drop_replaced(
        &mut self,
        rows: &Rows,
        upserts: &Upserts,
        groups: &mut [Option<u32>],
    ) -> Result<(), String> {
        if upserts.truncates {
            self.keys.clear();
            self.files
                .values_mut()
                .for_each(|file| (0..file.rows).for_each(|position| file.delete(position)));
        }
        let mut is_latest = vec![false; rows.count];
        for (hash, (stamp, row)) in &upserts.keys {
            let stored = self.keys.get(hash)?;
            if stored.is_some_and(|stored| !stamp.supersedes(stored.stamp)) {
                continue;
            }
            if let Some((number, position)) = stored.and_then(Entry::row) {
                self.files.get_mut(&number).into_iter().for_each(|file| file.delete(position.into()));
            }
            match row {
                Some(row) => is_latest[*row] = true,
                None => self.keys.insert_tombstone(*hash, *stamp)?,
            }
        }
        let [Some(hashes), ..] = self.key_columns(rows) else { return Ok(()) };
        for (row, definition) in hashes.definitions.iter().enumerate() {
            // An invalid record may have no key.
            if *definition == hashes.defined && !is_latest[row] {
                groups[row] = None;
            }
        }
        Ok(())
    }

    /// Points the keys of `rows` to where they are written.
    pub(crate) fn add_rows(
        &mut self,
        rows: &Rows,
        partition: &Partition,
        (url, first): &Location,
    ) -> Result<(), String> {
        self.grow(url, partition, first + rows.count as u64)?;
        self.add_keys(url, *first, self.key_columns(rows))
    }

    /// Returns group 0 for each of these rows of a file that is not deleted.
    pub(crate) fn live_rows(&self, url: &str, positions: std::ops::Range<u64>) -> Vec<Option<u32>> {
        let file = self.file(url);
        positions
            .map(|position| file.is_none_or(|file| !file.deleted.contains(position)).then_some(0))
            .collect()
    }

    /// Forgets the data files that compaction has copied, and takes all deletes of their partition for unwritten. One new file can
    /// then replace its delete files.
    pub fn replace_files(&mut self, replaced: &[FileInfo]) {
        for number in replaced.iter().filter_map(|file| self.numbers.remove(&file.url)) {
            self.files.remove(&number);
        }
        let partitions: BTreeSet<&Partition> = replaced.iter().map(|file| &file.partition).collect();
        for file in self.files.values_mut().filter(|file| partitions.contains(&file.partition)) {
            file.unwritten = file.deleted.clone();
        }
    }

    /// Gives the data files their URLs in the table's new location.
    pub fn move_files(&mut self, from: &str, to: &str) {
        self.files.values_mut().for_each(|file| file.url = crate::attempt::moved(&file.url, from, to).into());
        self.numbers = self.files.iter().map(|(number, file)| (Arc::clone(&file.url), *number)).collect();
    }

    /// Passes the unwritten deletes to `write`, sorted, by partition and in groups of `bytes_max`.
    ///
    /// This ends a commit, and the index forgets its tombstones, as one that is rebuilt from the files would.
    pub(crate) fn drain_deletes(
        &mut self,
        bytes_max: usize,
        mut write: impl FnMut(&Partition, Rows) -> Result<(), String>,
    ) -> Result<(), String> {
        self.keys.forget_tombstones();
        let mut files: Vec<&mut IndexedFile> = self.files.values_mut().collect();
        files.sort_unstable_by(|left, right| {
            (&left.partition, &left.url).cmp(&(&right.partition, &right.url))
        });
        let schema = position_deletes().map_err(|error| error.to_string())?;
        for files in files.chunk_by_mut(|left, right| left.partition == right.partition) {
            let (mut rows, partition) = (Rows::new(&schema), files[0].partition.clone());
            for file in files {
                for position in std::mem::take(&mut file.unwritten).iter() {
                    rows.bytes += rows.columns[0].push(0, 0, Some(Cell::Bytes(file.url.as_bytes())));
                    rows.bytes += rows.columns[1].push(0, 0, Some(Cell::Long(position.cast_signed())));
                    rows.count += 1;
                    if rows.bytes >= bytes_max {
                        write(&partition, std::mem::replace(&mut rows, Rows::new(&schema)))?;
                    }
                }
            }
            if rows.count > 0 {
                write(&partition, rows)?;
            }
        }
        Ok(())
    }
}
