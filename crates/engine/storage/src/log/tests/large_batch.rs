//! A batch that decompresses to many times its size.

use std::path::Path;

use model::compression::Compression;
use model::{BatchBuilder, LeaderEpoch, Offset};

use super::batches::{NOW, new_log};
use crate::fs::Fs;
use crate::log::LogConfig;
use crate::sim_fs::SimFs;

#[test]
fn a_record_of_a_batch_that_may_be_appended_is_found_by_its_time() {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    let mut log = new_log(&fs, &LogConfig::default());
    // 32 times a `max.message.bytes` of 9 MiB, which a producer may send.
    let value = vec![0; 288 << 20];
    let mut batch =
        BatchBuilder::new().with_leader_epoch(LeaderEpoch(1)).with_compression(Compression::Zstd, None);
    batch.push(5_000, None, Some(&value), &[]);
    drop(value);
    log.append_as_follower(batch.build(), NOW).unwrap();
    let found = log.offset_for_timestamp(5_000, Offset(1)).unwrap().unwrap();
    assert_eq!((found.offset, found.timestamp), (Offset(0), 5_000));
}
