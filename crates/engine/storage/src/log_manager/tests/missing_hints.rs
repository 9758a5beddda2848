//! Logs whose checkpoints are missing or have no entry for them.

use model::LeaderEpoch;

use super::*;
use crate::checkpoint::{CLEANER_OFFSET_CHECKPOINT, LOG_START_OFFSET_CHECKPOINT};
use crate::log::tests::batches::{BatchOf, contents};
use crate::log_manager::ManagedLog;

fn config() -> LogConfig {
    LogConfig { segment_bytes: BatchOf::default().bytes().len() as i32, ..LogConfig::default() }
}

fn open_log(logs: &LogManager) -> Arc<ManagedLog> {
    logs.get_or_create(&partition("orders", 0), id(7), config(), NOW).unwrap()
}

fn append(log: &ManagedLog, count: usize) {
    for _ in 0..count {
        log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
    }
}

fn what_is_in(log: &ManagedLog) -> (Offset, Offset, Vec<u8>) {
    let log = log.lock().unwrap();
    (log.log_start_offset(), log.log_end_offset(), contents(&log, log.log_start_offset(), 1 << 20))
}

#[test]
fn without_its_checkpoints_a_directory_has_all_records() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let log = open_log(&logs);
    logs.write_checkpoints();
    append(&log, 9);
    let middle = Offset(log.lock().unwrap().log_end_offset().0 / 3);
    log.lock().unwrap().delete_records_before(middle).unwrap();
    logs.write_checkpoints();
    logs.write_checkpoints();
    let expected = what_is_in(&log);
    assert!(log.lock().unwrap().segment_count() < 8 && expected.0 == middle);
    fs.sync_all();
    for (closes, image) in [(false, fs.crash(1)), (false, fs.crash_of_process()), (true, fs)] {
        if closes {
            logs.close(1);
        }
        for name in [
            RECOVERY_POINT_CHECKPOINT,
            REPLICATION_OFFSET_CHECKPOINT,
            LOG_START_OFFSET_CHECKPOINT,
            CLEANER_OFFSET_CHECKPOINT,
            ".boot_id",
        ] {
            drop(image.remove_file(&Path::new("/a").join(name)));
        }
        assert_eq!(what_is_in(&open_log(&open(&image, &["/a"]))), expected, "closed {closes}");
    }
}

#[test]
fn a_log_begins_a_second_segment_once_the_checkpoints_know_of_it() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let log = open_log(&logs);
    append(&log, 3);
    assert_eq!(log.lock().unwrap().segment_count(), 1);
    assert!(log.lock().unwrap().awaits_checkpoint(&BatchOf::default().bytes(), NOW));
    logs.note_in_checkpoints(&log).unwrap();
    append(&log, 1);
    assert_eq!(log.lock().unwrap().segment_count(), 2);
    let points = load_offsets(&fs, &Path::new("/a").join(RECOVERY_POINT_CHECKPOINT)).unwrap();
    assert_eq!(points.get(log.partition()), Some(&Offset(0)));
}
