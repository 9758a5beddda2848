//! The HTTP endpoints that services offer.
//!
//! An endpoint has no security settings of its own. It takes those of one Kafka listener, so that it never admits
//! a caller whom every Kafka listener would refuse.

use security::Mechanism;

use super::listeners::{host_and_port, is_loopback, split_address};
use super::{CONTROLLER, ClientAuth, Config, Key, Listener, Origin, SaslConfig, TlsConfig, keys};

/// The name and the keys of an HTTP endpoint.
#[derive(Clone, Copy, Debug)]
pub struct HttpEndpoint {
    /// The name in the banner, the log and the audit log. It is in lower case, unlike a Kafka listener's.
    pub name: &'static str,
    /// The name in sentences.
    pub title: &'static str,
    /// `HOST:PORT` or `none`.
    pub address_key: &'static Key<String>,
    /// The Kafka listener whose security applies.
    pub security_key: &'static Key<Option<String>>,
    /// Further host names by which unauthenticated callers may reach the endpoint.
    pub hosts_key: &'static Key<Vec<String>>,
    /// The listener opens only once its service has something to serve.
    pub is_on_demand: bool,
    /// The service connects to the brokers with its callers' credentials, so those must be passwords or tokens.
    pub is_client: bool,
}

impl HttpEndpoint {
    pub const REGISTRY: Self = Self {
        name: "registry",
        title: "registry",
        address_key: keys::OTTLA_REGISTRY_LISTENER,
        security_key: keys::OTTLA_REGISTRY_SECURITY_LISTENER_NAME,
        hosts_key: keys::OTTLA_REGISTRY_ALLOWED_HOSTS,
        is_on_demand: false,
        is_client: false,
    };
    pub const CATALOG: Self = Self {
        name: "catalog",
        title: "catalog",
        address_key: keys::OTTLA_TABLE_LISTENER,
        security_key: keys::OTTLA_TABLE_SECURITY_LISTENER_NAME,
        hosts_key: keys::OTTLA_TABLE_ALLOWED_HOSTS,
        is_on_demand: true,
        is_client: false,
    };
    pub const REST: Self = Self {
        name: "rest",
        title: "HTTP API",
        address_key: keys::OTTLA_REST_LISTENER,
        security_key: keys::OTTLA_REST_SECURITY_LISTENER_NAME,
        hosts_key: keys::OTTLA_REST_ALLOWED_HOSTS,
        is_on_demand: false,
        is_client: true,
    };
    /// The metrics listener. It is not in [`Self::ALL`], because it also serves callers that have not authenticated.
    pub const METRICS: Self = Self {
        name: "metrics",
        title: "metrics",
        address_key: keys::OTTLA_METRICS_LISTENER,
        security_key: keys::OTTLA_REGISTRY_SECURITY_LISTENER_NAME,
        hosts_key: keys::OTTLA_METRICS_ALLOWED_HOSTS,
        is_on_demand: false,
        is_client: false,
    };
    pub const ALL: [Self; 3] = [Self::REGISTRY, Self::CATALOG, Self::REST];

    /// Returns the host and port, or `None` if the endpoint is disabled.
    #[must_use]
    pub fn address(&self, config: &Config) -> Option<(String, u16)> {
        let (host, port) = self.configured_address(config)?;
        if !self.is_client || !matches!(config.origin(self.address_key), Origin::Default | Origin::Place) {
            return Some((host, port));
        }
        // A listener that nobody has asked for must not keep this node, or another one, from starting.
        if self.security_listener(config).is_some_and(|listener| !accepts_relayed_callers(config, &listener))
        {
            return None;
        }
        let gives_way = shares_machine(config) || self.other_ports(config).any(|other| other == port);
        Some((host, if gives_way { 0 } else { port }))
    }

    fn configured_address(&self, config: &Config) -> Option<(String, u16)> {
        split_address(&config.get_str(self.address_key))
    }

    /// Returns the ports of the node's other listeners.
    fn other_ports(&self, config: &Config) -> impl Iterator<Item = u16> {
        let endpoints = Self::ALL.into_iter().chain([Self::METRICS]).filter(|other| other.name != self.name);
        let addresses = endpoints.filter_map(|other| other.configured_address(config));
        let ports = addresses.chain(config.console_listener()).map(|(_, port)| port);
        ports.chain(config.listeners().into_iter().map(|listener| listener.port))
    }

    /// Returns the broker listener whose TLS and SASL settings apply. Unless one is named, this prefers a listener
    /// that authenticates. Among those it avoids the inter-broker listener, which often knows no other users.
    #[must_use]
    pub fn security_listener(&self, config: &Config) -> Option<Listener> {
        let mut listeners = config.broker_listeners().into_iter();
        if let Some(name) = config.get_optional_str(self.security_key).filter(|name| !name.is_empty()) {
            return listeners.find(|listener| listener.name.eq_ignore_ascii_case(&name));
        }
        let (host, _) = self.configured_address(config)?;
        let inter_broker = config.inter_broker_listener_name();
        listeners.min_by_key(|listener| {
            let is_anonymous = !authenticates(config, listener);
            [
                is_anonymous,
                is_anonymous && !covers(listener, &host),
                self.is_client && !accepts_relayed_callers(config, listener),
                self.is_client && is_anonymous && !listener.protocol.has_tls(),
                // Anonymous callers have the same permissions everywhere, and only the inter-broker listener is sure to be reachable.
                listener.name.eq_ignore_ascii_case(&inter_broker) != (self.is_client && is_anonymous),
                has_only_kerberos(config, listener),
                !listener.protocol.has_tls(),
                !listener.protocol.has_sasl(),
            ]
        })
    }

    /// Returns whether anonymous callers could reach the endpoint from where they cannot reach `listener`.
    pub(super) fn is_more_exposed_than(&self, config: &Config, listener: &Listener) -> bool {
        !authenticates(config, listener)
            && self.address(config).is_some_and(|(host, _)| !covers(listener, &host))
    }

    /// Returns the default address in a container, where no published port leads to loopback: the default port on
    /// the Kafka listener's host. Returns `None` if callers would send their passwords there without TLS.
    pub(super) fn container_address(&self, config: &Config) -> Option<String> {
        let Listener { host, protocol, .. } = self.security_listener(config)?;
        let (_, port) = self.configured_address(config)?;
        (protocol.has_tls() || !protocol.has_sasl()).then(|| host_and_port(&host, port))
    }
}

pub(super) fn authenticates(config: &Config, listener: &Listener) -> bool {
    listener.protocol.has_sasl() || needs_certificate(config, listener)
}

fn needs_certificate(config: &Config, listener: &Listener) -> bool {
    listener.protocol.has_tls()
        && TlsConfig::of_server(config, &listener.name)
            .is_ok_and(|tls| tls.client_auth == ClientAuth::Required)
}

/// Returns whether a service can connect to the listener with the credentials of an HTTP caller.
pub(super) fn accepts_relayed_callers(config: &Config, listener: &Listener) -> bool {
    !needs_certificate(config, listener) && !has_only_kerberos(config, listener)
}

/// Returns whether other nodes probably run on this machine, as in a test or a development cluster.
fn shares_machine(config: &Config) -> bool {
    let voters = config.quorum_voters().into_iter().map(|voter| voter.host);
    let servers = config.get_list(keys::CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
    let servers = servers.iter().filter_map(|server| Some(split_address(server)?.0));
    let local_voters = voters.filter(|host| is_loopback(host)).count();
    let local_servers = servers.filter(|host| is_loopback(host)).count();
    local_voters.max(local_servers) > usize::from(config.has_role(CONTROLLER))
        || HttpEndpoint::REGISTRY.configured_address(config).is_some_and(|(_, port)| port == 0)
}

/// HTTP callers cannot use Kerberos.
fn has_only_kerberos(config: &Config, listener: &Listener) -> bool {
    listener.protocol.has_sasl()
        && SaslConfig::new(config, &listener.name)
            .is_ok_and(|sasl| sasl.mechanisms.iter().all(|known| known.mechanism == Mechanism::Gssapi))
}

/// Returns whether everyone who can connect to a socket on `host` can also connect to `listener`.
fn covers(listener: &Listener, host: &str) -> bool {
    let includes_ipv6 = host.is_empty() || host.contains(':');
    match &*listener.host {
        _ if is_loopback(host) => true,
        "" | "::" => true,
        "0.0.0.0" => !includes_ipv6,
        own => own.eq_ignore_ascii_case(host),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sources;

    const PROTOCOLS: &str = "OPEN:PLAINTEXT,WIDE:PLAINTEXT,TLS:SSL,MTLS:SSL,USERS:SASL_PLAINTEXT,NODES:SASL_PLAINTEXT,SAFE:SASL_SSL";

    /// Loads a configuration whose first listener is the inter-broker one.
    fn load(listeners: &str, more: &[&str], is_container: bool) -> Result<Config, String> {
        let advertised = listeners.replace("0.0.0.0", "kafka");
        let fixed = [
            &format!("listeners={listeners}"),
            &format!("advertised.listeners={advertised}"),
            &format!("listener.security.protocol.map={PROTOCOLS}"),
            &format!("inter.broker.listener.name={}", listeners.split(':').next().unwrap()),
            "sasl.enabled.mechanisms=SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
            "ssl.keystore.location=node.pem",
            "ssl.truststore.location=ca.pem",
        ];
        let certificates =
            listeners.contains("MTLS").then_some("listener.name.mtls.ssl.client.auth=required");
        let overrides = fixed.iter().chain(&certificates).chain(more).map(ToString::to_string).collect();
        Config::load(&Sources { overrides, is_container, ..Sources::default() })
            .map_err(|errors| errors.to_string())
    }

    fn chosen(listeners: &str, more: &[&str]) -> String {
        HttpEndpoint::REGISTRY.security_listener(&load(listeners, more, false).unwrap()).unwrap().name
    }

    #[test]
    fn authentication_is_required_if_any_listener_requires_it() {
        assert_eq!(chosen("OPEN://:1,TLS://:2,USERS://:3", &[]), "USERS");
        assert_eq!(chosen("OPEN://:1,TLS://:2,MTLS://:3", &[]), "MTLS");
        assert_eq!(chosen("USERS://localhost:1,OPEN://:2", &[]), "USERS");
        assert_eq!(chosen("NODES://:1,MTLS://:2", &[]), "MTLS");
        assert_eq!(chosen("OPEN://:1,WIDE://:2,TLS://:3", &[]), "TLS");
        assert_eq!(chosen("OPEN://:1,USERS://:2", &["ottla.registry.security.listener.name=open"]), "OPEN");
        let error = load("OPEN://:1", &["ottla.registry.security.listener.name=USERS"], false).unwrap_err();
        assert!(error.contains("is not a broker listener") && error.contains("OPEN"), "{error}");
    }

    #[test]
    fn the_http_api_connects_through_a_listener_that_it_can_use() {
        let chosen = |listeners| {
            HttpEndpoint::REST.security_listener(&load(listeners, &[], false).unwrap()).unwrap().name
        };
        assert_eq!(chosen("OPEN://:1,WIDE://:2"), "OPEN");
        assert_eq!(chosen("OPEN://:1,TLS://:2"), "TLS");
        assert_eq!(chosen("NODES://:1,USERS://:2,OPEN://:3"), "USERS");
        assert_eq!(chosen("NODES://:1,MTLS://:2"), "NODES");
    }

    #[test]
    fn the_default_of_the_http_api_stops_no_node_from_starting() {
        let quorum = |voters| {
            [
                "process.roles=broker,controller",
                "node.id=1",
                "controller.listener.names=WIDE",
                "advertised.listeners=OPEN://localhost:1",
                voters,
            ]
        };
        let both = "OPEN://:1,WIDE://:2";
        for (listeners, more, expected) in [
            ("OPEN://:1", &[][..], Some(8082)),
            ("OPEN://:1", &["ottla.registry.listener=none"], Some(8082)),
            ("OPEN://:1", &["ottla.registry.listener=:8082"], Some(0)),
            ("OPEN://:1", &["ottla.table.listener=:8082"], Some(0)),
            ("OPEN://:8082", &[], Some(0)),
            ("OPEN://:1", &["ottla.registry.listener=localhost:0"], Some(0)),
            ("OPEN://:1", &["ottla.registry.listener=localhost:0", "ottla.rest.listener=:8082"], Some(8082)),
            (both, &quorum("controller.quorum.voters=1@localhost:2"), Some(8082)),
            (both, &quorum("controller.quorum.voters=1@localhost:2,2@localhost:3"), Some(0)),
            ("OPEN://:1,MTLS://:2", &[], None),
        ] {
            for is_container in [false, true] {
                let address = HttpEndpoint::REST.address(&load(listeners, more, is_container).unwrap());
                assert_eq!(address.map(|(_, port)| port), expected, "{listeners} {more:?}");
            }
        }
        let error = load("OPEN://:1,MTLS://:2", &["ottla.rest.listener=localhost:1"], false).unwrap_err();
        assert!(error.contains("certificates or Kerberos"), "{error}");
    }

    #[test]
    fn none_turns_off_every_http_listener() {
        for endpoint in HttpEndpoint::ALL.into_iter().chain([HttpEndpoint::METRICS]) {
            let config = load("OPEN://:1", &[&format!("{}=none", endpoint.address_key)], false).unwrap();
            assert_eq!(endpoint.address(&config), None);
        }
    }

    #[test]
    fn anonymous_access_reaches_no_further_than_a_kafka_listener() {
        for (listeners, address, is_allowed) in [
            ("OPEN://localhost:1", "127.0.0.2:8081", true),
            ("OPEN://localhost:1", "0.0.0.0:8081", false),
            ("OPEN://10.0.0.1:1", "10.0.0.1:8081", true),
            ("OPEN://10.0.0.1:1", "10.0.0.2:8081", false),
            ("OPEN://10.0.0.1:1", "0.0.0.0:8081", false),
            ("OPEN://0.0.0.0:1", "0.0.0.0:8081", true),
            ("OPEN://0.0.0.0:1", ":8081", false),
            ("OPEN://:1", "[::]:8081", true),
            ("WIDE://:1,TLS://localhost:2", "0.0.0.0:8081", true),
            ("TLS://localhost:1", "0.0.0.0:8081", false),
            ("MTLS://localhost:1", "0.0.0.0:8081", true),
            ("USERS://localhost:1", "0.0.0.0:8081", true),
            ("OPEN://localhost:1", "none", true),
        ] {
            let loaded = load(listeners, &[&format!("ottla.registry.listener={address}")], false);
            let is_refused = |error: &String| error.contains("without authentication");
            assert!(
                loaded.as_ref().map_or_else(|error| !is_allowed && is_refused(error), |_| is_allowed),
                "{listeners} {address}: {:?}",
                loaded.as_ref().err()
            );
        }
        let named = ["ottla.registry.listener=:8081", "ottla.registry.security.listener.name=OPEN"];
        assert!(load("OPEN://localhost:1,USERS://:2", &named, false).is_err());
        let error = load("OPEN://:1", &["ottla.registry.listener=8081"], false).unwrap_err();
        assert!(error.contains("is not host:port"), "{error}");
    }

    #[test]
    fn a_container_takes_passwords_in_clear_only_at_an_address_that_it_is_given() {
        let listeners = "OPEN://0.0.0.0:1,USERS://0.0.0.0:2";
        for endpoint in HttpEndpoint::ALL {
            let host = |more: &[&str]| endpoint.address(&load(listeners, more, true).unwrap()).unwrap().0;
            assert_eq!(host(&[]), "localhost");
            assert_eq!(host(&[&format!("{}=0.0.0.0:3", endpoint.address_key)]), "0.0.0.0");
        }
    }

    #[test]
    fn anonymous_scrapes_have_a_principal_only_where_the_registry_would_admit_them() {
        let named = "ottla.registry.security.listener.name=OPEN";
        for (listeners, more, expected) in [
            ("OPEN://localhost:1", &[][..], true),
            ("OPEN://:1,TLS://:2", &[], true),
            ("OPEN://:1", &["ottla.metrics.bearer.token=hush", "ottla.metrics.access=principal"], false),
            ("OPEN://:1,USERS://:2", &[], false),
            ("OPEN://:1,USERS://:2", &["ottla.registry.listener=none"], false),
            ("MTLS://:1,OPEN://:2", &[], false),
            ("MTLS://:1,OPEN://:2", &[named], true),
            ("MTLS://:1,OPEN://localhost:2", &[named], false),
        ] {
            let config = load(listeners, &[more, &["ottla.metrics.listener=:9644"]].concat(), false).unwrap();
            let access = crate::MetricsAccess::new(&config).unwrap();
            assert_eq!(access.admits_anonymous, expected, "{listeners} {more:?}");
        }
    }

    #[test]
    fn a_container_listens_on_the_host_of_its_kafka_listener() {
        let address = |listeners: &str, more: &[&str]| {
            load(listeners, more, true).unwrap().get_str(keys::OTTLA_REGISTRY_LISTENER)
        };
        assert_eq!(address("OPEN://0.0.0.0:1", &[]), "0.0.0.0:8081");
        assert_eq!(address("OPEN://localhost:1", &[]), "localhost:8081");
        assert_eq!(address("OPEN://localhost:1,SAFE://kafka:2", &[]), "kafka:8081");
        assert_eq!(address("OPEN://:1", &["ottla.registry.listener=none"]), "none");
        let config = load("OPEN://:1", &[], true).unwrap();
        assert_eq!(*config.origin(keys::OTTLA_REGISTRY_LISTENER), Origin::Place);
    }
}
