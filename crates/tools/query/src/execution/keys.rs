//! A set of tuples that is searched with borrowed values, so that a known key costs no allocation.

use std::hash::{BuildHasher as _, Hasher as _};

use hashbrown::{DefaultHashBuilder, HashTable};

use super::memory::{ExecutionError, Memory, Purpose, size_of_values};
use crate::Value;

/// A slot of the hash table, allowing for its spare capacity and for the old table while it grows.
const SLOT_BYTES: usize = 32;

/// Numbers tuples of one width in the order of their insertion.
#[derive(Clone, Debug, Default)]
pub(super) struct Keys {
    table: HashTable<usize>,
    hasher: DefaultHashBuilder,
    values: Vec<Value<'static>>,
    width: usize,
}

impl Keys {
    /// Returns the key's number, and whether the key is new.
    pub(super) fn insert(
        &mut self,
        key: &[Value<'_>],
        memory: &mut Memory,
        purpose: Purpose,
    ) -> Result<(usize, bool), ExecutionError> {
        self.width = key.len();
        let hash = |key: &[Value<'_>]| {
            let mut hasher = self.hasher.build_hasher();
            key.iter().for_each(|value| value.hash_into(&mut hasher));
            hasher.finish()
        };
        let is_same = |index: &usize| self.get(*index).iter().zip(key).all(|(a, b)| a.total_cmp(b).is_eq());
        if let Some(index) = self.table.find(hash(key), is_same) {
            return Ok((*index, false));
        }
        memory.take(size_of_values(key) + SLOT_BYTES, purpose)?;
        let index = self.table.len();
        self.values.extend(key.iter().map(|value| value.borrowed().into_owned()));
        self.table
            .insert_unique(hash(key), index, |index| hash(&self.values[index * key.len()..][..key.len()]));
        Ok((index, true))
    }

    pub(super) fn get(&self, index: usize) -> &[Value<'static>] {
        &self.values[index * self.width..][..self.width]
    }

    pub(super) fn len(&self) -> usize {
        self.table.len()
    }
}
