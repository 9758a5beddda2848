//! Topics whose names differ only in case.

use super::*;

/// Makes `dir` pass for a directory on a file system that ignores case.
fn ignore_case(fs: &SimFs, dir: &str) {
    fs.create_dir_all(Path::new(dir)).unwrap();
    fs.open(&Path::new(dir).join(LOCK_FILE.to_ascii_uppercase()), Open::CreateNew).unwrap();
}

fn refusal(logs: &LogManager, topic: &str) -> String {
    logs.get_or_create(&partition(topic, 0), id(9), LogConfig::default(), NOW).unwrap_err().to_string()
}

#[test]
fn both_topics_have_logs_where_case_matters() {
    let logs = open(&SimFs::new(), &["/a"]);
    create(&logs, &partition("orders", 0), 7);
    create(&logs, &partition("Orders", 0), 9);
    assert_eq!(logs.partitions().len(), 2);
}

#[test]
fn the_second_topic_is_offline_until_the_first_is_deleted() {
    let fs = SimFs::new();
    ignore_case(&fs, "/a");
    let logs = open(&fs, &["/a"]);
    let (first, second) = (partition("orders", 0), partition("Orders", 0));
    create(&logs, &first, 7);
    assert_eq!(
        refusal(&logs, "Orders"),
        "Orders-0 and orders-0 would share their files, because the file system of /a ignores case"
    );
    let placed = logs.take_placements();
    assert!(placed.iter().any(|log| log.partition == second && log.dir == Uuid::LOST_DIR));
    assert!(!logs.delete_later(&second), "deleting it must not touch the other topic's files");
    delete(&logs, &first);
    logs.retry_unreadable(&|_: &_| Some((id(9), LogConfig::default())), Millis(NOW.0 + 60_000));
    assert_eq!((logs.partitions(), logs.dirs()[0].log_count()), (vec![second], 1));
}

#[test]
fn logs_that_are_only_on_disk_keep_their_names() {
    let fs = SimFs::new();
    ignore_case(&fs, "/a");
    plant(&fs, "/a", "orders-0", 7);
    let logs = open(&fs, &["/a"]);
    assert!(refusal(&logs, "ORDERS").contains("orders-0"));
    assert!(refusal(&logs, "__Cluster_Metadata").contains("__cluster_metadata-0"));
}

#[test]
fn a_log_that_replaces_a_deleted_one_keeps_the_name() {
    let fs = SimFs::new();
    ignore_case(&fs, "/a");
    let logs = open(&fs, &["/a"]);
    let orders = partition("orders", 0);
    create(&logs, &orders, 7);
    logs.delete_later(&orders);
    create(&logs, &orders, 8);
    assert!(refusal(&logs, "Orders").contains("ignores case"));
}

#[test]
fn a_log_is_not_moved_onto_the_name_of_another() {
    let fs = SimFs::new();
    ignore_case(&fs, "/a");
    plant(&fs, "/a", "orders-0", 7);
    plant(&fs, "/b", "Orders-0", 9);
    let logs = open(&fs, &["/a", "/b"]);
    let moved = logs.begin_move(&partition("Orders", 0), &logs.dirs()[0]);
    assert!(matches!(moved, Err(LogManagerError::CaseConflict { .. })), "{moved:?}");
    assert!(names_like(&fs, "/a", "Orders").is_empty());
}
