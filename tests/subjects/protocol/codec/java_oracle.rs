//! Apache Kafka's own classes must decode and re-encode our bytes unchanged.
//!
//! The messages are the same in every run, so `java_oracle.txt` holds digests of what Kafka wrote for them.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use tests::recorded::{Recording, digest};

use super::catalog::entries;
use super::generate::message;
use super::random::Random;
use super::{hex, jars};

/// Number of random messages per message type and version.
const CASES: usize = 30;

const RECORDING: Recording<'static> = Recording {
    path: "subjects/protocol/codec/java_oracle.txt",
    test: "apache_kafka_reads_and_writes_the_same_bytes",
};

/// A message's name, its version, and its bytes in hexadecimal.
type Sample = (&'static str, i16, String);

#[test]
fn apache_kafka_reads_and_writes_the_same_bytes() {
    let mut samples = Vec::new();
    for entry in entries() {
        for version in entry.versions.clone() {
            let mut random = Random::new(3, &format!("{} {version}", entry.name));
            for _ in 0..CASES {
                samples.push((entry.name, version, hex::encode(message(&entry, version, &mut random))));
            }
        }
    }
    let recorded = RECORDING.load_or_record(|| digests(&recoded_by_kafka(&samples)));
    let ours = digests(&samples);
    let (recorded, ours): (BTreeSet<_>, BTreeSet<_>) = (recorded.lines().collect(), ours.lines().collect());
    let differing: Vec<_> = ours.symmetric_difference(&recorded).collect();
    println!("{} messages compared", samples.len());
    assert!(
        differing.is_empty(),
        "these messages are not the recorded ones: {differing:#?}\n{}",
        RECORDING.remedy()
    );
}

/// Returns a line for each message type and version, with a digest of all its samples.
fn digests(samples: &[Sample]) -> String {
    let line = |samples: &[Sample]| {
        let (name, version, _) = samples[0];
        let bytes: Vec<&str> = samples.iter().map(|(_, _, bytes)| bytes.as_str()).collect();
        format!("{name} {version} {}\n", digest(bytes.join(" ").as_bytes()))
    };
    samples.chunks(CASES).map(line).collect()
}

/// Returns the samples as Apache Kafka re-encodes them. Fails with the bytes of any that it changes.
fn recoded_by_kafka(samples: &[Sample]) -> Vec<Sample> {
    let answers = ask(samples);
    assert_eq!(answers.len(), samples.len());
    let mut wrong = String::new();
    let mut last = ("", -1);
    for ((name, version, bytes), answer) in samples.iter().zip(&answers) {
        // Report only one example per message type and version.
        if bytes != answer && last != (name, *version) {
            writeln!(wrong, "{name} {version}\n ours   {bytes}\n theirs {answer}")
                .expect("writing to a string");
            last = (name, *version);
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
    samples.iter().zip(answers).map(|((name, version, _), answer)| (*name, *version, answer)).collect()
}

/// Re-encodes each message in a single JVM and returns the results in order.
fn ask(questions: &[Sample]) -> Vec<String> {
    let program = tests::dir().join("subjects/protocol/codec/Recode.java");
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
