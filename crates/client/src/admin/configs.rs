//! Configurations of topics, brokers, groups and client metrics.

use std::collections::{BTreeMap, HashMap};

use model::BrokerId;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use protocol::{Request, tags};

use super::fan_out::CHANGES_PER_REQUEST;
use crate::cluster::Target;
use crate::{ClientError, Cluster};

/// Resources in one DescribeConfigs request. Each has dozens of keys, and a broker refuses those that exceed its memory budget.
const DESCRIBED_PER_REQUEST: usize = 200;
/// `config_source` of a setting made on the topic itself.
const TOPIC_SOURCE: i8 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ResourceKind {
    Topic = 2,
    /// The name is a broker ID, or empty for the cluster-wide defaults.
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// A resource that has a configuration.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Resource {
    pub kind: ResourceKind,
    pub name: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    Set,
    /// Resets the key to its default. On Ottla, a topic keeps what it [inherits](is_inherited), and its settings for tables, validation and
    /// dead letters.
    Delete,
    /// Appends to a list value.
    Append,
    /// Removes from a list value.
    Subtract,
    /// Like `Set`, but on Ottla the topic [inherits](is_inherited) the value.
    Inherit,
    /// Like `Delete`, but on Ottla the topic keeps nothing of the value.
    Reset,
}

impl Change {
    fn to_wire(self, name: &str, value: Option<&str>) -> AlterableConfig {
        let config_operation = match self {
            Self::Set | Self::Inherit => 0,
            Self::Delete | Self::Reset => 1,
            Self::Append => 2,
            Self::Subtract => 3,
        };
        let mut config = AlterableConfig {
            name: name.into(),
            config_operation,
            value: value.map(Into::into),
            ..AlterableConfig::default()
        };
        if matches!(self, Self::Inherit | Self::Reset) {
            config.unknown_tags.mark(tags::INHERITED_LAYER);
        }
        config
    }
}

/// Returns whether a value is in a topic's inherited layer. Ottla stores there what no user has named, such as a tenant's default, so that tools
/// which replace a topic's settings leave it alone. The description must include the synonyms.
#[must_use]
pub fn is_inherited(config: &DescribeConfigsResourceResult) -> bool {
    config.synonyms.first().is_some_and(|synonym| synonym.name.starts_with(tags::INHERITED_SYNONYM))
}

/// Returns whether a value is stored with the topic, as its own or as an [inherited](is_inherited) one, and so does not follow the brokers' default.
#[must_use]
pub fn is_of_topic(config: &DescribeConfigsResourceResult) -> bool {
    config.config_source == TOPIC_SOURCE || is_inherited(config)
}

impl Resource {
    #[must_use]
    pub fn new(kind: ResourceKind, name: &str) -> Self {
        Self { kind, name: name.to_owned() }
    }

    fn what(&self) -> String {
        let kind = match self.kind {
            ResourceKind::Topic => "topic",
            ResourceKind::Broker | ResourceKind::BrokerLogger if self.name.is_empty() => {
                return "all brokers".into();
            }
            ResourceKind::Broker => "broker",
            ResourceKind::BrokerLogger => "loggers of broker",
            ResourceKind::ClientMetrics => "client metrics",
            ResourceKind::Group => "group",
        };
        format!("{kind} {}", self.name)
    }

    /// Returns the broker that must handle this resource, if any. Only that broker knows its static
    /// configuration.
    fn broker(&self) -> Option<BrokerId> {
        let is_broker = matches!(self.kind, ResourceKind::Broker | ResourceKind::BrokerLogger);
        self.name.parse().ok().filter(|_| is_broker).map(BrokerId)
    }
}

/// A key, an operation and its value.
pub type KeyChange = (String, Change, Option<String>);

/// One result per resource.
pub type ConfigAnswers<T> = Vec<(Resource, Result<T, ClientError>)>;

/// Lists the resources of `kind` that have a configuration, as far as the cluster can list them.
///
/// # Errors
/// The cluster rejects the request.
pub async fn list(cluster: &Cluster, kind: ResourceKind) -> Result<Vec<Resource>, ClientError> {
    // The request names no resource types, because version 0 cannot: it lists only client metrics.
    let response = match cluster.send_any(&ListConfigResourcesRequest::default()).await {
        Err(ClientError::UnsupportedVersion { .. }) => return Ok(Vec::new()),
        answered => answered?,
    };
    ClientError::check(response.error_code, None, || "configurable resources".to_owned())?;
    let of_kind = response.config_resources.iter().filter(|resource| resource.resource_type == kind as i8);
    Ok(of_kind.map(|resource| Resource::new(kind, &resource.resource_name)).collect())
}

/// Returns the configuration of each resource, with the source of each value.
pub async fn describe(
    cluster: &Cluster,
    resources: &[Resource],
    with_documentation: bool,
) -> ConfigAnswers<Vec<DescribeConfigsResourceResult>> {
    describe_with(cluster, resources, Details { synonyms: true, documentation: with_documentation }).await
}

/// The optional parts of a configuration's description.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Details {
    /// The values that each key has in the other configuration layers.
    pub synonyms: bool,
    pub documentation: bool,
}

/// Like [`describe`], but requests only the given `details`.
pub async fn describe_with(
    cluster: &Cluster,
    resources: &[Resource],
    details: Details,
) -> ConfigAnswers<Vec<DescribeConfigsResourceResult>> {
    describe_keys(cluster, resources, &[], details).await
}

/// Like [`describe_with`], but only for `keys`, or for all if it is empty. Ottla describes its own keys only if they are set or named.
pub async fn describe_keys(
    cluster: &Cluster,
    resources: &[Resource],
    keys: &[&str],
    details: Details,
) -> ConfigAnswers<Vec<DescribeConfigsResourceResult>> {
    let mut answers = Vec::with_capacity(resources.len());
    for (broker, resources) in batches(resources, |resource| resource, DESCRIBED_PER_REQUEST) {
        let resource = |resource: &&Resource| DescribeConfigsResource {
            resource_type: resource.kind as i8,
            resource_name: resource.name.as_str().into(),
            configuration_keys: (!keys.is_empty()).then(|| keys.iter().map(|key| (*key).into()).collect()),
            ..DescribeConfigsResource::default()
        };
        let request = DescribeConfigsRequest {
            resources: resources.iter().map(resource).collect(),
            include_synonyms: details.synonyms,
            include_documentation: details.documentation,
            ..DescribeConfigsRequest::default()
        };
        let response = send(cluster, broker, Target::Any, &request).await;
        let results: Results<'_, _> = response.as_ref().map(|response| {
            response.results.iter().map(|it| ((it.resource_type, &*it.resource_name), it)).collect()
        });
        for resource in resources {
            let answer = result_of(resource, &results).and_then(|found| {
                ClientError::check(found.error_code, found.error_message.as_deref(), || resource.what())?;
                Ok(found.configs.clone())
            });
            answers.push((resource.clone(), answer));
        }
    }
    answers
}

/// Changes individual keys, or only validates the changes if `validate_only` is set.
pub async fn alter(
    cluster: &Cluster,
    changes: &[(Resource, Vec<KeyChange>)],
    validate_only: bool,
) -> ConfigAnswers<()> {
    let mut answers = Vec::with_capacity(changes.len());
    for (broker, changes) in batches(changes, |(resource, _)| resource, CHANGES_PER_REQUEST) {
        let config = |(name, change, value): &KeyChange| change.to_wire(name, value.as_deref());
        let resource = |(resource, changes): &&(Resource, Vec<KeyChange>)| AlterConfigsResource {
            resource_type: resource.kind as i8,
            resource_name: resource.name.as_str().into(),
            configs: changes.iter().map(config).collect(),
            ..AlterConfigsResource::default()
        };
        let request = IncrementalAlterConfigsRequest {
            resources: changes.iter().map(resource).collect(),
            validate_only,
            ..IncrementalAlterConfigsRequest::default()
        };
        // The active controller changes any node's settings, but only a node itself changes its loggers.
        let has_loggers = changes.iter().any(|(resource, _)| resource.kind == ResourceKind::BrokerLogger);
        let receiver = broker.filter(|_| has_loggers || !cluster.is_of_controllers());
        let response = send(cluster, receiver, Target::Controller, &request).await;
        let results: Results<'_, _> = response.as_ref().map(|response| {
            response.responses.iter().map(|it| ((it.resource_type, &*it.resource_name), it)).collect()
        });
        for (resource, _) in changes {
            let answer = result_of(resource, &results).and_then(|found| {
                ClientError::check(found.error_code, found.error_message.as_deref(), || resource.what())
            });
            answers.push((resource.clone(), answer));
        }
    }
    answers
}

/// The results in a response by resource type and name, or the reason why there is no response.
type Results<'a, T> = Result<HashMap<(i8, &'a str), &'a T>, &'a ClientError>;

fn result_of<'a, T>(resource: &'a Resource, results: &Results<'a, T>) -> Result<&'a T, ClientError> {
    let results = results.as_ref().map_err(|error| (*error).clone())?;
    let found = results.get(&(resource.kind as i8, resource.name.as_str())).copied();
    found.ok_or_else(|| ClientError::Invalid(format!("no response for {}", resource.what())))
}

/// Splits `items` into requests of at most `len_max`, each with the broker that must handle it.
fn batches<T>(
    items: &[T],
    resource_of: fn(&T) -> &Resource,
    len_max: usize,
) -> Vec<(Option<BrokerId>, Vec<&T>)> {
    let mut by_broker: BTreeMap<_, Vec<&T>> = BTreeMap::new();
    items.iter().for_each(|item| by_broker.entry(resource_of(item).broker()).or_default().push(item));
    let batches = by_broker
        .iter()
        .flat_map(|(broker, items)| items.chunks(len_max).map(|batch| (*broker, batch.to_vec())));
    batches.collect()
}

async fn send<Q: Request>(
    cluster: &Cluster,
    broker: Option<BrokerId>,
    otherwise: Target<'_>,
    request: &Q,
) -> Result<Q::Response, ClientError> {
    cluster.send(broker.map_or(otherwise, Target::Broker), request).await
}
