//! Dead letters as `docs/queues.md` sets them up, and the metrics that report a broken setup.

use tests::broker_process::BrokerProcess;
use tests::wait::until;

use super::member::{Member, REJECT};
use super::{GROUP, TOPIC, broker, group_metric};

const WRITTEN: &str = "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total";
const REQUESTS: &str = "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total";
const FAILURES: &str = "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total";
const DROPPED: &str = "ottla_share_group_dead_letters_dropped_total";
const DROP_AGE: &str = "ottla_share_group_dead_letter_last_drop_age_seconds";
const MISCONFIGURED: &str = "ottla_share_group_dead_letter_topic_misconfigured";

fn wait_for(broker: &BrokerProcess, metric: &str, value: f64) {
    until(&format!("{metric} is {value}"), || group_metric(broker, metric) == Some(value));
}

/// Runs a command line that has no quoting.
fn run(broker: &BrokerProcess, line: &str) -> String {
    broker.ottla(&line.split_whitespace().skip(1).collect::<Vec<_>>()).stdout()
}

#[test]
fn the_documented_commands_produce_dead_letters() {
    let page = include_str!("../../../../docs/queues.md")
        .replace("\\\n", "")
        .replace("group:packers", &format!("group:{GROUP}"));
    let section = page.split_once("## Dead letters").unwrap().1;
    let block = section.split_once("```sh\n").unwrap().1.split_once("\n```").unwrap().0;
    let (setup, read) = block.rsplit_once('\n').unwrap();

    let (broker, id) = broker(&[], &[], "abc");
    for line in setup.lines() {
        run(&broker, line);
    }
    wait_for(&broker, MISCONFIGURED, 0.0);
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 2, 1)]);
    assert_eq!(member.acknowledge(&[(1, 2, REJECT)]), Ok(()));
    wait_for(&broker, WRITTEN, 2.0);
    let letters = run(&broker, read);
    assert_eq!(letters.lines().count(), 2, "{letters}");
    assert!(letters.contains("\"value\":\"b\"") && letters.contains("\"value\":\"c\""), "{letters}");
    assert_eq!((group_metric(&broker, DROPPED), group_metric(&broker, DROP_AGE)), (Some(0.0), None));
}

#[test]
fn metrics_report_a_misconfigured_topic_and_every_dropped_letter() {
    let (broker, id) = broker(&[], &[("errors.deadletterqueue.topic.name", "dlq.a")], "abcd");
    wait_for(&broker, MISCONFIGURED, 1.0);
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 3, 1)]);
    assert_eq!(member.acknowledge(&[(0, 1, REJECT)]), Ok(()));
    wait_for(&broker, DROPPED, 2.0);
    let doctor = broker.ottla(&["doctor", "-o", "json"]).fails();
    for check in ["KafkaDeadLetterTopicMisconfigured", "KafkaDeadLettersDropped"] {
        assert!(doctor.stdout.contains(check), "{doctor}");
    }
    run(&broker, "ottla cluster health");

    // The topic accepts dead letters, but is too small for any.
    run(
        &broker,
        "ottla topic create dlq.a --set errors.deadletterqueue.group.enable=true --set max.message.bytes=10",
    );
    wait_for(&broker, MISCONFIGURED, 0.0);
    assert_eq!(member.acknowledge(&[(2, 2, REJECT)]), Ok(()));
    wait_for(&broker, DROPPED, 3.0);
    let failures = group_metric(&broker, FAILURES);
    assert!(failures >= Some(1.0) && failures == group_metric(&broker, REQUESTS), "{failures:?}");

    drop(member);
    until("the group is closed", || group_metric(&broker, "ottla_share_group_acquired_records").is_none());
    assert_eq!((group_metric(&broker, DROPPED), group_metric(&broker, WRITTEN)), (Some(3.0), Some(0.0)));
    assert!(group_metric(&broker, DROP_AGE).is_some());

    for (command, misconfigured) in [
        ("ottla config unset topic:dlq.a errors.deadletterqueue.group.enable", 1.0),
        ("ottla config set topic:dlq.a errors.deadletterqueue.group.enable=true", 0.0),
    ] {
        run(&broker, command);
        wait_for(&broker, MISCONFIGURED, misconfigured);
    }
}
