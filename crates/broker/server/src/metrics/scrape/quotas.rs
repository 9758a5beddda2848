//! Client quota usage. Empty while no quota is set.

use super::super::catalog::{self, Metric};
use super::super::families::Families;
use crate::broker::Broker;
use crate::broker::client_quotas::QuotaKind;

pub(super) fn collect(broker: &Broker, families: &mut Families) {
    for kind in QuotaKind::ALL {
        let (value, throttle_time) = metrics(kind);
        for reading in broker.live.client_quotas.readings(kind) {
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
