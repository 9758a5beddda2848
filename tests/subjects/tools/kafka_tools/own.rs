//! Compares Ottla's own tools with the recorded output and effects of Apache Kafka's. No JVM runs, so the setup steps are
//! implemented here too.

mod steps;

use std::io::{Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;

use tests::broker_process::binary;

use super::cases::{Case, File, Verdict};
use super::runner::{Answer, Runner};
use super::side::Side;
use super::{awaited, difference, end, failure, is_set, keyed, recorded, state};

/// Interval between checks whether a tool has exited.
const POLL: Duration = Duration::from_millis(2);

pub(super) const TOOLS: [&str; 14] = [
    "kafka-acls",
    "kafka-broker-api-versions",
    "kafka-cluster",
    "kafka-configs",
    "kafka-console-consumer",
    "kafka-console-producer",
    "kafka-consumer-groups",
    "kafka-delete-records",
    "kafka-get-offsets",
    "kafka-leader-election",
    "kafka-log-dirs",
    "kafka-metadata-quorum",
    "kafka-reassign-partitions",
    "kafka-topics",
];

/// Returns whether Ottla's own tool must match the Java tool in this case.
pub(super) fn is_compared(case: &Case) -> bool {
    let is_ours = TOOLS.contains(&&*case.command.words[0]);
    is_ours && case.only_java.is_none() && !matches!(case.verdict, Verdict::Later(_))
}

pub(super) fn check(runner: &mut dyn Runner, file: &File) -> Vec<String> {
    if !file.cases.iter().any(is_compared) {
        return Vec::new();
    }
    let theirs = recorded::load(&file.name);
    // The Java tools' output against Ottla, where it differs from that against Apache Kafka.
    let of_ottla = recorded::load(&format!("{}.ottla", file.name));
    let is_of_kafka = is_set("OTTLA_TOOLS_ORACLE");
    let mut side = if is_of_kafka { Side::kafka(file) } else { Side::ottla(file) };
    let mut states = state::Checker::load(&file.name);
    let (mut failures, mut count) = (Vec::new(), 0);
    for (case, key) in keyed(file) {
        // Later cases may depend on the steps of a skipped case.
        let prepared = side.prepare(runner, case);
        if !is_compared(case) {
            continue;
        }
        count += 1;
        if let Err(error) = prepared {
            failures.push(failure(file, case, &error));
            continue;
        }
        let expected =
            if is_of_kafka || case.verdict == Verdict::Equal { theirs.get(&key) } else { of_ottla.get(&key) };
        let seen = awaited(runner, &side, case, expected);
        failures.extend(difference(file, case, ("Java's tool", expected), ("Ottla's own", &seen)));
        if side.is_readable() {
            failures.extend(states.difference(&side, &key).map(|text| failure(file, case, &text)));
        }
    }
    end(runner);
    println!("{}: {count} command lines, {} differ", file.name, failures.len());
    failures
}

/// Runs the `ottla` binary under a tool's name.
#[derive(Default)]
pub(super) struct OwnTools {
    steps: steps::Steps,
}

impl Runner for OwnTools {
    fn run_for(&mut self, limit_ms: u64, words: &[String], stdin: &str) -> Answer {
        let (name, arguments) = words.split_first().expect("a tool");
        match name.strip_prefix('@') {
            Some(step) => self.steps.run(step, arguments),
            None => run_tool(limit_ms, words, stdin),
        }
    }
}

/// Starts a tool without waiting for it.
fn start_tool(words: &[String]) -> Child {
    let mut command = Command::new(binary());
    // Log output depends on timing.
    command.arg0(format!("{}.sh", words[0])).args(&words[1..]).env("OTTLA_LOG", "off");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("ottla")
}

fn run_tool(limit_ms: u64, words: &[String], stdin: &str) -> Answer {
    let mut child = start_tool(words);
    // A tool that does not read its input closes the pipe.
    drop(child.stdin.take().expect("stdin").write_all(stdin.as_bytes()));
    let out = read(child.stdout.take().expect("stdout"));
    let err = read(child.stderr.take().expect("stderr"));
    let mut left = Duration::from_millis(limit_ms);
    let code = loop {
        match child.try_wait().expect("waiting for a tool") {
            Some(status) => break status.code().map_or(-1, i64::from),
            None if left.is_zero() => {
                drop(child.kill());
                drop(child.wait());
                break -1;
            }
            None => {
                std::thread::sleep(POLL);
                left = left.saturating_sub(POLL);
            }
        }
    };
    Answer { code, out: out.join().expect("stdout"), err: err.join().expect("stderr") }
}

fn read(mut from: impl Read + Send + 'static) -> JoinHandle<String> {
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes).expect("reading what a tool says");
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

#[test]
fn installed_symlinks_run_the_tools() {
    let parent = tempfile::tempdir().expect("a directory");
    let dir = parent.path().join("new/bin");
    let installed = Command::new(binary()).arg("install-kafka-tools").arg(&dir).output().expect("ottla");
    let links = String::from_utf8_lossy(&installed.stdout).lines().count();
    assert_eq!(links, TOOLS.len(), "{}", String::from_utf8_lossy(&installed.stderr));
    for name in TOOLS {
        let link = dir.join(format!("{name}.sh"));
        let answer = Command::new(&link).arg("--version").output().expect("a link");
        assert_eq!((answer.status.code(), &*answer.stdout), (Some(0), &b"4.4.0\n"[..]), "{name}");
        let bare = Command::new(binary()).arg0(name).arg("--version").output().expect("ottla");
        assert_eq!(bare, answer, "{name}");
    }
}
