//! The index of an upsert table: where each key's row is, and which rows are deleted.
//!
//! It is rebuilt from the column `_kafka_key_hash` and the delete files. It changes while a commit is prepared, so it must be dropped
//! unless that commit succeeds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hashbrown::HashMap;

use crate::convert::{Converter, KEY_HASH_COLUMN, KeyHash};
use crate::manifest::{Content, FileInfo};
use crate::metadata::TableMetadata;
use crate::partition::Partition;
use crate::rows::{Cell, Column, Rows, field_id};
use crate::tree::position_deletes;

/// A row's file, and its position there.
pub(crate) type Location = (Arc<str>, u64);
/// A file's number in the index, and a row's position there.
type Slot = (u32, u32);

#[derive(Debug)]
pub struct KeyIndex {
    /// The field id of the hashes.
    pub(crate) field_id: i32,
    slots: HashMap<KeyHash, Slot>,
    files: BTreeMap<u32, IndexedFile>,
    numbers: HashMap<Arc<str>, u32>,
    next_number: u32,
    /// Deleted rows that no delete file has yet.
    unwritten: Vec<Slot>,
}

#[derive(Debug)]
struct IndexedFile {
    url: Arc<str>,
    partition: Partition,
    /// A bit for each row.
    deleted: Vec<u64>,
    deleted_rows: u64,
}

impl IndexedFile {
    fn is_deleted(&self, position: u64) -> bool {
        self.deleted.get((position / 64) as usize).is_some_and(|word| word >> (position % 64) & 1 == 1)
    }

    fn delete(&mut self, position: u64) {
        self.deleted_rows += u64::from(!self.is_deleted(position));
        self.deleted
            .get_mut((position / 64) as usize)
            .into_iter()
            .for_each(|word| *word |= 1 << (position % 64));
    }
}

fn hash_of(cell: Option<Cell<'_>>) -> Option<KeyHash> {
    if let Cell::Bytes(bytes) = cell? { bytes.try_into().ok() } else { None }
}

impl KeyIndex {
    /// Returns an index without keys for a table that has these files. [`ParquetFile::index`](crate::ParquetFile::index) fills it.
    ///
    /// # Errors
    /// Another engine has changed the table in a way that upserts cannot follow.
    pub fn new(table: &TableMetadata, converter: &Converter, files: &[FileInfo]) -> Result<Self, String> {
        let last_id = table.columns()?.last_id;
        let field_id = converter.key_hash_field().filter(|id| files.is_empty() || *id <= last_id);
        let field_id = field_id.ok_or_else(|| format!("the column {KEY_HASH_COLUMN} was dropped"))?;
        let (slots, numbers, unwritten) = Default::default();
        let mut index = Self { field_id, slots, files: BTreeMap::new(), numbers, next_number: 0, unwritten };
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
        let bits: usize = self.files.values().map(|file| file.deleted.len() * 8).sum();
        self.slots.allocation_size() + self.unwritten.capacity() * size_of::<Slot>() + bits
    }

    #[must_use]
    pub fn keys(&self) -> usize {
        self.slots.len()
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

    /// Makes room for a file of this many rows, and returns its number.
    fn grow(&mut self, url: &Arc<str>, partition: &Partition, rows: u64) -> Result<u32, String> {
        let rows = u32::try_from(rows).map_err(|_| format!("{url} has too many rows"))?;
        let number = *self.numbers.entry(Arc::clone(url)).or_insert(self.next_number);
        self.next_number = self.next_number.max(number + 1);
        let new = || IndexedFile {
            url: Arc::clone(url),
            partition: partition.clone(),
            deleted: Vec::new(),
            deleted_rows: 0,
        };
        self.files.entry(number).or_insert_with(new).deleted.resize(rows.div_ceil(64) as usize, 0);
        Ok(number)
    }

    fn hashes<'a>(&self, rows: &'a Rows) -> impl Iterator<Item = Option<KeyHash>> + use<'a> {
        let position =
            rows.schema.columns().iter().position(|column| field_id(column) == Some(self.field_id));
        position
            .into_iter()
            .flat_map(|position| rows.columns[position].entries())
            .map(|(.., cell)| hash_of(cell))
    }

    pub(crate) fn restore_delete(&mut self, url: &str, position: i64) {
        if let Some((number, position)) = self.numbers.get(url).zip(u64::try_from(position).ok()) {
            self.files.get_mut(number).into_iter().for_each(|file| file.delete(position));
        }
    }

    pub(crate) fn restore_keys(&mut self, url: &str, first: u64, hashes: &Column) {
        let Some((number, file)) = self.numbers.get(url).and_then(|number| self.files.get_key_value(number))
        else {
            return;
        };
        let live = (first..).zip(hashes.entries()).filter(|(position, _)| !file.is_deleted(*position));
        self.slots.extend(
            live.filter_map(|(position, (.., cell))| Some((hash_of(cell)?, (*number, position as u32)))),
        );
    }

    /// Deletes the stored rows of `keys`, and takes the rows of a batch that a later one replaces out of their groups.
    pub(crate) fn drop_replaced(
        &mut self,
        rows: &Rows,
        keys: &HashMap<KeyHash, Option<usize>>,
        groups: &mut [Option<u32>],
    ) {
        for (number, position) in keys.keys().filter_map(|key| self.slots.remove(key)) {
            self.files.get_mut(&number).into_iter().for_each(|file| file.delete(position.into()));
            self.unwritten.push((number, position));
        }
        for (row, (hash, group)) in self.hashes(rows).zip(groups).enumerate() {
            group.take_if(|_| hash.is_some_and(|hash| keys.get(&hash) != Some(&Some(row))));
        }
    }

    /// Points the keys of `rows` to where they are written.
    pub(crate) fn add_rows(
        &mut self,
        rows: &Rows,
        partition: &Partition,
        (url, first): &Location,
    ) -> Result<(), String> {
        let number = self.grow(url, partition, first + rows.count as u64)?;
        let hashes = (*first as u32..).zip(self.hashes(rows));
        self.slots.extend(hashes.filter_map(|(position, hash)| Some((hash?, (number, position)))));
        Ok(())
    }

    /// Returns group 0 for each of these rows of a file that is not deleted.
    pub(crate) fn live_rows(&self, url: &str, positions: std::ops::Range<u64>) -> Vec<Option<u32>> {
        let file = self.file(url);
        positions.map(|position| file.is_none_or(|file| !file.is_deleted(position)).then_some(0)).collect()
    }

    /// Forgets the data files that compaction has copied, and takes all deletes of their partition for unwritten. One new file can
    /// then replace its delete files.
    pub fn replace_files(&mut self, replaced: &[FileInfo]) {
        for number in replaced.iter().filter_map(|file| self.numbers.remove(&file.url)) {
            self.files.remove(&number);
        }
        let partitions: BTreeSet<&Partition> = replaced.iter().map(|file| &file.partition).collect();
        for (number, file) in self
            .files
            .iter()
            .filter(|(_, file)| file.deleted_rows > 0 && partitions.contains(&file.partition))
        {
            let positions = (0..file.deleted.len() as u64 * 64).filter(|position| file.is_deleted(*position));
            self.unwritten.extend(positions.map(|position| (*number, position as u32)));
        }
    }

    /// Passes the unwritten deletes to `write`, sorted, by partition and in groups of `bytes_max`.
    pub(crate) fn drain_deletes(
        &mut self,
        bytes_max: usize,
        mut write: impl FnMut(&Partition, Rows) -> Result<(), String>,
    ) -> Result<(), String> {
        let mut order: Vec<(&Partition, &str, u32)> =
            self.files.iter().map(|(number, it)| (&it.partition, &*it.url, *number)).collect();
        order.sort_unstable();
        let ranks: HashMap<u32, u32> = order.iter().map(|(.., number)| *number).zip(0..).collect();
        let mut deletes = std::mem::take(&mut self.unwritten);
        deletes.retain_mut(|(number, _)| ranks.get(number).map(|rank| *number = *rank).is_some());
        deletes.sort_unstable();
        let schema = position_deletes().map_err(|error| error.to_string())?;
        for deletes in deletes.chunk_by(|left, right| order[left.0 as usize].0 == order[right.0 as usize].0) {
            let mut rows = Rows::new(&schema);
            for (done, (rank, position)) in (1..).zip(deletes) {
                let (partition, url, _) = order[*rank as usize];
                rows.bytes += rows.columns[0].push(0, 0, Some(Cell::Bytes(url.as_bytes())));
                rows.bytes += rows.columns[1].push(0, 0, Some(Cell::Long((*position).into())));
                rows.count += 1;
                if rows.bytes >= bytes_max || done == deletes.len() {
                    write(partition, std::mem::replace(&mut rows, Rows::new(&schema)))?;
                }
            }
        }
        Ok(())
    }
}
