//! Brokers that register with log directories from a backup.
//!
//! Such a broker lacks records that it once acknowledged, so it leaves every ISR and ELR, even as the last member. The partition then
//! has no leader until an operator elects one: an out-of-sync replica is probably newer than the backup. The last member stays only
//! if all other replicas were restored too, or there are none.

use metadata::{MetadataImage, PartitionImage, is_restored_incarnation};
use model::{BrokerEpoch, BrokerId, Uuid};

/// Returns whether a registering broker may have older data than when it last ran. A copy made after its last clean shutdown is
/// complete, and a clean shutdown in an earlier epoch proves a backup even if the broker did not notice.
pub(super) fn is_outdated(
    image: &MetadataImage,
    (id, incarnation_id): (BrokerId, Uuid),
    previous_epoch: Option<BrokerEpoch>,
) -> bool {
    let Some(known) = image.broker(id) else { return false };
    match previous_epoch.filter(|epoch| epoch.0 >= 0) {
        Some(previous) => previous < known.epoch,
        None => is_restored_incarnation(incarnation_id),
    }
}

/// Returns whether the restored broker `id` is still the best leader that the partition can get.
pub(super) fn is_last_resort(image: &MetadataImage, partition: &PartitionImage, id: BrokerId) -> bool {
    partition.electable().all(|member| *member == id)
        && partition
            .replicas
            .iter()
            .all(|replica| *replica == id || image.broker(*replica).is_some_and(|it| it.is_restored()))
}
