//! Batches and segments for the tests of this crate.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use model::{BatchBuilder, BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::epoch_cache::EpochStart;
use storage::fs::{File, Fs, Open};
use storage::sim_fs::SimFs;

use crate::segment::{RemoteSegment, SegmentState};

/// A batch with epoch 0 and `count` records, which have the same timestamp and `value_bytes` of values in
/// total.
pub(crate) fn batch(base_offset: i64, count: i64, timestamp: i64, value_bytes: usize) -> Vec<u8> {
    batch_of_epoch(0, (base_offset, count), timestamp, value_bytes)
}

pub(crate) fn batch_of_epoch(
    epoch: i32,
    (base_offset, count): (i64, i64),
    timestamp: i64,
    value_bytes: usize,
) -> Vec<u8> {
    let mut builder =
        BatchBuilder::new().with_base_offset(Offset(base_offset)).with_leader_epoch(LeaderEpoch(epoch));
    let value = vec![base_offset as u8; value_bytes / count as usize];
    for _ in 0..count {
        builder.push(timestamp, None, Some(&value), &[] as &[(&str, Option<&[u8]>)]);
    }
    builder.build().to_vec()
}

/// A finished segment with epoch 0 and the offsets `start..end`.
pub(crate) fn segment(id: u8, start: i64, end: i64) -> RemoteSegment {
    RemoteSegment {
        id: Uuid([id; 16]),
        start_offset: Offset(start),
        last_offset: Offset(end - 1),
        max_timestamp: end,
        size_bytes: 1_000,
        leader_epochs: vec![EpochStart { epoch: LeaderEpoch(0), start_offset: Offset(start) }],
        is_txn_index_empty: true,
        state: SegmentState::CopyFinished,
        broker_id: BrokerId(1),
        event_timestamp: Millis(0),
        custom_metadata: None,
    }
}

/// A file in memory with these bytes.
pub(crate) fn file(bytes: &[u8]) -> Arc<dyn File> {
    let file = SimFs::new().open(Path::new("/file"), Open::CreateNew).unwrap();
    file.write_at(&[IoSlice::new(bytes)], 0).unwrap();
    file
}
