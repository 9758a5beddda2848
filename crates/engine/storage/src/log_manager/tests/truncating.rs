//! Logs that are truncated while the checkpoints are being written.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use model::LeaderEpoch;

use super::*;
use crate::log::tests::batches::BatchOf;
use crate::log_manager::ManagedLog;

fn append_and_flush(log: &Arc<ManagedLog>) {
    log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
    log.request_flush();
    let mut round = log.dir().flusher().begin_round().expect("somebody has asked for it");
    round.sync();
    round.end();
}

#[test]
fn no_checkpoint_counts_records_as_durable_that_were_cut_meanwhile() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let (logs, tp) = (open(&fs, &["/a"]), partition("orders", 0));
    let log = create(&logs, &tp, 7);
    let path = Path::new("/a").join(RECOVERY_POINT_CHECKPOINT);
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                logs.write_checkpoints();
            }
        });
        let counted = (0..300).filter(|_| {
            append_and_flush(&log);
            assert_eq!(log.truncate_to(Offset(0)).unwrap(), Offset(0));
            load_offsets(&fs, &path).unwrap().get(&tp).is_some_and(|point| *point > Offset(0))
        });
        let counted = counted.count();
        is_done.store(true, Ordering::Relaxed);
        assert_eq!(counted, 0);
    });
}

#[test]
fn log_regrown_to_the_same_offset_is_checkpointed_again() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let (logs, tp) = (open(&fs, &["/a"]), partition("orders", 0));
    let log = create(&logs, &tp, 7);
    let recovery_point = || {
        logs.write_checkpoints();
        load_offsets(&fs, &Path::new("/a").join(RECOVERY_POINT_CHECKPOINT)).unwrap()[&tp]
    };
    append_and_flush(&log);
    let durable = recovery_point();
    assert!(durable > Offset(0));
    log.truncate_to(Offset(0)).unwrap();
    append_and_flush(&log);
    assert_eq!(recovery_point(), durable);
}

#[test]
fn the_journal_does_not_undo_a_truncation_or_a_restart() {
    for is_restart in [false, true] {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let (logs, tp) = (open(&fs, &["/a"]), partition("orders", 0));
        let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
        let log = logs.get_or_create(&tp, id(7), config.clone(), NOW).unwrap();
        (0..3).for_each(|_| append_and_flush(&log));
        let kept = if is_restart { Offset(0) } else { log.lock().unwrap().log_end_offset() };
        append_and_flush(&log);
        assert!(fs.exists(Path::new("/a/.flush-journal.0")));
        if is_restart {
            log.restart_at(kept, NOW).unwrap();
        } else {
            log.truncate_to(kept).unwrap();
        }
        let logs = open(&fs.only_synced(), &["/a"]);
        let log = logs.get_or_create(&tp, id(7), config, NOW).unwrap();
        assert_eq!(log.lock().unwrap().log_end_offset(), kept);
    }
}

#[test]
fn truncated_segment_of_a_new_log_does_not_return_behind_a_gap() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let (logs, tp) = (open(&fs, &["/a"]), partition("orders", 0));
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let log = logs.get_or_create(&tp, id(7), config.clone(), NOW).unwrap();
    let first_segment_end = 5;
    (0..first_segment_end).for_each(|_| append_and_flush(&log));
    // A log that is in no checkpoint rolls only at a limit of the format, such as this distance between offsets.
    let distant = BatchOf { base_offset: 1 << 32, ..BatchOf::default() };
    log.lock().unwrap().append_as_follower(distant.bytes(), NOW).unwrap();
    append_and_flush(&log);
    assert!(!log.lock().unwrap().is_checkpointed());
    assert_eq!(log.lock().unwrap().segment_count(), 2);
    log.truncate_to(Offset(1)).unwrap();
    assert!(log.lock().unwrap().is_checkpointed(), "recovery needs a recovery point");
    for seed in 0..100 {
        let logs = open(&fs.crash(seed), &["/a"]);
        let log = logs.get_or_create(&tp, id(7), config.clone(), NOW).unwrap();
        let log = log.lock().unwrap();
        let end = log.log_end_offset();
        for offset in 0..end.0.min(first_segment_end) {
            let mut bytes = Vec::new();
            log.read(Offset(offset), end, 1, true).unwrap().slice.unwrap().read_to(&mut bytes).unwrap();
            assert_eq!(bytes[..8], offset.to_be_bytes(), "seed {seed}: offset {offset} is missing");
        }
    }
}

#[test]
fn discarded_records_do_not_return_after_a_restart_at_a_later_offset() {
    let fs = SimFs::new();
    fs.set_flushes_manually(true);
    let (logs, tp) = (open(&fs, &["/a"]), partition("orders", 0));
    let config = LogConfig { flush_messages: 1, ..LogConfig::default() };
    let log = logs.get_or_create(&tp, id(7), config.clone(), NOW).unwrap();
    append_and_flush(&log);
    log.restart_at(Offset(100), NOW).unwrap();
    log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
    for seed in 0..100 {
        let logs = open(&fs.crash(seed), &["/a"]);
        let log = logs.get_or_create(&tp, id(7), config.clone(), NOW).unwrap();
        assert_eq!(log.lock().unwrap().log_start_offset(), Offset(100), "seed {seed}");
    }
}
