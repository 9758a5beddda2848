//! Validates dynamic configuration changes, with the same errors as Kafka.

mod broker;
mod client_metrics;
mod group;
mod schemas;
mod tiered;

use config_resource::{ConfigResource, ConfigResourceKind};
use model::{ApiError, ErrorCode};

use super::key::{ConfigKey, Kind};
use super::keys::{self, topic};
use super::{Config, DynamicBrokerConfigs, TopicConfig, Value};
pub use broker::{validate_broker_config, validate_broker_configs};
use client_metrics::validate_client_metrics_config;
use group::validate_group_config;
pub use group::validate_group_configs;
pub use schemas::validate_schema_change;
use tiered::validate_tiered;
pub use tiered::validate_tiered_before;

/// Validates one setting of a resource. A value of `None` removes the setting.
///
/// # Errors
/// Returns the error for the AlterConfigs or IncrementalAlterConfigs response.
pub fn validate(resource: &ConfigResource, name: &str, value: Option<&str>) -> Result<(), ApiError> {
    match resource.kind {
        ConfigResourceKind::Topic => validate_topic_config(name, value),
        ConfigResourceKind::Broker => validate_broker_config(name, value, &resource.name),
        ConfigResourceKind::Group => validate_group_config(name, value),
        ConfigResourceKind::ClientMetrics => validate_client_metrics_config(name, value),
        ConfigResourceKind::BrokerLogger => validate_log_level(name, value),
    }
}

/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub fn validate_topic_config(name: &str, value: Option<&str>) -> Result<(), ApiError> {
    let key = keys::topic_key(name).ok_or_else(|| {
        ApiError::new(ErrorCode::InvalidConfig, format!("Unknown topic config name: {name}"))
    })?;
    parse_optional(key, value, ErrorCode::InvalidConfig).map(drop)
}

/// Validates a topic's settings together, as they will be after a change. Keys without an override take the
/// broker's value.
///
/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub fn validate_topic_configs(
    config: &Config,
    dynamic: &DynamicBrokerConfigs,
    overrides: &[(&str, &str)],
) -> Result<(), ApiError> {
    for (name, value) in overrides {
        validate_topic_config(name, Some(value))?;
    }
    let overrides = overrides.iter().copied().collect();
    let together = TopicConfig::new(config, dynamic, &overrides);
    let (min, max) =
        (together.long(topic::MIN_COMPACTION_LAG_MS), together.long(topic::MAX_COMPACTION_LAG_MS));
    if min > max {
        return Err(ApiError::new(
            ErrorCode::InvalidConfig,
            format!(
                "conflict topic config setting {} ({min}) > {} ({max})",
                topic::MIN_COMPACTION_LAG_MS,
                topic::MAX_COMPACTION_LAG_MS
            ),
        ));
    }
    validate_tiered(config, &together)
}

/// Kafka's log level names, in the order in which its error messages list them.
pub const LOG_LEVELS: &[&str] = &["DEBUG", "ERROR", "FATAL", "INFO", "TRACE", "WARN"];

/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub fn validate_log_level(logger: &str, value: Option<&str>) -> Result<(), ApiError> {
    match value {
        Some(level) if !LOG_LEVELS.contains(&level) => Err(ApiError::new(
            ErrorCode::InvalidConfig,
            format!(
                "Cannot set the log level of {logger} to {level} as it is not a supported log level. Valid log levels \
                 are {}",
                LOG_LEVELS.join(", ")
            ),
        )),
        _ => Ok(()),
    }
}

fn parse_optional(key: &ConfigKey, value: Option<&str>, code: ErrorCode) -> Result<Value, ApiError> {
    let Some(value) = value else { return Ok(Value::Null) };
    Value::parse(key, value).map_err(|invalid| ApiError::new(code, invalid.message(key)))
}

/// Returns whether the key is a list, so that APPEND and SUBTRACT apply.
#[must_use]
pub fn is_list(kind: ConfigResourceKind, name: &str) -> bool {
    key_of(kind, name).is_some_and(|key| key.kind == Kind::List)
}

/// Returns the starting value for APPEND and SUBTRACT on an unset key: its built-in default, regardless of
/// this broker's static configuration.
#[must_use]
pub fn default_value(kind: ConfigResourceKind, name: &str) -> Option<&'static str> {
    key_of(kind, name)?.default
}

fn key_of(kind: ConfigResourceKind, name: &str) -> Option<&'static ConfigKey> {
    match kind {
        ConfigResourceKind::Topic => keys::topic_key(name),
        ConfigResourceKind::Broker => keys::broker_key(name),
        ConfigResourceKind::Group => keys::group_key(name),
        // Kafka's controller treats these as strings.
        ConfigResourceKind::ClientMetrics | ConfigResourceKind::BrokerLogger => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(result: Result<(), ApiError>) -> (ErrorCode, String) {
        let error = result.unwrap_err();
        (error.code, error.message.unwrap())
    }

    /// The expected messages are those of Apache Kafka 4.3.1.
    #[test]
    fn error_messages_match_kafka() {
        for (name, value, text) in [
            (
                "retention.ms",
                "abc",
                "Invalid value abc for configuration retention.ms: Not a number of type LONG",
            ),
            (
                "retention.ms",
                "-5",
                "Invalid value -5 for configuration retention.ms: Value must be at least -1",
            ),
            ("nosuch", "1", "Unknown topic config name: nosuch"),
            (
                "cleanup.policy",
                "foo",
                "Invalid value foo for configuration cleanup.policy: String must be one of: compact, delete",
            ),
            (
                "compression.gzip.level",
                "0",
                "Invalid value 0 for configuration compression.gzip.level: Value must be between 1 and 9 or equal to -1",
            ),
            (
                "min.cleanable.dirty.ratio",
                "2",
                "Invalid value 2.0 for configuration min.cleanable.dirty.ratio: Value must be no more than 1",
            ),
            (
                "preallocate",
                "maybe",
                "Invalid value maybe for configuration preallocate: Expected value to be either true or false",
            ),
            (
                "leader.replication.throttled.replicas",
                "x",
                "Invalid value [x] for configuration leader.replication.throttled.replicas: \
                 leader.replication.throttled.replicas must be the literal '*' or a list of replicas in the following \
                 format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
            ),
        ] {
            let refused = message(validate_topic_config(name, Some(value)));
            assert_eq!(refused, (ErrorCode::InvalidConfig, text.to_owned()));
        }
    }

    #[test]
    fn topic_validation_falls_back_to_broker_values() {
        let judge = |statics: &[(&str, &str)], default: &[(&str, &str)], overrides: &[(&str, &str)]| {
            let config = Config::from_pairs(statics).unwrap();
            let cluster_default = default.iter().copied().collect();
            let dynamic = DynamicBrokerConfigs { cluster_default, ..DynamicBrokerConfigs::default() };
            validate_topic_configs(&config, &dynamic, overrides)
        };
        let text = "conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)";
        let (min, max) = (("min.compaction.lag.ms", "10"), ("max.compaction.lag.ms", "5"));
        assert_eq!(message(judge(&[], &[], &[min, max])).1, text);
        assert_eq!(message(judge(&[("log.cleaner.max.compaction.lag.ms", "5")], &[], &[min])).1, text);
        assert_eq!(message(judge(&[("log.cleaner.min.compaction.lag.ms", "10")], &[], &[max])).1, text);
        assert_eq!(message(judge(&[], &[("log.cleaner.max.compaction.lag.ms", "5")], &[min])).1, text);
        assert_eq!(judge(&[], &[], &[min]), Ok(()));
    }

    #[test]
    fn lists_begin_with_the_default_of_their_key() {
        let of = |kind, name| default_value(kind, name);
        assert_eq!(of(ConfigResourceKind::Topic, "cleanup.policy"), Some("delete"));
        assert_eq!(of(ConfigResourceKind::Broker, "log.cleanup.policy"), Some("delete"));
        assert_eq!(of(ConfigResourceKind::Topic, "no.such"), None);
    }

    #[test]
    fn static_broker_keys_reject_dynamic_updates() {
        for (name, value, broker, text) in [
            ("num.partitions", "3", "1", "Cannot update these configs dynamically: [num.partitions]"),
            (
                "listeners",
                "PLAINTEXT://:1",
                "",
                "Cannot update these configs at default cluster level, broker id must be specified: [listeners]",
            ),
            (
                "ssl.keystore.location",
                "/x",
                "1",
                "These security configs can be dynamically updated only per-listener using the listener prefix: \
                 [ssl.keystore.location]",
            ),
            (
                "log.segment.bytes",
                "5",
                "1",
                "Invalid value 5 for configuration log.segment.bytes: Value must be at least 1048576",
            ),
        ] {
            let refused = message(validate_broker_config(name, Some(value), broker));
            assert_eq!(refused, (ErrorCode::InvalidRequest, text.to_owned()));
        }
        assert!(validate_broker_config("nosuch", Some("1"), "1").is_ok());
    }
}
