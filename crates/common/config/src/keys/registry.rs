//! The schema registry.

use super::ConfigKey;
use crate::key::string;

config_keys! {
    REGISTRY for Broker

    /// HTTP address (host:port) of the schema registry. Port 0 picks a free port; none disables the registry on
    /// this node. Callers authenticate as on the node's Kafka listeners, and it may be a non-loopback address
    /// only if one of those is. If the default address is in use, the node logs a warning and runs without it.
    /// An address that you set must be free.
    OTTLA_REGISTRY_LISTENER = "ottla.registry.listener", string().default("localhost:8081").medium();
}
