//! The table of all keys. Parsing, validation, `ottla config explain`, DescribeConfigs and
//! `config/ottla.toml` are all derived from it.
//!
//! A declaration's doc comment is the key's description. Each key is also a typed constant
//! ([`Key`](crate::Key)), so that code can neither misspell it nor read it as the wrong type.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::key::ConfigKey;

/// Declares a table of keys as `TABLE for Scope`, then each key as `/// doc` followed by
/// `CONSTANT = "kafka.name", builder;`. Generates their constants and the table.
macro_rules! config_keys {
    ($table:ident for $scope:ident $(
        $(#[doc = $doc:literal])+
        $constant:ident = $name:literal, $kind:ident() $(.$method:ident $arguments:tt)*;
    )*) => {
        $(
            $(#[doc = $doc])+
            pub const $constant: &crate::Key<value_type!($kind $($method)*), key_scope!($scope $($method)*)> =
                &crate::Key::new($name);
        )*
        pub(super) static $table: &[ConfigKey] =
            &[$($kind()$(.$method $arguments)*.declared($name, concat!($($doc),+)),)*];
    };
}

/// Maps a builder's kind and method names to the type of the key's value.
macro_rules! value_type {
    (list $($method:ident)*) => { Vec<String> };
    (boolean default $($method:ident)*) => { bool };
    (short default $($method:ident)*) => { i16 };
    (int default $($method:ident)*) => { i32 };
    (long default $($method:ident)*) => { i64 };
    (double default $($method:ident)*) => { f64 };
    (string default $($method:ident)*) => { String };
    (class default $($method:ident)*) => { String };
    (password default $($method:ident)*) => { String };
    ($kind:ident $skipped:ident $($method:ident)*) => { value_type!($kind $($method)*) };
    ($kind:ident) => { Option<value_type!($kind default)> };
}

/// Maps a table's scope and a builder's method names to the scope of the key.
macro_rules! key_scope {
    (Broker per_broker $($method:ident)*) => { key_scope!(Dynamic $($method)*) };
    (Broker cluster_wide $($method:ident)*) => { key_scope!(Dynamic $($method)*) };
    ($scope:ident static_only $($method:ident)*) => { crate::scope::Broker };
    ($scope:ident $skipped:ident $($method:ident)*) => { key_scope!($scope $($method)*) };
    ($scope:ident) => { crate::scope::$scope };
}

mod cleaner;
pub mod client_metrics;
mod group;
pub mod group_entity;
mod internal;
mod log;
mod metrics;
mod quorum;
mod quotas;
mod registry;
mod replication;
mod rest;
mod security;
mod server;
mod share;
mod sockets;
mod tables;
mod tiered;
pub mod topic;
mod transactions;

pub use cleaner::*;
pub use group::*;
pub use internal::*;
pub use log::*;
pub use metrics::*;
pub use quorum::*;
pub use quotas::*;
pub use registry::*;
pub use replication::*;
pub use rest::*;
pub use security::*;
pub use server::*;
pub use share::*;
pub use sockets::*;
pub use tables::*;
pub use tiered::*;
pub use transactions::*;

/// The tables of broker keys with their titles, in the order of the documentation.
static BROKER_TABLES: &[(&str, &[ConfigKey])] = &[
    ("Broker", server::SERVER),
    ("Listeners and connections", sockets::SOCKETS),
    ("Log", log::LOG),
    ("Compaction", cleaner::CLEANER),
    ("Replication", replication::REPLICATION),
    ("Roles, metadata log and quorum", quorum::QUORUM),
    ("Group coordinator", group::GROUP),
    ("Share groups", share::SHARE),
    ("Transactions", transactions::TRANSACTIONS),
    ("Authentication and TLS", security::SECURITY),
    ("Quotas and throttles", quotas::QUOTAS),
    ("Metrics and console", metrics::METRICS),
    ("Schema registry", registry::REGISTRY),
    ("HTTP API", rest::REST),
    ("Tiered storage", tiered::TIERED),
    ("Iceberg tables", tables::TABLES),
    ("Internal", internal::INTERNAL),
];

/// All broker keys, by section.
pub fn broker_sections() -> impl Iterator<Item = (&'static str, &'static [ConfigKey])> {
    BROKER_TABLES.iter().copied()
}

/// All broker keys.
pub fn broker_keys() -> impl Iterator<Item = &'static ConfigKey> {
    BROKER_TABLES.iter().flat_map(|(_, table)| table.iter())
}

/// All keys that a topic can override.
pub fn topic_keys() -> impl Iterator<Item = &'static ConfigKey> {
    topic::TOPIC.iter()
}

#[must_use]
pub fn broker_key(name: &str) -> Option<&'static ConfigKey> {
    static BY_NAME: LazyLock<BTreeMap<&str, &ConfigKey>> =
        LazyLock::new(|| broker_keys().map(|key| (key.name, key)).collect());
    BY_NAME.get(name).copied()
}

#[must_use]
pub fn topic_key(name: &str) -> Option<&'static ConfigKey> {
    topic_keys().find(|key| key.name == name)
}

/// All keys that a group can set.
pub fn group_keys() -> impl Iterator<Item = &'static ConfigKey> {
    group_entity::GROUP_ENTITY.iter()
}

/// All keys of a client metrics subscription.
pub fn client_metrics_keys() -> impl Iterator<Item = &'static ConfigKey> {
    client_metrics::CLIENT_METRICS.iter()
}

#[must_use]
pub fn group_key(name: &str) -> Option<&'static ConfigKey> {
    group_keys().find(|key| key.name == name)
}

#[must_use]
pub fn client_metrics_key(name: &str) -> Option<&'static ConfigKey> {
    client_metrics_keys().find(|key| key.name == name)
}
