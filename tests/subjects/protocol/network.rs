//! Listeners, connections, and fetches that must not make clients spin.

use std::net::{Ipv4Addr, Ipv6Addr, TcpListener, ToSocketAddrs as _};
use std::time::{Duration, Instant};

use model::Uuid;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::metadata::MetadataRequest;
use testkit::requests::topic;
use testkit::{Coordinator, Outcome, RawClient};
use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;
use tests::wait::until;

const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
const UNKNOWN_TOPIC_ID: i16 = 100;

/// The coordinator logs a line when it aborts a timed-out transaction.
#[test]
fn transaction_is_aborted_when_log_output_is_closed() {
    let broker = BrokerProcess::start_with_closed_output(&[
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=100",
    ]);
    let (mut client, coordinator) = (broker.client(), Coordinator::Transaction("x"));
    client.create_topic(topic("t", 1, 1));
    let begin = InitProducerIdRequest {
        transactional_id: Some("x".into()),
        transaction_timeout_ms: 100,
        ..InitProducerIdRequest::default()
    };
    let producer = client.call_coordinator(coordinator, &begin, 4, |it| it.error_code);
    assert_eq!(producer.error_code, 0);
    let topic = AddPartitionsToTxnTopic {
        name: "t".into(),
        partitions: vec![0],
        ..AddPartitionsToTxnTopic::default()
    };
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: "x".into(),
        v3_and_below_producer_id: producer.producer_id,
        v3_and_below_producer_epoch: producer.producer_epoch,
        v3_and_below_topics: vec![topic],
        ..AddPartitionsToTxnRequest::default()
    };
    let error_code = |response: &AddPartitionsToTxnResponse| {
        response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
    };
    assert_eq!(error_code(&client.call_coordinator(coordinator, &add, 3, error_code)), 0);
    let describe = DescribeTransactionsRequest {
        transactional_ids: vec!["x".into()],
        ..DescribeTransactionsRequest::default()
    };
    until("the transaction is aborted", || {
        *broker.connect().answer(&describe, 0).transaction_states[0].transaction_state == *"CompleteAbort"
    });
}

/// Long enough to be distinguished from an immediate response.
const WAIT: Duration = Duration::from_millis(200);

/// Fetches partition 0 of each of the empty `topics`. Returns the session ID, the error codes and whether the
/// response was delayed.
#[allow(clippy::disallowed_methods)]
fn fetch(client: &mut RawClient, topics: &[Uuid], session: (i32, i32)) -> (i32, Vec<i16>, bool) {
    let topic = |id: &Uuid| FetchTopic {
        topic_id: *id,
        partitions: vec![FetchPartition { partition_max_bytes: 1 << 20, ..FetchPartition::default() }],
        ..FetchTopic::default()
    };
    let request = FetchRequest {
        max_wait_ms: i32::try_from(WAIT.as_millis()).unwrap(),
        min_bytes: 1,
        max_bytes: 1 << 20,
        session_id: session.0,
        session_epoch: session.1,
        topics: topics.iter().map(topic).collect(),
        ..FetchRequest::default()
    };
    let asked = Instant::now();
    let answer = client.answer(&request, 16);
    let has_waited = asked.elapsed() >= WAIT;
    let codes =
        answer.responses.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.error_code);
    (answer.session_id, codes.collect(), has_waited)
}

/// This matches Apache Kafka. With an immediate response, a client would retry 10,000 times per second.
#[test]
fn fetch_with_a_deleted_topic_waits_for_the_other_topics() {
    let broker = BrokerProcess::start(&[]);
    let mut client = broker.connect();
    let [idle, deleted] = ["idle", "deleted"].map(|name| broker.client().create_topic(topic(name, 1, 1)));
    let both = [idle, deleted];
    let (session, codes, _) = fetch(&mut client, &both, (0, 0));
    assert_eq!(codes, [0, 0]);
    broker.client().delete_topic("deleted");
    let gone = vec![0, UNKNOWN_TOPIC_ID];
    until("the topic is gone", || fetch(&mut client, &both, (0, -1)).1 == gone);
    assert_eq!(fetch(&mut client, &both, (0, -1)), (0, gone, true));
    // Within a session, the topic ID stays known.
    for epoch in 1..3 {
        let answer = fetch(&mut client, &[deleted], (session, epoch));
        assert_eq!(answer, (session, vec![UNKNOWN_TOPIC_OR_PARTITION], true));
    }
}

#[test]
fn listener_without_a_host_advertises_the_hostname() {
    let broker = BrokerProcess::start(&["listeners=PLAINTEXT://:0"]);
    let port = broker.address().port();
    let mut client = RawClient::open((Ipv4Addr::LOCALHOST, port).into());
    if TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok() {
        client = RawClient::open((Ipv6Addr::LOCALHOST, port).into());
    }
    let reported = client.answer(&MetadataRequest::default(), 12).brokers[0].host.to_string();
    let own = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    let has_name = (own.trim(), 0).to_socket_addrs().is_ok();
    assert_eq!(reported == "localhost", !has_name || own.trim() == "localhost", "{reported}");
    assert!((&*reported, port).to_socket_addrs().is_ok(), "{reported}");
}

#[test]
fn client_connections_are_closed_to_admit_brokers() {
    let port = free_ports(1);
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:0,CLIENTS://127.0.0.1:{port}");
    let broker = BrokerProcess::start(&[
        &listeners,
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT",
        "inter.broker.listener.name=PLAINTEXT",
        "max.connections=2",
        "listener.name.clients.max.connections=1",
    ]);
    let ask = |client: &mut RawClient| client.ask(&ApiVersionsRequest::default(), 0);
    let mut client = RawClient::open((Ipv4Addr::LOCALHOST, port).into());
    assert!(matches!(ask(&mut client), Outcome::Answer(_)));
    let mut second = RawClient::connect((Ipv4Addr::LOCALHOST, port).into(), "network", WAIT).unwrap();
    assert!(matches!(ask(&mut second), Outcome::Silence), "the listener has one place");
    let mut brokers = [broker.connect(), broker.connect()];
    assert!(brokers.iter_mut().all(|broker| matches!(ask(broker), Outcome::Answer(_))));
    until("the client makes room", || matches!(ask(&mut client), Outcome::Closed));
}

#[test]
fn a_proxy_protocol_header_is_explained() {
    for header in [&b"PROXY TCP4 192.0.2.1 192.0.2.2 50000 9092\r\n"[..], b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"] {
        let broker = BrokerProcess::start(&[]);
        broker.connect().send(header).unwrap();
        until("the log names the header", || broker.has_logged("PROXY protocol header"));
    }
}
