//! The view of a log whose disk fails.

use model::{BatchBuilder, Batches, ErrorCode};
use storage::log::LogConfig;
use storage::sim_fs::SimFs;

use super::*;
use crate::testing::{NOW, TOPIC_ID, append, follower};

/// Returns a disk whose log has empty batches at offsets 0 and 2, and records at 1 and 3.
fn compacted() -> SimFs {
    let fs = SimFs::new();
    let partition = follower(&fs, LogConfig::default());
    let log =
        partition.log_manager().get_or_create(partition.id(), TOPIC_ID, LogConfig::default(), NOW).unwrap();
    for offset in [0, 2] {
        let mut original =
            BatchBuilder::new().with_base_offset(Offset(offset)).with_leader_epoch(LeaderEpoch(0));
        original.push(NOW.0, None, None, &[]);
        let empty = Filler::EmptyBatch.batch(Offset(offset), &BatchHeader::parse(&original.build()).unwrap());
        log.lock().unwrap().append_as_follower(empty, NOW).unwrap();
        append(&log, offset + 1..offset + 2, LeaderEpoch(0));
    }
    fs.sync_all();
    fs
}

#[test]
fn a_failed_disk_read_never_lets_an_empty_batch_through() {
    let (disk, view) = (compacted(), ConsumerView { filler: Filler::Marker });
    for (max_bytes, expected) in [(1, &[1][..]), (1 << 20, &[1, 3])] {
        for failing_read in 0.. {
            let fs = disk.crash_of_process();
            let partition = follower(&fs, LogConfig::default());
            let (request, locate) =
                (ReadRequest::by_leader(Offset(0), max_bytes), |it| partition.read_replica(it, NOW));
            locate(request).unwrap();
            // Every access is then a read that can fail.
            fs.set_cold(true);
            fs.fail_read(Some(failing_read));
            let sent = view.locate(request, locate).and_then(|read| {
                Ok(view.parts(&read, 10)?.unwrap_or_else(|| read.slice.into_iter().collect()))
            });
            let has_failed = fs.fail_read(None).is_none();
            match sent {
                Ok(parts) => {
                    let mut bytes = Vec::new();
                    parts.iter().for_each(|part| part.read_to(&mut bytes).unwrap());
                    let offsets: Vec<_> =
                        Batches::new(&bytes).map(|it| it.unwrap().0.base_offset.0).collect();
                    assert_eq!(offsets, expected, "read {failing_read} failed");
                }
                Err(error) => {
                    assert!(has_failed && error.error_code() == ErrorCode::KafkaStorageError, "{error}");
                }
            }
            if !has_failed {
                assert!(failing_read > 0);
                break;
            }
        }
    }
}
