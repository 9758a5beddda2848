//! Compacted topics as clients see them, and the compatibility of their files with Apache Kafka.

use std::collections::BTreeMap;
use std::path::Path;

use tests::oracle::Oracle;
use tests::subject::{Subject, create_topic};
use tests::tool::Tool;
use tests::wait::until;

const TOPIC: &str = "keyed";
const FAST_CLEANER: &[&str] = &["log.cleaner.backoff.ms=200"];
/// Settings for several segments, eager compaction and short-lived tombstones.
const CONFIGS: [&str; 5] = [
    "cleanup.policy=compact",
    "segment.bytes=1048576",
    "min.cleanable.dirty.ratio=0.01",
    "delete.retention.ms=100",
    "file.delete.delay.ms=100",
];
const KEYS: u32 = 300;

type Values = BTreeMap<String, String>;

/// Returns lines of `key TAB value`, where an empty value is a tombstone, and applies them to `values`.
fn updates(count: u32, salt: u32, values: &mut Values) -> String {
    let mut lines = String::new();
    for number in 0..count {
        let mixed = (number ^ salt).wrapping_mul(2_654_435_761) >> 7;
        let key = format!("key-{}", mixed % KEYS);
        let value =
            if mixed.is_multiple_of(11) { String::new() } else { format!("{salt}-{number}-{:0>90}", "") };
        lines += &format!("{key}\t{value}\n");
        if value.is_empty() {
            values.remove(&key)
        } else {
            values.insert(key, value)
        };
    }
    lines
}

fn kcat(bootstrap: &str, args: &[&str]) -> Tool {
    Tool::new("kcat").args(["-b", bootstrap]).args(args)
}

fn write(bootstrap: &str, lines: &str, codec: &str) {
    let produce = ["-P", "-q", "-t", TOPIC, "-p", "0", "-K", "\t", "-Z", "-z", codec];
    let settings = ["-X", "batch.num.messages=100", "-X", "enable.idempotence=true"];
    kcat(bootstrap, &produce).args(settings).stdin(lines).succeeds();
}

/// Writes the lines in transactions, interleaved with aborted ones.
fn write_in_transactions(bootstrap: &str, lines: &str) {
    Tool::python("admin.py").args([bootstrap, "transact", TOPIC]).stdin(lines).succeeds();
}

/// Returns how many records a new consumer reads and the resulting values. Checks that offsets increase.
fn read(bootstrap: &str) -> (usize, Values) {
    let read = ["-C", "-q", "-e", "-t", TOPIC, "-p", "0", "-o", "beginning", "-X", "check.crcs=true"];
    let text = kcat(bootstrap, &read).args(["-f", "%o\t%k\t%S\t%s\n"]).stdout();
    let mut values = Values::new();
    let (mut count, mut last) = (0, -1);
    for line in text.lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        let offset: i64 = fields[0].parse().unwrap();
        assert!(offset > last, "{offset} after {last}");
        (last, count) = (offset, count + 1);
        let (key, value) = (fields[1].to_owned(), fields[3].to_owned());
        if fields[2] == "-1" {
            values.remove(&key)
        } else {
            values.insert(key, value)
        };
    }
    (count, values)
}

fn create(bootstrap: &str) {
    create_topic(bootstrap, TOPIC, 1, &CONFIGS);
}

/// Waits until compaction has left few records, then compares their values with `expected`.
fn is_compacted_to(bootstrap: &str, expected: &Values) {
    // The active segment cannot be compacted, and holds about 1 MB of 100-byte records.
    until("the topic is compacted", || read(bootstrap).0 < 12_000);
    assert!(read(bootstrap).1 == *expected, "other values than were written");
}

/// Replaces the partition files in `to` with those in `from`, keeping the topic ID of `to`.
fn adopt(from: &Path, to: &Path) {
    let identity = std::fs::read(to.join("partition.metadata")).unwrap();
    std::fs::remove_dir_all(to).unwrap();
    std::fs::create_dir(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        std::fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
    }
    std::fs::write(to.join("partition.metadata"), identity).unwrap();
}

/// Both brokers receive the same updates and then swap their files.
#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn compaction_matches_kafka_and_each_can_use_the_others_files() {
    let (mut ottla, kafka) = (Subject::start_with(FAST_CLEANER), Oracle::start(FAST_CLEANER));
    let kafka_at = kafka.address().to_string();
    let mut values = Values::new();
    let lines = updates(50_000, 1, &mut values);
    for bootstrap in [&ottla.bootstrap(), &kafka_at] {
        create(bootstrap);
        write(bootstrap, &lines, "lz4");
        let more = updates(20_000, 2, &mut values.clone());
        write_in_transactions(bootstrap, &more);
    }
    updates(20_000, 2, &mut values);
    is_compacted_to(&kafka_at, &values);
    is_compacted_to(&ottla.bootstrap(), &values);

    ottla.stop();
    kafka.stop();
    let Some(dir) = ottla.log_dir() else { return };
    let (of_ottla, of_kafka) = (dir.join(format!("{TOPIC}-0")), kafka.log_dir().join(format!("{TOPIC}-0")));
    assert_dump_log_passes(&of_ottla);
    assert_eq!(producers(&of_ottla), producers(&of_kafka), "what the snapshots say of the producers");
    let kept = tempfile::tempdir().unwrap();
    std::fs::write(kept.path().join("partition.metadata"), "").unwrap();
    adopt(&of_kafka, kept.path());
    adopt(&of_ottla, &of_kafka);
    adopt(kept.path(), &of_ottla);
    // These say how far each broker had compacted its own files. The other one may have got further, or less far.
    let checkpoint = "cleaner-offset-checkpoint";
    for state in [dir.join(".log-state"), dir.join(checkpoint), kafka.log_dir().join(checkpoint)] {
        std::fs::remove_file(state).unwrap();
    }
    let ottla = ottla.restart();
    kafka.restart();
    let lines = updates(40_000, 3, &mut values.clone());
    let before = values.clone();
    updates(40_000, 3, &mut values);
    for bootstrap in [&ottla.bootstrap(), &kafka_at] {
        assert!(read(bootstrap).1 == before, "other values than the other one kept");
        // If compressed, they would all fit in the active segment.
        write(bootstrap, &lines, "none");
        is_compacted_to(bootstrap, &values);
    }
}

fn files(dir: &Path, extension: &str) -> Vec<String> {
    let entries = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let of_kind = entries.filter(|path| path.extension().is_some_and(|found| found == extension));
    let mut files: Vec<_> = of_kind.map(|path| path.to_str().unwrap().to_owned()).collect();
    files.sort();
    files
}

fn dump(arguments: &[&str], files: &[String]) -> String {
    Tool::kafka("kafka-dump-log").args(arguments).arg("--files").arg(files.join(",")).stdout()
}

/// Checks that `kafka-dump-log.sh` finds no problem in the files.
fn assert_dump_log_passes(dir: &Path) {
    let segments = dump(&["--deep-iteration"], &files(dir, "log"));
    let batches = segments.lines().filter(|line| line.starts_with("baseOffset: "));
    assert!(
        batches.clone().count() > 0 && batches.clone().all(|line| line.contains("isvalid: true")),
        "{segments}"
    );
    for kind in ["index", "timeindex"] {
        let files = files(dir, kind);
        let output = dump(&["--index-sanity-check"], &files);
        let good = output.matches(" passed sanity check.").count() + output.matches(" is empty.").count();
        assert_eq!(good, files.len(), "{output}");
        let output = dump(&[], &files);
        assert!(!output.contains("Found ") && !output.contains("mismatch"), "{output}");
    }
    // The active segment still has aborted records.
    let aborted = dump(&[], &files(dir, "txnindex"));
    assert!(aborted.contains("producerId: "), "{aborted}");
}

/// Returns each producer's epoch and last sequence from the latest snapshot.
fn producers(dir: &Path) -> Vec<String> {
    let snapshots = files(dir, "snapshot");
    let text = dump(&[], &snapshots[snapshots.len() - 1..]);
    let wanted = ["producerEpoch: ", "lastSequence: ", "currentTxnFirstOffset: "];
    let of_line = |line: &str| -> String {
        line.split(' ').collect::<Vec<_>>().windows(2).fold(String::new(), |text, pair| {
            if wanted.contains(&&*format!("{} ", pair[0])) {
                format!("{text}{} {} ", pair[0], pair[1])
            } else {
                text
            }
        })
    };
    let mut producers: Vec<_> =
        text.lines().filter(|line| line.contains("producerId: ")).map(of_line).collect();
    producers.sort();
    producers
}

#[test]
#[ignore = "tier 2: needs kcat, python"]
fn compacted_topic_rejects_a_null_key_and_stays_writable() {
    let subject = Subject::start();
    let topic = subject.create_topic("_schemas", 1, &["cleanup.policy=compact"]);
    let produce = ["-P", "-t", &topic, "-p", "0", "-X", "acks=all"];
    let refused = kcat(&subject.bootstrap(), &produce).stdin("no key\n").fails();
    assert!(refused.stderr.contains("Broker failed to validate record"), "{refused}");
    kcat(&subject.bootstrap(), &produce).args(["-K", "\t"]).stdin("{\"subject\":\"a\"}\t{}\n").succeeds();
    let read = ["-C", "-q", "-e", "-t", &topic, "-o", "beginning", "-f", "%o %k %s\n"];
    assert_eq!(kcat(&subject.bootstrap(), &read).stdout(), "0 {\"subject\":\"a\"} {}\n");
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn committed_offsets_survive_compaction() {
    let settings = [FAST_CLEANER, &["offsets.topic.num.partitions=1"]].concat();
    let subject = Subject::start_with(&settings);
    let topic = subject.create_topic("read", 1, &[]);
    let admin = |args: &[&str]| Tool::python("admin.py").arg(subject.bootstrap()).args(args);
    admin(&["commit", "first", &topic, "1"]).succeeds();
    let offsets = ["--alter", "--entity-type", "topics", "--entity-name", "__consumer_offsets"];
    let alter = Tool::kafka("kafka-configs").args(["--bootstrap-server", &subject.bootstrap()]).args(offsets);
    alter.args(["--add-config", "internal.segment.bytes=20000"]).succeeds();
    admin(&["commit", "second", &topic, "1000"]).succeeds();
    if let Some(dir) = subject.log_dir() {
        let checkpoint = dir.join("cleaner-offset-checkpoint");
        let is_noted = || {
            let text = std::fs::read_to_string(&checkpoint).unwrap_or_default();
            text.lines().any(|line| line.starts_with("__consumer_offsets 0 ") && !line.ends_with(" 0"))
        };
        until("the offsets are compacted", is_noted);
    }
    let mut subject = subject;
    subject.kill();
    let subject = subject.restart();
    for (group, offset) in [("first", 1), ("second", 1000)] {
        let committed = Tool::python("admin.py").args([&subject.bootstrap(), "committed", group, &topic]);
        assert_eq!(committed.stdout(), format!("0 {offset}\n"));
    }
}
