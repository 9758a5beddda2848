//! Client quota usage. Empty while no quota is set.

use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use node::Node;
use node::client_quotas::QuotaKind;

pub(super) fn collect(node: &Node, families: &mut Families) {
    for kind in QuotaKind::ALL {
        let (value, throttle_time) = metrics(kind);
        for reading in node.live.client_quotas.readings(kind) {
            let labels = [&*reading.user, &*reading.client_id];
            families.set(value, &labels, reading.value);
            families.set(throttle_time, &labels, reading.throttle_time);
        }
    }
}

fn metrics(kind: QuotaKind) -> (&'static Metric, &'static Metric) {
    match kind {
        QuotaKind::Produce => (catalog::PRODUCE_BYTE_RATE, catalog::PRODUCE_THROTTLE_TIME),
        QuotaKind::Fetch => (catalog::FETCH_BYTE_RATE, catalog::FETCH_THROTTLE_TIME),
        QuotaKind::Request => (catalog::REQUEST_TIME, catalog::REQUEST_THROTTLE_TIME),
        QuotaKind::ControllerMutation => (catalog::MUTATION_TOKENS, catalog::MUTATION_THROTTLE_TIME),
    }
}
