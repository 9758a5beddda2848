//! Dynamic configuration of topics, brokers, groups and client metrics, as plain values.
//!
//! `metadata` stores them and `config` interprets them, so neither needs the other.

use std::collections::BTreeMap;
use std::sync::Arc;

/// The type of a config resource. The discriminant is Kafka's code on the wire and in records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i8)]
pub enum ConfigResourceKind {
    Topic = 2,
    Broker = 4,
    /// Log levels of one process, which are never stored in the metadata log.
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

impl ConfigResourceKind {
    #[must_use]
    pub const fn from_id(id: i8) -> Option<Self> {
        match id {
            2 => Some(Self::Topic),
            4 => Some(Self::Broker),
            8 => Some(Self::BrokerLogger),
            16 => Some(Self::ClientMetrics),
            32 => Some(Self::Group),
            _ => None,
        }
    }

    #[must_use]
    pub const fn id(self) -> i8 {
        self as i8
    }

    /// Returns the name that Kafka uses in its messages.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Topic => "TOPIC",
            Self::Broker => "BROKER",
            Self::BrokerLogger => "BROKER_LOGGER",
            Self::ClientMetrics => "CLIENT_METRICS",
            Self::Group => "GROUP",
        }
    }
}

/// A resource that has configs. The broker with the empty name holds the defaults for all brokers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConfigResource {
    pub kind: ConfigResourceKind,
    pub name: Arc<str>,
}

impl ConfigResource {
    #[must_use]
    pub fn new(kind: ConfigResourceKind, name: impl Into<Arc<str>>) -> Self {
        Self { kind, name: name.into() }
    }

    #[must_use]
    pub fn topic(name: impl Into<Arc<str>>) -> Self {
        Self::new(ConfigResourceKind::Topic, name)
    }

    #[must_use]
    pub fn broker(id: model::BrokerId) -> Self {
        Self::new(ConfigResourceKind::Broker, id.to_string())
    }

    /// Returns the resource that holds the defaults for all brokers.
    #[must_use]
    pub fn default_broker() -> Self {
        Self::new(ConfigResourceKind::Broker, "")
    }
}

/// The configs set on one resource, in name order. Clones share the storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigImage(Arc<BTreeMap<Arc<str>, Arc<str>>>);

impl ConfigImage {
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| &**value)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, &**value))
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sets a config, or removes it if `value` is `None`.
    pub fn set(&mut self, name: &str, value: Option<&str>) {
        let map = Arc::make_mut(&mut self.0);
        match value {
            Some(value) => drop(map.insert(name.into(), value.into())),
            None => drop(map.remove(name)),
        }
    }
}

impl<N: Into<Arc<str>>, V: Into<Arc<str>>> FromIterator<(N, V)> for ConfigImage {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(entries: I) -> Self {
        Self(Arc::new(entries.into_iter().map(|(name, value)| (name.into(), value.into())).collect()))
    }
}

/// The dynamic configuration of one broker, and the cluster-wide dynamic defaults.
#[derive(Clone, Debug, Default)]
pub struct DynamicBrokerConfigs {
    pub broker: ConfigImage,
    pub cluster_default: ConfigImage,
}

/// Levels that are not final are for tests: `unstable.feature.versions.enable`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FeatureLevels {
    #[default]
    Final,
    Unstable,
}
