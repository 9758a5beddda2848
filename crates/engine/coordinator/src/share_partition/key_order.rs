//! Key ordering: which keys are blocked, and how the window learns the keys of its records.

use std::collections::HashSet;
use std::ops::Range;

use model::Offset;

use super::run::{Key, Run, State};
use super::window::Window;
use super::{SharePartition, SharePartitionConfig};

/// Keys whose records cannot be acquired: those of acquired records anywhere in the window, and those of the unfinished records
/// that a scan has passed.
pub(super) struct BlockedKeys {
    is_ordered: bool,
    keys: HashSet<u64>,
    /// Whether a blocking record has an unknown key, which may equal any key.
    is_any: bool,
}

impl BlockedKeys {
    pub(super) fn new(config: &SharePartitionConfig, window: &Window) -> Self {
        let mut busy = Self { is_ordered: config.is_ordered_by_key, keys: HashSet::new(), is_any: false };
        if busy.is_ordered {
            let with_members = |run: &Run| matches!(run.state, State::Acquired(_) | State::Settling { .. });
            window.runs().filter(|(_, run)| with_members(run)).for_each(|(_, run)| busy.add(run));
        }
        busy
    }

    /// Blocks the key of records that the scan skips, unless they are finished.
    pub(super) fn add(&mut self, run: &Run) {
        if !matches!(run.state, State::Done | State::Archiving(_)) {
            self.claim(run.key);
        }
    }

    /// Blocks later records with `key`. Returns whether ordering applies to it: then only one record may be acquired.
    pub(super) fn claim(&mut self, key: Key) -> bool {
        match key {
            _ if !self.is_ordered => return false,
            Key::None => return false,
            Key::Hash(hash) => drop(self.keys.insert(hash)),
            Key::Unknown => self.is_any = true,
        }
        true
    }

    pub(super) fn has(&self, key: Key) -> bool {
        match key {
            Key::Hash(hash) => self.is_any || self.keys.contains(&hash),
            Key::Unknown => self.is_any || !self.keys.is_empty(),
            Key::None => false,
        }
    }
}

impl SharePartition {
    /// Returns the first offset whose key is still needed. Batches that end before it need not be decoded.
    #[must_use]
    pub fn first_unknown_key(&self) -> Offset {
        let unknown = self.window.runs().find(|(_, run)| run.needs_key());
        unknown.map_or(self.end_offset(), |(first, _)| Offset(first))
    }

    /// Stores the keys of a batch's records. Offsets without a record become done.
    pub(super) fn learn_keys(&mut self, batch: Range<i64>, keys: &[(Offset, Option<u64>)]) {
        let in_window = batch.start.max(self.window.start())..batch.end.min(self.window.end());
        let unknown = self.window.within(in_window).filter(|(_, run)| run.needs_key());
        let unknown: Vec<Range<i64>> = unknown.map(|(range, _)| range).collect();
        for range in unknown {
            for (offset, hash) in self.finish_gaps(range, keys) {
                self.window
                    .change(offset.0..offset.0 + 1, |_, run| run.key = hash.map_or(Key::None, Key::Hash));
            }
        }
    }
}
