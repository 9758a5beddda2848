//! A map keyed by resource name pattern, with a fast lookup of all patterns that match a name.

use std::sync::Arc;
use std::{iter, mem};

use super::{PatternType, WILDCARD};

/// A radix tree, so one descent finds all patterns of a name, however many others there are.
///
/// It is a persistent data structure, like the metadata image that contains it: a change copies only the shared
/// nodes on its path. Clients choose the names, and with them the depth, so no method is recursive.
#[derive(Clone, Debug, Default)]
pub(super) struct Patterns<V> {
    /// Extends the parent's name. Only the root's is empty.
    label: Box<[u8]>,
    literal: Option<V>,
    prefixed: Option<V>,
    /// Sorted by the first bytes of their labels. Each has a value, or at least two children.
    children: Vec<(u8, Arc<Self>)>,
}

impl<V> Drop for Patterns<V> {
    fn drop(&mut self) {
        while let Some((_, child)) = self.children.pop() {
            if let Some(mut child) = Arc::into_inner(child) {
                self.children.append(&mut child.children);
            }
        }
    }
}

impl<V: Clone + Default> Patterns<V> {
    /// Updates the value for a pattern, and removes the entry if `change` returns false.
    pub(super) fn change(&mut self, kind: PatternType, name: &str, change: impl FnOnce(&mut V) -> bool) {
        let node = self.make_node(name.as_bytes());
        let value = match kind {
            PatternType::Literal => &mut node.literal,
            PatternType::Prefixed => &mut node.prefixed,
        };
        if !change(value.get_or_insert_default()) {
            *value = None;
            self.prune(name.as_bytes());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.has_value() && self.children.is_empty()
    }

    /// Iterates over the values of all patterns that match `name`: the exact name, then prefixes from longest
    /// to shortest, then the wildcard.
    pub(super) fn of<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a V> + use<'a, V> {
        let mut found = Vec::new();
        if name != WILDCARD {
            found.extend(
                self.path(WILDCARD).find_map(|(node, is_exact)| node.literal.as_ref().filter(|_| is_exact)),
            );
        }
        for (node, is_exact) in self.path(name) {
            found.extend(&node.prefixed);
            found.extend(node.literal.as_ref().filter(|_| is_exact));
        }
        found.into_iter().rev()
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &V> {
        self.nodes().flat_map(|node| node.literal.iter().chain(&node.prefixed))
    }

    fn nodes(&self) -> impl Iterator<Item = &Self> {
        let mut pending = vec![self];
        iter::from_fn(move || {
            let node = pending.pop()?;
            pending.extend(node.children.iter().map(|(_, child)| &**child));
            Some(node)
        })
    }

    /// Iterates over the nodes whose names are prefixes of `name`, each with whether it has the whole name.
    fn path(&self, name: &str) -> impl Iterator<Item = (&Self, bool)> {
        let steps = iter::successors(Some((self, name.as_bytes())), |&(node, rest)| {
            let child = &*node.children[node.child_index(*rest.first()?).ok()?].1;
            Some((child, rest.strip_prefix(&*child.label)?))
        });
        steps.map(|(node, rest)| (node, rest.is_empty()))
    }

    fn has_value(&self) -> bool {
        self.literal.is_some() || self.prefixed.is_some()
    }

    fn child_index(&self, first: u8) -> Result<usize, usize> {
        self.children.binary_search_by_key(&first, |(first, _)| *first)
    }

    fn labelled(label: &[u8]) -> Self {
        Self { label: label.into(), literal: None, prefixed: None, children: Vec::new() }
    }

    /// Returns the node with this name, which it creates if necessary.
    fn make_node(&mut self, mut name: &[u8]) -> &mut Self {
        let mut node = self;
        while let Some(&first) = name.first() {
            let index = node.child_index(first).unwrap_or_else(|index| {
                node.children.reserve_exact(1);
                node.children.insert(index, (first, Arc::new(Self::labelled(name))));
                index
            });
            node = Arc::make_mut(&mut node.children[index].1);
            let shared = iter::zip(&node.label, name).take_while(|(a, b)| a == b).count();
            if shared < node.label.len() {
                let mut lower = mem::replace(node, Self::labelled(&name[..shared]));
                lower.label = lower.label[shared..].into();
                node.children = vec![(lower.label[0], Arc::new(lower))];
            }
            name = &name[shared..];
        }
        node
    }

    /// Removes the nodes that have become unnecessary because the node with this name lost a value.
    fn prune(&mut self, mut name: &[u8]) {
        let mut node = self;
        while let Some(Ok(index)) = name.first().map(|first| node.child_index(*first)) {
            if node.children[index].1.is_empty() {
                node.children.remove(index);
                break;
            }
            node = Arc::make_mut(&mut node.children[index].1);
            name = &name[node.label.len()..];
        }
        if !node.label.is_empty() && !node.has_value() && node.children.len() == 1 {
            let mut child = Arc::unwrap_or_clone(node.children.remove(0).1);
            child.label = [&*node.label, &*child.label].concat().into();
            *node = child;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn set(patterns: &mut Patterns<(bool, String)>, (is_literal, name): &(bool, String), is_kept: bool) {
        let kind = if *is_literal { PatternType::Literal } else { PatternType::Prefixed };
        patterns.change(kind, name, |value| {
            *value = (*is_literal, name.clone());
            is_kept
        });
    }

    #[test]
    fn random_changes_match_a_plain_set_and_leave_older_copies_alone() {
        let mut random = StdRng::seed_from_u64(1);
        let name = |random: &mut StdRng| -> String {
            (0..random.random_range(0..5)).map(|_| ['*', 'é', 'è'][random.random_range(0..3)]).collect()
        };
        let (mut patterns, mut plain) = (Patterns::default(), BTreeSet::new());
        for step in 0..4_000 {
            let (older, older_plain) = (patterns.clone(), plain.clone());
            let pattern = (random.random(), name(&mut random));
            let is_kept = random.random_bool([0.6, 0.05][step / 1_000 % 2]);
            set(&mut patterns, &pattern, is_kept);
            let _changed = if is_kept { plain.insert(pattern) } else { plain.remove(&pattern) };

            let asked = name(&mut random);
            let mut expected: Vec<_> = plain.get(&(true, asked.clone())).into_iter().collect();
            expected.extend(
                plain.iter().rev().filter(|(is_literal, name)| !is_literal && asked.starts_with(name)),
            );
            expected.extend(plain.get(&(true, WILDCARD.to_owned())).filter(|_| asked != WILDCARD));
            assert_eq!(patterns.of(&asked).collect::<Vec<_>>(), expected);
            assert_eq!(older.values().cloned().collect::<BTreeSet<_>>(), older_plain);
            assert!(patterns.nodes().skip(1).all(|node| node.has_value() || node.children.len() > 1));
        }
    }

    #[test]
    fn a_deep_tree_needs_no_deep_stack() {
        let build_and_drop = || {
            let mut patterns = Patterns::default();
            (1..=3_000).rev().for_each(|length| set(&mut patterns, &(false, "a".repeat(length)), true));
            assert_eq!(patterns.of(&"a".repeat(3_000)).count(), 3_000);
        };
        std::thread::Builder::new().stack_size(64 << 10).spawn(build_and_drop).unwrap().join().unwrap();
    }
}
