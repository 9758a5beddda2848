//! `/caught-up` and `/safe-to-stop`, and a rolling restart that relies on them.

use model::ErrorCode;
use testkit::RawBatch;
use testkit::requests::{self, ConfigResource, assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::wait;

use crate::subjects::operations::metrics::http::get;

const TOPIC: &str = "orders";
const SETTINGS: [&str; 2] = ["broker.heartbeat.interval.ms=300", "controller.quorum.fetch.timeout.ms=1000"];

/// Writes `count` batches of 1 kB with `acks=all`. Only a change of leader is retried, so NOT_ENOUGH_REPLICAS fails the test.
fn produce(cluster: &Cluster, count: usize) {
    let request = requests::produce(TOPIC, 0, RawBatch::of(&[&"x".repeat(1_000)], 0).encode());
    for _ in 0..count {
        wait::until("a leader accepts the batch", || {
            let mut running = cluster.ids().filter(|id| cluster.is_running(*id));
            running.any(|id| match cluster.connect(id).produce(&request) {
                Ok(_) => true,
                Err(ErrorCode::NotLeaderOrFollower) => false,
                Err(error) => panic!("broker {id} answered {error}"),
            })
        });
    }
}

fn throttle(cluster: &Cluster, bytes_per_second: &str) {
    let rate = [("leader.replication.throttled.rate", bytes_per_second)];
    cluster.client().set_configs(ConfigResource::Broker, "", &rate);
}

/// Waits until the check fails for a reason that contains `text`. An election can give another reason for a moment.
fn await_refusal(cluster: &Cluster, id: i32, check: &str, text: &str) {
    wait::until(text, || {
        let refused = cluster.health(id, &[check]).run();
        assert_eq!(refused.code, Some(1), "{refused}");
        refused.stdout.contains(text)
    });
}

#[test]
fn rolling_restart_gated_by_the_probes_never_has_too_few_replicas() {
    let mut cluster = Cluster::start(3, &SETTINGS);
    let configs = [
        ("min.insync.replicas", "2"),
        ("retention.ms", "-1"),
        ("leader.replication.throttled.replicas", "*"),
    ];
    cluster.create_topic(with_configs(assigned_topic(TOPIC, &[&[1, 2, 3]]), &configs));
    // This lets one batch through every ten seconds, but does not apply to the in-sync follower.
    throttle(&cluster, "1");
    cluster.await_safe_to_stop(3);
    cluster.stop(3);
    produce(&cluster, 30);
    await_refusal(&cluster, 1, "--safe-to-stop", "needs 2 of its 3 voters, and would have 1");

    cluster.restart(3);
    wait::until("broker 3 is ready", || get(cluster.metrics_address(3), "/readyz").status == 200);
    await_refusal(
        &cluster,
        3,
        "--caught-up",
        "1 partition with an out-of-sync replica on this broker: orders-0",
    );
    let behind = get(cluster.metrics_address(3), "/caught-up");
    assert!(behind.status == 503 && behind.body.contains("\"caught_up\":false"), "{behind:?}");
    await_refusal(&cluster, 2, "--safe-to-stop", "1 partition would be below min.insync.replicas: orders-0");

    // A restarted broker now needs a moment to catch up. Either probe alone must bridge it.
    throttle(&cluster, "30000");
    cluster.await_caught_up(3);
    cluster.stop(2);
    produce(&cluster, 30);
    cluster.restart(2);
    cluster.await_safe_to_stop(1);
    cluster.stop(1);
    produce(&cluster, 1);
}

#[test]
fn dedicated_controller_is_safe_to_stop_only_while_the_others_vote() {
    let mut cluster = Cluster::start_with_separate_roles(1, 3, &SETTINGS);
    cluster.create_topic(assigned_topic(TOPIC, &[&[1]]));
    cluster.await_safe_to_stop(4);
    cluster.stop(4);
    await_refusal(&cluster, 3, "--safe-to-stop", "needs 2 of its 3 voters, and would have 1");
    let alone = cluster.health(1, &["--safe-to-stop", "--wait", "2m"]).stdout();
    assert!(alone.starts_with("safe to stop: ") && alone.contains("too few replicas"), "{alone}");

    cluster.wipe(4);
    cluster.restart(4);
    cluster.await_caught_up(4);
    cluster.await_safe_to_stop(3);
    // The quorum now depends on the vote of the new disk.
    cluster.stop(3);
    cluster.await_caught_up(1);

    cluster.kill(2);
    cluster.kill(4);
    for check in ["--caught-up", "--safe-to-stop"] {
        await_refusal(&cluster, 1, check, "active controller");
    }
    // The chart's readiness probe.
    let serving = get(cluster.metrics_address(1), "/caught-up?quorum=optional");
    assert!(serving.status == 200 && serving.body.contains("active controller"), "{}", serving.body);
}
