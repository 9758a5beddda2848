//! The schema registry.

use super::ConfigKey;
use crate::key::{list, string};

config_keys! {
    REGISTRY for Broker

    /// HTTP address (host:port) of the schema registry. Port 0 picks a free port; none disables the registry on
    /// this node. Unless callers must authenticate, it must be a loopback address or one on which Kafka clients
    /// can connect too. If the default address is in use, the node logs a warning and runs without it. An
    /// address that you set must be free. In a container, the default is the host of the Kafka listener, unless
    /// that uses SASL without TLS.
    OTTLA_REGISTRY_LISTENER = "ottla.registry.listener", string().default("localhost:8081").medium();
    /// Broker listener whose TLS and SASL settings apply to the schema registry, and whose users may scrape the
    /// metrics. By default, one that authenticates its clients, if there is any, and preferably not the
    /// inter-broker listener.
    OTTLA_REGISTRY_SECURITY_LISTENER_NAME = "ottla.registry.security.listener.name", string().medium();
    /// Host names by which clients reach the schema registry without TLS or credentials, besides localhost, IP
    /// addresses and the advertised hosts; * allows all. The check protects against DNS rebinding.
    OTTLA_REGISTRY_ALLOWED_HOSTS = "ottla.registry.allowed.hosts", list().default("").low();
    /// Group through which Confluent's registry or Karapace elects its writer on this cluster. While such a server is in it, Ottla's registry refuses changes.
    OTTLA_REGISTRY_OTHER_GROUP_ID = "ottla.registry.other.group.id", string().default("schema-registry").low();
}
