//! The configuration keys of topics, brokers and other resources: units in their values, and suggestions.
//!
//! The broker decides whether a key exists, because it may know keys that this program does not.

use ::config::{keys, nearest};
use client::admin::configs::ResourceKind;

use super::ui::{Failure, escape, print_stderr};
use super::words::{misspelling_of, with_units};

const THROTTLES: [&str; 3] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
];

/// The keys of one kind of resource that this program knows.
pub(crate) struct KnownKeys(Vec<&'static str>);

impl KnownKeys {
    pub(crate) fn of(kind: ResourceKind) -> Self {
        Self(match kind {
            ResourceKind::Topic => keys::topic_keys().map(|key| key.name).collect(),
            ResourceKind::Broker => keys::broker_keys().map(|key| key.name).chain(THROTTLES).collect(),
            ResourceKind::Group => keys::group_keys().map(|key| key.name).collect(),
            ResourceKind::ClientMetrics => keys::client_metrics_keys().map(|key| key.name).collect(),
            ResourceKind::BrokerLogger => Vec::new(),
        })
    }

    pub(crate) fn of_quotas() -> Self {
        Self(vec![
            "producer_byte_rate",
            "consumer_byte_rate",
            "request_percentage",
            "controller_mutation_rate",
            "connection_creation_rate",
        ])
    }

    /// Converts a value such as `7d` to a number. An unknown key keeps a value that cannot be converted.
    pub(crate) fn convert(&self, key: &str, value: &str) -> Result<String, Failure> {
        match with_units(key, value) {
            Err(_) if !self.0.contains(&key) => Ok(value.to_owned()),
            converted => converted.map_err(|reason| Failure::new("INVALID_CONFIG", reason)),
        }
    }

    /// Adds the nearest known key to a failure that names an unknown one of `keys`.
    pub(crate) fn explain(&self, mut failure: Failure, keys: &[&str]) -> Failure {
        let mut words = failure
            .message
            .split([' ', ',', ':', '\'', '(', ')', '[', ']'])
            .map(|word| word.trim_end_matches('.'));
        let unknown = words.find(|word| keys.contains(word) && !self.0.contains(word));
        if let Some(near) = unknown.and_then(|key| nearest(key, self.0.iter().copied())) {
            failure.suggest(near);
        }
        failure
    }

    pub(crate) fn is_misspelling(&self, key: &str) -> bool {
        misspelling_of(key, self.0.iter().copied()).is_some()
    }

    /// Warns of accepted keys that seem misspelled. Brokers store any key, and removing one that is not set succeeds.
    pub(crate) fn warn_of_misspellings(&self, keys: &[&str]) {
        for key in keys {
            if let Some(known) = misspelling_of(key, self.0.iter().copied()) {
                print_stderr(&format!(
                    "warning: {} is not a key that ottla knows; did you mean {known}?",
                    escape(key)
                ));
            }
        }
    }
}

#[test]
fn only_numeric_keys_have_a_unit() {
    use ::config::key::Kind;
    for key in keys::broker_keys().chain(keys::topic_keys()).chain(keys::group_keys()) {
        let is_numeric = matches!(key.kind, Kind::Int | Kind::Short | Kind::Long | Kind::Double);
        assert!(is_numeric || with_units(key.name, "1d").as_deref() == Ok("1d"), "{}", key.name);
    }
}
