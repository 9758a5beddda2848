//! Helpers that keep a handler's work proportional to the size of its request.
//!
//! Two patterns break that proportion:
//!
//! - **Repeated entries.** Scanning the request for each entry is quadratic, and describing one large resource many times
//!   multiplies the response. Use [`occurrences`], [`retain_first`] and [`Repeats`].
//! - **A long name with many partitions.** A name may have 32 KiB while a partition index has 4 bytes, so copying, hashing or
//!   comparing the name once per partition is quadratic too. Do it once per topic, or use [`truncate_topic_name`].

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

/// Limit on the nonexistent partitions in a fetch session or share session. Some are normal, because a client's metadata may be
/// stale, but a session outlives its requests and could otherwise grow forever.
pub const UNKNOWN_PARTITIONS_MAX: usize = 1_000;
/// More than twice the longest valid topic name (249 bytes), so that a truncated name is still invalid.
const TRUNCATED_NAME_BYTES: usize = 512;
/// Kafka answers every repetition of an entry. Answering two keeps that for a client's accidental duplicate, and at most
/// doubles the response.
const ANSWERS_PER_KEY_MAX: u8 = 2;
/// A group id up to this length may be used with any number of partitions.
const FREE_GROUP_ID_BYTES: usize = 255;
/// Limit on the rest of a longer group id, multiplied by the partitions of one request.
const GROUP_ID_TOTAL_BYTES_MAX: usize = 1 << 20;

/// Counts how often each key occurs.
pub fn occurrences<K: Eq + Hash>(keys: impl IntoIterator<Item = K>) -> HashMap<K, usize> {
    let mut counts = HashMap::new();
    for key in keys {
        *counts.entry(key).or_default() += 1;
    }
    counts
}

/// Removes every entry whose key occurred earlier, keeping the order of the rest.
pub fn retain_first<T, K: Eq + Hash>(entries: &mut Vec<T>, key: impl Fn(&T) -> K) {
    if entries.len() > 1 {
        let mut seen = HashSet::new();
        entries.retain(|entry| seen.insert(key(entry)));
    }
}

/// Limits how often a request is answered about the same resource.
#[derive(Debug)]
pub struct Repeats<K>(HashMap<K, u8>);

impl<K> Default for Repeats<K> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<K: Eq + Hash> Repeats<K> {
    /// Counts an entry with this key, and returns whether it is to be answered.
    pub fn admit(&mut self, key: K) -> bool {
        let count = self.0.entry(key).or_default();
        *count = count.saturating_add(1);
        *count <= ANSWERS_PER_KEY_MAX
    }

    /// Removes the keys that are not to be answered.
    pub fn retain(&mut self, keys: &mut Vec<K>)
    where
        K: Clone,
    {
        keys.retain(|key| self.admit(key.clone()));
    }
}

/// Returns a prefix of `name` that is cheap to use once per partition. Valid topic names are returned whole.
pub fn truncate_topic_name(name: &str) -> &str {
    &name[..name.floor_char_boundary(TRUNCATED_NAME_BYTES)]
}

/// Returns whether a request may name `partitions` partitions of this group.
///
/// Every offset or share state record has the group id in its key, so a long id cannot be handled once per request. Kafka
/// refuses such a commit too, because its records must fit one batch.
pub fn is_group_id_affordable(group_id: &str, partitions: usize) -> bool {
    group_id.len().saturating_sub(FREE_GROUP_ID_BYTES).saturating_mul(partitions) <= GROUP_ID_TOTAL_BYTES_MAX
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topics::validate_topic_name;

    #[test]
    fn the_first_of_equal_entries_is_kept_in_order() {
        let mut entries = vec![("b", 1), ("a", 2), ("b", 3), ("c", 4), ("a", 5)];
        assert_eq!(occurrences(entries.iter().map(|entry| entry.0))["b"], 2);
        retain_first(&mut entries, |entry| entry.0);
        assert_eq!(entries, [("b", 1), ("a", 2), ("c", 4)]);
    }

    #[test]
    fn a_key_is_answered_at_most_twice() {
        let mut keys = [vec![1, 2], vec![1; 1_000], vec![3, 2]].concat();
        Repeats::default().retain(&mut keys);
        assert_eq!(keys, [1, 2, 1, 3, 2]);
    }

    #[test]
    fn only_long_group_ids_limit_the_partitions_of_a_request() {
        assert!(is_group_id_affordable(&"g".repeat(255), usize::MAX));
        assert!(is_group_id_affordable(&"g".repeat(32_000), 33));
        assert!(!is_group_id_affordable(&"g".repeat(32_000), 34));
    }

    #[test]
    fn truncation_never_turns_an_invalid_name_into_a_valid_one() {
        let longest = "x".repeat(249);
        assert_eq!(truncate_topic_name(&longest), longest);
        for name in ["x".repeat(30_000), "水".repeat(10_000)] {
            assert!(truncate_topic_name(&name).len() <= TRUNCATED_NAME_BYTES);
            assert!(validate_topic_name(truncate_topic_name(&name)).is_err());
        }
    }
}
