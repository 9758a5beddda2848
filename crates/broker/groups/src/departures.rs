//! Passes the members that have left their groups on to the table of clients and the lag sampler.

use diagnosis::clients::{Occurrence, Reason, Resource};

use crate::Groups;
use crate::progress::address;

pub(crate) fn record(groups: &Groups) {
    let clients = &groups.node.metrics.clients;
    for departure in groups.coordinator.rebalances().take_departures() {
        let (is_last, is_evicted) = (departure.members == 1, departure.eviction.is_some());
        // A graceful departure pauses no other consumer if the member was the last, or was in a share group.
        if (is_evicted || !(is_last || departure.is_share))
            && let Some(address) = address(&departure.client_host)
        {
            let detail = departure.eviction.unwrap_or("it asked to leave");
            let occurrence =
                Occurrence::new(Reason::LeftGroup, Resource::Group(&departure.group_id), &detail);
            clients.note(
                &clients.identify(address, &departure.client_id),
                "",
                occurrence.with_amount(departure.members),
            );
        }
        let mut crashed = groups.lag_history.crashed.lock();
        if is_last && is_evicted {
            crashed.insert(departure.group_id);
        } else {
            crashed.remove(&departure.group_id);
        }
    }
}
