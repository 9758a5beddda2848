//! Repeatedly kills the broker while it uploads and deletes segments. Afterwards the log must be complete,
//! and remote storage must hold exactly the objects listed in `__remote_log_metadata`.
//!
//! The timing of the kills varies between runs, but the invariants do not.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use remote_store::{RemoteMetadataRecord, RemotePartition, RemoteSegment, SegmentState};
use testkit::requests::{EARLIEST, EARLIEST_LOCAL, LATEST, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::rng::TestRng;
use tests::tiered::{RemoteStore, topic};
use tests::wait::until;

const TOPIC: &str = "killed";
const METADATA_TOPIC: &str = "__remote_log_metadata";
const KILLS: usize = 15;
const SEGMENT_BYTES: u32 = 1_000;
/// Number of records that fit in a segment.
const SEGMENT_RECORDS: usize = 5;
/// About twenty segments. Each round produces up to eight.
const RETENTION_BYTES: usize = 20_000;
/// Uploading a segment takes about 20 ms.
const COPY_BYTES_PER_SECOND: u32 = 50_000;

/// Returns a batch with one record whose value contains its offset.
fn batch(offset: i64) -> RawBatch {
    RawBatch::of(&[&value(offset)], 1_000_000 + offset)
}

fn value(offset: i64) -> String {
    format!("{offset:0>100}")
}

fn produce(client: &mut Client, offset: i64) {
    assert_eq!(client.produce(TOPIC, 0, batch(offset)), offset);
}

#[test]
fn kill_during_upload_and_deletion_loses_no_records_and_leaks_no_objects() {
    let folder = RemoteStore::new();
    let quota = format!("remote.log.manager.copy.max.bytes.per.second={COPY_BYTES_PER_SECOND}");
    let mut broker = BrokerProcess::start(&folder.settings(&[&quota]));
    let mut client = broker.client();
    let retention = RETENTION_BYTES.to_string();
    let topic = with_configs(topic(TOPIC, 1, SEGMENT_BYTES), &[("retention.bytes", &retention)]);
    client.create_topic(topic);

    let (reader, mut rng, mut end) = (Reader::new(TOPIC), TestRng(7), 0);
    for _ in 0..KILLS {
        assert_eq!(reader.offset(&mut client, LATEST), end, "what was acknowledged is there");
        for _ in 0..20 + rng.below(30) {
            produce(&mut client, end);
            end += 1;
        }
        rng.pause(0, 400);
        broker = broker.kill_and_restart();
    }

    let last = end;
    until("what was there is in remote storage alone", || {
        // Keep producing so that segments roll.
        produce(&mut client, end);
        end += 1;
        reader.offset(&mut client, EARLIEST_LOCAL) > last
    });
    assert_eq!(SEGMENT_BYTES as usize / batch(0).encode().len(), SEGMENT_RECORDS);
    let mut start = -1;
    // Retention then stops, because deleting another segment would leave less than the limit.
    until("what is too much is deleted", || {
        start = reader.offset(&mut client, EARLIEST);
        kept_bytes(start, end) < RETENTION_BYTES + SEGMENT_RECORDS * batch(0).encode().len()
    });
    assert!(kept_bytes(start, end) >= RETENTION_BYTES, "records from {start} to {end} are too few");
    let values = reader.read(&mut client, start, end).into_iter().map(|it| (it.offset, it.value.unwrap()));
    assert!(values.eq((start..end).map(|offset| (offset, Bytes::from(value(offset))))));

    let mut expected = BTreeSet::new();
    until("the store has what is known, and nothing else", || {
        expected = expected_objects(&mut client);
        !expected.is_empty() && stored(&folder) == expected
    });
}

fn kept_bytes(start: i64, end: i64) -> usize {
    usize::try_from(end - start).unwrap() * batch(0).encode().len()
}

/// Returns the names of all objects except the marker. Partial uploads have `#` in their name and are removed
/// by the daily orphan clean-up.
fn stored(folder: &RemoteStore) -> BTreeSet<String> {
    let files = folder.files_of(TOPIC).into_iter();
    let names = files.map(|path| path.file_name().unwrap().to_string_lossy().into_owned());
    names.filter(|name| !name.contains('#')).collect()
}

/// Returns the objects that should exist, or none while an upload or deletion is unfinished.
fn expected_objects(client: &mut Client) -> BTreeSet<String> {
    let mut partition = RemotePartition::default();
    for record in Reader::new(METADATA_TOPIC).read_all(client) {
        let record = RemoteMetadataRecord::decode(record.value.unwrap()).unwrap();
        // Skip duplicate records, as the broker does.
        partition.replay(&record.event).ok();
    }
    let segments = partition.segments();
    if segments.iter().any(|segment| segment.state != SegmentState::CopyFinished) {
        return BTreeSet::new();
    }
    let names = |segment: &Arc<RemoteSegment>| {
        let (offset, id) = (segment.start_offset.0, segment.id);
        ["log", "indexes"].map(|suffix| format!("{offset:020}-{id}.{suffix}"))
    };
    segments.iter().flat_map(names).collect()
}
