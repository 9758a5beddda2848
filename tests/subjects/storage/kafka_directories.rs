//! Checks by `storage info`, startup and `storage export-to-kafka`. These tests run no Apache Kafka; `adoption/round_trip.sh` does.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use model::{BATCH_HEADER_LEN, Batches, Records};
use protocol::Message as _;
use protocol::records::metadata::config_record::ConfigRecord;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
use tests::broker_process::{BrokerProcess, binary};
use tests::tool::Tool;

use crate::subjects::storage::adoption::{HELD, unpack};

const METADATA_LOG: &str = "__cluster_metadata-0";
/// Only for `storage info`, which opens no connection.
const BROKER_ONLY: [&str; 3] = [
    "process.roles=broker",
    "controller.quorum.voters=9@127.0.0.1:9093",
    "controller.listener.names=CONTROLLER",
];

fn on_data_dir(verb: &[&str], dir: &Path, settings: &[&str]) -> Tool {
    let tool = Tool::new(binary()).args(verb).arg("--data-dir").arg(dir);
    tool.args(settings.iter().flat_map(|setting| ["--override", setting]))
}

fn written_by_kafka_3() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    unpack("3.9.1-stopped", dir.path());
    dir
}

/// The contents of an exported snapshot.
#[derive(Default)]
struct Exported {
    /// Types and versions of its records.
    versions: BTreeSet<(i16, u8)>,
    /// Its settings, as `resource:key`.
    settings: Vec<String>,
}

fn exported(dir: &Path) -> Exported {
    let mut files = fs::read_dir(dir.join(METADATA_LOG)).unwrap().map(|entry| entry.unwrap().path());
    let snapshot =
        fs::read(files.find(|path| path.extension() == Some("checkpoint".as_ref())).unwrap()).unwrap();
    let mut exported = Exported::default();
    let batches = Batches::new(&snapshot).map(Result::unwrap);
    for (header, batch) in batches.filter(|(header, _)| !header.attributes.is_control()) {
        for record in Records::new(&batch[BATCH_HEADER_LEN..], header.records_count) {
            let (&[_, kind, version], body) = record.unwrap().value.unwrap().split_first_chunk().unwrap();
            exported.versions.insert((kind.into(), version));
            if i16::from(kind) == ConfigRecord::API_KEY {
                let config = ConfigRecord::from_bytes(body.to_vec().into(), 0).unwrap();
                exported.settings.push(format!("{}:{}", config.resource_name, config.name));
            }
        }
    }
    exported
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_directory_of_kafka_3_9_is_taken_over_and_exported_in_its_own_record_versions() {
    let dir = written_by_kafka_3();
    let info = on_data_dir(&["storage", "info"], dir.path(), &[]).stdout();
    assert!(info.contains("metadata.version 3.9-IV0"), "{info}");
    assert!(
        info.contains("without effect: message.downconversion.enable (1 topic), message.format.version"),
        "{info}"
    );
    assert!(
        !info.contains("segment.bytes") && info.ends_with("The next start takes over this data.\n"),
        "{info}"
    );

    let settings = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
        "offsets.retention.minutes=2147483647",
    ];
    let mut broker = BrokerProcess::start_on(dir.path(), &settings);
    assert_eq!(Tool::python("cluster.py").args(["read", &broker.address().to_string()]).stdout(), HELD);
    // The topic has keys that Kafka 4.0 removed, and a segment size below its minimum.
    broker.ottla(&["config", "set", "topic:codec-gzip", "max.message.bytes=5000"]).succeeds();
    let too_small = broker.ottla(&["config", "set", "topic:codec-gzip", "segment.bytes=4096"]).fails();
    assert!(too_small.stderr.contains("at least 1048576"), "{too_small}");
    let described = broker.ottla(&["config", "get", "topic:codec-gzip"]).stdout();
    assert!(described.contains("65536") && described.contains("5000"), "{described}");
    broker.ottla(&["config", "set", "group:readers", "consumer.session.timeout.ms=50000"]).succeeds();
    broker.ottla(&["topic", "create", "new"]).succeeds();
    broker.stop();

    let printed = on_data_dir(&["storage", "export-to-kafka"], dir.path(), &[]).stdout();
    assert!(printed.contains("Use Kafka 3.9 or later") && printed.contains("omitted: readers."), "{printed}");
    let Exported { mut versions, settings } = exported(dir.path());
    versions.retain(|(_, version)| *version > 0);
    assert_eq!(versions, [(RegisterBrokerRecord::API_KEY, 3), (PartitionRecord::API_KEY, 1)].into());
    assert!(settings.iter().any(|setting| setting == "codec-gzip:message.format.version"), "{settings:?}");
    assert!(!settings.iter().any(|setting| setting.starts_with("readers:")), "{settings:?}");
}

#[test]
fn an_export_refuses_tiered_topics_unless_their_remote_records_are_abandoned() {
    let (dir, store) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = format!("ottla.remote.storage=file://{}", store.path().display());
    let settings = ["remote.log.storage.system.enable=true", &store];
    let mut broker = BrokerProcess::start_on(dir.path(), &settings);
    broker.ottla(&["topic", "create", "archive", "--set", "remote.storage.enable=TRUE"]).succeeds();
    broker.stop();

    let export = || on_data_dir(&["storage", "export-to-kafka"], dir.path(), &settings);
    let refused = export().fails();
    assert!(refused.stderr.contains("tiered topics: archive."), "{refused}");
    assert!(!fs::read(dir.path().join(METADATA_LOG).join("quorum-state")).unwrap().starts_with(b"{"));
    let printed = export().arg("--abandon-remote-records").stdout();
    assert!(printed.contains("local records of: archive."), "{printed}");
    assert!(printed.contains("  remote.log.storage.system.enable=false"), "{printed}");
    assert!(!exported(dir.path()).settings.contains(&"archive:remote.storage.enable".to_owned()));
}

#[test]
fn storage_info_finds_the_obstacles_of_a_broker_only_node() {
    let dir = written_by_kafka_3();
    let info = |more: &[&str]| on_data_dir(&["storage", "info"], dir.path(), &[&BROKER_ONLY, more].concat());
    let printed = info(&[]).stdout();
    assert!(
        printed.contains("broker-only") && printed.ends_with("The next start takes over this data.\n"),
        "{printed}"
    );

    let other_node = info(&["node.id=2"]).fails();
    assert!(other_node.stderr.contains("it belongs to node 1, but node.id is 2"), "{other_node}");

    let tls = ["listeners=SSL://127.0.0.1:0", "ssl.keystore.type=PEM"];
    let keystore = format!("ssl.keystore.location={}", dir.path().join("meta.properties").display());
    let no_key = info(&[tls[0], tls[1], &keystore]).fails();
    assert!(no_key.stderr.contains("A TLS listener cannot start"), "{no_key}");

    fs::create_dir(dir.path().join("old-0")).unwrap();
    let magic_1 = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 40, 0, 0, 0, 0, 1, 0, 0];
    fs::write(dir.path().join("old-0/00000000000000000000.log"), magic_1).unwrap();
    let old = info(&[]).fails();
    assert!(old.stderr.contains("before Apache Kafka 0.11") && old.stderr.contains("old-0"), "{old}");
}

/// Asserts that `storage info` and a start both report `obstacle`, and that the start leaves the names in `dir` as they were.
fn assert_both_refuse(dir: &Path, settings: &[&str], obstacle: &str) {
    let names = || {
        let names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name());
        names.collect::<BTreeSet<_>>()
    };
    let before = names();
    let quiet = [
        "listeners=PLAINTEXT://127.0.0.1:0",
        "ottla.metrics.listener=",
        "ottla.console.listener=none",
        "ottla.registry.listener=none",
    ];
    for verb in [&["storage", "info"][..], &["serve"]] {
        let overrides = quiet.iter().chain(settings).flat_map(|setting| ["--override", setting]);
        let refused = Tool::new(binary()).args(verb).args(overrides).fails();
        assert!(refused.stderr.contains(obstacle), "{verb:?}: {refused}");
    }
    assert_eq!(names(), before);
}

#[test]
fn storage_info_and_a_start_refuse_the_same_directories() {
    let (dir, other) = (written_by_kafka_3(), tempfile::tempdir().unwrap());
    let [first, second] = [&dir, &other].map(|dir| dir.path().display().to_string());
    let (one, both) = (format!("log.dirs={first}"), format!("log.dirs={first},{second}"));
    assert_both_refuse(dir.path(), &[&one, &format!("metadata.log.dir={second}")], "set metadata.log.dir");

    fs::create_dir(other.path().join("codec-none-0")).unwrap();
    assert_both_refuse(dir.path(), &[&both], "two directories for one partition");

    fs::copy(dir.path().join("meta.properties"), other.path().join("meta.properties")).unwrap();
    assert_both_refuse(dir.path(), &[&both], "the same directory.id");

    fs::remove_dir_all(dir.path().join(METADATA_LOG)).unwrap();
    let identity = "version=0\nbroker.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n";
    fs::write(dir.path().join("meta.properties"), identity).unwrap();
    assert_both_refuse(dir.path(), &[&one], "ran with ZooKeeper");
}
