//! The configuration of a topic or broker.

use std::collections::BTreeMap;

use client::admin::configs::{self, Resource, ResourceKind};
use client::{ClientError, Cluster, Topics};
use config::ConfigSource;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;

const TOPIC: i8 = ConfigSource::Topic as i8;

/// A resource's configuration by key, with the source and the synonyms of each value.
#[derive(Clone, Debug, Default)]
pub struct Settings(pub BTreeMap<String, DescribeConfigsResourceResult>);

impl Settings {
    pub async fn of(cluster: &Cluster, resource: Resource) -> Result<Self, ClientError> {
        let described = configs::describe(cluster, &[resource], false).await.pop();
        Ok(described.map(|(_, configs)| configs).transpose()?.unwrap_or_default().into())
    }

    pub async fn of_topic(cluster: &Cluster, topic: &str) -> Result<Self, ClientError> {
        Self::of(cluster, Resource::new(ResourceKind::Topic, topic)).await
    }

    pub(crate) async fn of_any_broker(cluster: &Cluster) -> Result<Self, ClientError> {
        let Some(broker) = cluster.metadata(Topics::None).await?.brokers.pop() else {
            return Ok(Self::default());
        };
        Self::of(cluster, Resource::new(ResourceKind::Broker, &broker.id.to_string())).await
    }

    /// Returns the value that a topic sets itself.
    #[must_use]
    pub fn own(&self, key: &str) -> Option<&str> {
        self.0.get(key).filter(|config| config.config_source == TOPIC)?.value.as_deref()
    }

    /// Returns whether a topic's value follows the brokers' default.
    pub(crate) fn follows_brokers(&self, key: &str) -> bool {
        !self.0.get(key).is_some_and(configs::is_of_topic)
    }

    /// Returns the value that a topic has after a reset. DescribeConfigs does not reveal one that comes from a broker key in
    /// another unit, such as `log.retention.hours`.
    pub(crate) fn inherited(&self, key: &str) -> Option<String> {
        let config = self.0.get(key)?;
        let value = if configs::is_of_topic(config) { &config.synonyms.get(1)?.value } else { &config.value };
        value.as_deref().map(str::to_owned)
    }

    /// Returns settings with these values, and no sources.
    pub(crate) fn with(pairs: &[(&str, &str)]) -> Self {
        let config = |(key, value): &(&str, &str)| DescribeConfigsResourceResult {
            name: (*key).into(),
            value: Some((*value).into()),
            ..DescribeConfigsResourceResult::default()
        };
        pairs.iter().map(config).collect::<Vec<_>>().into()
    }

    #[must_use]
    pub fn text(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.value.as_deref()
    }

    #[must_use]
    pub fn number(&self, key: &str) -> Option<i64> {
        self.text(key)?.parse().ok()
    }
}

impl From<Vec<DescribeConfigsResourceResult>> for Settings {
    fn from(configs: Vec<DescribeConfigsResourceResult>) -> Self {
        Self(configs.into_iter().map(|config| (config.name.to_string(), config)).collect())
    }
}
