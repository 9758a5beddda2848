//! The HTTP API for records and jobs.

use super::ConfigKey;
use crate::key::{list, string};

config_keys! {
    REST for Broker

    /// HTTP address (host:port) of the API for records and jobs. Port 0 picks a free port; none disables the API on
    /// this node. The rules are those of ottla.registry.listener. By default, the API is off if clients authenticate
    /// only with certificates or Kerberos. It takes a free port instead of 8082 if another setting has that port, if
    /// the registry has port 0, or if the cluster's other controllers are on loopback addresses.
    OTTLA_REST_LISTENER = "ottla.rest.listener", string().default("localhost:8082").medium();
    /// Broker listener whose TLS and SASL settings apply to the HTTP API, and through which it reaches the brokers. By
    /// default, one that authenticates its clients, if there is any, and preferably not the inter-broker listener.
    OTTLA_REST_SECURITY_LISTENER_NAME = "ottla.rest.security.listener.name", string().medium();
    /// Host names by which clients reach the HTTP API without TLS or credentials, besides localhost, IP addresses and
    /// the advertised hosts; * allows all. The check protects against DNS rebinding.
    OTTLA_REST_ALLOWED_HOSTS = "ottla.rest.allowed.hosts", list().default("").low();
}
