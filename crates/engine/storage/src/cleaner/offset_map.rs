//! A fixed-size map from each key to its newest offset.
//!
//! A key is stored as 96 bits of a seeded hash and an offset as its distance from the base offset, so an
//! entry takes 16 bytes. The table uses open addressing and keeps entries sorted by hash, so a lookup of an
//! absent key stops after a few entries, however full the table is:
//!
//! ```text
//! home of a hash = hash × homes / 2⁹⁶      entries ascend; each lies at or after its home
//! │ a │   │ b │ c │ d │   │ e │ f │ … │ slack │
//! ```
//!
//! Two keys with the same 96-bit hash would be treated as one. With ten million keys in the map and a billion
//! lookups, the odds are one in 10¹³; with half a billion keys in the maps of `key_file.rs`, one in 10¹¹. A
//! collision cannot be provoked, because the seed is secret.

use model::{Offset, clamp};
use twox_hash::XxHash3_128;

/// Size of a slot: one word of hash, and one of hash and distance.
const SLOT_BYTES: u64 = 16;
/// Maximum number of extra slots after the last home slot, for displaced entries.
const SLACK_MAX: usize = 4096;
/// A fuller table would be slow.
const LOAD_FACTOR_MAX: f64 = 0.95;
const HOMES_MIN: u64 = 8;

/// The hash that represents a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fingerprint {
    pub(super) high: u64,
    pub(super) low: u32,
}

/// An ordered open-addressing hash table from key fingerprints to offsets.
#[derive(Debug)]
pub(crate) struct OffsetMap {
    /// The first word holds the high hash bits. The second holds the low hash bits in its upper half and the
    /// distance plus one in its lower half, where 0 marks an empty slot.
    slots: Vec<[u64; 2]>,
    homes: u64,
    len: usize,
    len_max: usize,
    base_offset: Offset,
}

/// The map has no room for another key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Full;

impl Fingerprint {
    pub(crate) const CLASSES: usize = 256;

    pub(crate) fn new(key: &[u8], seed: u64) -> Self {
        let hash = XxHash3_128::oneshot_with_seed(seed, key);
        Self { high: (hash >> 64) as u64, low: hash as u32 }
    }

    /// Returns the key's class, which is independent of its home slot in a map.
    pub(crate) fn class(self) -> usize {
        self.low as usize % Self::CLASSES
    }
}

impl OffsetMap {
    /// Creates a map for offsets from `base_offset` on. It takes at most `bytes` bytes, and no more than
    /// `keys_max` keys need.
    pub(crate) fn new(bytes: u64, load_factor: f64, keys_max: u64, base_offset: Offset) -> Self {
        let load_factor = if load_factor > 0.0 { load_factor.min(LOAD_FACTOR_MAX) } else { LOAD_FACTOR_MAX };
        let wanted = (keys_max as f64 / load_factor).min(u32::MAX.into()) as u64 + 1;
        let homes = (bytes / SLOT_BYTES).min(wanted).clamp(HOMES_MIN, u32::MAX.into());
        let slots = clamp::size(homes);
        let slack = (slots / 8).clamp(32, SLACK_MAX);
        Self {
            slots: vec![[0; 2]; slots + slack],
            homes,
            len: 0,
            len_max: (slots as f64 * load_factor) as usize,
            base_offset,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns the fraction of slots in use.
    pub(crate) fn utilization(&self) -> f64 {
        self.len as f64 / self.slots.len() as f64
    }

    fn home(&self, key: Fingerprint) -> usize {
        // The cast is lossless: the result is below `homes`, which fits a `usize`.
        (((key.high >> 32) * self.homes) >> 32) as usize
    }

    /// Returns the key's slot, or as an error the slot where it would be inserted.
    #[inline]
    fn find(&self, key: Fingerprint) -> Result<usize, usize> {
        let mut at = self.home(key);
        while let Some([high, word]) = self.slots.get(at) {
            if *word as u32 == 0 {
                break;
            }
            let there = Fingerprint { high: *high, low: (*word >> 32) as u32 };
            if there >= key {
                return if there == key { Ok(at) } else { Err(at) };
            }
            at += 1;
        }
        Err(at)
    }

    /// Prefetches the key's home slot into the CPU cache for a later `get` or `put`. Touching several keys in
    /// a row overlaps their cache misses.
    #[inline]
    pub(crate) fn touch(&self, key: Fingerprint) -> u64 {
        self.slots.get(self.home(key)).map_or(0, |slot| slot[0])
    }

    /// Returns the newest offset stored for the key.
    #[inline]
    pub(crate) fn get(&self, key: Fingerprint) -> Option<Offset> {
        self.find(key).ok().map(|at| self.offset_at(at))
    }

    fn offset_at(&self, at: usize) -> Offset {
        let distance = self.slots.get(at).map_or(0, |slot| slot[1] as u32);
        Offset(self.base_offset.0 + i64::from(distance) - 1)
    }

    /// Stores `offset` for the key and returns the previous offset, which must not be larger.
    ///
    /// # Errors
    /// The map is full, or the offset is too far from the base offset. The map is unchanged.
    #[inline]
    pub(crate) fn put(&mut self, key: Fingerprint, offset: Offset) -> Result<Option<Offset>, Full> {
        let distance = u32::try_from(offset.0 - self.base_offset.0 + 1).map_err(|_| Full)?;
        let word = u64::from(key.low) << 32 | u64::from(distance);
        match self.find(key) {
            Ok(at) => {
                let older = self.offset_at(at);
                self.slots[at][1] = word;
                Ok(Some(older))
            }
            Err(_) if self.len >= self.len_max => Err(Full),
            Err(at) => self.insert(at, [key.high, word]).map(|()| None),
        }
    }

    /// Inserts `slot` at `at`, shifting the entries up to the next empty slot by one.
    fn insert(&mut self, at: usize, slot: [u64; 2]) -> Result<(), Full> {
        let behind = self.slots.get(at..).unwrap_or_default();
        let empty = at + behind.iter().position(|slot| slot[1] as u32 == 0).ok_or(Full)?;
        self.slots.copy_within(at..empty, at + 1);
        self.slots[at] = slot;
        self.len += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use model::Offset;

    use super::{Fingerprint, Full, OffsetMap};

    #[test]
    fn matches_a_map_of_full_keys_until_full() {
        for (bytes, load_factor) in [(1 << 10, 0.9), (1 << 14, 1.0), (1 << 16, 0.5), (0, 0.9)] {
            let mut map = OffsetMap::new(bytes, load_factor, u64::MAX, Offset(1_000));
            let mut oracle = HashMap::new();
            let mut state = 1u64;
            let mut refused = 0;
            for offset in 1_000..20_000 {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
                let key = (state >> 33) % 6_000;
                let fingerprint = Fingerprint::new(&key.to_be_bytes(), 7);
                match map.put(fingerprint, Offset(offset)) {
                    Ok(older) => assert_eq!(older.map(|older| older.0), oracle.insert(key, offset)),
                    Err(Full) => {
                        refused += 1;
                        assert!(!oracle.contains_key(&key), "a key that is there needs no room");
                    }
                }
            }
            assert_eq!(map.len(), oracle.len());
            assert!(refused == 0 || map.len() == map.len_max, "{} of {}", map.len(), map.len_max);
            for key in 0..7_000u64 {
                let found = map.get(Fingerprint::new(&key.to_be_bytes(), 7));
                assert_eq!(found, oracle.get(&key).map(|offset| Offset(*offset)), "{key}");
            }
        }
    }

    #[test]
    fn seven_and_a_half_million_keys_fit_into_128_mib() {
        let map = OffsetMap::new(128 << 20, 0.9, u64::MAX, Offset(0));
        assert!(map.len_max >= 7_500_000, "{}", map.len_max);
    }

    #[test]
    fn few_offsets_take_little_memory_and_far_ones_do_not_fit() {
        let mut map = OffsetMap::new(128 << 20, 0.9, 100, Offset(5));
        assert!(map.slots.len() < 200);
        let key = Fingerprint::new(b"k", 7);
        assert_eq!(map.put(key, Offset(5 + i64::from(u32::MAX))), Err(Full));
        assert_eq!(map.get(key), None);
        map.put(key, Offset(4 + i64::from(u32::MAX))).unwrap();
        assert_eq!(map.get(key), Some(Offset(4 + i64::from(u32::MAX))));
    }
}
