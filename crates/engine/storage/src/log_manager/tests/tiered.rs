//! Deletion of local segments that have been copied to remote storage.

use model::{LeaderEpoch, Offset};

use super::*;
use crate::log::TieredConfig;
use crate::log::tests::batches::BatchOf;

fn config() -> LogConfig {
    let tiered = TieredConfig {
        is_read_only: false,
        local_retention_ms: 0,
        local_retention_bytes: -1,
        copy_lag_ms: 0,
        copy_lag_bytes: 0,
    };
    let segment_bytes = BatchOf::default().bytes().len() as i32;
    LogConfig { segment_bytes, retention_ms: -1, tiered: Some(tiered), ..LogConfig::default() }
}

/// Whichever renames survive a power loss, no record is missing between the first and the last on disk.
#[test]
fn after_a_power_cut_the_disk_has_no_gap_that_remote_storage_would_have_to_fill() {
    for seed in 0..40 {
        let fs = SimFs::new();
        let logs = open(&fs, &["/a"]);
        let log = logs.get_or_create(&partition("orders", 0), id(7), config(), NOW).unwrap();
        logs.write_checkpoints();
        for _ in 0..8 {
            let batch = BatchOf::default().valid();
            log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
        }
        let handle = log.lock().unwrap().flush_handle();
        handle.files.iter().for_each(|file| file.sync_data().unwrap());
        handle.dirs.iter().for_each(|dir| fs.sync_dir(dir).unwrap());
        log.lock().unwrap().mark_flushed(handle.up_to);
        log.set_high_watermark(Offset(8));
        log.lock().unwrap().set_copied_up_to(Offset(6));
        // Fail at an arbitrary step in the removal of six segments.
        fs.fail_operation(seed * 2, platform::Errno::IO);
        logs.enforce_retention(
            &|_: &_| Some((id(7), config())),
            &|_| Some(Offset(i64::MAX)),
            Millis(1 << 40),
        );
        let fs = fs.crash(seed);
        fs.heal();
        let logs = open(&fs, &["/a"]);
        let log = logs.get_or_create(&partition("orders", 0), id(7), config(), NOW).unwrap();
        let log = log.lock().unwrap();
        assert_eq!((log.earliest_offset(), log.log_end_offset()), (Offset(0), Offset(8)), "seed {seed}");
        let mut next = log.log_start_offset();
        assert!(next <= Offset(6), "seed {seed}");
        while next < Offset(8) {
            let read = log.read(next, Offset(8), 1, true).unwrap();
            assert_eq!(read.next_offset, Offset(next.0 + 1), "seed {seed}");
            next = read.next_offset;
        }
    }
}
