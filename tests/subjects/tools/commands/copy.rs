//! `ottla topic copy`, and the checks that it shares with `ottla import`.

use std::io::Write as _;

use tests::cluster::Cluster;
use tests::tool::{Finished, Tool};
use tests::wait;

use super::Fixture;

const SECURED: [&str; 5] = [
    "listeners=SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms=PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
     org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"1\" user_app=\"1\";",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:admin",
];

impl Fixture {
    fn words(&self, line: &str) -> Tool {
        self.tool(&line.split(' ').collect::<Vec<_>>())
    }

    /// Returns the path of a client settings file for `user`.
    fn settings_of(&self, user: &str) -> String {
        let path = self.home.path().join(user);
        let login = format!("sasl.mechanism=PLAIN\nsasl.username={user}\nsasl.password=1");
        let text =
            format!("bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\n{login}\n", self.address());
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    }

    fn words_as(&self, user: &str, line: &str) -> Tool {
        self.words(line).args(["--config", &self.settings_of(user)])
    }
}

#[track_caller]
fn expect(tool: Tool, code: i32, text: &str) -> Finished {
    let finished = tool.run();
    let is_printed = finished.stdout.contains(text) || finished.stderr.contains(text);
    assert!(finished.code == Some(code) && is_printed, "expected {code} and {text:?}: {finished}");
    finished
}

/// Expects the dry run and the real run to fail alike.
#[track_caller]
fn expect_refusal(tool: impl Fn() -> Tool, text: &str) {
    expect(tool().arg("--dry-run"), 1, text);
    expect(tool(), 1, text);
}

/// Expects the dry run to describe a loss, and the real run to ask about it.
#[track_caller]
fn expect_question(tool: impl Fn() -> Tool, text: &str) {
    expect(tool().arg("--dry-run"), 0, text);
    expect(tool(), 2, text);
}

fn sorted(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines
}

#[test]
fn a_copy_asks_before_it_hands_records_to_retention_or_repeats_them() {
    let fixture = Fixture::new(&[]);
    let ottla = |line: &str| fixture.words(line);
    ottla("topic create ledger -n 1 --set retention.ms=-1").succeeds();
    ottla("topic create week -n 1").succeeds();
    ottla("topic create table -n 1 --set cleanup.policy=compact").succeeds();
    ottla("topic create small -n 1 --set retention.ms=-1 --set retention.bytes=1").succeeds();
    for age in ["30d ago", "2d ago"] {
        ottla("produce ledger -k k --value v --timestamp").arg(age).succeeds();
    }
    expect_question(|| ottla("topic copy ledger week"), "1 of the 2 records");
    expect_question(|| ottla("topic copy ledger week --from 1"), "None goes now; they expire in");
    expect_question(|| ottla("topic copy ledger table"), "only the last record of each key");
    expect_question(|| ottla("topic copy ledger small"), "retention.bytes");
    assert_eq!(ottla("consume week").stdout(), "");
    ottla("topic copy ledger table --from 1").succeeds();

    // The source's active segment outlives its own retention.
    ottla("topic copy ledger week --yes").succeeds();
    expect(ottla("topic copy week kept"), 0, "gets retention.ms=-1");
    assert!(ottla("config get topic:kept retention.ms").stdout().contains("-1"));
    expect_question(|| ottla("topic copy week kept"), "already has records");
    expect_question(|| ottla("topic copy week kept --resume 0:1-2"), "already has records");
    assert_eq!(ottla("consume kept").stdout(), "v\nv\n");

    ottla("produce ledger --value keyless").succeeds();
    expect_refusal(|| ottla("topic copy ledger table --yes"), "ledger-0@2 cannot be copied");
    expect_refusal(|| ottla("topic copy ledger bad/name"), "bad/name");
    assert_eq!(ottla("consume table").stdout(), "v\n");
}

#[test]
fn a_copy_behind_an_open_transaction_is_incomplete_and_can_be_resumed() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "1", "k:before\n");
    let mut producer = fixture.words("produce t --txn slow").spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "within").unwrap();
    let is_open = || fixture.words("consume t --uncommitted").stdout().contains("within");
    wait::until("the transaction is open", is_open);
    fixture.words("produce t --value after").succeeds();
    expect(fixture.words("topic copy t copy --dry-run"), 1, "an open transaction hides 2 offsets");
    let copy = expect(fixture.words("topic copy t copy"), 1, "--resume 0:1-3");
    assert!(copy.stdout.starts_with("incomplete: copied 1 records"), "{copy}");
    expect(fixture.words("topic copy t copy --resume 0:1-3"), 1, "--resume 0:1-3");
    drop(input);
    assert!(producer.wait().unwrap().success());
    fixture.words("topic copy t copy --resume 0:1-3").succeeds();
    assert_eq!(fixture.words("consume copy").stdout(), "before\nwithin\nafter\n");
}

#[test]
fn a_filter_keeps_the_tombstones_of_what_it_may_have_selected() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "1", "a:{\"n\":1}\nb:{\"n\":2}\n");
    for key in ["a", "b"] {
        fixture.words("produce t -Z -k").arg(key).succeeds();
    }
    fixture.words("topic copy t copy --filter").arg("key == 'b' and value.n > 1").succeeds();
    assert_eq!(fixture.words("consume copy -f %k=%S,").stdout(), "b=7,b=-1,");
}

#[test]
fn repartitioning_places_keys_as_their_producers_do() {
    let fixture = Fixture::new(&[]);
    let ottla = |line: &str| fixture.words(line);
    let lines: String = (0..100).map(|key| format!("{key}:v\n")).collect();
    let placement = |topic: &str| sorted(&ottla("consume -f %k@%p\\n").arg(topic).stdout()).join(" ");
    ottla("topic create old mixed -n 3").succeeds();
    ottla("topic create new expected chosen -n 12").succeeds();
    for topic in ["old", "expected"] {
        ottla("produce -K : --partitioner crc32").arg(topic).stdin(lines.clone()).succeeds();
    }
    expect(ottla("topic copy old new"), 0, "crc32");
    assert_eq!(placement("new"), placement("expected"));

    ottla("produce mixed -K : --partition 1").stdin(lines).succeeds();
    expect_refusal(|| ottla("topic copy mixed chosen"), "--partitioner");
    expect_question(|| ottla("topic copy mixed chosen --partitioner crc32"), "can change their order");
    ottla("topic copy mixed chosen --partitioner crc32 --yes").succeeds();
    assert_eq!(placement("chosen"), placement("expected"));
    ottla("topic copy mixed same").succeeds();
    assert_eq!(placement("same"), placement("mixed"));
}

#[test]
fn a_copy_asks_before_it_merges_the_partitions_of_a_key() {
    let fixture = Fixture::new(&[]);
    let ottla = |line: &str| fixture.words(line);
    let write = |value: &str| {
        let lines: String = (0..40).map(|key| format!("{key}:{value}\n")).collect();
        ottla("produce grown -K : --partitioner murmur2").stdin(lines).succeeds();
    };
    for topic in ["grown -n 3", "two -n 2", "one -n 1"] {
        ottla(&format!("topic create {topic}")).succeeds();
    }
    write("old");
    ottla("topic add-partitions grown --to 4 --yes").succeeds();
    write("new");
    for target in ["two", "two --partitioner murmur2", "new --partitioner murmur2", "one"] {
        expect_question(|| ottla(&format!("topic copy grown {target}")), "can change their order");
    }
    ottla("topic copy grown same").succeeds();
}

#[test]
fn a_resumed_copy_is_incomplete_if_the_source_has_deleted_some_of_its_records() {
    let fixture = Fixture::new(&[]);
    fixture.fill("t", "1", "k:1\nk:2\nk:3\n");
    fixture.words("topic trim t --before 2 --yes").succeeds();
    expect(fixture.words("topic copy t copy --resume 0:0-3"), 1, "has deleted the offsets from 0 to 1");
    assert_eq!(fixture.words("consume copy").stdout(), "3\n");
}

#[test]
fn a_new_topic_gets_the_replicas_and_inherited_settings_that_its_cluster_allows() {
    let cluster = Cluster::start(3, &["default.replication.factor=1", "log.retention.ms=-1"]);
    let ottla = |line: &str| cluster.ottla_via(1, &line.split(' ').collect::<Vec<_>>());
    ottla("topic create t -n 1 -r 3").succeeds();
    ottla("produce t --value v").succeeds();
    ottla("topic copy t copy").succeeds();
    assert_eq!(cluster.partitions(1, "copy")[0].replica_nodes.len(), 3);
    let single = Fixture::new(&[]);
    expect(ottla("topic copy t t --to-brokers").arg(single.address()), 0, "gets 1 replica");
    assert!(single.words("config get topic:t retention.ms").stdout().contains("-1"));
}

#[test]
fn a_copy_needs_its_permissions_and_does_not_expose_records() {
    let secured = Fixture::new(&SECURED);
    let admin = |line: &str| secured.words_as("admin", line);
    let allow = |rule: &str| admin(&format!("acl create --principal User:app {rule}")).succeeds();
    let copy = || secured.words_as("app", "topic copy t copy");
    admin("topic create t --set cleanup.policy=compact").succeeds();
    admin("produce t -k k --value v").succeeds();
    allow("--operation Read --resource topic:t");
    allow("--operation Create --operation Describe --resource topic:copy");
    expect_refusal(copy, "you need DescribeConfigs on the source topic");
    allow("--operation DescribeConfigs --resource topic:t");
    expect_refusal(copy, "the Write permission on topic copy");
    assert_eq!(admin("topic list -o name").stdout(), "t\n");
    allow("--operation Write --resource topic:copy");
    copy().succeeds();
    assert!(admin("config get topic:copy cleanup.policy").stdout().contains("compact"));

    let open = Fixture::new(&[]);
    let copy = || admin("topic copy t copy").args(["--to-brokers", &open.address()]);
    let import = || open.words("import ^t$ --only topics --from-config").arg(secured.settings_of("admin"));
    expect_refusal(copy, "the source needs credentials");
    expect_refusal(import, "the source needs credentials");
    assert_eq!(open.words("topic list").stdout(), "");
    copy().arg("--yes").succeeds();
    import().arg("--yes").succeeds();
    assert_eq!(sorted(&open.words("topic list -o name").stdout()), ["copy", "t"]);
}

#[test]
fn a_second_import_asks_before_it_restores_what_was_removed() {
    let source = Fixture::new(&SECURED);
    let target = Fixture::new(&SECURED);
    let import = || target.words_as("admin", "import").args(["--from-config", &source.settings_of("admin")]);
    let rule = "--principal User:app --operation Read --resource topic:t";
    let entries = [
        (format!("acl create {rule}"), format!("acl delete {rule}"), "allow User:app Read on Topic t"),
        ("role add ops User:app".to_owned(), "role remove ops User:app".to_owned(), "User:app in role ops"),
        (
            "quota set --user app producer_byte_rate=9".to_owned(),
            "quota delete --user app producer_byte_rate".to_owned(),
            "of user app",
        ),
        (
            "config set brokers max.connections=900".to_owned(),
            "config unset brokers max.connections".to_owned(),
            "of all brokers",
        ),
        (
            "config set group:g share.record.lock.duration.ms=20000".to_owned(),
            "config unset group:g share.record.lock.duration.ms".to_owned(),
            "20000 of g",
        ),
    ];
    for (create, ..) in &entries {
        source.words_as("admin", create).arg("--yes").succeeds();
    }
    import().succeeds();
    import().succeeds();
    assert!(!target.words_as("admin", "config get brokers").stdout().contains("ottla.import"));
    for (_, remove, entry) in &entries {
        target.words_as("admin", remove).arg("--yes").succeeds();
        expect_question(import, entry);
    }
    import().args(["--only", "topics"]).succeeds();
    assert!(!target.words_as("admin", "acl list").stdout().contains("User:app"));
    import().arg("--yes").succeeds();
    assert!(target.words_as("admin", "acl list").stdout().contains("User:app"));

    target.words_as("admin", "quota set --user app producer_byte_rate=5").succeeds();
    expect_question(import, "replace the target's own");
    expect_refusal(
        || target.words_as("app", "import").args(["--from-config", &source.settings_of("admin")]),
        "Alter",
    );
}

#[test]
fn an_import_asks_before_the_sources_defaults_delete_the_targets_records() {
    let source = Fixture::new(&[]);
    let target = Fixture::new(&[]);
    source.words("config set brokers log.retention.ms=1").succeeds();
    target.fill("own", "1", "k:v\n");
    expect_question(|| target.words("import --from").arg(source.address()), "own");
    assert!(!target.words("config get brokers").stdout().contains("log.retention.ms"));
}
