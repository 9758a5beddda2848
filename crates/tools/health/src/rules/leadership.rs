//! Finds a placement that gives one broker far more leaderships than necessary.

use balancer::{Broker, BrokerState, Options, Partition, ReplicaCounts};

use crate::snapshot::Snapshot;
use crate::{Finding, checks};

/// Balancing is advised if it lowers the busiest broker's leaderships by a sixth, and by at least this many.
const GAIN_MIN: usize = 10;

/// Compares the placement with the result of `ottla partition balance`, which takes seconds in a large cluster.
pub(crate) fn uneven_leadership(snapshot: &Snapshot) -> Option<Finding> {
    if !(snapshot.modes.is_empty() && snapshot.fenced.is_empty() && snapshot.adding.0.is_empty()) {
        return None;
    }
    let brokers = snapshot.metadata.brokers.iter().map(|broker| {
        let dirs = snapshot.brokers.get(&broker.id).map_or(&[][..], |it| &it.log_dirs);
        let is_cordoned = !dirs.is_empty() && dirs.iter().all(|dir| dir.is_cordoned);
        let state = if is_cordoned { BrokerState::Cordoned } else { BrokerState::Active };
        Broker { id: broker.id, rack: broker.rack.as_deref().map(str::to_owned), capacity_bytes: None, state }
    });
    let mut partitions = Vec::new();
    for (topic, it) in (0..).zip(&snapshot.metadata.topics) {
        let copies = it.partitions.iter().map(|it| (it.replicas.clone(), it.isr.clone()));
        partitions.extend(copies.map(|(replicas, in_sync)| Partition {
            topic,
            replicas,
            in_sync,
            ..Partition::default()
        }));
    }
    let mut counts: ReplicaCounts = partitions.iter().map(|it| &it.replicas).collect();
    let before = counts.peak_leaderships();
    for planned in balancer::plan(&brokers.collect::<Vec<_>>(), &partitions, &Options::BALANCE).moves {
        counts.remove(&partitions[planned.partition].replicas);
        counts.add(&planned.replicas);
    }
    let after = counts.peak_leaderships();
    let message = format!(
        "While one broker is down, another leads up to {before} partitions; balancing lowers that to {after}"
    );
    (before >= after + GAIN_MIN.max(before / 6))
        .then(|| checks::LEADERSHIP_UNEVEN.finding("leaders", message))
}
