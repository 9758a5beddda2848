//! Restored backups, logs that are shorter than their checkpoint, and directories of a killed Apache Kafka.

use std::collections::BTreeMap;
use std::io::IoSlice;

use model::LeaderEpoch;
use model::batch::Batches;

use super::*;
use crate::checkpoint::{CLEANER_OFFSET_CHECKPOINT, store_text};
use crate::fs::{RealFs, read_exact_at};
use crate::log::MissingRecords;
use crate::log::tests::batches::{BatchOf, contents, flush};
use crate::log_manager::{INCOMPLETE_DIR, ManagedLog, RESTORED, Redundancy};

const LAST_SEGMENT: &str = "/a/t-0/00000000000000000008.log";

/// The files of the log directory `/a` at one moment.
type Files = BTreeMap<PathBuf, Vec<u8>>;

fn batch_bytes() -> u64 {
    BatchOf::default().bytes().len() as u64
}

/// Four batches per segment, each with an index entry.
fn config() -> LogConfig {
    LogConfig { segment_bytes: 4 * batch_bytes() as i32, index_interval_bytes: 0, ..LogConfig::default() }
}

fn open_log(logs: &LogManager, redundancy: Redundancy) -> Result<Arc<ManagedLog>, LogManagerError> {
    logs.set_redundancy(&partition("t", 0), redundancy);
    logs.get_or_create(&partition("t", 0), id(7), config(), NOW)
}

/// Appends up to `end`, flushes and writes the checkpoints. A record's timestamp and producer sequence are its offset.
fn append_until(fs: &SimFs, logs: &LogManager, end: i64) {
    let managed = open_log(logs, Redundancy::OnlyReplica).unwrap();
    logs.note_in_checkpoints(&managed).unwrap();
    let mut log = managed.lock().unwrap();
    for offset in log.log_end_offset().0..end {
        let producer = Some((4, 0, offset as i32));
        let batch = BatchOf { first_timestamp: offset, producer, ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), LeaderEpoch(offset as i32 / 3), NOW).unwrap();
        flush(fs, &mut log);
    }
    drop(log);
    logs.write_checkpoints();
}

fn offsets(log: &ManagedLog) -> Vec<i64> {
    let log = log.lock().unwrap();
    let bytes = contents(&log, log.log_start_offset(), 1);
    Batches::new(&bytes).map(|batch| batch.unwrap().0.base_offset.0).collect()
}

/// Returns the offsets that can be read. All others must be marked as damaged.
fn readable(log: &ManagedLog) -> Vec<i64> {
    let log = log.lock().unwrap();
    let is_readable = |offset: &i64| match log.read(Offset(*offset), log.log_end_offset(), 1, true) {
        Err(crate::StorageError::Damaged { .. }) => false,
        read => {
            assert_eq!(read.unwrap().extent.unwrap().offsets().start, Offset(*offset));
            true
        }
    };
    (0..log.log_end_offset().0).filter(is_readable).collect()
}

fn missing(logs: &LogManager) -> Vec<(i64, i64)> {
    let ranges = logs.logs_missing_records().into_iter();
    ranges.map(|(_, MissingRecords { from, to })| (from.0, to.0)).collect()
}

fn files(fs: &SimFs) -> Files {
    let paths = ["/a", "/a/t-0"].into_iter().flat_map(|dir| {
        fs.read_dir(Path::new(dir)).unwrap().into_iter().map(move |name| Path::new(dir).join(name))
    });
    let read = |path: PathBuf| {
        let file = fs.open(&path, Open::Read).unwrap();
        let mut bytes = vec![0; file.len().unwrap() as usize];
        read_exact_at(&*file, &mut bytes, 0).unwrap();
        (path, bytes)
    };
    paths.filter(|path| path != Path::new("/a/t-0")).map(read).collect()
}

fn restore(files: &Files) -> SimFs {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/a/t-0")).unwrap();
    for (path, bytes) in files {
        fs.open(path, Open::CreateNew).unwrap().write_at(&[IoSlice::new(bytes)], 0).unwrap();
    }
    store_text(&fs, &Path::new("/a").join(RESTORED), "").unwrap();
    fs.sync_all();
    fs
}

/// Returns a disk with offsets 0 to 10, all flushed and checkpointed.
fn eleven_records(is_closed: bool) -> SimFs {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    append_until(&fs, &logs, 11);
    if is_closed {
        logs.close(1);
    }
    fs.sync_all();
    fs.crash(1)
}

#[test]
fn a_copy_whose_files_are_of_any_age_serves_every_batch_that_it_has() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let moments = [2, 5, 6, 11, 14].map(|end| {
        append_until(&fs, &logs, end);
        files(&fs)
    });
    let mut state = 1u64;
    for round in 0..300 {
        let mut copy = Files::new();
        for path in moments[4].keys() {
            state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
            copy.extend(moments[(state >> 33) as usize % 5].get(path).map(|it| (path.clone(), it.clone())));
        }
        let segments = copy.iter().filter(|(path, _)| path.extension().is_some_and(|it| it == "log"));
        let batches = segments.flat_map(|(_, bytes)| Batches::new(bytes).map_while(Result::ok));
        let copied: Vec<i64> = batches.map(|(header, _)| header.base_offset.0).collect();

        let logs = open(&restore(&copy), &["/a"]);
        let log = open_log(&logs, Redundancy::OnlyReplica).unwrap();
        assert_eq!(offsets(&log), copied, "round {round}");
        let last = *copied.last().unwrap();
        assert_eq!(i64::from(log.lock().unwrap().producers()[0].last_sequence()), last, "round {round}");
        assert_eq!(log.lock().unwrap().latest_epoch(), Some(LeaderEpoch(last as i32 / 3)), "round {round}");
        assert!(copied.len() as i64 == last + 1 || !missing(&logs).is_empty(), "round {round}");

        // With other replicas, a hole is damage for them to repair.
        for redundancy in [Redundancy::Candidate, Redundancy::OutOfSync] {
            let logs = open(&restore(&copy), &["/a"]);
            let log = open_log(&logs, redundancy).unwrap();
            assert_eq!((readable(&log), missing(&logs)), (copied.clone(), vec![]), "round {round}");
        }
    }
}

#[test]
fn a_segment_that_compaction_merged_during_the_copy_does_not_end_the_log() {
    let mut copy = files(&eleven_records(false));
    let second = copy[Path::new("/a/t-0/00000000000000000004.log")].clone();
    let last_batch = &second[3 * batch_bytes() as usize..];
    copy.get_mut(Path::new("/a/t-0/00000000000000000000.log")).unwrap().extend(last_batch);
    copy.insert(Path::new("/a").join(CLEANER_OFFSET_CHECKPOINT), b"0\n1\nt 0 8\n".to_vec());
    let logs = open(&restore(&copy), &["/a"]);
    let log = open_log(&logs, Redundancy::OnlyReplica).unwrap();
    assert_eq!(offsets(&log), [0, 1, 2, 3, 7, 8, 9, 10]);
    assert_eq!(log.dir().cleaned_up_to(log.partition()), None);
}

#[test]
fn a_restored_log_is_verified_until_the_checkpoints_describe_it() {
    let mut copy = files(&eleven_records(false));
    copy.remove(Path::new(LAST_SEGMENT));
    let fs = restore(&copy);
    let logs = open(&fs, &["/a"]);
    assert!(logs.is_restored());
    logs.clear_restored();

    let fs = fs.crash(1);
    let logs = open(&fs, &["/a"]);
    assert!(!logs.is_restored());
    assert_eq!(offsets(&open_log(&logs, Redundancy::InSync).unwrap()).len(), 8);
    assert_eq!(missing(&logs), [(8, 11)]);
    logs.write_checkpoints();
    assert_eq!(names_like(&fs, "/a", ".unverified"), Vec::<String>::new());

    let logs = open(&fs.crash(2), &["/a"]);
    assert_eq!(offsets(&open_log(&logs, Redundancy::InSync).unwrap()).len(), 8);
    assert_eq!(missing(&logs), []);
}

#[test]
fn a_short_log_opens_unless_the_cluster_counts_on_it() {
    let size = batch_bytes();
    let ends = [(0, 0), (size, 0), (size + 20, 0), (2 * size - 1, 0), (size, 5_000)];
    for (is_closed, (len, zeros)) in [false, true].into_iter().flat_map(|it| ends.map(|end| (it, end))) {
        let cut = || {
            let fs = eleven_records(is_closed);
            let file = fs.open(Path::new(LAST_SEGMENT), Open::Write).unwrap();
            file.set_len(len).and_then(|()| file.set_len(len + zeros)).unwrap();
            fs
        };
        let end = 8 + (len / size) as i64;
        let logs = open(&cut(), &["/a"]);
        assert!(matches!(open_log(&logs, Redundancy::InSync), Err(LogManagerError::Unreadable { .. })));
        assert_eq!(logs.take_placements()[0].dir, INCOMPLETE_DIR);
        logs.set_redundancy(&partition("t", 0), Redundancy::OutOfSync);
        let later = logs.get_or_create(&partition("t", 0), id(7), config(), Millis(NOW.0 + 60_000)).unwrap();
        assert_eq!((offsets(&later).len() as i64, missing(&logs)), (end, vec![]));

        let fs = cut();
        let logs = open(&fs, &["/a"]);
        assert_eq!(offsets(&open_log(&logs, Redundancy::OnlyReplica).unwrap()).len() as i64, end);
        assert_eq!(missing(&logs), [(end, 11)]);
        let points = load_offsets(&fs, &Path::new("/a").join(RECOVERY_POINT_CHECKPOINT)).unwrap();
        assert_eq!(points[&partition("t", 0)], Offset(end));
        append_until(&fs, &logs, 13);
        assert_eq!(offsets(&open_log(&logs, Redundancy::OnlyReplica).unwrap()), Vec::from_iter(0..13));
    }
}

#[test]
fn no_replica_gives_up_the_records_after_a_corrupt_batch() {
    use Redundancy::*;
    for redundancy in [OnlyReplica, Elected, InSync, OutOfSync, Candidate] {
        let original = eleven_records(true);
        original.flip_bits(Path::new(LAST_SEGMENT), batch_bytes() as usize + 16, 1).unwrap();
        let copy = restore(&files(&eleven_records(false)));
        copy.flip_bits(Path::new("/a/t-0/00000000000000000000.log"), batch_bytes() as usize + 70, 1).unwrap();
        for (fs, damaged) in [(original, 9), (copy, 1)] {
            let logs = open(&fs, &["/a"]);
            let expected: Vec<i64> = (0..11).filter(|it| *it != damaged).collect();
            assert_eq!(readable(&open_log(&logs, redundancy).unwrap()), expected, "{redundancy:?}");
            assert_eq!(names_like(&fs, "/a/t-0", ".stray"), Vec::<String>::new());
        }
    }
}

#[test]
fn a_short_candidate_reports_its_loss_only_if_it_is_elected() {
    for (outcome, expected) in [
        (Redundancy::Elected, vec![(8, 11)]),
        (Redundancy::OnlyReplica, vec![(8, 11)]),
        (Redundancy::OutOfSync, vec![]),
    ] {
        let fs = eleven_records(true);
        fs.remove_file(Path::new(LAST_SEGMENT)).unwrap();
        let logs = open(&fs, &["/a"]);
        open_log(&logs, Redundancy::Candidate).unwrap();
        logs.set_redundancy(&partition("t", 0), outcome);
        assert_eq!(missing(&logs), expected);
    }
}

#[test]
fn a_log_without_a_readable_topic_id_is_quarantined_once_a_leader_can_replace_it() {
    let fs = eleven_records(true);
    fs.remove_file(Path::new("/a/.log-state")).unwrap();
    store_text(&fs, &Path::new("/a/t-0").join(PARTITION_METADATA), "version: 0\ngarbage").unwrap();
    assert!(open_log(&open(&fs, &["/a"]), Redundancy::Candidate).is_err());
    let logs = open(&fs, &["/a"]);
    assert!(open_log(&logs, Redundancy::OutOfSync).is_err(), "the leader may be unable to open its log too");
    assert_eq!(logs.logs_awaiting_replacement(), [partition("t", 0)]);
    logs.allow_replacement(&partition("t", 0));
    assert!(offsets(&open_log(&logs, Redundancy::OutOfSync).unwrap()).is_empty());
    assert_eq!(names_like(&fs, "/a", "-stray").len(), 1);
}

fn remove_from_dir(fs: &SimFs, matches: impl Fn(&str) -> bool) {
    for name in fs.read_dir(Path::new("/a")).unwrap().iter().filter(|name| matches(name)) {
        let path = Path::new("/a").join(name);
        if name == "t-0" { fs.remove_dir_all(&path) } else { fs.remove_file(&path) }.unwrap();
    }
}

#[test]
fn hidden_files_do_not_give_an_emptied_directory_its_former_identity() {
    for is_formatted_again in [false, true] {
        let fs = eleven_records(true);
        remove_from_dir(&fs, |name| !name.starts_with('.'));
        if is_formatted_again {
            let properties = MetaProperties {
                cluster_id: "c".into(),
                node_id: BrokerId(1),
                directory_id: Some(id(u128::MAX / 7)),
            };
            properties.store(&fs, &Path::new("/a").join(META_PROPERTIES)).unwrap();
        }
        let logs = open(&fs, &["/a"]);
        assert_eq!(logs.dirs()[0].found_damage().count, 0, "nothing is restored");
        assert_eq!((logs.partitions(), logs.previous_broker_epoch()), (vec![], None));
    }
}

#[test]
fn the_copy_of_the_identity_survives_a_power_cut() {
    let fs = SimFs::new();
    let logs = open_as(&fs, &["/a"], 1, Some("ours")).unwrap();
    append_until(&fs, &logs, 1);
    let fs = fs.only_synced();
    remove_from_dir(&fs, |name| name == META_PROPERTIES);
    assert_eq!(open(&fs, &["/a"]).cluster_id(), "ours");
}

#[test]
fn data_without_its_hidden_files_is_a_copy() {
    for has_checkpoints in [true, false] {
        let fs = eleven_records(false);
        remove_from_dir(&fs, |name| {
            name.starts_with('.') || !has_checkpoints && name.ends_with("checkpoint")
        });
        assert_eq!(open(&fs, &["/a"]).dirs()[0].found_damage().count, 1);
        let logs = open(&fs.only_synced(), &["/a"]);
        assert!(logs.is_restored(), "until the controller knows");
        assert_eq!(offsets(&open_log(&logs, Redundancy::InSync).unwrap()), Vec::from_iter(0..11));
    }
}

#[test]
fn a_stray_log_keeps_its_batches_from_the_flush_journal() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let logs = open(&fs, &["/a"]);
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let log = logs.get_or_create(&partition("t", 0), id(7), config, NOW).unwrap();
    let batches = [0, 1].map(|base_offset| BatchOf { base_offset, ..BatchOf::default() }.bytes());
    for batch in &batches {
        log.lock().unwrap().append_as_follower(batch.clone(), NOW).unwrap();
        log.request_flush();
        let mut round = log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
    }
    let fs = fs.crash(1);
    open(&fs, &["/a"]).quarantine_stray(&partition("t", 0)).unwrap();
    let kept = Path::new("/a").join(&names_like(&fs, "/a", "-stray")[0]).join("journaled.log.stray");
    assert_eq!(fs.file_len(&kept).unwrap(), batches[1].len() as u64);
}

#[test]
fn a_volume_snapshot_right_after_a_roll_has_every_acknowledged_record() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    fs.set_journal_sizes(crate::fs::JournalSizes::FULL);
    let logs = open(&fs, &["/a"]);
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let log = logs.get_or_create(&partition("t", 0), id(7), config, NOW).unwrap();
    logs.write_checkpoints();
    for base_offset in 0..5 {
        log.lock()
            .unwrap()
            .append_as_follower(BatchOf { base_offset, ..BatchOf::default() }.bytes(), NOW)
            .unwrap();
        log.request_flush();
        let mut round = log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
    }
    let mut log = log.lock().unwrap();
    assert_eq!((log.recovery_point(), log.durable_end()), (Offset(1), Offset(5)), "the journal has the rest");
    log.roll(Offset(5), NOW).unwrap();
    drop(log);
    for seed in 0..60 {
        let snapshot = fs.crash(seed);
        snapshot.open(Path::new("/a/.restored"), crate::fs::Open::CreateNew).unwrap();
        let logs = open(&snapshot, &["/a"]);
        assert_eq!(
            offsets(&open_log(&logs, Redundancy::OnlyReplica).unwrap()),
            [0, 1, 2, 3, 4],
            "seed {seed}"
        );
    }
}

#[test]
fn a_copy_ends_before_an_empty_segment_unless_it_knows_of_a_later_record() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let [before, rolled] = [6, 9].map(|end| {
        append_until(&fs, &logs, end);
        files(&fs)
    });
    let with_record = rolled[Path::new(LAST_SEGMENT)].clone();
    let mut later_checkpoints = rolled;
    later_checkpoints.extend(before.clone().into_iter().filter(|(path, _)| path.starts_with("/a/t-0")));
    let mut no_checkpoints = before.clone();
    no_checkpoints.retain(|path, _| !path.to_string_lossy().ends_with("offset-checkpoint"));
    // Offsets 6 and 7 are not in the copy, but the segment that begins at 8 is.
    for (name, others, last_segment, end, is_damaged) in [
        ("empty", &before, vec![], 6, false),
        ("preallocated", &before, vec![0; 500], 6, false),
        ("with a record", &before, with_record, 9, true),
        ("checkpointed", &later_checkpoints, vec![], 8, true),
        ("without checkpoints", &no_checkpoints, vec![], 8, true),
    ] {
        let mut copy = others.clone();
        copy.insert(LAST_SEGMENT.into(), last_segment);
        let logs = open(&restore(&copy), &["/a"]);
        let managed = open_log(&logs, Redundancy::Candidate).unwrap();
        let log = managed.lock().unwrap();
        let damage: Vec<_> = log.damage().iter().map(|it| (it.from.0, it.to.0)).collect();
        assert_eq!(log.log_end_offset(), Offset(end), "{name}");
        assert_eq!(damage, Vec::from_iter(is_damaged.then_some((6, 8))), "{name}");

        let logs = open(&restore(&copy), &["/a"]);
        let managed = open_log(&logs, Redundancy::OnlyReplica).unwrap();
        assert_eq!(managed.lock().unwrap().log_end_offset(), Offset(end), "{name}");
        assert_eq!(missing(&logs).is_empty(), !is_damaged, "{name}");
    }
}

/// Opens the log as a compacted one. Returns its damaged offsets, and those that it reports as missing.
fn losses_if_compacted(logs: &LogManager, redundancy: Redundancy) -> [Vec<(i64, i64)>; 2] {
    let mut config = config();
    config.cleanup_policy.compact = true;
    logs.set_redundancy(&partition("t", 0), redundancy);
    let log = logs.get_or_create(&partition("t", 0), id(7), config, NOW).unwrap();
    let damage = log.lock().unwrap().damage().iter().map(|it| (it.from.0, it.to.0)).collect();
    [damage, missing(logs)]
}

#[test]
fn a_copy_of_a_compacted_log_tells_a_lost_end_of_a_segment_from_an_older_hole() {
    use Redundancy::*;
    let cut = |files: &mut Files, segment: i64| {
        let path = PathBuf::from(format!("/a/t-0/{segment:020}.log"));
        files.get_mut(&path).unwrap().truncate(2 * batch_bytes() as usize);
    };
    // Apache Kafka's compaction has removed offsets 2 and 3. There is no summary that says so.
    let mut from_kafka = files(&eleven_records(false));
    cut(&mut from_kafka, 0);
    from_kafka.remove(Path::new("/a/.log-state")).unwrap();
    for redundancy in [OnlyReplica, Elected, InSync, Candidate] {
        let logs = open(&restore(&from_kafka), &["/a"]);
        assert_eq!(losses_if_compacted(&logs, redundancy), [[], []], "{redundancy:?}");
    }
    let fs = restore(&from_kafka);
    let logs = open(&fs, &["/a"]);
    losses_if_compacted(&logs, OnlyReplica);
    logs.write_checkpoints();
    let complete = files(&fs);
    let mut torn = complete.clone();
    cut(&mut torn, 4);
    for redundancy in [OnlyReplica, Elected, InSync, Candidate] {
        let logs = open(&restore(&complete), &["/a"]);
        assert_eq!(losses_if_compacted(&logs, redundancy), [[], []], "{redundancy:?}");
        let lost = vec![(6, 8)];
        let expected = if redundancy == OnlyReplica { [vec![], lost] } else { [lost, vec![]] };
        // Two starts end before they open the log, one of them after its registration.
        let fs = restore(&torn);
        drop(open(&fs, &["/a"]));
        let fs = fs.crash(1);
        open(&fs, &["/a"]).clear_restored();
        assert_eq!(losses_if_compacted(&open(&fs.crash(2), &["/a"]), redundancy), expected, "{redundancy:?}");
    }
}

fn open_on_disk(dir: &Path) -> LogManager {
    let options = LogManagerOptions {
        log_dirs: vec![dir.to_owned()],
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counting(1 << 90),
    };
    LogManager::open(Arc::new(RealFs::default()), options).unwrap()
}

#[test]
fn a_renamed_directory_is_an_original_and_a_copy_is_restored() {
    let root = tempfile::tempdir().unwrap();
    let [first, renamed, copy] = ["first", "renamed", "copy"].map(|name| root.path().join(name));
    assert!(!open_on_disk(&first).is_restored());
    std::fs::rename(&first, &renamed).unwrap();
    assert!(!open_on_disk(&renamed).is_restored());
    std::fs::create_dir(&copy).unwrap();
    std::fs::copy(renamed.join(META_PROPERTIES), copy.join(META_PROPERTIES)).unwrap();
    // File times have the resolution of a clock tick.
    let identity = |dir: &Path| RealFs::default().file_identities(&dir.join(".identity")).into_iter().next();
    while identity(&copy).is_none_or(|it| Some(it) == identity(&renamed)) {
        drop(std::fs::remove_file(copy.join(".identity")));
        std::fs::copy(renamed.join(".identity"), copy.join(".identity")).unwrap();
    }
    assert!(open_on_disk(&copy).is_restored());
    let logs = open_on_disk(&copy);
    assert!(logs.is_restored(), "until the controller knows");
    logs.clear_restored();
    drop(logs);
    assert!(!open_on_disk(&copy).is_restored());
}

#[test]
fn a_directory_whose_files_gain_birth_times_is_an_original() {
    use std::os::unix::fs::MetadataExt as _;
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(".identity");
    for (shift, is_restored) in [(0, false), (1, true)] {
        drop(open_on_disk(dir.path()));
        std::fs::write(&path, format!("inode {}\n", path.metadata().unwrap().ino() + shift)).unwrap();
        assert_eq!(open_on_disk(dir.path()).is_restored(), is_restored);
    }
}

#[test]
fn a_start_that_fails_to_write_a_new_identity_keeps_the_old_one() {
    let dir = tempfile::tempdir().unwrap();
    let identity = || std::fs::read_to_string(dir.path().join(".identity")).unwrap();
    drop(open_on_disk(dir.path()));
    let before = identity();
    std::fs::create_dir(dir.path().join(".identity.tmp")).unwrap();
    assert!(!open_on_disk(dir.path()).is_restored());
    assert_eq!(identity(), before);
}

#[test]
fn a_killed_kafka_follower_keeps_the_records_after_its_gaps() {
    let root = tempfile::tempdir().unwrap();
    let (dir, fs) = (root.path(), RealFs::default());
    let properties =
        MetaProperties { cluster_id: "c".into(), node_id: BrokerId(1), directory_id: Some(id(1 << 99)) };
    properties.store(&fs, &dir.join(META_PROPERTIES)).unwrap();
    std::fs::write(dir.join(RECOVERY_POINT_CHECKPOINT), "0\n1\nt 0 0\n").unwrap();
    std::fs::create_dir(dir.join("t-0")).unwrap();
    for segment in [[0, 5], [20, 30]] {
        let batches = segment.map(|base_offset| BatchOf { base_offset, ..BatchOf::default() }.bytes());
        std::fs::write(dir.join(format!("t-0/{:020}.log", segment[0])), batches.concat()).unwrap();
    }
    // The first start ends before it opens the log.
    drop(open_on_disk(dir));
    let logs = open_on_disk(dir);
    assert_eq!(offsets(&open_log(&logs, Redundancy::InSync).unwrap()), [0, 5, 20, 30]);
    logs.write_checkpoints();
    let points = load_offsets(&fs, &dir.join(RECOVERY_POINT_CHECKPOINT)).unwrap();
    assert_eq!(points[&partition("t", 0)], Offset(31));
    assert!(!dir.join(".unverified-kafka").exists());
}

#[test]
fn a_copy_rolls_over_unflushed_records_only_once_it_is_verified() {
    let fs = restore(&files(&eleven_records(false)));
    let logs = open(&fs, &["/a"]);
    let log = open_log(&logs, Redundancy::OnlyReplica).unwrap();
    let append = || {
        log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(9), NOW).unwrap();
        log.lock().unwrap().segment_count()
    };
    assert_eq!([append(), append()], [3, 3]);
    logs.note_in_checkpoints(&log).unwrap();
    assert!(!fs.only_synced().exists(Path::new("/a/.unverified-copied")));
    assert_eq!(append(), 4);
}
