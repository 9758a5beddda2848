//! `ottla consume --share-group --exec`: a shell command as a queue's worker.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Child;

use serde_json::Value;
use tests::tool::{Finished, Tool};
use tests::wait;

use super::Fixture;
use super::consume::{TAKE, queue};
use crate::subjects::operations::metrics::http::get;

fn worker(fixture: &Fixture, command: &str) -> Tool {
    fixture.tool(&TAKE).args(["--exec", command])
}

fn partition(fixture: &Fixture) -> Value {
    fixture.json(&["share", "describe", "q"]).0["items"][0]["partitions"][0].take()
}

fn first_line(child: &mut Child) -> String {
    BufReader::new(child.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap()
}

#[test]
fn exit_code_decides_the_outcome_of_each_job() {
    let fixture = queue();
    fixture.fill("jobs", "1", "k:0\nk:65\nk:1\nk:0\n");
    let finished = worker(&fixture, r#"code=$(cat); printf '%s,' "$code"; exit "$code""#).run();
    // The delivery limit is 2.
    assert!(finished.code == Some(0) && finished.stdout == "0,65,1,1,0,", "{finished}");
    assert!(
        finished.stderr.contains("rejected jobs-0@1") && finished.stderr.contains("released jobs-0@2"),
        "{finished}"
    );
    let jobs = partition(&fixture);
    assert!(jobs["done"] == 2 && jobs["retried"] == 1 && jobs["failed"] == 2, "{jobs}");
}

#[test]
fn command_gets_the_exact_value_or_the_format_and_need_not_read_it() {
    let fixture = queue();
    fixture.fill("jobs", "1", &format!("a:one\nb:two\nc:{}\nd:skipped\ne:last\n", "x".repeat(500_000)));
    let take_one =
        |command: &str, args: &[&str]| worker(&fixture, command).args(["-n", "1"]).args(args).stdout();
    assert_eq!(take_one("cat", &[]), "one");
    assert_eq!(take_one("cat", &["-f", "%k=%v"]), "b=two");
    assert_eq!(take_one("true", &[]), "");
    assert_eq!(take_one("cat", &["--filter", "key == 'e'", "--unmatched", "accept"]), "last");
    assert_eq!(partition(&fixture)["done"], 5);
    for wrong in [&["--exec", " "][..], &["--exec", "cat", "--ack", "reject"]] {
        fixture.fails(&[&TAKE, wrong].concat(), 2);
    }
}

#[test]
fn missing_program_stops_the_worker_at_the_first_job() {
    let fixture = queue();
    fixture.fill("jobs", "1", "k:1\nk:2\n");
    let failed = worker(&fixture, "./no-such-program").fails();
    assert!(failed.stderr.contains("failed to run the command for jobs-0@0"), "{failed}");
    assert_eq!(worker(&fixture, "cat").stdout(), "12");
    assert_eq!(partition(&fixture)["retried"], 1);
}

#[test]
fn long_job_keeps_its_lock_holds_no_other_and_finishes_after_a_signal() {
    let fixture = queue();
    fixture.stdout_of(&["config", "set", "group:q", "share.record.lock.duration.ms=15000"]);
    fixture.fill("jobs", "1", "k:1\nk:2\nk:3\n");
    let directory = tempfile::tempdir().unwrap();
    let gate = directory.path().join("gate");
    // The command signals its worker, because the test's wrapper process would kill the worker soon after a signal.
    let command =
        r#"cat; echo; kill -TERM $PPID; while [ ! -e "$GATE" ] && kill -0 $PPID; do sleep 0.05; done"#;
    let mut child = worker(&fixture, command).env("GATE", gate.to_str().unwrap()).spawn();
    assert_eq!(first_line(&mut child), "1");
    assert!(
        BufReader::new(child.stderr.as_mut().unwrap()).lines().any(|line| line.unwrap().contains("stopping"))
    );
    wait::until("the lock is renewed", || {
        let metrics = get(fixture.broker.metrics_address().unwrap(), "/metrics").body;
        metrics.lines().any(|line| line.contains(r#"ackType="Renew""#) && !line.ends_with(" 0"))
    });
    assert_eq!(partition(&fixture)["in_flight"], 1);
    // Another worker starts without a question.
    assert_eq!(worker(&fixture, "cat").args(["-n", "1"]).stdout(), "2");
    fs::write(gate, "").unwrap();
    let finished = Finished::from(child.wait_with_output().unwrap());
    assert!(finished.code == Some(0) && finished.stdout.is_empty(), "{finished}");
    assert_eq!(worker(&fixture, "cat").stdout(), "3");
    assert_eq!(partition(&fixture)["retried"], 0);
}

#[test]
fn second_signal_ends_the_whole_command_and_releases_its_job() {
    let fixture = queue();
    fixture.fill("jobs", "1", "k:1\n");
    // A signal that follows another at once is taken for its echo, so the command sends many. It ignores SIGTERM.
    let command =
        "trap '' TERM; (sleep 100; echo survived) & while kill -INT $PPID; do sleep 0.2; done; echo survived";
    // The output ends only when the background process has ended too.
    let finished = worker(&fixture, command).run();
    assert_eq!(finished.stdout, "");
    assert!(finished.stderr.contains("interrupted twice"), "{finished}");
    assert_eq!(worker(&fixture, "cat").stdout(), "1");
}
