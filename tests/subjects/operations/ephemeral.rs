//! `ottla serve --ephemeral`. The packages and recipes that use it are tested in `tests/distribution/embedded`.

use std::io::{BufRead, BufReader, read_to_string};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use testkit::requests::{METADATA_VERSION, metadata, topic};
use testkit::{Client, RawBatch, RawClient};
use tests::broker_process::binary;
use tests::reader::Reader;
use tests::tool::{Tool, signal};
use tests::wait::until;

use crate::subjects::registry::harness::Registry;

/// A broker, or the shell that is its parent. Killed on drop.
struct Running {
    child: Child,
    ready: Value,
}

impl Running {
    fn start(command: &mut Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        // Without a buffer, so that later output stays in the pipe.
        BufReader::with_capacity(1, child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        let mut running = Self { child, ready: Value::Null };
        running.ready = serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line}"));
        running
    }

    fn field(&self, name: &str) -> &str {
        self.ready[name].as_str().unwrap()
    }

    fn partitions(&self, topic: &str) -> usize {
        let mut client = RawClient::open(self.field("kafka").parse().unwrap());
        client.answer(&metadata(topic), METADATA_VERSION).topics[0].partitions.len()
    }

    /// Waits for the exit, which must be successful and without further output.
    fn exits(&mut self) {
        until("the broker exits", || self.child.try_wait().unwrap().is_some());
        assert_eq!(self.child.wait().unwrap().code(), Some(0));
        assert_eq!(read_to_string(self.child.stdout.take().unwrap()).unwrap(), "");
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn ephemeral(tmp: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(binary());
    command.args(["serve", "--ephemeral"]).args(args).env("TMPDIR", tmp).stdin(Stdio::null());
    command
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect()
}

#[test]
fn brokers_run_side_by_side_and_clean_up_after_a_signal() {
    let tmp = tempfile::tempdir().unwrap();
    let args = ["--topic", "orders:3", "--topic", "payments", "--override", "num.partitions=2"];
    let mut brokers = ["TERM", "INT"].map(|name| (name, Running::start(&mut ephemeral(tmp.path(), &args))));
    assert_eq!(entries(tmp.path()).len(), 2);
    for (name, broker) in &mut brokers {
        assert_eq!((broker.partitions("orders"), broker.partitions("payments")), (3, 2));
        let mut client = Client::new(broker.field("kafka"));
        client.produce("orders", 0, RawBatch::of(&[*name], 0));
        assert_eq!(Reader::new("orders").values(&mut client), [*name]);
        let registry = Registry::at(broker.field("registry").trim_start_matches("http://").parse().unwrap());
        assert_eq!(registry.register("orders-value", r#""string""#), 1);
        assert!(
            broker.field("console").starts_with("http://") && broker.field("metrics").starts_with("http://")
        );
        let dir = Path::new(broker.field("data_dir"));
        assert!(dir.starts_with(tmp.path()) && !dir.join(".reserve").exists());
        signal(&broker.child, name);
        broker.exits();
    }
    assert!(entries(tmp.path()).is_empty());
}

#[test]
fn only_an_unoptimised_broker_warns_about_its_build() {
    // Such a binary may have another profile than this test.
    if std::env::var_os("OTTLA_BIN").is_some() {
        return;
    }
    let tmp = tempfile::tempdir().unwrap();
    let mut command = ephemeral(tmp.path(), &[]);
    let mut broker = Running::start(command.env_remove("OTTLA_LOG").stderr(Stdio::piped()));
    signal(&broker.child, "TERM");
    broker.exits();
    let log = read_to_string(broker.child.stderr.take().unwrap()).unwrap();
    let warnings = log.matches("not for benchmarks or production").count();
    assert_eq!(warnings, usize::from(cfg!(debug_assertions)), "{log}");
}

#[test]
fn the_broker_cleans_up_when_its_parent_is_killed() {
    let tmp = tempfile::tempdir().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", r#""$0" serve --ephemeral; exit"#]).arg(binary()).env("TMPDIR", tmp.path());
    let mut parent = Running::start(shell.stdin(Stdio::null()));
    assert_ne!(parent.ready["pid"], parent.child.id());
    parent.child.kill().unwrap();
    until("the directory is deleted", || entries(tmp.path()).is_empty());
    // The pipe closes when the broker has exited.
    assert_eq!(read_to_string(parent.child.stdout.take().unwrap()).unwrap(), "");
}

#[test]
fn the_broker_outlives_the_thread_that_started_it_but_not_its_stdin() {
    let tmp = tempfile::tempdir().unwrap();
    let mut command = ephemeral(tmp.path(), &["--stop-with-stdin"]);
    let mut broker =
        std::thread::spawn(move || Running::start(command.stdin(Stdio::piped()))).join().unwrap();
    Client::new(broker.field("kafka")).create_topic(topic("orders", 1, 1));
    drop(broker.child.stdin.take());
    broker.exits();
    assert!(entries(tmp.path()).is_empty());
}

#[test]
fn the_broker_stops_if_nobody_can_read_its_addresses() {
    let tmp = tempfile::tempdir().unwrap();
    let (socket, _peer) = UnixStream::pair().unwrap();
    // A pipe would stay open in any process that another test is starting at this moment.
    socket.shutdown(Shutdown::Write).unwrap();
    let mut command = ephemeral(tmp.path(), &[]);
    let child = command.stdout(OwnedFd::from(socket)).stderr(Stdio::null()).spawn().unwrap();
    let mut broker = Running { child, ready: Value::Null };
    until("the broker exits", || broker.child.try_wait().unwrap().is_some());
    assert_eq!(broker.child.wait().unwrap().code(), Some(1));
    assert!(entries(tmp.path()).is_empty());
}

#[test]
fn configuration_and_directories_in_the_environment_are_ignored() {
    let (tmp, real) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let file = real.path().join("ottla.toml");
    std::fs::write(&file, "num.partitions = 5\n").unwrap();
    let mut command = ephemeral(tmp.path(), &["--topic", "orders"]);
    command.current_dir(real.path()).env("OTTLA_CONFIG", &file).env("KAFKA_NUM_PARTITIONS", "7");
    for variable in ["OTTLA_DATA_DIR", "KAFKA_LOG_DIRS", "KAFKA_METADATA_LOG_DIR"] {
        command.env(variable, real.path());
    }
    let mut broker = Running::start(&mut command);
    assert_eq!(broker.partitions("orders"), 1);
    signal(&broker.child, "TERM");
    broker.exits();
    assert_eq!(entries(real.path()), [file]);
}

#[test]
fn a_failed_start_says_why_and_leaves_nothing() {
    let tmp = tempfile::tempdir().unwrap();
    let root = tmp.path().to_str().unwrap();
    let other = format!("{root}/other");
    let directory = |key| format!("--override={key}={other}");
    let cases: &[(&str, &[&str], i32, &str)] = &[
        (root, &["--data-dir", &other], 2, "takes no --data-dir"),
        (root, &["--config", &other], 2, "reads no --config"),
        (root, &[&directory("log.dirs")], 2, "log.dirs cannot be set"),
        (root, &[&directory("log.dir")], 2, "log.dir cannot be set"),
        (root, &[&directory("metadata.log.dir")], 2, "metadata.log.dir cannot be set"),
        (root, &["--override=process.roles=broker"], 2, "process.roles cannot be set"),
        (root, &["--override=controller.quorum.voters=1@127.0.0.1:0"], 2, "voters cannot be set"),
        (root, &["--override=controller.quorum.bootstrap.servers=127.0.0.1:0"], 2, "servers cannot be set"),
        (root, &["--override=num.partitions=many"], 2, "num.partitions = many"),
        (root, &["--topic=../orders"], 2, "Topic name is invalid"),
        (root, &["--topic=__cluster_metadata"], 2, "internal topic"),
        (root, &["--topic=orders:0"], 2, "positive integer"),
        (root, &["--topic=orders", "--topic=orders"], 1, "failed to create topic orders"),
        (&other, &[], 1, "set TMPDIR to a writable directory"),
        (&format!("{root}/a,{root}/b"), &[], 2, "without commas"),
    ];
    for &(tmpdir, args, code, reason) in cases {
        let failed =
            Tool::new(binary()).args(["serve", "--ephemeral"]).args(args).env("TMPDIR", tmpdir).fails();
        assert!(failed.code == Some(code) && failed.stderr.contains(reason), "{args:?}: {failed}");
        assert!(failed.stdout.is_empty() && entries(tmp.path()).is_empty(), "{args:?}: {failed}");
    }
}
