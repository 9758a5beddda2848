//! A log manager on a simulated disk, with one compacted log and its history.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use bytes::Bytes;
use model::{
    BatchBuilder, BrokerId, Compression, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch,
    ProducerId, TopicPartition, TransactionMarker, Uuid,
};
use timebase::Monotonic;

use super::history::{Found, History, Kind, Reader, Written, read};
use crate::cleaner::{CleanedLog, CleanerOptions, LogCleaner, Pace};
use crate::fs::Fs;
use crate::log::{CleanupPolicy, LogConfig};
use crate::log_manager::{LogManager, LogManagerOptions, ManagedLog, Random};
use crate::sim_fs::SimFs;
use crate::validate::ValidBatch;

pub(super) const DIR: &str = "/data/orders-0";

pub(super) fn partition() -> TopicPartition {
    TopicPartition::new("orders", 0)
}

pub(super) fn compacted() -> LogConfig {
    LogConfig {
        segment_bytes: 2_000,
        index_interval_bytes: 200,
        cleanup_policy: CleanupPolicy { compact: true, delete: false },
        min_cleanable_dirty_ratio: 0.0,
        delete_retention_ms: 1_000,
        verifies_transactions: false,
        file_delete_delay_ms: 0,
        ..LogConfig::default()
    }
}

#[derive(Debug)]
struct Same;

impl Random for Same {
    fn next_u128(&mut self) -> u128 {
        1 << 100
    }
}

/// A clock that the test controls.
#[derive(Debug, Default)]
pub(super) struct TestPace {
    pub(super) now: AtomicI64,
    pub(super) bytes: AtomicU64,
}

impl Pace for TestPace {
    fn now(&self) -> Millis {
        Millis(self.now.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(self.now().0)
    }

    fn did_io(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn is_stopping(&self) -> bool {
        false
    }
}

pub(super) struct World {
    pub(super) fs: SimFs,
    pub(super) config: LogConfig,
    pub(super) options: CleanerOptions,
    pub(super) cleaner: LogCleaner,
    pub(super) manager: Arc<LogManager>,
    pub(super) log: Arc<ManagedLog>,
    pub(super) history: History,
    pub(super) pace: Arc<TestPace>,
    /// Whether appends are made durable. If so, `commits` says whether they are also committed.
    pub(super) flushes: bool,
    pub(super) commits: bool,
    pub(super) leader_epoch: LeaderEpoch,
}

impl World {
    pub(super) fn new(config: LogConfig) -> Self {
        Self::on(SimFs::new(), config, CleanerOptions::default())
    }

    pub(super) fn on(fs: SimFs, config: LogConfig, options: CleanerOptions) -> Self {
        let (manager, log, cleaner) = open(&fs, &config, options);
        let pace = Arc::new(TestPace::default());
        pace.now.store(10_000, Ordering::Relaxed);
        Self {
            fs,
            config,
            options,
            cleaner,
            manager,
            log,
            history: History::default(),
            pace,
            flushes: true,
            commits: true,
            leader_epoch: LeaderEpoch(1),
        }
    }

    pub(super) fn now(&self) -> Millis {
        self.pace.now()
    }

    pub(super) fn pass(&self, ms: i64) {
        self.pace.now.fetch_add(ms, Ordering::Relaxed);
    }

    /// Writes a batch without a producer ID.
    pub(super) fn write(&mut self, records: &[(u8, Option<u32>)], codec: Compression) -> Offset {
        self.append(records, BatchBuilder::new().with_compression(codec, None), Kind::Plain)
    }

    /// Writes a batch in the producer's transaction.
    pub(super) fn write_in_transaction(&mut self, producer: i64, records: &[(u8, Option<u32>)]) -> Offset {
        let (epoch, sequence) = self.next_of(ProducerId(producer));
        let builder = BatchBuilder::new().with_producer(ProducerId(producer), epoch, sequence);
        self.append(records, builder.transactional(), Kind::Open(producer))
    }

    /// Writes a batch as an idempotent producer, whose ID differs from all transactional ones.
    pub(super) fn write_idempotent(&mut self, producer: i64, records: &[(u8, Option<u32>)]) -> Offset {
        let id = ProducerId(100 + producer);
        let (epoch, sequence) = self.next_of(id);
        let builder = BatchBuilder::new().with_producer(id, epoch, sequence);
        self.append(records, builder, Kind::Plain)
    }

    /// Returns a producer's epoch and next sequence number.
    fn next_of(&self, id: ProducerId) -> (ProducerEpoch, i32) {
        let last = self.log.lock().unwrap().producers().iter().find(|p| p.producer_id == id).cloned();
        last.map_or((ProducerEpoch(0), 0), |entry| (entry.producer_epoch, entry.last_sequence() + 1))
    }

    /// Writes a marker. Producers with odd IDs bump their epoch with each transaction.
    pub(super) fn end_transaction(&mut self, producer: i64, marker: TransactionMarker) {
        let end = EndTxnMarker { marker, coordinator_epoch: 0 };
        let (ProducerEpoch(epoch), _) = self.next_of(ProducerId(producer));
        let has_epochs = producer % 2 == 1;
        let ids = (ProducerId(producer), ProducerEpoch(epoch + i16::from(has_epochs)));
        let version = if has_epochs { 2 } else { 0 };
        let info = self.log.lock().unwrap().append_marker(ids, end, version, self.leader_epoch, self.now());
        self.history.end_transaction(producer, marker, info.unwrap().base_offset);
        self.settle();
    }

    fn append(&mut self, records: &[(u8, Option<u32>)], mut builder: BatchBuilder, kind: Kind) -> Offset {
        let now = self.now();
        for (index, (key, value)) in records.iter().enumerate() {
            let value = value.map(u32::to_be_bytes);
            let headers: &[(&str, Option<&[u8]>)] = if key % 3 == 0 { &[("h", Some(b"x"))] } else { &[] };
            builder.push(
                now.0 + index as i64,
                Some(&[*key]),
                value.as_ref().map(|value| &value[..]),
                headers,
            );
        }
        let batch = valid(builder.build());
        let mut log = self.log.lock().unwrap();
        let base = log.append_as_leader(&batch, self.leader_epoch, now).unwrap().base_offset;
        drop(log);
        for (index, (key, value)) in records.iter().enumerate() {
            let (offset, timestamp) = (base.0 + index as i64, now.0 + index as i64);
            self.history.push(Written { offset, key: *key, value: *value, timestamp, kind });
        }
        self.settle();
        base
    }

    /// Flushes and commits all records, as far as `flushes` and `commits` allow.
    pub(super) fn settle(&self) {
        if !self.flushes {
            return;
        }
        let handle = self.log.lock().unwrap().flush_handle();
        handle.files.iter().for_each(|file| file.sync_data().unwrap());
        handle.dirs.iter().for_each(|dir| self.fs.sync_dir(dir).unwrap());
        let mut log = self.log.lock().unwrap();
        log.mark_flushed(handle.up_to);
        if self.commits {
            self.log.set_high_watermark(log.log_end_offset());
        }
    }

    /// Rolls a new segment, so that the records written so far can be compacted.
    pub(super) fn roll(&mut self) {
        let segments = |world: &Self| world.log.lock().unwrap().segment_count();
        let before = segments(self);
        while segments(self) == before {
            self.write(&[(255, Some(0)); 40], Compression::None);
        }
    }

    pub(super) fn clean(&mut self) -> Option<CleanedLog> {
        let cleaned = self.cleaner.clean_filthiest(&*self.pace);
        self.manager.remove_old_files(Monotonic(self.now().0), 0);
        if let Some(cleaned) = &cleaned {
            let delete_retention_ms = self.config.delete_retention_ms;
            self.history.note_cleaned(cleaned.end_offset, self.now(), delete_retention_ms);
        } else if self.cleaner.uncleanable("/data".as_ref()).partitions > 0 {
            self.history.note_failure(self.log.high_watermark());
        }
        cleaned
    }

    /// Checks the log against the history at both isolation levels.
    pub(super) fn check(&self) {
        let mut log = self.log.lock().unwrap();
        log.check();
        log.producer_state().check_invariants();
        let (start, high_watermark) = (log.log_start_offset(), self.log.high_watermark());
        let last_stable = log.first_unstable_offset(high_watermark).unwrap_or(high_watermark);
        self.history.check_all(&read(&log, high_watermark, Reader::Everything), start, high_watermark);
        let bounds = (start, last_stable.min(high_watermark));
        self.history.check(&read(&log, bounds.1, Reader::Committed), bounds, self.now());
    }

    /// Returns all records that a read-uncommitted reader sees.
    pub(super) fn all(&self) -> Vec<Found> {
        read(&self.log.lock().unwrap(), self.log.high_watermark(), Reader::Everything)
    }

    /// Restarts from `fs` without a clean shutdown. Records that were not durable may be lost.
    pub(super) fn restart_from(&mut self, fs: SimFs) {
        let committed = self.log.high_watermark();
        (self.manager, self.log, self.cleaner) = open(&fs, &self.config, self.options);
        self.fs = fs;
        let end = self.log.lock().unwrap().log_end_offset();
        assert!(end >= committed, "{end} of {committed}");
        self.history.truncate(end);
        (self.flushes, self.commits) = (true, true);
        self.settle();
    }

    pub(super) fn names(&self) -> Vec<String> {
        let mut names = self.fs.read_dir(DIR.as_ref()).unwrap();
        names.sort();
        names
    }
}

fn open(
    fs: &SimFs,
    config: &LogConfig,
    options: CleanerOptions,
) -> (Arc<LogManager>, Arc<ManagedLog>, LogCleaner) {
    let manager = LogManager::open(
        Arc::new(fs.clone()),
        LogManagerOptions {
            log_dirs: vec![PathBuf::from("/data")],
            metadata_log_dir: None,
            node_id: BrokerId(1),
            cluster_id: None,
            random: &mut Same,
        },
    );
    let manager = Arc::new(manager.unwrap());
    let id = Uuid::from_u128(1 << 90);
    let log = manager.get_or_create(&partition(), id, config.clone(), Millis(10_000)).unwrap();
    // The log does not roll a second segment until it is checkpointed.
    manager.write_checkpoints();
    let cleaner = LogCleaner::new(Arc::clone(&manager), options, 42);
    (manager, log, cleaner)
}

pub(super) fn valid(bytes: Bytes) -> ValidBatch {
    let header = model::BatchHeader::parse(&bytes).unwrap();
    ValidBatch { header, bytes, log_append_time: None }
}
