//! Directories left behind by a deleted topic or by Apache Kafka.

use model::LeaderEpoch;

use super::*;
use crate::log::tests::batches::BatchOf;

fn append(log: &crate::log_manager::ManagedLog) {
    log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
}

fn end(log: &crate::log_manager::ManagedLog) -> i64 {
    log.lock().unwrap().log_end_offset().0
}

#[test]
fn a_new_topic_does_not_find_the_records_of_one_whose_directory_cannot_be_renamed() {
    let (fs, orders) = (SimFs::new(), partition("orders", 0));
    for restarts in [false, true] {
        let logs = open(&fs, &["/a"]);
        append(&create(&logs, &orders, 7));
        fs.sync_all();
        fs.fix_dirs();
        let logs = if restarts { open(&fs, &["/a"]) } else { logs };
        if !restarts {
            delete(&logs, &orders);
            assert_eq!(names_like(&fs, "/a", "orders"), Vec::<String>::new());
        }
        assert_eq!(end(&create(&logs, &orders, 8)), 0);
        delete(&logs, &orders);
        logs.remove_deleted();
    }
    let left = names_like(&fs, "/a", "orders");
    assert!(
        left.len() == 1 && left[0].ends_with("-stray"),
        "{left:?}: a broker that was away when it was deleted"
    );
}

#[test]
fn directory_with_a_long_name_is_quarantined_by_copying() {
    let (fs, long) = (SimFs::new(), partition(&"x".repeat(249), 0));
    let logs = open(&fs, &["/a"]);
    append(&create(&logs, &long, 7));
    fs.fix_dirs();
    fs.observe(|fs| {
        let names = fs.read_dir(Path::new("/a")).unwrap();
        assert!(names.iter().all(|name| name.len() <= 255), "{names:?}");
    });
    logs.quarantine_stray(&long).unwrap();
    assert_eq!(names_like(&fs, "/a", "-stray").len(), 1);
}

#[test]
fn a_new_topic_does_not_find_the_records_of_one_that_could_not_be_taken_away() {
    let (fs, orders) = (SimFs::new(), partition("orders", 0));
    let logs = open(&fs, &["/a"]);
    append(&create(&logs, &orders, 7));
    fs.fail_operation(0, platform::Errno::PERM);
    delete(&logs, &orders);
    assert_eq!(names_like(&fs, "/a", "orders"), ["orders-0"]);
    assert_eq!(end(&create(&logs, &orders, 8)), 0);
}

#[test]
fn a_log_moves_from_and_to_directories_that_cannot_be_renamed_whatever_the_moment_of_a_crash() {
    let (fs, orders) = (SimFs::new(), partition("orders", 0));
    let logs = open(&fs, &["/a", "/b"]);
    assert!(logs.set_preferred_dir(&orders, &logs.dirs()[0]));
    let log = create(&logs, &orders, 7);
    append(&log);
    logs.write_checkpoints();
    logs.begin_move(&orders, &logs.dirs()[1]).unwrap();
    let future = logs.open_future(&orders, id(7), &LogConfig::default(), NOW).unwrap();
    let batch = BatchOf::default().bytes();
    future.lock().unwrap().append_as_follower(batch, NOW).unwrap();
    let expected = end(&log);
    fs.sync_all();
    fs.fix_dirs();
    let seed = std::sync::atomic::AtomicU64::new(0);
    fs.observe(move |fs| {
        for _ in 0..5 {
            let image = fs.crash(seed.fetch_add(1, std::sync::atomic::Ordering::Relaxed));
            let logs = open(&image, &["/a", "/b"]);
            assert_eq!(end(&create(&logs, &orders, 7)), expected);
        }
    });
    let moved = logs.replace_by_future(&partition("orders", 0), LogConfig::default(), NOW).unwrap();
    assert_eq!((end(&moved), moved.dir().path()), (expected, Path::new("/b")));
}

#[test]
fn a_directory_of_apache_kafka_is_refused_and_nothing_in_it_changes() {
    let fs = SimFs::new();
    plant(&fs, "/kafka", "orders-0", 7);
    fs.create_dir_all(Path::new("/kafka/__cluster_metadata-0")).unwrap();
    for (name, text) in [
        (
            "__cluster_metadata-0/quorum-state",
            r#"{"leaderId":1,"leaderEpoch":2,"votedId":-1,"data_version":1}"#,
        ),
        (CLEAN_SHUTDOWN, r#"{"version":0,"brokerEpoch":17}"#),
    ] {
        let file = fs.open(&Path::new("/kafka").join(name), Open::CreateNew).unwrap();
        file.write_at(&[std::io::IoSlice::new(text.as_bytes())], 0).unwrap();
    }
    let names = |dir: &str| fs.read_dir(Path::new(dir)).unwrap();
    let (counts, before) = (fs.counts(), names("/kafka"));
    let error = open_as(&fs, &["/new", "/kafka"], 1, None).unwrap_err();
    assert!(matches!(&error, LogManagerError::OfKafka { dir, .. } if dir == Path::new("/kafka")), "{error}");
    assert!(error.to_string().contains("written by Apache Kafka"), "{error}");
    assert_eq!(
        (fs.counts().writes, fs.counts().syncs, names("/kafka")),
        (counts.writes, counts.syncs, before)
    );
    assert!(!fs.exists(Path::new("/new")));
}

#[test]
fn nothing_is_taken_over_before_locks_and_identities_are_certain() {
    let open = |fs: &SimFs| {
        let options = LogManagerOptions {
            log_dirs: vec!["/a".into(), "/b".into()],
            metadata_log_dir: Some("/a".into()),
            node_id: BrokerId(1),
            cluster_id: None,
            random: &mut Counting(1 << 90),
        };
        let mut taken = Vec::new();
        let take_over = &mut |dir: &Path| {
            taken.push(dir.to_owned());
            Ok(())
        };
        let error =
            LogManager::open_and_take_over(Arc::new(fs.clone()), options, None, take_over).unwrap_err();
        (error, taken)
    };
    let fs = SimFs::new();
    for (dir, cluster) in [("/a", "one"), ("/b", "another")] {
        drop(open_as(&fs, &[dir], 1, Some(cluster)).unwrap());
    }
    let (error, taken) = open(&fs);
    assert!(
        matches!(error, LogManagerError::IdentityMismatch { key: "cluster.id", .. }) && taken.is_empty(),
        "{error}"
    );

    let fs = SimFs::new();
    // Make the lock file unwritable, as if it belonged to another user.
    fs.create_dir_all(Path::new("/a/.lock")).unwrap();
    let (error, taken) = open(&fs);
    assert!(matches!(error, LogManagerError::Io { .. }), "{error}");
    assert_eq!(taken, [Path::new("/b")]);
}

#[test]
#[cfg(target_os = "linux")]
fn the_lock_is_one_that_apache_kafka_sees() {
    use std::os::unix::fs::MetadataExt as _;
    let dir = tempfile::tempdir().unwrap();
    let options = LogManagerOptions {
        metadata_log_dir: None,
        log_dirs: vec![dir.path().to_owned()],
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counting(1 << 90),
    };
    let logs = LogManager::open(Arc::new(crate::fs::RealFs::default()), options).unwrap();
    let inode = std::fs::metadata(dir.path().join(LOCK_FILE)).unwrap().ino();
    let locks = std::fs::read_to_string("/proc/locks").unwrap();
    let mut kinds: Vec<&str> = locks
        .lines()
        .filter(|line| line.contains(&format!(":{inode} ")))
        .filter_map(|line| line.split_ascii_whitespace().nth(1))
        .collect();
    kinds.sort_unstable();
    assert_eq!(kinds, ["FLOCK", "POSIX"], "{locks}");
    drop(logs);
}
