//! Connection settings, read from Java or librdkafka property names.

use std::sync::Arc;
use std::time::Duration;

use config::listeners::split_address;
use transport::peer::PeerSecurity;

use super::login::login;
use super::tls::tls;
use super::{Properties, PropertyError};

const PORT: u16 = 9092;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Settings for connecting to a cluster.
#[derive(Clone, Debug)]
pub struct ClientOptions {
    /// Brokers from which the rest of the cluster is discovered.
    pub bootstrap: Vec<(String, u16)>,
    pub client_id: String,
    /// Maximum time that a broker may stay silent after a request.
    pub request_timeout: Duration,
    pub security: PeerSecurity,
}

impl ClientOptions {
    /// Returns options for plaintext connections, with one bootstrap server.
    #[must_use]
    pub fn new(host: &str, port: u16) -> Self {
        Self {
            bootstrap: vec![(host.to_owned(), port)],
            client_id: "ottla".to_owned(),
            request_timeout: REQUEST_TIMEOUT,
            security: PeerSecurity::default(),
        }
    }

    /// Reads `bootstrap.servers`, `security.protocol`, `ssl.*`, `sasl.*`, `client.id` and
    /// `request.timeout.ms` under their Java or librdkafka names, and ignores other properties. Reads key and
    /// certificate files.
    ///
    /// # Errors
    /// Reports the first invalid setting.
    pub fn from_properties(properties: &Properties) -> Result<Self, PropertyError> {
        let servers = properties.first(&["bootstrap.servers", "metadata.broker.list"]);
        let servers = servers.unwrap_or("localhost:9092").split(',').map(str::trim);
        let bootstrap =
            servers.filter(|server| !server.is_empty()).map(address).collect::<Result<Vec<_>, _>>()?;
        if bootstrap.is_empty() {
            return Err(PropertyError(
                "bootstrap.servers is empty: specify a broker, such as localhost:9092".into(),
            ));
        }
        let timeout_ms = match properties.get("request.timeout.ms") {
            None => None,
            Some(text) => Some(text.trim().parse::<u64>().map_err(|_| {
                PropertyError(format!("request.timeout.ms = {text}: expected milliseconds, such as 30000"))
            })?),
        };
        Ok(Self {
            bootstrap,
            client_id: properties.get("client.id").unwrap_or("ottla").to_owned(),
            request_timeout: timeout_ms.map_or(REQUEST_TIMEOUT, |ms| Duration::from_millis(ms.max(1))),
            security: security(properties)?,
        })
    }
}

fn address(text: &str) -> Result<(String, u16), PropertyError> {
    // Accept listener syntax: PLAINTEXT://host:port.
    let bare = text.split_once("://").map_or(text, |(_, bare)| bare);
    if !bare.contains(':') {
        return Ok((bare.to_owned(), PORT));
    }
    // As in Java, `:9092` is a port of this machine.
    let parts = split_address(bare)
        .map(|(host, port)| (if host.is_empty() { "localhost".to_owned() } else { host }, port));
    parts.ok_or_else(|| PropertyError(format!("{text} is not a valid broker address: expected HOST:PORT")))
}

fn security(properties: &Properties) -> Result<PeerSecurity, PropertyError> {
    let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim().to_ascii_uppercase();
    let (has_tls, has_login) = match protocol.as_str() {
        "PLAINTEXT" => (false, false),
        "SSL" => (true, false),
        "SASL_PLAINTEXT" => (false, true),
        "SASL_SSL" => (true, true),
        other => {
            return Err(PropertyError(format!(
                "security.protocol = {other}: expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"
            )));
        }
    };
    let tls = has_tls.then(|| tls(properties)).transpose()?;
    let login = has_login.then(|| login(properties)).transpose()?;
    Ok(PeerSecurity { tls, login: login.map(Arc::new), ..PeerSecurity::default() })
}

#[cfg(test)]
mod tests {
    use security::Mechanism;
    use transport::peer::PeerLogin;

    use super::*;

    fn options(text: &str) -> Result<ClientOptions, String> {
        ClientOptions::from_properties(&Properties::parse(text).unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn java_and_librdkafka_names_are_equivalent() {
        let java = "bootstrap.servers=a:1, [::1]:2,b\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n\
                    sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
                    username=\"u\" password=\"p\";\nrequest.timeout.ms=5";
        let other = "metadata.broker.list=PLAINTEXT://a:1,[::1]:2,b:9092\nsecurity.protocol=sasl_plaintext\n\
                     sasl.mechanisms=PLAIN\nsasl.username=u\nsasl.password=p";
        for text in [java, other] {
            let options = options(text).unwrap();
            let expected = [("a", 1), ("::1", 2), ("b", 9092)].map(|(host, port)| (host.to_owned(), port));
            assert_eq!(options.bootstrap, expected);
            let login = options.security.login.unwrap();
            let PeerLogin::Password { mechanism, user, password } = &*login else { panic!("{login:?}") };
            assert_eq!((*mechanism, &**user, &*password.0), (Mechanism::Plain, "u", "p"));
        }
    }

    #[test]
    fn address_without_a_host_is_local() {
        assert_eq!(options("bootstrap.servers=:1").unwrap().bootstrap, [("localhost".to_owned(), 1)]);
        assert!(options("bootstrap.servers=:").is_err());
    }

    #[test]
    fn invalid_settings_are_reported_with_a_remedy() {
        for (text, expected_error) in [
            ("bootstrap.servers=", "specify a broker"),
            ("bootstrap.servers=a:x", "expected HOST:PORT"),
            ("security.protocol=TLS", "SASL_SSL"),
            ("security.protocol=SASL_SSL\nssl.ca.location=/none", "/none"),
            ("security.protocol=SASL_PLAINTEXT", "set sasl.username"),
            ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=NTLM", "SCRAM-SHA-512"),
            ("security.protocol=SSL\nenable.ssl.certificate.verification=false", "always verified"),
            ("security.protocol=SSL\nssl.enabled.protocols=TLSv1.1", "TLSv1.1: versions before TLS 1.2"),
            ("security.protocol=SSL\nssl.key.pem=secret", "needs both a key and a certificate"),
            ("request.timeout.ms=soon", "milliseconds"),
        ] {
            let error = options(text).unwrap_err();
            assert!(error.contains(expected_error) && !error.contains("secret"), "{text}: {error}");
        }
    }
}
