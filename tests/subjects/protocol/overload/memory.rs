//! Clients that make the broker hold memory.

use std::io::Write as _;
use std::time::Duration;

use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestTopic};
use testkit::{Outcome, RawClient, encode_request};
use tests::broker_process::BrokerProcess;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::{MIB, TOPIC, batch, produce};
use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const SMALLEST_BUDGET: &str = "ottla.memory.budget.bytes=16777216";
const PEAK: &str = "ottla_memory_used_peak_bytes";
const ANONYMOUS: &str = "ottla_process_anonymous_memory_bytes";
const EVICTED: &str = "ottla_memory_evicted_connections_total";

/// Returns the sum of the metric's samples.
fn metric(broker: &BrokerProcess, name: &str) -> usize {
    let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
    assert!(samples.any(name, &[]), "{name}");
    samples.sum(name, &[]) as usize
}

fn assert_produces(broker: &BrokerProcess, len: usize) {
    broker.connect().produce(&produce(TOPIC, [batch(len).encode()])).unwrap();
}

/// Opens `count` connections that each send all but the last byte of a frame, as far as the broker reads it.
fn send_unfinished(broker: &BrokerProcess, count: usize, len: usize) -> Vec<RawClient> {
    let frame = [&(len as u32).to_be_bytes()[..], &vec![0; len - 1]].concat();
    let clients: Vec<_> = (0..count).map(|_| broker.connect()).collect();
    std::thread::scope(|scope| {
        for client in &clients {
            client.stream().set_write_timeout(Some(Duration::from_millis(500))).unwrap();
            scope.spawn(|| drop(client.stream().write_all(&frame)));
        }
    });
    clients
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: the size of the heap")]
fn partial_requests_stay_within_the_limit_and_are_evicted_for_complete_ones() {
    let limits = ["socket.request.max.bytes=16777216", "queued.max.request.bytes=33554432"];
    let broker = BrokerProcess::start(&[&limits[..], &[KEEPS_OLD_RECORDS]].concat());
    broker.connect().create_topic(TOPIC, 1);
    let before = metric(&broker, ANONYMOUS);
    let stalled = send_unfinished(&broker, 24, 16 * MIB);
    until("requests wait for memory", || metric(&broker, "ottla_memory_waiting_requests") > 0);
    assert!(metric(&broker, ANONYMOUS) < before + 96 * MIB);

    assert_produces(&broker, 100);
    assert_produces(&broker, 900_000);
    until("a stalled sender is closed", || metric(&broker, EVICTED) > 0);
    assert!(metric(&broker, PEAK) <= 33 * MIB);
    drop(stalled);
    until("all memory is released", || {
        let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body);
        let used = |labels| samples.sum("ottla_memory_used_bytes", labels);
        // The doctor's history keeps the creation of the topic.
        let history = used(&[("kind", "diagnosis")]);
        used(&[]) == history && history < 1024.0
    });
}

#[test]
fn the_default_budget_follows_the_memory_limit_of_the_process() {
    let broker = BrokerProcess::start_with_limit("--data=536870912", &[KEEPS_OLD_RECORDS]);
    assert_eq!(metric(&broker, "ottla_memory_budget_bytes"), 128 * MIB);
    broker.connect().create_topic(TOPIC, 1);
    let _stalled = send_unfinished(&broker, 8, 99 * MIB);
    assert_produces(&broker, 900_000);
    assert!(metric(&broker, PEAK) < 128 * MIB);
}

#[test]
fn more_requests_than_fit_into_the_budget_all_succeed() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS, SMALLEST_BUDGET, "message.max.bytes=9000000"]);
    broker.connect().create_topic(TOPIC, 1);
    std::thread::scope(|scope| {
        // The largest ones exceed the whole share of request frames.
        for len in [20_000, 900_000, 900_000, 2 * MIB, 6 * MIB].repeat(4) {
            let broker = &broker;
            scope.spawn(move || (0..3).for_each(|_| assert_produces(broker, len)));
        }
    });
    assert!(metric(&broker, PEAK) <= (16 + 11) * MIB, "the budget, and the buffer of one oversized request");
}

#[test]
fn unread_responses_stay_within_the_budget_and_their_connections_are_closed() {
    let broker = BrokerProcess::start(&[SMALLEST_BUDGET]);
    broker.connect().create_topic(TOPIC, 5000);
    let all_topics = MetadataRequest { topics: None, ..Default::default() };
    // More responses than the kernel's socket buffers take.
    let requests = encode_request(&all_topics, 7, 1, "deaf").unwrap().repeat(200);
    let mut deaf: Vec<_> = (0..16).map(|_| broker.connect()).collect();
    deaf.iter_mut().for_each(|client| client.send(&requests).unwrap());
    // A connection is closed only for a request that waits. The deaf ones may all stall in the same round, and then none of them does.
    until("a connection that does not read is closed", || {
        let has_evicted = metric(&broker, EVICTED) > 0;
        assert_eq!(broker.connect().answer(&all_topics, 7).topics[0].partitions.len(), 5000);
        has_evicted
    });
    assert!(metric(&broker, PEAK) <= 16 * MIB);
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: the size of the heap")]
fn fetch_sessions_over_unknown_partitions_leave_no_memory_behind() {
    let broker = BrokerProcess::start(&[]);
    let before = metric(&broker, ANONYMOUS);
    let partitions =
        (0..30_000).map(|partition| FetchPartition { partition, ..Default::default() }).collect();
    let topic = FetchTopic { topic: "unknown".into(), partitions, ..Default::default() };
    let request = FetchRequest { session_epoch: 0, topics: vec![topic], ..Default::default() };
    for _ in 0..10 {
        let response = broker.connect().answer(&request, 11);
        assert_eq!((response.session_id, response.responses[0].partitions.len()), (0, 30_000));
    }
    until("the memory is returned to the system", || metric(&broker, ANONYMOUS) < before + 16 * MIB);
}

#[test]
fn a_request_whose_response_would_not_fit_into_the_budget_is_refused() {
    let broker = BrokerProcess::start(&[SMALLEST_BUDGET]);
    let ask = |partitions: i32| {
        let topic = OffsetFetchRequestTopic {
            name: TOPIC.into(),
            partition_indexes: (0..partitions).collect(),
            ..Default::default()
        };
        let request =
            OffsetFetchRequest { group_id: "group".into(), topics: Some(vec![topic]), ..Default::default() };
        broker.connect().ask(&request, 5)
    };
    assert!(matches!(ask(60_000), Outcome::Closed));
    assert!(matches!(ask(6_000), Outcome::Answer(_)));
}
