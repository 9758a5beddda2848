//! Decodes what brokers report about their replicas into a [`Completeness`]. Kafka's messages have no field for it, so it arrives
//! in several forms:
//!
//! | request | evidence | meaning |
//! |---|---|---|
//! | BrokerRegistration | a clean shutdown in the registered epoch | `Complete`, even if the files were copied since |
//! | | a clean shutdown in an earlier epoch | a backup, even if the broker did not notice |
//! | | no clean shutdown, and an incarnation id that starts with `restored` | a backup |
//! | | no clean shutdown | `Complete` if it had fsynced and still has the directory, or else `Crashed` |
//! | AssignReplicasToDirs | [`INCOMPLETE_DIR`] | `Short` |
//! | | [`Uuid::LOST_DIR`] after [`Uuid::DELETED_DIR`] | `Missing`: the files of an undeleted topic were not found |
//! | | [`Uuid::LOST_DIR`] otherwise | `Complete`, but offline |
//! | | any directory after one that is gone | `Missing`: the new log may be empty |
//!
//! Pure. The image is the one from before the request.

use metadata::{Completeness, MetadataImage, PartitionImage, is_restored_incarnation};
use model::{BrokerEpoch, BrokerId, Uuid};
use storage::log_manager::INCOMPLETE_DIR;

/// The state in which a registering broker's previous process has left the log directories.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restart {
    /// It stopped cleanly, or there was none.
    Clean,
    AfterCrash,
    FromBackup,
}

impl Restart {
    pub(crate) fn decode(
        image: &MetadataImage,
        (id, incarnation_id): (BrokerId, Uuid),
        previous_epoch: Option<BrokerEpoch>,
    ) -> Self {
        let Some(known) = image.broker(id) else { return Self::Clean };
        match previous_epoch.filter(|epoch| epoch.0 >= 0) {
            Some(epoch) if epoch == known.epoch => Self::Clean,
            Some(epoch) if epoch < known.epoch => Self::FromBackup,
            None if is_restored_incarnation(incarnation_id) => Self::FromBackup,
            _ => Self::AfterCrash,
        }
    }

    /// Returns the completeness of one replica of the broker, which registers with `log_dirs`. `has_fsynced` tells whether the
    /// previous process fsynced the topic's records before it acknowledged them.
    pub(crate) fn completeness(
        self,
        image: &MetadataImage,
        partition: &PartitionImage,
        (id, log_dirs): (BrokerId, &[Uuid]),
        has_fsynced: impl FnOnce() -> bool,
    ) -> Completeness {
        // A replica of an undeleted topic leads only if it finds its files.
        let has_its_log = is_locating_log(partition, id)
            || partition.directory(id).is_some_and(|dir| !dir.is_reserved() && log_dirs.contains(&dir));
        match self {
            Self::Clean => Completeness::Complete,
            Self::AfterCrash if has_its_log && has_fsynced() => Completeness::Complete,
            Self::AfterCrash => Completeness::Crashed,
            Self::FromBackup => {
                Completeness::of_backup(image, partition, id, partition.replicas.iter().copied())
            }
        }
    }
}

/// Returns the completeness of a replica that its broker reports in `directory`.
pub(crate) fn completeness_in(
    image: &MetadataImage,
    partition: &PartitionImage,
    id: BrokerId,
    directory: Uuid,
) -> Completeness {
    let is_offline = !image.broker(id).is_some_and(|broker| broker.has_online(directory));
    let is_replaced = partition.replicas.len() > 1
        && partition.elr.contains(&id)
        && image.is_directory_missing(partition, id);
    // A replica without its files starts empty. It must not count as complete if another replica may be.
    let is_not_found =
        is_offline && is_locating_log(partition, id) && partition.electable().any(|other| *other != id);
    if is_offline && directory == INCOMPLETE_DIR {
        Completeness::Short
    } else if is_replaced || is_not_found {
        Completeness::Missing
    } else {
        Completeness::Complete
    }
}

/// Returns whether the broker is still searching for the log of a deleted topic that is being undeleted.
pub(crate) fn is_locating_log(partition: &PartitionImage, id: BrokerId) -> bool {
    partition.directory(id) == Some(Uuid::DELETED_DIR)
}

/// Returns whether the broker has reported the log as short, and has not opened it since.
pub(crate) fn is_log_short(partition: &PartitionImage, id: BrokerId) -> bool {
    partition.directory(id) == Some(INCOMPLETE_DIR)
}

/// Returns whether the broker has failed to find or open the log.
pub(crate) fn is_log_lost(partition: &PartitionImage, id: BrokerId) -> bool {
    partition.directory(id) == Some(Uuid::LOST_DIR)
}
