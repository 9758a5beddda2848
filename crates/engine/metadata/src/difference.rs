//! Computes a delta by comparing two images. This is needed after loading a snapshot, when the records in
//! between are unknown.

use std::collections::BTreeSet;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;
use security::scram::ScramName;

use crate::delta::{MetadataDelta, TopicDelta};
use crate::image::MetadataImage;
use crate::image::topic::{PartitionImage, TopicImage};

impl MetadataImage {
    /// Returns all differences from `older` as a single delta.
    #[must_use]
    pub fn delta_from(&self, older: &Self) -> MetadataDelta {
        let mut delta = MetadataDelta {
            brokers_changed: changed(&older.brokers, &self.brokers),
            configs_changed: changed(&older.configs, &self.configs),
            client_quotas_changed: older.client_quotas != self.client_quotas,
            acls_changed: older.acls != self.acls,
            scram_credentials_changed: older.scram_credentials != self.scram_credentials,
            delegation_tokens_changed: older.delegation_tokens != self.delegation_tokens,
            revoked: self.revoked_since(older),
            features_changed: older.features != self.features,
            is_from_snapshot: true,
            ..MetadataDelta::default()
        };
        let is_gone = |topic: &&Arc<TopicImage>| !self.topics_by_id.contains_key(&topic.id);
        delta.topics_deleted = older.topics().filter(is_gone).cloned().collect();
        let known = delta.topics_deleted.iter().chain(older.deleted_topics().map(|deleted| &deleted.topic));
        let cannot_return = |topic: &&Arc<TopicImage>| {
            is_gone(topic) && (self.deleted_topic(topic.id).is_none() || self.topic(&topic.name).is_some())
        };
        delta.topics_gone = known.filter(cannot_return).cloned().collect();
        for topic in self.topics() {
            match older.topic_by_id(topic.id) {
                None => delta.topics_created.push(Arc::clone(topic)),
                Some(before) if Arc::ptr_eq(before, topic) => {}
                Some(before) => delta.topics_changed.extend(topic_delta(before, topic)),
            }
        }
        delta
    }

    /// A user who has kept no credential counts as revoked, because a snapshot does not tell a new password from a user
    /// that was deleted and created again.
    fn revoked_since(&self, older: &Self) -> BTreeSet<ScramName> {
        let has_kept_none = |user: &&Arc<str>| {
            older.scram_credentials_of(user).all(|(id, it)| self.scram_credential(user, id) != Some(it))
        };
        let users = older.scram_credentials.keys().map(|(user, _)| user).filter(has_kept_none);
        let tokens = older.delegation_tokens.keys().filter(|id| self.delegation_token(id).is_none());
        users.cloned().map(ScramName::User).chain(tokens.cloned().map(ScramName::DelegationToken)).collect()
    }
}

/// Returns a topic's new or changed partitions, if any. A topic never loses partitions.
fn topic_delta(before: &TopicImage, topic: &Arc<TopicImage>) -> Option<TopicDelta> {
    let is_changed = |(index, partition): (usize, &Arc<PartitionImage>)| {
        (before.partitions.get(index) != Some(partition)).then_some(index)
    };
    let partitions = topic.partitions.iter().enumerate().filter_map(is_changed);
    let partitions: BTreeSet<i32> = partitions.filter_map(|index| i32::try_from(index).ok()).collect();
    (!partitions.is_empty()).then(|| TopicDelta { topic: Arc::clone(topic), partitions })
}

/// Returns the keys that were added, removed or changed.
fn changed<K: Ord + Clone, V: PartialEq>(
    older: &RedBlackTreeMapSync<K, V>,
    newer: &RedBlackTreeMapSync<K, V>,
) -> BTreeSet<K> {
    let changed = newer.iter().filter(|(key, value)| older.get(*key) != Some(*value));
    let gone = older.keys().filter(|key| !newer.contains_key(*key));
    changed.map(|(key, _)| key).chain(gone).cloned().collect()
}

#[cfg(test)]
mod tests {
    use model::{BrokerId, Offset, Uuid};
    use protocol::records::metadata::{
        config_record::ConfigRecord, partition_change_record::PartitionChangeRecord,
        partition_record::PartitionRecord, register_broker_record::RegisterBrokerRecord,
        remove_topic_record::RemoveTopicRecord, topic_record::TopicRecord,
        unregister_broker_record::UnregisterBrokerRecord,
    };

    use super::*;
    use crate::{ConfigResource, MetadataRecord};

    fn topic(name: &str, number: u8) -> [MetadataRecord; 3] {
        let topic_id = Uuid([number; 16]);
        let partition = |partition_id| PartitionRecord { partition_id, topic_id, ..Default::default() };
        [
            TopicRecord { name: name.into(), topic_id, ..Default::default() }.into(),
            partition(0).into(),
            partition(1).into(),
        ]
    }

    fn broker(broker_id: i32) -> MetadataRecord {
        RegisterBrokerRecord { broker_id, ..Default::default() }.into()
    }

    #[test]
    fn user_is_revoked_with_the_last_credential() {
        use protocol::records::metadata::remove_user_scram_credential_record::RemoveUserScramCredentialRecord;
        use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;
        let set = |mechanism, iterations| -> MetadataRecord {
            UserScramCredentialRecord { name: "a".into(), mechanism, iterations, ..Default::default() }.into()
        };
        let remove = |mechanism| -> MetadataRecord {
            RemoveUserScramCredentialRecord { name: "a".into(), mechanism, ..Default::default() }.into()
        };
        let mut image = MetadataImage::default();
        for (records, by_records, by_snapshot) in [
            (vec![set(1, 1), set(2, 1)], false, false),
            (vec![remove(1)], false, false),
            (vec![set(2, 2)], false, true),
            (vec![remove(2), set(1, 1)], false, true),
            (vec![remove(1)], true, true),
        ] {
            let older = image.clone();
            let delta = image.apply(&records, Offset(0)).unwrap();
            let user = ScramName::User("a".into());
            assert_eq!(delta.revoked.contains(&user), by_records, "{records:?}");
            assert_eq!(image.delta_from(&older).revoked.contains(&user), by_snapshot, "{records:?}");
        }
    }

    #[test]
    fn delta_lists_each_difference_once() {
        let mut older = MetadataImage::default();
        older.apply(&[topic("a", 1), topic("b", 2), topic("c", 3)].concat(), Offset(0)).unwrap();
        let config = ConfigRecord {
            resource_type: 2,
            resource_name: "b".into(),
            name: "k".into(),
            ..Default::default()
        };
        older.apply(&[broker(1), broker(2), config.into()], Offset(1)).unwrap();
        let mut newer = older.clone();
        // "b" is deleted and recreated with a new id.
        let gone = RemoveTopicRecord { topic_id: Uuid([2; 16]), ..Default::default() };
        let change = PartitionChangeRecord {
            partition_id: 1,
            topic_id: Uuid([1; 16]),
            leader: 1,
            ..Default::default()
        };
        let left = UnregisterBrokerRecord { broker_id: 2, ..Default::default() };
        newer.apply(&[gone.into(), change.into(), left.into()], Offset(2)).unwrap();
        newer.apply(&topic("b", 4), Offset(3)).unwrap();
        let delta = newer.delta_from(&older);
        let ids = |topics: &[Arc<TopicImage>]| topics.iter().map(|topic| topic.id.0[0]).collect::<Vec<_>>();
        assert_eq!((ids(&delta.topics_deleted), ids(&delta.topics_created)), (vec![2], vec![4]));
        let [changed] = &*delta.topics_changed else { panic!("{:?}", delta.topics_changed) };
        assert_eq!((&*changed.topic.name, &changed.partitions), ("a", &BTreeSet::from([1])));
        assert_eq!(delta.brokers_changed, BTreeSet::from([BrokerId(2)]));
        assert_eq!(delta.configs_changed, BTreeSet::from([ConfigResource::topic("b")]));
        assert!(!delta.features_changed && !delta.client_quotas_changed);
        assert!(newer.delta_from(&newer).is_empty());
    }
}
