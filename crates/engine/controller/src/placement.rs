//! Replica placement for new partitions.
//!
//! The usable brokers form a ring in which neighbours are in different racks where possible. Each partition
//! takes its replicas starting one position further along. This spreads leaders and replicas evenly, and each
//! partition's replicas across racks. Fenced brokers form a separate ring and are used only once every active
//! broker has a replica, so a topic can be created while a broker restarts.

use std::collections::BTreeMap;

use metadata::{BrokerImage, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode};

/// Brokers that may get replicas.
#[derive(Debug)]
pub(crate) struct Ring {
    active: Vec<BrokerId>,
    fenced: Vec<BrokerId>,
    /// Number of brokers that are left out because they are being decommissioned.
    decommissioning: usize,
    start: usize,
}

impl Ring {
    /// `random` determines the leader of the first partition.
    pub(crate) fn new(image: &MetadataImage, random: u128) -> Self {
        let ring = |is_active| {
            let usable = image.brokers().filter(|broker| accepts_replicas(image, broker));
            alternating(usable.filter(move |broker| broker.is_active() == is_active))
        };
        let (active, fenced) = (ring(true), ring(false));
        let start = usize::try_from(random % (active.len().max(1) as u128)).unwrap_or(0);
        let decommissioning = image.brokers().filter(|broker| image.is_decommissioning(broker.id)).count();
        Self { active, fenced, decommissioning, start }
    }

    /// Checks that partitions can have `count` replicas.
    ///
    /// # Errors
    /// INVALID_REPLICATION_FACTOR
    pub(crate) fn check(&self, count: usize) -> Result<(), ApiError> {
        let refuse = |why: String| {
            let message = format!("Unable to replicate the partition {count} time(s): {why}");
            Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message))
        };
        let known = self.active.len() + self.fenced.len();
        if self.active.is_empty() && known > 0 {
            return refuse("All brokers are currently fenced.".to_owned());
        }
        if known < count && self.decommissioning > 0 {
            return refuse(format!(
                "Only {known} broker(s) accept new replicas, and {} are being decommissioned.",
                self.decommissioning
            ));
        }
        if known < count {
            return refuse(format!(
                "The target replication factor of {count} cannot be reached because only {known} broker(s) are \
                 registered or some brokers have all their log directories cordoned."
            ));
        }
        Ok(())
    }

    /// Returns the replicas of partition `index`, starting with an active broker. Returns fewer than `count`
    /// if there are not enough brokers.
    pub(crate) fn replicas(&self, index: usize, count: usize) -> Vec<BrokerId> {
        let from = self.start.wrapping_add(index);
        let of = |ring: &[BrokerId], count: usize| -> Vec<BrokerId> {
            let place = |nth| ring.get(from.wrapping_add(nth) % ring.len()).copied();
            (0..count.min(ring.len())).filter_map(place).collect()
        };
        let mut replicas = of(&self.active, count);
        replicas.extend(of(&self.fenced, count - replicas.len()));
        replicas
    }
}

/// Returns whether new replicas may be placed on the broker.
#[must_use]
pub fn accepts_replicas(image: &MetadataImage, broker: &BrokerImage) -> bool {
    !broker.is_fully_cordoned() && !image.is_decommissioning(broker.id)
}

/// Refuses a manual assignment of new replicas to a broker that is being decommissioned, or whose log directories are all cordoned.
pub(crate) fn check_not_cordoned<'a>(
    image: &MetadataImage,
    new_replicas: impl IntoIterator<Item = &'a BrokerId>,
) -> Result<(), ApiError> {
    let is_closed =
        |id: &&BrokerId| image.broker(**id).is_some_and(|broker| !accepts_replicas(image, broker));
    let Some(id) = new_replicas.into_iter().find(is_closed) else { return Ok(()) };
    let message = if image.is_decommissioning(*id) {
        format!(
            "The manual partition assignment includes broker {id}, but it is being decommissioned. To keep it, run \
             `ottla broker decommission {id} --cancel`."
        )
    } else {
        format!(
            "The manual partition assignment includes broker {id}, but all its log directories are cordoned. To lift the cordon, \
             run `ottla broker undrain {id}`."
        )
    };
    Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, message))
}

/// Orders the brokers round-robin by rack.
fn alternating<'a>(brokers: impl Iterator<Item = &'a std::sync::Arc<BrokerImage>>) -> Vec<BrokerId> {
    let mut racks: BTreeMap<Option<&str>, Vec<BrokerId>> = BTreeMap::new();
    for broker in brokers {
        racks.entry(broker.rack.as_deref()).or_default().push(broker.id);
    }
    let longest = racks.values().map(Vec::len).max().unwrap_or(0);
    (0..longest).flat_map(|index| racks.values().filter_map(move |rack| rack.get(index).copied())).collect()
}
