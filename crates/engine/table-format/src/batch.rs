//! Converted rows on their way to a file.

use hashbrown::HashMap;

use crate::checkpoint::Origin;
use crate::key_map::{KeyHash, Stamp};
use crate::partition::Partition;
use crate::rows::Rows;
use crate::toast::{Previous, Unavailable, placeholders};

/// Estimated memory to track one row with placeholders.
const UNAVAILABLE_BYTES: usize = 216;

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
    /// The key that the latest record has deleted to change it, and where its row was.
    pub(crate) old_key: Option<(KeyHash, Previous)>,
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

    /// Returns where a key's current row is.
    pub(crate) fn row_of(&self, hash: KeyHash) -> Previous {
        match self.keys.get(&hash) {
            Some((_, Some(row))) => Previous::InBatch(*row),
            None if !self.truncates => Previous::Stored,
            _ => Previous::Missing,
        }
    }

    /// Notes the placeholders of the row that is being completed. Their values are in the `previous` row, which has the key `key`.
    pub(crate) fn note_placeholders(
        &mut self,
        rows: &Rows,
        origin: Origin,
        key: KeyHash,
        previous: Previous,
    ) {
        // That row may have placeholders too.
        let earlier = if let Previous::InBatch(row) = previous { self.unavailable.get(&row) } else { None };
        let source = |column| (column, earlier.and_then(|it| it.previous(column)).unwrap_or(previous));
        let columns: Vec<_> = placeholders(rows).map(source).collect();
        if !columns.is_empty() {
            let key = earlier.map_or(key, |earlier| earlier.key);
            self.unavailable.insert(rows.count, Unavailable { origin, key, columns });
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
