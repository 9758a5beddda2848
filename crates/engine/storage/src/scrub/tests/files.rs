//! Particular cases of damaged files, on one log with transactions. The replica must serve exactly what it had, by itself or with an intact
//! replica's help, or refuse to serve.

mod changes;
mod headers;
mod removals;

use std::ops::RangeInclusive;
use std::path::Path;

use log_config::CleanupPolicy;
use model::{BatchHeader, EndTxnMarker, ProducerEpoch, ProducerId, TransactionMarker};

use super::*;
use crate::AbortedTxn;
use crate::fs::read_exact_at;
use crate::log_manager::{LogManagerError, Redundancy};

const TOPIC_ID: Uuid = Uuid::from_u128(7 << 100);
const START: Offset = Offset(3);
const OFFSETS: RangeInclusive<i64> = 0..=59;
const END: Offset = Offset(*OFFSETS.end() + 1);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Harm {
    /// At this share of the file, in percent.
    FlippedBit(u64),
    Cut,
    Emptied,
    Removed,
}

/// Returns the batch at each offset. Transactions of five batches commit and abort in turn. Compaction has removed some of the first 20.
fn batches(is_compacted: bool) -> Vec<Bytes> {
    let batch = |offset: i64| {
        let (producer, timestamp) = (ProducerId(7), NOW.0 + offset);
        let marker = if offset / 5 % 2 == 0 { TransactionMarker::Commit } else { TransactionMarker::Abort };
        let mut batch = if offset % 5 == 4 {
            EndTxnMarker { marker, coordinator_epoch: 1 }
                .batch(timestamp, producer, ProducerEpoch(0))
                .to_vec()
        } else {
            let mut builder =
                BatchBuilder::new().with_producer(producer, ProducerEpoch(0), offset as i32).transactional();
            builder.push(timestamp, Some(b"key"), Some(b"some bytes"), &[]);
            builder.build().to_vec()
        };
        batch[..8].copy_from_slice(&offset.to_be_bytes());
        batch[12..16].copy_from_slice(&(offset as i32 / 17 + 1).to_be_bytes());
        Bytes::from(batch)
    };
    OFFSETS.filter(|offset| !(is_compacted && *offset < 20 && offset % 5 == 2)).map(batch).collect()
}

fn header(batch: &[u8]) -> BatchHeader {
    BatchHeader::parse(batch).unwrap()
}

struct Case {
    batches: Vec<Bytes>,
    config: LogConfig,
}

/// All that a client or another replica can learn from a log.
#[derive(Debug, PartialEq)]
struct View {
    /// The first batch of a read at each offset, with the aborted transactions in it.
    reads: Vec<(Vec<u8>, Vec<AbortedTxn>)>,
    epochs: Vec<Option<LeaderEpoch>>,
    by_timestamp: Vec<Option<Offset>>,
    bounds: (Offset, Offset, Option<Offset>),
}

impl Case {
    fn new(is_compacted: bool) -> Self {
        let cleanup_policy = CleanupPolicy { compact: is_compacted, delete: !is_compacted };
        let config = LogConfig {
            segment_bytes: 1_000,
            index_interval_bytes: 200,
            flush_messages: 1,
            cleanup_policy,
            ..LogConfig::default()
        };
        Self { batches: batches(is_compacted), config }
    }

    fn open(&self, logs: &LogManager, now: Millis) -> Result<Arc<ManagedLog>, LogManagerError> {
        logs.get_or_create(&TopicPartition::new("t", 0), TOPIC_ID, self.config.clone(), now)
    }

    fn write(&self, log: &Arc<ManagedLog>, batch: &Bytes) {
        log.lock().unwrap().append_as_follower(batch.clone(), NOW).unwrap();
        log.request_flush();
        while let Some(mut round) = log.dir().flusher().begin_round() {
            round.sync();
            round.end();
        }
    }

    /// Returns the disk after a power cut, with the last batches only in the journal, and after a clean stop.
    fn disks(&self) -> [SimFs; 2] {
        let fs = SimFs::new();
        let logs = manager(&fs);
        let log = self.open(&logs, NOW).unwrap();
        logs.write_checkpoints();
        let (old, new) = self.batches.split_at(self.batches.len() - 3);
        old.iter().for_each(|batch| self.write(&log, batch));
        log.lock().unwrap().delete_records_before(START).unwrap();
        log.lock().unwrap().sync().unwrap();
        logs.write_checkpoints();
        fs.sync_all();
        new.iter().for_each(|batch| self.write(&log, batch));
        // Until a checkpoint counts a batch, damage to it looks like a write that the power cut has torn.
        log.set_high_watermark(Offset(OFFSETS.end() + 1));
        logs.write_checkpoints();
        let after_cut = fs.only_synced();
        logs.close(5);
        fs.sync_all();
        [after_cut, fs.only_synced()]
    }

    /// Returns the view after any repair, and whether damage was reported. `None` stands for a directory that has left the ISRs.
    fn recover(&self, fs: &SimFs) -> Option<(View, bool)> {
        self.reopen(&Arc::new(Some(manager(fs)).filter(|logs| !logs.is_restored())?))
    }

    fn reopen(&self, logs: &Arc<LogManager>) -> Option<(View, bool)> {
        let log = self.open(logs, NOW).unwrap_or_else(|_| {
            logs.set_redundancy(&TopicPartition::new("t", 0), Redundancy::OutOfSync);
            logs.allow_replacement(&TopicPartition::new("t", 0));
            let log = self.open(logs, Millis(NOW.0 + 60_000)).unwrap();
            let end = log.lock().unwrap().log_end_offset();
            self.batches
                .iter()
                .filter(|it| header(it).base_offset >= end)
                .for_each(|batch| self.write(&log, batch));
            log
        });
        self.serve(logs, &log)
    }

    /// Like [`Self::recover`], for a log that is open.
    fn serve(&self, logs: &Arc<LogManager>, log: &Arc<ManagedLog>) -> Option<(View, bool)> {
        // It leads.
        log.lock().unwrap().assign_epoch_start(LeaderEpoch(16));
        let scrubber = Scrubber::load(Arc::clone(logs), Arc::clone(log.dir()));
        let copy = |offset: Offset| self.batches.iter().find(|it| header(it).base_offset >= offset).cloned();
        for _ in 0..5 {
            match view(log) {
                Ok(view) => return Some((view, log.dir().found_damage().count > 0)),
                Err(error) => log.check_disk(&error),
            }
            scrubber.examine_suspects(&|_: &_| Some((log.topic_id(), self.config.clone())), &Fixed);
            for damage in scrubber.damaged_logs().into_iter().flat_map(|(_, damage)| damage) {
                match repair(log, damage.segment, &mut |_| Ok(Some(Box::new(copy))), &Fixed) {
                    // The broker copies the whole log again.
                    Err(RepairError::CompactedDifferently) => return None,
                    repaired => repaired.unwrap(),
                }
            }
        }
        panic!("the log stays unreadable: {:?}", view(log).err());
    }
}

/// Opens the log of `case` after a clean stop.
fn opened(case: &Case, disk: &SimFs) -> (SimFs, Arc<LogManager>, Arc<ManagedLog>) {
    let fs = disk.only_synced();
    let logs = Arc::new(manager(&fs));
    let log = case.open(&logs, NOW).unwrap();
    (fs, logs, log)
}

fn view(log: &ManagedLog) -> Result<View, StorageError> {
    let offsets = || (START.0..=*OFFSETS.end()).map(Offset);
    let read = |offset| {
        let read = log.lock().unwrap().read(offset, Offset(i64::MAX), 300, true)?;
        let (slice, mut bytes) = (read.slice.unwrap(), Vec::new());
        read.extent.map_or(Ok(()), |extent| check_read(log, &slice, &extent).map(drop))?;
        slice.read_to(&mut bytes).unwrap();
        bytes.truncate(header(&bytes).size());
        let end = header(&bytes).next_offset();
        Ok((bytes, log.lock().unwrap().aborted_transactions(offset, end)?))
    };
    let reads = offsets().map(read).collect::<Result<_, StorageError>>()?;
    let end = log.lock().unwrap().log_end_offset();
    let by_timestamp = offsets().map(|offset| {
        Ok(log.lock().unwrap().offset_for_timestamp(NOW.0 + offset.0, end)?.map(|it| it.offset))
    });
    let by_timestamp = by_timestamp.collect::<Result<_, StorageError>>()?;
    let mut log = log.lock().unwrap();
    // The offset that compaction has removed is the first of an epoch, and only the checkpoint knows that.
    let epochs =
        offsets().filter(|offset| offset.0 != 17).map(|offset| log.epoch_for_offset(offset)).collect();
    Ok(View {
        reads,
        epochs,
        by_timestamp,
        bounds: (log.log_start_offset(), end, log.first_unstable_offset(end)),
    })
}

fn files(fs: &SimFs) -> Vec<PathBuf> {
    let list = |dir: &'static str| {
        fs.read_dir(Path::new(dir)).unwrap().into_iter().map(move |name| Path::new(dir).join(name))
    };
    list("/a")
        .chain(list("/a/t-0"))
        .filter(|path| fs.read_dir(path).is_err() && fs.file_len(path).unwrap() > 0)
        .collect()
}

fn harm(fs: &SimFs, path: &Path, harm: Harm) {
    let file = fs.open(path, Open::Write).unwrap();
    let mut bytes = vec![0; file.len().unwrap() as usize];
    read_exact_at(&*file, &mut bytes, 0).unwrap();
    // Nothing tells damage to a journal's last frame from a write that the power cut has torn.
    let last_frame = bytes.windows(4).rposition(|it| it == b"OTJ1").filter(|at| *at > 0);
    let len = last_frame.unwrap_or(bytes.len()) as u64;
    match harm {
        Harm::FlippedBit(share) => {
            fs.flip_bits(path, (len * share / 100) as usize, 1 << (share % 7)).unwrap();
        }
        Harm::Cut => file.set_len(len / 2).unwrap(),
        Harm::Emptied => file.set_len(0).unwrap(),
        Harm::Removed => fs.remove_file(path).unwrap(),
    }
}

#[test]
fn a_lost_journal_is_noticed() {
    let case = Case::new(false);
    let [disk, _] = case.disks();
    for how in [Harm::Cut, Harm::Emptied, Harm::Removed] {
        let fs = disk.only_synced();
        harm(&fs, Path::new("/a/.flush-journal.0"), how);
        assert_eq!(case.recover(&fs), None, "{how:?}");
    }
}

#[test]
fn a_lost_directory_does_not_pass_for_a_new_log() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    disk.remove_dir_all(Path::new("/a/t-0")).unwrap();
    disk.sync_all();
    assert!(case.open(&manager(&disk.only_synced()), NOW).is_err());
    assert_eq!(case.recover(&disk), Some((intact, true)));
}

#[test]
fn a_pending_deletion_does_not_explain_a_lost_compacted_segment() {
    let case = Case::new(true);
    let [_, disk] = case.disks();
    disk.open(Path::new("/a/t-0/00000000000000000000.log.deleted"), Open::CreateNew).unwrap();
    disk.sync_all();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    for path in files(&disk).iter().filter(|path| path.extension().is_some_and(|it| it == "log")) {
        let fs = disk.only_synced();
        harm(&fs, path, Harm::Removed);
        assert!(case.recover(&fs).is_none_or(|(found, _)| found == intact), "{}", path.display());
    }
}

#[test]
fn a_segment_that_is_lost_with_its_indexes_is_no_gap() {
    for is_compacted in [false, true] {
        let case = Case::new(is_compacted);
        let [_, disk] = case.disks();
        let (intact, _) = case.recover(&disk.only_synced()).unwrap();
        for segment in files(&disk).iter().filter(|path| path.extension().is_some_and(|it| it == "log")) {
            let fs = disk.only_synced();
            files(&fs)
                .iter()
                .filter(|it| it.file_stem() == segment.file_stem())
                .for_each(|path| fs.remove_file(path).unwrap());
            let is_repaired = case.recover(&fs).map(|(found, is_reported)| found == intact && is_reported);
            assert!(is_repaired.unwrap_or(is_compacted), "{}", segment.display());
        }
    }
}

#[test]
fn giving_up_a_marker_keeps_the_outcome_of_its_transaction() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    // A commit that an abort follows, and an abort that a commit follows.
    for (offset, marker) in [(24, TransactionMarker::Commit), (29, TransactionMarker::Abort)] {
        let fs = disk.only_synced();
        let logs = Arc::new(manager(&fs));
        let log = case.open(&logs, NOW).unwrap();
        let read = || log.lock().unwrap().read(Offset(offset), Offset(i64::MAX), 1, true).unwrap();
        let (segment, position) = (read().extent.unwrap().segment, read().slice.unwrap().position() as usize);
        fs.flip_bits(Path::new(&format!("/a/t-0/{:020}.log", segment.0)), position + 16, 1).unwrap();
        let scrubber = Scrubber::load(Arc::clone(&logs), Arc::clone(log.dir()));
        scrubber.run_pass(&Fixed);
        scrubber.examine_suspects(&|_: &_| Some((log.topic_id(), case.config.clone())), &Fixed);
        repair(&log, segment, &mut |_| Ok(None), &Fixed).unwrap();

        let mut batch = Vec::new();
        read().slice.unwrap().read_to(&mut batch).unwrap();
        let found = EndTxnMarker::of_batch(&header(&batch), &batch).unwrap().map(|it| it.marker);
        assert_eq!(
            (found, header(&batch).producer_id, header(&batch).base_offset),
            (Some(marker), ProducerId(7), Offset(offset))
        );
    }
}
