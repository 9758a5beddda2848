//! The test of fitness that placement, elections and follower reads share. A *fit* replica is on a running broker that is neither in
//! maintenance nor leaving, and in a log directory that is online and not full.
//!
//! A directory is *full* if its disk has no space or is read-only. Kafka has no such state. It travels in a tagged field of the
//! broker's heartbeat and of its registration records, which Apache Kafka ignores.

use balancer::BrokerState;
use log_config::MinIsr;
use model::{BrokerId, Uuid};

use super::MetadataImage;
use super::topic::PartitionImage;

impl MetadataImage {
    /// Returns `Active` if the broker takes new replicas, and they would be fit in any of its directories. Otherwise returns the reason.
    #[must_use]
    pub fn broker_state(&self, id: BrokerId) -> BrokerState {
        match self.broker(id).filter(|broker| broker.is_active()) {
            _ if self.is_leaving(id) => BrokerState::Decommissioning,
            None => BrokerState::Down,
            Some(_) if self.is_in_maintenance(id) => BrokerState::Maintenance,
            Some(broker) if broker.is_fully_cordoned() => BrokerState::Cordoned,
            Some(broker) if !broker.full_log_dirs.is_empty() => BrokerState::Full,
            Some(_) => BrokerState::Active,
        }
    }

    /// Returns whether the replica on broker `id` should serve clients, provided that it is in sync.
    #[must_use]
    pub fn is_replica_fit(&self, partition: &PartitionImage, id: BrokerId) -> bool {
        // A cordon concerns only new replicas, and a full directory only its own.
        let is_in_service =
            matches!(self.broker_state(id), BrokerState::Active | BrokerState::Cordoned | BrokerState::Full);
        let directory = partition.directory(id).unwrap_or(Uuid::UNASSIGNED_DIR);
        is_in_service
            && self.broker(id).is_some_and(|broker| broker.has_online(directory))
            && !self.is_replica_full(partition, id)
    }

    /// Returns whether the replica on broker `id` is in a full log directory.
    #[must_use]
    pub fn is_replica_full(&self, partition: &PartitionImage, id: BrokerId) -> bool {
        let Some(broker) = self.broker(id).filter(|broker| !broker.full_log_dirs.is_empty()) else {
            return false;
        };
        match partition.directory(id).filter(|dir| !dir.is_reserved()) {
            Some(dir) => broker.full_log_dirs.contains(&dir),
            None => broker.log_dirs.iter().all(|dir| broker.full_log_dirs.contains(dir)),
        }
    }

    /// Returns whether a replica must stay out of the ISR because it is full and writes can continue without it.
    ///
    /// If too few members have free space, removing it would not restore writes and would cost redundancy, so it may stay.
    #[must_use]
    pub fn excludes_full_replica(&self, partition: &PartitionImage, id: BrokerId, min_isr: MinIsr) -> bool {
        let with_space = partition.isr.iter().filter(|member| !self.is_replica_full(partition, **member));
        self.is_replica_full(partition, id)
            && with_space.count() >= min_isr.for_factor(partition.replication_factor())
    }
}
