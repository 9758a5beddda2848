//! Layers of broker configuration, by precedence: dynamic per-broker, dynamic cluster-wide, static, default.

pub use config_resource::DynamicBrokerConfigs;

use super::key::{Applies, ConfigKey, Update};
use super::{Config, DynamicKey, Integer, Origin, SetValue, Value, declared, invalid_default, keys};

const LISTENER_PREFIX: &str = "listener.name.";

impl Config {
    /// Returns the effective value of a dynamic integer key.
    #[must_use]
    pub fn get_dynamic_long(&self, dynamic: &DynamicBrokerConfigs, key: &DynamicKey<impl Integer>) -> i64 {
        match broker_value(self, dynamic, declared(key)) {
            Value::Number(number) => number,
            _ => invalid_default(key),
        }
    }

    /// Returns whether the key is set at all, statically or dynamically.
    #[must_use]
    pub fn is_set_anywhere(&self, dynamic: &DynamicBrokerConfigs, key: &DynamicKey<impl Integer>) -> bool {
        let key = declared(key);
        self.is_set(key.name) || layers(dynamic, key).next().is_some()
    }

    /// Returns a copy that includes this broker's dynamic listener settings, with or without a listener's prefix.
    #[must_use]
    pub fn with_listeners_of(&self, dynamic: &DynamicBrokerConfigs) -> Self {
        let mut config = self.clone();
        let of_listeners = dynamic.broker.iter().filter(|(name, _)| name.starts_with(LISTENER_PREFIX));
        let settings =
            of_listeners.map(|(name, value)| (name.to_owned(), (value.to_owned(), Origin::RunTime)));
        config.extra.extend(settings);
        let unprefixed = dynamic.broker.iter().filter_map(|(name, _)| keys::broker_key(name));
        for key in unprefixed.filter(|key| key.update == Update::PerBroker && key.applies != Applies::Never) {
            if let Some(value) = layers(dynamic, key).next() {
                config.values.insert(key.name, SetValue { value, origin: Origin::RunTime });
            }
        }
        config
    }
}

/// Returns the effective value of a broker key. An invalid dynamic value is ignored, because it may come from
/// a release with different bounds.
#[must_use]
pub fn broker_value(config: &Config, dynamic: &DynamicBrokerConfigs, key: &ConfigKey) -> Value {
    let is_possible = |value: &Value| match value {
        Value::Number(number) => is_valid_time(key.name, *number),
        _ => true,
    };
    layers(dynamic, key).find(is_possible).unwrap_or_else(|| config.value(key.name))
}

/// Returns the configured value, even if it is a time that cannot take effect.
pub(super) fn raw_broker_value(config: &Config, dynamic: &DynamicBrokerConfigs, key: &ConfigKey) -> Value {
    layers(dynamic, key).next().unwrap_or_else(|| config.value(key.name))
}

fn layers<'a>(dynamic: &'a DynamicBrokerConfigs, key: &'a ConfigKey) -> impl Iterator<Item = Value> + 'a {
    [&dynamic.broker, &dynamic.cluster_default]
        .into_iter()
        .filter_map(|layer| layer.get(key.name))
        .filter_map(|text| Value::parse_stored(key, text).ok())
}

/// Returns the synonyms of `name`, most specific first, or just `name` if it has none.
#[must_use]
pub fn broker_synonyms(name: &str) -> Vec<&str> {
    const FAMILIES: &[&[&str]] = &[
        &[keys::LOG_ROLL_MS.name(), keys::LOG_ROLL_HOURS.name()],
        &[keys::LOG_ROLL_JITTER_MS.name(), keys::LOG_ROLL_JITTER_HOURS.name()],
        &[
            keys::LOG_RETENTION_MS.name(),
            keys::LOG_RETENTION_MINUTES.name(),
            keys::LOG_RETENTION_HOURS.name(),
        ],
    ];
    if name == keys::LOG_FLUSH_INTERVAL_MS {
        return vec![keys::LOG_FLUSH_INTERVAL_MS.name(), keys::LOG_FLUSH_SCHEDULER_INTERVAL_MS.name()];
    }
    match FAMILIES.iter().find(|family| family.contains(&name)) {
        Some(family) => family.to_vec(),
        None => vec![name],
    }
}

/// Returns the effective value of the first of `name`'s synonyms that has one. Minutes and hours are
/// converted to milliseconds.
pub(super) fn broker_value_of_synonyms(config: &Config, dynamic: &DynamicBrokerConfigs, name: &str) -> Value {
    broker_synonyms(name)
        .into_iter()
        .filter_map(keys::broker_key)
        .map(|key| in_ms(key.name, broker_value(config, dynamic, key)))
        .find(|value| *value != Value::Null)
        .unwrap_or(Value::Null)
}

fn in_ms(name: &str, value: Value) -> Value {
    const MINUTE_MS: i64 = 60 * 1000;
    let factor = match name.rsplit('.').next() {
        Some("minutes") => MINUTE_MS,
        Some("hours") => 60 * MINUTE_MS,
        _ => return value,
    };
    match value {
        // Any negative time means no limit.
        Value::Number(number) if number < 0 => Value::Number(-1),
        Value::Number(number) => Value::Number(number.saturating_mul(factor)),
        other => other,
    }
}

/// Returns whether `time` is usable for this log setting. A retention of 0 would delete every record at once.
pub(super) fn is_valid_time(name: &str, time: i64) -> bool {
    if name == keys::LOG_RETENTION_MS
        || name == keys::LOG_RETENTION_MINUTES
        || name == keys::LOG_RETENTION_HOURS
    {
        time != 0
    } else if name == keys::LOG_ROLL_MS {
        time >= 1
    } else if name == keys::LOG_ROLL_JITTER_MS {
        time >= 0
    } else {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Metadata from before format 3 can have this value, which deleted every record.
    #[test]
    fn zero_retention_in_metadata_is_ignored() {
        let config = Config::from_pairs(&[("log.retention.ms", "5")]).unwrap();
        let zero = [("log.retention.ms", "0")].into_iter().collect();
        let dynamic = DynamicBrokerConfigs { broker: zero, ..Default::default() };
        let value = broker_value_of_synonyms(&config, &dynamic, keys::LOG_RETENTION_MS);
        assert_eq!(value, Value::Number(5));
    }

    #[test]
    fn dynamic_key_without_a_prefix_applies_to_listeners_without_their_own_value() {
        use crate::{ClientAuth, TlsConfig};

        let config = Config::from_pairs(&[]).unwrap();
        let set = [("ssl.client.auth", "required"), ("listener.name.b.ssl.client.auth", "requested")];
        let dynamic = DynamicBrokerConfigs { broker: set.into_iter().collect(), ..Default::default() };
        let config = config.with_listeners_of(&dynamic);
        let found = ["A", "B"].map(|listener| TlsConfig::of_client(&config, listener).unwrap().client_auth);
        assert_eq!(found, [ClientAuth::Required, ClientAuth::Requested]);
    }
}
