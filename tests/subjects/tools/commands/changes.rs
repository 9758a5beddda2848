//! What the plans of topics, groups and transactions prevent.

use std::io::Write as _;

use serde_json::json;
use tests::wait::until;

use super::Fixture;

#[test]
fn an_abort_in_one_partition_ends_the_whole_live_transaction() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "ledger", "-n", "2"]);
    let mut producer = fixture.tool(&["produce", "ledger", "--json", "--txn", "transfer"]).spawn_with_input();
    let mut input = producer.stdin.take().unwrap();
    for (partition, value) in ["debit", "credit"].into_iter().enumerate() {
        writeln!(input, "{}", json!({ "partition": partition, "value": value })).unwrap();
    }
    until("both records are written", || {
        fixture.json(&["txn", "producers", "ledger"]).0["items"][1]["open_since_offset"] == 0
    });
    let asked = fixture.fails(&["txn", "abort", "ledger:0"], 2);
    assert!(asked.stderr.contains("transfer in 2 partitions (ledger-0, ledger-1)"), "{asked}");
    fixture.stdout_of(&["txn", "abort", "ledger:0", "--yes"]);
    drop(input);
    assert!(!producer.wait().unwrap().success(), "the producer is fenced");
    assert_eq!(fixture.stdout_of(&["consume", "ledger", "--committed"]), "");
    assert_eq!(fixture.stdout_of(&["txn", "abort", "ledger"]), "");
}

#[test]
fn more_partitions_are_confirmed_only_for_a_topic_with_keys() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "keyed", "plain", "-n", "3"]);
    fixture.stdout_of(&["produce", "plain", "--value", "x"]);
    fixture.stdout_of(&["topic", "add-partitions", "plain", "--to", "4"]);
    let lines: String = (0..40).map(|number| format!("customer-{number}:x\n")).collect();
    fixture.tool(&["produce", "keyed", "-K", ":", "--partitioner", "crc32"]).stdin(lines).succeeds();
    let grow = ["topic", "add-partitions", "keyed", "--to", "4"];
    let asked = fixture.fails(&grow, 2);
    assert!(asked.stderr.contains("About 75 % of all keys") && asked.stderr.contains("crc32"), "{asked}");
    assert_eq!(fixture.tool(&grow).arg("--yes").stdout(), "topic keyed has 4 partitions\n");
}

#[test]
fn a_seek_does_not_create_a_misspelled_group() {
    let fixture = Fixture::new(&[]);
    fixture.fill("orders", "1", "a:1\n");
    let seek = |group: &str| fixture.tool(&["group", "seek", group, "--topic", "orders", "--to", "end"]);
    assert!(seek("billing").fails().stderr.contains("does not exist, and is created"));
    seek("billing").arg("--yes").succeeds();
    seek("billing").succeeds();
    for option in ["--yes", "--dry-run"] {
        let refused = seek("biling").arg(option).fails();
        assert!(refused.code == Some(1) && refused.stderr.contains("did you mean billing?"), "{refused}");
    }
    seek("billings").arg("--create").succeeds();
    assert_eq!(fixture.stdout_of(&["group", "list", "-o", "name"]), "billing\nbillings\n");
}

#[test]
fn an_existing_topic_is_compared_with_the_requested_one() {
    let fixture = Fixture::new(&[]);
    let create = |options: &str| {
        fixture.tool(&["topic", "create", "t", "--if-not-exists"]).args(options.split(' ')).stdout()
    };
    create("-n 2 --set retention.ms=1d");
    assert_eq!(create("-n 2 -r 1 --set retention.ms=24h --set cleanup.policy=delete"), "t exists\n");
    assert_eq!(
        create("-n 3 --set cleanup.policy=compact"),
        "t exists, but differs: it has 2 partitions, not 3; cleanup.policy is delete, not compact\n"
    );
}

#[test]
fn a_plan_takes_what_the_user_cannot_see_into_account() {
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"admin\" user_ops=\"ops\";",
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
        "acl create --principal User:ops --operation All --resource cluster --resource topic:seen",
        "acl create --principal User:ops --operation AlterConfigs --resource topic:hidden",
    ] {
        run("admin", line).succeeds();
    }
    let mut producer = run("admin", "produce seen --txn transfer").spawn_with_input();
    writeln!(producer.stdin.as_mut().unwrap(), "debit").unwrap();
    until("the transaction is open", || {
        run("admin", "txn producers seen -o json").stdout().contains("\"open_since_offset\":0")
    });
    for (line, code, reason) in [
        ("txn abort seen --yes", 1, "Describe permission on all transactional ids"),
        ("config set topic:hidden retention.ms=1d", 2, "Failed to check which records this deletes"),
        ("config set brokers log.retention.ms=1d", 2, "Topics whose settings you may not describe"),
    ] {
        let finished = run("ops", line).fails();
        assert!(finished.code == Some(code) && finished.stderr.contains(reason), "{line}: {finished}");
    }
    run("ops", "config set topic:hidden retention.ms=30d").succeeds();
    run("ops", "config set brokers log.retention.ms=30d").succeeds();
    drop(producer.stdin.take());
    assert!(producer.wait().unwrap().success());
}
