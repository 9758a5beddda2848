//! `ottla import`, from one node to another.

use std::io::Write as _;

use tests::cluster::Cluster;
use tests::tool::{Finished, Tool, end, signal, signal_group};
use tests::wait;

use super::Fixture;

/// Returns a node with some data and an empty node.
fn source_and_target() -> (Fixture, Fixture) {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    source.fill("orders", "3", "a:1\nb:2\nc:3\nd:4\ne:5\n");
    source.stdout_of(&[
        "produce",
        "orders",
        "-k",
        "f",
        "--value",
        "6",
        "-H",
        "h=x",
        "--timestamp",
        "@1234",
        "--yes",
    ]);
    source.fill("trimmed", "1", "k:1\nk:2\nk:3\nk:4\n");
    source.stdout_of(&["topic", "trim", "trimmed", "--before", "2", "--yes"]);
    source.fill("emptied", "1", "k:1\nk:2\n");
    source.stdout_of(&["topic", "trim", "emptied", "--before", "end", "--yes"]);
    (source, target)
}

/// Every record with its offset.
fn records(fixture: &Fixture, topic: &str, more: &[&str]) -> Vec<String> {
    let printed = fixture.stdout_of(&[&["consume", topic, "-o", "json"], more].concat());
    let mut lines: Vec<String> = printed.lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

fn import(target: &Fixture, source: &Fixture, more: &[&str]) -> Finished {
    target.tool(&[&["import", "--from", &source.address()], more].concat()).run()
}

#[test]
fn import_preserves_record_and_log_start_offsets() {
    let (source, target) = source_and_target();
    source.stdout_of(&["config", "set", "topic:orders", "retention.ms=-1"]);
    let planned = import(&target, &source, &["--dry-run"]);
    assert!(planned.stdout.contains("topic orders would be created: 3 partitions, 6 records"), "{planned}");
    assert_eq!(target.stdout_of(&["topic", "list"]), "");
    let done = import(&target, &source, &[]);
    assert_eq!(done.code, Some(0), "{done}");
    for topic in ["orders", "trimmed", "emptied"] {
        assert_eq!(records(&target, topic, &[]), records(&source, topic, &[]), "{topic}");
    }
    assert_eq!(target.stdout_of(&["consume", "trimmed", "-f", "%o "]), "2 3 ");
    assert!(target.stdout_of(&["config", "get", "topic:orders"]).contains("retention.ms"));
    // New records follow the imported ones, even if their producer ID was also used in the source.
    target.stdout_of(&["produce", "trimmed", "--value", "5"]);
    target.stdout_of(&["produce", "emptied", "--value", "3"]);
    assert_eq!(target.stdout_of(&["consume", "trimmed", "-f", "%o "]), "2 3 4 ");
    assert_eq!(target.stdout_of(&["consume", "emptied", "-f", "%o "]), "2 ");
}

#[test]
fn read_committed_sees_the_same_records_on_source_and_target() {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    source.stdout_of(&["topic", "create", "t", "--set", "max.message.bytes=1000"]);
    source.tool(&["produce", "t", "--txn", "loader"]).stdin("1\n").succeeds();
    let too_large = format!("lost\n{}\n", "x".repeat(5_000));
    drop(source.tool(&["produce", "t", "--txn", "loader"]).stdin(too_large).fails());
    source.tool(&["produce", "t", "--txn", "loader"]).stdin("2\n").succeeds();
    let done = import(&target, &source, &[]);
    assert_eq!(done.code, Some(0), "{done}");
    assert_eq!(target.stdout_of(&["consume", "t", "--committed"]), "1\n2\n");
    for more in [&["--committed"], &["--uncommitted"]] {
        assert_eq!(records(&target, "t", more), records(&source, "t", more));
    }
    target.tool(&["produce", "t", "--txn", "loader"]).stdin("3\n").succeeds();
    assert_eq!(target.stdout_of(&["consume", "t", "--committed"]), "1\n2\n3\n");
}

#[test]
fn open_source_transaction_can_be_ended_on_the_target() {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    source.stdout_of(&["topic", "create", "t"]);
    let mut producer = source.tool(&["produce", "t", "--txn", "hanging"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "lost").unwrap();
    let is_open = || source.json(&["txn", "producers", "t"]).0["items"][0]["open_since_offset"] == 0;
    wait::until("the transaction is open", is_open);
    source.stdout_of(&["produce", "t", "--value", "waits"]);
    let done = import(&target, &source, &[]);
    assert!(done.stdout.contains("a transaction has been open since offset 0"), "{done}");
    assert_eq!(target.stdout_of(&["consume", "t", "--committed"]), "");
    target.stdout_of(&["txn", "abort", "t", "--yes"]);
    assert_eq!(target.stdout_of(&["consume", "t", "--committed"]), "waits\n");
    // The source commits the transaction after all, so the target is no longer a copy.
    drop(input);
    assert!(producer.wait().unwrap().success());
    let done = import(&target, &source, &[]);
    assert!(done.code == Some(1) && done.stderr.contains("delete the target topic"), "{done}");
    target.stdout_of(&["topic", "delete", "t", "--yes"]);
    assert_eq!(import(&target, &source, &[]).code, Some(0));
    assert_eq!(target.stdout_of(&["consume", "t", "--committed"]), "lost\nwaits\n");
}

#[test]
fn groups_and_quotas_are_imported() {
    let (source, target) = source_and_target();
    source.stdout_of(&["consume", "trimmed", "--group", "billing", "-n", "1"]);
    source.stdout_of(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    source.tool(&["user", "create", "bob"]).stdin("secret\n").succeeds();
    let done = import(&target, &source, &["--only", "groups"]);
    assert_eq!((done.code, &*done.stdout), (Some(0), ""), "there are no copies yet: {done}");
    assert_eq!(target.stdout_of(&["topic", "list"]), "");
    let done = import(&target, &source, &["--brokers", &target.address()]);
    assert_eq!(done.code, Some(0), "{done}");
    // Without `--brokers`, the command would go to the default port, which may belong to the old cluster.
    let command = format!("ottla user create bob --mechanism SCRAM-SHA-512 --brokers {}", target.address());
    assert!(done.stdout.contains(&command), "{done}");
    assert_eq!(target.stdout_of(&["consume", "trimmed", "--group", "billing", "-f", "%o "]), "3 ");
    assert!(target.stdout_of(&["quota", "list"]).contains("producer_byte_rate  1048576"));
}

#[test]
fn interrupted_import_resumes_and_follows_new_records() {
    let (source, target) = source_and_target();
    let follower = target.tool(&["import", "--from", &source.address(), "--follow", "orders"]).spawn();
    let count =
        |fixture: &Fixture| fixture.tool(&["consume", "orders", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was there is here", || count(&target) == 6);
    source.stdout_of(&["produce", "orders", "--value", "7"]);
    wait::until("what came is here", || count(&target) == 7);
    end(follower);
    source.stdout_of(&["produce", "orders", "--value", "8"]);
    let done = import(&target, &source, &["--follow", "--until-caught-up", "orders"]);
    assert_eq!(done.code, Some(0), "{done}");
    assert!(done.stdout.contains("1 records copied"), "{done}");
    assert_eq!(records(&target, "orders", &[]), records(&source, "orders", &[]));
}

#[test]
fn follow_picks_up_new_topics_and_partitions() {
    let (source, target) = source_and_target();
    let mut follower = target.tool(&["import", "--from", &source.address(), "--follow"]).spawn();
    let count = |topic: &str| target.tool(&["consume", topic, "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was there is here", || count("orders") == 6);
    source.stdout_of(&["topic", "add-partitions", "orders", "--to", "4", "--yes"]);
    source.stdout_of(&["produce", "orders", "--partition", "3", "--value", "7"]);
    source.fill("later", "2", "a:1\nb:2\nc:3\n");
    wait::until("what was made is here", || count("orders") == 7 && count("later") == 3);
    signal(&follower, "INT");
    assert!(follower.wait().unwrap().success());
    for topic in ["orders", "later"] {
        assert_eq!(records(&target, topic, &[]), records(&source, topic, &[]), "{topic}");
    }
}

#[test]
fn follow_waits_for_the_first_topic_of_an_empty_source() {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    source.stdout_of(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    let mut follower = target.tool(&["import", "--from", &source.address(), "--follow"]).spawn();
    // Once the quotas are copied, the initial scan for topics has already happened.
    wait::until("quotas are here", || target.stdout_of(&["quota", "list"]).contains("1048576"));
    source.fill("first", "1", "a:1\nb:2\n");
    let count = || target.tool(&["consume", "first", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was made is here", || count() == 2);
    signal(&follower, "INT");
    assert!(follower.wait().unwrap().success());
}

#[test]
fn import_continues_when_a_source_broker_is_killed() {
    let mut source = Cluster::start(3, &[]);
    let brokers = source.bootstrap();
    let target = Fixture::new(&[]);
    Tool::ottla(&brokers, &["topic", "create", "orders", "-n", "3", "-r", "3"]).succeeds();
    let mut producer = Tool::ottla(&brokers, &["produce", "orders"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    let mut write = |numbers: std::ops::Range<u32>| {
        let lines: String = numbers.map(|number| format!("{number}\n")).collect();
        input.write_all(lines.as_bytes()).unwrap();
    };
    write(0..20_000);
    let follower = target.tool(&["import", "--from", &brokers, "--follow"]).spawn();
    let count = || target.tool(&["consume", "orders", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("some records are here", || count() > 0);
    Tool::ottla(&brokers, &["consume", "orders", "--group", "billing", "-n", "1000"]).succeeds();

    let leader = source.partitions(1, "orders")[0].leader_id;
    source.kill(leader);
    write(20_000..40_000);
    drop(input);
    assert!(producer.wait().unwrap().success());
    wait::until("all records are here", || count() == 40_000);
    signal(&follower, "INT");
    let output = follower.wait_with_output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let records = |brokers: &str| {
        let printed = Tool::ottla(brokers, &["consume", "orders", "-o", "json"]).stdout();
        let mut lines: Vec<String> = printed.lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    assert!(records(&target.address()) == records(&brokers), "each record is here once, at its offset");
    // The group's lag would omit a partition from which it has not read.
    let unread = target.stdout_of(&["consume", "orders", "--group", "billing", "-f", "%o\\n"]);
    assert_eq!(unread.lines().count(), 39_000);
}

#[test]
fn conflicting_target_topic_is_skipped_and_the_others_are_copied() {
    let (source, target) = source_and_target();
    target.fill("orders", "3", "a:other\nb:other\nc:other\n");
    let done = import(&target, &source, &[]);
    assert_eq!(done.code, Some(1), "{done}");
    assert!(done.stderr.contains("orders-") && done.stderr.contains("not a copy"), "{done}");
    assert_eq!(records(&target, "trimmed", &[]), records(&source, "trimmed", &[]));
    assert_eq!(records(&target, "orders", &[]).len(), 3);
    let itself = import(&target, &target, &[]);
    assert_eq!(itself.code, Some(2), "{itself}");
}

#[test]
fn follow_reports_a_skipped_topic_immediately() {
    let (source, target) = source_and_target();
    target.fill("orders", "3", "a:other\nb:other\nc:other\n");
    let log = target.home.path().join("output");
    let follower = target.tool(&["import", "--from", &source.address(), "--follow"]);
    let follower = follower.spawn_logging(std::fs::File::create(&log).unwrap());
    let has_logged = |words: &str| std::fs::read_to_string(&log).unwrap().contains(words);
    wait::until("the topic is named", || has_logged("not a copy"));
    wait::until("the rest is here", || has_logged("Do not switch yet"));
    assert!(!has_logged("To switch"));
    end(follower);
}

const USERS: &str = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                     org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"1\" user_copier=\"1\";";

fn who(name: &str) -> Vec<String> {
    let login = format!("sasl.username={name}");
    let settings = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.password=1", &login];
    settings.iter().flat_map(|pair| ["-X".to_owned(), (*pair).to_owned()]).collect()
}

#[test]
fn documented_acls_suffice_and_without_delete_the_rest_is_copied() {
    let source = source_and_target().0;
    source.stdout_of(&["consume", "trimmed", "--group", "billing", "-n", "1"]);
    source.stdout_of(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    let target = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        USERS,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let allow = |resource: &str, operations: &[&str]| {
        let rule = ["acl", "create", "--principal", "User:copier", "--resource", resource];
        let operations = operations.iter().flat_map(|operation| ["--operation", *operation]);
        target.tool(&rule).args(operations).args(who("admin")).succeeds();
    };
    let import = || target.tool(&["import", "--from", &source.address()]).args(who("copier")).run();
    allow("cluster", &["Alter", "Create", "AlterConfigs"]);
    allow("topic:*", &["Read", "Write", "Alter"]);
    allow("group:*", &["Read"]);
    let done = import();
    assert_eq!(done.code, Some(0), "{done}");
    assert!(done.stdout.contains("group billing") && done.stdout.contains("alice"), "{done}");

    source.stdout_of(&["topic", "add-partitions", "orders", "--to", "4", "--yes"]);
    source.stdout_of(&["topic", "trim", "trimmed", "--before", "3", "--yes"]);
    source.stdout_of(&["produce", "trimmed", "--value", "5"]);
    let done = import();
    assert_eq!(done.code, Some(0), "{done}");
    assert!(
        done.stdout.contains("1 records copied; records deleted from the source remain in the copy"),
        "{done}"
    );
    allow("topic:*", &["Delete"]);
    let done = import();
    assert!(done.code == Some(0) && !done.stdout.contains("remain in the copy"), "{done}");
    let offsets = target.tool(&["consume", "trimmed", "-f", "%o "]).args(who("admin")).stdout();
    assert_eq!(offsets, "3 4 ");
}

#[test]
fn the_defaults_of_the_new_cluster_do_not_shorten_retention() {
    let (source, target) = (Fixture::new(&["log.retention.ms=-1"]), Fixture::new(&[]));
    source.fill("new", "1", "k:1\n");
    source.fill("existing", "1", "k:2\n");
    target.stdout_of(&["topic", "create", "existing", "-n", "1"]);
    let first = import(&target, &source, &[]);
    assert_eq!(first.code, Some(1), "{first}");
    assert!(first.stdout.contains("to keep its retention: retention.ms=-1"), "{first}");
    assert!(target.stdout_of(&["config", "get", "topic:new"]).contains("retention.ms"));
    assert!(first.stderr.contains("ottla config set topic:existing retention.ms=-1"), "{first}");
    assert_eq!(target.stdout_of(&["consume", "existing"]), "");

    target.stdout_of(&["config", "set", "topic:existing", "retention.ms=-1"]);
    let second = import(&target, &source, &[]);
    assert_eq!(second.code, Some(0), "{second}");
    assert_eq!(target.stdout_of(&["consume", "existing"]), "2\n");
}

#[test]
fn the_defaults_of_the_new_cluster_do_not_reject_or_change_new_records() {
    let source = Fixture::new(&["message.max.bytes=3000000", "log.message.timestamp.type=LogAppendTime"]);
    let target = Fixture::new(&["unclean.leader.election.enable=true"]);
    source.fill("new", "1", "k:1\n");
    source.fill("existing", "1", "k:2\n");
    target.stdout_of(&["topic", "create", "existing", "-n", "1"]);
    let needed = [
        "max.message.bytes=3000000",
        "message.timestamp.type=LogAppendTime",
        "unclean.leader.election.enable=false",
    ];
    let first = import(&target, &source, &[]);
    assert_eq!(first.code, Some(1), "{first}");
    assert!(first.stdout.contains(&format!("to match the old cluster: {}", needed.join(", "))), "{first}");
    assert!(first.stderr.contains(&format!("config set topic:existing {}", needed.join(" "))), "{first}");
    target.tool(&["produce", "new"]).stdin("x".repeat(1_200_000)).succeeds();

    target.stdout_of(&["config", "set", "topic:existing", "max.message.bytes=1000", needed[1], needed[2]]);
    let second = import(&target, &source, &["existing"]);
    assert_eq!(second.code, Some(0), "{second}");
    assert!(
        second.stdout.contains("less safe than the old cluster's: max.message.bytes=3000000"),
        "{second}"
    );
}

#[test]
fn a_source_that_was_recreated_between_runs_is_refused() {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    // The new topics begin with the same record, so only their ids tell them from the old ones.
    let create = |topic: &str| {
        source.stdout_of(&["topic", "create", topic, "-n", "1"]);
        source.stdout_of(&["produce", topic, "--value", "same", "--timestamp", "@1234", "--yes"]);
    };
    target.stdout_of(&["topic", "create", "existing", "-n", "1"]);
    for topic in ["new", "existing"] {
        create(topic);
    }
    assert_eq!(import(&target, &source, &[]).code, Some(0));
    assert!(!target.stdout_of(&["config", "get", "topic:new"]).contains("ottla.import"));
    for topic in ["new", "existing"] {
        source.stdout_of(&["topic", "delete", topic, "--yes"]);
        create(topic);
        source.stdout_of(&["produce", topic, "--value", "other"]);
    }
    for more in [&[][..], &["--dry-run"], &["--only", "groups"]] {
        let refused = import(&target, &source, more);
        assert_eq!(refused.code, Some(1), "{refused}");
        assert_eq!(refused.stderr.matches("deleted and recreated").count(), 2, "{refused}");
    }
    assert_eq!(target.stdout_of(&["consume", "new"]), "same\n");

    target.stdout_of(&["topic", "delete", "new", "--yes"]);
    assert_eq!(import(&target, &source, &["new"]).code, Some(0));
    assert_eq!(target.stdout_of(&["consume", "new"]), "same\nother\n");
}

#[test]
fn a_topic_that_is_recreated_during_a_run_is_no_longer_copied() {
    let (source, target) = (Fixture::new(&[]), Fixture::new(&[]));
    for topic in ["source", "target", "untouched"] {
        source.fill(topic, "1", "k:old\n");
    }
    let log = target.home.path().join("output");
    let follower = target.tool(&["import", "--from", &source.address(), "--follow"]);
    let mut follower = follower.spawn_logging(std::fs::File::create(&log).unwrap());
    let printed = || std::fs::read_to_string(&log).unwrap();
    wait::until("everything is copied", || printed().contains("To switch"));

    // The import must not see the moment in which a topic is missing.
    signal_group(&follower, "STOP");
    source.stdout_of(&["topic", "delete", "source", "--yes"]);
    source.fill("source", "1", "k:new\nk:new\n");
    target.stdout_of(&["topic", "delete", "target", "--yes"]);
    target.stdout_of(&["topic", "create", "target", "-n", "1"]);
    for topic in ["target", "untouched"] {
        source.stdout_of(&["produce", topic, "--value", "later"]);
    }
    signal_group(&follower, "CONT");

    wait::until("both topics are reported", || printed().matches("deleted and recreated").count() >= 2);
    wait::until("the third is copied", || target.stdout_of(&["consume", "untouched"]) == "old\nlater\n");
    signal(&follower, "INT");
    assert_eq!(follower.wait().unwrap().code(), Some(1), "{}", printed());
    assert_eq!(target.stdout_of(&["consume", "source"]), "old\n");
    assert_eq!(target.stdout_of(&["consume", "target"]), "");
}
