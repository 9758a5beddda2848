//! A cache that is bounded in entries and in bytes, and evicts its oldest entries.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

const ENTRIES_MAX: usize = 1_000;
/// Limit on the schemas' texts. One entry may exceed it.
const BYTES_MAX: usize = 16 << 20;

#[derive(Debug)]
pub(crate) struct Cache<K, V> {
    entries: HashMap<K, V>,
    /// The keys and sizes, oldest first.
    order: VecDeque<(K, usize)>,
    bytes: usize,
}

impl<K: Clone + Eq + Hash, V> Cache<K, V> {
    pub(crate) fn new() -> Self {
        Self { entries: HashMap::new(), order: VecDeque::new(), bytes: 0 }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key)
    }

    /// Adds an entry whose key is not in the cache.
    pub(crate) fn insert(&mut self, key: K, value: V, bytes: usize) {
        self.bytes += bytes;
        while self.order.len() >= ENTRIES_MAX || self.bytes > BYTES_MAX {
            let Some((oldest, bytes)) = self.order.pop_front() else { break };
            self.entries.remove(&oldest);
            self.bytes -= bytes;
        }
        self.order.push_back((key.clone(), bytes));
        self.entries.insert(key, value);
    }
}

#[test]
fn oldest_entries_are_evicted_at_either_limit() {
    let mut cache = Cache::new();
    (0..=ENTRIES_MAX).for_each(|key| cache.insert(key, (), 1));
    assert!(cache.get(&0).is_none() && cache.get(&1).is_some());
    cache.insert(0, (), BYTES_MAX + 1);
    assert_eq!((cache.entries.len(), cache.get(&0)), (1, Some(&())));
    cache.insert(1, (), 5);
    assert_eq!((cache.entries.len(), cache.bytes), (1, 5));
}
