//! Readers of the cache in simulated time. Each batch has one offset.

use std::collections::VecDeque;

use model::Uuid;

use super::*;

const MIB: usize = 1 << 20;
const BYTES_MAX: usize = 64 * MIB;
const LEASED_BYTES_MAX: usize = BYTES_MAX / 4 * 3;

impl Default for CacheEntries {
    fn default() -> Self {
        Self::new(BYTES_MAX)
    }
}

fn cache_key(partition: usize, offset: i64) -> CacheKey {
    (((Uuid([1; 16]), partition as i32), LeaderEpoch(0), false), Offset(offset))
}

/// The cache, with a store that responds at once.
struct Broker {
    entries: CacheEntries,
    now: Instant,
    batch_bytes: usize,
    zeros: Bytes,
    /// The waiting reads of fast readers and of slow ones.
    queues: [VecDeque<CacheKey>; 2],
    downloaded: usize,
}

impl Broker {
    fn new(batch_bytes: usize) -> Self {
        let (entries, queues) = Default::default();
        let zeros = Bytes::from(vec![0; batch_bytes.max(MIB)]);
        Self { entries, now: Instant::now(), batch_bytes, zeros, queues, downloaded: 0 }
    }

    /// Returns the number of batches that a fetch finds.
    fn fetch(&mut self, partition: usize, offset: i64) -> i64 {
        let key = cache_key(partition, offset);
        match self.entries.lookup(key, self.now).0 {
            Found::Cached { next_offset, .. } => return next_offset.0 - offset,
            Found::Nothing => self.queues[usize::from(self.entries.is_slow(key))].push_back(key),
            Found::Pending | Found::Failed(_) => {}
        }
        0
    }

    /// Completes the reads that have space, and lets time pass.
    fn run(&mut self, ms: u64) {
        for queue in [0, 1] {
            while let Some(&key) = self.queues[queue].front()
                && (queue == 0 || self.entries.check_lease(self.now).is_ok())
                && let Ok(reserved) = self.entries.reserve(key, MIB, !self.queues[1].is_empty(), self.now)
            {
                self.queues[queue].pop_front();
                let count = (reserved.max_bytes / self.batch_bytes).max(1);
                let slice = LogSlice::of_bytes(self.zeros.slice(..count * self.batch_bytes));
                self.downloaded += slice.len();
                let batches = RemoteBatches { slice, aborted_transactions: Vec::new() };
                let next_offset = Offset(key.1.0 + count as i64);
                let result = ReadResult::Cached { batches, next_offset, is_last: false };
                self.entries.complete_read(key, result, self.now);
                assert!(self.entries.bytes() <= BYTES_MAX + self.batch_bytes);
            }
        }
        self.now += Duration::from_millis(ms);
        self.entries.evict_expired(self.now);
    }

    /// Looks up all partitions, but delivers only 4 MiB, from those that have waited longest.
    fn respond(&mut self, positions: &mut Vec<(usize, i64)>) {
        let (mut room, mut served) = ((4 * MIB / self.batch_bytes) as i64, Vec::new());
        positions.retain(|&(partition, offset)| {
            let taken = self.fetch(partition, offset).min(room);
            room -= taken;
            served.extend((taken > 0).then_some((partition, offset + taken)));
            taken == 0
        });
        positions.extend(served);
    }
}

#[test]
fn backlog_is_downloaded_once_and_no_partition_starves() {
    for (partitions, batch_bytes) in [(12, 16 << 10), (12, MIB), (100, 16 << 10), (100, MIB)] {
        // Some consumers pause after each response, and others when their queue is full.
        for (pause_ms, responses) in [(400, 1), (4_000, 1), (1_100, 16), (5_000, 16)] {
            let mut broker = Broker::new(batch_bytes);
            let mut positions = (0..partitions).map(|partition| (partition, 0)).collect();
            for response in 1..=250 {
                broker.respond(&mut positions);
                broker.run(if response % responses == 0 { pause_ms } else { 10 });
            }
            let delivered = positions.iter().map(|(_, offset)| *offset as usize * batch_bytes);
            let (least, total) = (delivered.clone().min().unwrap(), delivered.sum::<usize>());
            let case = format!("{partitions} partitions, batches of {batch_bytes}, pauses of {pause_ms} ms");
            assert!(total > 950 * MIB && least > total / partitions / 2, "{case}: {least} of {total}");
            assert!(broker.downloaded <= total + total / 5, "{case}: {} for {total}", broker.downloaded);
        }
    }
}

#[test]
fn slow_consumer_of_many_partitions_does_not_delay_a_fast_one() {
    let mut broker = Broker::new(MIB);
    let mut positions = (1..=100).map(|partition| (partition, 0)).collect();
    for _ in 0..30 {
        broker.respond(&mut positions);
        broker.run(2_000);
    }
    for offset in 0..200 {
        broker.fetch(0, offset);
        broker.run(1);
        assert_eq!(broker.fetch(0, offset), 1);
    }
}

#[test]
fn readers_that_never_advance_lose_their_leases() {
    let mut broker = Broker::new(MIB);
    for _ in 0..LEASED_FOR_MAX.as_secs() {
        for partition in 0..LEASED_BYTES_MAX / MIB {
            broker.fetch(partition, 0);
        }
        assert_eq!(broker.entries.check_lease(broker.now).is_ok(), broker.downloaded == 0);
        broker.run(1_000);
    }
    assert_eq!(broker.entries.check_lease(broker.now), Ok(()));
}

#[test]
fn readers_that_have_gone_delay_others_briefly_and_leave_nothing() {
    let mut broker = Broker::new(16 << 10);
    for partition in 0..=1_030 {
        broker.fetch(partition, 0);
    }
    broker.run(PROTECTED_FOR.as_millis() as u64);
    broker.run(0);
    assert!(broker.fetch(1_030, 0) > 0);
    broker.run(RETAINED_FOR_MIN.as_millis() as u64);
    assert_eq!(broker.entries.bytes(), 0);
    broker.run(RETAINED_FOR_MAX.as_millis() as u64);
    assert!(broker.entries.entries.is_empty());
}

#[test]
fn readers_are_rejected_until_an_entry_is_free() {
    let (mut entries, now) = (CacheEntries::default(), Instant::now());
    let is_admitted = |entries: &mut CacheEntries, partition, now| {
        matches!(entries.lookup(cache_key(partition, 0), now).0, Found::Nothing)
    };
    assert!((0..ENTRIES_MAX).all(|partition| is_admitted(&mut entries, partition, now)));
    assert!(!is_admitted(&mut entries, ENTRIES_MAX, now));
    entries.forget(cache_key(0, 0));
    assert!(is_admitted(&mut entries, ENTRIES_MAX, now));
    entries.complete_read(cache_key(1, 0), ReadResult::nothing(Offset(1)), now);
    assert!(!is_admitted(&mut entries, 0, now), "its reader has not seen it");
    assert!(is_admitted(&mut entries, 0, now + PROTECTED_FOR));
}

#[test]
fn batch_larger_than_the_cache_is_cached_alone() {
    let mut broker = Broker::new(BYTES_MAX + 1);
    assert_eq!([broker.fetch(0, 0), broker.fetch(1, 0)], [0, 0]);
    broker.run(0);
    assert_eq!([broker.fetch(0, 0), broker.fetch(1, 0), broker.fetch(0, 1)], [1, 0, 0]);
    broker.run(0);
    assert_eq!(broker.fetch(1, 0), 1);
}
