//! Tiered storage: 100 slow consumers of old records use no more broker memory than a few.

use std::fs;

use protocol::messages::fetch::FetchRequest;
use testkit::requests::{self, EARLIEST_LOCAL};
use testkit::{RawBatch, RawClient, encode_request};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::tiered::{RemoteStore, topic};
use tests::wait::until;

const TOPIC: &str = "years";
const READERS: i64 = 100;
const VALUE_BYTES: usize = 900_000;
/// Fetch size of each reader. Without a limit, they would hold 800 MiB of broker memory in total.
const ASKED_BYTES: i32 = 8 << 20;
/// Allowed memory growth of the broker for all readers.
const GROWTH_MAX: u64 = 400 << 20;

fn value(offset: i64) -> String {
    format!("record {offset:06} {}", "x".repeat(VALUE_BYTES))
}

fn resident_bytes(broker: &BrokerProcess) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", broker.pid())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<u64>().unwrap() << 10
}

/// A consumer that sends fetches and reads the responses only on demand.
struct SlowReader {
    client: RawClient,
    offset: i64,
}

impl SlowReader {
    fn begin(broker: &BrokerProcess, offset: i64) -> Self {
        let client = broker.connect();
        let mut reader = Self { client, offset };
        reader.ask();
        reader
    }

    fn ask(&mut self) {
        let request =
            FetchRequest { max_wait_ms: 500, ..requests::fetch(TOPIC, 0, self.offset, ASKED_BYTES) };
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
fn slow_remote_readers_all_finish_within_bounded_memory() {
    let folder = RemoteStore::new();
    let broker = BrokerProcess::start(&folder.settings(&[]));
    let mut client = broker.client();
    client.create_topic(topic(TOPIC, 1, 10 << 20));
    for offset in 0..READERS + 30 {
        client.produce(TOPIC, 0, RawBatch::of(&[&value(offset)], offset));
    }
    until("old records are in remote storage alone", || {
        Reader::new(TOPIC).offset(&mut client, EARLIEST_LOCAL) > READERS + 8
    });

    let before = resident_bytes(&broker);
    let mut readers: Vec<SlowReader> =
        (0..READERS).map(|offset| SlowReader::begin(&broker, offset)).collect();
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
