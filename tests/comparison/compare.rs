//! Sends requests to Ottla, and compares the responses with those that Apache Kafka gave to the same requests.
//!
//! A case sends a request in every version that can encode it; see [`pair::Pair::ask_all`]. [`differences`]
//! normalizes values that must differ, such as IDs and times, and lists the intentional differences.
//!
//! Kafka's responses are in `compare/recorded`. After you add or change a case, record them again with
//! `RECORD=1 cargo test --test all compare::`, which needs Java. `OTTLA_COMPARE_WITH=kafka` replays the cases against
//! Apache Kafka instead of Ottla, which shows what the comparison must ignore.

mod alter_configs;
mod api_versions;
mod broker;
mod client_quotas;
mod consumer_groups;
mod create_partitions;
mod create_topics;
mod delete_records;
mod delete_topics;
mod denied;
mod describe;
mod describe_configs;
mod differences;
mod entity_configs;
mod fetch;
mod group_members;
mod groups;
mod init_producer_id;
mod ledger;
mod legacy;
mod list_offsets;
mod metadata;
mod metrics;
mod offsets;
mod page;
mod pair;
mod produce;
mod quorum;
mod replicas;
mod security;
mod side;
mod streams_groups;
mod transactional_writes;
mod transactions;
mod transcript;
mod tree;
mod update_features;
mod waiting;

use broker::Broker;
use ledger::{Ledger, Mode};
use pair::Pair;
use tests::recorded::is_recording;

type Cases = (&'static str, fn(&mut Pair));

/// One entry per case file, in execution order. The first ones see a cluster without topics.
const CASES: [Cases; 26] = [
    ("api_versions", api_versions::cases),
    ("metadata", metadata::cases),
    ("create_topics", create_topics::cases),
    ("create_partitions", create_partitions::cases),
    ("produce", produce::cases),
    ("fetch", fetch::cases),
    ("list_offsets", list_offsets::cases),
    ("delete_records", delete_records::cases),
    ("init_producer_id", init_producer_id::cases),
    ("describe", describe::cases),
    ("describe_configs", describe_configs::cases),
    ("alter_configs", alter_configs::cases),
    ("entity_configs", entity_configs::cases),
    ("client_quotas", client_quotas::cases),
    ("replicas", replicas::cases),
    ("quorum", quorum::cases),
    ("update_features", update_features::cases),
    ("security", security::cases),
    ("delete_topics", delete_topics::cases),
    ("group_members", group_members::cases),
    ("offsets", offsets::cases),
    ("streams_groups", streams_groups::cases),
    ("groups", groups::cases),
    ("consumer_groups", consumer_groups::cases),
    ("transactions", transactions::cases),
    ("transactional_writes", transactional_writes::cases),
];

#[test]
fn responses_match_apache_kafka() {
    compare(Broker::kafka, &[], &CASES);
}

#[test]
fn acl_denials_match_apache_kafka() {
    compare(Broker::kafka, &denied::CONFIG, &[("denied", denied::cases)]);
}

#[test]
fn legacy_versions_match_apache_kafka_3() {
    compare(Broker::kafka_3, &denied::CONFIG, &[("legacy", legacy::cases)]);
}

/// Runs the case files in order on one broker, with `config` added to its settings.
fn compare(kafka: fn(&[&str]) -> Broker, config: &[&str], files: &[Cases]) {
    let config = [&broker::CONFIG[..], config].concat();
    if is_recording() {
        run(kafka(&config), Ledger::new(Mode::Record, &config), files);
    }
    let is_self_test = std::env::var("OTTLA_COMPARE_WITH").is_ok_and(|with| with == "kafka");
    let broker = if is_self_test { kafka(&config) } else { Broker::ottla(&config) };
    run(broker, Ledger::new(Mode::Replay, &config), files).finish();
}

fn run(broker: Broker, ledger: Ledger, files: &[Cases]) -> Ledger {
    let mut pair = Pair::new(broker, ledger);
    for (name, cases) in files {
        pair.ledger.open(name);
        cases(&mut pair);
        pair.ledger.close();
    }
    pair.ledger
}
