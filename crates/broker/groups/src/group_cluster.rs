//! The group shards' view of the cluster: topics and group settings.

use std::sync::Arc;

use config::keys::{self, group_entity};
use config::{Config, DynamicBrokerConfigs, Value, broker_value};
use coordinator::group::{Cluster, ConsumerGroupConfig, GroupConfigs, ShareGroupConfig, StreamsGroupConfig};
use metadata::{ConfigImage, ConfigResourceKind, MetadataDelta, MetadataImage, TopicImage};
use model::BrokerId;

/// Returns whether groups must recheck their topics or settings. Leader and ISR changes do not affect them.
pub(super) fn concerns_groups(delta: &MetadataDelta, known: &MetadataImage) -> bool {
    let are_placed_alike = |a: &TopicImage, b: &TopicImage| {
        a.partitions.len() == b.partitions.len()
            && a.partitions.iter().zip(&b.partitions).all(|(a, b)| a.replicas == b.replicas)
    };
    let is_config = |kind| matches!(kind, ConfigResourceKind::Group | ConfigResourceKind::Broker);
    // The racks of replicas are part of a group's topic metadata.
    let has_rack = |id| known.broker(id).is_none_or(|broker| broker.rack.is_some());
    !delta.topics_created.is_empty()
        || !delta.topics_deleted.is_empty()
        // Pattern subscriptions match only topics that the member may describe.
        || delta.acls_changed
        || delta.configs_changed.iter().any(|resource| is_config(resource.kind))
        || delta.brokers_changed.iter().any(|id| has_rack(*id))
        || delta.topics_changed.iter().any(|changed| {
            known.topic_by_id(changed.topic.id).is_none_or(|topic| !are_placed_alike(topic, &changed.topic))
        })
}

/// Builds the cluster view for the shards.
pub fn cluster(config: &Config, image: &Arc<MetadataImage>) -> Cluster {
    let dynamic = &image.dynamic_broker_configs(BrokerId(config.node_id()));
    let default = GroupSettings { config, dynamic, own: &ConfigImage::default() };
    let groups = image.config_resources().filter(|(resource, _)| resource.kind == ConfigResourceKind::Group);
    let groups: Vec<_> =
        groups.map(|(resource, own)| (&resource.name, GroupSettings { own, ..default })).collect();
    Cluster {
        image: Arc::clone(image),
        consumer: Arc::new(configs(&default, &groups, consumer_config)),
        share: Arc::new(configs(&default, &groups, share_config)),
        streams: Arc::new(configs(&default, &groups, streams_config)),
    }
}

fn consumer_config(set: &GroupSettings<'_>) -> ConsumerGroupConfig {
    ConsumerGroupConfig {
        session_timeout_ms: set.number(group_entity::CONSUMER_SESSION_TIMEOUT_MS),
        heartbeat_interval_ms: set.number(group_entity::CONSUMER_HEARTBEAT_INTERVAL_MS),
        assignment_interval_ms: set.number(group_entity::CONSUMER_ASSIGNMENT_INTERVAL_MS),
    }
}

fn share_config(set: &GroupSettings<'_>) -> ShareGroupConfig {
    ShareGroupConfig {
        session_timeout_ms: set.number(group_entity::SHARE_SESSION_TIMEOUT_MS),
        heartbeat_interval_ms: set.number(group_entity::SHARE_HEARTBEAT_INTERVAL_MS),
        assignment_interval_ms: set.number(group_entity::SHARE_ASSIGNMENT_INTERVAL_MS),
    }
}

fn streams_config(set: &GroupSettings<'_>) -> StreamsGroupConfig {
    StreamsGroupConfig {
        session_timeout_ms: set.number(group_entity::STREAMS_SESSION_TIMEOUT_MS),
        heartbeat_interval_ms: set.number(group_entity::STREAMS_HEARTBEAT_INTERVAL_MS),
        assignment_interval_ms: set.number(group_entity::STREAMS_ASSIGNMENT_INTERVAL_MS),
        initial_rebalance_delay_ms: set.number(group_entity::STREAMS_INITIAL_REBALANCE_DELAY_MS),
        standby_replicas: set.number(group_entity::STREAMS_NUM_STANDBY_REPLICAS),
        rack_aware_assignment_tags: set.list(group_entity::STREAMS_RACK_AWARE_ASSIGNMENT_TAGS),
        task_offset_interval_ms: set.number(group_entity::STREAMS_TASK_OFFSET_INTERVAL_MS),
        acceptable_recovery_lag: set.long(group_entity::STREAMS_ACCEPTABLE_RECOVERY_LAG),
    }
}

/// Builds the settings for one group type: the broker's defaults and the per-group overrides.
fn configs<C>(
    default: &GroupSettings<'_>,
    groups: &[(&Arc<str>, GroupSettings<'_>)],
    of: fn(&GroupSettings<'_>) -> C,
) -> GroupConfigs<C> {
    let by_group = groups.iter().map(|(group_id, own)| (Arc::clone(group_id), of(own)));
    GroupConfigs { default: of(default), by_group: by_group.collect() }
}

/// One group's effective settings: its overrides, clamped to the broker's current bounds (KIP-1240), or else
/// the broker's values.
#[derive(Clone, Copy, Debug)]
pub struct GroupSettings<'a> {
    pub config: &'a Config,
    pub dynamic: &'a DynamicBrokerConfigs,
    pub own: &'a ConfigImage,
}

impl GroupSettings<'_> {
    pub fn number(&self, name: &config::GroupKey<i32>) -> i32 {
        i32::try_from(self.long(name)).unwrap_or(i32::MAX)
    }

    pub fn long(&self, name: &config::GroupKey<impl config::Integer>) -> i64 {
        let Some(key) = keys::group_key(name) else { return 0 };
        let broker_setting = |name: &str| match self.broker_setting(name) {
            Some(Value::Number(number)) => Some(number),
            _ => None,
        };
        match self.own(name) {
            Some(Value::Number(number)) => {
                let min = key.bound_keys.min.and_then(broker_setting).unwrap_or(i64::MIN);
                let max = key.bound_keys.max.and_then(broker_setting).unwrap_or(i64::MAX);
                number.min(max).max(min)
            }
            _ => key.broker_key.and_then(broker_setting).or_else(|| key.default?.parse().ok()).unwrap_or(0),
        }
    }

    fn list(&self, name: &config::GroupKey<Vec<String>>) -> Vec<String> {
        let broker_setting = || self.broker_setting(keys::group_key(name)?.broker_key?);
        match self.own(name).or_else(broker_setting) {
            Some(Value::List(list)) => list,
            _ => Vec::new(),
        }
    }

    fn own(&self, name: &str) -> Option<Value> {
        let key = keys::group_key(name)?;
        self.own.get(name).and_then(|text| Value::parse(key, text).ok())
    }

    fn broker_setting(&self, name: &str) -> Option<Value> {
        keys::broker_key(name).map(|key| broker_value(self.config, self.dynamic, key))
    }
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use model::Offset;
    use protocol::records::metadata::config_record::ConfigRecord;

    use super::*;

    #[test]
    fn group_overrides_are_clamped_to_broker_bounds() {
        let config = Config::from_pairs(&[("group.consumer.heartbeat.interval.ms", "6000")]).unwrap();
        let set = |name: &str, value: &str| -> MetadataRecord {
            ConfigRecord {
                resource_type: ConfigResourceKind::Group.id(),
                resource_name: "g".into(),
                name: name.into(),
                value: Some(value.into()),
                ..ConfigRecord::default()
            }
            .into()
        };
        let mut image = MetadataImage::default();
        let records =
            [set("consumer.session.timeout.ms", "50000"), set("consumer.heartbeat.interval.ms", "1")];
        image.apply(&records, Offset(1)).unwrap();
        let configs = cluster(&config, &Arc::new(image)).consumer;
        let expected = |session_timeout_ms, heartbeat_interval_ms| ConsumerGroupConfig {
            session_timeout_ms,
            heartbeat_interval_ms,
            assignment_interval_ms: 1_000,
        };
        assert_eq!(configs.default, expected(45_000, 6_000));
        assert_eq!(configs.by_group["g"], expected(50_000, 5_000));
    }
}
