//! Apache Kafka's own classes must decode and re-encode our bytes unchanged.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use super::catalog::entries;
use super::generate::message;
use super::random::Random;
use super::{hex, jars};

/// Number of random messages per message type and version.
const CASES: usize = 30;

#[test]
#[ignore = "tier 2: needs java"]
fn apache_kafka_reads_and_writes_the_same_bytes() {
    let mut questions = Vec::new();
    for entry in entries() {
        for version in entry.versions.clone() {
            let mut random = Random::new(3, &format!("{} {version}", entry.name));
            for _ in 0..CASES {
                let bytes = hex::encode(&message(&entry, version, &mut random));
                questions.push((entry.name, version, bytes));
            }
        }
    }
    let answers = ask(&questions);
    assert_eq!(answers.len(), questions.len());
    let mut wrong = String::new();
    let mut last = ("", -1);
    for ((name, version, bytes), answer) in questions.iter().zip(answers) {
        // Report only one example per message type and version.
        if *bytes != answer && last != (name, *version) {
            writeln!(wrong, "{name} {version}\n ours   {bytes}\n theirs {answer}")
                .expect("writing to a string");
            last = (name, *version);
        }
    }
    println!("{} messages compared", questions.len());
    assert!(wrong.is_empty(), "\n{wrong}");
}

/// Re-encodes each message (name, version, hex bytes) in a single JVM and returns the results in order.
fn ask(questions: &[(&str, i16, String)]) -> Vec<String> {
    let program = tests::dir().join("protocol/codec/Recode.java");
    let mut child = Command::new("java")
        .args(["-Xmx256m", "-XX:+UseSerialGC", "-cp"])
        .arg(jars::folder().join("*"))
        .arg(program)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("java");
    let mut input = child.stdin.take().expect("stdin");
    let output = BufReader::new(child.stdout.take().expect("stdout"));
    let answers = std::thread::scope(|scope| {
        scope.spawn(move || {
            let mut text = String::new();
            for (name, version, bytes) in questions {
                writeln!(text, "{name} {version} {bytes}").expect("writing to a string");
            }
            input.write_all(text.as_bytes()).expect("writing to java");
        });
        output.lines().map(|line| line.expect("a line")).collect()
    });
    let status = child.wait().expect("java ends");
    assert!(status.success(), "{status}");
    answers
}
