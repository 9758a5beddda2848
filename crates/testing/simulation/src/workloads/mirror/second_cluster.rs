//! The second cluster. It has faults of its own, and its links to the first one break.

use std::rc::Rc;

use tokio::task::spawn_local;
use tracing::info;
use virtual_os::Link;

use crate::nodes::{Node, restart_nodes};
use crate::random::{millis, one_in, pause, pick};
use crate::rehearsals;
use crate::world::{Phase, World};

/// Returns the ids of its brokers.
pub(super) fn start(world: &Rc<World>) -> Vec<i32> {
    let plan = world.plan.second_cluster();
    let nodes =
        Rc::new(plan.brokers.iter().map(|id| Node::new(*id, plan.settings_of(*id))).collect::<Vec<_>>());
    let supervised = Rc::clone(&nodes);
    spawn_local(async move { tokio::join!(restart_nodes(&supervised), rehearsals::run(&supervised, true)) });
    let world = Rc::clone(world);
    spawn_local(async move {
        while world.is_active() {
            pause(2_000..=12_000).await;
            if world.phase.get() == Phase::Faults {
                strike(&world, &nodes).await;
            }
        }
    });
    plan.brokers
}

async fn strike(world: &World, nodes: &[Node]) {
    let node = &nodes[rand::random_range(0..nodes.len())];
    if one_in(2) {
        info!("node {} of the second cluster fails", node.id);
        return pick(&[Node::kill, Node::cut_power, Node::request_stop])(node);
    }
    let link =
        pick(&[Link { loss: 100, ..Link::default() }, Link { delay: millis(50..=400), ..Link::default() }]);
    info!(?link, "the links between the clusters change");
    let set = |link| {
        for (first, second) in world
            .nodes
            .iter()
            .flat_map(|first| nodes.iter().map(move |second| (first.machine, second.machine)))
        {
            first.set_link(second, link);
            second.set_link(first, link);
        }
    };
    set(link);
    pause(500..=6_000).await;
    set(Link::default());
}
