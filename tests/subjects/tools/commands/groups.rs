//! `ottla group` and `ottla consume --group`.

use std::io::{BufRead as _, BufReader};

use tests::tool::signal;
use tests::wait;

use super::Fixture;

#[test]
fn a_limit_on_the_lag_fails_while_a_topic_of_the_group_is_hidden() {
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin\" user_monitor=\"monitor\";",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let run = |user: &str, line: &str| {
        let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN";
        let line = format!("{line} {login} -X sasl.username={user} -X sasl.password={user}");
        fixture.tool(&line.split(' ').collect::<Vec<_>>())
    };
    for line in [
        "topic create seen hidden -n 1",
        "produce seen --value 1",
        "produce hidden --value 1",
        "consume seen hidden --group billing",
        "share seek jobs hidden --to start --yes",
        "produce hidden --value 2",
        "acl create --principal User:monitor --operation Read --resource group:* --resource topic:seen",
    ] {
        run("admin", line).succeeds();
    }
    for line in ["group lag billing --max-lag 0", "group lag --max-time 1h", "group lag jobs --max-lag 0"] {
        let failed = run("monitor", line).fails();
        assert!(failed.stderr.contains("omits topics that you may not describe"), "{failed}");
    }
    let shown = run("monitor", "group lag billing").run();
    assert_eq!(shown.code, Some(0), "{shown}");
    assert!(shown.stderr.contains("warning: the lag of group billing omits"), "{shown}");
    run("monitor", "group lag billing --max-lag 0 --topic seen").succeeds();
    run("admin", "group lag billing --max-lag 1").succeeds();
}

#[test]
fn group_commits_only_the_records_it_printed() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\nd:4\n");
    assert_eq!(fixture.stdout_of(&["consume", "orders", "--group", "billing", "-n", "3"]), "1\n2\n3\n");
    let (lag, code) = fixture.json(&["group", "lag", "billing"]);
    assert_eq!((code, &lag["items"][0]["lag"]), (Some(0), &1.into()), "{lag}");
    fixture.fails(&["group", "lag", "billing", "--max-lag", "0"], 1);
    assert_eq!(fixture.stdout_of(&["consume", "orders", "--group", "billing"]), "4\n");
    assert_eq!(fixture.json(&["group", "lag", "billing", "--max-lag", "0"]).1, Some(0));
}

#[test]
fn time_lag_is_the_age_of_the_next_record() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "orders"]);
    for (value, time) in [("1", "3h ago"), ("2", "2h ago")] {
        fixture.stdout_of(&["produce", "orders", "--value", value, "--timestamp", time]);
    }
    fixture.stdout_of(&["consume", "orders", "--group", "billing", "-n", "1"]);
    let (lag, _) = fixture.json(&["group", "lag", "--sample", "100ms"]);
    let item = &lag["items"][0];
    let behind = item["behind_seconds"].as_u64().unwrap();
    assert!((7_200..7_300).contains(&behind), "{lag}");
    assert_eq!(item["caught_up_in"], "never", "{lag}");
    fixture.fails(&["group", "lag", "--max-time", "1h"], 1);
}

#[test]
fn group_is_reset_copied_and_deleted() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\nb:2\nc:3\n");
    fixture.stdout_of(&["consume", "orders", "--group", "one"]);
    let seek = |args: &[&str]| fixture.stdout_of(&[&["group", "seek"], args].concat());
    assert_eq!(seek(&["one", "--to", "-2", "--dry-run"]), "would move orders-0 from 3 to 1\n");
    assert_eq!(seek(&["one", "--to", "start", "--yes"]), "moved orders-0 from 3 to 0\n");
    assert_eq!(seek(&["one", "--by", "2", "--yes"]), "moved orders-0 from 0 to 2\n");
    assert_eq!(seek(&["two", "--to-group", "one", "--yes"]), "moved orders-0 to 2\n");
    assert_eq!(fixture.stdout_of(&["consume", "orders", "--group", "two"]), "3\n");
    assert_eq!(fixture.stdout_of(&["group", "list", "-o", "name"]), "one\ntwo\n");
    let (answer, code) = fixture.json(&["group", "delete", "one", "nobody", "--yes"]);
    assert_eq!((code, &answer["items"][0]["group"]), (Some(1), &"one".into()), "{answer}");
    assert_eq!(answer["errors"][0]["code"], "GROUP_ID_NOT_FOUND", "{answer}");
}

#[test]
fn members_share_the_partitions_and_take_over_from_each_other() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "orders", "-n", "4"]);
    let consume = ["consume", "orders", "--group", "billing", "--follow", "--from", "start", "--yes"];
    let mut members = [fixture.tool(&consume).spawn(), fixture.tool(&consume).spawn()];
    let shares = || {
        let (group, _) = fixture.json(&["group", "describe", "billing"]);
        let members = group["items"][0]["members"].as_array().cloned().unwrap_or_default();
        members.iter().map(|member| member["partitions"].as_array().unwrap().len()).collect::<Vec<_>>()
    };
    wait::until("both members have two partitions", || shares() == [2, 2]);
    // The member commits and leaves, and the other one gets all partitions immediately.
    signal(&members[0], "INT");
    assert!(members[0].wait().unwrap().success());
    wait::until("the other member has all partitions", || shares() == [4]);
    for partition in ["0", "1", "2", "3"] {
        fixture.stdout_of(&["produce", "orders", "--value", partition, "--partition", partition]);
    }
    let lines = BufReader::new(members[1].stdout.as_mut().unwrap()).lines();
    let mut read: Vec<String> = lines.take(4).map(Result::unwrap).collect();
    read.sort();
    assert_eq!(read, ["0", "1", "2", "3"]);
    signal(&members[1], "INT");
    assert!(members[1].wait().unwrap().success());
    assert_eq!(fixture.json(&["group", "lag", "billing", "--max-lag", "0"]).1, Some(0));
}
