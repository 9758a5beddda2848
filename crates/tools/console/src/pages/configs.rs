//! Configuration values and their sources.

use client::admin::configs::{self, ResourceKind};
use model::BrokerId;
use protocol::messages::describe_configs::{DescribeConfigsResourceResult, DescribeConfigsSynonym};
use serde_json::{Value, json};

use crate::answer::Failure;
use crate::user::User;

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
        "source": source(config.config_source),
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
