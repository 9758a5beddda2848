//! Derives the connection limits from the configuration.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, ToSocketAddrs};
use std::time::Duration;

use config::{Config, DynamicBrokerConfigs, Listener, Value, broker_value, keys};
use controller::IP;
use metadata::MetadataImage;
use model::clamp;
use network::creation_rates::CreationLimits;
use network::limits::ConnectionLimits;
use parking_lot::Mutex;
use security::quota::Windows;
use storage::fs::serving::run_blocking;

use crate::descriptors::connections_max;

/// Key of the per-IP connection rate quota.
const IP_RATE: &str = "connection_creation_rate";

/// Returns the connection limits, including dynamic overrides.
pub fn connection_limits(config: &Config, dynamic: &DynamicBrokerConfigs) -> ConnectionLimits {
    let value = |name: &str| keys::broker_key(name).map(|key| broker_value(config, dynamic, key));
    let count = |name: &str| match value(name) {
        Some(Value::Number(number)) => clamp::limit(number),
        _ => usize::MAX,
    };
    let overrides = value(keys::MAX_CONNECTIONS_PER_IP_OVERRIDES).map(|value| value.to_string());
    let mut per_ip_overrides = HashMap::new();
    for entry in overrides.unwrap_or_default().split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        let parsed =
            entry.rsplit_once(':').and_then(|(host, max)| Some((host.trim(), max.trim().parse().ok()?)));
        let Some((host, max)) = parsed else {
            tracing::warn!(entry, "max.connections.per.ip.overrides: not `host:count`, ignored");
            continue;
        };
        let ips = addresses(host);
        if ips.is_empty() {
            tracing::warn!(
                entry,
                "failed to resolve a host in max.connections.per.ip.overrides; ignoring it"
            );
        }
        per_ip_overrides.extend(ips.into_iter().map(|ip| (ip, max)));
    }
    // A negative value disables the timeout, as in Kafka.
    let idle_ms = u64::try_from(config.get_long(keys::CONNECTIONS_MAX_IDLE_MS)).unwrap_or(u64::MAX >> 1);
    ConnectionLimits {
        connections_max: count(keys::MAX_CONNECTIONS),
        sockets_max: connections_max(),
        per_listener_max: per_listener(config, dynamic, keys::MAX_CONNECTIONS),
        connections_per_ip_max: count(keys::MAX_CONNECTIONS_PER_IP),
        per_ip_overrides,
        idle_max: Duration::from_millis(idle_ms),
    }
}

/// Resolves a host name to its current addresses, as Kafka does.
fn addresses(host: &str) -> Vec<IpAddr> {
    if let Ok(ip) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
        return vec![ip.to_canonical()];
    }
    let found = run_blocking(|| (host, 0).to_socket_addrs());
    found.map_or_default(|found| found.map(|address| address.ip().to_canonical()).collect())
}

/// Resolves a host name and caches the result, so that publishing an image does not wait for DNS every time.
fn known_addresses(host: &str) -> Vec<IpAddr> {
    static KNOWN: Mutex<BTreeMap<String, Vec<IpAddr>>> = Mutex::new(BTreeMap::new());
    if let Some(known) = KNOWN.lock().get(host) {
        return known.clone();
    }
    let found = addresses(host);
    if !found.is_empty() {
        KNOWN.lock().insert(host.to_owned(), found.clone());
    }
    found
}

/// Returns the connection rate limits from the configuration and the per-IP quotas.
pub(crate) fn creation_limits(
    config: &Config,
    dynamic: &DynamicBrokerConfigs,
    image: &MetadataImage,
) -> CreationLimits {
    let key = keys::MAX_CONNECTION_CREATION_RATE;
    let broker = match keys::broker_key(key).map(|key| broker_value(config, dynamic, key)) {
        Some(Value::Number(rate)) if rate < i64::from(i32::MAX) => Some(rate as f64),
        _ => None,
    };
    let listeners = per_listener(config, dynamic, key).into_iter();
    let (mut any_ip, mut per_ip) = (None, HashMap::new());
    for (entity, values) in image.client_quotas() {
        match (entity.name(IP), values.get(IP_RATE)) {
            (Some(Some(host)), Some(rate)) => {
                per_ip.extend(known_addresses(host).into_iter().map(|ip| (ip, *rate)));
            }
            (Some(None), Some(rate)) => any_ip = Some(*rate),
            _ => {}
        }
    }
    CreationLimits {
        windows: Windows::new(
            config.get_int(keys::QUOTA_WINDOW_NUM),
            config.get_int(keys::QUOTA_WINDOW_SIZE_SECONDS),
        ),
        broker,
        per_listener: listeners.map(|(name, rate)| (name, rate as f64)).collect(),
        any_ip,
        per_ip,
    }
}

/// Returns the value of `listener.name.<listener>.<key>` for each listener that sets it.
fn per_listener(config: &Config, dynamic: &DynamicBrokerConfigs, key: &str) -> HashMap<String, usize> {
    let of = |listener: Listener| {
        let key = format!("listener.name.{}.{key}", listener.name.to_lowercase());
        let text = [&dynamic.broker, &dynamic.cluster_default].into_iter().find_map(|layer| layer.get(&key));
        let text = text.map(ToString::to_string).or_else(|| config.extra(&key).map(ToString::to_string))?;
        match text.trim().parse::<i32>().ok().and_then(|max| usize::try_from(max).ok()) {
            Some(max) => Some((listener.name, max)),
            None => {
                tracing::warn!(key, text, "ignoring a connection limit that is not a number");
                None
            }
        }
    };
    config.listeners().into_iter().filter_map(of).collect()
}
