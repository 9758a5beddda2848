//! Applying records to an image: the one place where the state of the cluster changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{BrokerEpoch, BrokerId, Offset, Uuid};
use protocol::records::metadata::{
    access_control_entry_record::AccessControlEntryRecord,
    broker_registration_change_record::BrokerRegistrationChangeRecord, clear_elr_record::ClearElrRecord,
    client_quota_record::ClientQuotaRecord, config_record::ConfigRecord,
    delegation_token_record::DelegationTokenRecord, feature_level_record::FeatureLevelRecord,
    no_op_record::NoOpRecord, partition_change_record::PartitionChangeRecord,
    partition_record::PartitionRecord, register_broker_record::RegisterBrokerRecord,
    remove_topic_record::RemoveTopicRecord, topic_record::TopicRecord,
    user_scram_credential_record::UserScramCredentialRecord,
};
use protocol::tags;
use security::scram::ScramName;

use crate::delta::{MetadataDelta, TopicDelta};
use crate::image::broker::BrokerImage;
use crate::image::client_quota::QuotaEntity;
use crate::image::completeness::Completeness;
use crate::image::delegation_token::DelegationToken;
use crate::image::deleted_topic::DeletedTopic;
use crate::image::governance::holds_governance;
use crate::image::scram::ScramCredential;
use crate::image::topic::{PartitionImage, TopicImage};
use crate::image::{MetadataImage, acl};
use crate::record::MetadataRecord;
use config_resource::{ConfigResource, ConfigResourceKind};

/// A record that is inconsistent with the image. The log is damaged or was written by other software, so the
/// process must stop instead of skipping the record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    #[error("no topic with id {0}")]
    UnknownTopic(Uuid),
    #[error("topic {0} already exists")]
    TopicExists(Arc<str>),
    #[error("topic {topic} has {count} partitions, so partition {partition} cannot be the next one")]
    PartitionGap { topic: Arc<str>, partition: i32, count: usize },
    #[error("topic {topic} has no partition {partition}")]
    UnknownPartition { topic: Arc<str>, partition: i32 },
    #[error("broker {0} is not registered")]
    UnknownBroker(BrokerId),
    #[error("broker {id} is registered with epoch {registered}, not {epoch}")]
    BrokerEpoch { id: BrokerId, registered: BrokerEpoch, epoch: BrokerEpoch },
    #[error("config resource type {0} does not exist")]
    ResourceType(i8),
    #[error("ACL {0} is of a kind that this version of Ottla does not support")]
    UnknownKindOfAcl(Uuid),
    #[error("no ACL with id {0}")]
    UnknownAcl(Uuid),
    #[error("delegation token {0} has a malformed principal")]
    NoPrincipal(Arc<str>),
    #[error("records of type {0} are not supported yet")]
    NotSupported(&'static str),
}

impl MetadataImage {
    /// Applies the records stored at `offset` atomically: if one fails, the image is unchanged.
    ///
    /// # Errors
    /// When a record is inconsistent with the image.
    pub fn apply(
        &mut self,
        records: &[MetadataRecord],
        offset: Offset,
    ) -> Result<MetadataDelta, ReplayError> {
        let mut replay = Replay {
            image: self.clone(),
            edits: BTreeMap::new(),
            created_names: BTreeSet::new(),
            deleted_by_name: None,
            delta: MetadataDelta::default(),
        };
        records.iter().try_for_each(|record| replay.record(record))?;
        replay.finish_topics();
        *self = replay.image;
        self.offset = offset;
        Ok(replay.delta)
    }
}

/// A working copy of the image while records are applied to it.
struct Replay {
    image: MetadataImage,
    /// Topics that these records touch. They go into the image at the end, so that a topic of 10,000 partitions is
    /// copied once and not 10,000 times.
    edits: BTreeMap<Uuid, TopicEdit>,
    /// Names of the topics in `edits` that were created and not removed again.
    created_names: BTreeSet<Arc<str>>,
    /// Ids of the image's deleted topics by name, built when the first topic is created. May list ids that have left the image.
    deleted_by_name: Option<BTreeMap<Arc<str>, BTreeSet<Uuid>>>,
    delta: MetadataDelta,
}

struct TopicEdit {
    topic: TopicImage,
    /// The topic's previous state; `None` if these records create it.
    before: Option<Arc<TopicImage>>,
    partitions: BTreeSet<i32>,
    /// Whether one of these records removed the topic.
    is_removed: bool,
}

impl Replay {
    fn record(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        use MetadataRecord as R;
        match record {
            R::Topic(record) => self.topic(record),
            R::Partition(record) => self.partition(record),
            R::PartitionChange(record) => self.partition_change(record),
            R::RemoveTopic(record) => self.remove_topic(record),
            R::ClearElr(record) => self.clear_elr(record),
            R::RegisterBroker(record) => self.register_broker(record),
            R::UnregisterBroker(record) => self.unregister_broker(record.broker_id, record.broker_epoch),
            R::FenceBroker(record) => self.broker(record.id, record.epoch, |broker| broker.fenced = true),
            R::UnfenceBroker(record) => self.broker(record.id, record.epoch, |broker| broker.fenced = false),
            R::BrokerRegistrationChange(record) => self.broker_registration_change(record),
            R::Config(record) => self.config(record),
            R::ClientQuota(record) => {
                self.client_quota(record);
                Ok(())
            }
            R::AccessControlEntry(record) => self.acl(record),
            R::RemoveAccessControlEntry(record) => {
                self.delta.acls_changed = true;
                let is_known = self.image.acls.remove(record.id);
                is_known.then_some(()).ok_or(ReplayError::UnknownAcl(record.id))
            }
            R::UserScramCredential(record) => {
                self.scram_credential(record);
                Ok(())
            }
            R::RemoveUserScramCredential(record) => {
                self.remove_scram_credential(&Arc::from(&*record.name), record.mechanism);
                Ok(())
            }
            R::DelegationToken(record) => self.delegation_token(record),
            R::RemoveDelegationToken(record) => {
                self.delta.delegation_tokens_changed = true;
                self.delta.revoked.insert(ScramName::DelegationToken(Arc::from(&*record.token_id)));
                self.image.delegation_tokens.remove_mut(&*record.token_id);
                Ok(())
            }
            R::FeatureLevel(record) => self.feature_level(record),
            R::ProducerIds(record) => {
                self.image.next_producer_id = record.next_producer_id;
                Ok(())
            }
            R::NoOp(record) => {
                self.image.purged_topics.replay(record);
                self.forget_topics(record);
                self.distrust_in_deleted_topics(record);
                self.crash_in_deleted_topics(record);
                Ok(())
            }
            other => Err(ReplayError::NotSupported(other.name())),
        }
    }

    fn topic(&mut self, record: &TopicRecord) -> Result<(), ReplayError> {
        let name: Arc<str> = record.name.as_str().into();
        let exists = self.image.topics_by_name.contains_key(&name)
            || self.image.topics_by_id.contains_key(&record.topic_id)
            || self.created_names.contains(&name)
            || self.edits.get(&record.topic_id).is_some_and(|edit| !edit.is_removed);
        if exists {
            return Err(ReplayError::TopicExists(name));
        }
        self.image.deleted_topics.remove_mut(&record.topic_id);
        // Report deleted topics of the same name as gone: state that other components keep under this
        // name, such as committed offsets, must not carry over to the new topic.
        let deleted_by_name = self.deleted_by_name.get_or_insert_with(|| {
            let mut by_name: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
            for (id, deleted) in &self.image.deleted_topics {
                by_name.entry(Arc::clone(&deleted.topic.name)).or_default().insert(*id);
            }
            by_name
        });
        let namesakes = deleted_by_name
            .get(&name)
            .into_iter()
            .flatten()
            .filter_map(|id| self.image.deleted_topics.get(id));
        self.delta.topics_gone.extend(namesakes.map(|deleted| Arc::clone(&deleted.topic)));
        self.created_names.insert(Arc::clone(&name));
        let topic = TopicImage { id: record.topic_id, name, partitions: Vec::new() };
        let edit = TopicEdit { topic, before: None, partitions: BTreeSet::new(), is_removed: false };
        self.edits.insert(record.topic_id, edit);
        Ok(())
    }

    fn edit(&mut self, id: Uuid) -> Result<&mut TopicEdit, ReplayError> {
        use std::collections::btree_map::Entry;
        match self.edits.entry(id) {
            Entry::Occupied(entry) if entry.get().is_removed => Err(ReplayError::UnknownTopic(id)),
            Entry::Occupied(entry) => Ok(entry.into_mut()),
            Entry::Vacant(entry) => {
                let before = self.image.topics_by_id.get(&id).ok_or(ReplayError::UnknownTopic(id))?;
                let topic = TopicImage::clone(before);
                let before = Some(before.clone());
                Ok(entry.insert(TopicEdit { topic, before, partitions: BTreeSet::new(), is_removed: false }))
            }
        }
    }

    fn partition(&mut self, record: &PartitionRecord) -> Result<(), ReplayError> {
        let edit = self.edit(record.topic_id)?;
        let partitions = &mut edit.topic.partitions;
        let gap = || ReplayError::PartitionGap {
            topic: edit.topic.name.clone(),
            partition: record.partition_id,
            count: partitions.len(),
        };
        let index = usize::try_from(record.partition_id).map_err(|_| gap())?;
        if index > partitions.len() {
            return Err(gap());
        }
        let partition = Arc::new(PartitionImage::from_record(record));
        if let Some(slot) = partitions.get_mut(index) {
            *slot = partition;
        } else {
            partitions.push(partition);
        }
        edit.partitions.insert(record.partition_id);
        Ok(())
    }

    fn partition_change(&mut self, record: &PartitionChangeRecord) -> Result<(), ReplayError> {
        let edit = self.edit(record.topic_id)?;
        let partition =
            usize::try_from(record.partition_id).ok().and_then(|index| edit.topic.partitions.get_mut(index));
        let Some(partition) = partition else {
            let topic = edit.topic.name.clone();
            return Err(ReplayError::UnknownPartition { topic, partition: record.partition_id });
        };
        Arc::make_mut(partition).apply_change(record);
        edit.partitions.insert(record.partition_id);
        Ok(())
    }

    /// Clears the eligible leader replicas of one topic, or of all topics.
    fn clear_elr(&mut self, record: &ClearElrRecord) -> Result<(), ReplayError> {
        let ids: Vec<Uuid> = if record.topic_name.is_empty() {
            self.image.topics_by_id.keys().copied().collect()
        } else {
            self.image.topic(&record.topic_name).map(|topic| topic.id).into_iter().collect()
        };
        for id in ids {
            let edit = self.edit(id)?;
            for (index, partition) in (0i32..).zip(&mut edit.topic.partitions) {
                if !partition.elr.is_empty() || !partition.last_known_elr.is_empty() {
                    let partition = Arc::make_mut(partition);
                    partition.elr.clear();
                    partition.last_known_elr.clear();
                    edit.partitions.insert(index);
                }
            }
        }
        Ok(())
    }

    fn remove_topic(&mut self, record: &RemoveTopicRecord) -> Result<(), ReplayError> {
        let id = record.topic_id;
        let edit = self.edit(id)?;
        edit.is_removed = true;
        let last = Arc::new(edit.topic.clone());
        let before = edit.before.clone();
        self.created_names.remove(&last.name);
        if let Some(topic) = before {
            self.image.topics_by_name.remove_mut(&last.name);
            self.image.topics_by_id.remove_mut(&id);
            self.image.partition_count -= topic.partitions.len();
            let counts = Arc::make_mut(&mut self.image.replica_counts);
            topic.partitions.iter().for_each(|partition| counts.remove(&partition.target_replicas()));
            self.delta.topics_deleted.push(topic);
        }
        let resource = ConfigResource::topic(Arc::clone(&last.name));
        let configs = self.image.configs.get(&resource).cloned();
        if self.image.configs.remove_mut(&resource) {
            self.delta.configs_changed.insert(resource);
        }
        match record.unknown_tags.read(tags::KEPT_UNTIL) {
            Some(until) => {
                if let Some(by_name) = &mut self.deleted_by_name {
                    by_name.entry(Arc::clone(&last.name)).or_default().insert(id);
                }
                let deleted = DeletedTopic { topic: last, configs: configs.unwrap_or_default(), until };
                self.image.deleted_topics.insert_mut(id, Arc::new(deleted));
            }
            None => self.purge(last),
        }
        Ok(())
    }

    fn forget_topics(&mut self, record: &NoOpRecord) {
        for id in record.unknown_tags.read(tags::PURGED_TOPICS).unwrap_or_default() {
            let Some(deleted) = self.image.deleted_topics.get(&id).cloned() else { continue };
            self.image.deleted_topics.remove_mut(&id);
            self.purge(Arc::clone(&deleted.topic));
        }
    }

    fn purge(&mut self, topic: Arc<TopicImage>) {
        self.image.purged_topics.add(&topic.name, topic.id);
        self.delta.topics_gone.push(topic);
    }

    fn distrust_in_deleted_topics(&mut self, record: &NoOpRecord) {
        let Some(broker) = record.unknown_tags.read(tags::OUTDATED_BROKER) else { return };
        for (id, deleted) in &self.image.deleted_topics.clone() {
            let image = &self.image;
            let changed = deleted.with_completeness(image, broker, |partition| {
                // No reassignment removes a decommissioned broker from a deleted topic.
                let registered = partition.replicas.iter().copied().filter(|id| image.broker(*id).is_some());
                Completeness::of_backup(image, partition, broker, registered)
            });
            self.image.deleted_topics.insert_mut(*id, Arc::new(changed));
        }
    }

    fn crash_in_deleted_topics(&mut self, record: &NoOpRecord) {
        let Some((broker, ids)) = record.unknown_tags.read(tags::CRASHED_BROKER) else { return };
        for id in ids {
            let Some(deleted) = self.image.deleted_topics.get(&id) else { continue };
            let changed = deleted.with_completeness(&self.image, broker, |_| Completeness::Crashed);
            self.image.deleted_topics.insert_mut(id, Arc::new(changed));
        }
    }

    fn finish_topics(&mut self) {
        for (id, edit) in std::mem::take(&mut self.edits) {
            if edit.is_removed {
                continue;
            }
            let topic = Arc::new(edit.topic);
            let before = edit.before.as_ref().map_or(0, |topic| topic.partitions.len());
            self.image.partition_count += topic.partitions.len() - before;
            self.count_replicas(edit.before.as_deref(), &topic);
            self.image.topics_by_name.insert_mut(topic.name.clone(), topic.clone());
            self.image.topics_by_id.insert_mut(id, topic.clone());
            if edit.before.is_none() {
                self.delta.topics_created.push(topic);
            } else if !edit.partitions.is_empty() {
                self.delta.topics_changed.push(TopicDelta { topic, partitions: edit.partitions });
            }
        }
    }

    fn count_replicas(&mut self, before: Option<&TopicImage>, after: &TopicImage) {
        for (index, new) in (0..).zip(&after.partitions) {
            let old = before.and_then(|topic| topic.partition(index));
            if old.is_some_and(|old| {
                Arc::ptr_eq(old, new) || old.replicas == new.replicas && old.removing == new.removing
            }) {
                continue;
            }
            let counts = Arc::make_mut(&mut self.image.replica_counts);
            old.into_iter().for_each(|old| counts.remove(&old.target_replicas()));
            counts.add(&new.target_replicas());
        }
    }

    fn register_broker(&mut self, record: &RegisterBrokerRecord) -> Result<(), ReplayError> {
        let broker = BrokerImage::from_record(record);
        self.delta.brokers_changed.insert(broker.id);
        self.image.brokers.insert_mut(broker.id, Arc::new(broker));
        Ok(())
    }

    fn unregister_broker(&mut self, id: i32, epoch: i64) -> Result<(), ReplayError> {
        self.broker(id, epoch, |_| ())?;
        self.image.brokers.remove_mut(&BrokerId(id));
        Ok(())
    }

    fn broker_registration_change(
        &mut self,
        record: &BrokerRegistrationChangeRecord,
    ) -> Result<(), ReplayError> {
        self.broker(record.broker_id, record.broker_epoch, |broker| broker.apply_change(record))
    }

    fn broker(
        &mut self,
        id: i32,
        epoch: i64,
        change: impl FnOnce(&mut BrokerImage),
    ) -> Result<(), ReplayError> {
        let (id, epoch) = (BrokerId(id), BrokerEpoch(epoch));
        let broker = self.image.brokers.get(&id).ok_or(ReplayError::UnknownBroker(id))?;
        if broker.epoch != epoch {
            return Err(ReplayError::BrokerEpoch { id, registered: broker.epoch, epoch });
        }
        let mut changed = BrokerImage::clone(broker);
        change(&mut changed);
        self.image.brokers.insert_mut(id, Arc::new(changed));
        self.delta.brokers_changed.insert(id);
        Ok(())
    }

    fn config(&mut self, record: &ConfigRecord) -> Result<(), ReplayError> {
        let kind = ConfigResourceKind::from_id(record.resource_type)
            .ok_or(ReplayError::ResourceType(record.resource_type))?;
        let resource = ConfigResource::new(kind, record.resource_name.as_str());
        let mut config = self.image.configs.get(&resource).cloned().unwrap_or_default();
        // Removed first: while the image shares the map, `set` would copy it for every record.
        self.image.configs.remove_mut(&resource);
        config.set(&record.name, record.value.as_deref());
        if !config.is_empty() {
            self.image.configs.insert_mut(resource.clone(), config);
        }
        self.image.index_node_state(record);
        self.image.mirrors.apply(record);
        if holds_governance(&resource) {
            self.image.index_governance(record);
            self.delta.acls_changed = true;
        }
        self.delta.configs_changed.insert(resource);
        Ok(())
    }

    fn client_quota(&mut self, record: &ClientQuotaRecord) {
        let entity = QuotaEntity::from_record(record);
        let mut values = self.image.client_quotas.get(&entity).cloned().unwrap_or_default();
        if record.remove {
            values.remove(&*record.key);
        } else {
            values.insert(Arc::from(&*record.key), record.value);
        }
        if values.is_empty() {
            self.image.client_quotas.remove_mut(&entity);
        } else {
            self.image.client_quotas.insert_mut(entity, values);
        }
        self.delta.client_quotas_changed = true;
    }

    fn acl(&mut self, record: &AccessControlEntryRecord) -> Result<(), ReplayError> {
        let acl = acl::from_record(record).ok_or(ReplayError::UnknownKindOfAcl(record.id))?;
        self.image.acls.insert(record.id, acl);
        self.delta.acls_changed = true;
        Ok(())
    }

    fn scram_credential(&mut self, record: &UserScramCredentialRecord) {
        let key = (Arc::from(&*record.name), record.mechanism);
        // One step may replace a user's only credential with one of another mechanism.
        self.delta.revoked.remove(&ScramName::User(Arc::clone(&key.0)));
        self.image.scram_credentials.insert_mut(key, ScramCredential::from_record(record));
        self.delta.scram_credentials_changed = true;
    }

    fn remove_scram_credential(&mut self, user: &Arc<str>, mechanism: i8) {
        self.delta.scram_credentials_changed = true;
        let has_existed = self.image.scram_credentials.remove_mut(&(Arc::clone(user), mechanism));
        if has_existed && self.image.scram_credentials_of(user).next().is_none() {
            self.delta.revoked.insert(ScramName::User(Arc::clone(user)));
        }
    }

    fn delegation_token(&mut self, record: &DelegationTokenRecord) -> Result<(), ReplayError> {
        let id: Arc<str> = Arc::from(&*record.token_id);
        let token = DelegationToken::from_record(record).map_err(|_| ReplayError::NoPrincipal(id.clone()))?;
        self.image.delegation_tokens.insert_mut(id, token);
        self.delta.delegation_tokens_changed = true;
        Ok(())
    }

    fn feature_level(&mut self, record: &FeatureLevelRecord) -> Result<(), ReplayError> {
        let features = Arc::make_mut(&mut self.image.features);
        if record.feature_level > 0 {
            features.insert(record.name.as_str().into(), record.feature_level);
        } else {
            features.remove(record.name.as_str());
        }
        self.delta.features_changed = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
