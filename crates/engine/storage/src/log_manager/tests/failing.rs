//! Directories whose disk fails.

use model::LeaderEpoch;
use platform::Errno;

use super::*;
use crate::log::tests::batches::BatchOf;
use crate::log::{AppendError, StorageError};

fn append(log: &crate::log_manager::ManagedLog) -> Result<(), AppendError> {
    let batch = BatchOf::default().valid();
    let appended = log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW);
    appended.map(drop).inspect_err(|error| {
        if let AppendError::Storage(error) = error {
            log.check_disk(error);
        }
    })
}

#[test]
fn a_disk_that_fails_takes_its_own_logs_offline_and_no_others() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a", "/b"]);
    let all: Vec<_> = (0..4).map(|number| partition("orders", number)).collect();
    let opened: Vec<_> = all.iter().map(|tp| create(&logs, tp, 7)).collect();
    opened.iter().for_each(|log| append(log).unwrap());
    let placed = logs.take_placements();
    assert_eq!(placed.len(), 4);
    assert!(placed.iter().all(|placed| placed.topic_id == id(7)) && logs.take_placements().is_empty());

    // A full disk is not a disk failure.
    fs.fail_write(0, Errno::NOSPC);
    assert!(append(&opened[0]).is_err());
    assert!(logs.offline_partitions().is_empty());
    append(&opened[0]).unwrap();

    fs.fail_write(0, Errno::IO);
    assert!(append(&opened[0]).is_err());
    let failed = opened[0].dir();
    assert!(failed.is_offline() && !logs.is_online(failed.id()));
    let offline = logs.offline_partitions();
    assert_eq!(offline.len(), 2);
    for (tp, log) in all.iter().zip(&opened) {
        let is_lost = Arc::ptr_eq(log.dir(), failed);
        assert_eq!(offline.contains(tp), is_lost);
        let asked = logs.get_or_create(tp, id(7), LogConfig::default(), NOW);
        assert_eq!(matches!(asked, Err(LogManagerError::Offline { .. })), is_lost);
        if !is_lost {
            append(log).unwrap();
        }
    }
    let new = create(&logs, &partition("new", 0), 8);
    assert!(!new.dir().is_offline(), "what is new goes where it can");
    logs.write_checkpoints();
    logs.close(3);
    let marked = |dir| fs.exists(&Path::new(dir).join(CLEAN_SHUTDOWN));
    assert_eq!([marked("/a"), marked("/b")].iter().filter(|marked| **marked).count(), 1);
}

#[test]
fn a_failing_directory_of_the_metadata_stops_the_start_and_belongs_to_the_node_like_others() {
    let fs = SimFs::new();
    let with_metadata_in = |dir: &str, node: i32| {
        let options = LogManagerOptions {
            log_dirs: vec![PathBuf::from("/a"), PathBuf::from("/b")],
            metadata_log_dir: Some(PathBuf::from(dir)),
            node_id: BrokerId(node),
            cluster_id: None,
            random: &mut Counting(1 << 90),
        };
        LogManager::open(Arc::new(fs.clone()), options)
    };
    let logs = with_metadata_in("/m", 1).unwrap();
    assert_eq!((logs.dirs().len(), logs.metadata_dir().unwrap().path()), (2, Path::new("/m")));
    assert!(fs.exists(Path::new("/m/meta.properties")));
    drop(logs);
    let logs = with_metadata_in("/b", 1).unwrap();
    assert!(Arc::ptr_eq(logs.metadata_dir().unwrap(), &logs.dirs()[1]));
    drop(logs);
    drop(open_as(&fs, &["/other"], 2, None).unwrap());
    let message = with_metadata_in("/other", 1).unwrap_err().to_string();
    assert!(message.contains("/other/meta.properties"), "{message}");
    // An unusable directory does not prevent startup, unless it holds the metadata log.
    fs.remove_dir_all(Path::new("/b")).unwrap();
    fs.open(Path::new("/b"), Open::CreateNew).unwrap();
    assert!(with_metadata_in("/m", 1).unwrap().dirs()[1].is_offline());
    assert!(matches!(with_metadata_in("/b", 1), Err(LogManagerError::Io { .. })));
}

/// The kernel reports a failed write-back to one caller only. The others would count the lost records as durable.
#[test]
fn no_sync_of_a_file_succeeds_after_one_has_failed() {
    let fs = SimFs::new();
    let log = create(&open(&fs, &["/a"]), &partition("orders", 0), 7);
    append(&log).unwrap();
    log.lock().unwrap().sync().unwrap();
    append(&log).unwrap();
    let file = log.lock().unwrap().flush_handle().files.pop().unwrap();
    fs.fail_sync(0, Errno::IO);
    file.sync_data().unwrap_err();
    assert!(log.lock().unwrap().sync().unwrap_err().is_disk_failure());
    assert_eq!(log.lock().unwrap().recovery_point(), model::Offset(1));
}

/// Recovery trusts every byte after a clean shutdown, and would count unsynced ones as durable.
#[test]
fn nothing_is_written_after_a_clean_shutdown() {
    let logs = open(&SimFs::new(), &["/a"]);
    let log = create(&logs, &partition("orders", 0), 7);
    append(&log).unwrap();
    logs.close(3);
    assert!(matches!(append(&log), Err(AppendError::Storage(StorageError::Closed { .. }))));
    assert!(!log.dir().is_offline());
    let late = logs.get_or_create(&partition("orders", 1), id(7), LogConfig::default(), NOW);
    assert!(matches!(late, Err(LogManagerError::Closing)));
}

/// The leader epochs would be trimmed after their digest was stored, and the next start would take that for damage.
#[test]
fn the_log_start_stays_after_a_clean_shutdown() {
    let logs = open(&SimFs::new(), &["/a"]);
    let log = create(&logs, &partition("orders", 0), 7);
    append(&log).unwrap();
    logs.close(3);
    let mut log = log.lock().unwrap();
    let end = log.log_end_offset();
    assert!(matches!(log.delete_records_before(end), Err(StorageError::Closed { .. })));
    assert_eq!(log.enforce_retention(end, Millis(i64::MAX / 2)).unwrap().segments(), 0);
    assert_eq!(log.log_start_offset(), model::Offset(0));
}

#[test]
fn a_journal_on_another_disk_is_replayed_and_cannot_go_missing_silently() {
    let open_with = |fs: &SimFs, journal_dir: Option<&str>| {
        let (log_dirs, random) = (vec![PathBuf::from("/a")], &mut Counting(1 << 90));
        let options = LogManagerOptions {
            log_dirs,
            metadata_log_dir: None,
            node_id: BrokerId(1),
            cluster_id: None,
            random,
        };
        LogManager::open_and_take_over(Arc::new(fs.clone()), options, journal_dir.map(Path::new), &mut |_| {
            Ok(())
        })
    };
    let end = |logs: &LogManager| create(logs, &partition("orders", 0), 7).lock().unwrap().log_end_offset().0;
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let logs = open_with(&fs, Some("/fast")).unwrap();
    let log = create(&logs, &partition("orders", 0), 7);
    for _ in 0..3 {
        append(&log).unwrap();
        log.request_flush();
        let mut round = log.dir().flusher().begin_round().unwrap();
        round.sync();
        round.end();
    }
    assert_eq!(
        (log.lock().unwrap().recovery_point().0, fs.exists(Path::new("/a/.flush-journal.0"))),
        (1, false)
    );
    for journal_dir in [Some("/fast"), Some("/other"), None] {
        let image = fs.only_synced();
        assert_eq!(end(&open_with(&image, journal_dir).unwrap()), 3);
        assert_eq!(end(&open_with(&image.only_synced(), None).unwrap()), 3);
    }
    let unmounted = fs.only_synced();
    unmounted.remove_dir_all(Path::new("/fast")).unwrap();
    assert!(matches!(open_with(&unmounted, Some("/fast")), Err(LogManagerError::NoneOnline)));
}

/// Opens a log directory whose journal is in `/fast`, and makes three appends durable.
fn with_journal_elsewhere(fs: &SimFs) -> Result<(LogManager, Arc<crate::ManagedLog>), LogManagerError> {
    let random = &mut Counting(1 << 90);
    let options = LogManagerOptions {
        log_dirs: vec!["/a".into()],
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random,
    };
    fs.set_flushes_manually(true);
    let logs =
        LogManager::open_and_take_over(Arc::new(fs.clone()), options, Some(Path::new("/fast")), &mut |_| {
            Ok(())
        })?;
    let log = create(&logs, &partition("orders", 0), 7);
    (0..3).for_each(|_| append_durably(&log));
    Ok((logs, log))
}

fn append_durably(log: &Arc<crate::ManagedLog>) {
    append(log).unwrap();
    log.request_flush();
    while let Some(mut round) = log.dir().flusher().begin_round() {
        round.sync();
        round.end();
    }
}

#[test]
fn an_empty_or_outdated_journal_directory_is_not_the_journal() {
    let fs = SimFs::new();
    let (logs, _) = with_journal_elsewhere(&fs).unwrap();
    let path = Path::new("/fast").join(logs.dirs()[0].id().to_string()).join(".flush-journal.0");
    let later = fs.only_synced();
    let _running = with_journal_elsewhere(&later).unwrap();
    let unmounted = later.only_synced();
    unmounted.remove_file(&path).unwrap();
    unmounted.sync_all();
    assert!(matches!(with_journal_elsewhere(&unmounted.only_synced()), Err(LogManagerError::NoneOnline)));

    let mut outdated = vec![0; fs.file_len(&path).unwrap() as usize];
    crate::fs::read_exact_at(&*fs.open(&path, crate::fs::Open::Read).unwrap(), &mut outdated, 0).unwrap();
    unmounted
        .open(&path, crate::fs::Open::CreateNew)
        .unwrap()
        .write_at(&[std::io::IoSlice::new(&outdated)], 0)
        .unwrap();
    assert!(matches!(with_journal_elsewhere(&unmounted), Err(LogManagerError::NoneOnline)));
}

#[test]
fn an_unused_journal_file_of_an_earlier_process_is_not_the_journal() {
    let fs = SimFs::new();
    let (logs, _) = with_journal_elsewhere(&fs).unwrap();
    let path = Path::new("/fast").join(logs.dirs()[0].id().to_string()).join(".flush-journal.1");
    let mut unused = vec![0; fs.file_len(&path).unwrap() as usize];
    crate::fs::read_exact_at(&*fs.open(&path, crate::fs::Open::Read).unwrap(), &mut unused, 0).unwrap();
    let later = fs.only_synced();
    let _running = with_journal_elsewhere(&later).unwrap();
    let image = later.only_synced();
    image
        .open(&path, crate::fs::Open::Write)
        .unwrap()
        .write_at(&[std::io::IoSlice::new(&unused)], 0)
        .unwrap();
    assert!(matches!(with_journal_elsewhere(&image), Err(LogManagerError::NoneOnline)));
}

#[test]
fn logs_are_synced_directly_once_the_journals_own_device_has_failed() {
    let fs = SimFs::new();
    let (logs, log) = with_journal_elsewhere(&fs).unwrap();
    fs.fail_sync(0, Errno::IO);
    (0..2).for_each(|_| append_durably(&log));
    assert!(!logs.dirs()[0].is_offline());
    assert_eq!(log.lock().unwrap().recovery_point().0, 5);
    assert!(logs.dirs()[0].flusher().journal_failure().is_some_and(|error| error.contains("Input/output")));
}

#[test]
fn only_an_intact_log_contradicts_the_report_of_its_loss() {
    let (logs, tp) = (open(&SimFs::new(), &["/a"]), partition("orders", 0));
    let log = create(&logs, &tp, 7);
    let reported = |topic_id| {
        drop(logs.take_placements());
        logs.report_if_intact(&tp, id(topic_id));
        logs.take_placements().iter().map(|it| it.dir).collect::<Vec<_>>()
    };
    assert_eq!(reported(7), [log.dir().id()]);
    assert_eq!(reported(8), []);
    logs.condemn(&log, true);
    assert_eq!(reported(7), []);
}
