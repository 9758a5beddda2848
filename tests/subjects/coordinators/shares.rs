//! Share groups driven by individual requests: record delivery and rejected requests.

mod callers;
mod dead_letters;
mod failed;
mod jobs;
mod member;
mod redrive;
mod retries;
mod tiered;

use model::ErrorCode;
use testkit::requests::ConfigResource;
use tests::broker_process::BrokerProcess;
use tests::subject::KEEPS_OLD_RECORDS;

use member::{ACCEPT, Member, REJECT, RELEASE, RENEW, produce, topic};

const TOPIC: &str = "shares";
const GROUP: &str = "sharers";
const LOCK_MS: &str = "share.record.lock.duration.ms";
const RETRY_DELAY_MS: &str = "ottla.share.retry.delay.ms";

/// Starts a broker with a topic that has these records in one batch.
fn broker(overrides: &[&str], configs: &[(&str, &str)], keys: &str) -> (BrokerProcess, model::Uuid) {
    let broker = BrokerProcess::start(&[&[KEEPS_OLD_RECORDS], overrides].concat());
    let id = topic(&broker, TOPIC, GROUP, configs);
    produce(&broker, TOPIC, keys);
    (broker, id)
}

fn configure_group(broker: &BrokerProcess, key: &str, value: &str) {
    broker.client().set_configs(ConfigResource::Group, GROUP, &[(key, value)]);
}

/// Returns a metric of the test's group. `None` if the broker does not report it.
fn group_metric(broker: &BrokerProcess, name: &str) -> Option<f64> {
    let scraped =
        crate::subjects::operations::metrics::http::get(broker.metrics_address().unwrap(), "/metrics");
    crate::subjects::operations::metrics::samples::Samples::parse(&scraped.body)
        .get(name, &[("group", GROUP)])
}

#[test]
fn a_member_takes_a_burst_from_all_its_partitions_only_while_it_is_alone() {
    let (broker, _) = broker(&[], &[], "a");
    let id = broker.client().create_topic(testkit::requests::topic("wide", 4, 1));
    let burst = || {
        for partition in 0..4 {
            broker.client().produce("wide", partition, testkit::RawBatch::of(&["job"], 1_000));
        }
    };
    let mut a = Member::join(&broker, GROUP, "a", ("wide", id));
    burst();
    let mut loaded = 0;
    tests::wait::until("every partition has given a job", || {
        loaded += a.fetch_partitions(4).len();
        loaded == 4
    });
    burst();
    assert_eq!(a.fetch_partitions(4).len(), 4);

    let mut b = Member::join(&broker, GROUP, "b", ("wide", id));
    assert_eq!(b.fetch_partitions(4), [0; 0]);
    burst();
    assert_eq!([a.fetch_partitions(4).len(), b.fetch_partitions(4).len()], [2, 2]);
    burst();
    assert_eq!([a.fetch_partitions(4).len(), a.fetch_partitions(4).len()], [2, 2], "nothing waits for b");
}

#[test]
fn record_is_locked_to_one_member_until_acknowledged() {
    let (broker, id) = broker(&[], &[], "abcdef");
    let mut a = Member::join(&broker, GROUP, "a", (TOPIC, id));
    let mut b = Member::join(&broker, GROUP, "b", (TOPIC, id));
    (a.request.share_acquire_mode, a.request.max_records) = (1, 4);
    assert_eq!(a.fetch(&[]), [(0, 3, 1)]);
    assert_eq!(b.fetch(&[]), [(4, 5, 1)]);
    assert_eq!(b.fetch_at_once(&[(4, 5, ACCEPT)]), []);
    // Released records are redelivered, and rejected ones are not.
    assert_eq!(a.acknowledge(&[(0, 0, REJECT), (1, 2, RELEASE), (3, 3, ACCEPT)]), Ok(()));
    assert_eq!(b.fetch(&[]), [(1, 2, 2)]);
    // A waiting member receives new records and those of a member that has disconnected.
    produce(&broker, TOPIC, "g");
    assert_eq!(a.fetch(&[]), [(6, 6, 1)]);
    drop(b);
    assert_eq!(a.fetch(&[(6, 6, ACCEPT)]), [(1, 2, 3)]);
    // Closing the session also releases records.
    a.epoch = -1;
    assert_eq!(a.acknowledge(&[(1, 1, ACCEPT)]), Ok(()));
    let mut c = Member::join(&broker, GROUP, "c", (TOPIC, id));
    assert_eq!(c.fetch(&[]), [(2, 2, 4)]);
}

#[test]
fn delivery_state_survives_a_broker_kill() {
    let (broker, id) = broker(&[], &[], "abcd");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 3, 1)]);
    assert_eq!(member.acknowledge(&[(0, 0, ACCEPT), (2, 2, RELEASE)]), Ok(()));
    let broker = broker.kill_and_restart();
    let mut member = Member::non_member(&broker, GROUP, "a", id);
    // Only persisted delivery counts survive the restart.
    assert_eq!(member.fetch(&[]), [(1, 1, 1), (2, 2, 2), (3, 3, 1)]);
    assert_eq!(member.fetch_at_once(&[(1, 3, ACCEPT)]), []);
}

#[test]
fn acknowledging_unacquired_records_is_rejected() {
    let (broker, id) =
        broker(&["group.share.min.record.lock.duration.ms=1000"], &[(LOCK_MS, "60000")], "abcdef");
    let mut a = Member::join(&broker, GROUP, "a", (TOPIC, id));
    let mut b = Member::non_member(&broker, GROUP, "b", id);
    assert_eq!(a.fetch(&[]), [(0, 5, 1)]);
    assert_eq!(b.fetch_at_once(&[]), []);
    assert_eq!(b.acknowledge(&[(0, 0, ACCEPT)]), Err(ErrorCode::InvalidRecordState));
    assert_eq!(a.acknowledge(&[(0, 6, ACCEPT)]), Err(ErrorCode::InvalidRequest));
    assert_eq!(a.acknowledge(&[(3, 1, ACCEPT)]), Err(ErrorCode::InvalidRequest));
    assert_eq!(a.acknowledge(&[(0, 0, 5)]), Err(ErrorCode::InvalidRequest));
    assert_eq!(a.acknowledge(&[(0, 0, ACCEPT)]), Ok(()));
    // Only the renewed locks of `a` are short, so that no other step races against an expiry.
    configure_group(&broker, LOCK_MS, "1000");
    assert_eq!(a.acknowledge(&[(1, 5, RENEW)]), Ok(()));
    configure_group(&broker, LOCK_MS, "60000");
    // A fetch reports the acknowledgement error alongside its records.
    let refused = b.ask(&[(1, 1, ACCEPT)]).expect("no error");
    assert_eq!(refused.acknowledge_error_code, ErrorCode::InvalidRecordState.code());
    // The lock of `a` expired while `b` was waiting, so `b` acquired the records.
    assert_eq!(refused.acquired_records.len(), 1);
    assert_eq!(
        (refused.acquired_records[0].first_offset, refused.acquired_records[0].delivery_count),
        (1, 2)
    );
    assert_eq!(a.acknowledge(&[(1, 1, ACCEPT)]), Err(ErrorCode::InvalidRecordState));
    assert_eq!(b.acknowledge(&[(1, 5, RENEW)]), Ok(()));
    assert_eq!(b.acknowledge(&[(1, 5, ACCEPT)]), Ok(()));
}

#[test]
fn share_sessions_enforce_epochs_and_the_session_limit() {
    let (broker, id) = broker(&["group.share.max.share.sessions=2", "group.share.max.size=2"], &[], "a");
    let mut a = Member::join(&broker, GROUP, "a", (TOPIC, id));
    a.epoch = 1;
    assert_eq!(a.ask(&[]).err(), Some(ErrorCode::ShareSessionNotFound));
    assert_eq!(a.acknowledge(&[]).err(), Some(ErrorCode::ShareSessionNotFound));
    a.epoch = 0;
    assert_eq!(a.acknowledge(&[]).err(), Some(ErrorCode::InvalidShareSessionEpoch));
    assert_eq!(
        a.ask(&[(0, 0, ACCEPT)]).err(),
        Some(ErrorCode::InvalidRequest),
        "there is nothing to acknowledge yet"
    );
    assert_eq!(a.fetch(&[]), [(0, 0, 1)]);
    a.epoch = 3;
    assert_eq!(a.ask(&[]).err(), Some(ErrorCode::InvalidShareSessionEpoch));
    a.epoch = 1;
    assert_eq!(a.fetch_at_once(&[]), []);
    let mut b = Member::non_member(&broker, GROUP, "b", id);
    assert_eq!(b.fetch_at_once(&[]), []);
    let mut c = Member::non_member(&broker, "other", "c", id);
    c.request.max_wait_ms = 10;
    assert_eq!(c.ask(&[]).err(), Some(ErrorCode::ShareSessionLimitReached));
    b.epoch = -1;
    assert!(b.ask(&[]).is_ok());
    assert!(Member::non_member(&broker, GROUP, "d", id).fetch_at_once(&[]).is_empty());
    let mut nobody = Member::non_member(&broker, GROUP, "", id);
    assert_eq!(nobody.ask(&[]).err(), Some(ErrorCode::InvalidRequest));
}

#[test]
fn records_with_the_same_key_go_to_one_member_at_a_time() {
    let configs = [("ottla.share.order", "key"), (RETRY_DELAY_MS, "3600000")];
    let (broker, id) = broker(&[], &configs, "xyxzy");
    let mut a = Member::join(&broker, GROUP, "a", (TOPIC, id));
    let mut b = Member::non_member(&broker, GROUP, "b", id);
    (a.request.share_acquire_mode, a.request.max_records) = (1, 1);
    assert_eq!(a.fetch(&[]), [(0, 0, 1)]);
    assert_eq!(b.fetch(&[]), [(1, 1, 1), (3, 3, 1)]);
    assert_eq!(b.acknowledge(&[(1, 1, ACCEPT), (3, 3, ACCEPT)]), Ok(()));
    assert_eq!(b.fetch(&[]), [(4, 4, 1)]);
    assert_eq!(b.fetch_at_once(&[(4, 4, ACCEPT)]), [], "x is with a");
    assert_eq!(a.acknowledge(&[(0, 0, RELEASE)]), Ok(()));
    // The record waits for its retry delay and still precedes the other record with its key.
    assert_eq!(a.fetch_at_once(&[]), []);
    configure_group(&broker, RETRY_DELAY_MS, "0");
    assert_eq!(a.fetch(&[]), [(0, 0, 2)]);
    assert_eq!(a.acknowledge(&[(0, 0, ACCEPT)]), Ok(()));
    assert_eq!(b.fetch(&[]), [(2, 2, 1)]);
}
