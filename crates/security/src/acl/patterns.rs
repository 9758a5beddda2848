//! Something for each pattern of resource names, and quickly all of it that a name belongs to.

use std::ops::Bound;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;

use super::{PatternType, WILDCARD};

/// Persistent, as the image of the cluster that it is part of.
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
    /// Changes what there is for a pattern, and forgets it if `change` says that nothing is left.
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

    /// Of the patterns that stand for `name`: itself first, then its prefixes from the longest on, then all names.
    pub(super) fn of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a V> {
        let wildcard = if name == WILDCARD { None } else { self.literal.get(WILDCARD) };
        self.literal.get(name).into_iter().chain(self.prefixes_of(name)).chain(wildcard)
    }

    /// A step for each prefix, and at most one between two of them for each length: the number of patterns does not count.
    fn prefixes_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a V> {
        // Every prefix that is still to be found is at or below this, in the order of names.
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

/// Bytes of the characters that both begin with.
fn shared_len(a: &str, b: &str) -> usize {
    a.chars().zip(b.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}
