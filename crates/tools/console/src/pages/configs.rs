//! Configuration values and their sources.

use std::collections::HashMap;

use client::admin::configs::{self, ResourceKind};
use model::BrokerId;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsSynonym,
};
use serde_json::{Value, json};

use crate::answer::Failure;
use crate::ask::each;
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

/// Keeps a DescribeConfigs request within a broker's memory budget.
const TOPICS_PER_REQUEST: usize = 200;

/// The resource whose configuration is shown.
#[derive(Clone, Debug)]
pub(crate) enum Resource {
    Topic(String),
    Broker(BrokerId),
}

/// Returns the resource's configuration as a list, with non-default values first.
pub(crate) async fn configs(user: &User, resource: Resource) -> Result<Value, Failure> {
    let resource = match resource {
        Resource::Topic(name) => configs::Resource { kind: ResourceKind::Topic, name },
        Resource::Broker(id) => configs::Resource { kind: ResourceKind::Broker, name: id.0.to_string() },
    };
    let described = configs::describe(&user.cluster, &[resource], true).await.pop();
    let Some((resource, described)) = described else { return Ok(json!([])) };
    let mut configs = described.map_err(|error| Failure::about(&resource.name, error))?;
    configs.sort_by(|a, b| (is_default(a), &*a.name).cmp(&(is_default(b), &*b.name)));
    Ok(configs.iter().map(to_json).collect())
}

/// Returns the `cleanup.policy` of each topic whose configuration the user may see.
pub(crate) async fn cleanup_policies(
    user: &User,
    topology: &Topology,
    missing: &mut Missing,
) -> HashMap<String, String> {
    let resource = |name: &&String| DescribeConfigsResource {
        resource_type: ResourceKind::Topic as i8,
        resource_name: name.as_str().into(),
        configuration_keys: Some(vec!["cleanup.policy".into()]),
        ..DescribeConfigsResource::default()
    };
    let names: Vec<&String> = topology.topics.keys().collect();
    let mut policies = HashMap::new();
    for names in names.chunks(TOPICS_PER_REQUEST) {
        let Some(broker) = topology.brokers.iter().copied().find(|id| !missing.has_broker(*id)) else {
            break;
        };
        let request = DescribeConfigsRequest {
            resources: names.iter().map(resource).collect(),
            ..DescribeConfigsRequest::default()
        };
        let responses = each(user, vec![(broker, request)], missing).await;
        for topic in responses.into_iter().flat_map(|(_, response)| response.results) {
            if let Some(policy) = topic.configs.first().and_then(|config| config.value.as_deref()) {
                policies.insert(topic.resource_name.to_string(), policy.to_owned());
            }
        }
    }
    policies
}

const DEFAULT: i8 = 5;

fn is_default(config: &DescribeConfigsResourceResult) -> bool {
    config.config_source == DEFAULT
}

fn to_json(config: &DescribeConfigsResourceResult) -> Value {
    // The values that would apply if the effective one were removed.
    let others = config.synonyms.iter().filter(|other| other.source != config.config_source);
    let other = |other: &DescribeConfigsSynonym| json!({ "name": &*other.name, "value": other.value.as_deref(), "source": source(other.source) });
    json!({
        "name": &*config.name,
        "value": config.value.as_deref(),
        "source": if configs::is_inherited(config) { "inherited by this topic" } else { source(config.config_source) },
        "is_default": is_default(config),
        "is_read_only": config.read_only,
        "is_secret": config.is_sensitive,
        "about": config.documentation.as_deref(),
        "below": others.map(other).collect::<Value>(),
    })
}

fn source(source: i8) -> &'static str {
    match source {
        1 => "this topic",
        2 => "this broker, set at run time",
        3 => "all brokers, set at run time",
        4 => "the broker's configuration",
        DEFAULT => "default",
        _ => "elsewhere",
    }
}
