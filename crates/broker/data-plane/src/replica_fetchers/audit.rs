//! Compares at intervals what this broker fetches with what it should, and logs why replicas stay out of the ISR.
//!
//! A metadata change reaches the partitions before the fetchers, and a replica often leaves the ISR for a moment. So only what two
//! audits in a row have found counts.

use std::collections::{BTreeMap, BTreeSet};

use metadata::MetadataImage;
use model::{BrokerId, LeaderEpoch};
use replication::fetcher::PartitionKey;

use super::ReplicaFetchers;

/// The leader and leader epoch of each followed partition.
type Leaders = BTreeMap<PartitionKey, (BrokerId, LeaderEpoch)>;

/// The results of earlier audits.
#[derive(Debug, Default)]
pub(super) struct Audit {
    /// The partitions that were fetched wrongly, with the leader that they should have been fetched from.
    differences: BTreeSet<(PartitionKey, Option<(BrokerId, LeaderEpoch)>)>,
    /// The replicas that were out of the ISR, with the number of audits in a row that have found them so.
    out_of_sync: BTreeMap<PartitionKey, u32>,
}

impl Audit {
    /// Returns the partitions in which `actual` differs from `wanted` as it did in the last call.
    fn lasting_differences(&mut self, wanted: &Leaders, actual: &Leaders) -> Vec<PartitionKey> {
        let differing = wanted.keys().chain(actual.keys()).filter(|key| wanted.get(key) != actual.get(key));
        let differences = differing.map(|key| (*key, wanted.get(key).copied())).collect();
        let before = std::mem::replace(&mut self.differences, differences);
        before.intersection(&self.differences).map(|(key, _)| *key).collect()
    }
}

impl ReplicaFetchers {
    /// Repairs the assignment of partitions to fetchers, and logs the replicas that stay out of the ISR. May block on the disk.
    pub(crate) fn audit(&self, image: &MetadataImage) {
        // An earlier audit may still be waiting for a partition.
        let Some(mut audit) = self.audit.try_lock() else { return };
        self.repair_assignments(&mut audit);
        let mut replicas = self.out_of_sync(image);
        let count = |key| audit.out_of_sync.get(&key).map_or(1, |count| count.saturating_add(1));
        audit.out_of_sync = replicas.iter().map(|it| (it.key, count(it.key))).collect();
        replicas.retain(|it| audit.out_of_sync.get(&it.key) == Some(&2));
        if let Some(first) = replicas.iter().min_by_key(|it| it.reason.is_routine()) {
            tracing::warn!(replicas = replicas.len(), partition = %first.id, reason = %first.reason, "replicas stay out of the ISR");
        }
    }

    fn repair_assignments(&self, audit: &mut Audit) {
        let partitions = self.replicas.topics().into_iter().flat_map(|topic| topic.partitions());
        let wanted: Leaders = partitions
            .filter_map(|it| Some(((it.topic_id(), it.id().partition), it.followed_leader()?)))
            .collect();
        let mut state = self.state.lock();
        if state.is_stopped || state.broker_epoch.is_none() {
            return;
        }
        let actual =
            state.followed.iter().map(|(key, ((leader, _), epoch))| (*key, (*leader, *epoch))).collect();
        for key in audit.lasting_differences(&wanted, &actual) {
            let Some(partition) = self.replicas.topic_by_id(key.0).and_then(|topic| topic.partition(key.1))
            else {
                state.leave(key);
                continue;
            };
            // A replica can go offline without a metadata change, which is logged where it happens.
            if let Some((leader, leader_epoch)) = wanted.get(&key) {
                tracing::warn!(partition = %partition.id(), %leader, %leader_epoch, "internal error: a replica was not fetched from its leader; fetching it now");
            }
            self.follow(&mut state, &partition);
        }
    }
}

#[test]
fn only_a_difference_that_lasts_for_two_audits_is_repaired() {
    let key = |index| (model::Uuid::ZERO, index);
    let leaders = |epochs: &[(i32, i32)]| -> Leaders {
        epochs.iter().map(|(index, epoch)| (key(*index), (BrokerId(2), LeaderEpoch(*epoch)))).collect()
    };
    // Partition 0 is right, 1 is missing, 2 is outdated, 3 is superfluous, and 4 has a new leader in each audit.
    let actual = leaders(&[(0, 5), (2, 4), (3, 5), (4, 4)]);
    let mut audit = Audit::default();
    assert_eq!(audit.lasting_differences(&leaders(&[(0, 5), (1, 5), (2, 5), (4, 5)]), &actual), []);
    let wanted = leaders(&[(0, 5), (1, 5), (2, 5), (4, 6)]);
    assert_eq!(audit.lasting_differences(&wanted, &actual), [1, 2, 3].map(key));
    assert_eq!(audit.lasting_differences(&wanted, &wanted), []);
}
