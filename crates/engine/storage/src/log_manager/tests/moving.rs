//! Logs that move to another directory.

use std::sync::atomic::{AtomicU64, Ordering};

use model::LeaderEpoch;

use super::*;
use crate::log::tests::batches::BatchOf;
use crate::log_manager::future_dir::parse_future_name;
use crate::log_manager::{FutureLog, ManagedLog};

const RECORDS: i64 = 5;

fn orders() -> TopicPartition {
    partition("orders", 0)
}

/// Creates a log of five records in `/a`, with the first two deleted.
fn written(fs: &SimFs) -> (LogManager, Arc<ManagedLog>) {
    let logs = open(fs, &["/a", "/b"]);
    assert!(logs.set_preferred_dir(&orders(), &logs.dirs()[0]));
    let log = create(&logs, &orders(), 7);
    assert!(!logs.set_preferred_dir(&orders(), &logs.dirs()[1]), "it has its place");
    for sequence in 0..RECORDS {
        let batch = BatchOf { producer: Some((4, 0, sequence as i32)), ..BatchOf::default() };
        log.lock().unwrap().append_as_leader(&batch.valid(), LeaderEpoch(3), NOW).unwrap();
    }
    log.lock().unwrap().delete_records_before(Offset(2)).unwrap();
    log.set_high_watermark(Offset(RECORDS));
    logs.write_checkpoints();
    fs.sync_all();
    (logs, log)
}

fn copy(log: &ManagedLog, future: &FutureLog) {
    let (log, mut copy) = (log.lock().unwrap(), future.lock().unwrap());
    if copy.log_end_offset() < log.log_start_offset() {
        copy.truncate_fully_and_start_at(log.log_start_offset(), NOW).unwrap();
    }
    let read = log.read(copy.log_end_offset(), log.log_end_offset(), 1 << 20, true).unwrap();
    let mut records = Vec::new();
    read.slice.unwrap().read_to(&mut records).unwrap();
    copy.append_as_follower(records.into(), NOW).unwrap();
}

fn moved(logs: &LogManager, log: &ManagedLog) -> Arc<ManagedLog> {
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).unwrap());
    let future = logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    copy(log, &future);
    future.flush().unwrap();
    logs.replace_by_future(&orders(), LogConfig::default(), NOW).unwrap()
}

fn check(log: &ManagedLog) {
    let log = log.lock().unwrap();
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(2), Offset(RECORDS)));
    assert_eq!(log.end_offset_for_epoch(LeaderEpoch(3)).1, Offset(RECORDS));
    assert_eq!(log.producers().len(), 1);
    assert!(log.read(Offset(2), Offset(RECORDS), 1 << 20, true).unwrap().slice.is_some());
}

#[test]
fn future_log_replaces_the_current_log() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    assert_eq!(logs.take_placements().len(), 1);
    let new = moved(&logs, &log);
    assert!(log.lock().is_err(), "the old one is closed");
    assert!(Arc::ptr_eq(new.dir(), &logs.dirs()[1]) && Arc::ptr_eq(&logs.get(&orders()).unwrap(), &new));
    assert_eq!((new.high_watermark(), logs.moving().len()), (Offset(RECORDS), 0));
    check(&new);
    assert_eq!(logs.take_placements()[0].dir, logs.dirs()[1].id());
    assert_eq!((logs.dirs()[0].log_count(), logs.dirs()[1].log_count()), (0, 1));
    assert_eq!(logs.remove_deleted(), 1);
    assert_eq!(names_like(&fs, "/a", "orders"), Vec::<String>::new());
    assert_eq!(names_like(&fs, "/b", "orders"), ["orders-0"]);
    // A duplicate is still detected.
    let again = BatchOf { producer: Some((4, 0, RECORDS as i32 - 1)), ..BatchOf::default() };
    let appended = new.lock().unwrap().append_as_leader(&again.valid(), LeaderEpoch(3), NOW);
    assert!(appended.unwrap().is_duplicate);
    logs.close(1);
    let logs = open(&fs, &["/a", "/b"]);
    check(&create(&logs, &orders(), 7));
    assert!(!logs.begin_move(&orders(), &logs.dirs()[1]).unwrap(), "it is there");
}

#[test]
fn move_is_cancelled_by_another_move_or_by_deletion() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).unwrap());
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).unwrap(), "it goes on");
    let future = logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    copy(&log, &future);
    assert!(!logs.begin_move(&orders(), &logs.dirs()[0]).unwrap(), "back again");
    assert!(future.lock().is_err() && logs.moving().is_empty());
    assert!(logs.replace_by_future(&orders(), LogConfig::default(), NOW).is_err());
    check(&log);
    logs.begin_move(&orders(), &logs.dirs()[1]).unwrap();
    delete(&logs, &orders());
    assert_eq!((logs.moving().len(), logs.remove_deleted()), (0, 3));
    assert_eq!(names_like(&fs, "/a", "orders").len() + names_like(&fs, "/b", "orders").len(), 0);
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).is_err(), "there is no such log");
}

#[test]
fn incomplete_future_log_does_not_replace_the_current_log() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    logs.begin_move(&orders(), &logs.dirs()[1]).unwrap();
    logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    assert!(logs.replace_by_future(&orders(), LogConfig::default(), NOW).is_err());
    assert!(logs.moving().is_empty());
    check(&log);
    let long = partition(&"x".repeat(240), 0);
    create(&logs, &long, 8);
    let to = logs.dirs().iter().find(|dir| !Arc::ptr_eq(dir, logs.get(&long).unwrap().dir()));
    assert!(logs.begin_move(&long, to.unwrap()).is_err(), "no name for its copy");
}

#[test]
fn startup_resumes_a_move_and_detects_an_older_topic() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    logs.begin_move(&orders(), &logs.dirs()[1]).unwrap();
    let future = logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    copy(&log, &future);
    future.flush().unwrap();
    let image = fs.crash(1);
    let logs = open(&image, &["/a", "/b"]);
    assert_eq!(logs.moving(), [orders()]);
    check(&create(&logs, &orders(), 7));
    let future = logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    assert_eq!(future.lock().unwrap().log_end_offset(), Offset(RECORDS));
    drop((logs, future));
    // The topic has been recreated with another ID meanwhile.
    let logs = open(&fs.crash(1), &["/a", "/b"]);
    let future = logs.open_future(&orders(), id(9), &LogConfig::default(), NOW).unwrap();
    assert_eq!(future.lock().unwrap().size_bytes(), 0);
    // Without its log, the future log may be the only copy.
    let image = fs.crash(1);
    image.rename(Path::new("/a/orders-0"), Path::new("/a/away")).unwrap();
    let logs = open(&image, &["/a", "/b"]);
    assert!(logs.moving().is_empty() && names_like(&image, "/b", "-future").is_empty());
    logs.remove_deleted();
    assert_eq!(names_like(&image, "/b", "-stray").len(), 1);
}

#[test]
fn move_of_a_compacted_log_resumes_without_duplicates() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a", "/b"]);
    logs.set_preferred_dir(&orders(), &logs.dirs()[0]);
    let log = create(&logs, &orders(), 7);
    for base_offset in [0, 5, 9] {
        let batch = BatchOf { base_offset, ..BatchOf::default() }.bytes();
        log.lock().unwrap().append_as_follower(batch, NOW).unwrap();
    }
    logs.begin_move(&orders(), &logs.dirs()[1]).unwrap();
    copy(&log, &logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap());
    let image = fs.crash_of_process();
    let again = open(&image, &["/a", "/b"]);
    let future = again.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    assert_eq!(future.lock().unwrap().log_end_offset(), Offset(1), "what is behind the gap is copied again");
    let [dir] = &names_like(&image, "/b", "-future")[..] else { panic!("one copy") };
    assert_eq!(names_like(&image, &format!("/b/{dir}"), ".stray"), Vec::<String>::new());
    copy(&log, &future);
    assert_eq!(future.lock().unwrap().log_end_offset(), Offset(10));
}

#[test]
fn a_crash_at_any_point_leaves_one_whole_log() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    let (seed, judged) = (AtomicU64::new(0), Arc::new(AtomicU64::new(0)));
    let count = Arc::clone(&judged);
    fs.observe(move |fs| {
        let mut images = vec![fs.crash_of_process()];
        images.extend((0..5).map(|_| fs.crash(seed.fetch_add(1, Ordering::Relaxed))));
        for image in images {
            let logs = open(&image, &["/a", "/b"]);
            let log = create(&logs, &orders(), 7);
            check(&log);
            let of_logs = |dir: &str| {
                let names = names_like(&image, dir, "orders");
                names.iter().filter(|name| parse_dir_name(name).is_some()).count()
            };
            assert_eq!(of_logs("/a") + of_logs("/b"), 1);
            count.fetch_add(1, Ordering::Relaxed);
        }
    });
    let new = moved(&logs, &log);
    check(&new);
    assert!(judged.load(Ordering::Relaxed) > 100);
}

#[test]
fn future_directory_names() {
    let unique = "0123456789abcdef0123456789abcdef";
    assert_eq!(parse_future_name(&format!("a.b-7.{unique}-future")), Some(partition("a.b", 7)));
    for name in [format!("a-7.{unique}-delete"), format!("a-7.{}-future", &unique[1..]), "a-7-future".into()]
    {
        assert_eq!(parse_future_name(&name), None, "{name}");
    }
}

#[test]
fn a_segment_that_is_lost_right_after_a_move_is_no_gap() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    let config = LogConfig { segment_bytes: 100, ..LogConfig::default() };
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).unwrap());
    let future = logs.open_future(&orders(), id(7), &config, NOW).unwrap();
    future.lock().unwrap().truncate_fully_and_start_at(Offset(2), NOW).unwrap();
    for offset in 2..RECORDS {
        let read = log.lock().unwrap().read(Offset(offset), Offset(RECORDS), 1, true).unwrap();
        let mut batch = Vec::new();
        read.slice.unwrap().read_to(&mut batch).unwrap();
        future.lock().unwrap().append_as_follower(batch.into(), NOW).unwrap();
    }
    logs.replace_by_future(&orders(), config, NOW).unwrap();
    fs.sync_all();

    let (fs, dir) = (fs.only_synced(), Path::new("/b/orders-0"));
    let lost: Vec<_> =
        fs.read_dir(dir).unwrap().into_iter().filter(|it| it.starts_with("00000000000000000003")).collect();
    assert!(!lost.is_empty());
    lost.iter().for_each(|name| fs.remove_file(&dir.join(name)).unwrap());
    let log = create(&open(&fs, &["/a", "/b"]), &orders(), 7);
    let read = log.lock().unwrap().read(Offset(3), Offset(RECORDS), 1 << 20, true);
    assert!(read.is_err(), "offset 3 is not skipped");
}

#[test]
fn a_crash_right_after_the_move_of_a_compacted_log_is_no_damage() {
    let fs = SimFs::new();
    let (logs, log) = written(&fs);
    // Compaction has removed the first batch of epoch 4, so only the original knows where it began.
    let last = BatchOf { base_offset: RECORDS + 1, epoch: 4, ..BatchOf::default() }.bytes();
    log.lock().unwrap().assign_epoch_start(LeaderEpoch(4));
    log.lock().unwrap().append_as_follower(last, NOW).unwrap();
    assert!(logs.begin_move(&orders(), &logs.dirs()[1]).unwrap());
    let future = logs.open_future(&orders(), id(7), &LogConfig::default(), NOW).unwrap();
    copy(&log, &future);
    logs.replace_by_future(&orders(), LogConfig::default(), NOW).unwrap();

    let log = create(&open(&fs.only_synced(), &["/a", "/b"]), &orders(), 7);
    assert_eq!(log.lock().unwrap().epoch_for_offset(Offset(RECORDS)), Some(LeaderEpoch(4)));
    assert_eq!(log.dir().found_damage().count, 0);
}
