//! The stored failed jobs: their redrive through the Queues API, and the retention that waits for them.

use model::{ApiError, ErrorCode};
use protocol::JsonRequest as _;
use protocol::queues::{QueuesRequest, operation};
use serde_json::{Value, json};
use testkit::requests::{ConfigResource, EARLIEST, EARLIEST_LOCAL};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::tiered::RemoteStore;
use tests::wait::until;

use super::callers::{acknowledge, jobs, receive};
use super::member::{ACCEPT, Member, REJECT, RELEASE, produce, topic};
use super::{GROUP, TOPIC, broker, configure_group};
use crate::subjects::operations::metrics::{http, samples::Samples};

const ALL: &[(i64, i64)] = &[(0, i64::MAX)];
const HOLD_MS: &str = "ottla.share.failed.hold.ms";
const FREQUENT_RETENTION: [&str; 2] = ["log.retention.check.interval.ms=50", "log.initial.task.delay.ms=0"];

/// Retries while the broker or its coordinators start.
fn call(broker: &BrokerProcess, operation: i8, body: &Value) -> Result<Value, ApiError> {
    let request = QueuesRequest::new(operation, body.to_string().into());
    let mut result = Ok(Value::Null);
    until("the leader answers", || {
        result = QueuesRequest::result(broker.connect().answer(&request, 0))
            .map(|body| serde_json::from_slice(&body).unwrap());
        let retriable = [ErrorCode::NotLeaderOrFollower, ErrorCode::CoordinatorNotAvailable];
        !result.as_ref().is_err_and(|error| retriable.contains(&error.code))
    });
    result
}

fn change(broker: &BrokerProcess, operation: i8, offsets: &[(i64, i64)]) -> Result<u64, ErrorCode> {
    let selection = json!({ "group": GROUP, "topic": TOPIC, "partition": 0, "offsets": offsets });
    call(broker, operation, &selection).map(|count| count.as_u64().unwrap()).map_err(|error| error.code)
}

fn listed(broker: &BrokerProcess) -> Vec<i64> {
    let query = json!({ "group": GROUP, "topic": TOPIC, "partition": 0, "from_offset": 0 });
    let page = call(broker, operation::LIST, &query).unwrap();
    let offsets =
        |range: &Value| range["first_offset"].as_i64().unwrap()..=range["last_offset"].as_i64().unwrap();
    page["ranges"].as_array().unwrap().iter().flat_map(offsets).collect()
}

fn metric(broker: &BrokerProcess, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
    Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body).get(name, labels)
}

fn failed_metric(broker: &BrokerProcess) -> Option<f64> {
    metric(broker, "ottla_share_group_failed_jobs", &[("group", GROUP), ("topic", TOPIC)])
}

fn log_start(broker: &BrokerProcess, topic: &str) -> i64 {
    Reader::new(topic).offset(&mut broker.client(), EARLIEST)
}

#[test]
fn failed_jobs_survive_kills_and_concurrent_redrives_deliver_each_once() {
    let (broker, id) = broker(&[], &[("share.delivery.count.limit", "2")], "abcdef");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 5, 1)]);
    assert_eq!(member.fetch(&[(0, 1, REJECT), (2, 2, ACCEPT), (3, 4, RELEASE), (5, 5, ACCEPT)]), [(3, 4, 2)]);
    assert_eq!(member.acknowledge(&[(3, 4, RELEASE)]), Ok(()));
    let broker = broker.kill_and_restart();
    assert_eq!(listed(&broker), [0, 1, 3, 4]);
    until("the metric has them", || failed_metric(&broker) == Some(4.0));

    assert_eq!(change(&broker, operation::REDRIVE, &[(3, 4), (0, 1)]), Err(ErrorCode::InvalidRequest));
    assert_eq!(change(&broker, operation::REDRIVE, &[(1, 2)]), Ok(1));
    let counts = std::thread::scope(|scope| {
        let redrives = [(); 4].map(|()| scope.spawn(|| change(&broker, operation::REDRIVE, ALL).unwrap()));
        redrives.map(|redrive| redrive.join().unwrap())
    });
    assert_eq!(counts.iter().sum::<u64>(), 3);
    let broker = broker.kill_and_restart();
    assert_eq!(listed(&broker), [0; 0]);
    let mut member = Member::non_member(&broker, GROUP, "a", id);
    assert_eq!(member.fetch(&[]), [(0, 1, 1), (3, 4, 1)]);
    assert_eq!(member.acknowledge(&[(0, 1, ACCEPT), (3, 3, ACCEPT), (4, 4, REJECT)]), Ok(()));
    let broker = broker.kill_and_restart();
    assert_eq!(listed(&broker), [4]);
    assert_eq!(change(&broker, operation::FORGET, ALL), Ok(1));
    produce(&broker, TOPIC, "g");
    assert_eq!(Member::non_member(&broker, GROUP, "a", id).fetch(&[]), [(6, 6, 1)]);
}

#[test]
fn redriven_jobs_do_not_expire_again_and_precede_the_later_jobs_of_their_key() {
    let (broker, id) =
        broker(&[], &[("ottla.share.record.max.age.ms", "3600000"), ("ottla.share.order", "key")], "aab");
    broker.ottla(&["produce", TOPIC, "--key", "a"]).stdin("first\nsecond\n").succeeds();
    let held = receive(broker.connect(), id, 9);
    assert_eq!(jobs(&held), [(3, 1)]);
    until("the old jobs have expired", || listed(&broker) == [0, 1, 2]);
    assert_eq!(change(&broker, operation::REDRIVE, ALL), Ok(3));
    let mut order = Vec::new();
    let mut receipts = held;
    while order.len() < 4 {
        let accepted: Vec<_> = receipts.iter().map(|receipt| (*receipt, ACCEPT)).collect();
        assert!(acknowledge(broker.connect(), GROUP, &accepted).iter().all(|code| *code == ErrorCode::None));
        receipts = receive(broker.connect(), id, 9);
        order.extend(receipts.iter().map(|receipt| receipt.offset.0));
    }
    assert_eq!(order, [0, 2, 1, 4]);
}

/// Writes five segments to the queue and to `other`, fails job 2, and finishes the others. Then lets both topics expire.
fn fail_and_expire(broker: &BrokerProcess, settings: &[(&str, &str)]) -> model::Uuid {
    let id = topic(broker, TOPIC, GROUP, &[]);
    topic(broker, "other", GROUP, &[]);
    for name in [TOPIC, "other"] {
        let small = [("retention.ms", "-1"), ("internal.segment.bytes", "100")];
        broker.client().set_configs(ConfigResource::Topic, name, &[&small, settings].concat());
        (0..5).for_each(|_| produce(broker, name, "a"));
    }
    let mut finished = 0;
    while finished < 5 {
        let receipts = receive(broker.connect(), id, 5);
        let verdicts: Vec<_> =
            receipts.iter().map(|it| (*it, if it.offset.0 == 2 { REJECT } else { ACCEPT })).collect();
        finished += acknowledge(broker.connect(), GROUP, &verdicts).len();
    }
    id
}

/// Sets a limit on both topics, and waits until retention has applied it to the other one.
fn limit(broker: &BrokerProcess, setting: (&str, &str)) {
    for name in [TOPIC, "other"] {
        broker.client().set_configs(ConfigResource::Topic, name, &[setting]);
    }
    until("retention has run", || log_start(broker, "other") >= 4 && log_start(broker, TOPIC) >= 2);
}

#[test]
fn retention_waits_for_a_failed_job_across_a_restart_until_it_is_finished() {
    let broker = BrokerProcess::start(&FREQUENT_RETENTION);
    let id = fail_and_expire(&broker, &[]);
    limit(&broker, ("retention.ms", "1"));
    assert_eq!(log_start(&broker, TOPIC), 2);

    let mut broker = broker;
    for is_redriven in [false, true] {
        if is_redriven {
            assert_eq!(change(&broker, operation::REDRIVE, ALL), Ok(1));
        }
        broker = broker.kill_and_restart();
        produce(&broker, "other", "a");
        // A kill before the checkpoint brings expired segments back, and retention visits one topic after the other.
        until("retention has run on both topics", || {
            log_start(&broker, "other") == 6 + i64::from(is_redriven) && log_start(&broker, TOPIC) >= 2
        });
        assert_eq!(log_start(&broker, TOPIC), 2);
    }
    let redriven = receive(broker.connect(), id, 5);
    assert_eq!(jobs(&redriven), [(2, 1)]);
    assert_eq!(acknowledge(broker.connect(), GROUP, &[(redriven[0], ACCEPT)]), [ErrorCode::None]);
    until("retention continues", || log_start(&broker, TOPIC) == 5);
}

#[test]
fn retention_in_remote_storage_waits_until_the_hold_ends() {
    let store = RemoteStore::new();
    let broker = BrokerProcess::start(&store.settings(&FREQUENT_RETENTION));
    fail_and_expire(&broker, &[("local.retention.bytes", "1"), ("remote.storage.enable", "true")]);
    until("the job is in remote storage alone", || {
        Reader::new(TOPIC).offset(&mut broker.client(), EARLIEST_LOCAL) > 2
    });
    limit(&broker, ("retention.bytes", "1"));
    assert_eq!(log_start(&broker, TOPIC), 2);
    configure_group(&broker, HOLD_MS, "1");
    until("retention continues", || log_start(&broker, TOPIC) > 2);
    assert_eq!(change(&broker, operation::REDRIVE, ALL), Ok(0));
    until("the loss is logged", || broker.has_logged("failed jobs were deleted before a redrive"));
    assert_eq!(listed(&broker), [0; 0]);
}

#[test]
fn a_deleted_group_takes_its_findings_and_metrics_with_it() {
    let (broker, id) = broker(&[], &[], "a");
    let job = receive(broker.connect(), id, 1)[0];
    assert_eq!(acknowledge(broker.connect(), GROUP, &[(job, REJECT)]), [ErrorCode::None]);
    let is_reported = || broker.ottla(&["doctor"]).run().stdout.contains("has 1 failed job in shares-0");
    until("the doctor reports the job", is_reported);
    broker.ottla(&["share", "delete", GROUP, "--yes"]).succeeds();
    until("the finding is gone", || !is_reported());
    until("the metrics are gone", || {
        !http::get(broker.metrics_address().unwrap(), "/metrics").body.contains(GROUP)
    });
}

#[test]
fn the_age_of_a_queue_is_that_of_its_first_unfinished_job() {
    let (broker, id) = broker(&[], &[], "a");
    let job = receive(broker.connect(), id, 1)[0];
    assert_eq!(acknowledge(broker.connect(), GROUP, &[(job, ACCEPT)]), [ErrorCode::None]);
    broker.ottla(&["produce", TOPIC]).stdin("new\n").succeeds();
    let labels = [("consumergroup", GROUP), ("topic", TOPIC), ("partition", "0")];
    until("the new job is the lag", || metric(&broker, "kafka_consumergroup_lag", &labels) == Some(1.0));
    // The finished job is from 1970.
    assert!(metric(&broker, "ottla_group_lag_seconds", &labels).unwrap() < 86_400.0);
}
