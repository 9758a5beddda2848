//! The configuration of a topic or broker.

use std::collections::BTreeMap;

use client::admin::configs::{self, Resource, ResourceKind};
use client::{ClientError, Cluster};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;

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
