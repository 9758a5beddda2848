//! Brokers and controllers in processes of their own.

use protocol::messages::metadata::MetadataRequest;
use testkit::requests::topic;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

const BROKERS: [i32; 2] = [1, 2];
const SETTINGS: [&str; 3] =
    ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500", "min.insync.replicas=1"];

/// Returns the voters, and the observers that have caught up.
fn quorum(cluster: &Cluster, by: i32) -> (Vec<i32>, Vec<i32>) {
    let partition = cluster.quorum(by);
    let caught_up = partition.observers.iter().filter(|one| one.log_end_offset >= partition.high_watermark);
    let caught_up = caught_up.map(|observer| observer.replica_id).collect();
    (partition.current_voters.iter().map(|voter| voter.replica_id).collect(), caught_up)
}

fn produce(cluster: &Cluster, values: std::ops::Range<usize>) {
    let values: String = values.map(|value| format!("{value}\n")).collect();
    let produce = ["-P", "-t", "orders", "-p", "0", "-X", "acks=all"];
    Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(produce).stdin(values).succeeds();
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn brokers_follow_dedicated_controllers_and_survive_their_loss() {
    let mut cluster = Cluster::start_with_separate_roles(BROKERS.len(), 3, &SETTINGS);
    for by in BROKERS {
        wait::until("both brokers are known", || cluster.live_brokers(by) == BROKERS.len());
    }
    cluster.create_topic(topic("orders", 3, 2));
    produce(&cluster, 0..100);
    wait::until("brokers are observers", || quorum(&cluster, 1) == (vec![3, 4, 5], BROKERS.to_vec()));
    for (option, address) in [
        ("--bootstrap-server", cluster.bootstrap()),
        ("--bootstrap-controller", cluster.controller_address(4).to_string()),
    ] {
        let status =
            Tool::kafka("kafka-metadata-quorum").args([option, &address, "describe", "--status"]).stdout();
        assert!(
            status.contains("CurrentObservers:       [{\"id\": 1") && status.contains("{\"id\": 2"),
            "{status}"
        );
    }

    // The broker itself rejects a setting that it could not apply.
    let threads =
        ["--entity-type", "brokers", "--entity-name", "1", "--alter", "--add-config", "num.io.threads=99"];
    let address = cluster.address(1).to_string();
    let refused = Tool::kafka("kafka-configs").args(["--bootstrap-server", &address]).args(threads).fails();
    assert!(
        refused.stderr.contains("value should not be greater than double the current value 8"),
        "{}",
        refused.stderr
    );

    // A dedicated controller has its own settings.
    let controller =
        ["--bootstrap-controller", &cluster.controller_address(4).to_string()].map(str::to_owned);
    let of_controller = ["--entity-type", "brokers", "--entity-name", "4"];
    let limit = ["--alter", "--add-config", "max.connections=55"];
    Tool::kafka("kafka-configs").args(&controller).args(of_controller).args(limit).succeeds();
    let described =
        Tool::kafka("kafka-configs").args(&controller).args(of_controller).args(["--describe"]).stdout();
    assert!(described.contains("max.connections=55"), "{described}");

    // A controller failure causes a delay but no error.
    let first = cluster.active_controller();
    assert!(first > 2);
    cluster.kill(first);
    cluster.submit_topic(2, topic("after", 3, 2));
    assert_ne!(cluster.active_controller(), first);
    produce(&cluster, 100..200);

    // A broker that was down catches up on metadata and on its partitions.
    cluster.kill(1);
    wait::until("it is fenced", || cluster.live_brokers(2) == 1);
    produce(&cluster, 200..300);
    cluster.restart(first);
    cluster.restart(1);
    wait::until("it is back", || BROKERS.iter().all(|by| cluster.live_brokers(*by) == 2));
    cluster.create_topic(topic("again", 3, 2));
    wait::until("it is in sync", || {
        let topics =
            cluster.connect(2).answer(&MetadataRequest { topics: None, ..Default::default() }, 9).topics;
        topics.iter().flat_map(|topic| &topic.partitions).all(|partition| partition.isr_nodes.len() == 2)
    });
    let read = ["-C", "-q", "-c", "300", "-t", "orders", "-p", "0", "-o", "beginning"];
    let output = Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(read).stdout();
    let values: Vec<usize> = output.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(values, (0..300).collect::<Vec<_>>());

    // The whole cluster stops gracefully, brokers first, and restarts.
    for id in cluster.ids() {
        cluster.stop(id);
    }
    let all: Vec<i32> = cluster.ids().collect();
    cluster.start_all(&all);
    wait::until("all is there", || cluster.live_brokers(1) == 2);
    produce(&cluster, 300..301);
}
