//! Configuration of topics, brokers, groups and other resources.

use std::collections::BTreeMap;

use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_config_resources::ListConfigResourcesRequest;

use super::Admin;
use crate::throwable::{Throwable, check};

/// The type of a configurable resource, with its protocol code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub(crate) enum ResourceType {
    Topic = 2,
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// A configurable resource. An empty name means the defaults for all brokers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Resource {
    pub(crate) kind: ResourceType,
    pub(crate) name: String,
}

impl Resource {
    pub(crate) fn new(kind: ResourceType, name: &str) -> Self {
        Self { kind, name: name.to_owned() }
    }

    /// Returns the broker that must handle requests for this resource, if any.
    fn broker(&self) -> Option<i32> {
        let is_of_broker = matches!(self.kind, ResourceType::Broker | ResourceType::BrokerLogger);
        if is_of_broker { self.name.parse().ok() } else { None }
    }
}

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
        let mut described = BTreeMap::new();
        for (broker, resources) in by_broker(resources) {
            let resource = |resource: &&Resource| DescribeConfigsResource {
                resource_type: resource.kind as i8,
                resource_name: resource.name.as_str().into(),
                configuration_keys: None,
                ..Default::default()
            };
            let request = DescribeConfigsRequest {
                resources: resources.iter().map(resource).collect(),
                include_synonyms: with_synonyms,
                ..Default::default()
            };
            let response = match broker {
                Some(id) => self.ask_broker(id, &request).await?,
                None => self.ask(&request).await?,
            };
            for result in response.results {
                check(result.error_code, result.error_message.as_deref())?;
                let is_it = |resource: &&&Resource| {
                    resource.kind as i8 == result.resource_type && resource.name == *result.resource_name
                };
                if let Some(resource) = resources.iter().find(is_it) {
                    let entries = result.configs.into_iter().map(ConfigEntry::from).collect();
                    described.insert((*resource).clone(), entries);
                }
            }
        }
        Ok(described)
    }

    /// Changes the given keys and leaves all others unchanged.
    pub(crate) async fn alter_configs(&self, changes: &[(Resource, Vec<Change>)]) -> Result<(), Throwable> {
        let resources: Vec<Resource> = changes.iter().map(|(resource, _)| resource.clone()).collect();
        for (broker, resources) in by_broker(&resources) {
            let of_broker = changes.iter().filter(|(resource, _)| resources.contains(&resource));
            let request = IncrementalAlterConfigsRequest {
                resources: of_broker.map(|(resource, changes)| altered(resource, changes)).collect(),
                ..Default::default()
            };
            let response = match broker {
                Some(id) => self.ask_broker(id, &request).await?,
                None => self.ask(&request).await?,
            };
            for result in &response.responses {
                check(result.error_code, result.error_message.as_deref())?;
            }
        }
        Ok(())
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

fn by_broker(resources: &[Resource]) -> BTreeMap<Option<i32>, Vec<&Resource>> {
    let mut by_broker: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for resource in resources {
        by_broker.entry(resource.broker()).or_default().push(resource);
    }
    by_broker
}

const SET: i8 = 0;
const DELETE: i8 = 1;

fn altered(resource: &Resource, changes: &[Change]) -> AlterConfigsResource {
    let config = |(name, value): &Change| AlterableConfig {
        name: name.as_str().into(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.as_deref().map(Into::into),
        ..Default::default()
    };
    AlterConfigsResource {
        resource_type: resource.kind as i8,
        resource_name: resource.name.as_str().into(),
        configs: changes.iter().map(config).collect(),
        ..Default::default()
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
