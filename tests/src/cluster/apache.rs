//! Runs Apache Kafka nodes instead of Ottla, with the same settings.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

use crate::tool::kafka_home;

/// Fixed, because all nodes must have the same cluster ID.
const CLUSTER_ID: &str = "b3R0bGEtY2hhb3MtdGVzdA";
const STARTED: &str = "Kafka Server started";

/// Starts a node, first formatting its directory if it is new.
pub(super) fn spawn(
    data_dir: &Path,
    settings: &[String],
    environment: Vec<(String, String)>,
    log: &Path,
) -> Child {
    fs::create_dir_all(data_dir).expect("a data directory");
    let properties = log.with_extension("properties");
    let dir = format!("log.dirs={}/log\n", data_dir.display());
    fs::write(
        &properties,
        settings
            .join("\n")
            .replace(super::METRICS, "")
            .replace(super::CONSOLE, "")
            .replace(super::REGISTRY, "")
            + "\n"
            + &dir,
    )
    .expect("server.properties");
    let bin = kafka_home().join("bin");
    if !data_dir.join("log/meta.properties").exists() {
        let format = Command::new(bin.join("kafka-storage.sh"))
            .args(["format", "-t", CLUSTER_ID, "-c"])
            .arg(&properties)
            .stdout(Stdio::null())
            .status();
        assert!(format.expect("kafka-storage.sh").success(), "not formatted");
    }
    // Truncate the log, which may contain the start message of an earlier run.
    let output = File::create(log).expect("a log file");
    let errors = output.try_clone().expect("a second handle");
    Command::new(bin.join("kafka-server-start.sh"))
        .arg(&properties)
        .envs(environment)
        .env("KAFKA_HEAP_OPTS", "-Xms256m -Xmx512m")
        .env("KAFKA_OPTS", "-Dkafka.log.level=INFO")
        .stdin(Stdio::null())
        .stdout(output)
        .stderr(errors)
        .spawn()
        .expect("kafka-server-start.sh")
}

/// Returns a receiver that gets a message when the node is ready, or an error if it exits first.
pub(super) fn ready(log: &Path, pid: u32) -> Receiver<()> {
    let (ready, is_ready) = sync_channel(1);
    let log = log.to_owned();
    std::thread::spawn(move || {
        let is_there =
            || fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "));
        while is_there() {
            if fs::read_to_string(&log).is_ok_and(|log| log.contains(STARTED)) {
                let _gone = ready.send(());
                return;
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    });
    is_ready
}
