//! Fetch responses for logs whose batches have lost records to compaction.

use std::ops::Range;

use model::batch::{CRC_FROM, check_crc, crc};
use model::{BATCH_HEADER_LEN, BatchBuilder, BatchHeader, Batches, Compression, LOG_OVERHEAD, Offset};
use protocol::messages::fetch::FetchRequest;
use protocol::{Records, tags};
use testkit::requests;

use crate::client::{Client, Resource, TIMESTAMP, eventually};
use crate::node::Node;

/// The offsets that each batch spans. The offset after them is a gap.
const SPAN: i32 = 3;
const STRIDE: i64 = SPAN as i64 + 1;

/// Each digit is a batch with that many records, at its first offsets. A space begins a segment.
const LOGS: [&str; 9] = ["0", "1", "3 0", "31", "0 0 003", "3003 10 1", "1 1 30", "10101 00 0", "01 3"];

fn batch(base_offset: i64, records: u32, timestamp: i64) -> Vec<u8> {
    let codec = if records > 0 && base_offset % 8 == 4 { Compression::Lz4 } else { Compression::None };
    let mut builder = BatchBuilder::new().with_base_offset(Offset(base_offset)).with_compression(codec, None);
    (0..records.max(1)).for_each(|_| builder.push(timestamp, Some(b"k"), Some(b"v"), &[]));
    let mut bytes = builder.build().to_vec();
    let mut header = BatchHeader { last_offset_delta: SPAN - 1, ..BatchHeader::parse(&bytes).unwrap() };
    if records == 0 {
        bytes.truncate(BATCH_HEADER_LEN);
        (header.records_count, header.batch_length) = (0, (BATCH_HEADER_LEN - LOG_OVERHEAD) as i32);
    }
    bytes[..BATCH_HEADER_LEN].copy_from_slice(&header.encode());
    header.crc = crc(&bytes[CRC_FROM..]);
    bytes[..BATCH_HEADER_LEN].copy_from_slice(&header.encode());
    bytes
}

struct Log {
    name: String,
    records: Vec<i64>,
    end: i64,
}

fn create(client: &mut Client, layout: &str) -> Log {
    let name = layout.replace(' ', "-");
    let topic = client.create_topic(&name, 1);
    client.set_config((Resource::Topic, &name), "segment.ms", "1000");
    let (mut base, mut records) = (0, Vec::new());
    for (segment, timestamp) in layout.split(' ').zip((TIMESTAMP..).step_by(2_000)) {
        let mut batches = Vec::new();
        for count in segment.chars().filter_map(|digit| digit.to_digit(10)) {
            batches.extend(batch(base, count, timestamp));
            records.extend(base..base + i64::from(count));
            base += STRIDE;
        }
        client.import(&topic, &batches);
    }
    Log { name, records, end: base - 1 }
}

fn fetch(client: &mut Client, request: &FetchRequest, version: i16) -> Vec<BatchHeader> {
    let data = client.send_in(request, version).responses.remove(0).partitions.remove(0);
    let (0, Records::Bytes(bytes)) = (data.error_code, &data.records) else { panic!("{data:?}") };
    let batches = Batches::new(bytes).map(Result::unwrap);
    let headers: Vec<_> = batches.map(|(header, batch)| check_crc(batch).map(|()| header).unwrap()).collect();
    assert!(headers.is_sorted_by(|a, b| a.next_offset() <= b.base_offset), "{headers:?}");
    headers
}

fn record_offsets(header: &BatchHeader) -> Range<i64> {
    header.base_offset.0..header.base_offset.0 + i64::from(header.records_count)
}

/// Reads to the end as a client whose position follows only records and markers. Its next fetch is at that position (KafkaJS), or after
/// the last batch (librdkafka).
fn read(client: &mut Client, log: &Log, from: i64, max_bytes: i32, fetches_after_batch: bool) -> Vec<i64> {
    let (mut position, mut next, mut records) = (from, from, Vec::new());
    while position < log.end {
        let headers = fetch(client, &requests::fetch(&log.name, 0, next, max_bytes), 11);
        for header in &headers {
            assert!(header.records_count > 0, "{} from {next}: {headers:?}", log.name);
            if header.attributes.is_control() {
                assert_eq!(header.next_offset().0, log.end, "{}: a filler before the end", log.name);
            } else {
                records.extend(record_offsets(header).filter(|offset| *offset >= next));
            }
            position = record_offsets(header).end;
        }
        assert!(position > next, "{} stalls at {next}: {headers:?}", log.name);
        next = if fetches_after_batch { headers.last().unwrap().next_offset().0 } else { position };
    }
    records
}

#[test]
fn a_consumer_gets_every_record_and_reaches_the_end_from_every_offset() {
    let check = |node: &Node, logs: &[Log]| {
        let mut client = node.client();
        for (log, from) in logs.iter().flat_map(|log| (0..log.end).map(move |from| (log, from))) {
            let expected = &log.records[log.records.partition_point(|offset| *offset < from)..];
            for (max_bytes, fetches_after_batch) in
                [(1 << 20, true), (1 << 20, false), (1, false), (150, true)]
            {
                assert_eq!(
                    read(&mut client, log, from, max_bytes, fetches_after_batch),
                    expected,
                    "{}",
                    log.name
                );
            }
        }
    };
    let node = Node::start();
    let logs = LOGS.map(|layout| create(&mut node.client(), layout));
    check(&node, &logs);
    // This process has not written the batches, so the first read must find the empty ones for all later reads.
    check(&node.restart(), &logs);
}

#[test]
fn thousands_of_empty_batches_between_records_take_few_fetches() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let batches = (0..6_000).flat_map(|index| batch(i64::from(index) * STRIDE, index % 2 * 3, TIMESTAMP));
    client.import(&topic, &batches.collect::<Vec<_>>());
    let (mut next, mut counts) = (0, Vec::new());
    for _ in 0..3 {
        let headers = fetch(&mut client, &requests::fetch("t", 0, next, 1 << 20), 11);
        counts.extend(headers.iter().map(|header| header.records_count));
        next = headers.last().unwrap().next_offset().0;
    }
    assert_eq!(counts, [3; 3_000]);
}

#[test]
fn older_clients_reach_the_end_without_a_marker_that_they_could_take_for_a_record() {
    let node = Node::start();
    let mut client = node.client();
    let log = create(&mut client, "3 00");
    for (version, records) in [(4, 10..10), (10, 2..3)] {
        let [filler] = fetch(&mut client, &requests::fetch(&log.name, 0, 3, 1 << 20), version)[..] else {
            panic!()
        };
        assert_eq!(filler.attributes.is_control(), !records.is_empty());
        assert_eq!((record_offsets(&filler), filler.next_offset().0), (records, log.end));
    }
}

#[test]
fn a_copy_gets_the_batches_as_they_are_stored() {
    let node = Node::start();
    let mut client = node.client();
    let mut request = requests::fetch(&create(&mut client, "0301").name, 0, 0, 1 << 20);
    request.unknown_tags.mark(tags::STORED_BATCHES);
    let counts: Vec<i32> = fetch(&mut client, &request, 12).iter().map(|it| it.records_count).collect();
    assert_eq!(counts, [0, 3, 0, 1]);
}

#[test]
fn a_new_cluster_erases_the_last_tombstone_only_on_request() {
    let node =
        Node::start_with(&[("log.cleaner.backoff.ms", "10"), ("log.cleaner.dedupe.buffer.size", "2097152")]);
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let mut tombstones = BatchBuilder::new();
    [b"a", b"b"].into_iter().for_each(|key| tombstones.push(TIMESTAMP, Some(key), None, &[]));
    client.import(&topic, &tombstones.build());
    for (key, value) in
        [("delete.retention.ms", "1"), ("max.compaction.lag.ms", "1"), ("cleanup.policy", "compact")]
    {
        client.set_config((Resource::Topic, "t"), key, value);
    }
    // Both tombstones expire in the same compaction.
    let records =
        |client: &mut Client| fetch(client, &requests::fetch("t", 0, 0, 1 << 20), 4)[0].records_count;
    eventually(|| records(&mut client), &1);
    client.set_config((Resource::Topic, "t"), "ottla.erase.last.tombstone", "true");
    eventually(|| records(&mut client), &0);
}
