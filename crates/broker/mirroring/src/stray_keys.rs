//! Finds the keys in which two compacted logs differ. Pure.
//!
//! Each cluster compacts by itself, so a record may be in only one log. That is harmless if the same log has a later record of its key, or if
//! it is a tombstone or was aborted. Any other such record is a stray: consumers of that log see a value that the other log does not have.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::Range;

use bytes::Bytes;
use client::copy::visit_records;
use model::{Batches, EndTxnMarker, ProducerId, TransactionMarker};

/// Further candidates are left for another pass over the log.
const CANDIDATES_MAX: usize = if cfg!(test) { 3 } else { 200_000 };
const CANDIDATE_BYTES: usize = 56;
const EXAMPLES_MAX: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Here,
    Source,
}

enum Entry {
    Record { key: u64, is_tombstone: bool, transaction: Option<ProducerId> },
    Marker(ProducerId, TransactionMarker),
}

#[derive(Debug, Default)]
pub(crate) struct StrayKeys {
    /// The offset of each record that is a stray so far, by its side and its key's hash.
    candidates: BTreeMap<(Side, u64), i64>,
    /// The candidates in open transactions: keys and offsets.
    undecided: BTreeMap<(Side, ProducerId), BTreeMap<u64, i64>>,
    /// Records from this offset on can only clear candidates.
    end: i64,
    /// The first record for which there was no room.
    overflow: Option<i64>,
    /// The pass has been continued to a newer end.
    pub(crate) is_extended: bool,
}

impl StrayKeys {
    pub(crate) fn until(end: i64) -> Self {
        Self { end, ..Self::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.candidates.is_empty()
    }

    pub(crate) fn bytes(&self) -> usize {
        (self.candidates.len() + self.undecided.values().map(BTreeMap::len).sum::<usize>()) * CANDIDATE_BYTES
    }

    /// Takes this cluster's batches and the source's, which continue both logs at `offsets`.
    pub(crate) fn take(&mut self, both: &[Bytes; 2], offsets: &Range<i64>) -> Result<(), String> {
        let (here, there) = (entries(&both[0], offsets)?, entries(&both[1], offsets)?);
        for (side, own, other) in [(Side::Here, &here, &there), (Side::Source, &there, &here)] {
            let shared: BTreeSet<i64> = other.iter().map(|(offset, _)| *offset).collect();
            for (offset, entry) in own {
                self.take_entry(side, *offset, entry, shared.contains(offset));
            }
        }
        Ok(())
    }

    fn take_entry(&mut self, side: Side, offset: i64, entry: &Entry, is_shared: bool) {
        match *entry {
            Entry::Marker(producer, marker) => {
                for (key, offset) in self.undecided.remove(&(side, producer)).unwrap_or_default() {
                    if marker == TransactionMarker::Abort
                        && self.candidates.get(&(side, key)) == Some(&offset)
                    {
                        self.candidates.remove(&(side, key));
                    }
                }
            }
            Entry::Record { key, is_tombstone, transaction } => {
                self.candidates.remove(&(side, key));
                if is_shared || is_tombstone || offset >= self.end {
                    return;
                } else if self.candidates.len() >= CANDIDATES_MAX
                    || self.overflow.is_some_and(|first| first < offset)
                {
                    self.overflow = Some(self.overflow.map_or(offset, |first| first.min(offset)));
                    return;
                }
                self.candidates.insert((side, key), offset);
                if let Some(producer) = transaction {
                    self.undecided.entry((side, producer)).or_default().insert(key, offset);
                }
            }
        }
    }

    /// Returns some of the strays, once the logs have been read to their ends.
    pub(crate) fn examples(&self) -> Vec<(Side, i64)> {
        self.candidates.iter().take(EXAMPLES_MAX).map(|((side, _), offset)| (*side, *offset)).collect()
    }

    /// Returns the offsets that need another pass.
    pub(crate) fn unchecked(&self) -> Option<Range<i64>> {
        self.overflow.map(|first| first..self.end)
    }
}

fn entries(batches: &Bytes, offsets: &Range<i64>) -> Result<Vec<(i64, Entry)>, String> {
    let mut entries = Vec::new();
    for (header, batch) in
        Batches::new(batches).map_while(Result::ok).take_while(|(it, _)| it.base_offset.0 < offsets.end)
    {
        if let Some(end) = EndTxnMarker::of_batch(&header, batch).map_err(|error| error.to_string())? {
            entries.push((header.base_offset.0, Entry::Marker(header.producer_id, end.marker)));
            continue;
        }
        let transaction = header.attributes.is_transactional().then_some(header.producer_id);
        visit_records(&header, batch, |offset, _, record| {
            // Compaction removes a record without a key.
            let Some(key) = record.key else { return };
            let mut hasher = DefaultHasher::new();
            key.hash(&mut hasher);
            entries.push((
                offset,
                Entry::Record { key: hasher.finish(), is_tombstone: record.value.is_none(), transaction },
            ));
        })?;
    }
    entries.retain(|(offset, _)| offsets.contains(offset));
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, Offset};

    use super::*;

    /// Each character is a key at its offset: in upper case a tombstone, and `.` a hole.
    fn log(keys: &str) -> Bytes {
        let batches = (0..).zip(keys.bytes()).filter(|(_, key)| *key != b'.').map(|(offset, key)| {
            let mut batch = BatchBuilder::new().with_base_offset(Offset(offset));
            batch.push(0, Some(&[key.to_ascii_lowercase()]), key.is_ascii_lowercase().then_some(b"v"), &[]);
            batch.build()
        });
        batches.collect::<Vec<_>>().concat().into()
    }

    fn strays(here: &str, source: &str) -> (Vec<(Side, i64)>, Option<Range<i64>>) {
        let mut keys = StrayKeys::until(9);
        for offset in 0..9 {
            keys.take(&[log(here), log(source)], &(offset..offset + 1)).unwrap();
        }
        (keys.examples(), keys.unchecked())
    }

    #[test]
    fn only_a_record_that_nothing_replaces_is_a_stray() {
        assert_eq!(strays("aba", ".ba").0, []);
        assert_eq!(strays("..b", "aAb").0, []);
        assert_eq!(strays("a.b", "..b").0, [(Side::Here, 0)]);
        assert_eq!(strays("a.b", ".Ab").0, [(Side::Here, 0)]);
        assert_eq!(strays(".b", "ab").0, [(Side::Source, 0)]);
        assert_eq!(strays("abcdabcd", "....abcd"), (Vec::new(), Some(3..9)));
    }

    #[test]
    fn an_aborted_record_is_no_stray() {
        for (marker, count) in [(TransactionMarker::Abort, 0), (TransactionMarker::Commit, 1)] {
            let (mut keys, producer) = (StrayKeys::until(9), ProducerId(4));
            keys.take_entry(
                Side::Here,
                0,
                &Entry::Record { key: 1, is_tombstone: false, transaction: Some(producer) },
                false,
            );
            keys.take_entry(Side::Here, 1, &Entry::Marker(producer, marker), true);
            assert_eq!(keys.examples().len(), count);
        }
    }
}
