//! Brokers that register with log directories from a backup.
//!
//! Such a broker lacks records that it once acknowledged, so it leaves every ISR and ELR, even as the last member. The partition then
//! has no leader until an operator elects one: an out-of-sync replica is probably newer than the backup. The last member stays only
//! if all other replicas were restored too, or there are none.

use metadata::{MetadataImage, PartitionImage};
use model::{BrokerEpoch, BrokerId, Uuid};

/// Start of the incarnation id of a process whose log directories are copies; it reads `restored` in base64. The id is stored with
/// the registration, and controllers of earlier versions accept it like any other.
const RESTORED_PREFIX: [u8; 6] = [0xad, 0xeb, 0x2d, 0xa2, 0xb7, 0x9d];

/// Turns a random incarnation id into one that tells the controller that the broker's log directories are copies.
#[must_use]
pub fn restored_incarnation_id(mut random: Uuid) -> Uuid {
    random.0[..RESTORED_PREFIX.len()].copy_from_slice(&RESTORED_PREFIX);
    random
}

fn is_copy(incarnation_id: Uuid) -> bool {
    incarnation_id.0.starts_with(&RESTORED_PREFIX)
}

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
        None => is_copy(incarnation_id),
    }
}

/// Returns whether the broker's current process started on log directories that are copies.
fn is_restored(image: &MetadataImage, id: BrokerId) -> bool {
    image.broker(id).is_some_and(|broker| is_copy(broker.incarnation_id))
}

/// Returns whether the restored broker `id` is still the best leader that the partition can get.
pub(super) fn is_last_resort(image: &MetadataImage, partition: &PartitionImage, id: BrokerId) -> bool {
    partition.isr.iter().chain(&partition.elr).all(|member| *member == id)
        && partition.replicas.iter().all(|replica| *replica == id || is_restored(image, *replica))
}
