//! Reproduces the iteration order of Java's collections. Kafka's coordinator breaks ties in that order, so
//! matching it lets a group migrated from Kafka keep its tasks.

/// Returns the values in the iteration order of a `HashMap<String, …>`. Keys must be unique.
///
/// `capacity` is the map's initial capacity. `grows_late` means that the entries were added with
/// `computeIfAbsent`, which resizes one entry later than `put` and inserts colliding keys at the front of a
/// bucket.
pub(super) fn hash_order<'a, V>(
    entries: impl IntoIterator<Item = (&'a str, V)>,
    capacity: usize,
    grows_late: bool,
) -> Vec<V> {
    let mut hashed: Vec<(usize, V)> =
        entries.into_iter().map(|(key, value)| (spread_hash(key) as usize, value)).collect();
    let mut buckets = capacity.max(1).next_power_of_two();
    while hashed.len().saturating_sub(usize::from(grows_late)) > buckets * 3 / 4 {
        buckets *= 2;
    }
    if grows_late {
        hashed.reverse();
    }
    hashed.sort_by_key(|(hash, _)| hash & (buckets - 1));
    hashed.into_iter().map(|(_, value)| value).collect()
}

fn spread_hash(text: &str) -> u32 {
    let hash = text.encode_utf16().fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
    hash ^ (hash >> 16)
}

/// Mimics Java's `PriorityQueue`, in which the order of equal elements depends on the insertion order.
#[derive(Debug)]
pub(super) struct Heap<K, V>(Vec<(K, V)>);

impl<K: PartialOrd + Copy, V: Copy> Heap<K, V> {
    pub(super) fn new(elements: impl IntoIterator<Item = (K, V)>) -> Self {
        let mut heap = Self(Vec::new());
        elements.into_iter().for_each(|(key, value)| heap.push(key, value));
        heap
    }

    pub(super) fn push(&mut self, key: K, value: V) {
        self.0.push((key, value));
        let mut idx = self.0.len() - 1;
        while idx > 0 {
            let parent = (idx - 1) / 2;
            if key >= self.0[parent].0 {
                break;
            }
            self.0.swap(idx, parent);
            idx = parent;
        }
    }

    pub(super) fn pop(&mut self) -> Option<(K, V)> {
        if self.0.is_empty() {
            return None;
        }
        let least = self.0.swap_remove(0);
        let mut idx = 0;
        loop {
            let (left, right) = (2 * idx + 1, 2 * idx + 2);
            let Some(mut child) = Some(left).filter(|left| *left < self.0.len()) else { break };
            if right < self.0.len() && self.0[left].0 > self.0[right].0 {
                child = right;
            }
            if self.0[idx].0 <= self.0[child].0 {
                break;
            }
            self.0.swap(idx, child);
            idx = child;
        }
        Some(least)
    }
}
