//! The intact log directories that the fuzzer damages, written by the storage engine itself.

use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use model::{
    BatchBuilder, BrokerId, EndTxnMarker, LeaderEpoch, Millis, ProducerEpoch, ProducerId, TopicPartition,
    TransactionMarker, Uuid,
};
use storage::fs::Fs;
use storage::log_manager::{LogManagerError, LogManagerOptions, Random};
use storage::sim_fs::SimFs;
use storage::validate::{ValidBatch, ValidationRules, validate};
use storage::{Log, LogConfig, LogManager, ManagedLog};

use super::edit::store;

pub(super) const NOW: Millis = Millis(1_000);
pub(super) const PARTITIONS: i32 = 2;
const ROOT: &str = "/data";
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// Flush rounds. Each appends one batch to every log.
const ROUNDS: i32 = 14;

pub(super) struct Image {
    pub(super) fs: SimFs,
    /// All files of the log directory, sorted.
    pub(super) files: Vec<PathBuf>,
    /// The batches of each partition.
    pub(super) contents: Vec<Vec<u8>>,
}

/// The directory after a power loss, after a process crash, and after a clean shutdown.
pub(super) static IMAGES: LazyLock<[Image; 3]> = LazyLock::new(|| {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    fs.set_large_pages(false);
    boot(&fs, "first");
    let manager = open_manager(&fs).unwrap();
    let logs: Vec<_> = (0..PARTITIONS).map(|partition| open_log(&manager, partition).unwrap()).collect();
    for round in 0..ROUNDS {
        for log in &logs {
            append(&mut log.lock().unwrap(), round);
            log.request_flush();
        }
        let mut flush = logs[0].dir().flusher().begin_round().unwrap();
        flush.sync();
        flush.end();
        if round == ROUNDS / 2 {
            logs.iter().for_each(|log| log.set_high_watermark(model::Offset(4)));
            manager.write_checkpoints();
        }
    }
    let contents: Vec<_> = logs.iter().map(|log| super::read_all(&log.lock().unwrap()).unwrap()).collect();
    let (power_loss, crash) = (fs.crash(1), fs.crash_of_process());
    boot(&power_loss, "second");
    manager.close(1);
    let images = [power_loss, crash, fs].map(|fs| {
        fs.sync_all();
        Image { files: files_under(&fs, Path::new(ROOT)), fs, contents: contents.clone() }
    });
    for kind in [".log", ".index", ".timeindex", ".txnindex", ".snapshot", "-checkpoint", "journal.0"] {
        assert!(images[0].files.iter().any(|path| path.to_string_lossy().ends_with(kind)), "no {kind} file");
    }
    images
});

#[derive(Debug)]
struct Counter(u128);

impl Random for Counter {
    fn next_u128(&mut self) -> u128 {
        self.0 += 1 << 100;
        self.0
    }
}

pub(super) fn open_manager(fs: &SimFs) -> Result<LogManager, LogManagerError> {
    let options = LogManagerOptions {
        log_dirs: vec![ROOT.into()],
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counter(1 << 90),
    };
    LogManager::open(Arc::new(fs.clone()), options)
}

pub(super) fn open_log(manager: &LogManager, partition: i32) -> Result<Arc<ManagedLog>, LogManagerError> {
    let config = LogConfig {
        segment_bytes: 500,
        index_interval_bytes: 1,
        flush_messages: 1,
        verifies_transactions: false,
        ..LogConfig::default()
    };
    manager.get_or_create(&TopicPartition::new("t", partition), Uuid::from_u128(7), config, NOW)
}

pub(super) fn log_dir(partition: i32) -> PathBuf {
    Path::new(ROOT).join(format!("t-{partition}"))
}

/// Returns a batch of two records whose timestamps increase with `round`.
pub(super) fn batch(mut builder: BatchBuilder, round: i32) -> ValidBatch {
    for index in 0..2 {
        builder.push(NOW.0 + i64::from(2 * round + index), Some(b"k"), Some(b"value"), &[]);
    }
    validate(&builder.build(), &ValidationRules::of(&LogConfig::default(), true), NOW).unwrap()
}

/// Appends, in turn, a transactional batch, an idempotent batch, an abort marker and a plain batch.
fn append(log: &mut Log, round: i32) {
    let leader_epoch = LeaderEpoch(round / 5);
    let producer = |id| BatchBuilder::new().with_producer(ProducerId(id), ProducerEpoch(0), round / 4 * 2);
    let appended = match round % 4 {
        0 => log.append_as_leader(&batch(producer(1).transactional(), round), leader_epoch, NOW),
        1 => log.append_as_leader(&batch(producer(2), round), leader_epoch, NOW),
        2 => {
            let marker = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
            log.append_marker((ProducerId(1), ProducerEpoch(0)), marker, 1, leader_epoch, NOW)
        }
        _ => log.append_as_leader(&batch(BatchBuilder::new(), round), leader_epoch, NOW),
    };
    appended.unwrap();
}

/// Sets the kernel's boot ID, by which recovery tells a process crash from a power loss.
fn boot(fs: &SimFs, id: &str) {
    let path = Path::new(BOOT_ID);
    fs.create_dir_all(path.parent().unwrap()).unwrap();
    store(fs, path, id.as_bytes());
    fs.sync_all();
}

fn files_under(fs: &SimFs, path: &Path) -> Vec<PathBuf> {
    let Ok(mut names) = fs.read_dir(path) else { return vec![path.to_owned()] };
    names.sort();
    names.iter().flat_map(|name| files_under(fs, &path.join(name))).collect()
}
