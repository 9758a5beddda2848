//! `ottla share redrive` and the console send dead letters back, each one once.

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::tool::Finished;
use tests::wait::until;

use super::member::topic;
use super::{GROUP, TOPIC};
use crate::tools::console;

fn ottla(broker: &BrokerProcess, line: &str) -> Finished {
    broker.ottla(&line.split(' ').collect::<Vec<_>>()).run()
}

/// Returns the key, value and headers of each record.
fn records(broker: &BrokerProcess, topic: &str) -> Vec<Value> {
    let lines = ottla(broker, &format!("consume {topic} -o json")).stdout;
    let parts = |record: Value| json!([record["key"], record["value"], record["headers"]]);
    lines.lines().map(|line| parts(serde_json::from_str(line).unwrap())).collect()
}

/// Has the groups reject four jobs each.
fn reject_jobs(broker: &BrokerProcess, groups: &[(&str, &str)]) {
    let jobs: String = (0..4).map(|n| format!("{{\"n\":{n}}}\n")).collect();
    reject(broker, groups, &jobs);
}

/// Produces a job for each line, and has the groups reject them all.
fn reject(broker: &BrokerProcess, groups: &[(&str, &str)], jobs: &str) {
    let count = jobs.lines().count();
    ottla(broker, "topic create dlq.all -n 1 --set errors.deadletterqueue.group.enable=true");
    topic(broker, TOPIC, GROUP, &[]);
    broker
        .ottla(&["produce", TOPIC, "--key", "k", "-H", "trace=7", "-H", "__dlq.errors.group=own"])
        .stdin(jobs)
        .succeeds();
    for (group, copies) in groups {
        let settings = format!(
            "share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.all errors.deadletterqueue.copy.record.enable={copies}"
        );
        ottla(broker, &format!("config set group:{group} {settings}"));
        ottla(broker, &format!("consume {TOPIC} --share-group {group} -n {count} --ack reject"));
    }
    until("the letters are written", || records(broker, "dlq.all").len() == count * groups.len());
}

#[test]
fn letters_return_unchanged_and_only_once_also_after_a_filter() {
    let broker = BrokerProcess::start(&[]);
    reject_jobs(&broker, &[("bare", "false"), (GROUP, "true")]);
    let original = records(&broker, TOPIC);
    let redrive = |options: &str| ottla(&broker, &format!("share redrive {GROUP} {options}"));

    let dry = redrive("--dry-run");
    assert!(
        dry.stdout.contains("would send 4 jobs") && dry.stderr.contains("get the jobs again: bare"),
        "{dry}"
    );
    let unconfirmed = redrive("--filter value.n>=0");
    assert!(unconfirmed.stderr.contains("--yes"), "{unconfirmed}");
    assert_eq!(records(&broker, TOPIC), original);

    for (options, answer) in [
        ("--yes --filter value.n==2", "sent 1 job"),
        ("--yes --filter value.n==2", "no letter"),
        ("--yes", "sent 3 jobs"),
        ("--yes", "no letter"),
    ] {
        let sent = redrive(options);
        assert!(format!("{}{}", sent.stdout, sent.stderr).contains(answer), "{sent}");
    }
    assert_eq!(records(&broker, TOPIC), [0, 1, 2, 3, 2, 0, 1, 3].map(|index| original[index].clone()));

    let bare = ottla(&broker, "share redrive bare --yes");
    assert!(bare.stderr.contains("4 with no copy"), "{bare}");
    assert_eq!(records(&broker, TOPIC).len(), 8);
}

#[test]
fn a_job_that_is_too_large_does_not_hold_up_the_later_ones() {
    let broker = BrokerProcess::start(&[]);
    // More letters than the 500 of one chunk.
    reject(&broker, &[(GROUP, "true")], &format!("{}\n{}", "x".repeat(30_000), "small\n".repeat(600)));
    let redrive_with_limit = |bytes: usize| {
        ottla(&broker, &format!("config set topic:{TOPIC} max.message.bytes={bytes}"));
        ottla(&broker, &format!("share redrive {GROUP} --yes"))
    };
    let partial = redrive_with_limit(20_000);
    assert!(partial.stdout.contains("sent 600 jobs"), "{partial}");
    // Letters may be written out of order.
    let offset = records(&broker, "dlq.all").iter().position(|letter| letter[1] != "small").unwrap();
    assert!(
        partial.stderr.contains(&format!("offset {offset} of dlq.all-0: MESSAGE_TOO_LARGE")),
        "{partial}"
    );
    let rest = redrive_with_limit(40_000);
    assert!(rest.stdout.contains("sent 1 job "), "{rest}");
}

#[test]
fn the_console_shows_the_jobs_and_sends_the_previewed_letters() {
    let (broker, console) = console::start();
    reject_jobs(&broker, &[(GROUP, "true")]);
    until("the letters are counted", || {
        console.get("/share-groups")["share_groups"][0]["positions"][0]["dead_lettered"] == 4
    });
    let path = format!("/groups/{GROUP}/redrive");
    let preview = console.post(&format!("{path}/preview"), &json!({ "filter": "value.n < 3" }));
    assert_eq!((&preview["jobs"][TOPIC], &preview["unmatched"]), (&json!(3), &json!(1)), "{preview}");
    assert_eq!(console.post(&path, &preview["plan"])["jobs"], json!({ TOPIC: 3 }));
    assert_eq!(console.post(&path, &preview["plan"])["jobs"], json!({}));
    assert_eq!(records(&broker, TOPIC).len(), 7);
}
