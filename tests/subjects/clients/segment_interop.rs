//! Ottla serves a partition that Apache Kafka wrote and closed, record for record, and vice versa.

use std::path::{Path, PathBuf};

use tests::oracle::Oracle;
use tests::subject::{KEEPS_OLD_RECORDS, Subject, create_topic};
use tests::tool::Tool;

const TOPIC: &str = "across";

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn ottla_serves_what_apache_kafka_wrote() {
    let kafka = Oracle::start(&[KEEPS_OLD_RECORDS]);
    let bootstrap = kafka.address().to_string();
    let written = write(&bootstrap);
    kafka.stop();
    let mut ottla = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    create(&ottla.bootstrap());
    ottla.stop();
    adopt(&kafka.log_dir(), &ottla.log_dir().unwrap());
    let ottla = ottla.restart();
    check(&ottla.bootstrap(), &written);
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn apache_kafka_serves_what_ottla_wrote() {
    let mut ottla = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    let written = write(&ottla.bootstrap());
    ottla.stop();
    let kafka = Oracle::start(&[KEEPS_OLD_RECORDS]);
    create(&kafka.address().to_string());
    kafka.stop();
    adopt(&ottla.log_dir().unwrap(), &kafka.log_dir());
    kafka.restart();
    check(&kafka.address().to_string(), &written);
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn dump_log_accepts_every_file_of_a_closed_partition() {
    let mut ottla = Subject::start_with(&[KEEPS_OLD_RECORDS]);
    let written = write(&ottla.bootstrap());
    ottla.stop();
    let dir = ottla.log_dir().unwrap().join(format!("{TOPIC}-0"));
    let segments = with_extension(&dir, "log");
    assert!(segments.len() >= 3, "several segments: {segments:?}");
    let print = ["--deep-iteration", "--print-data-log", "--files"];
    let dump = Tool::kafka("kafka-dump-log").args(print).arg(join(&segments)).stdout();
    assert!(dump.contains("Log starting offset: 0"), "{dump}");
    assert!(
        dump.lines()
            .filter(|line| line.starts_with("baseOffset: "))
            .all(|line| line.contains("isvalid: true"))
    );
    let records = dump.lines().filter(|line| line.starts_with("| offset: ")).count();
    assert_eq!(records, written.lines().count());
    for kind in ["index", "timeindex"] {
        let files = with_extension(&dir, kind);
        assert_eq!(files.len(), segments.len(), "{files:?}");
        let check = ["--index-sanity-check", "--files"];
        let output = Tool::kafka("kafka-dump-log").args(check).arg(join(&files)).stdout();
        assert_eq!(output.matches("passed sanity check.").count(), files.len(), "{output}");
        // Without the sanity-check option, the tool verifies every index entry against the log.
        let output = Tool::kafka("kafka-dump-log").arg("--files").arg(join(&files)).stdout();
        assert!(!output.contains("Found ") && !output.contains("mismatch"), "{output}");
    }
    // The records are old, so their producers expire and a snapshot may be empty.
    let snapshots = with_extension(&dir, "snapshot");
    let output = Tool::kafka("kafka-dump-log").arg("--files").arg(join(&snapshots)).stdout();
    assert_eq!(output.matches("Dumping ").count(), snapshots.len(), "{output}");
}

/// The segment of a busy log may end in zeros. Killing the broker leaves it as the tool would find it on a
/// running broker.
#[test]
#[ignore = "tier 2: needs java, kcat"]
fn dump_log_reads_the_segment_of_a_busy_partition_to_its_end() {
    const RECORDS: usize = 20_000;
    let mut ottla = Subject::start();
    let topic = ottla.create_topic("busy", 1, &[]);
    let lines = format!("{}\n", "x".repeat(1_000)).repeat(RECORDS);
    let produce = ["-P", "-q", "-t", &topic, "-X", "acks=all"];
    Tool::new("kcat").args(["-b", &ottla.bootstrap()]).args(produce).stdin(lines).succeeds();
    ottla.kill();
    let segments = with_extension(&ottla.log_dir().unwrap().join(format!("{topic}-0")), "log");
    let dump = Tool::kafka("kafka-dump-log").arg("--files").arg(join(&segments)).stdout();
    let last = dump.lines().rfind(|line| line.starts_with("baseOffset: ")).unwrap_or_default();
    assert!(last.contains(&format!(" lastOffset: {} ", RECORDS - 1)), "{dump}");
    assert!(!dump.contains("isvalid: false"), "{dump}");
}

/// Small segments, so that there are several, and an index entry for each batch.
const CONFIGS: [&str; 2] = ["segment.bytes=1048576", "index.interval.bytes=0"];

fn create(bootstrap: &str) {
    create_topic(bootstrap, TOPIC, 1, &CONFIGS);
    // Produce one record, so that the partition directory exists and contains the topic ID.
    Tool::python("admin.py").args([bootstrap, "produce", TOPIC, "to be replaced", "1"]).succeeds();
}

/// Fills the topic and returns what kcat reads back.
fn write(bootstrap: &str) -> String {
    create_topic(bootstrap, TOPIC, 1, &CONFIGS);
    Tool::python("admin.py").args([bootstrap, "fill", TOPIC]).succeeds();
    let written = read(bootstrap);
    assert_eq!(written.lines().count(), 1500);
    written
}

fn read(bootstrap: &str) -> String {
    let format = "%o %T %k %h %s\n";
    let args =
        ["-C", "-q", "-e", "-t", TOPIC, "-p", "0", "-o", "beginning", "-X", "check.crcs=true", "-Z", "-f"];
    Tool::new("kcat").args(["-b", bootstrap]).args(args).arg(format).stdout()
}

/// Replaces the partition directory in `to` with the one in `from`, keeping the topic ID of `to`.
fn adopt(from: &Path, to: &Path) {
    let name = format!("{TOPIC}-0");
    let (from, to) = (from.join(&name), to.join(&name));
    let identity = std::fs::read(to.join("partition.metadata")).unwrap();
    std::fs::remove_dir_all(&to).unwrap();
    std::fs::create_dir(&to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        std::fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
    }
    std::fs::write(to.join("partition.metadata"), identity).unwrap();
}

/// Checks that the same records are at the same offsets, and that a new record follows them.
fn check(bootstrap: &str, written: &str) {
    assert!(read(bootstrap) == written, "other records than were written");
    Tool::python("admin.py").args([bootstrap, "produce", TOPIC, "next", "1700000001000"]).succeeds();
    let read = read(bootstrap);
    assert_eq!(read.strip_prefix(written), Some("1500 1700000001000 NULL  next\n"));
    let offsets = |time: &str| {
        let args = ["--topic", TOPIC, "--time", time, "--bootstrap-server", bootstrap];
        Tool::kafka("kafka-get-offsets").args(args).stdout()
    };
    assert_eq!(offsets("1700000000299"), format!("{TOPIC}:0:299\n"), "the time index works");
}

fn with_extension(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = entries.filter(|path| path.extension().is_some_and(|e| e == extension)).collect();
    files.sort();
    files
}

fn join(files: &[PathBuf]) -> String {
    files.iter().map(|file| file.to_str().unwrap()).collect::<Vec<_>>().join(",")
}
