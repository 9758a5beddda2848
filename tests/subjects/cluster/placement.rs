//! Placement and its upkeep with more brokers than replicas.

use serde_json::{Value, json};
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::wait::until;

fn items(cluster: &Cluster, line: &str) -> Vec<Value> {
    let output = cluster.ottla_via(1, &[]).args(line.split(' ')).args(["-o", "json"]).stdout();
    serde_json::from_str::<Value>(&output).unwrap()["items"].as_array().unwrap().clone()
}

fn column(cluster: &Cluster, line: &str, key: &str) -> Value {
    items(cluster, line).iter().map(|item| item[key].clone()).collect()
}

fn await_column(cluster: &Cluster, line: &str, key: &str, expected: &Value) {
    until(&format!("{key} of `{line}` is {expected}"), || column(cluster, line, key) == *expected);
}

#[test]
fn one_command_changes_the_replication_factor_and_tiny_batches_continue() {
    let settings = ["ottla.controller.batch.partitions=2", "leader.imbalance.check.interval.seconds=1"];
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &settings);
    cluster.client().create_topic(assigned_topic("t", &[&[1][..]; 12]));
    cluster.ottla(&["produce", "t", "--value", "kept"]).succeeds();
    await_column(&cluster, "broker list", "leads", &json!([12, 0, 0]));
    let refused = cluster.ottla(&["partition", "move", "t", "--replicas", "4", "--yes"]).fails();
    assert!(refused.stderr.contains("only 3 brokers can hold its 4 replicas"), "{refused}");

    items(&cluster, "partition move t --replicas 3 --yes --wait");
    await_column(&cluster, "broker list", "leads", &json!([4, 4, 4]));
    cluster.stop(3);
    await_column(&cluster, "broker list", "leads", &json!([6, 6, 0]));
    cluster.restart(3);
    await_column(&cluster, "broker list", "not_in_sync", &json!([0, 0, 0]));
    await_column(&cluster, "broker list", "leads", &json!([4, 4, 4]));

    items(&cluster, "partition move t --replicas 1 --yes --wait");
    await_column(&cluster, "broker list", "replicas", &json!([4, 4, 4]));
    assert_eq!(cluster.ottla(&["consume", "t"]).stdout(), "kept\n");
}

#[test]
fn a_stray_log_is_deleted_only_if_the_cluster_has_its_records() {
    let mut cluster = Cluster::start_with_separate_roles(2, 1, &[]);
    for name in ["diverged", "rebuilt"] {
        cluster.client().create_topic(assigned_topic(name, &[&[2, 1]]));
        cluster.ottla(&["produce", name, "--value", "on both"]).succeeds();
    }
    cluster.stop(1);
    cluster.ottla_via(2, &["produce", "diverged", "--value", "only on 2"]).succeeds();
    cluster.stop(2);
    cluster.restart(1);
    // Broker 2 had no successor, so it leads until the controller notices that it has stopped.
    until("the partitions have no leader", || {
        ["diverged", "rebuilt"].iter().all(|name| cluster.partitions(1, name)[0].leader_id == -1)
    });
    items(&cluster, "partition elect diverged rebuilt --unclean --yes");
    for name in ["diverged", "rebuilt"] {
        cluster.ottla_via(1, &["produce", name, "--value", "only on 1"]).succeeds();
        items(&cluster, &format!("partition move {name} --to 1 --yes --wait"));
    }
    cluster.restart(2);
    until("doctor reports the strays", || {
        cluster.ottla(&["doctor"]).run().stdout.contains("ottla broker strays 2 --delete")
    });

    for (options, expected) in [
        ("", json!(["redundant", "kept"])),
        (" --delete --dry-run", json!(["redundant", "kept"])),
        (" --delete --yes", json!(["deleted", "kept"])),
    ] {
        assert_eq!(column(&cluster, &format!("broker strays 2{options}"), "state"), expected);
    }
    assert_eq!(
        column(&cluster, "broker strays 2", "reason"),
        json!(["the leader lacks its last records, up to offset 1"])
    );
    assert_eq!(cluster.ottla(&["consume", "rebuilt"]).stdout(), "on both\nonly on 1\n");
}
