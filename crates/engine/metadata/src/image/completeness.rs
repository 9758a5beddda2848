//! Decides which replicas may still be elected when one of them may have lost records, in live and deleted topics alike. Pure.
//!
//! A replica in the ISR or the ELR (eligible leader replicas) is *electable*: it has all committed records. If none is left, the
//! controller elects the longest log once the [`Awaited`] replicas are online. Decision 0004 gives the reasons for these rules:
//!
//! | the replica | [`Completeness`] | stays electable | awaited afterwards |
//! |---|---|---|---|
//! | stopped cleanly, crashed with `flush.messages=1`, or has damaged batches | `Complete` | yes | no change |
//! | crashed with any other setting, or returns without its directory | `Crashed` | if it is the only replica | itself, if it led |
//! | was unregistered, or has lost its log | `Missing` | no | itself, if it led |
//! | is a backup, and another replica is probably newer | `Backup` | no | an operator, if it led last |
//! | is a backup like all others, none of which is electable | `LastBackup` | if it is the only replica | itself, if it was electable |
//! | has a log that is shorter than its checkpoint | `Short` | no | all replicas |
//!
//! A cluster without the ELR feature cannot record whom it awaits. There the last member of the ISR stays, unless it is `Backup` or `Short`.
//!
//! # Example
//!
//! A partition has `min.insync.replicas=2` and `flush.messages=1000`. Broker 3 stops at offset 75. The others commit up to 100, and
//! then lose power.
//!
//! ```text
//! event                                  leader   ISR   ELR   awaited
//! broker 3 is fenced                     1        1,2
//! brokers 1 and 2 are fenced             none           1,2   broker 1
//! broker 2 returns with 100: Crashed     none           1     broker 1
//! broker 1 returns with 90: Crashed      none                 broker 1
//! both report their log ends             2        2
//! ```
//!
//! Broker 2 is complete, but the controller cannot know that, so it waits for the last leader and compares the logs. With
//! `flush.messages=1`, broker 2 would be `Complete` and lead at once. If broker 1 returned as a `Backup`, an operator would have to elect.

use model::BrokerId;

use super::topic::PartitionImage;
use super::{ELIGIBLE_LEADER_REPLICAS_VERSION, MetadataImage};

/// The controller's knowledge of whether a replica still has the records that it acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Completeness {
    /// Nothing suggests a loss. A replica that was out of sync still has to catch up.
    Complete,
    /// Its broker crashed, and acknowledged records may not have survived.
    Crashed,
    /// Its log is gone, or was replaced by one that may be empty.
    Missing,
    /// It was restored from a backup. Even an out-of-sync replica is probably newer.
    Backup,
    /// It was restored from a backup, and no better replica can be expected.
    LastBackup,
    /// Its log ends before records that were durable.
    Short,
}

impl Completeness {
    /// Classifies the restored replica `id` by comparing it with the others among `replicas`.
    #[must_use]
    pub fn of_backup(
        image: &MetadataImage,
        partition: &PartitionImage,
        id: BrokerId,
        replicas: impl IntoIterator<Item = BrokerId>,
    ) -> Self {
        let mut others = replicas.into_iter().filter(|other| *other != id);
        if others.all(|other| is_untrusted_backup(image, partition, other)) {
            Self::LastBackup
        } else {
            Self::Backup
        }
    }
}

/// The event that allows an unclean election in a partition without an electable replica. Stored in [`PartitionImage::last_known_elr`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Awaited<'a> {
    /// An operator requests it.
    Operator,
    /// The last leader is online, or the [`Completeness::LastBackup`] that took its place.
    LastLeader(BrokerId),
    /// All of these replicas are online, except any that a reassignment has removed since.
    AllReplicas(&'a [BrokerId]),
}

impl Awaited<'_> {
    /// Returns the value for [`PartitionImage::last_known_elr`].
    #[must_use]
    pub fn encode(self) -> Vec<BrokerId> {
        match self {
            Self::Operator => Vec::new(),
            Self::LastLeader(id) => vec![id],
            Self::AllReplicas(ids) => ids.to_vec(),
        }
    }
}

impl PartitionImage {
    /// Applies the module's table to the replica `id`. Elects no leader and changes no epoch.
    pub fn apply_completeness(&mut self, image: &MetadataImage, id: BrokerId, completeness: Completeness) {
        use Completeness::{Backup, Complete, Crashed, LastBackup, Missing, Short};

        let has_elr = image.feature_level(ELIGIBLE_LEADER_REPLICAS_VERSION) > 0;
        let is_only_replica = self.replicas.len() == 1;
        let is_last_member = !has_elr && self.isr == [id];
        let is_unchanged = match completeness {
            Complete => true,
            Crashed => is_last_member || is_only_replica,
            Missing => is_last_member,
            LastBackup => !has_elr || is_only_replica || !self.is_electable(id),
            Backup | Short => false,
        };
        if is_unchanged {
            return;
        }
        let awaited = match completeness {
            Crashed | Missing if has_elr && self.leader == Some(id) => Awaited::LastLeader(id),
            // The logs are compared, because the others may have been restored long ago and have caught up since.
            LastBackup => Awaited::LastLeader(id),
            Short if has_elr => Awaited::AllReplicas(&self.replicas),
            Backup | Short if self.awaited() == Awaited::LastLeader(id) => Awaited::Operator,
            _ => self.awaited(),
        };
        self.last_known_elr = awaited.encode();
        self.isr.retain(|member| *member != id);
        self.elr.retain(|member| *member != id);
        self.leader = self.leader.filter(|leader| *leader != id);
    }

    /// Decodes [`Self::last_known_elr`].
    #[must_use]
    pub fn awaited(&self) -> Awaited<'_> {
        match self.last_known_elr.as_slice() {
            [] => Awaited::Operator,
            [id] => Awaited::LastLeader(*id),
            ids => Awaited::AllReplicas(ids),
        }
    }

    /// Returns the replicas that must be online before the controller elects the longest log by itself, or `None` if the partition
    /// waits for an electable replica or an operator.
    #[must_use]
    pub fn replicas_to_await(&self, image: &MetadataImage) -> Option<Vec<BrokerId>> {
        if self.electable().next().is_some() {
            return None;
        }
        let mut awaited = self.awaited().encode();
        awaited.retain(|id| self.replicas.contains(id));
        if !awaited.is_empty() {
            return Some(awaited);
        }
        // An operator is needed only while some replica may be better than a backup.
        self.replicas.iter().all(|id| is_untrusted_backup(image, self, *id)).then(|| self.replicas.clone())
    }
}

fn is_untrusted_backup(image: &MetadataImage, partition: &PartitionImage, id: BrokerId) -> bool {
    !partition.is_electable(id) && image.broker(id).is_some_and(|broker| broker.is_restored())
}
