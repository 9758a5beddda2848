use std::collections::BTreeMap;
use std::path::Path;

use model::{BrokerId, Uuid};
use openraft::Membership;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::topic_record::TopicRecord;
use storage::fs::Fs;
use storage::sim_fs::SimFs;

use super::*;
use crate::raft::snapshot::SnapshotFiles;
use crate::raft::types::{ReplicaKey, VoterInfo};

const ID: SnapshotId = SnapshotId { end_offset: Offset(42), epoch: LeaderEpoch(3) };

fn snapshot(partitions: i32) -> StateSnapshot {
    let mut image = MetadataImage::new("c");
    let topic_id = Uuid([1; 16]);
    let topic = TopicRecord { name: "a".into(), topic_id, ..Default::default() };
    let partition = |partition_id| PartitionRecord { partition_id, topic_id, ..Default::default() }.into();
    let records: Vec<MetadataRecord> =
        std::iter::once(topic.into()).chain((0..partitions).map(partition)).collect();
    image.apply(&records, Offset(41)).unwrap();
    let key = |id| ReplicaKey { id: BrokerId(id), directory_id: Uuid([7; 16]) };
    let voters = Membership::new(
        vec![[key(1)].into()],
        BTreeMap::from([(key(1), VoterInfo::default()), (key(2), VoterInfo::default())]),
    );
    let entry = log_id(LeaderEpoch(2), 17).unwrap();
    Snapshot {
        meta: SnapshotMeta {
            last_log_id: Some(log_id(LeaderEpoch(3), 41).unwrap()),
            last_membership: StoredMembership::new(Some(entry), voters.unwrap()),
        },
        snapshot: ImageSnapshot { image: image.into(), time: Millis(1234) },
    }
}

fn written(snapshot: &StateSnapshot) -> Vec<Bytes> {
    SnapshotBatches::new(ID, snapshot).unwrap().map(Result::unwrap).collect()
}

fn read(bytes: &[u8], piece: usize) -> io::Result<StateSnapshot> {
    let mut reader = SnapshotReader::new("c", ID);
    bytes.chunks(piece).try_for_each(|piece| reader.push(piece))?;
    reader.finish()
}

#[test]
fn snapshot_round_trips_with_any_chunk_size() {
    let snapshot = snapshot(20_000);
    let batches = written(&snapshot);
    assert!(batches.len() > 3, "more than a batch of records");
    assert!(batches.iter().all(|batch| batch.len() < BATCH_BYTES + 1000));
    let bytes = batches.concat();
    for piece in [100, 4096, bytes.len()] {
        let again = read(&bytes, piece).unwrap();
        assert_eq!(again.meta, snapshot.meta);
        assert_eq!(again.snapshot.image, snapshot.snapshot.image);
        assert_eq!(again.snapshot.time, Millis(1234));
    }
}

#[test]
fn corrupt_or_truncated_snapshot_is_detected() {
    let snapshot = snapshot(3);
    let batches = written(&snapshot);
    let bytes = batches.concat();
    for raw_position in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[raw_position] ^= 0x10;
        assert!(read(&damaged, 1000).is_err(), "byte {raw_position}");
        assert!(read(&bytes[..raw_position], 1000).is_err(), "cut at {raw_position}");
    }
    for missing in 0..batches.len() {
        let mut rest = batches.clone();
        rest.remove(missing);
        assert!(read(&rest.concat(), 1000).is_err(), "without batch {missing}");
    }
    assert!(read(&[&bytes[..], &batches[2]].concat(), 1000).is_err(), "more behind the end");
}

/// A snapshot found at start-up allows the log to be purged, even if the earlier process never synced its
/// directory entry.
#[test]
fn loaded_snapshot_survives_a_power_cut() {
    let (disk, dir) = (SimFs::new(), Path::new("/d"));
    disk.create_dir_all(dir).unwrap();
    disk.sync_all();
    let files = |disk: &SimFs| SnapshotFiles::new(Arc::new(disk.clone()), dir.to_owned());
    files(&disk).store(ID, &snapshot(3)).unwrap();
    let (path, unfinished) = (dir.join("00000000000000000042-0000000003.checkpoint"), dir.join("unfinished"));
    disk.rename(&path, &unfinished).unwrap();
    disk.sync_dir(dir).unwrap();
    disk.rename(&unfinished, &path).unwrap();
    assert!(files(&disk).load_newest("c", ID.end_offset).unwrap().is_some());
    for seed in 0..20 {
        assert!(files(&disk.crash(seed)).load_newest("c", ID.end_offset).is_ok(), "power cut {seed}");
    }
}
