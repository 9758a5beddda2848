use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use metadata::PartitionImage;
use model::{BatchBuilder, Batches, BrokerEpoch, BrokerId, Millis, Records, TopicPartition};
use storage::cleaner::{CleanerOptions, LogCleaner, Pace};
use storage::fs::Fs;
use storage::log::{CleanupPolicy, LogConfig};
use storage::log_manager::{LogManager, LogManagerOptions, Random};
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};
use timebase::Monotonic;

use super::*;
use crate::partition::LeaderOffsets;
use crate::testing::{NOW, TOPIC_ID, host};

const EPOCH: LeaderEpoch = LeaderEpoch(0);

/// The cleaner's clock, long after any fetch.
struct Later {
    /// Number of calls of `is_stopping` that still return false.
    checks_left: AtomicI64,
}

impl Pace for Later {
    fn now(&self) -> Millis {
        NOW
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(1 << 40)
    }

    fn did_io(&self, _: u64) {}

    fn is_stopping(&self) -> bool {
        self.checks_left.fetch_sub(1, Ordering::Relaxed) <= 0
    }
}

/// Returns a configuration with one batch per segment, in which the second compaction removes a tombstone.
fn config() -> LogConfig {
    LogConfig {
        cleanup_policy: CleanupPolicy { compact: true, delete: false },
        segment_bytes: 100,
        delete_retention_ms: 0,
        min_cleanable_dirty_ratio: 0.0,
        flush_messages: i64::MAX,
        ..LogConfig::default()
    }
}

#[derive(Debug)]
struct Counting(u128);

impl Random for Counting {
    fn next_u128(&mut self) -> u128 {
        self.0 += 1 << 100;
        self.0
    }
}

fn log_manager(fs: &SimFs) -> Arc<LogManager> {
    let options = LogManagerOptions {
        log_dirs: vec!["/one".into(), "/two".into()],
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counting(0),
    };
    Arc::new(LogManager::open(Arc::new(fs.clone()), options).unwrap())
}

struct Replica {
    fs: SimFs,
    partition: Arc<Partition>,
}

impl Replica {
    /// Every replica is broker 1 to itself and broker 2 to the other.
    fn new(leader: i32, isr: &[i32]) -> Self {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let (replicas, isr) = (vec![BrokerId(1), BrokerId(2)], isr.iter().copied().map(BrokerId).collect());
        let image =
            PartitionImage { replicas, isr, leader: Some(BrokerId(leader)), ..PartitionImage::default() };
        let (id, host) = (TopicPartition::new("keys", 0), host(log_manager(&fs), &config()));
        Self { fs, partition: Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config().into())) }
    }

    fn write(&self, key: u8, value: Option<&[u8]>) {
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, Some(&[key]), value, &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&config(), true), NOW).unwrap();
        self.partition.append_as_leader(&batch, false, NOW).unwrap();
    }

    fn compact(&self) {
        assert!(self.compact_until(i64::MAX));
    }

    /// Returns whether the run was completed.
    fn compact_until(&self, checks: i64) -> bool {
        let log = self.partition.open_local(NOW).unwrap();
        let handle = log.lock().unwrap().flush_handle();
        handle.files.iter().for_each(|file| file.sync_data().unwrap());
        handle.dirs.iter().for_each(|dir| self.fs.sync_dir(dir).unwrap());
        log.lock().unwrap().mark_flushed(handle.up_to);
        let cleaner =
            LogCleaner::new(Arc::clone(&self.partition.host.log_manager), CleanerOptions::default(), 1);
        cleaner.clean_filthiest(&Later { checks_left: checks.into() }).is_some()
    }

    /// Writes a tombstone for the key, and compacts until it is gone.
    fn erase(&self, key: u8) {
        self.write(key, None);
        for _ in 0..2 {
            self.write(b'z', Some(b"filler"));
            self.compact();
        }
    }

    /// Fetches one batch. Returns whether the leader had anything to say.
    fn fetch_from(&self, leader: &Self) -> bool {
        let position = self.partition.fetch_position(EPOCH, NOW).unwrap();
        let replica = ReplicaState {
            id: BrokerId(2),
            broker_epoch: BrokerEpoch(1),
            log_start_offset: position.log_start_offset,
            durable_end: position.durable_end,
        };
        let request = ReadRequest {
            last_fetched_epoch: position.last_fetched_epoch,
            ..ReadRequest::by_leader(position.offset, 1)
        };
        let read = leader.partition.locate_for_replica(replica, request, 0, NOW).unwrap();
        if let Some(diverging) = read.diverging_epoch {
            self.partition.truncate_as_follower(EPOCH, diverging, NOW).unwrap();
            return true;
        }
        let mut records = Vec::new();
        read.slice.iter().for_each(|slice| slice.read_to(&mut records).unwrap());
        let offsets =
            LeaderOffsets { high_watermark: read.high_watermark, log_start_offset: read.log_start_offset };
        self.partition.append_as_follower(EPOCH, records.into(), offsets, NOW).unwrap();
        read.slice.is_some()
    }

    fn catch_up_with(&self, leader: &Self) {
        assert!((0..50).any(|_| !self.fetch_from(leader)), "the follower never catches up");
    }

    /// Returns the keys of all records except the fillers.
    fn keys(&self) -> String {
        let log = self.partition.open_local(NOW).unwrap();
        let log = log.lock().unwrap();
        let (mut from, mut bytes) = (log.log_start_offset(), Vec::new());
        while from < log.log_end_offset() {
            let read = log.read(from, log.log_end_offset(), 1 << 20, true).unwrap();
            read.slice.unwrap().read_to(&mut bytes).unwrap();
            from = read.next_offset;
        }
        let records = Batches::new(&bytes).map(Result::unwrap).flat_map(|(header, batch)| {
            Records::new(&batch[model::BATCH_HEADER_LEN..], header.records_count)
        });
        records.map(|record| char::from(record.unwrap().key.unwrap()[0])).filter(|key| *key != 'z').collect()
    }
}

fn leader_of(keys: &str) -> Replica {
    let leader = Replica::new(1, &[1]);
    keys.bytes().for_each(|key| leader.write(key, Some(b"value")));
    leader
}

#[test]
fn a_follower_that_missed_a_tombstone_fetches_the_log_again() {
    let (leader, follower) = (leader_of("abc"), Replica::new(2, &[2]));
    // It stops in the middle of its first copy, which it takes from another replica.
    let earlier_leader = leader_of("abc");
    assert!(follower.fetch_from(&earlier_leader) && follower.fetch_from(&earlier_leader));
    leader.erase(b'a');
    assert_eq!((leader.keys().as_str(), follower.keys().as_str()), ("bc", "ab"));
    follower.catch_up_with(&leader);
    assert_eq!(follower.keys(), "bc");
}

#[test]
fn a_move_between_directories_that_missed_a_tombstone_starts_over() {
    let replica = leader_of("abc");
    let (partition, logs) = (&replica.partition, &replica.partition.host.log_manager);
    assert!(logs.dirs().iter().any(|dir| logs.begin_move(partition.id(), dir).unwrap()));
    assert!(!partition.copy_some(1, NOW).unwrap().is_complete);
    replica.erase(b'a');
    assert!((0..50).any(|_| partition.finish_move(1, NOW).unwrap()));
    assert_eq!(replica.keys(), "bc");
}

#[test]
fn a_move_between_directories_starts_over_with_its_log() {
    let (leader, follower) = (leader_of("abc"), Replica::new(2, &[2]));
    assert!(follower.fetch_from(&leader_of("abc")));
    let (partition, logs) = (&follower.partition, &follower.partition.host.log_manager);
    assert!(logs.dirs().iter().any(|dir| logs.begin_move(partition.id(), dir).unwrap()));
    partition.copy_some(1, NOW).unwrap();
    leader.erase(b'a');
    // The first fetch discards the log, and the second brings only what is left of the deleted record.
    assert!(follower.fetch_from(&leader) && follower.fetch_from(&leader));
    assert!((0..50).any(|_| partition.finish_move(1, NOW).unwrap()));
    follower.catch_up_with(&leader);
    assert_eq!(follower.keys(), "bc");
}

#[test]
fn an_in_sync_follower_keeps_its_log_when_the_leader_is_unsure_of_its_tombstones() {
    let (source, follower) = (leader_of("abc"), Replica::new(2, &[2]));
    source.erase(b'c');
    assert!(follower.fetch_from(&source));
    for (isr, keys) in [(&[1, 2][..], "ab"), (&[1], "")] {
        // The leader copied a compacted log, and has not learned a high watermark.
        let leader = Replica::new(2, &[2]);
        leader.catch_up_with(&source);
        let mut image = PartitionImage::clone(&leader.partition.lock().image);
        (image.leader, image.leader_epoch) = (Some(BrokerId(1)), LeaderEpoch(1));
        image.isr = isr.iter().copied().map(BrokerId).collect();
        if let Some(open) = &mut leader.partition.lock().open
            && let crate::partition::open::Role::Follower { high_watermark, .. } = &mut open.role
        {
            *high_watermark = Offset(0);
        }
        leader.partition.follow(&Arc::new(image));
        follower.fetch_from(&leader);
        assert_eq!(follower.keys(), keys);
    }
}

#[test]
fn a_follower_starts_over_if_it_must_truncate_what_it_has_compacted() {
    for has_crashed in [false, true] {
        let (leader, follower) = (leader_of("aazz"), Replica::new(2, &[2]));
        follower.catch_up_with(&leader);
        follower.compact();
        if has_crashed
            && let Some(open) = &mut follower.partition.lock().open
            && let crate::partition::open::Role::Follower { high_watermark, .. } = &mut open.role
        {
            *high_watermark = Offset(0);
        }
        // A replica that has only the first record was elected.
        let leader = leader_of("a");
        follower.catch_up_with(&leader);
        assert_eq!(follower.keys(), "a");
    }
}

#[test]
fn a_follower_starts_over_if_it_must_truncate_what_an_interrupted_compaction_has_read() {
    let mut is_interrupted_after_removal = false;
    for checks in 0..30 {
        let follower = Replica::new(2, &[2]);
        follower.catch_up_with(&leader_of("abazz"));
        let is_interrupted = !follower.compact_until(checks);
        is_interrupted_after_removal |= is_interrupted && follower.keys() == "ba";
        follower.catch_up_with(&leader_of("ab"));
        assert_eq!(follower.keys(), "ab", "after {checks} checks");
    }
    assert!(is_interrupted_after_removal);
}
