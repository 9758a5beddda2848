//! Each invalid batch gets the same error as from Apache Kafka. `RECORD=1` records Kafka's responses again.

use std::fmt::Write as _;

use model::ErrorCode;
use testkit::requests::{self, with_configs};
use testkit::{Client, Outcome, RawClient};
use tests::broken_batches::broken_batches;
use tests::oracle::Oracle;
use tests::recorded::Recording;
use tests::subject::Subject;

use super::target::TOPIC;

/// Topics that need different validation, each defined by one setting.
const KINDS: [(&str, &str, &str); 3] = [
    ("delete", "cleanup.policy", "delete"),
    ("compact", "cleanup.policy", "compact"),
    ("append time", "message.timestamp.type", "LogAppendTime"),
];

#[test]
fn broken_batches_get_the_errors_of_apache_kafka() {
    let recording =
        Recording { path: "subjects/protocol/hostile/broken_batches.txt", test: "broken_batches_get" };
    let theirs = recording.load_or_record(|| {
        let oracle = Oracle::start(&[]);
        ask(oracle.address())
    });
    let subject = Subject::start();
    let ours = ask(subject.bootstrap().parse().expect("an address"));
    let case = |line: &str| line.split_once(": ").map(|(_, case)| case.to_owned());
    let is_recorded = ours.lines().map(case).eq(theirs.lines().map(case));
    assert!(is_recorded, "the batches are not the recorded ones\n{}", recording.remedy());
    let differ: Vec<_> = ours
        .lines()
        .zip(theirs.lines())
        .filter(|(ours, theirs)| ours != theirs && !is_intentional(ours, theirs))
        .map(|(ours, theirs)| format!("Kafka {theirs}\nOttla {ours}"))
        .collect();
    assert!(differ.is_empty(), "\n{}", differ.join("\n"));
}

/// Returns whether we intentionally return INVALID_RECORD for a batch that Kafka fails on or would rewrite.
fn is_intentional(ours: &str, theirs: &str) -> bool {
    let is_odd =
        ["offset delta", "bytes behind it", "transactional"].iter().any(|what| theirs.contains(what));
    ours.starts_with("INVALID_RECORD") && (theirs.starts_with("UNKNOWN_SERVER_ERROR") || is_odd)
}

/// Returns the broker's response for each kind of topic and each batch, one per line.
fn ask(address: std::net::SocketAddr) -> String {
    let mut out = String::new();
    for (kind, name, value) in KINDS {
        let topic = format!("{TOPIC}-{}", kind.replace(' ', "-"));
        Client::new(&address.to_string())
            .create_topic(with_configs(requests::topic(&topic, 1, 1), &[(name, value)]));
        for (what, batch) in broken_batches() {
            let answer = match RawClient::open(address).ask(&requests::produce(&topic, 0, batch), 9) {
                Outcome::Answer(response) => {
                    let code = response.responses[0].partition_responses[0].error_code;
                    format!("{:?}", ErrorCode::from_code(code))
                }
                outcome => format!("{outcome:?}"),
            };
            writeln!(out, "{answer}: {what}, topic with {kind}").expect("writing to a string");
        }
    }
    out
}
