//! Replays the requests of Redpanda Console: a program visits its pages and changes something on most. The
//! output must match that for Apache Kafka, which is recorded in `consoles/`.
//!
//! `RECORD=1 SUBJECT=kafka` refreshes the recording.

use tests::cluster::Cluster;
use tests::tool::Tool;

const CONFIG: [&str; 8] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "default.replication.factor=3",
    "min.insync.replicas=1",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2",
    "group.initial.rebalance.delay.ms=0",
];

/// What Apache Kafka shows, what stands there instead, and why.
const DIFFERENCES: [(&str, &str); 1] = [
    // Acknowledged records are fsynced.
    (
        "flush.messages=9223372036854775807 DEFAULT_CONFIG LONG; log.flush.interval.messages=9223372036854775807",
        "flush.messages=1 DEFAULT_CONFIG LONG; log.flush.interval.messages=1",
    ),
];

#[test]
#[ignore = "tier 2: needs go"]
fn redpanda_console_shows_the_same_as_for_apache_kafka() {
    let is_kafka = std::env::var("SUBJECT").as_deref() == Ok("kafka");
    let cluster = Cluster::start_subject(3, &CONFIG, &[], |_, _| {});
    let shown = Tool::go_member("redpanda_console").arg(cluster.bootstrap()).stdout();
    let path = tests::dir().join("subjects/clients/consoles/redpanda-console.txt");
    if tests::recorded::is_recording() {
        assert!(is_kafka, "Apache Kafka says what is right");
        std::fs::write(&path, &shown).expect("a file");
    }
    let mut expected = std::fs::read_to_string(&path).expect("what Apache Kafka shows");
    if !is_kafka {
        for (kafka, here) in DIFFERENCES {
            assert!(expected.contains(kafka), "{kafka}");
            expected = expected.replace(kafka, here);
        }
    }
    let without = |text: &str, other: &str| {
        let lines = text.lines().filter(|line| !other.lines().any(|it| it == *line));
        lines.collect::<Vec<_>>().join("\n")
    };
    let (missing, new) = (without(&expected, &shown), without(&shown, &expected));
    assert!(shown == expected, "-- expected\n{missing}\n-- here\n{new}\n-- all\n{shown}");
}
