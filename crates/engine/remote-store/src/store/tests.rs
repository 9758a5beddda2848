//! Tests the remote store on an in-memory store with injected faults.

mod against_a_flat_log;
mod round_trips;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{LeaderEpoch, Millis, Offset, Uuid};
use object_store::ObjectStoreExt;
use object_store::path::Path;
use storage::epoch_cache::{EpochStart, LeaderEpochCache};

use super::{ReadRequest, RemoteStore, SegmentFiles, StoreOptions, StoredObject};
use crate::error::RemoteError;
use crate::faults::{Faults, FaultyStore};
use crate::metadata_record::RemoteEvent;
use crate::partition::RemotePartition;
use crate::remote_log::RemoteLog;
use crate::segment::RemoteSegment;
use crate::testing::{batch, file, segment};
use crate::topic_id_partition::TopicIdPartition;

async fn store(seed: u64) -> (Arc<FaultyStore>, RemoteStore) {
    let objects = Arc::new(FaultyStore::in_memory(seed));
    let store = RemoteStore::over(Arc::clone(&objects) as _, &StoreOptions::new("", "cluster"));
    store.mark(ID).await.unwrap();
    (objects, store)
}

const ID: Uuid = Uuid([7; 16]);

fn partition() -> TopicIdPartition {
    TopicIdPartition::new(Uuid([9; 16]), "orders", 3)
}

fn files(log: &[u8]) -> SegmentFiles {
    SegmentFiles {
        log: file(log),
        aborted: Vec::new(),
        producer_snapshot: Bytes::from_static(b"producers"),
        leader_epochs: vec![EpochStart { epoch: LeaderEpoch(0), start_offset: Offset(0) }],
    }
}

fn log_of(segments: &[&RemoteSegment]) -> RemoteLog {
    let mut partition = RemotePartition::default();
    for segment in segments {
        partition.replay(&RemoteEvent::Segment((*segment).clone())).unwrap();
    }
    let mut epochs = LeaderEpochCache::default();
    epochs.assign(LeaderEpoch(0), Offset(0));
    partition.log(&epochs)
}

fn read(from: i64, max_bytes: usize) -> ReadRequest {
    ReadRequest { from: Offset(from), max_bytes, read_ahead_among: Some(1), with_aborted: true }
}

/// A segment of `batches` batches of a thousand records each, with its bytes.
fn thousands(id: u8, batches: i64, batch_bytes: usize) -> (RemoteSegment, Vec<u8>) {
    let bytes: Vec<u8> =
        (0..batches).flat_map(|number| batch(number * 1_000, 1_000, number, batch_bytes)).collect();
    let segment = RemoteSegment { size_bytes: bytes.len() as u32, ..segment(id, 0, batches * 1_000) };
    (segment, bytes)
}

#[tokio::test]
async fn a_segment_in_several_parts_is_read_back() {
    let (_, store) = store(1).await;
    let (segment, bytes) = thousands(1, 40, 500_000);
    let sent = store.copy(&partition(), &segment, files(&bytes)).await.unwrap();
    assert!(sent > bytes.len() as u64);
    let (log, mut from, mut all) = (log_of(&[&segment]), 0, Vec::new());
    while from < 40_000 {
        let read = store.read(&partition(), &log, read(from, 1 << 20)).await.unwrap();
        assert!(!read.records.is_empty() && read.next_offset.0 > from);
        all.extend_from_slice(&read.records);
        from = read.next_offset.0;
    }
    assert!(all == bytes);
    let state = store.log_state(&partition(), &segment).await.unwrap();
    assert_eq!(state.producer_snapshot, b"producers"[..]);
    assert_eq!(state.leader_epochs, files(&[]).leader_epochs);
}

#[tokio::test]
async fn a_damaged_segment_is_not_copied() {
    let (objects, store) = store(1).await;
    let (segment, mut bytes) = thousands(1, 20, 500_000);
    let at = bytes.len() - 100;
    bytes[at] ^= 1;
    let error = store.copy(&partition(), &segment, files(&bytes)).await.unwrap_err();
    assert!(matches!(&error, RemoteError::Local { reason, .. } if reason.contains("checksum")), "{error}");
    let path = store.inner.path_of(&partition(), &segment, "log");
    assert!(objects.head(&path).await.is_err(), "the upload was given up");
}

#[tokio::test]
async fn empty_compacted_segments_are_uploaded_and_skipped() {
    let (_, store) = store(1).await;
    let empty = |id, start, end| RemoteSegment { size_bytes: 0, ..segment(id, start, end) };
    let (first, bytes) = thousands(1, 2, 100);
    let last = batch(3_000, 1, 5, 100);
    let third = RemoteSegment { size_bytes: last.len() as u32, ..segment(3, 3_000, 3_500) };
    let segments =
        [(first, &*bytes), (empty(2, 2_000, 3_000), &[]), (third, &*last), (empty(4, 3_500, 4_000), &[])];
    for (segment, bytes) in &segments {
        store.copy(&partition(), segment, files(bytes)).await.unwrap();
    }
    let log = log_of(&segments.each_ref().map(|(segment, _)| segment));
    for from in [2_000, 2_500, 3_000] {
        let read = store.read(&partition(), &log, read(from, 1 << 20)).await.unwrap();
        assert_eq!((&*read.records, read.next_offset), (&*last, Offset(3_001)), "from {from}");
    }
    for from in [3_001, 3_500, 3_999] {
        let read = store.read(&partition(), &log, read(from, 1 << 20)).await.unwrap();
        assert_eq!(
            (read.records.len(), read.next_offset),
            (0, Offset(4_000)),
            "from {from}, in the gap at the end"
        );
    }
    let found = store.find_by_timestamp(&partition(), &log, 2, Offset(0)).await.unwrap();
    assert_eq!(found.map(|found| found.offset), Some(Offset(3_000)));
}

#[tokio::test]
async fn a_store_of_another_cluster_is_left_alone() {
    let (objects, first) = store(1).await;
    first.check().await.unwrap();
    let other = RemoteStore::over(objects, &StoreOptions::new("", "other"));
    let (segment, bytes) = thousands(1, 1, 1_000);
    let error = other.copy(&partition(), &segment, files(&bytes)).await.unwrap_err();
    assert!(
        error.to_string().contains("belongs to cluster `cluster`, but this is cluster `other`"),
        "{error}"
    );
    assert_eq!(first.topics().await.unwrap(), []);
}

#[tokio::test]
async fn store_without_a_marker_rejects_uploads() {
    let objects = Arc::new(FaultyStore::in_memory(1));
    let store = RemoteStore::over(Arc::clone(&objects) as _, &StoreOptions::new("", "cluster"));
    let (segment, bytes) = thousands(1, 1, 1_000);
    let segment = RemoteSegment { custom_metadata: RemoteSegment::metadata_of_store(ID), ..segment };
    let copied = store.copy(&partition(), &segment, files(&bytes)).await;
    assert!(matches!(copied, Err(RemoteError::NoStore { .. })), "{copied:?}");
    assert_eq!(store.mark(ID).await, Ok(ID));
    assert_eq!(store.mark(Uuid([8; 16])).await, Ok(ID), "the first counts");
    store.copy(&partition(), &segment, files(&bytes)).await.unwrap();

    // Simulate unmounting the store while the broker runs, and then mounting another one.
    objects.delete(&Path::from("ottla-cluster-id")).await.unwrap();
    let copied = store.copy(&partition(), &segment, files(&bytes)).await;
    assert!(matches!(copied, Err(RemoteError::NoStore { .. })), "{copied:?}");
    assert!(store.delete(&partition(), &segment).await.is_err(), "nor is anything deleted");
    let other = RemoteStore::over(objects, &StoreOptions::new("", "cluster"));
    other.mark(Uuid([8; 16])).await.unwrap();
    let copied = store.copy(&partition(), &segment, files(&bytes)).await;
    assert!(matches!(copied, Err(RemoteError::OtherStore { .. })), "{copied:?}");
}

#[tokio::test]
async fn copies_in_another_store_are_noticed() {
    let (_, store) = store(1).await;
    let copy = |id| RemoteSegment { custom_metadata: id, ..segment(1, 0, 10) };
    let (here, elsewhere) = (Uuid([7; 16]), Uuid([8; 16]));
    let has = async |id| store.check_contains(&[Arc::new(copy(id))]).await;
    assert_eq!(has(RemoteSegment::metadata_of_store(here)).await, Ok(()));
    for other in [RemoteSegment::metadata_of_store(elsewhere), None] {
        assert!(matches!(has(other).await, Err(RemoteError::OtherStore { .. })));
    }
}

#[tokio::test]
async fn unavailable_store_is_a_transient_error() {
    let (objects, store) = store(1).await;
    let (segment, bytes) = thousands(1, 2, 1_000);
    objects.fail_all();
    let error = store.copy(&partition(), &segment, files(&bytes)).await.unwrap_err();
    assert!(error.is_temporary(), "{error}");
    objects.set(Faults::default());
    store.copy(&partition(), &segment, files(&bytes)).await.unwrap();
    let log = log_of(&[&segment]);
    for faults in
        [Faults { cuts: 100, ..Faults::default() }, Faults { truncations: 100, ..Faults::default() }]
    {
        objects.set(faults);
        let error = store.read(&partition(), &log, read(0, 100)).await.unwrap_err();
        assert!(error.is_temporary(), "{error}");
    }
    objects.set(Faults::default());
    assert!(!store.read(&partition(), &log, read(0, 100)).await.unwrap().records.is_empty());
}

#[tokio::test]
async fn cancelled_read_still_fills_the_cache() {
    let (objects, store) = store(1).await;
    let (segment, bytes) = thousands(1, 2, 1_000);
    store.copy(&partition(), &segment, files(&bytes)).await.unwrap();
    objects.set(Faults { delays: 100, delay: Duration::from_millis(50), ..Faults::default() });
    let (log, partition) = (log_of(&[&segment]), partition());
    let request = ReadRequest { with_aborted: false, ..read(0, 100) };
    // Polled once, then dropped.
    tokio::select! {
        biased;
        _ = store.read(&partition, &log, request) => panic!("it takes 50 ms"),
        () = std::future::ready(()) => {}
    }
    let before = objects.requests();
    store.read(&partition, &log, request).await.unwrap();
    assert!(objects.requests() <= before + 2, "neither its records nor its indexes were asked for again");
}

#[tokio::test]
async fn bytes_that_are_not_those_that_were_copied_are_refused() {
    let (objects, store) = store(1).await;
    let (segment, mut bytes) = thousands(1, 2, 1_000);
    store.copy(&partition(), &segment, files(&bytes)).await.unwrap();
    let path = store.inner.path_of(&partition(), &segment, "log");
    let log = log_of(&[&segment]);
    bytes[70] ^= 1;
    for wrong in [bytes.clone(), bytes[1..].to_vec()] {
        objects.put(&path, wrong.into()).await.unwrap();
        let error = store.read(&partition(), &log, read(0, 100)).await.unwrap_err();
        assert!(matches!(error, RemoteError::Damaged { .. }), "{error}");
        store.trim();
        store.trim();
    }
    objects.delete(&path).await.unwrap();
    let error = store.read(&partition(), &log, read(0, 100)).await.unwrap_err();
    assert!(matches!(error, RemoteError::Missing { .. }), "{error}");
}

#[tokio::test]
async fn orphaned_objects_are_removed_after_a_delay() {
    let (objects, store) = store(1).await;
    let ((known, bytes), (orphan, _)) = (thousands(1, 2, 1_000), thousands(2, 2, 1_000));
    for segment in [&known, &orphan] {
        store.copy(&partition(), segment, files(&bytes)).await.unwrap();
    }
    let other = Path::from("notes.txt");
    objects.put(&other, "not ours".into()).await.unwrap();
    let is_orphan = |object: &StoredObject| object.segment_id != known.id;
    let (long_ago, later) = (Millis(0), Millis(i64::MAX));
    assert_eq!(store.remove_orphans(&partition(), is_orphan, long_ago).await.unwrap().objects, 0);
    assert_eq!(store.remove_orphans(&partition(), is_orphan, later).await.unwrap().objects, 2);
    assert!(store.log_state(&partition(), &known).await.is_ok());
    assert!(store.log_state(&partition(), &orphan).await.is_err());
    let topics = store.topics().await.unwrap();
    assert_eq!(topics.iter().map(|it| &*it.topic).collect::<Vec<_>>(), ["orders"]);
    assert_eq!(store.remove_orphans(&partition(), |_| true, later).await.unwrap().objects, 2);
    assert!(objects.head(&other).await.is_ok());
}

#[tokio::test]
async fn directory_works_as_a_store() {
    let dir = tempfile::tempdir().unwrap();
    let url = format!("file://{}/tier", dir.path().display());
    let refused = RemoteStore::open(&StoreOptions::new(&url, "cluster")).unwrap_err();
    assert!(refused.to_string().contains("the directory does not exist"), "{refused}");
    std::fs::create_dir(dir.path().join("tier")).unwrap();
    let store = RemoteStore::open(&StoreOptions::new(&url, "cluster")).unwrap();
    store.mark(ID).await.unwrap();
    let (segment, bytes) = thousands(1, 20, 500_000);
    store.copy(&partition(), &segment, files(&bytes)).await.unwrap();
    let log = log_of(&[&segment]);
    let all = store.read(&partition(), &log, read(7_500, 100)).await.unwrap();
    assert!(bytes[7 * bytes.len() / 20..].starts_with(&all.records));
    assert_eq!(all.next_offset, Offset(8_000));

    let folder = dir.path().join(format!("tier/orders-{}/3", partition().topic_id));
    let staged = folder.join("00000000000000000000-x.log#1");
    std::fs::write(&staged, "unfinished").unwrap();
    for (before, is_left) in [(Millis(0), true), (Millis(i64::MAX), false)] {
        store.remove_orphans(&partition(), |_| false, before).await.unwrap();
        assert_eq!(staged.exists(), is_left);
    }
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 2);
    store.delete(&partition(), &segment).await.unwrap();
    assert_eq!(store.topics().await.unwrap(), []);
    let other = RemoteStore::open(&StoreOptions::new(&url, "other")).unwrap();
    assert!(matches!(other.check().await, Err(RemoteError::OtherCluster { .. })));
}

#[tokio::test]
async fn calls_may_be_spawned() {
    fn is_send<T: Send>(_: &T) {}
    let (_, store) = store(1).await;
    let (partition, segment, log) = (partition(), segment(1, 0, 1), RemoteLog::default());
    is_send(&store.copy(&partition, &segment, files(&[])));
    is_send(&store.read(&partition, &log, read(0, 1)));
    is_send(&store.find_by_timestamp(&partition, &log, 0, Offset(0)));
    is_send(&store.remove_orphans(&partition, |_| true, Millis(0)));
}

#[test]
fn debug_output_hides_a_password_in_the_address() {
    let text = format!("{:?}", StoreOptions::new("s3://user:hunter2@bucket/path?token=hunter2", "cluster"));
    assert!(text.contains("bucket/path") && !text.contains("hunter2"), "{text}");
}
