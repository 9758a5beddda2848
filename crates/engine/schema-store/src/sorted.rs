//! A persistent sorted list.

use std::cmp::Ordering;
use std::sync::Arc;

/// A chunk that grows beyond this number of items is split.
const CHUNK_ITEMS_MAX: usize = 256;

/// A sorted list that is cloned in constant time. A change copies one chunk and the list of chunks, if a clone shares them.
///
/// Unlike a persistent tree it needs little more memory than its items, and searches without allocating. The caller supplies the
/// order: each method takes a function that compares an item with what is sought.
#[derive(Clone, Debug)]
pub(crate) struct SortedList<T> {
    /// No chunk is empty.
    chunks: Arc<Vec<Arc<Vec<T>>>>,
    len: usize,
}

/// The index of a chunk and of an item in it. The end of the list is `(number of chunks, 0)`.
type Position = (usize, usize);

impl<T> Default for SortedList<T> {
    fn default() -> Self {
        Self { chunks: Arc::default(), len: 0 }
    }
}

impl<T: Clone> SortedList<T> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    fn position(&self, is_before: impl Fn(&T) -> bool) -> Position {
        let chunk = self.chunks.partition_point(|chunk| chunk.last().is_some_and(&is_before));
        (chunk, self.chunks.get(chunk).map_or(0, |items| items.partition_point(&is_before)))
    }

    /// Returns the first item that is not before what is sought.
    pub(crate) fn seek(&self, is_before: impl Fn(&T) -> bool) -> Option<&T> {
        let (chunk, index) = self.position(is_before);
        self.chunks.get(chunk)?.get(index)
    }

    /// Returns the first item that compares equal.
    pub(crate) fn first(&self, compare: impl Fn(&T) -> Ordering) -> Option<&T> {
        self.seek(|item| compare(item).is_lt()).filter(|item| compare(item).is_eq())
    }

    /// Returns all items that compare equal.
    pub(crate) fn range(&self, compare: impl Fn(&T) -> Ordering) -> Range<'_, T> {
        let front = self.position(|item| compare(item).is_lt());
        let back = self.position(|item| compare(item).is_le());
        Range { chunks: &self.chunks, front, back }
    }

    pub(crate) fn insert(&mut self, item: T, compare: impl Fn(&T) -> Ordering) {
        let (mut chunk, mut index) = self.position(|item| compare(item).is_lt());
        let chunks = Arc::make_mut(&mut self.chunks);
        if chunks.is_empty() {
            chunks.push(Arc::default());
        } else if chunk == chunks.len() {
            chunk -= 1;
            index = chunks[chunk].len();
        }
        let items = Arc::make_mut(&mut chunks[chunk]);
        items.insert(index, item);
        if items.len() > CHUNK_ITEMS_MAX {
            let upper = items.split_off(items.len() / 2);
            items.shrink_to_fit();
            chunks.insert(chunk + 1, Arc::new(upper));
        }
        self.len += 1;
    }

    /// Removes the first item that compares equal.
    pub(crate) fn remove(&mut self, compare: impl Fn(&T) -> Ordering) -> Option<T> {
        let (chunk, index) = self.position(|item| compare(item).is_lt());
        if compare(self.chunks.get(chunk)?.get(index)?).is_ne() {
            return None;
        }
        let chunks = Arc::make_mut(&mut self.chunks);
        let item = Arc::make_mut(&mut chunks[chunk]).remove(index);
        if chunks[chunk].is_empty() {
            chunks.remove(chunk);
        }
        self.len -= 1;
        Some(item)
    }
}

/// Consecutive items of a [`SortedList`].
#[derive(Clone)]
pub(crate) struct Range<'a, T> {
    chunks: &'a [Arc<Vec<T>>],
    front: Position,
    back: Position,
}

impl<'a, T> Iterator for Range<'a, T> {
    type Item = &'a T;

    fn next(&mut self) -> Option<&'a T> {
        if self.front >= self.back {
            return None;
        }
        let (chunk, index) = self.front;
        self.front = if index + 1 < self.chunks[chunk].len() { (chunk, index + 1) } else { (chunk + 1, 0) };
        Some(&self.chunks[chunk][index])
    }
}

impl<T> DoubleEndedIterator for Range<'_, T> {
    fn next_back(&mut self) -> Option<Self::Item> {
        if self.front >= self.back {
            return None;
        }
        self.back = match self.back {
            (chunk, 0) => (chunk - 1, self.chunks[chunk - 1].len() - 1),
            (chunk, index) => (chunk, index - 1),
        };
        Some(&self.chunks[self.back.0][self.back.1])
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    #[test]
    fn behaves_like_a_set_and_leaves_clones_unchanged() {
        let mut random = StdRng::seed_from_u64(1);
        let (mut list, mut model) = (SortedList::<u32>::default(), BTreeSet::new());
        let mut snapshots = Vec::new();
        for step in 0..8000 {
            let value = random.random_range(0..2000);
            if model.insert(value) {
                assert_eq!(list.remove(|item| item.cmp(&value)), None);
                list.insert(value, |item| item.cmp(&value));
            } else if step % 3 == 0 {
                model.remove(&value);
                assert_eq!(list.remove(|item| item.cmp(&value)), Some(value));
            }
            if step % 1000 == 0 {
                snapshots.push((list.clone(), model.clone()));
            }
        }
        assert!(list.chunks.len() > 3);
        for value in model {
            assert_eq!(list.remove(|item| item.cmp(&value)), Some(value));
        }
        assert!(list.chunks.is_empty());
        for (list, model) in snapshots {
            assert_eq!(list.len(), model.len());
            for group in 0..5 {
                let range = list.range(|item| (item / 500).cmp(&group));
                let expected = model.range(group * 500..(group + 1) * 500);
                assert_eq!(list.first(|item| (item / 500).cmp(&group)), expected.clone().next());
                assert!(range.clone().eq(expected.clone()));
                assert!(range.rev().eq(expected.rev()));
            }
        }
    }
}
