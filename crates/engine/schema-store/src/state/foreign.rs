//! Tracks the key spellings and sequence numbers of records that other registries wrote.

use std::sync::Arc;

use bytes::Bytes;

use crate::record::Key;
use crate::response::Record;
use crate::sorted::SortedList;
use crate::subject::Subject;

/// Keys in the topic that need a tombstone of their own: spellings other than Confluent's, and the keys of versions that the
/// state has dropped without one. Compaction compares bytes, so such a record would otherwise return after a restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct ForeignKeys(SortedList<(Key, Arc<[u8]>)>);

impl ForeignKeys {
    pub(super) fn contains(&self, key: &Key, bytes: &[u8]) -> bool {
        self.0.first(|it| (&it.0, &*it.1).cmp(&(key, bytes))).is_some()
    }

    pub(super) fn insert(&mut self, key: &Key, bytes: &[u8]) {
        if !self.contains(key, bytes) {
            self.0.insert((key.clone(), bytes.into()), |it| (&it.0, &*it.1).cmp(&(key, bytes)));
        }
    }

    /// Returns whether the spelling was known.
    pub(super) fn remove(&mut self, key: &Key, bytes: &[u8]) -> bool {
        self.0.remove(|it| (&it.0, &*it.1).cmp(&(key, bytes))).is_some()
    }

    /// Returns a tombstone for every spelling of a key.
    pub(crate) fn tombstones(&self, key: &Key) -> Vec<Record> {
        let own = Bytes::from(key.encode());
        let foreign = self.0.range(|it| it.0.cmp(key)).filter(|it| *it.1 != *own);
        let foreign = foreign.map(|it| Bytes::copy_from_slice(&it.1));
        foreign.chain([own.clone()]).map(|key| Record { key, value: None }).collect()
    }

    /// Returns the version numbers of a subject that have such a key.
    pub(crate) fn versions(&self, subject: &Subject) -> Vec<i32> {
        let lowest = Key::Schema(subject.clone(), i32::MIN);
        let keys = self.0.range(|(key, _)| match key {
            Key::Schema(other, _) => other.cmp(subject),
            _ => key.cmp(&lowest),
        });
        let number =
            |(key, _): &(Key, _)| if let Key::Schema(_, number) = key { Some(*number) } else { None };
        let mut numbers: Vec<_> = keys.filter_map(number).collect();
        numbers.dedup();
        numbers
    }
}

/// Recognizes the writes that lost a race in Redpanda.
///
/// There every node writes, with the offset that it expects as `seq` in the key, and a record at another offset is void. A copy of
/// the topic has other offsets. It keeps the order, though, so we count the offsets that the original's records must have taken: a
/// record is void if its `seq` is one of them. Compaction can remove that evidence, so the leader deletes void records,
/// but only in a topic that has its original offsets. In a copy the verdict is an inference, which is not enough to delete a schema.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sequence {
    /// The lowest offset that the next record can have had in the original topic.
    next: i64,
    /// Whether a record was accepted at another offset than its `seq`.
    is_copy: bool,
}

impl Sequence {
    pub(super) fn accepts(&mut self, seq: i64, offset: i64) -> bool {
        let is_valid = seq == offset || seq >= self.next;
        self.next = if is_valid { seq } else { self.next }.saturating_add(1);
        self.is_copy |= is_valid && seq != offset;
        is_valid
    }

    /// Returns whether every accepted record so far was at the offset that it expected.
    pub(super) fn has_original_offsets(self) -> bool {
        !self.is_copy
    }
}
