//! Topics and their partitions.

use std::sync::Arc;

use log_config::MinIsr;
use model::{BrokerId, LeaderEpoch, Uuid, clamp};
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::tags;

use super::move_terms::{MoveReason, MoveTerms};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicImage {
    pub id: Uuid,
    pub name: Arc<str>,
    /// Indexed by partition id, without gaps. Unchanged partitions are shared with older images.
    pub partitions: Vec<Arc<PartitionImage>>,
}

impl TopicImage {
    /// Returns the number of partitions. It fits, because partition indexes are `i32`.
    #[must_use]
    pub fn partition_count(&self) -> i32 {
        clamp::count_i32(self.partitions.len())
    }

    #[must_use]
    pub fn partition(&self, index: i32) -> Option<&Arc<PartitionImage>> {
        usize::try_from(index).ok().and_then(|index| self.partitions.get(index))
    }

    /// Returns the number of replicas that the first partition has once a running reassignment has ended.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        self.partitions.first().map_or(0, |partition| partition.target_replicas().len())
    }

    /// Like [`crate::MetadataImage::replica_counts`], for this topic.
    #[must_use]
    pub fn replica_counts(&self) -> balancer::ReplicaCounts {
        self.partitions.iter().map(|partition| partition.target_replicas()).collect()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionImage {
    /// The assigned replicas. The first is the preferred leader.
    pub replicas: Vec<BrokerId>,
    /// Log directory of each replica, in the order of `replicas`.
    pub directories: Vec<Uuid>,
    /// Subset of `replicas`. Empty only when the eligible leader replicas are kept instead.
    pub isr: Vec<BrokerId>,
    pub elr: Vec<BrokerId>,
    /// The stored form of [`Self::awaited`].
    pub last_known_elr: Vec<BrokerId>,
    /// Replicas that a running reassignment removes.
    pub removing: Vec<BrokerId>,
    /// Replicas that a running reassignment adds.
    pub adding: Vec<BrokerId>,
    pub leader: Option<BrokerId>,
    pub leader_recovery_state: LeaderRecoveryState,
    /// Incremented with every new leader.
    pub leader_epoch: LeaderEpoch,
    /// Incremented with every change to the partition. AlterPartition uses it for compare-and-set.
    pub partition_epoch: i32,
    /// Whether an operator chose the replicas, in which case the cluster never adds any automatically.
    pub is_placed_by_operator: bool,
    /// The reason and throttle of the running reassignment; the default if there is none.
    pub move_terms: MoveTerms,
}

/// Whether the leader was elected from the ISR, or uncleanly and has not recovered yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(i8)]
pub enum LeaderRecoveryState {
    #[default]
    Recovered = 0,
    Recovering = 1,
}

impl LeaderRecoveryState {
    pub(crate) fn from_id(id: i8) -> Self {
        if id == 1 { Self::Recovering } else { Self::Recovered }
    }
}

/// "No leader" in records.
pub(super) const NO_LEADER: i32 = -1;
/// "The leader did not change" in records.
const NO_LEADER_CHANGE: i32 = -2;

/// Returns the minimum ISR for a configured `min.insync.replicas`: at most the number of replicas. Replicas that a reassignment
/// adds do not count, so starting a move never blocks writes.
///
/// The leader stops committing below this size, and the controller relies on that to track eligible leader replicas.
#[must_use]
pub fn effective_min_isr(configured: MinIsr, replicas: &[BrokerId], adding: &[BrokerId]) -> usize {
    let factor = replicas.len().saturating_sub(adding.len());
    configured.for_factor(factor).min(factor).max(1)
}

impl PartitionImage {
    /// Returns whether the replica is in the ISR or the ELR. It must then have all committed records, because it can be elected.
    #[must_use]
    pub fn is_electable(&self, replica: BrokerId) -> bool {
        self.isr.contains(&replica) || self.elr.contains(&replica)
    }

    /// Iterates over the replicas that are [electable](Self::is_electable).
    pub fn electable(&self) -> impl Iterator<Item = &BrokerId> {
        self.isr.iter().chain(&self.elr)
    }

    /// Returns whether a reassignment is running.
    #[must_use]
    pub fn is_moving(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }

    /// Returns whether the controller started the running reassignment by itself.
    #[must_use]
    pub fn is_moved_by_controller(&self) -> bool {
        self.is_moving() && self.move_terms.reason != MoveReason::Manual
    }

    /// Returns the [`effective_min_isr`] of this partition.
    #[must_use]
    pub fn effective_min_isr(&self, configured: MinIsr) -> usize {
        effective_min_isr(configured, &self.replicas, &self.adding)
    }

    /// Returns the number of replicas, without those that a running reassignment adds (KIP-352).
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        self.replicas.len().saturating_sub(self.adding.len())
    }

    #[must_use]
    pub fn is_under_replicated(&self) -> bool {
        self.isr.len() < self.replication_factor()
    }

    /// Returns the replicas without those that a running reassignment adds.
    #[must_use]
    pub fn original_replicas(&self) -> Vec<BrokerId> {
        self.replicas.iter().copied().filter(|id| !self.adding.contains(id)).collect()
    }

    /// Returns the replicas without those that a running reassignment removes.
    #[must_use]
    pub fn target_replicas(&self) -> Vec<BrokerId> {
        self.replicas.iter().copied().filter(|id| !self.removing.contains(id)).collect()
    }

    /// Returns the rate limit for copying to `replica`, in bytes per second. Only a replica that a throttled reassignment adds has
    /// one, until it is in sync, so other replicas always catch up at full speed.
    #[must_use]
    pub fn move_throttle(&self, replica: BrokerId) -> Option<i64> {
        let rate = self.move_terms.bytes_per_second;
        (rate != i64::MAX && self.adding.contains(&replica) && !self.isr.contains(&replica)).then_some(rate)
    }

    pub(crate) fn from_record(record: &PartitionRecord) -> Self {
        Self {
            replicas: brokers(&record.replicas),
            directories: record.directories.clone(),
            isr: brokers(&record.isr),
            elr: brokers(record.eligible_leader_replicas.as_deref().unwrap_or_default()),
            last_known_elr: brokers(record.last_known_elr.as_deref().unwrap_or_default()),
            removing: brokers(&record.removing_replicas),
            adding: brokers(&record.adding_replicas),
            leader: leader(record.leader),
            leader_recovery_state: LeaderRecoveryState::from_id(record.leader_recovery_state),
            leader_epoch: LeaderEpoch(record.leader_epoch),
            partition_epoch: record.partition_epoch,
            is_placed_by_operator: record.unknown_tags.has(tags::PLACED_BY_OPERATOR),
            move_terms: MoveTerms::read(&record.unknown_tags).unwrap_or_default(),
        }
    }

    /// Applies a change record. Every change increments the partition epoch. A record that names a leader
    /// also increments the leader epoch, even if the leader stays the same.
    pub fn apply_change(&mut self, record: &PartitionChangeRecord) {
        let set = |list: &mut Vec<BrokerId>, new: &Option<Vec<i32>>| {
            if let Some(new) = new {
                *list = brokers(new);
            }
        };
        set(&mut self.replicas, &record.replicas);
        set(&mut self.isr, &record.isr);
        set(&mut self.removing, &record.removing_replicas);
        set(&mut self.adding, &record.adding_replicas);
        set(&mut self.elr, &record.eligible_leader_replicas);
        set(&mut self.last_known_elr, &record.last_known_elr);
        if let Some(directories) = &record.directories {
            self.directories.clone_from(directories);
        }
        if record.leader_recovery_state >= 0 {
            self.leader_recovery_state = LeaderRecoveryState::from_id(record.leader_recovery_state);
        }
        if record.leader != NO_LEADER_CHANGE {
            self.leader = leader(record.leader);
            self.leader_epoch.0 += 1;
        }
        if let Some(terms) = MoveTerms::read(&record.unknown_tags) {
            self.move_terms = terms;
        } else if record.adding_replicas.is_some() || record.removing_replicas.is_some() {
            // The reassignment has ended, or was replaced by one without terms.
            self.move_terms = MoveTerms::default();
        }
        self.partition_epoch += 1;
        self.is_placed_by_operator |= record.unknown_tags.has(tags::PLACED_BY_OPERATOR);
    }

    /// The log directory of a replica.
    #[must_use]
    pub fn directory(&self, replica: BrokerId) -> Option<Uuid> {
        let mut replicas = self.replicas.iter().zip(&self.directories);
        replicas.find(|(id, _)| **id == replica).map(|(_, directory)| *directory)
    }

    pub(crate) fn check(&self) {
        let named = |list: &[BrokerId]| list.iter().all(|id| self.replicas.contains(id));
        assert!(named(&self.isr), "ISR {:?} is within the replicas {:?}", self.isr, self.replicas);
        assert!(self.elr.iter().all(|id| !self.isr.contains(id)), "an ELR member is not in the ISR");
        assert!(self.leader.is_none_or(|id| self.isr.contains(&id)), "the leader is in the ISR");
        assert_eq!(self.directories.len(), self.replicas.len(), "every replica has a directory");
    }
}

fn brokers(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn leader(id: i32) -> Option<BrokerId> {
    (id != NO_LEADER).then_some(BrokerId(id))
}
