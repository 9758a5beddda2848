//! The users that a node's listeners identify without an identity provider.

use std::collections::BTreeSet;

use security::{Mechanism, Principal};

use super::login_module::login_module;
use super::{ClientAuth, Config, Listener, ListenerConfig, TlsConfig, keys};

/// The user names that the configuration gives to others than OAuth accounts. SCRAM users are in the metadata.
#[derive(Clone, Debug)]
pub struct LocalUsers {
    names: BTreeSet<String>,
    /// Whether a listener names clients after their certificates.
    has_certificates: bool,
}

impl LocalUsers {
    /// Collects the users of all listeners, and those as which this node connects to other nodes.
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let mut listeners: Vec<String> = config.listeners().into_iter().map(|it| it.name).collect();
        // A broker connects with the settings of a controller listener that it does not have itself.
        listeners.extend(config.get_list(keys::CONTROLLER_LISTENER_NAMES).iter().cloned());
        let mut names = BTreeSet::from([Principal::anonymous().name.to_string()]);
        let mut has_certificates =
            config.listeners().iter().any(|it| client_auth(config, it) != ClientAuth::None);
        for listener in &listeners {
            let protocol = config.protocol_of(listener);
            // Dedicated controllers may know this broker by its certificate.
            has_certificates |= protocol.has_tls()
                && !protocol.has_sasl()
                && config.listeners().iter().all(|it| it.name != *listener);
            let own = ListenerConfig::new(config, listener);
            for mechanism in Mechanism::ALL.into_iter().filter(|_| protocol.has_sasl()) {
                let Ok(Some(module)) = login_module(own, mechanism) else { continue };
                names.extend(
                    module.users().chain(module.user_and_password()).map(|(user, _)| user.to_owned()),
                );
                // The default rule of Kerberos maps kafka/HOST@REALM to kafka.
                let service = module.option("principal").and_then(|it| it.split(['/', '@']).next());
                names.extend(service.map(str::to_owned));
            }
        }
        Self { names, has_certificates }
    }

    #[must_use]
    pub fn contains(&self, name: &str) -> bool {
        self.names.contains(name)
            || self.has_certificates && name.split(',').any(|part| part.starts_with("CN="))
    }
}

impl Config {
    /// Returns whether a broker listener admits clients without credentials.
    #[must_use]
    pub fn admits_anonymous_clients(&self) -> bool {
        let is_open =
            |it: &Listener| !it.protocol.has_sasl() && client_auth(self, it) != ClientAuth::Required;
        self.broker_listeners().iter().any(is_open)
    }
}

/// Returns whether the listener identifies clients by their certificates. With SASL, a certificate names nobody.
fn client_auth(config: &Config, listener: &Listener) -> ClientAuth {
    if !listener.protocol.has_tls() || listener.protocol.has_sasl() {
        return ClientAuth::None;
    }
    TlsConfig::of_server(config, &listener.name).map_or(ClientAuth::None, |tls| tls.client_auth)
}

#[test]
fn the_users_of_every_listener_and_of_the_node_itself_are_local() {
    let users = |controller_protocol: &str| {
        let protocols = format!("SSO:SASL_PLAINTEXT,APPS:SASL_PLAINTEXT,CONTROLLER:{controller_protocol}");
        let module =
            |options| format!("org.apache.kafka.common.security.plain.PlainLoginModule required {options};");
        let config = Config::from_pairs(&[
            ("process.roles", "broker"),
            ("node.id", "1"),
            ("controller.quorum.voters", "2@localhost:3"),
            ("controller.listener.names", "CONTROLLER"),
            ("listeners", "SSO://localhost:1,APPS://localhost:2"),
            ("listener.security.protocol.map", &protocols),
            ("inter.broker.listener.name", "APPS"),
            ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
            ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
            ("sasl.mechanism.controller.protocol", "PLAIN"),
            ("listener.name.apps.sasl.enabled.mechanisms", "PLAIN"),
            (
                "listener.name.apps.plain.sasl.jaas.config",
                &module(r#"username="app" password="a" user_app="a" user_bob="b""#),
            ),
            ("listener.name.controller.plain.sasl.jaas.config", &module(r#"username="node" password="b""#)),
        ]);
        let users = LocalUsers::new(&config.unwrap());
        ["bob", "ANONYMOUS", "node", "O=Example,CN=node", "alice"].map(|name| users.contains(name))
    };
    assert_eq!(users("SASL_PLAINTEXT"), [true, true, true, false, false]);
    assert_eq!(users("SSL"), [true, true, false, true, false]);
}
