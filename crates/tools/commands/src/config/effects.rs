//! Tells the user when a setting that the brokers accept does not take effect at once, or at all.

use ::config::key::{Applies, ConfigKey, Effect};
use ::config::{keys, listener_key};
use client::admin::configs::ResourceKind;

use crate::ui::Failure;

/// Refuses a broker setting that belongs to another kind of resource. Brokers would store it, and never read it.
pub(super) fn check_owner(kind: ResourceKind, name: &str) -> Result<(), Failure> {
    if kind != ResourceKind::Broker || keys::broker_key(name).is_some() {
        return Ok(());
    }
    let owners = [
        ("topic", keys::topic_key(name)),
        ("group", keys::group_key(name)),
        ("client-metrics", keys::client_metrics_key(name)),
    ];
    let Some((owner, key)) = owners.into_iter().find_map(|(owner, key)| Some((owner, key?))) else {
        return Ok(());
    };
    let default = key
        .broker_key
        .map(|default| format!(", or set {default} as the brokers' default"))
        .unwrap_or_default();
    let message = format!("{name} is not a setting of brokers; set it on {owner}:NAME{default}");
    Err(Failure::new("INVALID_CONFIG", message))
}

/// Returns what to add to the confirmation of a change, unless it takes effect at once.
pub(super) fn caveat(kind: ResourceKind, name: &str) -> Option<&'static str> {
    match declaration(kind, name)? {
        ConfigKey { effect: Effect::None | Effect::NotYet, .. } => Some("has no effect in Ottla"),
        ConfigKey { applies: Applies::AfterRestart, .. } => Some("takes effect when the broker restarts"),
        ConfigKey { applies: Applies::Never, .. } => {
            Some("has no effect here: a node reads it from its own configuration when it starts")
        }
        _ => None,
    }
}

fn declaration(kind: ResourceKind, name: &str) -> Option<&'static ConfigKey> {
    match kind {
        ResourceKind::Broker => keys::broker_key(name).or_else(|| listener_key(name)),
        ResourceKind::Topic => keys::topic_key(name),
        ResourceKind::Group => keys::group_key(name),
        ResourceKind::ClientMetrics => keys::client_metrics_key(name),
        ResourceKind::BrokerLogger => None,
    }
}
