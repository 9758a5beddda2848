//! Decides which partitioner explains a sample of keys. Pure: no I/O.

use std::collections::BTreeSet;

use super::hash::partition_of_hash;
use super::{KeySample, Partitioner, PlacementError};

/// One key in this many may be misplaced, as by a test record with an explicit partition.
const KEYS_PER_STRAY: usize = 50;
/// Limit on how often a topic is assumed to have grown. With more partition counts, any hash would explain the keys.
const GROWTHS_MAX: usize = 3;
/// With fewer keys, some earlier partition count is likely to explain them by chance.
const GROWTH_KEYS_MIN: usize = 8;

/// The way in which a topic's keys are assigned to its partitions.
#[derive(Clone, Debug)]
pub struct Placement {
    pub partitioner: Partitioner,
    pub partition_count: i32,
    /// The partition counts under which some of the sampled keys were written, in descending order.
    pub earlier_counts: Vec<i32>,
    /// Every explanation of the sample, starting with the one above.
    fits: Vec<Fit>,
    sample: KeySample,
}

/// How well one partitioner explains a sample.
#[derive(Clone, Debug)]
struct Fit {
    partitioner: Partitioner,
    /// Number of keys that are not where the current partition count puts them.
    strays: usize,
    /// The counts that explain all strays. Empty if there are no such counts, or no strays.
    earlier_counts: Vec<i32>,
    /// Whether some key is explained only by the current partition count.
    uses_current_count: bool,
}

impl Placement {
    /// Returns a placement that is not based on a sample.
    #[must_use]
    pub fn assumed(partitioner: Partitioner, partition_count: i32) -> Self {
        let sample = KeySample::default();
        Self { partitioner, partition_count, earlier_counts: Vec::new(), fits: Vec::new(), sample }
    }

    /// Returns whether existing keys have determined the partitioner.
    #[must_use]
    pub fn has_evidence(&self) -> bool {
        self.partition_count > 1 && !self.sample.is_empty()
    }

    #[must_use]
    pub fn partition(&self, key: &[u8]) -> i32 {
        self.partitioner.partition(key, self.partition_count)
    }

    /// Like [`Self::partition`], for a tombstone, which deletes the key only in its own partition.
    ///
    /// # Errors
    /// The key was found in another partition too, or the sample cannot rule that out.
    pub fn tombstone_partition(&self, key: &[u8]) -> Result<i32, PlacementError> {
        let partition = self.partition(key);
        let found = self.sample.found.get(key);
        let mut partitions: BTreeSet<i32> = found.into_iter().flatten().copied().chain([partition]).collect();
        if !self.sample.is_complete && self.has_evidence() {
            for fit in &self.fits {
                if fit.strays > 0 && fit.earlier_counts.is_empty() && found.is_none() {
                    return Err(self.sample.unexplained(fit));
                }
                let counts = fit.earlier_counts.iter().chain([&self.partition_count]);
                partitions.extend(counts.map(|count| fit.partitioner.partition(key, *count)));
            }
        }
        if partitions.len() > 1 {
            let topic = self.sample.topic.clone();
            return Err(PlacementError::Scattered { topic, partitions: partitions.into_iter().collect() });
        }
        Ok(partition)
    }
}

impl KeySample {
    /// Returns the simplest explanation of the keys. Among equals, the first of [`Partitioner::ALL`] wins.
    ///
    /// # Errors
    /// No known partitioner explains the keys under the current partition count.
    pub fn explain(self) -> Result<Placement, PlacementError> {
        let all = Partitioner::ALL.map(|partitioner| self.fit(partitioner));
        let keys = self.keys().count();
        let is_exact = |fit: &Fit| fit.strays == 0;
        let has_grown = |fit: &Fit| !fit.earlier_counts.is_empty() && fit.uses_current_count;
        let is_close = |fit: &Fit| fit.strays <= keys / KEYS_PER_STRAY;
        let tests: [&dyn Fn(&Fit) -> bool; 3] = [&is_exact, &has_grown, &is_close];
        for test in tests {
            let mut fits: Vec<Fit> = all.iter().filter(|fit| test(fit)).cloned().collect();
            fits.sort_by_key(|fit| fit.earlier_counts.len());
            if let Some(Fit { partitioner, earlier_counts, .. }) = fits.first().cloned() {
                let partition_count = self.partition_count;
                return Ok(Placement { partitioner, partition_count, earlier_counts, fits, sample: self });
            }
        }
        let grown = all.iter().filter(|fit| !fit.earlier_counts.is_empty());
        Err(match grown.min_by_key(|fit| fit.earlier_counts.len()) {
            Some(fit) => PlacementError::Grown {
                partitioner: fit.partitioner,
                from: fit.earlier_counts[0],
                to: self.partition_count,
                topic: self.topic,
            },
            None => self.unexplained(all.iter().min_by_key(|fit| fit.strays).unwrap_or(&all[0])),
        })
    }

    fn fit(&self, partitioner: Partitioner) -> Fit {
        let hashed = self.keys().map(|(key, partition)| Hashed { hash: partitioner.hash(key), partition });
        let (placed, strays): (Vec<_>, Vec<_>) = hashed.partition(|key| key.fits(self.partition_count));
        let has_enough_keys = placed.len() + strays.len() >= GROWTH_KEYS_MIN;
        let earlier_counts = has_enough_keys.then(|| earlier_counts(strays.clone(), self.partition_count));
        let earlier_counts = earlier_counts.flatten().unwrap_or_default();
        let uses_current_count =
            placed.iter().any(|key| !earlier_counts.iter().any(|count| key.fits(*count)));
        Fit { partitioner, strays: strays.len(), earlier_counts, uses_current_count }
    }

    fn unexplained(&self, closest: &Fit) -> PlacementError {
        let keys = self.keys().count();
        PlacementError::Unexplained {
            topic: self.topic.clone(),
            keys,
            closest: closest.partitioner,
            explained: keys - closest.strays,
        }
    }
}

/// A key's hash, and the partition in which it was found.
#[derive(Clone, Copy)]
struct Hashed {
    hash: u32,
    partition: i32,
}

impl Hashed {
    fn fits(self, count: i32) -> bool {
        partition_of_hash(self.hash, count) == self.partition
    }
}

/// Returns partition counts below `count` that together explain `strays`, in descending order.
fn earlier_counts(mut strays: Vec<Hashed>, count: i32) -> Option<Vec<i32>> {
    let mut counts = Vec::new();
    while let Some(highest) = strays.iter().copied().max_by_key(|key| key.partition) {
        if counts.len() == GROWTHS_MAX {
            return None;
        }
        let candidates = (highest.partition + 1..count).filter(|count| highest.fits(*count));
        let best =
            candidates.rev().max_by_key(|count| strays.iter().filter(|key| key.fits(*count)).count())?;
        strays.retain(|key| !key.fits(best));
        counts.push(best);
    }
    counts.sort_by(|a, b| b.cmp(a));
    Some(counts)
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::Partitioner::{Crc32, Fnv1a, Murmur2};
    use super::*;

    fn key(number: i32) -> Vec<u8> {
        format!("customer-{number}").into_bytes()
    }

    /// Builds the complete sample of a topic in which each range of keys was written with a partitioner and partition count.
    fn sample(partition_count: i32, writes: &[(Range<i32>, Partitioner, i32)]) -> KeySample {
        let mut sample = KeySample { partition_count, is_complete: true, ..KeySample::default() };
        for (numbers, partitioner, count) in writes {
            numbers.clone().map(key).for_each(|key| sample.add(&key, partitioner.partition(&key, *count)));
        }
        sample
    }

    #[test]
    fn each_partitioner_is_recognized() {
        for partitioner in Partitioner::ALL {
            for count in [3, 6, 50] {
                let placement = sample(count, &[(0..40, partitioner, count)]).explain().unwrap();
                assert_eq!((placement.partitioner, placement.has_evidence()), (partitioner, true));
            }
        }
    }

    #[test]
    fn a_topic_without_keys_gets_the_default() {
        let placement = sample(6, &[]).explain().unwrap();
        assert_eq!((placement.partitioner, placement.has_evidence()), (Murmur2, false));
    }

    #[test]
    fn the_tombstone_of_a_topic_s_only_key_reaches_it() {
        for number in 0..100 {
            let placement = sample(2, &[(number..number + 1, Crc32, 2)]).explain().unwrap();
            assert_eq!(placement.tombstone_partition(&key(number)), Ok(Crc32.partition(&key(number), 2)));
        }
    }

    #[test]
    fn keys_of_two_partitioners_are_refused() {
        for count in [2, 3, 6, 12] {
            let error =
                sample(count, &[(0..60, Crc32, count), (60..100, Murmur2, count)]).explain().unwrap_err();
            assert!(matches!(error, PlacementError::Unexplained { keys: 100, .. }), "{error}");
        }
    }

    #[test]
    fn a_stray_key_blocks_only_the_tombstones_that_may_miss() {
        let mut sample = sample(6, &[(0..100, Crc32, 6)]);
        let stray = (100..).map(key).find(|key| Crc32.partition(key, 6) == 0).unwrap();
        sample.add(&stray, 5);
        let partial = KeySample { is_complete: false, ..sample.clone() }.explain().unwrap();
        let placement = sample.explain().unwrap();
        assert_eq!(placement.partitioner, Crc32);
        let scattered = PlacementError::Scattered { topic: String::new(), partitions: vec![0, 5] };
        assert_eq!(placement.tombstone_partition(&stray), Err(scattered));
        assert!(placement.tombstone_partition(b"absent").is_ok());
        assert!(partial.tombstone_partition(b"absent").is_err());
    }

    #[test]
    fn a_grown_topic_is_explained_once_producers_use_its_new_partitions() {
        let error = sample(6, &[(0..40, Fnv1a, 3)]).explain().unwrap_err();
        assert_eq!(error, PlacementError::Grown { topic: String::new(), partitioner: Fnv1a, from: 3, to: 6 });
        let sample = sample(12, &[(0..40, Fnv1a, 3), (40..80, Fnv1a, 8), (80..120, Fnv1a, 12)]);
        let placement = sample.explain().unwrap();
        assert_eq!((placement.partitioner, &placement.earlier_counts[..]), (Fnv1a, &[8, 3][..]));
        for key in (0..40).map(key) {
            let has_moved = Fnv1a.partition(&key, 3) != Fnv1a.partition(&key, 12);
            assert_eq!(placement.tombstone_partition(&key).is_err(), has_moved);
        }
    }

    #[test]
    fn a_partial_sample_that_several_partitioners_explain_cannot_place_other_tombstones() {
        let agree = |number: &i32| Crc32.partition(&key(*number), 2) == Murmur2.partition(&key(*number), 2);
        let hot = (0..).find(agree).unwrap();
        let other = (0..).find(|number| !agree(number)).unwrap();
        let sample = KeySample { is_complete: false, ..sample(2, &[(hot..hot + 1, Crc32, 2)]) };
        let placement = sample.explain().unwrap();
        assert!(placement.tombstone_partition(&key(hot)).is_ok());
        assert!(placement.tombstone_partition(&key(other)).is_err());
    }
}
