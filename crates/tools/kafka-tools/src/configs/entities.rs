//! Parses the entities to configure: `--entity-type topics --entity-name orders`, or the shorthand
//! `--topic orders`.

use std::net::ToSocketAddrs;

use super::opt;
use crate::options::{Opt, Options};
use crate::throwable::Throwable;

pub(super) const BROKER_LOGGERS: &str = "broker-loggers";
pub(super) const TOPICS: &str = "topics";
pub(super) const CLIENTS: &str = "clients";
pub(super) const USERS: &str = "users";
pub(super) const BROKERS: &str = "brokers";
pub(super) const IPS: &str = "ips";
pub(super) const CLIENT_METRICS: &str = "client-metrics";
pub(super) const GROUPS: &str = "groups";
pub(super) const TYPES: [&str; 8] =
    [BROKER_LOGGERS, TOPICS, CLIENTS, USERS, BROKERS, IPS, CLIENT_METRICS, GROUPS];

const FLAGS: [(Opt, &str); 8] = [
    (opt::TOPIC, TOPICS),
    (opt::CLIENT, CLIENTS),
    (opt::USER, USERS),
    (opt::BROKER, BROKERS),
    (opt::BROKER_LOGGER, BROKER_LOGGERS),
    (opt::IP, IPS),
    (opt::CLIENT_METRICS, CLIENT_METRICS),
    (opt::GROUP, GROUPS),
];
const DEFAULT_FLAGS: [(Opt, &str); 4] = [
    (opt::CLIENT_DEFAULTS, CLIENTS),
    (opt::USER_DEFAULTS, USERS),
    (opt::BROKER_DEFAULTS, BROKERS),
    (opt::IP_DEFAULTS, IPS),
];

#[derive(Debug)]
pub(super) struct Entities {
    pub(super) types: Vec<String>,
    /// One name per type, or fewer. An empty name means the default entity.
    pub(super) names: Vec<String>,
    /// Whether a shorthand flag such as `--topic` was used.
    pub(super) has_flags: bool,
}

impl Entities {
    pub(super) fn new(options: &Options) -> Result<Self, Throwable> {
        let mut types: Vec<String> =
            options.all(&opt::ENTITY_TYPE)?.into_iter().map(ToOwned::to_owned).collect();
        let mut named = options.all(&opt::ENTITY_NAME)?.into_iter();
        let mut names = Vec::new();
        for option in options.names() {
            if option.name == opt::ENTITY_NAME.name {
                names.push(named.next().unwrap_or_default().to_owned());
            } else if option.name == opt::ENTITY_DEFAULT.name {
                names.push(String::new());
            }
        }
        let mut has_flags = false;
        for (option, kind) in FLAGS.iter().chain(&DEFAULT_FLAGS).filter(|(option, _)| options.has(option)) {
            has_flags = true;
            types.push((*kind).to_owned());
            names.push(options.text_or_empty(option)?.to_owned());
        }
        Ok(Self { types, names, has_flags })
    }

    /// Returns the first entity type in the singular, for messages.
    pub(super) fn singular(&self) -> &str {
        let kind = self.types.first().map_or_default(String::as_str);
        kind.strip_suffix('s').unwrap_or(kind)
    }
}

/// Returns whether `name` is an IP address or resolves to one. Names under `.invalid` never resolve (RFC
/// 6761), so they are not looked up.
pub(super) fn is_host(name: &str) -> bool {
    !name.ends_with(".invalid") && (name, 0).to_socket_addrs().is_ok_and(|mut found| found.next().is_some())
}
