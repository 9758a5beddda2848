//! Tiered storage: 100 slow consumers of old records use no more broker memory than a few.

use std::fs;
use std::time::Duration;

use protocol::Records;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::{RawBatch, RawClient, encode_request};
use tests::broker_process::BrokerProcess;
use tests::tiered::{BUSY, Folder, topic};
use tests::wait::until;

const TOPIC: &str = "years";
const TIMEOUT: Duration = Duration::from_secs(60);
const EARLIEST_LOCAL: i64 = -4;
const READERS: i64 = 100;
const VALUE_BYTES: usize = 900_000;
/// Fetch size of each reader. Without a limit, they would hold 800 MiB of broker memory in total.
const ASKED_BYTES: i32 = 8 << 20;
/// Allowed memory growth of the broker for all readers.
const GROWTH_MAX: u64 = 400 << 20;

fn value(offset: i64) -> String {
    format!("record {offset:06} {}", "x".repeat(VALUE_BYTES))
}

fn produce(client: &mut RawClient, offset: i64) {
    let records = Records::Bytes(RawBatch::of(&[&value(offset)], offset).encode());
    let partition = PartitionProduceData { records, ..PartitionProduceData::default() };
    let topic = TopicProduceData {
        name: TOPIC.into(),
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request =
        ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data: vec![topic], ..ProduceRequest::default() };
    assert_eq!(client.answer(&request, 7).responses[0].partition_responses[0].error_code, 0);
}

fn earliest_on_disk(client: &mut RawClient) -> i64 {
    let partition = ListOffsetsPartition {
        timestamp: EARLIEST_LOCAL,
        current_leader_epoch: -1,
        ..ListOffsetsPartition::default()
    };
    let topic =
        ListOffsetsTopic { name: TOPIC.into(), partitions: vec![partition], ..ListOffsetsTopic::default() };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..ListOffsetsRequest::default() };
    client.answer(&request, 11).topics[0].partitions[0].offset
}

fn resident_bytes(broker: &BrokerProcess) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", broker.pid())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
}

/// A consumer that sends fetches and reads the responses only on demand.
struct Reader {
    client: RawClient,
    offset: i64,
}

impl Reader {
    fn begin(broker: &BrokerProcess, offset: i64) -> Self {
        let client = RawClient::connect(broker.address(), "slow", TIMEOUT).unwrap();
        let mut reader = Self { client, offset };
        reader.ask();
        reader
    }

    fn ask(&mut self) {
        let partition = FetchPartition {
            fetch_offset: self.offset,
            partition_max_bytes: ASKED_BYTES,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            log_start_offset: -1,
            ..FetchPartition::default()
        };
        let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![partition], ..FetchTopic::default() };
        let request = FetchRequest {
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: i32::MAX,
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        self.client.send(&encode_request(&request, 11, 1, "slow").unwrap()).unwrap();
    }

    /// Returns whether a response with records is waiting, without reading it. An empty response is consumed
    /// and the fetch is repeated.
    fn has_records(&mut self) -> bool {
        let mut size = [0; 4];
        while self.client.stream().peek(&mut size).unwrap() < size.len() {}
        if i32::from_be_bytes(size) > VALUE_BYTES as i32 {
            return true;
        }
        self.client.receive().unwrap();
        self.ask();
        false
    }

    /// Reads the response and returns whether it starts with the expected record.
    fn take(&mut self) -> bool {
        let answer = self.client.receive().unwrap().unwrap();
        let expected = format!("record {:06} ", self.offset);
        answer[..500].windows(expected.len()).any(|text| text == expected.as_bytes())
    }
}

#[test]
fn slow_readers_of_old_records_share_a_bounded_memory_and_all_get_theirs() {
    let folder = Folder::new();
    let broker = BrokerProcess::start(&[BUSY, &[&folder.setting()]].concat());
    let mut client = RawClient::connect(broker.address(), "tiering", TIMEOUT).unwrap();
    let topics = vec![topic(TOPIC, 1, 10 << 20)];
    let request = CreateTopicsRequest { topics, timeout_ms: 30_000, ..CreateTopicsRequest::default() };
    assert_eq!(client.answer(&request, 7).topics[0].error_code, 0);
    (0..READERS + 30).for_each(|offset| produce(&mut client, offset));
    until("old records are in remote storage alone", || earliest_on_disk(&mut client) > READERS + 8);

    let before = resident_bytes(&broker);
    let mut readers: Vec<Reader> = (0..READERS).map(|offset| Reader::begin(&broker, offset)).collect();
    let (mut served, mut in_vain) = (0, 0);
    // Repeat until no further readers are served.
    while in_vain < 4 {
        let now = readers.iter_mut().map(|reader| usize::from(reader.has_records())).sum();
        in_vain = if now > served { 0 } else { in_vain + 1 };
        served = now;
    }
    let growth = resident_bytes(&broker).saturating_sub(before);
    println!(
        "{served} of {READERS} have records on their way, and the broker has grown by {} MiB",
        growth >> 20
    );
    assert!(served > 10, "{served} readers have records on their way");
    assert!(growth < GROWTH_MAX, "the broker has grown by {} MiB", growth >> 20);

    until("all have theirs", || {
        readers.retain_mut(|reader| !(reader.has_records() && reader.take()));
        readers.is_empty()
    });
}
