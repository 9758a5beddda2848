//! Damage that coincides with a change of the log, or with the time between two checkpoints.

use super::*;

const INDEX_HARMS: [Harm; 3] = [Harm::FlippedBit(25), Harm::Cut, Harm::Emptied];

fn index_harms(fs: &SimFs) -> Vec<(PathBuf, Harm)> {
    let indexes = files(fs).into_iter().filter(|path| path.extension().is_some_and(|it| it == "txnindex"));
    let harms: Vec<_> = indexes.flat_map(|path| INDEX_HARMS.map(|how| (path.clone(), how))).collect();
    assert!(!harms.is_empty());
    harms
}

fn aborted(log: &ManagedLog) -> Vec<AbortedTxn> {
    let log = log.lock().unwrap();
    log.aborted_transactions(log.log_start_offset(), END).unwrap()
}

#[test]
fn a_transaction_index_that_is_damaged_in_an_open_log_is_refused_and_rebuilt() {
    let case = Case::new(true);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    for (path, how) in index_harms(&disk) {
        let (fs, logs, log) = opened(&case, &disk);
        harm(&fs, &path, how);
        let name = format!("{}: {how:?}", path.display());
        assert!(log.lock().unwrap().aborted_transactions(START, END).is_err(), "{name}");
        assert!(log.lock().unwrap().cleaning_plan(END).is_err(), "{name}");
        let (found, is_reported) = case.serve(&logs, &log).unwrap();
        assert!(found == intact && is_reported, "{name}");
    }
}

#[test]
fn a_stop_does_not_make_a_damaged_transaction_index_permanent() {
    let case = Case::new(true);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    for (path, how) in index_harms(&disk) {
        let (fs, logs, _) = opened(&case, &disk);
        harm(&fs, &path, how);
        // This computes a new digest.
        logs.close(5);
        fs.sync_all();
        assert!(case.recover(&fs.only_synced()).is_some_and(|(found, _)| found == intact));
    }
}

#[test]
fn a_truncation_waits_for_the_repair_of_a_transaction_index() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let expected = aborted(&opened(&case, &disk).2);
    let (fs, logs, log) = opened(&case, &disk);
    let (path, how) = index_harms(&disk).into_iter().max_by_key(|(path, _)| path.clone()).unwrap();
    harm(&fs, &path, how);
    assert!(log.truncate_to(Offset(*OFFSETS.end())).is_err());
    let scrubber = Scrubber::load(Arc::clone(&logs), Arc::clone(log.dir()));
    scrubber.examine_suspects(&|_: &_| Some((log.topic_id(), case.config.clone())), &Fixed);
    log.truncate_to(Offset(*OFFSETS.end())).unwrap();
    assert_eq!(aborted(&log), expected[..expected.len() - 1]);
}

#[test]
fn a_truncation_after_a_damaged_batch_forgets_no_transaction() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    // The commit marker of one transaction, and the first batch of the next, which is aborted.
    for (damaged, is_repaired_first) in [(54, false), (54, true), (55, false), (55, true)] {
        let (fs, logs, log) = opened(&case, &disk);
        let extent = log.lock().unwrap().read(Offset(damaged), END, 1, true).unwrap().extent.unwrap();
        let path = format!("/a/t-0/{:020}.log", extent.segment.0);
        fs.flip_bits(Path::new(&path), extent.positions.start as usize + 65, 1).unwrap();
        log.check_disk(&log.truncate_to(Offset(58)).unwrap_err());
        assert_eq!(log.lock().unwrap().log_end_offset(), END);

        let scrubber = Scrubber::load(Arc::clone(&logs), Arc::clone(log.dir()));
        scrubber.examine_suspects(&|_: &_| Some((log.topic_id(), case.config.clone())), &Fixed);
        let copy = |offset: Offset| case.batches.get(offset.0 as usize).cloned();
        let mend = || repair(&log, extent.segment, &mut |_| Ok(Some(Box::new(copy))), &Fixed).unwrap();
        if is_repaired_first {
            mend();
        }
        assert_eq!(log.truncate_to(Offset(58)).unwrap(), Offset(58));
        case.batches[58..].iter().for_each(|batch| case.write(&log, batch));
        if !is_repaired_first {
            assert!(log.lock().unwrap().aborted_transactions(Offset(53), Offset(54)).is_err());
            mend();
        }
        assert!(case.serve(&logs, &log).unwrap().0 == intact, "{damaged}, {is_repaired_first}");
    }
}

#[test]
fn a_crash_right_after_a_change_leaves_no_transaction_index_unverified() {
    let changes: [fn(&Arc<ManagedLog>); 3] = [
        |log| assert_eq!(log.truncate_to(Offset(45)).unwrap(), Offset(45)),
        // Compaction and tiered storage do this before they change a segment.
        |log| log.store_recovery_point(Offset(30)).unwrap(),
        |log| {
            log.lock().unwrap().delete_records_before(Offset(4)).unwrap();
            ManagedLog::store_log_starts(vec![Arc::clone(log)]).unwrap();
        },
    ];
    let case = Case::new(false);
    let [_, disk] = case.disks();
    for (number, change) in changes.into_iter().enumerate() {
        let (changed, _logs, log) = opened(&case, &disk);
        change(&log);
        changed.sync_all();
        for (path, how) in index_harms(&changed) {
            let fs = changed.only_synced();
            harm(&fs, &path, how);
            let recovered = case.open(&manager(&fs), NOW).unwrap();
            assert_eq!(aborted(&recovered), aborted(&log), "change {number}, {}: {how:?}", path.display());
        }
    }
}

#[test]
fn a_kill_leaves_no_recent_aborted_transaction_unverified() {
    let case = Case::new(false);
    let written = || {
        let fs = SimFs::new();
        // With the same boot id, recovery trusts all that the killed process has written.
        let boot_id = Path::new(platform::host::BOOT_ID_PATH);
        fs.create_dir_all(boot_id.parent().unwrap()).unwrap();
        crate::checkpoint::store_text(&fs, boot_id, "boot").unwrap();
        let logs = manager(&fs);
        let log = case.open(&logs, NOW).unwrap();
        case.write(&log, &case.batches[0]);
        logs.write_checkpoints();
        case.batches[1..].iter().for_each(|batch| case.write(&log, batch));
        (fs.crash_of_process(), aborted(&log))
    };
    for (path, how) in index_harms(&written().0) {
        let (fs, expected) = written();
        harm(&fs, &path, how);
        assert_eq!(aborted(&case.open(&manager(&fs), NOW).unwrap()), expected, "{}: {how:?}", path.display());
    }
}

#[test]
fn a_rebuild_keeps_a_transaction_closed_whose_marker_was_compacted_away() {
    let case = Case::new(true);
    let fs = SimFs::new();
    let logs = manager(&fs);
    let log = case.open(&logs, NOW).unwrap();
    logs.write_checkpoints();
    let batch = |offset: i64, builder: BatchBuilder, bytes: usize| {
        let mut builder = builder.with_base_offset(Offset(offset)).with_leader_epoch(LeaderEpoch(1));
        builder.push(NOW.0, Some(b"key"), Some(&vec![0; bytes]), &[]);
        builder.build()
    };
    // The transaction's only batch fills the first segment, so its marker begins the second.
    let (producer, epoch) = (ProducerId(7), ProducerEpoch(0));
    case.write(&log, &batch(0, BatchBuilder::new().with_producer(producer, epoch, 0).transactional(), 900));
    let commit = EndTxnMarker { marker: TransactionMarker::Commit, coordinator_epoch: 1 };
    let mut marker = commit.batch(NOW.0, producer, epoch).to_vec();
    marker[..8].copy_from_slice(&1i64.to_be_bytes());
    marker[12..16].copy_from_slice(&1i32.to_be_bytes());
    case.write(&log, &marker.into());
    let kept = batch(2, BatchBuilder::new(), 800);
    case.write(&log, &kept);
    case.write(&log, &batch(3, BatchBuilder::new(), 800));
    log.lock().unwrap().delete_records_before(Offset(1)).unwrap();
    log.lock().unwrap().gaps_mut().allow_gaps(Offset(3));
    logs.close(5);

    let segment = Path::new("/a/t-0/00000000000000000001.log");
    let file = fs.open(segment, Open::Write).unwrap();
    file.set_len(0).unwrap();
    file.write_at(&[std::io::IoSlice::new(&kept)], 0).unwrap();
    fs.remove_file(&segment.with_extension("index")).unwrap();
    fs.sync_all();
    let log = case.open(&manager(&fs.only_synced()), NOW).unwrap();
    assert_eq!(log.lock().unwrap().first_unstable_offset(Offset(4)), None);
}

/// Removes each segment with its indexes from a copy of `disk`, after which `restore` must make the log `t-0` available.
fn lose_each_segment(case: &Case, disk: &SimFs, dir: &Path, restore: impl Fn(&Arc<LogManager>)) {
    let [_, original] = case.disks();
    let (intact, _) = case.recover(&original).unwrap();
    let names = disk.read_dir(dir).unwrap();
    let segments: Vec<_> = names.iter().filter_map(|name| name.strip_suffix(".log")).collect();
    assert!(segments.len() > 2);
    for segment in segments {
        let fs = disk.only_synced();
        names
            .iter()
            .filter(|it| it.starts_with(segment))
            .for_each(|name| fs.remove_file(&dir.join(name)).unwrap());
        let logs = Arc::new(manager(&fs));
        restore(&logs);
        assert!(
            case.reopen(&logs).is_some_and(|(found, is_reported)| found == intact && is_reported),
            "{segment}"
        );
    }
}

/// Returns the disk after the log was deleted, and the directory that keeps its files.
fn deleted(case: &Case, is_open: bool) -> (SimFs, PathBuf) {
    let [_, disk] = case.disks();
    let logs = manager(&disk);
    if is_open {
        case.open(&logs, NOW).unwrap();
    }
    logs.keep_deleted(TOPIC_ID);
    assert!(logs.delete_later(&TopicPartition::new("t", 0)));
    logs.finish_deletions();
    disk.sync_all();
    let name =
        disk.read_dir(Path::new("/a")).unwrap().into_iter().find(|it| it.ends_with("-delete")).unwrap();
    (disk, Path::new("/a").join(name))
}

fn undelete(logs: &Arc<LogManager>) {
    logs.schedule_undelete(&[TopicPartition::new("t", 0)], TOPIC_ID);
    logs.retry_unreadable(&|_: &_| Some((TOPIC_ID, Case::new(false).config)), NOW);
}

#[test]
fn a_segment_that_is_lost_while_its_topic_is_deleted_is_no_gap() {
    let case = Case::new(false);
    for is_open in [false, true] {
        let (disk, dir) = deleted(&case, is_open);
        lose_each_segment(&case, &disk, &dir, undelete);
    }
}

#[test]
fn a_damaged_marker_of_a_deleted_log_deletes_no_records() {
    let case = Case::new(false);
    let (disk, dir) = deleted(&case, true);
    let marker = dir.join("deleted-log");
    // The log start offset, 3, becomes 7.
    disk.flip_bits(&marker, "t 0 ".len(), 4).unwrap();
    disk.sync_all();
    let logs = Arc::new(manager(&disk.only_synced()));
    undelete(&logs);
    let log = case.open(&logs, NOW).unwrap();
    let log = log.lock().unwrap();
    assert!(log.log_start_offset() <= START && log.log_end_offset() == END);
}
