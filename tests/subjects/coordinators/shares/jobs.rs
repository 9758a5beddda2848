//! What `ottla share describe`, the doctor and the metrics say of a queue's jobs, and the settings that limit their delivery.

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::wait::until;

use super::member::{ACCEPT, Member, REJECT, RELEASE, produce};
use super::{GROUP, RETRY_DELAY_MS, TOPIC, broker, configure_group, group_metric};
use crate::subjects::operations::metrics::{http, samples::Samples};

const CAP: &str = "ottla.share.delivery.max.records";
const DELAY_MS: &str = "ottla.share.delivery.delay.ms";
const AGE_MS_MAX: &str = "ottla.share.record.max.age.ms";

/// Waits until the group's partition has these counts, and all others are 0.
fn expect_jobs(broker: &BrokerProcess, expected: &Value) {
    let found = testkit::wait::poll(testkit::wait::DEADLINE, || {
        let described = broker.ottla(&["share", "describe", GROUP, "-o", "json"]).stdout();
        let mut partition =
            serde_json::from_str::<Value>(&described).unwrap()["items"][0]["partitions"][0].take();
        let is_shown = |name: &str, value: &Value| {
            !["partition", "start", "lag"].contains(&name) && *value != 0 && *value != json!([])
        };
        partition.as_object_mut().unwrap().retain(|name, value| is_shown(name, value));
        if partition == *expected { Ok(()) } else { Err(partition) }
    });
    assert_eq!(found, Ok(()), "expected {expected}");
}

#[test]
fn each_job_is_accounted_for_also_after_its_workers_have_left() {
    let (broker, id) = broker(&[], &[(CAP, "4"), ("share.delivery.count.limit", "2")], "abcdefghij");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 3, 1)]);
    assert_eq!(member.acknowledge(&[(0, 0, ACCEPT), (1, 1, REJECT), (2, 2, RELEASE)]), Ok(()));
    assert_eq!(member.fetch(&[]), [(2, 2, 2), (4, 6, 1)]);
    configure_group(&broker, RETRY_DELAY_MS, "3600000");
    assert_eq!(member.acknowledge(&[(2, 3, RELEASE)]), Ok(()));
    let mut expected = json!({ "waiting": 3, "in_flight": 3, "delayed": 1, "done": 1, "retried": 1, "discarded": 2, "failed": 2, "discarded_offsets": [[1, 2]] });
    expect_jobs(&broker, &expected);
    let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
    assert_eq!(
        samples.value(
            "ottla_share_group_unfinished_jobs",
            &[("group", GROUP), ("topic", TOPIC), ("state", "waiting")]
        ),
        3.0
    );
    assert_eq!(
        samples.value(
            "ottla_share_group_jobs_total",
            &[("group", GROUP), ("topic", TOPIC), ("outcome", "discarded")]
        ),
        2.0
    );

    assert_eq!(member.acknowledge(&[(4, 6, ACCEPT)]), Ok(()));
    drop(member);
    until("the group is closed", || group_metric(&broker, "ottla_share_group_acquired_records").is_none());
    expected["done"] = 4.into();
    expected.as_object_mut().unwrap().remove("in_flight");
    expect_jobs(&broker, &expected);
    until("the doctor reports them", || {
        broker.ottla(&["doctor"]).run().stdout.contains("has 2 failed jobs in shares-0")
    });
    until("the discards are logged", || broker.has_logged("share group has discarded records"));

    // The delayed job and two of the waiting ones. They count once, before and after a worker has noticed.
    broker.ottla(&["topic", "trim", TOPIC, "--before", "9", "--yes"]).succeeds();
    expected = json!({ "waiting": 1, "done": 4, "retried": 1, "discarded": 2, "deleted": 3, "discarded_offsets": [[1, 2]] });
    expect_jobs(&broker, &expected);
    let mut member = Member::non_member(&broker, GROUP, "b", id);
    assert_eq!(member.fetch(&[]), [(9, 9, 1)]);
    expected["in_flight"] = expected.as_object_mut().unwrap().remove("waiting").unwrap();
    expect_jobs(&broker, &expected);
}

#[test]
fn jobs_go_by_their_timestamps() {
    let (broker, id) = broker(&[], &[(DELAY_MS, "3600000"), (AGE_MS_MAX, "10800000")], "old");
    for age in ["0s ago", "2h ago"] {
        broker.ottla(&["produce", TOPIC, "--timestamp", age]).stdin("job\n").succeeds();
    }
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(4, 4, 1)]);
    expect_jobs(
        &broker,
        &json!({ "in_flight": 1, "delayed": 1, "discarded": 3, "expired": 3, "failed": 3, "discarded_offsets": [[0, 2]] }),
    );
    assert!(!broker.ottla(&["doctor"]).run().stdout.contains(GROUP));

    configure_group(&broker, DELAY_MS, "1");
    assert_eq!(member.fetch(&[]), [(3, 3, 1)]);
    let refused =
        broker.ottla(&["config", "set", &format!("group:{GROUP}"), &format!("{DELAY_MS}=10800000")]).fails();
    assert!(refused.stderr.contains("every record would expire"), "{refused}");
}

#[test]
fn jobs_pass_one_that_waits_for_its_retry_and_stay_done_after_a_kill() {
    let (broker, id) =
        broker(&[], &[(RETRY_DELAY_MS, "3600000"), ("share.partition.max.record.locks", "100")], "x");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 0, 1)]);
    assert_eq!(member.acknowledge(&[(0, 0, RELEASE)]), Ok(()));
    for first in (1..400).step_by(50) {
        produce(&broker, TOPIC, &"y".repeat(50));
        assert_eq!(member.fetch(&[]), [(first, first + 49, 1)]);
        assert_eq!(member.acknowledge(&[(first, first + 49, ACCEPT)]), Ok(()));
    }
    let broker = broker.kill_and_restart();
    configure_group(&broker, RETRY_DELAY_MS, "0");
    produce(&broker, TOPIC, "z");
    let mut member = Member::non_member(&broker, GROUP, "a", id);
    assert_eq!(member.fetch(&[]), [(0, 0, 2)]);
    assert_eq!(member.acknowledge(&[(0, 0, ACCEPT)]), Ok(()));
    assert_eq!(member.fetch(&[]), [(401, 401, 1)]);
}
