//! Converted rows on their way to a file.

use hashbrown::HashMap;

use crate::key_map::{KeyHash, Stamp};
use crate::partition::Partition;
use crate::rows::Rows;
use crate::toast::{Previous, Unavailable};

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
    /// In the order of the rows.
    pub(crate) unavailable: Vec<Unavailable>,
}

impl Upserts {
    /// Notes the placeholders of the row that is being completed, before its key is [put](Self::put).
    pub(crate) fn note_placeholders(&mut self, rows: &Rows, hash: KeyHash) {
        let previous = || match self.keys.get(&hash) {
            Some((_, row)) => row.map(Previous::InBatch),
            None => (!self.truncates).then_some(Previous::Stored(hash)),
        };
        self.unavailable.extend(Unavailable::of_last_row(rows, previous));
    }

    /// Notes a key's record, unless the batch has a later one from another partition.
    pub(crate) fn put(&mut self, hash: KeyHash, stamp: Stamp, row: Option<usize>) {
        let latest = self.keys.entry(hash).or_insert((stamp, row));
        if stamp.supersedes(latest.0) {
            *latest = (stamp, row);
        }
    }
}
