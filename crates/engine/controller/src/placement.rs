//! Decides which brokers may get new replicas. [`Placer`] chooses among them.

use balancer::{Broker, BrokerState, Placer};
use metadata::{BrokerImage, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode};

/// The replication factor of a new topic while `default.replication.factor` is not set, if there are enough brokers.
pub(crate) const AUTOMATIC_REPLICAS_MAX: usize = 3;

/// Returns the replication factor of a new topic while `default.replication.factor` is not set. Fenced brokers count, so that a restart at
/// the wrong moment does not leave the topic with fewer replicas for good.
#[must_use]
pub fn automatic_replication_factor(image: &MetadataImage) -> i16 {
    let brokers = image.brokers().filter(|broker| accepts_replicas(image, broker)).count();
    i16::try_from(brokers.clamp(1, AUTOMATIC_REPLICAS_MAX)).unwrap_or(i16::MAX)
}

/// Returns the placer for one command.
pub(crate) fn placer(image: &MetadataImage, random: fn() -> u128) -> Placer {
    let brokers = image.brokers().map(|broker| Broker {
        id: broker.id,
        rack: broker.rack.as_deref().map(str::to_owned),
        capacity_bytes: None,
        // A cordon also holds while its broker is down.
        state: if accepts_replicas(image, broker) {
            image.broker_state(broker.id)
        } else {
            BrokerState::Cordoned
        },
    });
    Placer::new(&brokers.collect::<Vec<_>>(), image.replica_counts(), random() as usize)
}

/// Checks that new partitions can have `count` replicas. Fenced brokers count, so that a topic can be created while one restarts.
///
/// # Errors
/// INVALID_REPLICATION_FACTOR
pub(crate) fn check_replication_factor(image: &MetadataImage, count: usize) -> Result<(), ApiError> {
    let refuse = |why: String| {
        let message = format!("Unable to replicate the partition {count} time(s): {why}");
        Err(ApiError::new(ErrorCode::InvalidReplicationFactor, message))
    };
    let usable = || image.brokers().filter(|broker| accepts_replicas(image, broker));
    let known = usable().count();
    if known > 0 && !usable().any(|broker| broker.is_active()) {
        return refuse("All brokers are currently fenced.".to_owned());
    }
    if known >= count {
        return Ok(());
    }
    refuse(match image.brokers().filter(|broker| image.is_decommissioning(broker.id)).count() {
        0 => format!(
            "The target replication factor of {count} cannot be reached because only {known} broker(s) are \
             registered or some brokers have all their log directories cordoned."
        ),
        leaving => {
            format!("Only {known} broker(s) accept new replicas, and {leaving} are being decommissioned.")
        }
    })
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
