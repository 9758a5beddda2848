use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use model::{LeaderEpoch, Offset, TopicPartition};
use parking_lot::Mutex;
use platform::Errno;
use timebase::Monotonic;

use super::{NOW, create, dir_name, names_like, open, partition, plant};
use crate::fs::Fs;
use crate::fs::serving;
use crate::log::tests::batches::BatchOf;
use crate::log_manager::{LogGone, ManagedLog};
use crate::sim_fs::SimFs;

fn append(log: &ManagedLog) {
    let batch = BatchOf::default().valid();
    log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
}

#[test]
fn bulk_deletion_takes_one_sync_and_does_not_block_the_caller() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let partitions: Vec<_> = (0..50).map(|index| partition("orders", index)).collect();
    let opened: Vec<_> = partitions.iter().map(|tp| create(&logs, tp, 7)).collect();
    opened.iter().for_each(|log| append(log));
    thread::scope(|scope| {
        let say_so = || {
            serving::begin(|_| panic!("whoever publishes metadata must not wait"));
            assert!(partitions.iter().all(|tp| logs.delete_later(tp)));
            assert!(!logs.delete_later(&partitions[0]));
        };
        scope.spawn(say_so).join().unwrap();
    });
    assert!(logs.partitions().is_empty());
    assert!(logs.get(&partitions[0]).is_none());
    let syncs = fs.counts().syncs;
    logs.finish_deletions();
    assert_eq!(fs.counts().syncs, syncs + 1);
    assert!(opened.iter().all(|log| log.lock().err() == Some(LogGone)));
    assert_eq!(names_like(&fs.crash(1), "/a", "-delete").len(), 50);
    assert_eq!(logs.remove_deleted(), 50);
    assert!(names_like(&fs, "/a", "orders").is_empty());
    assert_eq!(logs.dirs()[0].log_count(), 0);
}

#[test]
fn a_new_log_begins_empty_though_the_deleted_one_of_its_name_is_still_there() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a", "/b"]);
    let tp = partition("orders", 0);
    // A repeated topic ID means that the replica moved away and came back.
    for topic_id in [7, 7, 8] {
        let log = create(&logs, &tp, topic_id);
        assert_eq!(log.lock().unwrap().log_end_offset(), Offset(0));
        append(&log);
        assert!(logs.delete_later(&tp));
    }
    let last = create(&logs, &tp, 9);
    append(&last);
    logs.finish_deletions();
    assert_eq!(last.lock().unwrap().log_end_offset(), Offset(1));
    assert_eq!(logs.remove_deleted(), 3);
    assert_eq!(logs.partitions(), [tp]);
    assert_eq!(logs.dirs().iter().map(|dir| dir.log_count()).sum::<usize>(), 1);
}

#[test]
fn a_failed_removal_is_reported_until_a_retry_succeeds() {
    for fails_to_sync in [false, true] {
        let fs = SimFs::new();
        let logs = open(&fs, &["/a"]);
        let tp = partition("orders", 0);
        append(&create(&logs, &tp, 7));
        logs.delete_later(&tp);
        if fails_to_sync {
            fs.fail_sync(0, Errno::MFILE);
            logs.finish_deletions();
        } else {
            logs.finish_deletions();
            fs.fail_operation(0, Errno::MFILE);
        }
        assert_eq!(logs.remove_deleted(), 0);
        assert!(logs.failed_removal().is_some_and(|it| it.contains("orders-0")));
        for second in 0..12 {
            logs.remove_old_files(Monotonic(second * 1_000), 0);
        }
        assert_eq!((logs.failed_removal(), names_like(&fs, "/a", "orders").len()), (None, 0));
    }
}

#[test]
fn shutdown_finishes_pending_deletions() {
    let fs = SimFs::new();
    plant(&fs, "/a", "orders-0", 7);
    let logs = open(&fs, &["/a"]);
    assert!(logs.delete_later(&partition("orders", 0)));
    logs.close(17);
    assert!(!fs.exists(Path::new("/a/orders-0")));
    assert_eq!(open(&fs, &["/a"]).remove_deleted(), 1);
}

#[test]
fn a_deleted_log_does_not_come_back_beside_a_new_one_in_another_directory() {
    let fs = SimFs::new();
    let logs = Arc::new(open(&fs, &["/a", "/b"]));
    let partitions = [0, 1].map(|index| partition("orders", index));
    for tp in &partitions {
        logs.set_preferred_dir(tp, &logs.dirs()[0]);
        append(&create(&logs, tp, 7));
    }
    fs.sync_all();
    partitions.iter().for_each(|tp| assert!(logs.delete_later(tp)));
    let judged = Arc::new(AtomicBool::new(false));
    let (is_judged, manager, first) = (Arc::clone(&judged), Arc::clone(&logs), Mutex::new(None));
    fs.observe(move |fs| {
        let is_gone = |tp: &&TopicPartition| !fs.exists(&Path::new("/a").join(dir_name(tp)));
        let Some(mut first) = first.try_lock() else { return };
        match &*first {
            None => *first = partitions.iter().find(is_gone).cloned(),
            // The other log is being renamed, and nothing is synced yet.
            Some(tp) if !is_judged.swap(true, Ordering::Relaxed) => {
                assert!(manager.set_preferred_dir(tp, &manager.dirs()[1]));
                append(&create(&manager, tp, 8));
                fs.sync_dir(Path::new("/b")).unwrap();
                for seed in 0..20 {
                    open(&fs.crash(seed), &["/a", "/b"]);
                }
            }
            Some(_) => {}
        }
    });
    logs.finish_deletions();
    assert!(judged.load(Ordering::Relaxed));
    fs.observe(|_| {});
}
