//! Faults of one node's links. Packets vanish without a reset.

use std::time::Duration;

use tokio::time::sleep;
use tracing::info;
use virtual_os::{Link, Machine};

use crate::plan::{BROKER_PORT, CONTROLLER_PORT};
use crate::random::{millis, one_in, pick, shuffled};
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NetworkFault {
    Isolation,
    OneWayLoss,
    /// Between two nodes.
    BrokenLink,
    /// Other nodes cannot connect to the node, or it cannot connect to them, on one port or both.
    Firewall,
    /// Round trips take 260 or 700 ms.
    SlowLinks,
    /// Loss and delay.
    BadLinks,
    /// Open connections fail, and new ones work.
    SilentConnections,
    BadClientLink,
}

use NetworkFault::*;

impl NetworkFault {
    pub(super) const ALL: [Self; 8] =
        [Isolation, OneWayLoss, BrokenLink, Firewall, SlowLinks, BadLinks, SilentConnections, BadClientLink];

    pub(super) async fn strike(self, world: &World, machine: Machine, duration: Duration) {
        let others =
            shuffled(world.nodes.iter().map(|node| node.machine).filter(|other| *other != machine).collect());
        let both_ways = |others: &[Machine]| {
            others.iter().flat_map(|other| [(machine, *other), (*other, machine)]).collect()
        };
        let is_outgoing = one_in(2);
        let one_way = || {
            others
                .iter()
                .map(|other| if is_outgoing { (machine, *other) } else { (*other, machine) })
                .collect()
        };
        let cut = Link { loss: 100, ..Link::default() };
        let bad = || Link { loss: pick(&[0, 5, 30]), delay: millis(0..=400), ..Link::default() };
        let (links, link): (Vec<_>, _) = match self {
            Isolation if one_in(2) => {
                (both_ways(&[&others[..], &[world.clients, world.store.machine]].concat()), cut)
            }
            Isolation => (both_ways(&others), cut),
            OneWayLoss => (one_way(), cut),
            BrokenLink => (both_ways(&others[..1]), cut),
            Firewall => {
                let ports = [
                    (BROKER_PORT, BROKER_PORT),
                    (CONTROLLER_PORT, CONTROLLER_PORT),
                    (BROKER_PORT, CONTROLLER_PORT),
                ];
                (one_way(), Link { blocked_ports: Some(pick(&ports)), ..Link::default() })
            }
            SlowLinks => (
                both_ways(&others),
                Link { delay: Duration::from_millis(pick(&[130, 350])), ..Link::default() },
            ),
            BadLinks => (both_ways(&others), bad()),
            BadClientLink => (vec![pick(&both_ways(&[world.clients]))], pick(&[cut, bad()])),
            SilentConnections => {
                others.iter().for_each(|other| machine.silence_connections(*other));
                (Vec::new(), cut)
            }
        };
        let names: Vec<_> =
            links.iter().map(|(from, to)| format!("{} to {}", from.name(), to.name())).collect();
        info!(?names, ?link, "links change");
        links.iter().for_each(|(from, to)| from.set_link(*to, link));
        sleep(duration).await;
        links.iter().for_each(|(from, to)| from.set_link(*to, Link::default()));
    }
}
