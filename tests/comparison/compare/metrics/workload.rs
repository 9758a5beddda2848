//! The workload. Each node has the same part in every run, whichever id it has.

use std::process::Child;
use std::time::{SystemTime, UNIX_EPOCH};

use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use testkit::RawBatch;
use testkit::requests::{ConfigResource, assigned_topic, fetch, produce, with_configs};
use tests::cluster::Cluster;
use tests::tool::end;
use tests::wait::until;

pub(super) const CONFIG: [&str; 11] = [
    "group.consumer.session.timeout.ms=1800000",
    "group.consumer.max.session.timeout.ms=1800000",
    "auto.create.topics.enable=false",
    "auto.leader.rebalance.enable=false",
    "min.insync.replicas=2",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
    "log.cleaner.backoff.ms=500",
];
pub(super) const STAGES: [&str; 5] = ["setup", "traffic", "failure", "return", "move"];
/// The batches that each partition of `orders` gets. Each has [`VALUES`].
pub(super) const BATCHES: i64 = 50;
pub(super) const VALUES: [&str; 4] = ["first", "second", "third", "fourth"];
/// The offset that the group `lagging` commits in `orders-0`.
pub(super) const COMMITTED: i64 = 40;
pub(super) const RECORD_AGE_MS: i64 = 600_000;

/// Node `a` is the first active controller, and later fails. Node `b` is the coordinator, and `c` the target of a move.
#[derive(Clone, Copy)]
pub(super) struct Nodes([i32; 3]);

impl Nodes {
    pub(super) fn part_of(self, id: i32) -> &'static str {
        ["a", "b", "c"][self.0.iter().position(|it| *it == id).unwrap()]
    }

    pub(super) fn running(self, cluster: &Cluster) -> impl Iterator<Item = i32> {
        self.0.into_iter().filter(|id| cluster.is_running(*id))
    }
}

/// Calls `observe` after each of the [`STAGES`].
pub(super) fn run(mut cluster: Cluster, observe: &mut dyn FnMut(&str, &Cluster, Nodes)) {
    let first = cluster.active_controller();
    let nodes = Nodes([first, first % 3 + 1, (first + 1) % 3 + 1]);
    let [a, b, c] = nodes.0;
    create_topics(&cluster, nodes);
    observe(STAGES[0], &cluster, nodes);

    write_and_read(&cluster, nodes);
    let consumer = start_applications(&cluster, b);
    observe(STAGES[1], &cluster, nodes);

    cluster.kill(a);
    let orders = |cluster: &Cluster, by| cluster.partitions(by, "orders");
    until("the ISRs have shrunk", || {
        [b, c].iter().all(|by| orders(&cluster, *by).iter().all(|it| it.isr_nodes.len() == 2))
    });
    observe(STAGES[2], &cluster, nodes);

    cluster.connect(b).produce(&produce("strict", 0, batch().encode())).unwrap_err();
    cluster.restart(a);
    until("the ISRs have grown", || orders(&cluster, b).iter().all(|it| it.isr_nodes.len() == 3));
    observe(STAGES[3], &cluster, nodes);

    let set =
        |resource: &str, setting| cluster.ottla(&["config", "set", resource, setting, "--yes"]).succeeds();
    set(&format!("broker:{c}"), "follower.replication.throttled.rate=1");
    set("topic:moved", "follower.replication.throttled.replicas=*");
    cluster.ottla(&["partition", "move", "moved:0", "--to", &format!("{b},{c}"), "--yes"]).succeeds();
    observe(STAGES[4], &cluster, nodes);
    end(consumer);
}

#[expect(clippy::disallowed_methods, reason = "the dashboard shows the records' age")]
pub(super) fn batch() -> RawBatch {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    RawBatch::of(&VALUES, i64::try_from(now_ms).unwrap() - RECORD_AGE_MS)
}

fn create_topics(cluster: &Cluster, Nodes([a, b, c]): Nodes) {
    cluster.create_topic(assigned_topic("orders", &[&[a, b, c], &[b, c, a], &[c, a, b]]));
    cluster
        .create_topic(with_configs(assigned_topic("strict", &[&[b, a, c]]), &[("min.insync.replicas", "3")]));
    // Two replicas are fewer than this minimum.
    cluster.create_topic(with_configs(assigned_topic("pair", &[&[c, b]]), &[("min.insync.replicas", "3")]));
    cluster.create_topic(with_configs(assigned_topic("alone", &[&[a]]), &[("max.message.bytes", "200")]));
    cluster.create_topic(with_configs(assigned_topic("moved", &[&[b]]), &[("min.insync.replicas", "1")]));
    for topic in ["jobs", "payments"] {
        cluster.create_topic(assigned_topic(topic, &[&[b, c, a]]));
    }
    for (topic, policy) in [
        ("__consumer_offsets", "compact"),
        ("__transaction_state", "compact"),
        ("__share_group_state", "delete"),
    ] {
        cluster
            .create_topic(with_configs(assigned_topic(topic, &[&[b, c, a]]), &[("cleanup.policy", policy)]));
    }
}

/// Sends each request once, so that the counts are exact.
fn write_and_read(cluster: &Cluster, Nodes([a, b, c]): Nodes) {
    for (partition, leader) in (0..).zip([a, b, c]) {
        let mut client = cluster.connect(leader);
        for _ in 0..BATCHES {
            client.produce(&produce("orders", partition, batch().encode())).unwrap();
        }
        assert_eq!(client.fetch(&fetch("orders", partition, 0, 1 << 20)).error_code, 0);
    }
    let mut client = cluster.connect(b);
    let large = "x".repeat(500_000);
    for _ in 0..30 {
        let batch = RawBatch::of(&[&large], batch().base_timestamp);
        client.produce(&produce("moved", 0, batch.encode())).unwrap();
    }
    client.produce(&produce("jobs", 0, batch().encode())).unwrap();
    // The errors that a client causes: the wrong broker, topic, offset, checksum and size.
    client.produce(&produce("orders", 0, batch().encode())).unwrap_err();
    client.produce(&produce("missing", 0, batch().encode())).unwrap_err();
    client.produce(&produce("orders", 1, RawBatch { crc: Some(1), ..batch() }.encode())).unwrap_err();
    assert_ne!(client.fetch(&fetch("orders", 1, 9_999, 1_000)).error_code, 0);
    assert_ne!(client.fetch(&fetch("missing", 0, 0, 1_000)).error_code, 0);
    let too_large = RawBatch::of(&[&large], batch().base_timestamp);
    cluster.connect(a).produce(&produce("alone", 0, too_large.encode())).unwrap_err();
    cluster.ottla(&["topic", "trim", "orders:2", "--before", "20", "--yes"]).succeeds();
}

/// Returns the consumer that keeps running.
fn start_applications(cluster: &Cluster, coordinator: i32) -> Child {
    let ottla = |args: &[&str]| cluster.ottla_via(coordinator, args);
    let mut client = cluster.client();
    client.commit_offset("lagging", "orders", 0, COMMITTED);
    ottla(&["produce", "payments", "--txn", "payer"]).stdin("a\n").succeeds();
    client.set_configs(ConfigResource::Group, "workers", &[("share.auto.offset.reset", "earliest")]);
    for verdict in ["accept", "reject", "release"] {
        ottla(&["consume", "jobs", "--share-group", "workers", "-n", "1", "--ack", verdict]).succeeds();
    }
    let mut heartbeat = ConsumerGroupHeartbeatRequest {
        group_id: "modern".into(),
        member_id: "member".into(),
        rebalance_timeout_ms: 600_000,
        subscribed_topic_names: Some(vec!["payments".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    until("the member has its assignment", || {
        let response = cluster.connect(coordinator).answer(&heartbeat, 1);
        (heartbeat.member_epoch, heartbeat.topic_partitions) = (response.member_epoch, None);
        response.assignment.is_some_and(|it| !it.topic_partitions.is_empty())
    });
    ottla(&["consume", "payments", "--follow", "--from", "start", "-g", "classic"])
        .spawn_logging(tempfile::tempfile().unwrap())
}
