//! Decides which settings a mirror topic has. Pure.

use client::copy::{BROKER_SPECIFIC_SETTINGS, Settings, TopicSettings, fit_to_replicas, is_retention};
use config::{Config, TopicConfig, keys};
use controller::TopicLayers;
use metadata::{ConfigImage, ConfigResource, MetadataImage};
use model::BrokerId;

use crate::update::{SettingChanges, TO_INHERITED};

/// The starts of settings that depend on a cluster's hardware. A new topic takes the source's if it can, and they are not synced.
const INITIAL_ONLY: [&str; 3] = ["min.insync.replicas", "remote.", "local.retention."];
/// The starts of settings that are never copied. The source's could weaken this cluster's durability, or name its brokers, topics or tables.
const LOCAL: [&str; 4] = ["flush.", "internal.", "ottla.import.", config::table::PREFIX];

fn starts_with_any(key: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| key.starts_with(start))
}

fn is_synced(key: &str) -> bool {
    !starts_with_any(key, &INITIAL_ONLY)
        && !starts_with_any(key, &LOCAL)
        && !BROKER_SPECIFIC_SETTINGS.contains(&key)
        && !TopicLayers::is_mark(key)
}

/// The defaults and rules of this cluster.
pub(crate) struct Rules<'a> {
    config: &'a Config,
    image: &'a MetadataImage,
    defaults: Settings,
}

impl<'a> Rules<'a> {
    pub(crate) fn new(config: &'a Config, image: &'a MetadataImage) -> Self {
        let (dynamic, none) =
            (image.dynamic_broker_configs(BrokerId(config.node_id())), ConfigImage::default());
        let inherited = TopicConfig::new(config, &dynamic, &none);
        let defaults = keys::topic_keys()
            .map(|key| (key.name.to_owned(), inherited.value(key.name).to_string()))
            .collect();
        Self { config, image, defaults }
    }

    /// Returns the source topic's own settings that this cluster supports, and those that it inherits if the defaults here are less safe, or
    /// would keep records for another time. Keeping them longer can be as wrong as deleting them early.
    fn wanted(&self, name: &str, source: &TopicSettings) -> Settings {
        let (mut wanted, resource) = (source.safer_than(&self.defaults), ConfigResource::topic(name));
        let retention = source
            .inherited
            .iter()
            .filter(|(key, value)| is_retention(key) && self.defaults.get(*key) != Some(value));
        wanted.extend(retention.chain(&source.own).map(|(key, value)| (key.clone(), value.clone())));
        wanted.retain(|key, value| config::validate(&resource, key, Some(value)).is_ok());
        wanted
    }

    /// Returns the settings of a new topic.
    pub(crate) fn initial(
        &self,
        name: &str,
        source: &TopicSettings,
        source_replicas: usize,
        replicas: usize,
    ) -> Settings {
        let mut settings = self.wanted(name, source);
        settings.retain(|key, _| is_synced(key) || starts_with_any(key, &INITIAL_ONLY));
        fit_to_replicas(&mut settings, source_replicas, replicas);
        let pairs: Vec<(&str, &str)> =
            settings.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        let dynamic = self.image.dynamic_broker_configs(BrokerId(self.config.node_id()));
        // This cluster may have no remote storage.
        if config::validate_topic_configs(self.config, &dynamic, &pairs).is_err() {
            settings.retain(|key, _| !starts_with_any(key, &INITIAL_ONLY[1..]));
        }
        settings
    }

    /// Returns whether the topic's retention can have deleted a record of this age.
    pub(crate) fn may_have_expired(&self, name: &str, age_ms: i64) -> bool {
        let own = self.image.configs(&ConfigResource::topic(name));
        let limit = |key: &str| {
            let value =
                own.and_then(|own| own.get(key)).or_else(|| self.defaults.get(key).map(String::as_str));
            value.and_then(|value| value.trim().parse::<i64>().ok()).filter(|limit| *limit >= 0)
        };
        limit("retention.bytes").is_some() || limit("retention.ms").is_some_and(|ms| age_ms > ms)
    }

    /// Returns the changes that make an existing topic match its source.
    pub(crate) fn changes(&self, name: &str, source: &TopicSettings) -> SettingChanges {
        let wanted = self.wanted(name, source);
        let known = self.image.configs(&ConfigResource::topic(name)).cloned().unwrap_or_default();
        // A broker with other defaults may have stored a value that the source inherits. It is correct, even if this broker needs none.
        let inherited = source.inherited_and_compared();
        let removed = known
            .iter()
            .filter(|(key, value)| {
                !wanted.contains_key(*key) && inherited.get(*key).is_none_or(|it| it != value)
            })
            .map(|(key, _)| (key.to_owned(), None));
        let set = wanted
            .iter()
            .filter(|(key, value)| known.get(key) != Some(value))
            .map(|(key, value)| (key.clone(), Some(value.clone())));
        // What no user has named in the source goes into the inherited layer, also if release 0.5 has copied it.
        let derived = wanted.iter().filter(|(key, value)| {
            let is_settled = known.get(key) == Some(value.as_str()) && TopicLayers::is_marked(&known, key);
            is_synced(key) && !source.is_named(key) && !is_settled
        });
        let derived = derived.map(|(key, _)| ([TO_INHERITED, key].concat(), None));
        removed.chain(set).filter(|(key, _)| is_synced(key)).chain(derived).collect()
    }
}

#[test]
fn copy_keeps_the_retention_of_its_source_and_its_own_durability() {
    let settings = |pairs: &[(&str, &str)]| {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect::<Settings>()
    };
    let own = [
        ("segment.ms", "9000"),
        ("flush.messages", "9"),
        ("remote.storage.enable", "true"),
        ("min.insync.replicas", "2"),
        ("vendor.key", "1"),
    ];
    let source = TopicSettings {
        own: settings(&own),
        inherited: settings(&[
            ("retention.ms", "-1"),
            ("retention.bytes", "5000000"),
            ("segment.bytes", "2000000"),
        ]),
        ..TopicSettings::default()
    };
    let (config, image) = (Config::from_pairs(&[]).unwrap(), MetadataImage::default());
    let rules = Rules::new(&config, &image);
    let synced = [("retention.bytes", "5000000"), ("retention.ms", "-1"), ("segment.ms", "9000")];
    assert_eq!(rules.initial("t", &source, 3, 1), settings(&synced));
    assert_eq!(
        rules.initial("t", &source, 3, 3),
        settings(&[synced[0], synced[1], synced[2], ("min.insync.replicas", "2")])
    );
    let set = synced.map(|(key, value)| (key.to_owned(), Some(value.to_owned())));
    let derived = ["retention.bytes", "retention.ms"].map(|key| ([TO_INHERITED, key].concat(), None));
    assert_eq!(rules.changes("t", &source), [&set[..], &derived].concat());
}
