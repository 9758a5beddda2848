//! Damage of every kind, and its repair.

mod files;
mod holes;

use std::io::IoSlice;
use std::path::PathBuf;

use bytes::Bytes;
use model::batch::Batches;
use model::{BatchBuilder, BrokerId, LeaderEpoch, Uuid};
use timebase::Monotonic;

use super::*;
use crate::fs::{Fs, Open};
use crate::log::tests::batches::BatchOf;
use crate::log::{LogConfig, TRUST_MS};
use crate::log_manager::{LogManagerOptions, Random};
use crate::sim_fs::SimFs;

const BATCHES: i64 = 12;
const NOW: Millis = Millis(1_000);

#[derive(Debug)]
struct Fixed;

impl Random for Fixed {
    fn next_u128(&mut self) -> u128 {
        1 << 100
    }
}

impl Pace for Fixed {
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

/// Returns the batch of two records that holds `offset`.
fn batch(offset: i64, epoch: i32) -> Bytes {
    let mut batch =
        BatchBuilder::new().with_base_offset(Offset(offset / 2 * 2)).with_leader_epoch(LeaderEpoch(epoch));
    (0..2).for_each(|_| batch.push(NOW.0, None, Some(b"some bytes"), &[]));
    batch.build()
}

fn batch_len() -> usize {
    batch(0, 3).len()
}

fn known(_: &TopicPartition) -> Option<(Uuid, LogConfig)> {
    let segment_bytes = 6 * batch_len() as i32;
    Some((Uuid::from_u128(7), LogConfig { segment_bytes, index_interval_bytes: 200, ..LogConfig::default() }))
}

fn intact_copy(_: &Damage) -> Result<Option<Copies<'static>>, RepairError> {
    Ok(Some(Box::new(|offset| Some(batch(offset.0, 3)))))
}

fn manager(fs: &SimFs) -> LogManager {
    fs.set_flushes_manually(true);
    let (log_dirs, node_id) = (vec!["/a".into()], BrokerId(1));
    let options =
        LogManagerOptions { log_dirs, metadata_log_dir: None, node_id, cluster_id: None, random: &mut Fixed };
    LogManager::open(Arc::new(fs.clone()), options).unwrap()
}

struct Replica {
    fs: SimFs,
    scrubber: Scrubber,
    log: Arc<ManagedLog>,
}

impl Replica {
    /// Creates a log of two segments with six batches each.
    fn new() -> Self {
        let replica = Self::open(SimFs::new());
        replica.scrubber.logs.write_checkpoints();
        let mut log = replica.log.lock().unwrap();
        (0..BATCHES).for_each(|index| _ = log.append_as_follower(batch(2 * index, 3), NOW).unwrap());
        log.sync().unwrap();
        drop(log);
        replica.scrubber.logs.write_checkpoints();
        replica
    }

    fn open(fs: SimFs) -> Self {
        Self::open_as(fs, known)
    }

    fn open_as(fs: SimFs, known: fn(&TopicPartition) -> Option<(Uuid, LogConfig)>) -> Self {
        let logs = Arc::new(manager(&fs));
        let partition = TopicPartition::new("t", 0);
        let (id, config) = known(&partition).unwrap();
        let log = logs.get_or_create(&partition, id, config, NOW).unwrap();
        Self { fs, scrubber: Scrubber::load(logs, Arc::clone(log.dir())), log }
    }

    fn flip(&self, index: usize, at: usize, mask: u8) {
        let path = PathBuf::from(format!("/a/t-0/{:020}.log", index / 6 * 12));
        self.fs.flip_bits(&path, index % 6 * batch_len() + at, mask).unwrap();
    }

    fn examine(&self) -> Vec<(i64, i64)> {
        self.scrubber.examine_suspects(&known, &Fixed);
        self.scrubber
            .damaged_logs()
            .into_iter()
            .flat_map(|(_, damage)| damage)
            .map(|it| (it.from.0, it.to.0))
            .collect()
    }

    fn scrub(&self) -> Vec<(i64, i64)> {
        self.scrubber.run_pass(&Fixed);
        self.examine()
    }

    fn read(&self, from: i64) -> Result<Vec<u8>, StorageError> {
        let (mut bytes, mut next) = (Vec::new(), Offset(from));
        while next < Offset(2 * BATCHES) {
            let read = self.log.lock().unwrap().read(next, Offset(i64::MAX), 3 * batch_len(), true)?;
            read.slice.unwrap().read_to(&mut bytes).unwrap();
            next = read.next_offset;
        }
        Ok(bytes)
    }
}

fn batches_from(offset: i64) -> Vec<u8> {
    (offset / 2..BATCHES).flat_map(|index| batch(2 * index, 3)).collect()
}

#[test]
fn a_flipped_bit_anywhere_in_a_batch_is_located_exactly_and_repaired() {
    for (index, at) in [2, 8].into_iter().flat_map(|index| (0..batch_len()).map(move |at| (index, at))) {
        let (replica, first) = (Replica::new(), 2 * index as i64);
        replica.flip(index, at, 1 << (at % 8));
        assert_eq!(replica.scrub(), [(first, first + 2)], "byte {at}");
        assert!(
            matches!(replica.read(0), Err(StorageError::Damaged { damage, .. }) if damage.from.0 == first)
        );
        assert_eq!(replica.read(first + 2).unwrap(), batches_from(first + 2));
        repair(&replica.log, Offset(first / 12 * 12), &mut intact_copy, &Fixed).unwrap();
        assert_eq!((replica.scrub(), replica.read(0).unwrap()), (vec![], batches_from(0)));
    }
}

#[test]
fn reads_reveal_damage_and_a_restart_remembers_it() {
    let replica = Replica::new();
    replica.flip(1, 8, 0x10);
    replica.log.check_disk(&replica.read(2).unwrap_err());
    replica.flip(9, batch_len() - 3, 1);
    (0..3).for_each(|_| replica.log.note_old_read(Offset(18), 1));
    assert_eq!(replica.examine(), [(2, 4), (18, 20)]);
    assert_eq!(Replica::open(replica.fs.crash_of_process()).examine(), [(2, 4), (18, 20)]);
}

#[test]
fn records_are_damaged_only_while_the_disk_cannot_read_them() {
    let replica = Replica::new();
    replica.flip(9, batch_len() - 3, 1);
    assert_eq!(replica.scrub(), [(18, 20)]);
    let fail_read = |after| {
        replica.log.dir().suspect(replica.log.partition(), Offset(0), Suspicion::Invalid);
        replica.fs.fail_read(Some(after));
        let found = replica.examine();
        assert_eq!(replica.fs.fail_read(None), None, "no failed read counts as damage");
        found
    };
    assert_eq!((0..).map(fail_read).find(|found| found.len() > 1).unwrap(), [(0, 12), (18, 20)]);

    replica.fs.fail_read(Some(0));
    replica.scrubber.retry_unreadable(&Fixed);
    assert_eq!(replica.examine(), [(0, 12), (18, 20)]);
    replica.scrubber.retry_unreadable(&Fixed);
    assert_eq!(replica.examine(), [(18, 20)]);
    assert!(matches!(replica.read(0), Err(StorageError::Damaged { damage, .. }) if damage.from.0 == 18));
}

#[test]
fn a_damaged_index_is_rebuilt() {
    let replica = Replica::new();
    replica.fs.flip_bits(Path::new("/a/t-0/00000000000000000000.index"), 7, 4).unwrap();
    replica.log.check_disk(&replica.read(10).unwrap_err());
    assert_eq!((replica.examine(), replica.read(10).unwrap()), (vec![], batches_from(10)));
}

#[test]
fn a_copy_that_is_damaged_incomplete_or_of_another_history_is_refused() {
    let replica = Replica::new();
    (2..4).for_each(|index| replica.flip(index, 70, 1));
    assert_eq!(replica.scrub(), [(4, 8)]);
    let damage = replica.log.lock().unwrap().damage().remove(0);
    let check = |copies: fn(Offset) -> Option<Bytes>| {
        check_copy(&replica.log, &damage, &mut (Box::new(copies) as Copies<'_>)).unwrap_err().to_string()
    };
    assert!(check(|at| Some(batch(at.0, 4))).contains("another history at offset 4"));
    assert!(check(|at| (at.0 < 6).then(|| batch(at.0, 3))).contains("no intact copy of offset 6"));
    assert!(
        check(|at| Some([&batch(at.0, 3)[..batch_len() - 1], &[9]].concat().into()))
            .contains("no intact copy")
    );
    assert!(check(|at| Some(batch(at.0.max(6), 3))).contains("compacted differently"));
}

#[test]
fn skipping_gives_up_only_the_damaged_records_at_every_power_cut() {
    for index in [5, 11] {
        let replica = Replica::new();
        replica.flip(index, 70, 1);
        replica.scrub();
        let images = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&images);
        replica.fs.observe(move |fs| seen.lock().extend((0..3).map(|seed| fs.crash(seed))));
        repair(&replica.log, Offset(index as i64 / 6 * 12), &mut |_| Ok(None), &Fixed).unwrap();
        assert_eq!(replica.scrub(), []);
        for image in std::mem::take(&mut *images.lock()) {
            let restarted = Replica::open(image);
            if !restarted.scrub().is_empty() {
                repair(&restarted.log, Offset(index as i64 / 6 * 12), &mut |_| Ok(None), &Fixed).unwrap();
            }
            let bytes = restarted.read(0).unwrap();
            let counts: Vec<i32> = Batches::new(&bytes).map(|batch| batch.unwrap().0.records_count).collect();
            assert_eq!(counts, (0..12).map(|at| if at == index { 0 } else { 2 }).collect::<Vec<_>>());
        }
    }
}

#[test]
fn a_retry_is_acknowledged_only_while_the_log_has_its_first_copy() {
    use model::ErrorCode::{KafkaStorageError, OutOfOrderSequenceNumber};
    fn compacted(partition: &TopicPartition) -> Option<(Uuid, LogConfig)> {
        let (id, mut config) = known(partition)?;
        config.cleanup_policy.compact = true;
        Some((id, config))
    }
    let numbered = |sequence| BatchOf { producer: Some((4, 0, sequence)), ..BatchOf::default() };
    for known in [known, compacted] {
        let replica = Replica::open_as(SimFs::new(), known);
        replica.scrubber.logs.write_checkpoints();
        let send = |sequence| {
            let appended = replica.log.lock().unwrap().append_as_leader(
                &numbered(sequence).valid(),
                LeaderEpoch(3),
                NOW,
            );
            appended.map(|it| it.base_offset.0).map_err(|error| error.error_code())
        };
        assert_eq!([0, 1, 2, 3].map(send), [0, 1, 2, 3].map(Ok));
        replica.log.lock().unwrap().sync().unwrap();
        replica.scrubber.logs.write_checkpoints();
        let len = numbered(0).bytes().len();
        for index in [1, 2] {
            replica
                .fs
                .flip_bits(Path::new("/a/t-0/00000000000000000000.log"), (index + 1) * len - 2, 1)
                .unwrap();
        }
        assert_eq!(replica.scrub(), [(1, 3)]);
        let expected = |code| [Ok(0), Err(code), Err(code), Ok(3)];
        assert_eq!([0, 1, 2, 3].map(send), expected(KafkaStorageError));
        let damage = replica.log.lock().unwrap().damage();
        replica.log.lock().unwrap().mark_without_copy(&damage[0]);
        assert_eq!([0, 1, 2, 3].map(send), expected(OutOfOrderSequenceNumber));
        repair(&replica.log, Offset(0), &mut |_| Ok(None), &Fixed).unwrap();
        assert_eq!([0, 1, 2, 3].map(send), expected(OutOfOrderSequenceNumber));
    }
}

#[test]
fn retention_does_not_judge_lost_records_by_the_intact_ones() {
    let retention_ms = LogConfig::default().retention_ms;
    let lost_at = NOW.0 + retention_ms;
    for kept_batches in [0, 3] {
        let Replica { fs, .. } = Replica::new();
        let fs = fs.crash(1);
        fs.set_time(Millis(lost_at));
        let path = Path::new("/a/t-0/00000000000000000000.log");
        let kept: Vec<u8> = (0..kept_batches).flat_map(|index| batch(2 * index, 3)).collect();
        fs.remove_file(path).unwrap();
        fs.remove_file(&path.with_extension("timeindex")).unwrap();
        if !kept.is_empty() {
            fs.open(path, Open::CreateNew).unwrap().write_at(&[IoSlice::new(&kept)], 0).unwrap();
        }
        let replica = Replica::open(fs);
        assert_eq!(replica.scrub(), [(2 * kept_batches, 12)]);
        let start_at = |now_ms| {
            let mut log = replica.log.lock().unwrap();
            log.enforce_retention(Offset(12), Millis(now_ms)).unwrap();
            log.log_start_offset().0
        };
        assert_eq!([lost_at + 1, lost_at + retention_ms + 1].map(start_at), [0, 12], "{kept_batches}");
    }
}

#[test]
fn a_pass_is_recorded() {
    let replica = Replica::new();
    assert_eq!((replica.scrubber.completed_at(), replica.scrub()), (None, vec![]));
    assert!(replica.fs.exists(Path::new("/a/.scrub")));
    assert_eq!(Replica::open(replica.fs.only_synced()).scrubber.completed_at(), Some(NOW));
}

#[test]
fn damage_to_deleted_records_needs_no_copy() {
    let replica = Replica::new();
    replica.log.lock().unwrap().delete_records_before(Offset(14)).unwrap();
    replica.log.store_offsets().unwrap();
    let replica = Replica::open(replica.fs.only_synced());
    replica.flip(6, 8, 0x10);
    replica.log.check_disk(&replica.read(14).unwrap_err());
    assert_eq!((replica.examine(), replica.read(14).unwrap()), (vec![], batches_from(14)));
}

/// Recovery expects nothing of deleted records, but must not end the log at them.
#[test]
fn damage_to_deleted_records_loses_no_later_ones_in_a_power_cut() {
    for is_journaled in [false, true] {
        let replica = Replica::open(SimFs::new());
        let append = |offset| replica.log.lock().unwrap().append_as_follower(batch(offset, 3), NOW).unwrap();
        append(0);
        replica.log.lock().unwrap().sync().unwrap();
        append(2);
        replica.log.request_flush();
        let mut round = replica.log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
        replica.log.lock().unwrap().delete_records_before(Offset(2)).unwrap();
        replica.log.store_offsets().unwrap();
        if !is_journaled {
            replica.log.lock().unwrap().sync().unwrap();
        }
        replica.flip(0, 8, 0x10);
        let (id, config) = known(replica.log.partition()).unwrap();
        let logs = manager(&replica.fs.only_synced());
        let log = logs.get_or_create(replica.log.partition(), id, config, NOW).unwrap();
        let read = log.lock().unwrap().read(Offset(2), Offset(4), 1, true).unwrap();
        assert_eq!((read.slice.unwrap().len(), read.next_offset), (batch_len(), Offset(4)));
    }
}

#[test]
fn a_lost_first_segment_is_repaired_although_the_log_starts_within_a_batch() {
    let replica = Replica::new();
    replica.log.lock().unwrap().delete_records_before(Offset(3)).unwrap();
    replica.log.store_offsets().unwrap();
    let (intact, fs) = (replica.read(3).unwrap(), replica.fs.only_synced());
    for suffix in ["log", "index", "timeindex"] {
        fs.remove_file(&PathBuf::from(format!("/a/t-0/{:020}.{suffix}", 0))).unwrap();
    }
    let replica = Replica::open(fs);
    let segment = replica.log.lock().unwrap().damage()[0].segment;
    repair(&replica.log, segment, &mut intact_copy, &Fixed).unwrap();
    assert_eq!(replica.read(3).unwrap(), intact);
}

#[test]
fn a_reader_verifies_only_the_batches_that_no_other_has() {
    let replica = Replica::new();
    let later = Millis(NOW.0 + TRUST_MS.cast_signed());
    let locate = |from, to| {
        let read = replica.log.lock().unwrap().read(Offset(from), Offset(to), usize::MAX, true).unwrap();
        read.slice.zip(read.extent).unwrap()
    };
    let verify = |(slice, extent): &(_, _)| check_untrusted(&replica.log, slice, extent, later);
    let is_trusted = |(_, extent): &(_, _)| replica.log.lock().unwrap().is_trusted(extent, later);
    let [first, same, overlapping, last] = [locate(0, 6), locate(0, 6), locate(2, 10), locate(8, 12)];
    assert!(!is_trusted(&first));
    verify(&first).unwrap();
    // Shows whether anyone reads the records of offsets 2 and 3 again.
    replica.flip(1, batch_len() - 3, 1);
    verify(&same).unwrap();
    assert!(!is_trusted(&overlapping));
    verify(&overlapping).unwrap();
    assert!(is_trusted(&overlapping));

    replica.flip(5, batch_len() - 3, 1);
    assert!(matches!(verify(&last), Err(StorageError::Corrupt { .. })));
    assert!(!is_trusted(&first), "damage ends all trust");
}
