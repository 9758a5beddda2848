//! Faults of links and name resolution, mostly those of one node.

use std::time::Duration;

use tracing::info;
use virtual_os::{Link, Machine, Resolver};

use crate::nodes::Node;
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
    /// No connection to a controller's port begins or ends at the node.
    StaleMetadata,
    /// Brokers that are not controllers cannot connect to the node's controller port.
    VotersOnly,
    /// No node can connect to another's broker port.
    NoReplication,
    /// The same, but the firewall rejects connections.
    RejectedReplication,
    /// With the milliseconds that a round trip takes.
    SlowLinks(u64),
    /// Loss and delay.
    BadLinks,
    /// Open connections fail, and new ones work.
    SilentConnections,
    BadClientLink,
    /// Open connections fail, and the nodes' look-ups are slow, fail, or begin with silent addresses.
    BadResolvers,
    /// Open connections fail, and the node's look-ups give outdated addresses.
    StaleResolver,
}

use NetworkFault::*;

impl NetworkFault {
    pub(super) const ALL: [Self; 15] = [
        Isolation,
        OneWayLoss,
        BrokenLink,
        Firewall,
        StaleMetadata,
        VotersOnly,
        NoReplication,
        RejectedReplication,
        SlowLinks(260),
        SlowLinks(700),
        BadLinks,
        SilentConnections,
        BadClientLink,
        BadResolvers,
        StaleResolver,
    ];

    pub(super) async fn strike(self, world: &World, node: &Node, duration: Duration) {
        let (links, link) = (self.links(world, node), self.link());
        let names: Vec<_> =
            links.iter().map(|(from, to)| format!("{} to {}", from.name(), to.name())).collect();
        let resolvers = self.resolvers(world, node);
        resolvers.iter().for_each(|(machine, resolver)| machine.set_resolver(*resolver));
        if matches!(self, SilentConnections | BadResolvers | StaleResolver) {
            links.iter().for_each(|(from, to)| from.silence_connections(*to));
        }
        info!(?names, ?link, ?resolvers, "links change");
        links.iter().for_each(|(from, to)| from.set_link(*to, link));
        world.endure(duration).await;
        links.iter().for_each(|(from, to)| from.set_link(*to, Link::default()));
        resolvers.iter().for_each(|(machine, _)| machine.set_resolver(Resolver::default()));
    }

    fn resolvers(self, world: &World, node: &Node) -> Vec<(Machine, Resolver)> {
        let bad = || {
            let delay = Duration::from_secs(pick(&[0, 5, 10]));
            Resolver { delay, fails: one_in(3), is_stale: false, silent_addresses: pick(&[0, 1, 2]) }
        };
        match self {
            BadResolvers => world.nodes.iter().map(|node| (node.machine, bad())).collect(),
            StaleResolver => vec![(node.machine, Resolver { is_stale: true, ..Resolver::default() })],
            _ => Vec::new(),
        }
    }

    /// Returns the senders and receivers that the fault concerns.
    fn links(self, world: &World, node: &Node) -> Vec<(Machine, Machine)> {
        let machines = |is_wanted: &dyn Fn(i32) -> bool| {
            shuffled(world.nodes.iter().filter(|it| is_wanted(it.id)).map(|it| it.machine).collect())
        };
        let between = |senders: &[Machine], receivers: &[Machine]| -> Vec<_> {
            let pairs = senders.iter().flat_map(|from| receivers.iter().map(|to| (*from, *to)));
            pairs.filter(|(from, to)| from != to).collect()
        };
        let (own, others) = ([node.machine], machines(&|id| id != node.id));
        let both_ways = |others: &[Machine]| [between(&own, others), between(others, &own)].concat();
        match self {
            Isolation if one_in(2) => {
                both_ways(&[&others[..], &[world.clients, world.store.machine]].concat())
            }
            Isolation | StaleMetadata | SlowLinks(_) | BadLinks | SilentConnections | BadResolvers
            | StaleResolver => both_ways(&others),
            OneWayLoss | Firewall => pick(&[between(&own, &others), between(&others, &own)]),
            BrokenLink => both_ways(&others[..1]),
            VotersOnly => between(&machines(&|id| !world.plan.controllers.contains(&id)), &own),
            NoReplication | RejectedReplication => between(&machines(&|_| true), &machines(&|_| true)),
            BadClientLink => vec![pick(&both_ways(&[world.clients]))],
        }
    }

    fn link(self) -> Link {
        let cut = Link { loss: 100, ..Link::default() };
        let bad = Link { loss: pick(&[0, 5, 30]), delay: millis(0..=400), ..Link::default() };
        let blocked = |ports, rejects| Link { blocked_ports: Some(ports), rejects, ..Link::default() };
        let [broker, controller] = [BROKER_PORT, CONTROLLER_PORT].map(|port| (port, port));
        match self {
            Isolation | OneWayLoss | BrokenLink => cut,
            Firewall => {
                blocked(pick(&[broker, broker, controller, controller, (broker.0, controller.1)]), one_in(4))
            }
            StaleMetadata | VotersOnly => blocked(controller, false),
            NoReplication | RejectedReplication => blocked(broker, self == RejectedReplication),
            SlowLinks(round_trip_ms) => {
                Link { delay: Duration::from_millis(round_trip_ms / 2), ..Link::default() }
            }
            BadLinks => bad,
            BadClientLink => pick(&[cut, bad]),
            SilentConnections | BadResolvers | StaleResolver => Link::default(),
        }
    }
}
