//! The expected bytes were produced by Apache Kafka 4.4's `RemoteLogMetadataSerde`.

use bytes::Bytes;
use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::epoch_cache::EpochStart;

use super::{PartitionDeleteState, RecordError, RemoteEvent, RemoteMetadataRecord, SegmentUpdate};
use crate::segment::{RemoteSegment, SegmentState};
use crate::topic_id_partition::TopicIdPartition;

const PARTITION: &str = "076f726465727301020304050607088090a0b0c0d0e0f00000000300";
const SEGMENT_ID: &str = "1111111111111111222222222222222200";

fn bytes(digits: &[&str]) -> Bytes {
    hex::decode(digits.concat()).unwrap().into()
}

fn record(event: RemoteEvent) -> RemoteMetadataRecord {
    let topic_id = Uuid::from_u128(0x0102_0304_0506_0708_8090_a0b0_c0d0_e0f0);
    RemoteMetadataRecord { partition: TopicIdPartition::new(topic_id, "orders", 3), event }
}

fn id() -> Uuid {
    Uuid::from_u128(0x1111_1111_1111_1111_2222_2222_2222_2222)
}

fn segment() -> RemoteSegment {
    let epoch = |epoch, start| EpochStart { epoch: LeaderEpoch(epoch), start_offset: Offset(start) };
    RemoteSegment {
        id: id(),
        start_offset: Offset(100),
        last_offset: Offset(199),
        max_timestamp: 1_700_000_000_000,
        size_bytes: 4_096,
        leader_epochs: vec![epoch(4, 100), epoch(7, 150)],
        is_txn_index_empty: true,
        state: SegmentState::CopyStarted,
        broker_id: BrokerId(1),
        event_timestamp: Millis(1_700_000_001_000),
        custom_metadata: None,
    }
}

#[track_caller]
fn assert_same(event: RemoteEvent, hex: &[&str]) {
    let (record, bytes) = (record(event), bytes(hex));
    assert_eq!(record.encode().unwrap(), bytes);
    assert_eq!(RemoteMetadataRecord::decode(bytes), Ok(record));
}

#[test]
fn a_segment_is_written_as_kafka_writes_it() {
    let (offsets, epochs) = (
        "000000000000006400000000000000c700000001",
        "0000018bcfe56be803000000040000000000000064000000000700000000000000960000001000",
    );
    assert_same(
        RemoteEvent::Segment(segment()),
        &["010000", PARTITION, SEGMENT_ID, offsets, "0000018bcfe56800", epochs, "000001000101"],
    );
    let segment = RemoteSegment {
        max_timestamp: -1,
        is_txn_index_empty: false,
        state: SegmentState::CopyFinished,
        custom_metadata: Some(Bytes::from_static(&[1, 2, 3])),
        ..segment()
    };
    assert_same(
        RemoteEvent::Segment(segment),
        &["010000", PARTITION, SEGMENT_ID, offsets, "ffffffffffffffff", epochs, "040102030100"],
    );
}

#[test]
fn an_update_and_a_deletion_are_written_as_kafka_writes_them() {
    let update = SegmentUpdate {
        segment_id: id(),
        state: SegmentState::CopyFinished,
        broker_id: BrokerId(2),
        event_timestamp: Millis(1_700_000_002_000),
        custom_metadata: None,
    };
    assert_same(
        RemoteEvent::Update(update),
        &["010100", PARTITION, SEGMENT_ID, "000000020000018bcfe56fd0000100"],
    );
    let event = RemoteEvent::PartitionDelete {
        state: PartitionDeleteState::Marked,
        broker_id: BrokerId(5),
        event_timestamp: Millis(1_700_000_003_000),
    };
    assert_same(event, &["010200", PARTITION, "000000050000018bcfe573b80000"]);
}

#[test]
fn invalid_records_are_rejected() {
    let decode =
        |segment| RemoteMetadataRecord::decode(record(RemoteEvent::Segment(segment)).encode().unwrap());
    for bad in [
        RemoteSegment { last_offset: Offset(99), ..segment() },
        RemoteSegment { start_offset: Offset(-1), ..segment() },
        RemoteSegment { last_offset: Offset(i64::MAX), ..segment() },
        RemoteSegment { leader_epochs: Vec::new(), ..segment() },
    ] {
        assert!(matches!(decode(bad.clone()), Err(RecordError::Value { .. })), "{bad:?}");
    }
    let too_large = RemoteSegment { size_bytes: 1 << 31, ..segment() };
    assert!(record(RemoteEvent::Segment(too_large)).encode().is_err());
    assert_eq!(RemoteMetadataRecord::decode(Bytes::from_static(&[1, 9, 0])), Err(RecordError::Type(9)));
    assert_eq!(RemoteMetadataRecord::decode(Bytes::from_static(&[0])), Err(RecordError::FrameVersion(0)));
}

#[test]
fn partitioning_matches_kafka() {
    let mut bits = 1u64;
    let mut next = || {
        bits = bits.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        u128::from(bits)
    };
    let partitions: Vec<i32> = (0..12)
        .map(|partition| {
            let topic_id = Uuid::from_u128(next() << 64 | next());
            TopicIdPartition::new(topic_id, "t", partition).metadata_partition(50)
        })
        .collect();
    assert_eq!(partitions, [11, 13, 0, 14, 12, 44, 47, 12, 14, 25, 0, 38]);
}
