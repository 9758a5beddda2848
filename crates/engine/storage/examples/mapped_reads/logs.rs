//! The logs that are measured.

use std::fs::File;
use std::sync::Arc;

use model::{
    BatchBuilder, BatchHeader, BrokerId, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch,
    ProducerId, TopicPartition, TransactionMarker, Uuid,
};
use storage::cleaner::{CleanerOptions, LogCleaner, Pace};
use storage::fs::{Fs, MapCache, RealFs};
use storage::log::CleanupPolicy;
use storage::log_manager::{LogManagerOptions, Random};
use storage::validate::ValidBatch;
use storage::{Log, LogConfig, LogManager, OpenHint};
use tempfile::TempDir;
use timebase::Monotonic;

use crate::timing::{Cost, repeat, timed, timed_serving};

const NOW: Millis = Millis(1_000_000);
const TOPIC_ID: Uuid = Uuid::from_u128(1 << 100);

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Access {
    Read,
    Map,
}

impl Access {
    fn fs(self) -> Arc<dyn Fs> {
        Arc::new(if self == Self::Map { RealFs::default() } else { RealFs::with_maps(MapCache::new(0)) })
    }
}

fn valid(builder: BatchBuilder) -> ValidBatch {
    let bytes = builder.build();
    ValidBatch { header: BatchHeader::parse(&bytes).unwrap(), bytes, log_append_time: None }
}

/// Builds a batch whose timestamps count up from `first`. There are 10,000 distinct keys.
pub(crate) fn batch(first: i64, records: i64, value_bytes: usize) -> ValidBatch {
    let (mut builder, value) = (BatchBuilder::new(), vec![b'v'; value_bytes]);
    for time in first..first + records {
        builder.push(time, Some(&(time % 10_000).to_be_bytes()), Some(&value), &[]);
    }
    valid(builder)
}

pub(crate) fn append(log: &mut Log, batch: &ValidBatch) {
    log.append_as_leader(batch, LeaderEpoch(0), NOW).unwrap();
}

fn fill(log: &mut Log, records: i64, value_bytes: usize, bytes: u64) {
    while log.size_bytes() < bytes {
        append(log, &batch(log.log_end_offset().0, records, value_bytes));
    }
}

/// A closed log of one segment, in which each record's timestamp is its offset.
pub(crate) struct Sample {
    dir: TempDir,
    pub(crate) records: i64,
    pub(crate) bytes: u64,
}

impl Sample {
    pub(crate) fn new(batch_records: i64, value_bytes: usize, bytes: u64) -> Self {
        let mut sample = Self { dir: tempfile::tempdir().unwrap(), records: 0, bytes };
        let mut log = sample.open(Access::Read);
        fill(&mut log, batch_records, value_bytes, bytes);
        log.close_clean().unwrap();
        sample.records = log.log_end_offset().0;
        sample
    }

    pub(crate) fn open(&self, access: Access) -> Log {
        self.open_with(access, Some(Offset(self.records)), true)
    }

    /// Opens the log as after a crash without a checkpoint, which verifies every checksum.
    pub(crate) fn recover(&self, access: Access) -> Log {
        self.open_with(access, None, false)
    }

    fn open_with(&self, access: Access, recovery_point: Option<Offset>, clean_shutdown: bool) -> Log {
        let hint = OpenHint { recovery_point, log_start_offset: Some(Offset(0)), clean_shutdown };
        let (dir, partition) = (self.dir.path().join("a-0"), TopicPartition::new("a", 0));
        let config = LogConfig { verifies_transactions: false, ..LogConfig::default() };
        Log::open(access.fs(), dir, partition, TOPIC_ID, config, hint, NOW).unwrap().0
    }

    fn segment(&self) -> File {
        File::open(self.dir.path().join("a-0/00000000000000000000.log")).unwrap()
    }

    /// Drops the segment from the page cache.
    pub(crate) fn evict(&self) {
        self.segment().sync_data().unwrap();
        platform::file::evict_from_page_cache(self.segment()).unwrap();
    }

    /// Reads the segment into the page cache.
    pub(crate) fn load(&self) {
        std::io::copy(&mut self.segment(), &mut std::io::sink()).unwrap();
    }
}

/// Measures the search of a transaction index with 10,000 entries.
pub(crate) fn find_aborted(access: Access) -> Cost {
    let sample = Sample::new(1, 10, 1);
    let mut log = sample.open(access);
    let (id, epoch) = (ProducerId(1), ProducerEpoch(0));
    for sequence in 0..10_000 {
        let mut builder = BatchBuilder::new().with_producer(id, epoch, sequence).transactional();
        builder.push(0, None, None, &[]);
        append(&mut log, &valid(builder));
        let abort = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
        log.append_marker((id, epoch), (abort, 0), LeaderEpoch(0), NOW).unwrap();
    }
    let find = |from| log.aborted_transactions(Offset(from), Offset(from + 20)).unwrap();
    timed_serving(|| repeat(0..20_000, find))
}

struct Unthrottled;

impl Pace for Unthrottled {
    fn now(&self) -> Millis {
        NOW
    }

    fn monotonic(&self) -> Monotonic {
        Monotonic(0)
    }

    fn did_io(&self, _: u64) {}

    fn is_stopping(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct FixedId;

impl Random for FixedId {
    fn next_u128(&mut self) -> u128 {
        1 << 100
    }
}

/// Measures one compaction of 64 MiB with records of 200 bytes.
pub(crate) fn compact(access: Access) -> Cost {
    let dir = tempfile::tempdir().unwrap();
    let options = LogManagerOptions {
        log_dirs: vec![dir.path().to_owned()],
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut FixedId,
    };
    let manager = Arc::new(LogManager::open(access.fs(), options).unwrap());
    let cleanup_policy = CleanupPolicy { compact: true, delete: false };
    let config = LogConfig { segment_bytes: 64 << 20, cleanup_policy, ..LogConfig::default() };
    let managed = manager.get_or_create(&TopicPartition::new("a", 0), TOPIC_ID, config, NOW).unwrap();
    manager.write_checkpoints();
    let mut log = managed.lock().unwrap();
    fill(&mut log, 80, 200, 65 << 20);
    let flush = log.flush_handle();
    flush.files.iter().for_each(|file| file.sync_data().unwrap());
    log.mark_flushed(flush.up_to);
    managed.set_high_watermark(flush.up_to);
    drop(log);
    manager.write_checkpoints();
    let cleaner = LogCleaner::new(manager, CleanerOptions::default(), 1);
    timed(|| cleaner.clean_filthiest(&Unthrottled).unwrap().stats.bytes_read >> 20)
}
