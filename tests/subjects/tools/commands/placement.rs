//! `ottla produce` writes a key where the topic's producers do.

use std::collections::BTreeMap;

use client::partitioning::Partitioner;
use serde_json::json;
use tests::tool::Tool;

use super::Fixture;

const KEYS: usize = 24;

fn lines() -> String {
    (0..KEYS).map(|number| format!("c{number}:value\n")).collect()
}

/// Returns the partition of each record, by key.
fn partitions(fixture: &Fixture, topic: &str) -> BTreeMap<String, Vec<String>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for line in fixture.stdout_of(&["consume", topic, "-f", "%k %p\\n"]).lines() {
        let (key, partition) = line.split_once(' ').unwrap();
        found.entry(key.to_owned()).or_default().push(partition.to_owned());
    }
    found.values_mut().for_each(|partitions| partitions.sort());
    found
}

/// Writes a value and a tombstone for each key, and checks that both join the key's first record.
fn assert_follows_the_keys(fixture: &Fixture, topic: &str) {
    fixture.tool(&["produce", topic, "-K", ":"]).stdin(lines()).succeeds();
    let tombstones =
        (0..KEYS).map(|number| format!("{}\n", json!({ "key": format!("c{number}"), "value": null })));
    fixture.tool(&["produce", topic, "--json"]).stdin(tombstones.collect::<String>()).succeeds();
    let found = partitions(fixture, topic);
    assert_eq!(found.len(), KEYS);
    assert!(
        found.values().all(|it| it.len() == 3 && it.iter().all(|one| *one == it[0])),
        "{topic}: {found:?}"
    );
}

#[test]
fn records_follow_the_partitioner_of_the_existing_keys() {
    let fixture = Fixture::new(&[]);
    for partitioner in Partitioner::ALL {
        let topic = partitioner.name();
        fixture.stdout_of(&["topic", "create", topic, "-n", "6"]);
        fixture
            .tool(&["produce", topic, "-K", ":", "-z", "zstd", "--partitioner", topic])
            .stdin(lines())
            .succeeds();
        assert_eq!(partitions(&fixture, topic)["c7"], [partitioner.partition(b"c7", 6).to_string()]);
        assert_follows_the_keys(&fixture, topic);
    }
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn records_follow_the_keys_that_librdkafka_wrote() {
    let fixture = Fixture::new(&[]);
    for topic in ["consistent_random", "murmur2_random", "fnv1a_random"] {
        fixture.stdout_of(&["topic", "create", topic, "-n", "6"]);
        let kcat = Tool::new("kcat").args(["-P", "-b", &fixture.address(), "-t", topic, "-K", ":"]);
        kcat.args(["-X", &format!("partitioner={topic}")]).stdin(lines()).succeeds();
        assert_follows_the_keys(&fixture, topic);
    }
}

#[test]
fn keys_that_no_partitioner_explains_are_refused() {
    let fixture = Fixture::new(&[]);
    fixture.fill("mixed", "6", &lines());
    fixture.tool(&["produce", "mixed", "-K", ":", "--partitioner", "crc32"]).stdin(lines()).succeeds();
    let before = partitions(&fixture, "mixed");
    for more in [&["--value", "v"][..], &["-Z"], &["-Z", "--dry-run"]] {
        let refused = fixture.fails(&[&["produce", "mixed", "-k", "c1"], more].concat(), 1);
        assert!(refused.stderr.contains("no known partitioner explains"), "{refused}");
    }
    assert_eq!(partitions(&fixture, "mixed"), before);
    fixture.stdout_of(&["produce", "mixed", "--value", "without a key"]);
    fixture.stdout_of(&["produce", "mixed", "-k", "c1", "-Z", "--partition", "2"]);
}

#[test]
fn a_tombstone_that_would_miss_the_old_partition_of_its_key_is_refused() {
    let fixture = Fixture::new(&[]);
    fixture.fill("grown", "3", &lines());
    fixture.stdout_of(&["topic", "add-partitions", "grown", "--to", "6", "--yes"]);
    let refused = fixture.fails(&["produce", "grown", "-k", "c1", "--value", "v"], 1);
    assert!(refused.stderr.contains("by murmur2 with a partition count of 3"), "{refused}");
    fixture.tool(&["produce", "grown", "-K", ":", "--partitioner", "murmur2"]).stdin(lines()).succeeds();
    fixture.stdout_of(&["produce", "grown", "-k", "new", "--value", "v"]);
    let found = partitions(&fixture, "grown");
    let key =
        |has_moved| found.iter().find(|(_, it)| it.len() == 2 && (it[0] != it[1]) == has_moved).unwrap();
    let (moved, both) = key(true);
    let refused = fixture.fails(&["produce", "grown", "-k", moved, "-Z"], 1);
    assert!(refused.stderr.contains(&format!("partitions {}", both.join(", "))), "{refused}");
    fixture.stdout_of(&["produce", "grown", "-k", key(false).0, "-Z"]);
}

#[test]
fn a_user_who_may_not_read_must_name_the_partitioner_of_a_topic_with_records() {
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin\" user_writer=\"writer\";",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let run = |user: &str, line: &str| {
        let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN";
        let line = format!("{line} {login} -X sasl.username={user} -X sasl.password={user}");
        fixture.tool(&line.split(' ').collect::<Vec<_>>())
    };
    run("admin", "topic create wide -n 6").succeeds();
    run("admin", "topic create single -n 1").succeeds();
    run("admin", "acl create --principal User:writer --operation Write --resource topic:*").succeeds();
    for topic in ["wide", "single", "single", "wide --partitioner murmur2"] {
        run("writer", &format!("produce {topic} -k a --value v")).succeeds();
    }
    let refused = run("writer", "produce wide -k a --value v").fails();
    assert!(refused.stderr.contains("failed to read the keys of wide"), "{refused}");
    let refused = run("writer", "produce single --value v --timestamp @1234").fails();
    assert!(refused.stderr.contains("you may not read the settings"), "{refused}");
}
