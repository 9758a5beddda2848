//! Drills for the alerts about nodes and replicas.

use std::time::Duration;

use client::admin::balancing::{self, NodeChange, Throttle};
use client::admin::partitions;
use findings::checks::*;
use model::BrokerId;
use tokio::time::sleep;
use virtual_os::Link;

use super::Drill;
use crate::plan::{BROKER_PORT, CONTROLLER_PORT, host};
use crate::scenario::step;
use crate::twins::start_all;

pub(super) async fn lost_nodes(drill: &Drill) {
    drill.start(&[]).await;
    drill.create("strict", &[1, 2, 3], &[("min.insync.replicas", "3")]).await;
    drill.create("alone", &[3], &[]).await;
    drill.stay_quiet(1).await;
    drill.world.node(3).kill();
    let of_one = [
        CONTROLLER_DOWN,
        BROKER_DOWN,
        BROKER_UNREACHABLE,
        PARTITIONS_OFFLINE,
        UNDER_MIN_ISR,
        UNDER_REPLICATED,
    ];
    drill.fire(12, &of_one, &[]).await;
    drill.world.node(2).kill();
    drill.fire(3, &[NO_ACTIVE_CONTROLLER], &of_one).await;
    start_all(&drill.world).await;
    drill.clear(2).await;
}

pub(super) async fn unstable_replicas(drill: &Drill) {
    drill.start(&[("min.insync.replicas", "1"), ("replica.lag.time.max.ms", "3000")]).await;
    drill.create("events", &[1, 2], &[]).await;
    drill.stay_quiet(1).await;
    let [leader, follower] = [1, 2].map(|id| drill.world.node(id).machine);
    for _ in 0..11 {
        leader.set_link(follower, Link { loss: 100, ..Link::default() });
        drill.write("events", 1).await;
        leader.set_link(follower, Link::default());
        start_all(&drill.world).await;
        sleep(Duration::from_secs(30)).await;
    }
    drill.fire(1, &[ISR_FLAPPING], &[]).await;

    drill.stop(2).await;
    drill.write("events", 1).await;
    drill.stop(1).await;
    drill.world.node(2).start();
    sleep(Duration::from_secs(15)).await;
    partitions::elect(&drill.world.client().cluster(), None, true).await.unwrap();
    start_all(&drill.world).await;
    drill.fire(1, &[UNCLEAN_ELECTION], &[ISR_FLAPPING]).await;
    drill.clear(26).await;
}

pub(super) async fn unfinished_administration(drill: &Drill) {
    drill.start(&[]).await;
    drill.create("large", &[2], &[]).await;
    drill.write("large", 100).await;
    drill.stay_quiet(1).await;

    // The only other broker is lost during the move.
    change(drill, 2, NodeChange::StartDecommission(Throttle::BytesPerSecond(1))).await;
    drill.stop(1).await;
    drill
        .fire(
            17,
            &[DECOMMISSION_STUCK],
            &[BROKER_DOWN, BROKER_UNREACHABLE, PARTITIONS_OFFLINE, UNDER_REPLICATED, UNDER_MIN_ISR],
        )
        .await;
    change(drill, 2, NodeChange::CancelDecommission).await;
    start_all(&drill.world).await;
    drill.create("events", &[1, 2], &[("min.insync.replicas", "1")]).await;
    drill.clear(1).await;

    let voters = format!("3@{}:{CONTROLLER_PORT},4@{}:{CONTROLLER_PORT}", host(3), host(4));
    let right_voters = replace_setting(drill, 3, "controller.quorum.voters", voters).await;
    drill.fire(17, &[VOTER_LIST_DIFFERS], &[]).await;
    replace_setting(drill, 3, "controller.quorum.voters", right_voters).await;
    drill.clear(1).await;

    // Broker 2 follows broker 1, but reaches itself at that address.
    let alias = tokio::net::lookup_host((host(2), BROKER_PORT)).await.unwrap().next().unwrap();
    let right_address =
        replace_setting(drill, 1, "advertised.listeners", format!("PLAINTEXT://{alias}")).await;
    drill.stop(2).await;
    drill.world.node(2).start();
    drill.fire(7, &[WRONG_ADDRESS], &[UNDER_MIN_ISR]).await;
    replace_setting(drill, 1, "advertised.listeners", right_address).await;
    drill.clear(4).await;

    change(drill, 2, NodeChange::StartMaintenance).await;
    drill.stay_quiet(1).await;
    drill.replay.borrow_mut().hold(Duration::from_hours(24));
    drill.fire(1, &[MAINTENANCE_FORGOTTEN], &[]).await;
    change(drill, 2, NodeChange::EndMaintenance).await;
    drill.clear(6).await;
}

pub(super) async fn change(drill: &Drill, broker: i32, change: NodeChange) {
    let client = drill.world.client();
    step("a change", client.retry(async |it| balancing::change(it, &[BrokerId(broker)], change).await)).await;
}

/// Restarts a node with another value, and returns the old one.
async fn replace_setting(drill: &Drill, id: i32, key: &str, value: String) -> String {
    let node = drill.world.node(id);
    let old = node.settings.borrow_mut().insert(key.to_owned(), value);
    drill.stop(id).await;
    node.start();
    sleep(Duration::from_secs(15)).await;
    old.unwrap()
}
