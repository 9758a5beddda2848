//! A fetch below the end of a log returns records, an error or a throttle time, whatever its wait and sizes are.

use protocol::Records;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use testkit::RawBatch;
use testkit::requests::{self, EARLIEST_LOCAL};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::tiered::{Outage, RemoteStore, topic};
use tests::wait::until;

const TOPIC: &str = "history";
const VERSIONS: [i16; 2] = [4, 12];

/// Returns a request and its version for each combination of limits. Each reads a segment of its own, so that none finds its records cached.
fn fetches() -> Vec<(FetchRequest, i16)> {
    let mut fetches = Vec::new();
    for (max_wait_ms, min_bytes) in [(0, 0), (0, 1), (20, 0), (20, 1), (20, i32::MAX)] {
        for (max_bytes, version) in [0, 1, 1_000].into_iter().flat_map(|bytes| VERSIONS.map(|it| (bytes, it)))
        {
            let request = requests::fetch(TOPIC, 0, fetches.len() as i64, max_bytes);
            fetches.push((FetchRequest { max_wait_ms, min_bytes, ..request }, version));
        }
    }
    // Reading ahead does not help a reader that goes backwards.
    fetches.reverse();
    fetches
}

fn start(store: &RemoteStore, remote_wait_ms: u32) -> BrokerProcess {
    let broker =
        BrokerProcess::start(&store.settings(&[&format!("remote.fetch.max.wait.ms={remote_wait_ms}")]));
    let (mut client, count) = (broker.client(), fetches().len() as i64);
    client.create_topic(topic(TOPIC, 1, 1_000));
    for offset in 0..=count {
        client.produce(TOPIC, 0, RawBatch::of(&[&"x".repeat(700)], offset));
    }
    until("the records are only remote", || Reader::new(TOPIC).offset(&mut client, EARLIEST_LOCAL) >= count);
    broker
}

fn has_records(response: &FetchResponse) -> bool {
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions.any(|data| matches!(&data.records, Records::Bytes(bytes) if !bytes.is_empty()))
}

#[test]
fn every_fetch_waits_for_its_download() {
    let store = RemoteStore::new();
    let broker = start(&store, 600_000);
    for (request, version) in fetches() {
        let response = broker.connect().answer(&request, version);
        assert!(has_records(&response) && response.throttle_time_ms == 0, "{request:?}: {response:?}");
    }
}

#[test]
fn an_outage_of_the_store_never_looks_like_a_gap() {
    let store = RemoteStore::new();
    let broker = start(&store, 1);
    let topic_id = broker.connect().answer(&requests::metadata(TOPIC), 12).topics[0].topic_id;
    let outage = Outage::begin(store.path());
    for (mut request, version) in fetches() {
        let response = broker.connect().answer(&request, version);
        match response.responses.first() {
            Some(topic) => assert_ne!(topic.partitions[0].error_code, 0, "{request:?}"),
            None => assert!(response.throttle_time_ms > 0, "{request:?}"),
        }
        request.topics[0].topic_id = topic_id;
        let response = broker.connect().answer(&request, 13);
        assert!(
            response.responses[0].partitions[0].error_code != 0 || response.throttle_time_ms > 0,
            "{request:?}"
        );
    }
    outage.end();
    for (request, version) in fetches() {
        until("the records arrive", || has_records(&broker.connect().answer(&request, version)));
    }
}
