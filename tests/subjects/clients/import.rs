//! `ottla import` from Apache Kafka: every kind of log reads the same in both clusters, and Java consumers
//! resume at their offsets.

use tests::broker_process::BrokerProcess;
use tests::oracle::Oracle;
use tests::tool::{Tool, end};
use tests::wait;

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
pub(super) const TOPICS: [&str; 5] = ["codecs", "compacted", "trimmed", "txn", "half"];

/// Returns every record with its offset.
fn records(brokers: &str, topic: &str, more: &[&str]) -> Vec<String> {
    let printed = Tool::ottla(brokers, &[&["consume", topic, "-o", "json"], more].concat()).stdout();
    let mut lines: Vec<String> = printed.lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

/// Returns the state, start offset and lag of the share group `jobs`. The other columns exist only for Ottla.
pub(super) fn share_position(brokers: &str) -> Vec<String> {
    let described = Tool::ottla(brokers, &["share", "describe", "jobs"]).run().stdout;
    let columns = described.lines().take(3).flat_map(|line| line.split_whitespace().take(3));
    columns.map(str::to_owned).collect()
}

#[test]
#[ignore = "tier 2: needs java"]
fn a_kafka_cluster_is_copied_with_its_offsets() {
    let kafka = Oracle::start(&["log.cleaner.backoff.ms=200"]);
    let source = kafka.address().to_string();
    fill(&source);
    let broker = BrokerProcess::start(&[]);
    let target = broker.address().to_string();

    // An import that is interrupted at any point can be resumed.
    let import = ["import", "--from", &source];
    let first = Tool::ottla(&target, &import).spawn();
    wait::until("some records are here", || {
        Tool::ottla(&target, &["consume", "codecs", "-n", "1"]).run().code == Some(0)
    });
    end(first);
    Tool::ottla(&target, &import).succeeds();
    for topic in TOPICS {
        for more in [["--uncommitted"], ["--committed"]].each_ref() {
            assert_eq!(records(&target, topic, more), records(&source, topic, more), "{topic} {more:?}");
        }
    }
    let offsets = Tool::ottla(&target, &["consume", "compacted", "-f", "%o "]).stdout();
    assert!(offsets.starts_with("0 5 6 "), "compaction has left gaps: {offsets}");

    assert!(share_position(&target).contains(&"half-0".to_owned()));
    assert_eq!(share_position(&target), share_position(&source));
    let settings = |brokers| Tool::ottla(brokers, &["config", "get", "group:jobs"]).stdout();
    assert_eq!(settings(&target), settings(&source));

    // Follow mode copies new records and group offsets.
    let follower = Tool::ottla(&target, &[&import[..], &["--follow"]].concat()).spawn();
    Tool::ottla(&source, &["produce", "half", "--value", "11"]).succeeds();
    wait::until("the last record is here", || {
        Tool::ottla(&target, &["consume", "half"]).stdout().ends_with("11\n")
    });
    end(follower);
    assert_eq!(consume(&target, 7), "5\n6\n7\n8\n9\n10\n11\n");
    Tool::kafka("kafka-console-producer")
        .args(["--bootstrap-server", &target, "--topic", "half"])
        .stdin("12\n")
        .succeeds();
    assert_eq!(Tool::ottla(&target, &["consume", "half", "--from", "-1", "-f", "%o %v"]).stdout(), "11 12");
}

#[test]
#[ignore = "tier 2: needs java"]
fn cluster_wide_configs_are_copied_and_others_reported() {
    let kafka = Oracle::start(&[]);
    let source = kafka.address().to_string();
    let set = |what: &[&str], settings: &str| {
        let configs = Tool::kafka("kafka-configs").args(["--bootstrap-server", &source, "--alter"]);
        configs.args(what).args(["--add-config", settings]).succeeds();
    };
    // A thread count may at most double in one change. Kafka reaches 20 in steps, but the target rejects the
    // jump.
    let all = ["--entity-type", "brokers", "--entity-default"];
    set(&all, "num.io.threads=16");
    set(&all, "num.io.threads=20,log.retention.ms=86400000,message.max.bytes=3000000,plugin.password=1");
    set(&all, "listener.name.plaintext.max.connections=900");
    set(&["--entity-type", "brokers", "--entity-name", "1"], "log.segment.delete.delay.ms=30000");
    set(&["--entity-type", "groups", "--entity-name", "to-come"], "consumer.session.timeout.ms=50000");
    set(&["--entity-type", "client-metrics", "--entity-name", "ours"], "interval.ms=60000");

    let broker = BrokerProcess::start(&[]);
    let target = broker.address().to_string();
    let import =
        |more: &[&str]| Tool::ottla(&target, &[&["import", "--from", &source], more].concat()).stdout();
    let get = |what: &str| Tool::ottla(&target, &["config", "get", what]).stdout();
    let before = get("brokers");
    let planned = import(&["--dry-run"]);
    assert!(planned.contains("all brokers would get "), "{planned}");
    assert_eq!(get("brokers"), before);

    assert!(!import(&["--only", "topics,groups"]).contains("brokers"));
    assert_eq!(get("brokers"), before);
    let printed = import(&[]);
    for line in [
        "log.retention.ms=86400000, message.max.bytes=3000000",
        "cluster-wide broker settings that are not copied: listener.name.plaintext.max.connections",
        "per-broker settings are not copied: broker 1 has log.segment.delete.delay.ms=30000",
    ] {
        assert!(printed.contains(line), "{line}: {printed}");
    }
    let set = get("brokers");
    assert!(set.contains("86400000") && set.contains("3000000"), "{set}");
    assert!(!set.contains("num.io.threads") && !set.contains("plugin"), "{set}");
    assert!(get("group:to-come").contains("50000"));
    assert!(get("client-metrics:ours").contains("60000"));
    assert!(!import(&[]).contains("all brokers have"), "there is nothing new");
}

/// Consumes with a Java consumer in the group `g`.
pub(super) fn consume(brokers: &str, count: usize) -> String {
    let args = [
        "--bootstrap-server",
        brokers,
        "--topic",
        "half",
        "--group",
        "g",
        "--from-beginning",
        "--max-messages",
    ];
    Tool::kafka("kafka-console-consumer").args(args).arg(count.to_string()).stdout()
}

pub(super) fn fill(source: &str) {
    let says = |args: &[&str]| Tool::ottla(source, args).stdout();
    says(&["topic", "create", "codecs", "-n", "2"]);
    for codec in CODECS {
        let lines: String =
            (0..10).map(|i| format!("codec:{codec},number:{i}\tk{i}\t{codec}-{i}\n")).collect();
        let parsed = ["--reader-property", "parse.headers=true", "--reader-property", "parse.key=true"];
        let producer =
            Tool::kafka("kafka-console-producer").args(["--bootstrap-server", source, "--topic", "codecs"]);
        producer.args(["--compression-codec", codec]).args(parsed).stdin(lines).succeeds();
    }
    says(&["topic", "create", "trimmed", "half", "txn", "-n", "1"]);
    let lines =
        |numbers: std::ops::RangeInclusive<i32>| numbers.map(|i| format!("{i}\n")).collect::<String>();
    Tool::ottla(source, &["produce", "trimmed"]).stdin(lines(1..=20)).succeeds();
    says(&["topic", "trim", "trimmed", "--before", "7", "--yes"]);
    Tool::ottla(source, &["produce", "half"]).stdin(lines(1..=10)).succeeds();
    assert_eq!(consume(source, 4), "1\n2\n3\n4\n");
    share(source);
    says(&["config", "set", "topic:txn", "max.message.bytes=1000"]);
    let transaction = |lines: &str| Tool::ottla(source, &["produce", "txn", "--txn", "loader"]).stdin(lines);
    transaction("good\n").succeeds();
    drop(transaction(&format!("lost\n{}\n", "x".repeat(5_000))).fails());
    transaction("good too\n").succeeds();
    compact(source);
}

/// Creates a share group with its own setting and has it consume the first records of a topic.
fn share(source: &str) {
    Tool::ottla(source, &["config", "set", "group:jobs", "share.auto.offset.reset=earliest"]).succeeds();
    let consumer = Tool::kafka("kafka-console-share-consumer").args(["--bootstrap-server", source]);
    let taken = consumer.args(["--topic", "half", "--group", "jobs", "--max-messages", "3"]).stdout();
    assert_eq!(taken, "1\n2\n3\n");
    wait::until("they are acknowledged", || {
        let described = Tool::ottla(source, &["share", "describe", "jobs"]).stdout();
        described.lines().any(|line| line.split_whitespace().take(2).eq(["half-0", "3"]))
    });
}

/// Fills a topic and waits until compaction has removed all that it can. Otherwise the two clusters could go on to compact it differently.
fn compact(source: &str) {
    let settings = ["cleanup.policy=compact", "segment.ms=500", "min.cleanable.dirty.ratio=0.01"];
    let settings = settings.iter().flat_map(|setting| ["--set", setting]);
    Tool::ottla(source, &["topic", "create", "compacted", "-n", "1"]).args(settings).succeeds();
    let produce = |lines: &str| {
        Tool::ottla(source, &["produce", "compacted", "-K", ":"]).stdin(lines).succeeds();
    };
    // Compaction shortens the first batch and removes the second.
    for lines in ["kept:1\na:1\nb:1\n", "a:2\nb:2\n", "a:3\nb:3\n"] {
        produce(lines);
    }
    let mut round = 0;
    wait::until("the topic is compacted", || {
        // Only an append rolls a segment.
        round += 1;
        produce(&format!("unique-{round}:1\n"));
        Tool::ottla(source, &["consume", "compacted", "-f", "%o "]).stdout().starts_with("0 5 6 ")
    });
}
