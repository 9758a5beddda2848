//! Validates dynamic broker configuration.

use config_resource::{ConfigImage, ConfigResource};
use model::{ApiError, ErrorCode};

use super::parse_optional;
use crate::cruise_control::names_reporter;
use crate::key::Update;
use crate::rules::JMX_REPORTER;
use crate::value_rules::broken;
use crate::{Config, CordonedLogDirs, DynamicBrokerConfigs, Value, broker_value, keys, value::parse_list};

/// Validates one broker setting. `broker` is the broker's ID, or empty for the cluster-wide default.
///
/// # Errors
/// INVALID_REQUEST, with Kafka's message.
pub fn validate_broker_config(name: &str, value: Option<&str>, broker: &str) -> Result<(), ApiError> {
    let refused = |reason: &str| Err(ApiError::new(ErrorCode::InvalidRequest, format!("{reason}: [{name}]")));
    let base =
        name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.')).map(|(_, base)| base);
    // An undeclared key may belong to a plugin.
    let Some(key) = keys::broker_key(base.unwrap_or(name)) else { return Ok(()) };
    if key.update == Update::ReadOnly {
        return refused("Cannot update these configs dynamically");
    }
    if base.is_none() && OF_A_LISTENER_ALONE.contains(&key.name) {
        return refused(
            "These security configs can be dynamically updated only per-listener using the listener prefix",
        );
    }
    parse_optional(key, value, ErrorCode::InvalidRequest)?;
    let is_per_broker =
        key.update == Update::PerBroker || (base.is_some() && !OF_ANY_LISTENER.contains(&key.name));
    if broker.is_empty() && is_per_broker {
        return refused("Cannot update these configs at default cluster level, broker id must be specified");
    }
    Ok(())
}

/// Per-listener keys that may also be set cluster-wide.
const OF_ANY_LISTENER: [&str; 3] = [
    keys::MAX_CONNECTIONS.name(),
    keys::MAX_CONNECTION_CREATION_RATE.name(),
    keys::NUM_NETWORK_THREADS.name(),
];

/// Keystore and truststore keys: the only ones that require a listener prefix when set dynamically.
const OF_A_LISTENER_ALONE: [&str; 11] = [
    keys::SSL_KEYSTORE_TYPE.name(),
    keys::SSL_KEYSTORE_LOCATION.name(),
    keys::SSL_KEYSTORE_PASSWORD.name(),
    keys::SSL_KEY_PASSWORD.name(),
    keys::SSL_KEYSTORE_KEY.name(),
    keys::SSL_KEYSTORE_CERTIFICATE_CHAIN.name(),
    keys::SSL_TRUSTSTORE_TYPE.name(),
    keys::SSL_TRUSTSTORE_LOCATION.name(),
    keys::SSL_TRUSTSTORE_PASSWORD.name(),
    keys::SSL_TRUSTSTORE_CERTIFICATES.name(),
    keys::OTTLA_SSL_CRL_LOCATION.name(),
];

/// Sizes of Kafka's thread pools, which one change may at most halve or double. The rule catches typos.
const THREADS: [&str; 6] = [
    keys::NUM_IO_THREADS.name(),
    keys::NUM_NETWORK_THREADS.name(),
    keys::NUM_REPLICA_FETCHERS.name(),
    keys::NUM_RECOVERY_THREADS_PER_DATA_DIR.name(),
    keys::BACKGROUND_THREADS.name(),
    keys::LOG_CLEANER_THREADS.name(),
];
/// Keys that Kafka can change dynamically to some extent, and this broker cannot.
const FIXED: [&str; 4] = [
    keys::LISTENERS.name(),
    keys::LISTENER_SECURITY_PROTOCOL_MAP.name(),
    keys::PRINCIPAL_BUILDER_CLASS.name(),
    keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL.name(),
];

/// Validates the new settings of one broker, or the cluster-wide defaults, against the current ones.
///
/// # Errors
/// INVALID_REQUEST, with Kafka's message.
pub fn validate_broker_configs(
    config: &Config,
    before: &DynamicBrokerConfigs,
    resource: &ConfigResource,
    overrides: &[(&str, &str)],
) -> Result<(), ApiError> {
    let mut after = before.clone();
    let set: ConfigImage = overrides.iter().copied().collect();
    match &*resource.name {
        "" => after.cluster_default = set,
        name if *name == *config.node_id().to_string() => after.broker = set,
        _ => return Ok(()),
    }
    for name in THREADS {
        check_threads(name, number(config, before, name), number(config, &after, name))?;
    }
    for name in FIXED {
        let value = text(config, &after, name);
        if value != text(config, before, name) && value != config.value(name).to_string() {
            return Err(invalid(&format!(
                "{name} cannot be changed while the broker runs: set it at its next start"
            )));
        }
    }
    let reporters = text(config, &after, keys::METRIC_REPORTERS);
    let at_start = config.value(keys::METRIC_REPORTERS.name()).to_string();
    if names_reporter(&reporters) != names_reporter(&at_start) {
        return Err(invalid(
            "Cruise Control's reporter cannot be added or removed while the broker runs: set metric.reporters at its next start",
        ));
    }
    let known = parse_list(&at_start);
    if parse_list(&reporters).iter().any(|reporter| reporter != JMX_REPORTER && !known.contains(reporter)) {
        return Err(invalid(
            "Validation of dynamic config update of Set(metric.reporters) failed with class class \
             kafka.server.DynamicMetricsReporters",
        ));
    }
    // A violation that already existed must not block this change.
    let broken_before = broken(config, before);
    if let Some(broken) = broken(config, &after).into_iter().find(|broken| !broken_before.contains(broken)) {
        return Err(ApiError::new(ErrorCode::InvalidRequest, broken.violation_text));
    }
    CordonedLogDirs::of(config, &after)
        .check(config)
        .map_err(|message| ApiError::new(ErrorCode::InvalidRequest, message))
}

fn check_threads(name: &str, before: i64, after: i64) -> Result<(), ApiError> {
    let refused = |reason: &str| {
        Err(invalid(&format!(
            "Dynamic thread count update validation failed for {name}={after}, value {reason} {before}"
        )))
    };
    if after < before / 2 {
        return refused("should be at least half the current value");
    }
    if after > before * 2 {
        return refused("should not be greater than double the current value");
    }
    Ok(())
}

fn invalid(why: &str) -> ApiError {
    let message = format!(
        "Invalid value org.apache.kafka.common.config.ConfigException: {why} for configuration Invalid dynamic \
         configuration"
    );
    ApiError::new(ErrorCode::InvalidRequest, message)
}

fn number(config: &Config, dynamic: &DynamicBrokerConfigs, name: &str) -> i64 {
    match keys::broker_key(name).map(|key| broker_value(config, dynamic, key)) {
        Some(Value::Number(number)) => number,
        _ => 0,
    }
}

fn text(config: &Config, dynamic: &DynamicBrokerConfigs, name: &str) -> String {
    keys::broker_key(name).map_or_default(|key| broker_value(config, dynamic, key).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(before: &[(&str, &str)], overrides: &[(&str, &str)]) -> Option<String> {
        let config = Config::from_pairs(&[("node.id", "1")]).unwrap();
        let before = DynamicBrokerConfigs { broker: before.iter().copied().collect(), ..Default::default() };
        let resource = ConfigResource::new(config_resource::ConfigResourceKind::Broker, "1");
        validate_broker_configs(&config, &before, &resource, overrides).err().and_then(|error| error.message)
    }

    #[test]
    fn thread_pools_double_or_halve_at_most() {
        assert_eq!(refusal(&[], &[("num.io.threads", "16")]), None);
        let why = refusal(&[], &[("num.io.threads", "17")]).unwrap();
        assert!(
            why.contains("num.io.threads=17, value should not be greater than double the current value 8")
        );
        // Removing a setting is a change too.
        let why = refusal(&[("num.io.threads", "18")], &[]).unwrap();
        assert!(
            why.contains("num.io.threads=8, value should be at least half the current value 18"),
            "{why}"
        );
    }

    #[test]
    fn every_cleaner_thread_has_its_buffer() {
        let buffer = ("log.cleaner.dedupe.buffer.size", "2097152");
        assert_eq!(refusal(&[buffer], &[buffer]), None);
        assert!(refusal(&[buffer], &[buffer, ("log.cleaner.threads", "2")]).is_some());
    }

    #[test]
    fn existing_violation_does_not_block_updates() {
        let old = ("log.retention.ms", "0");
        assert!(refusal(&[], &[old]).unwrap().contains("log.retention.ms must be unlimited (-1)"));
        assert_eq!(refusal(&[old], &[old, ("log.segment.bytes", "2000000")]), None);
    }

    #[test]
    fn reporters_of_the_static_configuration_do_not_block_updates() {
        let reporters = ("metric.reporters", "other.Reporter,a.CruiseControlMetricsReporter");
        let config = Config::from_pairs(&[("node.id", "1"), reporters]).unwrap();
        let resource = ConfigResource::new(config_resource::ConfigResourceKind::Broker, "1");
        let update = |pair| validate_broker_configs(&config, &Default::default(), &resource, &[pair]);
        update(("leader.replication.throttled.rate", "1000")).unwrap();
        let removal = update(("metric.reporters", "other.Reporter")).unwrap_err();
        assert!(removal.message.unwrap().contains("at its next start"));
    }

    #[test]
    fn listeners_cannot_change_dynamically() {
        assert!(refusal(&[], &[("listeners", "PLAINTEXT://:1")]).unwrap().contains("at its next start"));
        assert_eq!(refusal(&[], &[("listeners", "PLAINTEXT://localhost:9092")]), None);
    }

    #[test]
    fn connection_limits_cannot_lock_out_all_clients() {
        let zero = ("max.connections.per.ip", "0");
        assert!(refusal(&[], &[zero]).is_some());
        assert_eq!(refusal(&[], &[zero, ("max.connections.per.ip.overrides", "127.0.0.1:5")]), None);
        assert!(refusal(&[], &[("max.connections.per.ip.overrides", "127.0.0.1:x")]).is_some());
    }

    #[test]
    fn a_dynamic_value_that_never_applies_is_refused() {
        let static_only = keys::broker_keys().filter(|key| key.applies == crate::key::Applies::Never);
        let accepted = static_only.map(|key| key.name).filter(|name| refusal(&[], &[(name, "x")]).is_none());
        // Kafka's tools send the providers along with the values that refer to them.
        assert_eq!(accepted.collect::<Vec<_>>(), ["config.providers"]);
    }
}
