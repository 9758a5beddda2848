//! Metrics of maintenance, decommission and self-balancing.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use metric_catalog::families::Families;
use metric_catalog::{Collector, catalog};
use protocol::balancing::state;
use timebase::Now;

use crate::Balancing;

#[derive(Debug)]
pub(crate) struct BalancingCollector(pub(crate) Arc<Balancing>);

impl Collector for BalancingCollector {
    fn collect(&mut self, _: Now, families: &mut Families) {
        let service = &*self.0;
        let image = service.node.controller.image();
        let may_have_nodes = image.node_states().next().is_some() || service.settings(&image).is_enabled;
        let nodes = if may_have_nodes && service.node.controller.is_active() {
            service.describe(None).nodes
        } else {
            Vec::new()
        };
        let in_state = |name: &'static str| nodes.iter().filter(move |node| node.state == name);
        let replicas = |name| in_state(name).map(|node| i64::from(node.replicas)).sum::<i64>();
        let stuck = in_state(state::DECOMMISSIONING).filter(|node| node.stuck.is_some());
        families.set(catalog::BROKERS_IN_MAINTENANCE, &[], in_state(state::MAINTENANCE).count());
        families.set(catalog::DECOMMISSIONS_RUNNING, &[], in_state(state::DECOMMISSIONING).count());
        families.set(catalog::DECOMMISSIONS_STUCK, &[], stuck.count());
        families.set(catalog::DECOMMISSION_REPLICAS, &[], replicas(state::DECOMMISSIONING));
        families.set(catalog::REBUILD_REPLICAS, &[], replicas(state::GONE));
        families.set(catalog::BALANCE_MOVES_PENDING, &[], service.status.lock().pending_moves);
        families.set(catalog::BALANCE_MOVES_STARTED, &[], service.moves_started.load(Ordering::Relaxed));
    }
}
