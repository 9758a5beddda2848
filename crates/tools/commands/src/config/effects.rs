//! Tells the user when a setting that the brokers accept does not take effect at once, or at all.

use ::config::key::{Applies, ConfigKey, Effect};
use ::config::{UnreadKey, keys, listener_key};
use client::admin::configs::ResourceKind;

use crate::ui::Failure;

/// Refuses a broker setting that belongs to another kind of resource. Brokers would store it, and never read it.
pub(super) fn check_owner(kind: ResourceKind, name: &str) -> Result<(), Failure> {
    match UnreadKey::of(name).filter(|_| kind == ResourceKind::Broker) {
        Some(reason @ UnreadKey::OfOtherResource { .. }) => {
            Err(Failure::new("INVALID_CONFIG", format!("{name} {reason}")))
        }
        _ => Ok(()),
    }
}

/// Returns Ottla's own keys of a kind of resource.
pub(super) fn own_keys(kind: ResourceKind) -> Vec<&'static str> {
    let all: Vec<_> = match kind {
        ResourceKind::Broker => keys::broker_keys().collect(),
        ResourceKind::Topic => keys::topic_keys().collect(),
        ResourceKind::Group => keys::group_keys().collect(),
        ResourceKind::ClientMetrics | ResourceKind::BrokerLogger => Vec::new(),
    };
    all.into_iter().filter(|key| key.is_own()).map(|key| key.name).collect()
}

/// Returns what to say about a value, unless it takes effect at once. `is_dynamic` means that it is set at run time.
pub(super) fn caveat(kind: ResourceKind, name: &str, is_dynamic: bool) -> Option<&'static str> {
    match declaration(kind, name)? {
        ConfigKey { effect: Effect::None | Effect::NotYet, .. } => Some("has no effect in Ottla"),
        _ if !is_dynamic => None,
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
