//! The client settings with which brokers connect to a mirror's source.
//!
//! They come from a request, so they must not make a broker read its own files or use its own credentials. Only listed keys are
//! accepted, keys and certificates are inline, and no value is expanded.

use std::collections::BTreeMap;
use std::fmt;

use config::{Secret, TlsVersion};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde::{Deserialize, Serialize};
use transport::peer::PeerLogin;
use transport::tls::Material;

use crate::{ClientOptions, Properties, PropertyError};

const BOOTSTRAP: &str = "bootstrap.servers";
const PROTOCOL: &str = "security.protocol";
const MECHANISM: &str = "sasl.mechanism";
const USER: &str = "sasl.username";
const PASSWORD: &str = "sasl.password";
const TRUSTED: &str = "ssl.truststore.certificates";
const KEY: &str = "ssl.keystore.key";
const CHAIN: &str = "ssl.keystore.certificate.chain";
const HOST_NAMES: &str = "ssl.endpoint.identification.algorithm";
const TLS_VERSIONS: &str = "ssl.enabled.protocols";
const KEYS: [&str; 10] =
    [BOOTSTRAP, PROTOCOL, MECHANISM, USER, PASSWORD, TRUSTED, KEY, CHAIN, HOST_NAMES, TLS_VERSIONS];
const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
const OTHER_LOGIN: &str = "a mirror authenticates with PLAIN, SCRAM or a client certificate";

/// Client properties that refer to nothing outside themselves.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection(pub BTreeMap<String, String>);

impl Connection {
    /// Returns whether it authenticates with a password or a client certificate.
    #[must_use]
    pub fn has_credentials(&self) -> bool {
        self.0.contains_key(USER) || self.0.contains_key(KEY)
    }

    /// Converts a client's settings. Reads its keystore and truststore.
    ///
    /// # Errors
    /// A file cannot be read, or the settings use something that a mirror does not support.
    pub fn of(options: &ClientOptions) -> Result<Self, PropertyError> {
        let address = |(host, port): &(String, u16)| {
            if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
        };
        let mut pairs =
            vec![(BOOTSTRAP, options.bootstrap.iter().map(address).collect::<Vec<_>>().join(","))];
        let (tls, login) = (&options.security.tls, &options.security.login);
        let transport = if tls.is_some() { "SSL" } else { "PLAINTEXT" };
        pairs.push((PROTOCOL, format!("{}{transport}", if login.is_some() { "SASL_" } else { "" })));
        match login.as_deref() {
            None => {}
            Some(PeerLogin::Password { mechanism, user, password: Secret(password) }) => {
                pairs.extend([
                    (MECHANISM, mechanism.name().to_owned()),
                    (USER, user.clone()),
                    (PASSWORD, password.clone()),
                ]);
            }
            Some(_) => return Err(PropertyError(OTHER_LOGIN.to_owned())),
        }
        if let Some(settings) = tls.as_ref().map(|tls| tls.config()) {
            if settings.revocations.is_some() {
                return Err(PropertyError(
                    "ssl.crl.location: a mirror does not check revocation lists".to_owned(),
                ));
            }
            let material = Material::load(&settings).map_err(|error| PropertyError(error.to_string()))?;
            pairs.extend(material.trusted.map(|trusted| (TRUSTED, certificates(&trusted))));
            if let Some((chain, key)) = material.own {
                pairs.extend([(CHAIN, certificates(&chain)), (KEY, private_key(&key))]);
            }
            pairs.extend((!settings.checks_host_names).then(|| (HOST_NAMES, String::new())));
            if let [version] = settings.versions[..] {
                pairs.push((
                    TLS_VERSIONS,
                    if version == TlsVersion::V12 { "TLSv1.2" } else { "TLSv1.3" }.to_owned(),
                ));
            }
        }
        Ok(Self(pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()))
    }

    /// Returns the source's addresses.
    #[must_use]
    pub fn bootstrap(&self) -> &str {
        self.0.get(BOOTSTRAP).map_or("", String::as_str)
    }

    /// # Errors
    /// A key is not accepted, or a value is invalid.
    pub fn options(&self) -> Result<ClientOptions, PropertyError> {
        if let Some(key) = self.0.keys().find(|key| !KEYS.contains(&key.as_str())) {
            return Err(PropertyError(format!(
                "{key:?} is not a connection setting of a mirror; expected {}",
                KEYS.join(", ")
            )));
        }
        if self.0.get(MECHANISM).is_some_and(|name| !MECHANISMS.contains(&name.as_str())) {
            return Err(PropertyError(OTHER_LOGIN.to_owned()));
        }
        let mut properties = Properties::default();
        properties.set(BOOTSTRAP, "");
        self.0.iter().for_each(|(key, value)| properties.set(key, value));
        ClientOptions::from_properties(&properties)
    }
}

fn certificates(all: &[CertificateDer<'_>]) -> String {
    all.iter().map(|der| pem::encode(&pem::Pem::new("CERTIFICATE", der.to_vec()))).collect()
}

fn private_key(key: &PrivateKeyDer<'_>) -> String {
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    pem::encode(&pem::Pem::new(label, key.secret_der()))
}

/// Prints only the addresses, because other values are secrets.
impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Connection").field(&self.bootstrap()).finish()
    }
}

#[test]
fn nothing_refers_to_the_files_or_credentials_of_the_broker() {
    let with = |more: &[(&str, &str)]| {
        let pairs = [
            (BOOTSTRAP, "east:9092"),
            (PROTOCOL, "SASL_PLAINTEXT"),
            (USER, "u"),
            (PASSWORD, "${file:/secret}"),
        ];
        Connection(
            pairs.iter().chain(more).map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
        )
    };
    for refused in [
        ("ssl.keystore.location", "/key"),
        ("sasl.jaas.config", "x"),
        (MECHANISM, "GSSAPI"),
        (MECHANISM, "OAUTHBEARER"),
    ] {
        assert!(with(&[refused]).options().is_err(), "{refused:?}");
    }
    let plain = with(&[(MECHANISM, "PLAIN")]);
    assert_eq!(Connection::of(&plain.options().unwrap()).unwrap().0, plain.0);
    assert!(!format!("{plain:?}").contains("secret") && Connection::default().options().is_err());
}
