//! `ottla import`, from one node to another.

use std::io::Write as _;

use tests::cluster::Cluster;
use tests::tool::{Finished, Tool, end, signal, signal_group};
use tests::wait;

use super::Setting;

/// Returns a node with some data and an empty node.
fn two() -> (Setting, Setting) {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    there.fill("orders", "3", "a:1\nb:2\nc:3\nd:4\ne:5\n");
    there.says(&["produce", "orders", "-k", "f", "--value", "6", "-H", "h=x", "--timestamp", "@1234"]);
    there.fill("trimmed", "1", "k:1\nk:2\nk:3\nk:4\n");
    there.says(&["topic", "trim", "trimmed", "--before", "2", "--yes"]);
    there.fill("emptied", "1", "k:1\nk:2\n");
    there.says(&["topic", "trim", "emptied", "--before", "end", "--yes"]);
    (there, here)
}

/// Every record with its offset.
fn records(setting: &Setting, topic: &str, more: &[&str]) -> Vec<String> {
    let said = setting.says(&[&["consume", topic, "-o", "json"], more].concat());
    let mut lines: Vec<String> = said.lines().map(str::to_owned).collect();
    lines.sort();
    lines
}

fn import(here: &Setting, there: &Setting, more: &[&str]) -> Finished {
    here.tool(&[&["import", "--from", &there.address()], more].concat()).run()
}

#[test]
fn records_keep_their_offsets_and_logs_their_starts() {
    let (there, here) = two();
    there.says(&["config", "set", "topic:orders", "retention.ms=-1"]);
    let planned = import(&here, &there, &["--dry-run"]);
    assert!(planned.stdout.contains("topic orders would be created: 3 partitions, 6 records"), "{planned}");
    assert_eq!(here.says(&["topic", "list"]), "");
    let done = import(&here, &there, &[]);
    assert_eq!(done.code, Some(0), "{done}");
    for topic in ["orders", "trimmed", "emptied"] {
        assert_eq!(records(&here, topic, &[]), records(&there, topic, &[]), "{topic}");
    }
    assert_eq!(here.says(&["consume", "trimmed", "-f", "%o "]), "2 3 ");
    assert!(here.says(&["config", "get", "topic:orders"]).contains("retention.ms"));
    // New records follow the imported ones, even if their producer ID was also used in the source.
    here.says(&["produce", "trimmed", "--value", "5"]);
    here.says(&["produce", "emptied", "--value", "3"]);
    assert_eq!(here.says(&["consume", "trimmed", "-f", "%o "]), "2 3 4 ");
    assert_eq!(here.says(&["consume", "emptied", "-f", "%o "]), "2 ");
}

#[test]
fn readers_of_committed_records_see_the_same_here_and_there() {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    there.says(&["topic", "create", "t", "--set", "max.message.bytes=1000"]);
    there.tool(&["produce", "t", "--txn", "loader"]).stdin("1\n").succeeds();
    let too_large = format!("lost\n{}\n", "x".repeat(5_000));
    drop(there.tool(&["produce", "t", "--txn", "loader"]).stdin(too_large).fails());
    there.tool(&["produce", "t", "--txn", "loader"]).stdin("2\n").succeeds();
    let done = import(&here, &there, &[]);
    assert_eq!(done.code, Some(0), "{done}");
    assert_eq!(here.says(&["consume", "t", "--committed"]), "1\n2\n");
    for more in [&["--committed"][..], &[]] {
        assert_eq!(records(&here, "t", more), records(&there, "t", more));
    }
    here.tool(&["produce", "t", "--txn", "loader"]).stdin("3\n").succeeds();
    assert_eq!(here.says(&["consume", "t", "--committed"]), "1\n2\n3\n");
}

#[test]
fn a_transaction_that_is_open_there_can_be_ended_here() {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    there.says(&["topic", "create", "t"]);
    let mut producer = there.tool(&["produce", "t", "--txn", "hanging"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    writeln!(input, "lost").unwrap();
    let is_open = || there.json(&["txn", "producers", "t"]).0["items"][0]["open_since_offset"] == 0;
    wait::until("the transaction is open", is_open);
    there.says(&["produce", "t", "--value", "waits"]);
    let done = import(&here, &there, &[]);
    assert!(done.stdout.contains("a transaction has been open since offset 0"), "{done}");
    assert_eq!(here.says(&["consume", "t", "--committed"]), "");
    here.says(&["txn", "abort", "t", "--yes"]);
    assert_eq!(here.says(&["consume", "t", "--committed"]), "waits\n");
    // The source commits the transaction after all, so the target is no longer a copy.
    drop(input);
    assert!(producer.wait().unwrap().success());
    let done = import(&here, &there, &[]);
    assert!(done.code == Some(1) && done.stderr.contains("delete the target topic"), "{done}");
    here.says(&["topic", "delete", "t", "--yes"]);
    assert_eq!(import(&here, &there, &[]).code, Some(0));
    assert_eq!(here.says(&["consume", "t", "--committed"]), "lost\nwaits\n");
}

#[test]
fn groups_and_quotas_come_along() {
    let (there, here) = two();
    there.says(&["consume", "trimmed", "--group", "billing", "-n", "1"]);
    there.says(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    there.tool(&["user", "create", "bob"]).stdin("secret\n").succeeds();
    let done = import(&here, &there, &["--only", "groups"]);
    assert_eq!((done.code, &*done.stdout), (Some(0), ""), "there are no copies yet: {done}");
    assert_eq!(here.says(&["topic", "list"]), "");
    let done = import(&here, &there, &["--brokers", &here.address()]);
    assert_eq!(done.code, Some(0), "{done}");
    // Without `--brokers`, the command would go to the default port, which may belong to the old cluster.
    let command = format!("ottla user create bob --mechanism SCRAM-SHA-512 --brokers {}", here.address());
    assert!(done.stdout.contains(&command), "{done}");
    assert_eq!(here.says(&["consume", "trimmed", "--group", "billing", "-f", "%o "]), "3 ");
    assert!(here.says(&["quota", "list"]).contains("producer_byte_rate  1048576"));
}

#[test]
fn an_import_that_broke_off_goes_on_and_follows_what_comes() {
    let (there, here) = two();
    let follower = here.tool(&["import", "--from", &there.address(), "--follow", "orders"]).spawn();
    let count =
        |setting: &Setting| setting.tool(&["consume", "orders", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was there is here", || count(&here) == 6);
    there.says(&["produce", "orders", "--value", "7"]);
    wait::until("what came is here", || count(&here) == 7);
    end(follower);
    there.says(&["produce", "orders", "--value", "8"]);
    let done = import(&here, &there, &["--follow", "--until-caught-up", "orders"]);
    assert_eq!(done.code, Some(0), "{done}");
    assert!(done.stdout.contains("1 records copied"), "{done}");
    assert_eq!(records(&here, "orders", &[]), records(&there, "orders", &[]));
}

#[test]
fn topics_and_partitions_that_are_made_meanwhile_are_followed_too() {
    let (there, here) = two();
    let mut follower = here.tool(&["import", "--from", &there.address(), "--follow"]).spawn();
    let count = |topic: &str| here.tool(&["consume", topic, "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was there is here", || count("orders") == 6);
    there.says(&["topic", "add-partitions", "orders", "--to", "4"]);
    there.says(&["produce", "orders", "--partition", "3", "--value", "7"]);
    there.fill("later", "2", "a:1\nb:2\nc:3\n");
    wait::until("what was made is here", || count("orders") == 7 && count("later") == 3);
    signal(&follower, "INT");
    assert!(follower.wait().unwrap().success());
    for topic in ["orders", "later"] {
        assert_eq!(records(&here, topic, &[]), records(&there, topic, &[]), "{topic}");
    }
}

#[test]
fn who_follows_a_cluster_without_topics_waits_for_the_first() {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    there.says(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    let mut follower = here.tool(&["import", "--from", &there.address(), "--follow"]).spawn();
    // Once the quotas are copied, the initial scan for topics has already happened.
    wait::until("quotas are here", || here.says(&["quota", "list"]).contains("1048576"));
    there.fill("first", "1", "a:1\nb:2\n");
    let count = || here.tool(&["consume", "first", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("what was made is here", || count() == 2);
    signal(&follower, "INT");
    assert!(follower.wait().unwrap().success());
}

#[test]
fn an_import_goes_on_when_a_broker_there_is_killed() {
    let mut there = Cluster::start(3, &[]);
    let brokers = there.bootstrap();
    let here = Setting::new(&[]);
    Tool::ottla(&brokers, &["topic", "create", "orders", "-n", "3", "-r", "3"]).succeeds();
    let mut producer = Tool::ottla(&brokers, &["produce", "orders"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    let mut write = |numbers: std::ops::Range<u32>| {
        let lines: String = numbers.map(|number| format!("{number}\n")).collect();
        input.write_all(lines.as_bytes()).unwrap();
    };
    write(0..20_000);
    let mut follower = here.tool(&["import", "--from", &brokers, "--follow"]).spawn();
    let count = || here.tool(&["consume", "orders", "-f", "%o\\n"]).run().stdout.lines().count();
    wait::until("some records are here", || count() > 0);
    Tool::ottla(&brokers, &["consume", "orders", "--group", "billing", "-n", "1000"]).succeeds();

    let leader = there.partitions(1, "orders")[0].leader_id;
    there.kill(leader);
    write(20_000..40_000);
    drop(input);
    assert!(producer.wait().unwrap().success());
    wait::until("all records are here", || count() == 40_000);
    signal(&follower, "INT");
    assert!(follower.wait().unwrap().success());
    let records = |brokers: &str| {
        let said = Tool::ottla(brokers, &["consume", "orders", "-o", "json"]).stdout();
        let mut lines: Vec<String> = said.lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    assert!(records(&here.address()) == records(&brokers), "each record is here once, at its offset");
    let (lag, _) = here.json(&["group", "lag", "billing"]);
    assert_eq!(lag["items"][0]["lag"], 39_000, "{lag}");
}

#[test]
fn what_is_no_copy_is_left_alone_and_the_others_are_copied() {
    let (there, here) = two();
    here.fill("orders", "3", "a:other\nb:other\nc:other\n");
    let done = import(&here, &there, &[]);
    assert_eq!(done.code, Some(1), "{done}");
    assert!(done.stderr.contains("orders-") && done.stderr.contains("not a copy"), "{done}");
    assert_eq!(records(&here, "trimmed", &[]), records(&there, "trimmed", &[]));
    assert_eq!(records(&here, "orders", &[]).len(), 3);
    let itself = import(&here, &here, &[]);
    assert_eq!(itself.code, Some(2), "{itself}");
}

#[test]
fn who_follows_learns_at_once_that_a_topic_is_not_copied() {
    let (there, here) = two();
    here.fill("orders", "3", "a:other\nb:other\nc:other\n");
    let log = here.home.path().join("said");
    let follower = here.tool(&["import", "--from", &there.address(), "--follow"]);
    let follower = follower.spawn_logging(std::fs::File::create(&log).unwrap());
    let has_said = |words: &str| std::fs::read_to_string(&log).unwrap().contains(words);
    wait::until("the topic is named", || has_said("not a copy"));
    wait::until("the rest is here", || has_said("Do not switch yet"));
    assert!(!has_said("To switch"));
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
fn the_rights_that_the_page_names_are_enough_and_without_delete_all_else_is_copied() {
    let there = two().0;
    there.says(&["consume", "trimmed", "--group", "billing", "-n", "1"]);
    there.says(&["quota", "set", "--user", "alice", "producer_byte_rate=1048576"]);
    let here = Setting::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        USERS,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let allow = |resource: &str, operations: &[&str]| {
        let rule = ["acl", "create", "--principal", "User:copier", "--resource", resource];
        let operations = operations.iter().flat_map(|operation| ["--operation", *operation]);
        here.tool(&rule).args(operations).args(who("admin")).succeeds();
    };
    let import = || here.tool(&["import", "--from", &there.address()]).args(who("copier")).run();
    allow("cluster", &["Alter", "Create", "AlterConfigs"]);
    allow("topic:*", &["Read", "Write", "Alter"]);
    allow("group:*", &["Read"]);
    let done = import();
    assert_eq!(done.code, Some(0), "{done}");
    assert!(done.stdout.contains("group billing") && done.stdout.contains("alice"), "{done}");

    there.says(&["topic", "add-partitions", "orders", "--to", "4"]);
    there.says(&["topic", "trim", "trimmed", "--before", "3", "--yes"]);
    there.says(&["produce", "trimmed", "--value", "5"]);
    let done = import();
    assert_eq!(done.code, Some(0), "{done}");
    assert!(
        done.stdout.contains("1 records copied; records deleted from the source remain in the copy"),
        "{done}"
    );
    allow("topic:*", &["Delete"]);
    let done = import();
    assert!(done.code == Some(0) && !done.stdout.contains("remain in the copy"), "{done}");
    let offsets = here.tool(&["consume", "trimmed", "-f", "%o "]).args(who("admin")).stdout();
    assert_eq!(offsets, "3 4 ");
}

#[test]
fn the_defaults_of_the_new_cluster_do_not_shorten_retention() {
    let (there, here) = (Setting::new(&["log.retention.ms=-1"]), Setting::new(&[]));
    there.fill("new", "1", "k:1\n");
    there.fill("existing", "1", "k:2\n");
    here.says(&["topic", "create", "existing", "-n", "1"]);
    let first = import(&here, &there, &[]);
    assert_eq!(first.code, Some(1), "{first}");
    assert!(first.stdout.contains("to keep its retention: retention.ms=-1"), "{first}");
    assert!(here.says(&["config", "get", "topic:new"]).contains("retention.ms"));
    assert!(first.stderr.contains("ottla config set topic:existing retention.ms=-1"), "{first}");
    assert_eq!(here.says(&["consume", "existing"]), "");

    here.says(&["config", "set", "topic:existing", "retention.ms=-1"]);
    let second = import(&here, &there, &[]);
    assert_eq!(second.code, Some(0), "{second}");
    assert_eq!(here.says(&["consume", "existing"]), "2\n");
}

#[test]
fn the_defaults_of_the_new_cluster_do_not_reject_or_change_new_records() {
    let there = Setting::new(&["message.max.bytes=3000000", "log.message.timestamp.type=LogAppendTime"]);
    let here = Setting::new(&["unclean.leader.election.enable=true"]);
    there.fill("new", "1", "k:1\n");
    there.fill("existing", "1", "k:2\n");
    here.says(&["topic", "create", "existing", "-n", "1"]);
    let needed = [
        "max.message.bytes=3000000",
        "message.timestamp.type=LogAppendTime",
        "unclean.leader.election.enable=false",
    ];
    let first = import(&here, &there, &[]);
    assert_eq!(first.code, Some(1), "{first}");
    assert!(first.stdout.contains(&format!("to match the old cluster: {}", needed.join(", "))), "{first}");
    assert!(first.stderr.contains(&format!("config set topic:existing {}", needed.join(" "))), "{first}");
    here.tool(&["produce", "new"]).stdin("x".repeat(1_200_000)).succeeds();

    here.says(&["config", "set", "topic:existing", "max.message.bytes=1000", needed[1], needed[2]]);
    let second = import(&here, &there, &["existing"]);
    assert_eq!(second.code, Some(0), "{second}");
    assert!(
        second.stdout.contains("less safe than the old cluster's: max.message.bytes=3000000"),
        "{second}"
    );
}

#[test]
fn a_source_that_was_recreated_between_runs_is_refused() {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    // The new topics begin with the same record, so only their ids tell them from the old ones.
    let create = |topic: &str| {
        there.says(&["topic", "create", topic, "-n", "1"]);
        there.says(&["produce", topic, "--value", "same", "--timestamp", "@1234"]);
    };
    here.says(&["topic", "create", "existing", "-n", "1"]);
    for topic in ["new", "existing"] {
        create(topic);
    }
    assert_eq!(import(&here, &there, &[]).code, Some(0));
    assert!(!here.says(&["config", "get", "topic:new"]).contains("ottla.import"));
    for topic in ["new", "existing"] {
        there.says(&["topic", "delete", topic, "--yes"]);
        create(topic);
        there.says(&["produce", topic, "--value", "other"]);
    }
    for more in [&[][..], &["--dry-run"], &["--only", "groups"]] {
        let refused = import(&here, &there, more);
        assert_eq!(refused.code, Some(1), "{refused}");
        assert_eq!(refused.stderr.matches("deleted and recreated").count(), 2, "{refused}");
    }
    assert_eq!(here.says(&["consume", "new"]), "same\n");

    here.says(&["topic", "delete", "new", "--yes"]);
    assert_eq!(import(&here, &there, &["new"]).code, Some(0));
    assert_eq!(here.says(&["consume", "new"]), "same\nother\n");
}

#[test]
fn a_topic_that_is_recreated_during_a_run_is_no_longer_copied() {
    let (there, here) = (Setting::new(&[]), Setting::new(&[]));
    for topic in ["source", "target", "untouched"] {
        there.fill(topic, "1", "k:old\n");
    }
    let log = here.home.path().join("said");
    let follower = here.tool(&["import", "--from", &there.address(), "--follow"]);
    let mut follower = follower.spawn_logging(std::fs::File::create(&log).unwrap());
    let said = || std::fs::read_to_string(&log).unwrap();
    wait::until("everything is copied", || said().contains("To switch"));

    // The import must not see the moment in which a topic is missing.
    signal_group(&follower, "STOP");
    there.says(&["topic", "delete", "source", "--yes"]);
    there.fill("source", "1", "k:new\nk:new\n");
    here.says(&["topic", "delete", "target", "--yes"]);
    here.says(&["topic", "create", "target", "-n", "1"]);
    for topic in ["target", "untouched"] {
        there.says(&["produce", topic, "--value", "later"]);
    }
    signal_group(&follower, "CONT");

    wait::until("both topics are reported", || said().matches("deleted and recreated").count() >= 2);
    wait::until("the third is copied", || here.says(&["consume", "untouched"]) == "old\nlater\n");
    signal(&follower, "INT");
    assert_eq!(follower.wait().unwrap().code(), Some(1), "{}", said());
    assert_eq!(here.says(&["consume", "source"]), "old\n");
    assert_eq!(here.says(&["consume", "target"]), "");
}
