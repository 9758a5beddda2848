//! `latest(topic)`: the last record of each key.
//!
//! Within a partition the highest offset counts, as for compaction. A key can occur in several partitions, for
//! example after some were added; of their last records, the one with the highest timestamp counts.

use client::Record;

use super::keys::Keys;
use super::memory::{ExecutionError, Memory, Purpose};
use super::rows::Row;
use crate::Value;
use crate::expr::Fault;

/// An estimate for a position and a message.
const FAULT_BYTES: usize = 512;

#[derive(Debug, Default)]
pub(super) struct Latest {
    /// The record's key and its partition.
    keys: Keys,
    versions: Vec<Version>,
}

#[derive(Debug)]
struct Version {
    timestamp: i64,
    /// `None` for a tombstone, and for a record that fails the condition. Both still supersede older records.
    row: Outcome,
}

/// A fault comes with its record's position. It counts only if no later record supersedes it.
pub(super) type Outcome = Result<Option<Row>, Box<(String, Fault)>>;

impl Latest {
    pub(super) fn set(
        &mut self,
        record: &Record,
        row: Outcome,
        memory: &mut Memory,
    ) -> Result<(), ExecutionError> {
        let key = [
            Value::Bytes(record.key.as_deref().unwrap_or_default().into()),
            Value::Int(record.partition.into()),
        ];
        let (index, is_new) = self.keys.insert(&key, memory, Purpose::Latest)?;
        let size = |row: &Outcome| {
            size_of::<Version>()
                + row.as_ref().map_or(FAULT_BYTES, |row| row.as_ref().map_or(0, Row::size_bytes))
        };
        let (bytes, version) = (size(&row), Version { timestamp: record.timestamp, row });
        if is_new {
            self.versions.push(version);
        } else {
            memory.release(size(&std::mem::replace(&mut self.versions[index], version).row));
        }
        memory.take(bytes, Purpose::Latest)
    }

    pub(super) fn has_faults(&self) -> bool {
        self.versions.iter().any(|version| version.row.is_err())
    }

    /// Returns the rows in the order of their keys.
    pub(super) fn rows(&self) -> impl Iterator<Item = &Outcome> {
        let key = |index: usize| self.keys.get(index)[0].bytes();
        let mut order: Vec<usize> = (0..self.versions.len()).collect();
        order.sort_unstable_by(|&a, &b| {
            let by_time = || self.versions[b].timestamp.cmp(&self.versions[a].timestamp);
            let by_partition = || self.keys.get(b)[1].total_cmp(&self.keys.get(a)[1]);
            key(a).cmp(key(b)).then_with(by_time).then_with(by_partition)
        });
        order.dedup_by_key(|index| key(*index));
        order.into_iter().map(|index| &self.versions[index].row)
    }
}
