//! Converted rows on their way to a file.

use hashbrown::HashMap;

use crate::key_map::{KeyHash, Stamp};
use crate::partition::Partition;
use crate::rows::Rows;
use crate::toast::{Previous, Unavailable, placeholders};

/// Estimated memory to track one row with placeholders.
const UNAVAILABLE_BYTES: usize = 192;

/// Rows with one schema.
#[derive(Debug)]
pub struct Batch {
    pub(crate) rows: Rows,
    pub(crate) partitions: Vec<Partition>,
    /// For each row, its position in `partitions`.
    pub(crate) groups: Vec<Option<u32>>,
    pub(crate) upserts: Upserts,
}

/// The changes that a batch makes to the keys of an upsert table.
#[derive(Debug, Default)]
pub(crate) struct Upserts {
    /// Each key's latest record, and its row unless it is a tombstone.
    pub(crate) keys: HashMap<KeyHash, (Stamp, Option<usize>)>,
    /// All rows before the batch are deleted.
    pub(crate) truncates: bool,
    /// By row.
    pub(crate) unavailable: HashMap<usize, Unavailable>,
}

impl Batch {
    /// Returns whether it must be written as an [`IncompleteBatch`](crate::IncompleteBatch).
    #[must_use]
    pub fn has_placeholders(&self) -> bool {
        !self.upserts.unavailable.is_empty()
    }
}

impl Upserts {
    pub(crate) fn memory_bytes(&self) -> usize {
        self.keys.len() * size_of::<(KeyHash, Stamp, Option<usize>)>()
            + self.unavailable.len() * UNAVAILABLE_BYTES
    }

    /// Notes the placeholders of the row that is being completed, before its key is [put](Self::put).
    pub(crate) fn note_placeholders(&mut self, rows: &Rows, hash: KeyHash) {
        let previous = |column| match self.keys.get(&hash) {
            // That row may have a placeholder too.
            Some((_, row)) => row.map(|row| {
                self.unavailable
                    .get(&row)
                    .and_then(|it| it.previous(column))
                    .unwrap_or(Previous::InBatch(row))
            }),
            None => (!self.truncates).then_some(Previous::Stored),
        };
        let columns: Vec<_> =
            placeholders(rows).filter_map(|column| Some((column, previous(column)?))).collect();
        if !columns.is_empty() {
            self.unavailable.insert(rows.count, Unavailable { key: hash, columns });
        }
    }

    /// Notes a key's record, unless the batch has a later one from another partition.
    pub(crate) fn put(&mut self, hash: KeyHash, stamp: Stamp, row: Option<usize>) {
        let latest = self.keys.entry(hash).or_insert((stamp, row));
        if stamp.supersedes(latest.0) {
            *latest = (stamp, row);
        }
    }
}
