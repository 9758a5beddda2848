//! BrokerRegistration.
//!
//! A broker that runs in the controller's process shares its metadata and starts unfenced. Any other broker
//! is fenced until its heartbeats show that it has caught up. A broker that returns with the same log
//! directories replaces its old registration immediately, because the directory lock proves that the old
//! process is gone. Kafka makes it wait until the old session expires.
//!
//! The partitions that it leads get a new leader epoch: what it wrote last in the old one may be lost, and followers and
//! consumers find out by the epoch. If it did not stop cleanly, it leaves the ISRs in which acknowledged records may have been
//! in its page cache alone (KIP-966); with `flush.messages=1` they were on its disk, and it is trusted if it still has it. The
//! setting that counts is that of the crashed process, which the previous registration holds. A broker that was restored from a
//! backup is never trusted: see `replica_evidence.rs`.

use std::sync::Arc;

use metadata::{
    BrokerImage, ConfigImage, ConfigResource, Endpoint, FeatureRange, MetadataImage, MetadataRecord,
    PartitionImage, crash_in_deleted_topics, distrust_in_deleted_topics, node_state_record,
    write_topic_defaults,
};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, Offset, Uuid};
use protocol::FeatureLevel;
use protocol::records::metadata::register_broker_record::{
    BrokerEndpoint, BrokerFeature, RegisterBrokerRecord,
};
use protocol::tags;

use super::assign_replicas_to_dirs::{DirectoryAssignment, assigned};
use super::change_node_state::decommissioned_message;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{PartitionChange, change_all, image_with};
use crate::replica_evidence::Restart;

#[derive(Clone, Debug)]
pub struct BrokerRegistration {
    pub id: BrokerId,
    /// Unique to each broker process.
    pub incarnation_id: Uuid,
    pub endpoints: Vec<Endpoint>,
    /// The feature levels that the broker supports.
    pub features: Vec<FeatureRange>,
    pub rack: Option<Arc<str>>,
    /// Ids of the log directories that are online.
    pub log_dirs: Vec<Uuid>,
    /// The broker's epoch before it stopped, if it stopped cleanly.
    pub previous_epoch: Option<BrokerEpoch>,
    /// Whether the broker has yet to show that it has caught up with the metadata.
    pub is_fenced: bool,
    /// The broker's static `log.flush.interval.messages`, if it reports that.
    pub flush_messages: Option<i64>,
    /// See [`BrokerImage::topic_defaults`].
    pub topic_defaults: ConfigImage,
}

/// The response is the broker epoch, which is the offset of the registration record.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    broker: &BrokerRegistration,
    next_offset: Offset,
) -> Decision<Result<BrokerEpoch, ApiError>> {
    if let Some(known) = image.broker(broker.id).filter(|known| known.incarnation_id == broker.incarnation_id)
    {
        // A retry after a lost response, or a delayed request. A new epoch would invalidate the one that the
        // broker uses.
        return Decision { records: Vec::new(), answer: Ok(known.epoch) };
    }
    if let Err(error) = check(image, broker) {
        return Decision { records: Vec::new(), answer: Err(error) };
    }
    let mut records = vec![registration(broker, next_offset)];
    if image.is_leaving(broker.id) && !image.is_decommissioning(broker.id) {
        // A new node takes the id of one that was decommissioned.
        records.push(node_state_record(broker.id, None));
    }
    records.extend(pin_to_replaced_disk(image, broker));
    let after = image_with(image, &records);
    let id = broker.id;
    let restart = Restart::decode(image, (id, broker.incarnation_id), broker.previous_epoch);
    if restart == Restart::FromBackup && image.deleted_topic_count() > 0 {
        records.push(distrust_in_deleted_topics(id));
    }
    let is_concerned = |partition: &PartitionImage| {
        let is_open = !broker.is_fenced && partition.leader.is_none();
        let is_awaited = restart == Restart::FromBackup && partition.last_known_elr.contains(&id);
        is_open || is_awaited || partition.is_electable(id)
    };
    let crashed = image.broker(id).filter(|_| restart != Restart::Clean);
    records.extend(crashed.and_then(|crashed| record_crash_in_deleted_topics(image, rules, crashed)));
    records.extend(change_all(&after, rules, is_concerned, |change| {
        let has_fsynced = || {
            crashed.zip(image.topic_by_id(change.topic_id())).is_some_and(|(crashed, topic)| {
                let configs = image.configs(&ConfigResource::topic(Arc::clone(&topic.name)));
                rules.acks_are_durable(image, (&topic.name, configs), crashed)
            })
        };
        let completeness = restart.completeness(image, change.before(), (id, &broker.log_dirs), has_fsynced);
        hand_over(change.completeness(id, completeness), broker)
    }));
    Decision { records, answer: Ok(BrokerEpoch(next_offset.0)) }
}

/// A deleted topic keeps its ISR for an undelete, so a crash must change that as it does a live one.
fn record_crash_in_deleted_topics(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    crashed: &BrokerImage,
) -> Option<MetadataRecord> {
    let unsynced = image
        .deleted_topics()
        .filter(|it| !rules.acks_are_durable(image, (&it.topic.name, Some(&it.configs)), crashed));
    let ids: Vec<Uuid> = unsynced.map(|it| it.topic.id).collect();
    (!ids.is_empty()).then(|| crash_in_deleted_topics(crashed.id, &ids))
}

/// If a new disk has taken the place of an old one, assigns the broker's replicas without a known directory to the old one. They would
/// otherwise count as present, and an empty replica could be elected. The broker reports those that it finds elsewhere.
fn pin_to_replaced_disk(image: &MetadataImage, broker: &BrokerRegistration) -> Vec<MetadataRecord> {
    let old = image.broker(broker.id).map_or_default(|known| known.log_dirs.as_slice());
    let has_new = broker.log_dirs.iter().any(|dir| !old.contains(dir));
    let gone = old.iter().copied().find(|dir| !broker.log_dirs.contains(dir));
    let Some(directory) = gone.filter(|_| has_new) else { return Vec::new() };
    let is_unknown = |dir: Uuid| dir.is_reserved() && dir != Uuid::DELETED_DIR;
    let mut records = Vec::new();
    for topic in image.topics() {
        for (partition, state) in (0..).zip(&topic.partitions) {
            if state.directory(broker.id).is_some_and(is_unknown) {
                let assignment = DirectoryAssignment { topic_id: topic.id, partition, directory };
                records.extend(assigned(image, broker.id, assignment));
            }
        }
    }
    records
}

/// Hands the leadership and ISR membership of the broker's old process to the new one, or to other replicas.
fn hand_over<'a>(change: PartitionChange<'a>, broker: &BrokerRegistration) -> PartitionChange<'a> {
    let id = broker.id;
    if broker.is_fenced {
        change.leave_isr(id)
    } else if change.before().leader == Some(id) {
        change.new_leadership()
    } else {
        change
    }
}

fn check(image: &MetadataImage, broker: &BrokerRegistration) -> Result<(), ApiError> {
    if image.is_decommissioned(broker.id, &broker.log_dirs) {
        // No other refusal has this code, by which the broker knows that it must wait.
        return Err(ApiError::new(ErrorCode::BrokerIdNotRegistered, decommissioned_message(broker.id)));
    }
    if image.broker(broker.id).is_some_and(|known| is_second_process(known, broker)) {
        let message = "Another broker is registered with that broker id. If the broker was recently restarted this \
                       should self-resolve once the heartbeat timeout expires.";
        return Err(ApiError::new(ErrorCode::DuplicateBrokerRegistration, message));
    }
    for other in image.brokers().filter(|other| other.id != broker.id) {
        if let Some(shared) = other.log_dirs.iter().find(|dir| broker.log_dirs.contains(dir)) {
            let message = format!(
                "Broker {} wants to register with directory {shared} already registered by broker {}",
                broker.id, other.id
            );
            return Err(ApiError::new(ErrorCode::InvalidRegistration, message));
        }
    }
    // It would ignore roles, tables and mirrors.
    let oldest = FeatureLevel::GOVERNANCE;
    if !metadata::has_level(&broker.features, oldest) && image.brokers().any(|other| other.has_level(oldest))
    {
        let message = "A broker before release 0.5 cannot join this cluster. Upgrade the broker.";
        return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
    }
    for (name, level) in image.features() {
        let range = broker.features.iter().find(|range| *range.name == *name);
        let (min, max) =
            range.map_or((0, 0), |range| (range.min_supported_version, range.max_supported_version));
        if !(min..=max).contains(&level) {
            let message = format!(
                "Unable to register because the broker does not support finalized version {level} of {name}. The broker \
                 wants a version between {min} and {max}, inclusive."
            );
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }
    }
    Ok(())
}

fn is_second_process(registered: &BrokerImage, broker: &BrokerRegistration) -> bool {
    let shares_dir = registered.log_dirs.iter().any(|dir| broker.log_dirs.contains(dir));
    registered.incarnation_id != broker.incarnation_id
        && !registered.fenced
        && !registered.log_dirs.is_empty()
        && !shares_dir
}

fn registration(broker: &BrokerRegistration, next_offset: Offset) -> MetadataRecord {
    let endpoint = |endpoint: &Endpoint| BrokerEndpoint {
        name: (&*endpoint.listener_name).into(),
        host: (&*endpoint.host).into(),
        port: endpoint.port,
        security_protocol: endpoint.security_protocol,
        ..BrokerEndpoint::default()
    };
    let feature = |feature: &FeatureRange| BrokerFeature {
        name: (&*feature.name).into(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
        ..BrokerFeature::default()
    };
    let mut record = RegisterBrokerRecord {
        broker_id: broker.id.0,
        incarnation_id: broker.incarnation_id,
        broker_epoch: next_offset.0,
        end_points: broker.endpoints.iter().map(endpoint).collect(),
        features: broker.features.iter().map(feature).collect(),
        rack: broker.rack.as_deref().map(protocol::Str::from),
        fenced: broker.is_fenced,
        log_dirs: broker.log_dirs.clone(),
        ..RegisterBrokerRecord::default()
    };
    if let Some(flush_messages) = broker.flush_messages {
        record.unknown_tags.set(tags::FLUSH_MESSAGES, &flush_messages);
    }
    write_topic_defaults(&mut record.unknown_tags, &broker.topic_defaults);
    record.into()
}
