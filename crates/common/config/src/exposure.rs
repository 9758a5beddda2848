//! Detects listeners that undermine the security of the others.

use super::listeners::is_loopback;
use super::{CONTROLLER, ClientAuth, Config, Listener, MetricsAccess, TlsConfig, keys};

impl Config {
    /// Returns the controller listeners that accept anyone although this node uses TLS, SASL or ACLs.
    #[must_use]
    pub fn unauthenticated_controller_listeners(&self) -> Vec<Listener> {
        let is_secure = |listener: &Listener| listener.protocol.has_tls() || listener.protocol.has_sasl();
        let is_secured = self.listeners().iter().any(is_secure)
            || !self.get_str(keys::AUTHORIZER_CLASS_NAME).is_empty()
            || self.get_str(keys::SECURITY_INTER_BROKER_PROTOCOL) != "PLAINTEXT";
        if !is_secured || !self.has_role(CONTROLLER) {
            return Vec::new();
        }
        let needs_certificate = |listener: &Listener| {
            listener.protocol.has_tls()
                && TlsConfig::of_server(self, &listener.name)
                    .is_ok_and(|tls| tls.client_auth == ClientAuth::Required)
        };
        let mut listeners = self.controller_listeners();
        listeners.retain(|listener| !listener.protocol.has_sasl() && !needs_certificate(listener));
        listeners
    }
}

/// Returns a warning for each exposed listener.
pub(super) fn advice(config: &Config) -> Vec<String> {
    let warning = |listener: &Listener| {
        let (name, prefix) = (&listener.name, listener.name.to_lowercase());
        let who =
            if listener.is_loopback() { "any process on this machine" } else { "anyone who reaches it" };
        format!(
            "controller listener {listener} is open without authentication on a secured node: {who} can \
             send it requests as User:ANONYMOUS; map {name} to SASL_SSL in listener.security.protocol.map, or to \
             SSL with listener.name.{prefix}.ssl.client.auth=required"
        )
    };
    let mut advice: Vec<String> = config.unauthenticated_controller_listeners().iter().map(warning).collect();
    let is_remote = config.metrics_listener().is_some_and(|(host, _)| !is_loopback(&host));
    if is_remote && MetricsAccess::new(config).is_ok_and(|it| it.has_credentials() && !it.offers_tls()) {
        advice.push(format!(
            "the credentials for metrics cross the network unencrypted; set {}",
            keys::OTTLA_METRICS_SSL_LISTENER_NAME
        ));
    }
    advice
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warns(protocols: &str, more: &[(&str, &str)]) -> bool {
        let pairs = [
            ("listeners", "CLIENTS://:9092,CONTROLLER://:9093"),
            ("controller.listener.names", "CONTROLLER"),
            ("listener.security.protocol.map", protocols),
            ("sasl.enabled.mechanisms", "SCRAM-SHA-512"),
            ("ssl.keystore.location", "/node.pem"),
            ("ssl.truststore.location", "/ca.pem"),
        ];
        let config = Config::from_pairs(&[&pairs, more].concat()).unwrap();
        config.advice().iter().any(|line| line.contains("open without authentication"))
    }

    #[test]
    fn an_open_controller_listener_is_reported_only_on_a_secured_node() {
        let acls = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
        let client_auth = |value| [("listener.name.controller.ssl.client.auth", value)];
        assert!(warns("CLIENTS:SASL_SSL,CONTROLLER:PLAINTEXT", &[]));
        assert!(warns("CLIENTS:SASL_SSL,CONTROLLER:SSL", &client_auth("requested")));
        assert!(warns("CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT", &[acls]));
        assert!(!warns("CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT", &[]));
        assert!(!warns("CLIENTS:SASL_SSL,CONTROLLER:SSL", &client_auth("required")));
        assert!(!warns("CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL", &[]));
    }

    #[test]
    fn metrics_credentials_without_tls_are_reported_unless_on_loopback() {
        for (address, warnings) in [("0.0.0.0:9644", 1), ("localhost:9644", 0)] {
            let pairs = [("ottla.metrics.listener", address), ("ottla.metrics.bearer.token", "hush")];
            assert_eq!(advice(&Config::from_pairs(&pairs).unwrap()).len(), warnings);
        }
    }
}
