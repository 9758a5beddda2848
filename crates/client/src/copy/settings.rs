//! Compares a topic's effective settings in both clusters. A topic inherits what it does not set from its brokers, and the new cluster's
//! defaults could delete the copied records, or reject or change those that producers write after the switch.

use std::collections::{BTreeMap, BTreeSet};

use protocol::messages::describe_configs::DescribeConfigsResourceResult;

use crate::admin::configs::{self, Resource, ResourceKind};
use crate::{ClientError, Cluster};

/// Settings that refer to brokers of the source cluster.
pub const BROKER_SPECIFIC_SETTINGS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// When a value in the new cluster is less safe than the old cluster's.
#[derive(Clone, Copy)]
enum Risk {
    /// It is a lower limit. A negative limit means none.
    Lower,
    /// It has a cleanup policy that the old one lacks.
    AddsPolicy,
    Differs,
    Enabled,
}

/// Settings that decide which stored records are deleted.
const RETENTION: [(&str, Risk); 6] = [
    ("retention.ms", Risk::Lower),
    ("retention.bytes", Risk::Lower),
    ("cleanup.policy", Risk::AddsPolicy),
    ("delete.retention.ms", Risk::Lower),
    ("min.compaction.lag.ms", Risk::Lower),
    ("max.compaction.lag.ms", Risk::Lower),
];

/// Settings that reject new records, change their timestamps, or let a failover lose them.
const WRITES: [(&str, Risk); 7] = [
    ("max.message.bytes", Risk::Lower),
    ("max.decompressed.message.bytes", Risk::Lower),
    ("message.timestamp.type", Risk::Differs),
    ("message.timestamp.before.max.ms", Risk::Lower),
    ("message.timestamp.after.max.ms", Risk::Lower),
    (MIN_INSYNC_REPLICAS, Risk::Lower),
    ("unclean.leader.election.enable", Risk::Enabled),
];

/// Setting names and their values.
pub type Settings = BTreeMap<String, String>;

/// A topic's settings, by where they come from.
#[derive(Debug, Default)]
pub struct TopicSettings {
    /// The settings that are stored with the topic.
    pub own: Settings,
    /// The keys of `own` that no user has named, which Ottla keeps in the topic's [inherited layer](configs::is_inherited).
    pub derived: BTreeSet<String>,
    /// The settings that come from the brokers.
    pub inherited: Settings,
}

impl TopicSettings {
    /// Reads the settings of `topics`, by name.
    pub async fn describe(cluster: &Cluster, topics: &[&str]) -> BTreeMap<String, Result<Self, ClientError>> {
        let resources: Vec<Resource> =
            topics.iter().map(|name| Resource::new(ResourceKind::Topic, name)).collect();
        let described = configs::describe(cluster, &resources, false).await;
        described.into_iter().map(|(resource, configs)| (resource.name, configs.map(Self::of))).collect()
    }

    fn of(described: Vec<DescribeConfigsResourceResult>) -> Self {
        let mut settings = Self::default();
        for config in described {
            if configs::is_inherited(&config) {
                settings.derived.insert(config.name.to_string());
            }
            let target =
                if configs::is_of_topic(&config) { &mut settings.own } else { &mut settings.inherited };
            target.extend(config.value.map(|value| (config.name.to_string(), value.to_string())));
        }
        settings
    }

    /// Returns whether a user has set the key on the topic.
    #[must_use]
    pub fn is_named(&self, key: &str) -> bool {
        self.own.contains_key(key) && !self.derived.contains(key)
    }

    /// Returns the inherited settings that [`Self::safer_than`] compares.
    #[must_use]
    pub fn inherited_and_compared(&self) -> Settings {
        let compared = self.inherited.iter().filter(|(key, _)| risk(key).is_some());
        compared.map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    /// Returns those of these settings for which `target` has a less safe value.
    #[must_use]
    pub fn safer_than(&self, target: &Settings) -> Settings {
        let all = self.own.iter().chain(&self.inherited);
        let safer =
            all.filter(|(key, value)| target.get(*key).is_some_and(|other| is_less_safe(key, other, value)));
        safer.map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}

/// Removes `min.insync.replicas` if the copy has fewer replicas than the original: the old minimum could block all writes.
pub fn fit_to_replicas(settings: &mut Settings, source_replicas: usize, target_replicas: usize) {
    if target_replicas < source_replicas {
        settings.remove(MIN_INSYNC_REPLICAS);
    }
}

/// Returns whether the setting decides which stored records are deleted.
#[must_use]
pub fn is_retention(key: &str) -> bool {
    RETENTION.iter().any(|(name, _)| *name == key)
}

fn risk(key: &str) -> Option<Risk> {
    RETENTION.iter().chain(&WRITES).find(|(name, _)| *name == key).map(|(_, risk)| *risk)
}

fn is_less_safe(key: &str, value: &str, than: &str) -> bool {
    let limit = |text: &str| text.trim().parse::<u64>().unwrap_or(u64::MAX);
    risk(key).is_some_and(|risk| match risk {
        Risk::Lower => limit(value) < limit(than),
        Risk::AddsPolicy => {
            ["delete", "compact"].iter().any(|policy| value.contains(policy) && !than.contains(policy))
        }
        Risk::Differs => value.trim() != than.trim(),
        Risk::Enabled => model::is_true(value) && !model::is_true(than),
    })
}

#[test]
fn only_a_less_safe_value_counts() {
    for (key, value, than) in [
        ("retention.ms", "604800000", "-1"),
        ("retention.bytes", "5", "6"),
        ("cleanup.policy", "compact,delete", "compact"),
        ("max.message.bytes", "1048588", "2000000"),
        ("message.timestamp.after.max.ms", "3600000", "9223372036854775807"),
        ("min.insync.replicas", "1", "2"),
        ("unclean.leader.election.enable", "TRUE", "false"),
    ] {
        assert!(is_less_safe(key, value, than), "{key}");
        assert!(!is_less_safe(key, than, value) && !is_less_safe(key, value, value), "{key}");
    }
    assert!(is_less_safe("cleanup.policy", "compact", "delete") && !is_less_safe("segment.ms", "1", "2"));
    assert!(is_less_safe("message.timestamp.type", "CreateTime", "LogAppendTime"));
    assert!(is_less_safe("message.timestamp.type", "LogAppendTime", "CreateTime"));
}
