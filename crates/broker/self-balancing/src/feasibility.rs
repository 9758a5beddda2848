//! Refuses a decommission that could not finish even if every registered broker were running and had space. Pure.
//!
//! Other obstacles may pass by themselves, so they are only reported, for as long as they last.

use std::collections::{BTreeMap, BTreeSet};

use balancer::{BrokerState, Options, Stuck};
use controller::{accepts_replicas, without_leaving_additions};
use metadata::MetadataImage;
use model::{ApiError, BrokerId, ErrorCode};

use crate::partitions;

/// Checks that the decommission of `new` leaves no replica without a broker, including those of the decommissions that are running.
pub(crate) fn check(image: &MetadataImage, new: &BTreeSet<BrokerId>) -> Result<(), ApiError> {
    let mut before = BTreeMap::<usize, usize>::new();
    for replica in stranded(image, &BTreeSet::new()) {
        *before.entry(replica.partition).or_default() += 1;
    }
    // Replicas that are stranded anyway are no reason to refuse.
    let mut added = stranded(image, new);
    added.retain(|replica| match before.get_mut(&replica.partition).filter(|count| **count > 0) {
        Some(count) => {
            *count -= 1;
            false
        }
        None => true,
    });
    let Some(first) = added.first() else { return Ok(()) };
    let example =
        partitions(image).nth(first.partition).map(|(topic, index, _)| format!("{}-{index}", topic.name));
    let subject = if new.contains(&first.broker) {
        format!("Broker {} cannot be decommissioned", first.broker)
    } else {
        format!("The running decommission of broker {} could not finish", first.broker)
    };
    let (count, example) = (added.len(), example.unwrap_or_default());
    let message =
        format!("{subject}: {count} replica(s) cannot move, such as {example}: {}.", first.obstacle);
    Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message))
}

/// Returns the replicas that cannot leave once all partitions are online and all moves have finished.
fn stranded(image: &MetadataImage, new: &BTreeSet<BrokerId>) -> Vec<Stuck> {
    let is_leaving = |id: BrokerId| new.contains(&id) || image.is_leaving(id);
    let mut ids: BTreeSet<BrokerId> = image.brokers().map(|broker| broker.id).collect();
    let mut input = Vec::with_capacity(image.partition_count());
    for (_, _, partition) in partitions(image) {
        let replicas =
            without_leaving_additions(partition, is_leaving).unwrap_or_else(|| partition.target_replicas());
        ids.extend(&replicas);
        input.push(balancer::Partition { in_sync: replicas.clone(), replicas, ..Default::default() });
    }
    let broker = |id: BrokerId| {
        let registered = image.broker(id);
        let state = if is_leaving(id) {
            BrokerState::Decommissioning
        } else if registered.is_some_and(|broker| accepts_replicas(image, broker)) {
            BrokerState::Active
        } else {
            BrokerState::Cordoned
        };
        let rack = registered.and_then(|broker| broker.rack.as_deref()).map(str::to_owned);
        balancer::Broker { id, rack, capacity_bytes: None, state }
    };
    let brokers: Vec<_> = ids.into_iter().map(broker).collect();
    balancer::plan(&brokers, &input, &Options::EVACUATE).stuck
}
