//! All commands report success and failure in the same format.

use std::os::fd::OwnedFd;
use std::os::unix::net::UnixDatagram;
use std::process::Command;

use tests::broker_process::binary;

use super::Fixture;

#[test]
fn json_output_is_one_envelope_even_on_failure() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "a"]);
    let (answer, code) = fixture.json(&["topic", "delete", "a", "missing", "--yes"]);
    assert_eq!((code, &answer["ok"]), (Some(1), &false.into()), "{answer}");
    assert_eq!(answer["items"][0]["topic"], "a", "{answer}");
    assert_eq!(answer["errors"][0]["code"], "UNKNOWN_TOPIC_OR_PARTITION", "{answer}");
    assert!(answer["errors"][0]["hint"].as_str().unwrap().contains("ottla topic list"), "{answer}");

    let (answer, code) = fixture.json(&["topic", "lst"]);
    assert_eq!((code, &answer["errors"][0]["code"]), (Some(2), &"USAGE".into()), "{answer}");
    let (answer, code) = fixture.json(&["topic", "list", "-b", "127.0.0.1:1"]);
    assert_eq!((code, &answer["errors"][0]["code"]), (Some(1), &"UNREACHABLE".into()), "{answer}");
    let (answer, code) = fixture.json(&["topic", "list"]);
    assert_eq!((code, &answer["ok"]), (Some(0), &true.into()), "{answer}");
}

#[test]
fn a_line_of_stderr_is_written_whole() {
    let fixture = Fixture::new(&[]);
    // Each write becomes one datagram.
    let (stderr, reader) = UnixDatagram::pair().unwrap();
    let mut command = Command::new(binary());
    command.args(["topic", "describe", "missing", "-b", &fixture.address()]);
    command.env_clear().env("HOME", fixture.home.path()).stderr(OwnedFd::from(stderr));
    assert_eq!(command.status().unwrap().code(), Some(1));

    let mut buffer = [0; 1024];
    reader.set_nonblocking(true).unwrap();
    let length = reader.recv(&mut buffer).unwrap();
    let written = str::from_utf8(&buffer[..length]).unwrap();
    assert!(written.starts_with("error: ") && written.ends_with('\n'), "{written:?}");
}

#[test]
fn output_is_available_as_table_csv_yaml_or_names() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "b", "a", "-n", "2"]);
    assert_eq!(
        fixture.stdout_of(&["topic", "list"]),
        "TOPIC  PARTITIONS  REPLICAS  RECORDS  SIZE\n\
         a               2         1        0   0 B\n\
         b               2         1        0   0 B\n"
    );
    assert_eq!(fixture.stdout_of(&["topics", "ls", "-o", "name", "^b"]), "b\n");
    assert!(fixture.stdout_of(&["topic", "list", "-o", "csv"]).starts_with("topic,partitions,replicas,"));
    let yaml = fixture.stdout_of(&["topic", "list", "-o", "yaml"]);
    assert!(yaml.contains("  - \"bytes\": 0\n") && yaml.contains("\n    \"id\":"), "{yaml}");
}

#[test]
fn destructive_commands_require_confirmation() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "kept"]);
    let refused = fixture.fails(&["topic", "delete", "kept"], 2);
    assert!(refused.stderr.contains("--yes"), "{refused}");
    assert_eq!(fixture.stdout_of(&["topic", "delete", "kept", "--dry-run"]), "would delete kept\n");
    assert_eq!(fixture.stdout_of(&["topic", "list", "-o", "name"]), "kept\n");
}

#[test]
fn settings_of_a_cluster_are_read_set_and_compared() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "a", "b"]);
    assert_eq!(
        fixture.stdout_of(&["config", "set", "topic:a", "retention.ms=5000"]),
        "retention.ms is 5000\n"
    );
    let read = fixture.stdout_of(&["config", "get", "topic:a"]);
    // A new cluster stores its min.insync.replicas as a default for all brokers.
    let inherited = "KEY                  VALUE  SOURCE\nmin.insync.replicas  1      all-brokers\n";
    assert_eq!(read, format!("{inherited}retention.ms         5000   topic\n"));
    assert!(
        fixture
            .stdout_of(&["config", "diff", "topic:a", "topic:b"])
            .contains("retention.ms  5000   604800000")
    );
    fixture.stdout_of(&["config", "unset", "topic:a", "retention.ms"]);
    assert_eq!(fixture.stdout_of(&["config", "get", "topic:a"]), inherited);
    let refused = fixture.fails(&["config", "get", "topic:a", "retention.mss"], 1);
    assert!(refused.stderr.contains("did you mean retention.ms?"), "{refused}");
    fixture.fails(&["config", "set", "topic:a", "retention.ms=soon"], 1);
}
