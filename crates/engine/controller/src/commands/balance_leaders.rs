//! Moves leadership back to preferred leaders that have rejoined the ISR (`auto.leader.rebalance.enable`),
//! for a bounded number of partitions at a time.

use std::collections::BTreeSet;

use metadata::{MetadataImage, PartitionImage};
use model::BrokerId;

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{Election, change_all};

/// Maximum number of leader changes per run, as in Kafka.
const ELECTIONS_MAX: usize = 1000;

/// The response is the number of partitions whose leader changed. The `paused` brokers get no leaderships.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    paused: &BTreeSet<BrokerId>,
) -> Decision<usize> {
    let prefers_another = |partition: &PartitionImage| {
        let preferred = partition.replicas.first().copied().filter(|id| !paused.contains(id));
        let can_lead =
            |id| partition.isr.contains(&id) && image.broker(id).is_some_and(|broker| broker.is_active());
        partition.leader != preferred && preferred.is_some_and(can_lead)
    };
    let mut records =
        change_all(image, rules, prefers_another, |change| change.election(Election::Preferred));
    records.truncate(ELECTIONS_MAX);
    let answer = records.len();
    Decision { records, answer }
}
