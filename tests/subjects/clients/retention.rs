//! Retention deletes old records according to the topic's configuration, and consumers learn the new log
//! start offset.

use tests::subject::Subject;
use tests::tool::Tool;
use tests::wait::until;

const SETTINGS: &[&str] =
    &["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200", "log.segment.delete.delay.ms=0"];

fn tool(subject: &Subject, name: &str, args: &[&str]) -> Tool {
    Tool::kafka(name).args(["--bootstrap-server", &subject.bootstrap()]).args(args)
}

fn produce(subject: &Subject, topic: &str, values: &[&str]) {
    for value in values {
        Tool::new("kcat")
            .args(["-b", &subject.bootstrap(), "-P", "-q", "-t", topic, "-p", "0"])
            .stdin(format!("{value}\n"))
            .succeeds();
    }
}

/// Returns the offsets and values that a new consumer reads.
fn read(subject: &Subject, topic: &str) -> String {
    let read = ["-C", "-q", "-e", "-t", topic, "-p", "0", "-o", "beginning", "-f", "%o %s\n"];
    Tool::new("kcat").args(["-b", &subject.bootstrap()]).args(read).stdout()
}

/// Counts the segment files, including those awaiting deletion.
fn segments(subject: &Subject, topic: &str) -> Option<usize> {
    let dir = subject.log_dir()?.join(format!("{topic}-0"));
    let names = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
    Some(names.filter(|name| name.to_string_lossy().contains(".log")).count())
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn shortened_retention_deletes_old_records_and_the_topic_stays_usable() {
    let mut subject = Subject::start_with(SETTINGS);
    let topic = subject.create_topic("short", 1, &["retention.ms=-1"]);
    produce(&subject, &topic, &["a", "b", "c"]);
    let alter =
        ["--alter", "--entity-type", "topics", "--entity-name", &topic, "--add-config", "retention.ms=1"];
    tool(&subject, "kafka-configs", &alter).succeeds();
    until("the old records go", || read(&subject, &topic).is_empty());
    if segments(&subject, &topic).is_some() {
        until("the files go", || segments(&subject, &topic) == Some(1));
    }
    let alter =
        ["--alter", "--entity-type", "topics", "--entity-name", &topic, "--delete-config", "retention.ms"];
    tool(&subject, "kafka-configs", &alter).succeeds();
    produce(&subject, &topic, &["d"]);
    let earliest = ["--topic", &topic, "--from-beginning", "--max-messages", "1"];
    assert_eq!(tool(&subject, "kafka-console-consumer", &earliest).stdout(), "d\n");
    assert_eq!(read(&subject, &topic), "3 d\n");
    subject.kill();
    let subject = subject.restart();
    assert_eq!(read(&subject, &topic), "3 d\n");
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn size_retention_and_delete_records_remove_data_permanently() {
    let mut subject = Subject::start_with(SETTINGS);
    let topic = subject.create_topic("small", 1, &["internal.segment.bytes=100"]);
    produce(&subject, &topic, &["a", "b", "c", "d", "e"]);
    let file = tempfile::NamedTempFile::new().unwrap();
    let request =
        serde_json::json!({"version": 1, "partitions": [{"topic": topic, "partition": 0, "offset": 2}]});
    std::fs::write(file.path(), request.to_string()).unwrap();
    let path = file.path().to_str().unwrap();
    tool(&subject, "kafka-delete-records", &["--offset-json-file", path]).succeeds();
    assert_eq!(read(&subject, &topic), "2 c\n3 d\n4 e\n");
    if segments(&subject, &topic).is_some() {
        until("the files go", || segments(&subject, &topic) == Some(3));
    }
    // A segment with one batch has about 69 bytes. It is deleted if at least the limit remains without it.
    let limit = "retention.bytes=130";
    let alter = ["--alter", "--entity-type", "topics", "--entity-name", &topic, "--add-config", limit];
    tool(&subject, "kafka-configs", &alter).succeeds();
    until("the first of three goes", || read(&subject, &topic) == "3 d\n4 e\n");
    subject.kill();
    let subject = subject.restart();
    assert_eq!(read(&subject, &topic), "3 d\n4 e\n");
}
