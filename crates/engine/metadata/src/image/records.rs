//! Serializes an image as records for a snapshot. Replaying them into an empty image reproduces it.

use std::sync::Arc;

use protocol::records::metadata::{
    client_quota_record::{ClientQuotaRecord, EntityData},
    config_record::ConfigRecord,
    feature_level_record::FeatureLevelRecord,
    partition_record::PartitionRecord,
    producer_ids_record::ProducerIdsRecord,
    register_broker_record::{BrokerEndpoint, BrokerFeature, RegisterBrokerRecord},
    topic_record::TopicRecord,
    user_scram_credential_record::UserScramCredentialRecord,
};
use protocol::tags;
use protocol::{Str, UnknownTags};

use super::broker::{BrokerImage, write_topic_defaults};
use super::client_quota::{QuotaEntity, QuotaValues};
use super::deleted_topic::{DeletedTopic, remove_topic};
use super::move_terms::MoveTerms;
use super::scram::ScramCredential;
use super::topic::{PartitionImage, TopicImage};
use super::{MetadataImage, acl};
use crate::MetadataRecord;
use config_resource::{ConfigImage, ConfigResource};

/// Broker id in a snapshot's producer id record, which represents no particular broker's allocation.
const NO_BROKER: i32 = -1;

impl MetadataImage {
    /// Lazily generates the records that reproduce this image, in a deterministic order. They do not include
    /// the offset or the cluster id.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> + Send + '_ {
        // No `..` here, so that a new field fails to compile until it is handled in snapshots.
        let Self {
            cluster_id: _,
            offset: _,
            topics_by_name,
            topics_by_id: _,
            deleted_topics,
            purged_topics,
            brokers,
            configs,
            node_states: _,
            mirrors: _,
            tenants: _,
            client_quotas,
            acls,
            scram_credentials,
            delegation_tokens,
            features,
            next_producer_id,
            partition_count: _,
            replica_counts: _,
        } = self;
        // Features come first, as in Kafka, because they may determine how the rest is read.
        let features = features.iter().map(|(name, level)| feature(name, *level));
        let brokers = brokers.values().map(|broker| broker_record(broker));
        // Deleted topics precede live ones, which may have reused their names.
        let deleted = deleted_topics.values().flat_map(|deleted| deleted_records(deleted));
        let topics = topics_by_name.values().flat_map(|topic| topic_records(topic));
        let configs = configs.iter().flat_map(|(resource, config)| config_records(resource, config));
        let quotas = client_quotas.iter().flat_map(|(entity, values)| quota_records(entity, values));
        let producer_ids = (*next_producer_id != 0).then(|| producer_ids(*next_producer_id));
        let acls = acls.iter().map(|(id, acl)| acl::record(id, acl).into());
        let credentials = scram_credentials
            .iter()
            .map(|((user, mechanism), credential)| scram(user, *mechanism, credential));
        let tokens = delegation_tokens.iter().map(|(id, token)| token.record(id).into());
        features
            .chain(brokers)
            .chain(purged_topics.records())
            .chain(deleted)
            .chain(topics)
            .chain(configs)
            .chain(quotas)
            .chain(producer_ids)
            .chain(acls)
            .chain(credentials)
            .chain(tokens)
    }
}

fn feature(name: &str, level: i16) -> MetadataRecord {
    FeatureLevelRecord { name: name.into(), feature_level: level, ..FeatureLevelRecord::default() }.into()
}

fn broker_record(broker: &BrokerImage) -> MetadataRecord {
    let BrokerImage {
        id,
        epoch,
        incarnation_id,
        endpoints,
        features,
        rack,
        fenced,
        in_controlled_shutdown,
        log_dirs,
        cordoned_log_dirs,
        full_log_dirs,
        flush_messages,
        topic_defaults,
    } = broker;
    let endpoint = |endpoint: &super::broker::Endpoint| BrokerEndpoint {
        name: (&*endpoint.listener_name).into(),
        host: (&*endpoint.host).into(),
        port: endpoint.port,
        security_protocol: endpoint.security_protocol,
        ..BrokerEndpoint::default()
    };
    let feature = |feature: &super::broker::FeatureRange| BrokerFeature {
        name: (&*feature.name).into(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
        ..BrokerFeature::default()
    };
    let mut record = RegisterBrokerRecord {
        broker_id: id.0,
        is_migrating_zk_broker: false,
        incarnation_id: *incarnation_id,
        broker_epoch: epoch.0,
        end_points: endpoints.iter().map(endpoint).collect(),
        features: features.iter().map(feature).collect(),
        rack: rack.as_deref().map(Str::from),
        fenced: *fenced,
        in_controlled_shutdown: *in_controlled_shutdown,
        log_dirs: log_dirs.clone(),
        cordoned_log_dirs: cordoned_log_dirs.clone(),
        ..RegisterBrokerRecord::default()
    };
    if !full_log_dirs.is_empty() {
        record.unknown_tags.set(tags::FULL_LOG_DIRS, full_log_dirs);
    }
    if let Some(flush_messages) = flush_messages {
        record.unknown_tags.set(tags::FLUSH_MESSAGES, flush_messages);
    }
    write_topic_defaults(&mut record.unknown_tags, topic_defaults);
    record.into()
}

/// Returns records that create the topic with its configs and then delete it.
fn deleted_records(deleted: &DeletedTopic) -> impl Iterator<Item = MetadataRecord> + Send + '_ {
    let DeletedTopic { topic, configs, until } = deleted;
    let removed = std::iter::once_with(move || remove_topic(topic.id, Some(*until)));
    topic_records(topic).chain(topic_config_records(topic, configs)).chain(removed)
}

/// Returns the records that set a topic's configs.
#[must_use]
pub fn topic_config_records(topic: &TopicImage, configs: &ConfigImage) -> Vec<MetadataRecord> {
    config_records(&ConfigResource::topic(Arc::clone(&topic.name)), configs).collect()
}

/// Returns the records that create the topic and its partitions in their current state.
pub fn topic_records(topic: &TopicImage) -> impl Iterator<Item = MetadataRecord> + Send + '_ {
    let TopicImage { id, name, partitions } = topic;
    let record = TopicRecord { name: (&**name).into(), topic_id: *id, ..TopicRecord::default() };
    let partitions = (0i32..).zip(partitions).map(|(index, partition)| {
        let record = partition_record(partition);
        PartitionRecord { partition_id: index, topic_id: *id, ..record }.into()
    });
    std::iter::once(record.into()).chain(partitions)
}

fn partition_record(partition: &PartitionImage) -> PartitionRecord {
    let PartitionImage {
        replicas,
        directories,
        isr,
        elr,
        last_known_elr,
        removing,
        adding,
        leader,
        leader_recovery_state,
        leader_epoch,
        partition_epoch,
        is_placed_by_operator,
        move_terms,
    } = partition;
    let mut unknown_tags = UnknownTags::default();
    if *is_placed_by_operator {
        unknown_tags.mark(tags::PLACED_BY_OPERATOR);
    }
    if *move_terms != MoveTerms::default() {
        move_terms.write(&mut unknown_tags);
    }
    let ids = |brokers: &[model::BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<i32>>();
    let ids_if_any = |brokers: &[model::BrokerId]| (!brokers.is_empty()).then(|| ids(brokers));
    PartitionRecord {
        replicas: ids(replicas),
        isr: ids(isr),
        removing_replicas: ids(removing),
        adding_replicas: ids(adding),
        leader: leader.map_or(super::topic::NO_LEADER, |leader| leader.0),
        leader_recovery_state: *leader_recovery_state as i8,
        leader_epoch: leader_epoch.0,
        partition_epoch: *partition_epoch,
        directories: directories.clone(),
        eligible_leader_replicas: ids_if_any(elr),
        last_known_elr: ids_if_any(last_known_elr),
        unknown_tags,
        ..PartitionRecord::default()
    }
}

fn config_records<'a>(
    resource: &'a ConfigResource,
    config: &'a ConfigImage,
) -> impl Iterator<Item = MetadataRecord> + Send + 'a {
    let record = |(name, value): (&str, &str)| ConfigRecord {
        resource_type: resource.kind.id(),
        resource_name: (&*resource.name).into(),
        name: name.into(),
        value: Some(value.into()),
        ..ConfigRecord::default()
    };
    config.iter().map(move |entry| record(entry).into())
}

fn quota_records<'a>(
    entity: &'a QuotaEntity,
    values: &'a QuotaValues,
) -> impl Iterator<Item = MetadataRecord> + Send + 'a {
    let part = |(kind, name): (&str, Option<&str>)| EntityData {
        entity_type: kind.into(),
        entity_name: name.map(Str::from),
        ..EntityData::default()
    };
    values.iter().map(move |(key, value)| {
        let record = ClientQuotaRecord {
            entity: entity.parts().map(part).collect(),
            key: (&**key).into(),
            value: *value,
            remove: false,
            ..ClientQuotaRecord::default()
        };
        record.into()
    })
}

fn producer_ids(next_producer_id: i64) -> MetadataRecord {
    let record = ProducerIdsRecord { broker_id: NO_BROKER, next_producer_id, ..ProducerIdsRecord::default() };
    record.into()
}

fn scram(user: &str, mechanism: i8, credential: &ScramCredential) -> MetadataRecord {
    let ScramCredential { salt, stored_key, server_key, iterations } = credential;
    let record = UserScramCredentialRecord {
        name: user.into(),
        mechanism,
        salt: salt.clone(),
        stored_key: stored_key.clone(),
        server_key: server_key.clone(),
        iterations: *iterations,
        ..UserScramCredentialRecord::default()
    };
    record.into()
}

#[cfg(test)]
mod tests;
