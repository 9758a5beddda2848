//! Clients that exceed their quotas receive a throttle time, and the broker enforces it.
//!
//! The tests use the default windows, ten seconds plus the current one, unless they need a quota to act
//! sooner.
#![allow(clippy::disallowed_methods, reason = "how long clients are made to wait is seen from outside")]

use std::time::{Duration, Instant};

use protocol::Records;
use protocol::diagnostics::DiagnosticsRequest;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, OpData, RequestEntityData, RequestEntryData,
};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::create_topics::CreateTopicsResponse;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::ProduceRequest;
use testkit::requests::{self, topic};
use testkit::{Outcome, RawBatch, RawClient, encode_request};
use tests::cluster::Cluster;
use tests::subject::Subject;
use tests::tool::Tool;
use tests::wait::until;

/// Two one-second windows, so that a burst counts as one second's usage.
const SHORT_WINDOWS: &str = "quota.window.num=2";
const THROTTLING_QUOTA_EXCEEDED: i16 = 89;
/// The node that is not a controller.
const BROKER: i32 = 1;
/// The last versions that identify topics by name.
const PRODUCE: i16 = 12;
const FETCH: i16 = 12;

fn connect(subject: &Subject, client_id: &str) -> RawClient {
    RawClient::open_as(subject.bootstrap().parse().unwrap(), client_id)
}

/// Sets a quota, or removes it if `value` is `None`.
fn set(admin: &mut RawClient, (kind, name): (&str, Option<&str>), key: &str, value: Option<f64>) {
    let entity = RequestEntityData {
        entity_type: kind.into(),
        entity_name: name.map(Into::into),
        ..RequestEntityData::default()
    };
    let op = OpData {
        key: key.into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
        ..OpData::default()
    };
    let entry = RequestEntryData { entity: vec![entity], ops: vec![op], ..RequestEntryData::default() };
    let request = AlterClientQuotasRequest { entries: vec![entry], ..AlterClientQuotasRequest::default() };
    let answer = admin.answer(&request, 1);
    assert_eq!(answer.entries[0].error_code, 0, "{answer:?}");
}

/// Builds a request with one record of `bytes` bytes.
fn produce(bytes: usize, acks: i16) -> ProduceRequest {
    let records = RawBatch::of(&[&"x".repeat(bytes)], 1_700_000_000_000).encode();
    ProduceRequest { acks, ..requests::produce("t", 0, records) }
}

fn produced(client: &mut RawClient, bytes: usize) -> i32 {
    let answer = client.answer(&produce(bytes, -1), PRODUCE);
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
    answer.throttle_time_ms
}

fn fetch(client: &mut RawClient, fetch_offset: i64) -> FetchResponse {
    let request = requests::fetch("t", 0, fetch_offset, 1 << 20);
    client.answer(&FetchRequest { max_bytes: 50 << 20, max_wait_ms: 10_000, ..request }, FETCH)
}

fn records_len(response: &FetchResponse) -> usize {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let lens = partitions.map(|partition| match &partition.records {
        Records::Bytes(bytes) => bytes.len(),
        _ => 0,
    });
    lens.sum()
}

#[test]
fn throttled_producer_gets_its_response_and_is_then_muted() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    admin.create_topic("t", 1);
    let clients = ["greedy", "unanswered"];
    for name in clients {
        set(&mut admin, ("client-id", Some(name)), "producer_byte_rate", Some(50_000.0));
    }
    let [mut greedy, mut unanswered] = clients.map(|name| connect(&subject, name));
    let began = Instant::now();
    unanswered.send(&encode_request(&produce(560_000, 0), PRODUCE, 1, "unanswered").unwrap()).unwrap();
    // 56,000 bytes per second over ten seconds exceeds the quota by 12 %, which gives a throttle time of 1.2
    // s.
    let throttle_time_ms = produced(&mut greedy, 560_000);
    assert!((1_100..1_600).contains(&throttle_time_ms), "{throttle_time_ms}");
    assert_eq!(produced(&mut connect(&subject, "modest"), 560_000), 0);
    for client in [&mut greedy, &mut unanswered] {
        assert_eq!(client.answer(&MetadataRequest::default(), 9).throttle_time_ms, 0);
        assert!(began.elapsed() > Duration::from_secs(1));
    }
}

#[test]
fn pipelined_requests_stop_at_the_one_that_exceeds_the_quota() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    admin.create_topic("t", 1);
    set(&mut admin, ("client-id", Some("greedy")), "producer_byte_rate", Some(1.0));
    // The first request alone exceeds the quota for hours.
    let pipeline = (0..20).map(|id| encode_request(&produce(1000, -1), PRODUCE, id, "greedy").unwrap());
    let mut greedy = connect(&subject, "greedy");
    greedy.send(&pipeline.collect::<Vec<_>>().concat()).unwrap();
    greedy.receive().unwrap().unwrap();
    assert_eq!(admin.produce(&produce(1, -1)), Ok(1));
}

#[test]
fn throttled_consumer_gets_no_records_until_its_quota_allows() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    admin.create_topic("t", 1);
    for _ in 0..3 {
        produced(&mut admin, 400_000);
    }
    let user = ("user", Some("ANONYMOUS"));
    set(&mut admin, user, "consumer_byte_rate", Some(50_000.0));
    let first = fetch(&mut connect(&subject, "a"), 0);
    assert!(records_len(&first) >= 400_000 && first.throttle_time_ms == 0, "{}", first.throttle_time_ms);
    // All of the user's clients share the quota. 80,000 bytes per second exceeds it by 60 %, which gives 6 s.
    let second = fetch(&mut connect(&subject, "b"), 1);
    assert_eq!((records_len(&second), second.responses.len()), (0, 0));
    assert!((5_000..7_000).contains(&second.throttle_time_ms), "{}", second.throttle_time_ms);
    set(&mut admin, user, "consumer_byte_rate", Some(1e9));
    let third = fetch(&mut connect(&subject, "c"), 1);
    assert!(records_len(&third) >= 400_000 && third.throttle_time_ms == 0, "{}", third.throttle_time_ms);
}

/// The batch is larger than the quota allows across all its windows.
#[test]
fn a_consumer_gets_a_batch_that_is_larger_than_its_quota() {
    let subject = Subject::start_with(&[SHORT_WINDOWS]);
    let mut admin = connect(&subject, "admin");
    admin.create_topic("t", 1);
    produced(&mut admin, 100_000);
    set(&mut admin, ("client-id", None), "consumer_byte_rate", Some(50_000.0));
    let response = fetch(&mut connect(&subject, "slow"), 0);
    assert!(records_len(&response) >= 100_000);
    assert!((900..1_500).contains(&response.throttle_time_ms), "{}", response.throttle_time_ms);
}

#[test]
fn request_quota_throttles_a_busy_client() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    set(&mut admin, ("client-id", Some("busy")), "request_percentage", Some(0.001));
    let mut busy = connect(&subject, "busy");
    until("the client has to wait", || {
        let wait = busy.answer(&MetadataRequest::default(), 9).throttle_time_ms;
        assert!(wait <= 1_000, "one window at most: {wait}");
        wait > 0
    });
}

#[test]
fn request_quota_applies_to_private_apis() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    set(&mut admin, ("client-id", Some("busy")), "request_percentage", Some(0.001));
    let mut busy = connect(&subject, "busy");
    let request = DiagnosticsRequest { section: "metrics".into(), ..DiagnosticsRequest::default() };
    until("the client is throttled", || {
        let metrics = busy.answer(&request, 0).body;
        let is_throttled = |line: &str| {
            line.contains("request_throttle_time") && line.contains("busy") && !line.ends_with(" 0")
        };
        String::from_utf8_lossy(&metrics).lines().any(is_throttled)
    });
}

fn create(client: &mut RawClient, name: &str, version: i16) -> CreateTopicsResponse {
    client.answer(&requests::create_topics([topic(name, 10, 1)]), version)
}

#[test]
fn controller_mutation_quota_rejects_or_throttles() {
    let subject = Subject::start();
    let mut admin = connect(&subject, "admin");
    set(&mut admin, ("client-id", Some("maker")), "controller_mutation_rate", Some(0.5));
    let first = create(&mut connect(&subject, "maker"), "first", 7);
    assert_eq!((first.topics[0].error_code, first.throttle_time_ms), (0, 0));
    // The bucket held 5.5 tokens, and ten were used.
    let refused = create(&mut connect(&subject, "maker"), "second", 7);
    assert_eq!(refused.topics[0].error_code, THROTTLING_QUOTA_EXCEEDED);
    assert!((2_000..=9_000).contains(&refused.throttle_time_ms), "{}", refused.throttle_time_ms);
    // This older version does not support the error code.
    let throttled = create(&mut connect(&subject, "maker"), "second", 5);
    assert_eq!(throttled.topics[0].error_code, 0);
    assert!(throttled.throttle_time_ms > 10_000, "{}", throttled.throttle_time_ms);
}

/// The controller tracks the quota, and the client's broker applies the throttling.
#[test]
fn broker_applies_the_throttle_of_a_remote_controller() {
    let cluster = Cluster::start_with_separate_roles(1, 1, &[]);
    let connect = |name| RawClient::open_as(cluster.address(BROKER), name);
    set(&mut connect("admin"), ("user", None), "controller_mutation_rate", Some(0.5));
    let mut client = connect("maker");
    assert_eq!(create(&mut client, "first", 7).topics[0].error_code, 0);
    let refused = create(&mut client, "second", 7);
    assert_eq!(refused.topics[0].error_code, THROTTLING_QUOTA_EXCEEDED);
    assert!((2_000..=9_000).contains(&refused.throttle_time_ms), "{}", refused.throttle_time_ms);
    client.stream().set_read_timeout(Some(Duration::from_millis(200))).unwrap();
    assert!(matches!(client.ask(&MetadataRequest::default(), 9), Outcome::Silence));
}

#[test]
fn new_connections_beyond_the_rate_of_a_broker_or_a_listener_are_accepted_later() {
    for key in ["max.connection.creation.rate", "listener.name.plaintext.max.connection.creation.rate"] {
        let subject = Subject::start_with(&[SHORT_WINDOWS, &format!("{key}=1")]);
        let began = Instant::now();
        assert!((0..3).all(|_| is_served(&subject)));
        assert!(began.elapsed() > Duration::from_millis(900), "{key}: {:?}", began.elapsed());
    }
}

/// Whether the broker answers a new connection.
fn is_served(subject: &Subject) -> bool {
    let request = ApiVersionsRequest::default();
    matches!(connect(subject, "visitor").ask(&request, 0), Outcome::Answer(_))
}

fn configure(subject: &Subject, entity: [&str; 4], change: [&str; 2]) {
    let tool = Tool::kafka("kafka-configs").args(["--bootstrap-server", &subject.bootstrap(), "--alter"]);
    tool.args(entity.iter().filter(|word| !word.is_empty())).args(change).succeeds();
}

#[test]
#[ignore = "tier 2: needs java"]
fn quotas_set_with_kafka_configs_apply_to_open_connections() {
    let subject = Subject::start_with(&[SHORT_WINDOWS]);
    let mut client = connect(&subject, "client");
    client.create_topic("t", 1);
    assert_eq!(produced(&mut client, 50_000), 0);
    let user = ["--entity-type", "users", "--entity-name", "ANONYMOUS"];
    configure(&subject, user, ["--add-config", "producer_byte_rate=40000"]);
    assert!(produced(&mut client, 50_000) > 0);
    configure(&subject, user, ["--delete-config", "producer_byte_rate"]);
    assert_eq!(produced(&mut client, 50_000), 0);
    let any_client = ["--entity-type", "clients", "--entity-default", ""];
    configure(&subject, any_client, ["--add-config", "producer_byte_rate=40000"]);
    assert!(produced(&mut client, 50_000) > 0);
    let any_address = ["--entity-type", "ips", "--entity-default", ""];
    configure(&subject, any_address, ["--add-config", "connection_creation_rate=1"]);
    assert!((0..20).any(|_| !is_served(&subject)), "somebody is refused");
    set(&mut client, ("ip", None), "connection_creation_rate", None);
    assert!((0..20).all(|_| is_served(&subject)));
}

#[test]
#[ignore = "tier 2: needs go, java, python"]
fn java_librdkafka_and_franz_go_report_that_they_are_throttled() {
    let subject = Subject::start_with(&[SHORT_WINDOWS]);
    let mut admin = connect(&subject, "admin");
    admin.create_topic("t", 1);
    for key in ["producer_byte_rate", "consumer_byte_rate"] {
        set(&mut admin, ("client-id", None), key, Some(200_000.0));
    }
    let (began, bootstrap) = (Instant::now(), subject.bootstrap());
    let written = Tool::kafka("kafka-producer-perf-test")
        .args(["--topic", "t", "--num-records", "600", "--record-size", "1000", "--throughput", "-1"])
        .args(["--print-metrics", "--producer-props", &format!("bootstrap.servers={bootstrap}")])
        .stdout();
    // One second's quota of the 600,000 bytes may be sent at once, and there is no wait after the last batch.
    assert!(began.elapsed() > Duration::from_secs(1));
    assert!(longest_wait(&written, "produce-throttle-time-max") > 0.0, "{written}");
    let read = Tool::kafka("kafka-consumer-perf-test")
        .args(["--bootstrap-server", &bootstrap, "--topic", "t", "--num-records", "600", "--print-metrics"])
        .stdout();
    assert!(longest_wait(&read, "fetch-throttle-time-max") > 0.0, "{read}");
    Tool::python("confluent.py").args([&bootstrap, "throttled", "t"]).succeeds();
    admin.create_topic("u", 1);
    let reported = Tool::go_member("franz_quota").args([&bootstrap, "u"]).stdout();
    for line in reported.lines() {
        let (_, times) = line.split_once(' ').expect(&reported);
        assert!(times.parse::<u32>().unwrap() > 0, "{reported}");
    }
    assert_eq!(reported.lines().count(), 2, "{reported}");
}

/// Returns a throttle time from the Java client's metrics, in milliseconds.
fn longest_wait(report: &str, metric: &str) -> f64 {
    let line = report.lines().find(|line| line.contains(metric));
    line.and_then(|line| line.rsplit(':').next()?.trim().parse().ok()).expect(report)
}
