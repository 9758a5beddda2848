//! A map keyed by resource name pattern, with a fast lookup of all patterns that match a name.

use std::ops::Bound;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;

use super::{PatternType, WILDCARD};

/// A persistent data structure, like the metadata image that contains it.
#[derive(Clone, Debug)]
pub(super) struct Patterns<V> {
    literal: RedBlackTreeMapSync<Arc<str>, V>,
    prefixed: RedBlackTreeMapSync<Arc<str>, V>,
}

impl<V> Default for Patterns<V> {
    fn default() -> Self {
        Self { literal: RedBlackTreeMapSync::default(), prefixed: RedBlackTreeMapSync::default() }
    }
}

impl<V: Clone + Default> Patterns<V> {
    /// Updates the value for a pattern, and removes the entry if `change` returns false.
    pub(super) fn change(&mut self, kind: PatternType, name: &Arc<str>, change: impl FnOnce(&mut V) -> bool) {
        let map = match kind {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => &mut self.prefixed,
        };
        if !map.contains_key(name) {
            map.insert_mut(Arc::clone(name), V::default());
        }
        // In place: a value is copied only if an older index still shares it.
        if map.get_mut(name).is_some_and(|value| !change(value)) {
            map.remove_mut(name);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.literal.is_empty() && self.prefixed.is_empty()
    }

    /// Iterates over the values of all patterns that match `name`: the exact name, then prefixes from longest
    /// to shortest, then the wildcard.
    pub(super) fn of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a V> {
        let wildcard = if name == WILDCARD { None } else { self.literal.get(WILDCARD) };
        self.literal.get(name).into_iter().chain(self.prefixes_of(name)).chain(wildcard)
    }

    /// Iterates over the prefixed patterns that match `name`. Takes one map lookup per match and at most one
    /// more per prefix length, so the number of lookups does not depend on the number of patterns.
    fn prefixes_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a V> {
        // Every remaining matching prefix sorts at or below this bound.
        let mut below = Some(Bound::Included(name));
        std::iter::from_fn(move || {
            loop {
                let range: (Bound<&str>, Bound<&str>) = (Bound::Unbounded, below?);
                let Some((pattern, value)) = self.prefixed.range::<str, _>(range).next_back() else {
                    below = None;
                    return None;
                };
                let shared = shared_len(pattern, name);
                if shared == pattern.len() {
                    below = Some(Bound::Excluded(&name[..shared]));
                    return Some(value);
                }
                below = Some(Bound::Included(&name[..shared]));
            }
        })
    }

    pub(super) fn literal(&self) -> impl Iterator<Item = (&Arc<str>, &V)> {
        self.literal.iter()
    }

    pub(super) fn prefixed(&self) -> impl Iterator<Item = (&Arc<str>, &V)> {
        self.prefixed.iter()
    }
}

/// Returns the length in bytes of the longest common prefix that ends on a character boundary.
fn shared_len(a: &str, b: &str) -> usize {
    a.chars().zip(b.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}
