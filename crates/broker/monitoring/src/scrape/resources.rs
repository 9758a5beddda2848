//! The memory budget, the compute pool and the tasks.

use metric_catalog::catalog;
use metric_catalog::families::Families;
use network::compute::Lane;
use network::memory::Kind;
use node::Node;
use supervisor::Policy;

pub(super) fn collect(node: &Node, families: &mut Families) {
    let budget = node.connections.budget();
    families.set(catalog::MEMORY_BUDGET, &[], budget.limit_bytes());
    families.set(catalog::MEMORY_USED_PEAK, &[], budget.peak_bytes());
    families.set(catalog::MEMORY_EVICTIONS, &[], node.connections.evictions());
    for kind in Kind::ALL {
        families.set(catalog::MEMORY_SHARE, &[kind.name()], budget.share_bytes(kind));
        families.set(catalog::MEMORY_USED, &[kind.name()], budget.used_bytes(kind));
        families.set(catalog::MEMORY_WAITING, &[kind.name()], budget.waiting(kind));
    }
    for policy in Policy::ALL {
        families.set(catalog::TASK_PANICS, &[policy.name()], node.supervisor.panic_count(policy));
    }
    for lane in Lane::ALL {
        families.set(catalog::COMPUTE_WAITING, &[lane.name()], node.compute.waiting(lane));
        families.set(catalog::COMPUTE_BUSY, &[lane.name()], node.compute.busy(lane).as_secs_f64());
    }
}
