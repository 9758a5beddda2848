//! `ottla share redrive` and the console send failed jobs back, each one once.

use std::collections::HashSet;

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::tool::{Finished, Tool, signal_group};
use tests::wait::until;

use super::member::topic;
use super::{GROUP, TOPIC};
use crate::subjects::operations::metrics::http;
use crate::subjects::tools::console;

const JOBS: &str = "{\"n\":0}\n{\"n\":1}\n{\"n\":2}\n{\"n\":3}\n";

fn tool(broker: &BrokerProcess, line: &str) -> Tool {
    broker.ottla(&line.split_whitespace().collect::<Vec<_>>())
}

fn ottla(broker: &BrokerProcess, line: &str) -> String {
    tool(broker, line).stdout()
}

fn redrive(broker: &BrokerProcess, options: &str) -> Tool {
    tool(broker, &format!("share redrive {GROUP} {options}"))
}

fn assert_says(finished: &Finished, text: &str) {
    assert!(
        format!("{}{}", finished.stdout, finished.stderr).contains(text),
        "expected {text:?} in {finished}"
    );
}

/// Returns the key, value and headers of each committed record.
fn records(broker: &BrokerProcess, topic: &str) -> Vec<Value> {
    let lines = ottla(broker, &format!("consume {topic} -o json --committed"));
    let parts = |record: Value| json!([record["key"], record["value"], record["headers"]]);
    lines.lines().map(|line| parts(serde_json::from_str(line).unwrap())).collect()
}

fn take(broker: &BrokerProcess, options: &str) -> String {
    ottla(broker, &format!("consume {TOPIC} --share-group {GROUP} {options}"))
}

fn described(broker: &BrokerProcess) -> Value {
    let group: Value =
        serde_json::from_str(&ottla(broker, &format!("share describe {GROUP} -o json"))).unwrap();
    group["items"][0]["partitions"][0].clone()
}

/// Produces a job for each line, and has the groups reject them all. Each group says whether its letters have copies.
fn reject(broker: &BrokerProcess, groups: &[(&str, bool)], jobs: &str) {
    let count = jobs.lines().count();
    ottla(broker, "topic create dlq.all -n 1 --set errors.deadletterqueue.group.enable=true");
    topic(broker, TOPIC, GROUP, &[]);
    tool(broker, &format!("produce {TOPIC} --key k -H trace=7 -H __dlq.errors.group=own"))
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
    until("the jobs are archived", || described(broker)["lag"] == 0);
}

fn trim(broker: &BrokerProcess, before: &str) {
    ottla(broker, &format!("topic trim {TOPIC} --before {before} --yes"));
}

#[test]
fn failed_jobs_are_shown_and_return_in_place_after_a_restart() {
    let broker = BrokerProcess::start(&[]);
    topic(&broker, TOPIC, GROUP, &[]);
    tool(&broker, &format!("produce {TOPIC}")).stdin(format!("{JOBS}{{\"n\":4}}\n")).succeeds();
    take(&broker, "--filter value.n==1 --unmatched reject");
    let broker = broker.kill_and_restart();
    until("the failed jobs are counted", || described(&broker)["failed"] == 4);
    let look = format!("consume {TOPIC} --failed {GROUP}");
    assert!(ottla(&broker, &format!("share describe {GROUP}")).contains(&look));
    assert_eq!(ottla(&broker, &format!("{look} -f %o")), "0234");
    assert_eq!(ottla(&broker, &format!("{look} -f %o --filter value.n>0 -n 2")), "23");

    for (options, answer) in [
        ("--dry-run", "would send 4 jobs"),
        ("--filter value.n==2", "sent 1 job back to shares in place"),
        ("--filter value.n==2", "do not match it: 3"),
        ("--filter header['__dlq.errors.offset']=='4'", "still wait: 2"),
        ("", "sent 2 jobs"),
        ("", "has no failed jobs"),
    ] {
        assert_says(&redrive(&broker, options).run(), answer);
    }
    assert_eq!(take(&broker, "-f %o"), "0234");
    assert_eq!(records(&broker, TOPIC).len(), 5);
}

#[test]
fn only_jobs_that_the_topic_has_lost_are_written_again() {
    let broker = BrokerProcess::start(&[]);
    reject(&broker, &[("bare", false), (GROUP, true)], JOBS);
    let original = records(&broker, TOPIC);
    // This job is done, although its letter remains and the topic then loses it.
    assert_says(&redrive(&broker, "--filter value.n==0").run(), "sent 1 job");
    assert_eq!(take(&broker, "-f %o"), "0");
    ottla(&broker, &format!("config unset group:{GROUP} ottla.share.redrive.position --yes"));
    trim(&broker, "3");

    let dry = redrive(&broker, "--dry-run").run();
    for text in
        ["1 job back to shares in place", "2 jobs back to shares as new records", "get the jobs again: bare"]
    {
        assert_says(&dry, text);
    }
    assert_says(&redrive(&broker, "").fails(), "--yes");
    for (options, answer) in [
        ("--yes --filter value.n==2", "sent 1 job back to shares as new"),
        ("--yes --filter value.n==2", "do not match it: 2"),
        ("--yes", "sent 1 job back to shares as new"),
        ("--yes", "has no failed jobs"),
    ] {
        assert_says(&redrive(&broker, options).run(), answer);
    }
    assert_eq!(records(&broker, TOPIC), [3, 2, 1].map(|index| original[index].clone()));
    assert_eq!(take(&broker, "").lines().count(), 3);
    assert_eq!(described(&broker)["failed_deleted"], 0);
    assert_says(&tool(&broker, "share redrive bare --yes").run(), "3 with no copy");
    assert!(
        !http::get(broker.metrics_address().unwrap(), "/metrics")
            .body
            .lines()
            .any(|line| { line.contains("lag") && line.contains(".ottla-redrive") })
    );
}

#[test]
fn a_redriven_job_that_is_deleted_before_a_worker_takes_it_returns_from_its_letter() {
    let broker = BrokerProcess::start(&[]);
    reject(&broker, &[(GROUP, true)], "job\n");
    assert_says(&redrive(&broker, "").run(), "sent 1 job back to shares in place");
    trim(&broker, "end");
    until("the job has failed again", || redrive(&broker, "--dry-run").stdout().contains("as new records"));
    redrive(&broker, "--yes").succeeds();
    assert_eq!(take(&broker, ""), "job\n");
}

#[test]
fn deleted_jobs_stay_listed_while_dead_letters_are_turned_off() {
    let broker = BrokerProcess::start(&[]);
    reject(&broker, &[(GROUP, true)], "job\n");
    let has_waiting_job = || {
        let metrics = http::get(broker.metrics_address().unwrap(), "/metrics").body;
        metrics.lines().any(|line| line.starts_with("ottla_share_group_failed_jobs") && line.ends_with(" 1"))
    };
    let set = |setting: &str| {
        ottla(&broker, &format!("config set group:{GROUP} errors.deadletterqueue.{setting} --yes"));
    };
    until("the job is counted", has_waiting_job);
    set("topic.name=");
    trim(&broker, "end");
    until("its deletion is stored", || !has_waiting_job());
    set("copy.record.enable=false");
    tool(&broker, &format!("produce {TOPIC} --value later")).succeeds();
    take(&broker, "--ack reject");
    trim(&broker, "end");
    until("the job without a letter is forgotten", || broker.has_logged("deleted before a redrive"));
    set("topic.name=dlq.all");
    assert_says(&redrive(&broker, "--yes").run(), "sent 1 job back to shares as new");
    assert_eq!(take(&broker, ""), "job\n");
}

#[test]
fn a_job_that_compaction_has_removed_is_not_reported_as_sent() {
    let broker = BrokerProcess::start(&["log.cleaner.backoff.ms=100"]);
    reject(&broker, &[(GROUP, true)], "old\nnew\n");
    let compacted = "cleanup.policy=compact max.compaction.lag.ms=100 min.cleanable.dirty.ratio=0";
    ottla(&broker, &format!("config set topic:{TOPIC} {compacted} --yes"));
    until("the older job is removed", || records(&broker, TOPIC).len() == 1);
    let sent = redrive(&broker, "").run();
    assert_says(&sent, "sent 1 job back");
    assert_says(&sent, "1 with a newer record of their key");
    assert_eq!(take(&broker, ""), "new\n");
}

/// Writes letters as Apache Kafka and release 0.5 do, for jobs that no list has.
fn write_old_letters(broker: &BrokerProcess, count: usize) {
    reject(broker, &[(GROUP, true)], "first\n");
    redrive(broker, "").succeeds();
    let letter = |n: usize| {
        let headers = json!({
            "__dlq.errors.topic": TOPIC, "__dlq.errors.partition": "0", "__dlq.errors.offset": n.to_string(), "__dlq.errors.group": GROUP,
        });
        format!("{}\n", json!({ "value": format!("job {n}"), "headers": headers }))
    };
    tool(broker, "produce dlq.all --json").stdin((0..count).map(letter).collect::<String>()).succeeds();
}

#[test]
fn concurrent_and_killed_runs_write_no_letter_twice() {
    const LETTERS: usize = 4_000;
    let broker = BrokerProcess::start(&[]);
    write_old_letters(&broker, LETTERS);
    let mut killed = redrive(&broker, "--yes").spawn();
    until("the first run has begun", || {
        ottla(&broker, &format!("consume {TOPIC} -n 2 --uncommitted")).lines().count() == 2
    });
    signal_group(&killed, "KILL");
    killed.wait().unwrap();
    for run in [(); 3].map(|()| redrive(&broker, "--yes").spawn()) {
        let finished = Finished::from(run.wait_with_output().unwrap());
        assert!(finished.code == Some(0) || finished.stderr.contains("another redrive"), "{finished}");
    }
    assert_says(&redrive(&broker, "--yes").run(), "has no failed jobs");
    let jobs = records(&broker, TOPIC);
    assert_eq!(jobs.len(), LETTERS + 1);
    assert_eq!(jobs.iter().collect::<HashSet<_>>().len(), LETTERS + 1);
}

#[test]
fn the_transactions_position_outlasts_a_stale_setting_but_not_an_unset_one() {
    let broker = BrokerProcess::start(&[]);
    write_old_letters(&broker, 3);
    let topic: Value = serde_json::from_str(&ottla(&broker, "topic describe dlq.all -o json")).unwrap();
    assert_says(&redrive(&broker, "--yes").run(), "sent 3 jobs");
    // As after a run that was killed between its commit and saving the setting.
    let stale = format!("ottla.share.redrive.position={}", topic["items"][0]["id"].as_str().unwrap());
    ottla(&broker, &format!("config set group:{GROUP} {stale} --yes"));
    assert_says(&redrive(&broker, "--yes").run(), "has no failed jobs");

    ottla(&broker, &format!("config unset group:{GROUP} ottla.share.redrive.position --yes"));
    assert_says(&redrive(&broker, "--yes --filter offset==1").run(), "sent 1 job");
    assert_says(&redrive(&broker, "--yes").run(), "sent 2 jobs");
}

#[test]
fn a_job_that_is_too_large_does_not_hold_up_the_later_ones() {
    let broker = BrokerProcess::start(&[]);
    // More letters than the 500 of one transaction.
    reject(&broker, &[(GROUP, true)], &format!("small\n{}\n{}", "x".repeat(30_000), "small\n".repeat(599)));
    trim(&broker, "end");
    let redrive_with_limit = |bytes: usize| {
        ottla(&broker, &format!("config set topic:{TOPIC} max.message.bytes={bytes}"));
        redrive(&broker, "--yes").run()
    };
    let partial = redrive_with_limit(20_000);
    assert_says(&partial, "sent 600 jobs");
    // Letters may be written out of order.
    let offset = records(&broker, "dlq.all").iter().position(|letter| letter[1] != "small").unwrap();
    assert_says(&partial, &format!("offset {offset} of dlq.all-0: MESSAGE_TOO_LARGE"));
    assert_says(&redrive_with_limit(40_000), "sent 1 job ");
    // No job was aborted, which a group that reads uncommitted records would get twice.
    assert_eq!(ottla(&broker, &format!("consume {TOPIC} --uncommitted")).lines().count(), 601);
}

#[test]
fn the_console_shows_the_jobs_and_a_repeated_plan_sends_none_twice() {
    let (broker, console) = console::start();
    reject(&broker, &[(GROUP, true)], JOBS);
    assert_eq!(console.get("/share-groups")["share_groups"][0]["positions"][0]["failed"], 4);
    trim(&broker, "1");
    let page = console.get(&format!("/share-groups/{GROUP}"));
    let ranges = page["ranges"].as_array().unwrap().iter();
    let mut ranges: Vec<_> =
        ranges.map(|it| (it["last_offset"].as_i64(), it["is_deleted"] == true)).collect();
    ranges.sort_unstable();
    assert!(page["failed"] == 3 && ranges == [(Some(0), true), (Some(3), false)], "{page}");

    let path = format!("/groups/{GROUP}/redrive");
    let preview = |filter: &str| console.post(&format!("{path}/preview"), &json!({ "filter": filter }));
    let none = preview("value.n > 9");
    assert!(none["obstacle"].as_str().unwrap().contains("do not match it: 4"), "{none}");
    let some = preview("value.n < 3");
    assert!(some["jobs"][TOPIC] == 3 && some["written"][TOPIC] == 1 && some["unmatched"] == 1, "{some}");
    let result = console.post(&path, &some["plan"]);
    assert!(result["jobs"][TOPIC] == 3 && result["left"] == 1, "{result}");
    assert_eq!(console.post(&path, &some["plan"])["jobs"], json!({}));
    assert_eq!(records(&broker, TOPIC).len(), 4);
}
