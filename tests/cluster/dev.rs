//! `ottla dev`: a cluster in one terminal.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tests::broker_process::binary;
use tests::tool::{Tool, signal};

/// Starts `ottla dev` and returns the process and the line that reports all nodes ready.
fn dev(dir: &Path) -> (Child, Value) {
    let mut child = Command::new(binary())
        .args(["dev", "-n", "3", "--port", "0", "--data-dir"])
        .arg(dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let ready = serde_json::from_str(&line);
    (child, ready.unwrap_or_else(|error| panic!("{error}: {line}")))
}

fn bootstrap(ready: &Value) -> String {
    ready["bootstrap"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn three_brokers_start_stop_and_come_back_with_what_was_acknowledged() {
    let dir = tempfile::tempdir().unwrap();
    let (mut child, ready) = dev(dir.path());
    assert_eq!(ready["nodes"].as_array().map(Vec::len), Some(3), "{ready}");
    let bootstrap = bootstrap(&ready);
    assert_eq!(bootstrap.split(',').count(), 3);
    let create = ["--create", "--topic", "orders", "--partitions", "3"];
    Tool::kafka("kafka-topics").args(["--bootstrap-server", &bootstrap]).args(create).succeeds();
    let values: String = (0..100).map(|n| format!("{n}\n")).collect();
    let produce = ["-P", "-t", "orders", "-X", "acks=all"];
    Tool::new("kcat").args(["-b", &bootstrap]).args(produce).stdin(values).succeeds();

    // Killing the parent leaves no broker behind, and the next run restarts the same cluster.
    signal(&child, "KILL");
    child.wait().unwrap();
    let (mut child, ready) = {
        tests::wait::until("the brokers end with their parent", || {
            let mut pids =
                ready["nodes"].as_array().unwrap().iter().map(|node| node["pid"].as_u64().unwrap());
            pids.all(|pid| !Path::new(&format!("/proc/{pid}")).exists())
        });
        dev(dir.path())
    };
    assert_eq!(self::bootstrap(&ready), bootstrap, "the ports are kept");
    // A new leader that does not know the end offset yet returns an error, and the client retries.
    let offsets =
        Tool::kafka("kafka-get-offsets").args(["--bootstrap-server", &bootstrap, "--topic", "orders"]);
    let ends: u32 =
        offsets.stdout().lines().map(|line| line.rsplit(':').next().unwrap().parse::<u32>().unwrap()).sum();
    assert_eq!(100, ends);
    // Read a fixed count rather than to the end, because a new leader does not know the high watermark until
    // its followers have fetched.
    let read = ["-C", "-q", "-c", "100", "-t", "orders", "-o", "beginning"];
    let mut found: Vec<u32> = Tool::new("kcat")
        .args(["-b", &bootstrap])
        .args(read)
        .stdout()
        .lines()
        .map(|line| line.parse().unwrap())
        .collect();
    found.sort_unstable();
    assert_eq!(found, (0..100).collect::<Vec<_>>());
    signal(&child, "TERM");
    assert!(child.wait().unwrap().success());
}
