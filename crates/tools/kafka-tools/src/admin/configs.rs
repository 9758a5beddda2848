//! Configuration of topics, brokers, groups and other resources.

use std::collections::BTreeMap;

use client::admin::configs::{self, Details};
pub(crate) use client::admin::configs::{Resource, ResourceKind as ResourceType};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use protocol::messages::list_config_resources::ListConfigResourcesRequest;

use super::{Admin, all_ok};
use crate::throwable::{Throwable, check};

#[derive(Clone, Debug)]
pub(crate) struct ConfigEntry {
    pub(crate) name: String,
    pub(crate) value: Option<String>,
    pub(crate) source: i8,
    pub(crate) is_sensitive: bool,
    /// Source, name and value.
    pub(crate) synonyms: Vec<(i8, String, Option<String>)>,
}

/// Kafka's names for configuration sources, indexed by protocol code.
const SOURCES: [&str; 9] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
    "DYNAMIC_CLIENT_METRICS_CONFIG",
    "DYNAMIC_GROUP_CONFIG",
];

pub(crate) fn source_name(source: i8) -> &'static str {
    usize::try_from(source).ok().and_then(|source| SOURCES.get(source)).copied().unwrap_or(SOURCES[0])
}

impl ConfigEntry {
    pub(crate) fn is_default(&self) -> bool {
        source_name(self.source) == "DEFAULT_CONFIG"
    }
}

/// A key and its new value, or `None` to unset it.
pub(crate) type Change = (String, Option<String>);

impl Admin {
    /// Returns the configuration of each resource.
    pub(crate) async fn describe_configs(
        &self,
        resources: &[Resource],
        with_synonyms: bool,
    ) -> Result<BTreeMap<Resource, Vec<ConfigEntry>>, Throwable> {
        let details = Details { synonyms: with_synonyms, documentation: false };
        let described = configs::describe_with(&self.cluster, resources, details).await.into_iter();
        described
            .map(|(resource, entries)| Ok((resource, entries?.into_iter().map(ConfigEntry::from).collect())))
            .collect()
    }

    /// Changes the given keys and leaves all others unchanged.
    pub(crate) async fn alter_configs(&self, changes: &[(Resource, Vec<Change>)]) -> Result<(), Throwable> {
        let key_change = |(name, value): &Change| {
            let operation = if value.is_some() { configs::Change::Set } else { configs::Change::Delete };
            (name.clone(), operation, value.clone())
        };
        let changes = changes
            .iter()
            .map(|(resource, changes)| (resource.clone(), changes.iter().map(key_change).collect()));
        Ok(all_ok(configs::alter(&self.cluster, &changes.collect::<Vec<_>>(), false).await)?)
    }

    /// Returns the names of all resources of this type that have a configuration.
    pub(crate) async fn config_resources(&self, kind: ResourceType) -> Result<Vec<String>, Throwable> {
        let request = ListConfigResourcesRequest { resource_types: vec![kind as i8], ..Default::default() };
        let response = self.ask(&request).await?;
        check(response.error_code, None)?;
        let of_kind =
            response.config_resources.iter().filter(|resource| resource.resource_type == kind as i8);
        Ok(of_kind.map(|resource| resource.resource_name.to_string()).collect())
    }
}

impl From<DescribeConfigsResourceResult> for ConfigEntry {
    fn from(entry: DescribeConfigsResourceResult) -> Self {
        let text = |text: Option<protocol::Str>| text.map(|text| text.to_string());
        let synonyms = entry.synonyms.into_iter();
        Self {
            name: entry.name.to_string(),
            value: text(entry.value),
            source: entry.config_source,
            is_sensitive: entry.is_sensitive,
            synonyms: synonyms.map(|one| (one.source, one.name.to_string(), text(one.value))).collect(),
        }
    }
}
