//! `ottla mirror` between Ottla clusters.

mod access;
mod groups;
mod logs;
mod moving;
mod status;

use std::io::Write as _;
use std::process::Child;

use client::admin::groups as groups_api;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use serde_json::Value;
use testkit::requests::{self, assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::tool::{Finished, Tool, end};
use tests::wait::until;

use super::Fixture;

/// A cluster, by its address.
#[derive(Clone)]
struct Side(String);

impl Side {
    fn tool(&self, line: &str) -> Tool {
        Tool::ottla(&self.0, &[]).args(line.split(' '))
    }

    fn says(&self, line: &str) -> String {
        self.tool(line).stdout()
    }

    fn finishes(&self, line: &str) -> Finished {
        let finished = self.tool(line).run();
        assert_eq!(finished.code, Some(0), "{finished}");
        finished
    }

    fn refuses(&self, line: &str, reason: &str) {
        let finished = self.tool(line).fails();
        assert!(finished.stderr.contains(reason), "{finished}");
    }

    fn write(&self, topic: &str, lines: &str) {
        self.tool(&format!("produce {topic}")).stdin(lines).succeeds();
    }

    fn mirror(&self, source: &Self, more: &str) -> String {
        self.says(format!("mirror create m --from {} sync.ms=200 {more}", source.0).trim_end())
    }

    fn report(&self) -> Value {
        serde_json::from_str::<Value>(&self.says("mirror describe m -o json")).unwrap()["items"][0].take()
    }

    fn topic(&self, name: &str) -> Value {
        self.report()["topics"]
            .as_array()
            .unwrap()
            .iter()
            .find(|it| it["name"] == name)
            .cloned()
            .unwrap_or_default()
    }

    #[track_caller]
    fn await_state(&self, topic: &str, state: &str) {
        until(&format!("{topic} is {state}"), || self.topic(topic)["state"] == state);
    }

    #[track_caller]
    fn await_output(&self, line: &str, expected: &str) {
        until(&format!("`{line}` prints {expected:?}"), || self.tool(line).run().stdout == expected);
    }

    #[track_caller]
    fn await_part(&self, line: &str, part: &str) {
        until(&format!("`{line}` prints {part:?}"), || self.tool(line).run().stdout.contains(part));
    }

    /// Writes a record in a transaction that stays open until the command's input is closed.
    fn open_transaction(&self, topic: &str, value: &str) -> Child {
        let mut producer = self.tool(&format!("produce {topic} --txn open")).spawn_with_input();
        writeln!(producer.stdin.as_mut().unwrap(), "{value}").unwrap();
        self.await_part(&format!("consume {topic} --uncommitted"), value);
        producer
    }

    /// Starts a member that runs until it is ended, and waits until it has committed `offset`.
    fn member(&self, topic: &str, group: &str, offset: i64) -> Child {
        let member = self
            .tool(&format!("consume {topic} --group {group} --from start -f %v\\n --follow"))
            .spawn_logging(tempfile::tempfile().unwrap());
        until("the member has committed", || self.group_offset(group) == Some(offset));
        member
    }

    /// Joins a group with a member that commits `offset` and reads nothing. It stays for longer than a test takes.
    fn member_at(&self, topic: &str, group: &str, offset: i64) {
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            let cluster = self.client();
            groups_api::commit(&cluster, group, &[(topic.to_owned(), 0, offset)])
                .await
                .unwrap()
                .remove(0)
                .1
                .unwrap();
            let join = ConsumerGroupHeartbeatRequest {
                group_id: group.into(),
                member_id: "idle".into(),
                rebalance_timeout_ms: 300_000,
                subscribed_topic_names: Some(vec![topic.into()]),
                topic_partitions: Some(Vec::new()),
                ..Default::default()
            };
            let joined =
                cluster.send_to_coordinator(client::CoordinatorKind::Group, group, &join).await.unwrap();
            assert_eq!(joined.error_code, 0);
        });
    }

    fn client(&self) -> client::Cluster {
        let (host, port) = self.0.rsplit_once(':').unwrap();
        client::Cluster::new(client::ClientOptions::new(host, port.parse().unwrap()))
    }

    fn group_offset(&self, group: &str) -> Option<i64> {
        let described = self.tool(&format!("group lag {group} --partitions -o json")).run().stdout;
        serde_json::from_str::<Value>(&described).unwrap()["items"][0]["committed"].as_i64()
    }
}

fn start(overrides: &[&str]) -> (Fixture, Side) {
    let fixture = Fixture::new(
        &[&["offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"], overrides].concat(),
    );
    let side = Side(fixture.address());
    (fixture, side)
}

fn numbers(range: std::ops::Range<i32>) -> String {
    range.map(|number| number.to_string() + "\n").collect()
}

#[test]
fn a_mirror_follows_its_source_and_has_no_other_writer() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1 --set retention.ms=86400000");
    east.write("t", &numbers(0..100));
    east.says("topic trim t --before 7 --yes");
    east.says("consume t --group g --from start -n 43");
    assert_eq!(west.mirror(&east, "--dry-run"), "would create mirror m with 1 topic: t\n");
    west.refuses("mirror describe m", "m");
    west.refuses(&format!("mirror create m --from {}", west.0), "has the id of this cluster");
    west.refuses(&format!("mirror create m --from {} sync=1", east.0), "sync.ms");
    west.mirror(&east, "");
    west.await_output("consume t", &numbers(7..100));
    until("the group has its offset", || west.group_offset("g") == Some(50));
    assert!(west.says("config get topic:t").contains("86400000"));
    for change in ["produce t --value x", "topic alter t -n 2"] {
        west.refuses(change, "mirror m");
    }
    west.refuses("topic trim t --before 9 --yes", "POLICY_VIOLATION");
    west.refuses("mirror delete m", "mirrored");

    // The source is idle apart from these changes.
    east.says("topic trim t --before 60 --yes");
    east.says("group seek g --to 70 --yes");
    east.says("topic alter t -n 1");
    east.says("topic create new -n 1");
    east.says("produce t --partition 1 --value 100");
    west.await_output("consume t:0", &numbers(60..100));
    west.await_output("consume t:1", "100\n");
    west.await_state("new", "mirroring");
    until("the group follows the reset", || west.group_offset("g") == Some(70));
    assert_eq!(west.says("mirror verify m"), "no difference in 2 topics with 3 partitions\n");

    west.says("mirror pause m new");
    east.write("new", "a\n");
    assert_eq!(west.topic("new")["state"], "paused");
    let verified = west.tool("mirror verify m new").fails();
    assert!(
        verified.stdout.contains("new-0: it has offsets 0 to 0 here, and 0 to 1 in the source"),
        "{verified}"
    );
    west.says("mirror resume m new");
    west.await_output("consume new", "a\n");
    east.says("topic delete new --yes");
    west.await_state("new", "failed");
    assert_eq!(west.says("consume new"), "a\n");
    west.await_part("doctor", "Mirror m does not copy new-0");
}

#[test]
fn a_failover_aborts_open_transactions_and_admits_new_producers() {
    let ((mut source, east), (target, west)) = (start(&[]), start(&[]));
    east.says("topic create t -n 1");
    // Both clusters have issued the same producer id.
    west.says("topic create own -n 1");
    west.write("own", "x\n");
    east.write("t", "a\n");
    let producer = east.open_transaction("t", "open");
    west.mirror(&east, "");
    west.await_output("consume t --uncommitted", "a\nopen\n");
    source.broker.kill();
    end(producer);
    until("the lag is unknown", || west.topic("t")["lag"].is_null());
    assert!(west.says("mirror describe m").contains("unknown"));
    let _target = target.broker.kill_and_restart();
    assert_eq!(west.says("mirror failover m --yes"), "t is writable; 1 open transaction aborted\n");
    for value in ["b\n", "c\n"] {
        west.write("t", value);
    }
    assert_eq!(west.says("consume t --committed"), "a\nb\nc\n");
    west.says("mirror delete m");
    assert_eq!(west.says("mirror list -o name"), "");
}

#[test]
fn a_diverged_partition_fails_until_it_is_resynced() {
    let mut source = Cluster::start_with_separate_roles(3, 1, &["offsets.topic.num.partitions=1"]);
    let configs = [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")];
    source.create_topic(with_configs(assigned_topic("t", &[&[1, 2]]), &configs));
    let (east, (_running, west), (mut stopped, north)) =
        (Side(source.address(3).to_string()), start(&[]), start(&[]));
    east.write("t", "a\n");
    source.stop(2);
    east.write("t", "lost\n");
    for target in [&west, &north] {
        target.mirror(&east, "");
        target.await_output("consume t", "a\nlost\n");
    }
    stopped.broker.stop();
    source.stop(1);
    source.restart(2);
    until("broker 2 leads", || source.partitions(3, "t")[0].leader_id == 2);
    east.write("t", "b\nc\n");
    let _restarted = stopped.broker.restart();
    for target in [&west, &north] {
        target.await_state("t", "failed");
        assert_eq!(target.says("consume t"), "a\nlost\n");
        assert_eq!(target.says("mirror resync m --yes"), "resyncing t\n");
        target.await_output("consume t", "a\nb\nc\n");
        assert_eq!(target.says("consume t.unmirrored"), "lost\n");
    }
}

#[test]
fn a_prefix_renames_topics_and_a_cycle_is_not_copied() {
    let ((_source, east), (_target, west)) = (start(&[]), start(&[]));
    for (side, value) in [(&east, "east\n"), (&west, "west\n")] {
        side.says("topic create t -n 1");
        side.write("t", value);
    }
    west.refuses(&format!("mirror create m --from {}", east.0), "Nothing was changed");
    west.mirror(&east, "prefix=east.");
    west.await_output("consume east.t", "east\n");
    east.mirror(&west, "prefix=west.");
    east.await_output("consume west.t", "west\n");
    east.says("topic create later -n 1");
    west.await_state("east.later", "mirroring");
    assert_eq!(east.says("topic list -o name"), "later\nt\nwest.t\n");
    assert_eq!(west.says("topic list -o name"), "east.later\neast.t\nt\n");
}

#[test]
fn the_registry_serves_mirrored_schemas_and_accepts_new_ones_after_the_failover() {
    let registry = ["ottla.registry.listener=127.0.0.1:0"];
    let ((source, east), (_target, west)) = (start(&registry), start(&registry));
    let register = |side: &Side, subject: &str, kind: &str| -> Finished {
        let file = source.home.path().join("schema.avsc");
        std::fs::write(&file, format!("\"{kind}\"")).unwrap();
        side.tool(&format!("schema register {subject} -o json")).arg(file).run()
    };
    let id = |finished: Finished| {
        serde_json::from_str::<Value>(&finished.stdout).unwrap()["items"][0]["id"].as_i64()
    };
    assert_eq!(id(register(&east, "a", "int")), Some(1));
    west.mirror(&east, "");
    west.await_part("schema list -o name", "a\n");
    assert_eq!(id(register(&west, "a", "int")), Some(1));
    let refused = register(&west, "b", "long");
    assert!(refused.code == Some(1) && refused.stdout.contains("mirror"), "{refused}");
    west.says("mirror failover m --yes");
    let issued = id(register(&west, "b", "long")).unwrap();
    assert!(issued > 100_000, "the source may have issued {issued}");
    assert_eq!(id(register(&west, "c", "float")), Some(issued + 1));

    assert_eq!(id(register(&east, "d", "double")), Some(2));
    west.says("mirror revert m --yes");
    west.await_output("schema list -o name", "a\nd\n");
    west.await_state("_schemas", "mirroring");
    west.says("mirror promote m --reverse");
    assert_eq!(id(register(&west, "d", "double")), Some(2));

    // A mirror that never saw `_schemas`.
    let ((_empty, north), (_late, south)) = (start(&[]), start(&registry));
    north.says("topic create t -n 1");
    south.mirror(&north, "");
    south.await_state("t", "mirroring");
    south.says("mirror failover m --yes");
    assert!(id(register(&south, "a", "int")) > Some(100_000));
}

#[test]
#[ignore = "takes a minute, and prints a time"]
#[expect(clippy::disallowed_methods, reason = "the time is only printed")]
fn five_thousand_topics_are_mirrored_and_failed_over() {
    let ((source, east), (_target, west)) = (start(&[]), start(&[]));
    for part in 0..5 {
        let topics = (0..1_000).map(|index| requests::topic(&format!("t-{part}-{index}"), 1, 1));
        source.broker.connect().answer(&requests::create_topics(topics), 7);
    }
    west.mirror(&east, "");
    let count = |state: &str| {
        west.report()["topics"].as_array().unwrap().iter().filter(|it| it["state"] == state).count()
    };
    tests::wait::within(std::time::Duration::from_secs(300), "all are mirrored", || {
        count("mirroring") == 5_000
    });
    let started = std::time::Instant::now();
    west.says("mirror failover m --yes");
    println!("the failover took {:.1?}", started.elapsed());
    assert_eq!(count("failed-over"), 5_000);
}
