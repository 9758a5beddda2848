//! TLS settings for listeners and for this node's outgoing connections. Files are only named here, not read.

use std::collections::BTreeSet;
use std::path::PathBuf;

use security::PrincipalMapping;

use super::error::Problem;
use super::listener_config::{ListenerConfig, ResolvedValue};
use super::{Config, Secret, keys};

/// Versions that old configurations list, and that current Java disables too.
const OBSOLETE_VERSIONS: [&str; 4] = ["TLSv1.1", "TLSv1", "SSLv3", "SSLv2Hello"];

/// The TLS settings of one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsConfig {
    pub listener: String,
    /// This node's key and certificates.
    pub keystore: Option<Store>,
    /// Password of an encrypted private key.
    pub key_password: Option<Secret>,
    /// Trusted CA certificates.
    pub truststore: Option<Store>,
    /// Path of the certificate revocation lists (CRLs).
    pub revocations: Option<PathBuf>,
    pub client_auth: ClientAuth,
    pub versions: Vec<TlsVersion>,
    /// Cipher suites by their Java names. Empty enables all.
    pub cipher_suites: Vec<String>,
    pub principals: PrincipalMapping,
    /// Whether a renewed certificate may have a different distinguished name.
    pub allow_dn_changes: bool,
    pub allow_san_changes: bool,
    /// Whether the server's host name must match its certificate.
    pub checks_host_names: bool,
}

/// The location of keys or certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Store {
    File {
        path: PathBuf,
        password: Option<Secret>,
    },
    /// PEM text in the configuration itself.
    Inline(Secret),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    None,
    Requested,
    Required,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsVersion {
    V12,
    V13,
}

impl TlsVersion {
    /// Parses the entries of `ssl.enabled.protocols`. An empty list enables all versions, and obsolete versions are
    /// skipped.
    ///
    /// # Errors
    /// An entry is unknown, or all are obsolete. The message starts with the entries at fault.
    pub fn parse_list(names: &[impl AsRef<str>]) -> Result<Vec<Self>, String> {
        let names: Vec<&str> =
            names.iter().map(|name| name.as_ref().trim()).filter(|name| !name.is_empty()).collect();
        if names.is_empty() {
            return Ok(vec![Self::V12, Self::V13]);
        }
        let mut versions = Vec::new();
        for name in &names {
            match *name {
                "TLSv1.2" => versions.push(Self::V12),
                "TLSv1.3" => versions.push(Self::V13),
                name if OBSOLETE_VERSIONS.contains(&name) => {}
                name => return Err(format!("{name}: unknown TLS version")),
            }
        }
        if versions.is_empty() {
            return Err(format!(
                "{}: versions before TLS 1.2 are insecure and not supported",
                names.join(",")
            ));
        }
        Ok(versions)
    }
}

impl TlsConfig {
    /// Reads the server-side settings of the named listener.
    ///
    /// # Errors
    /// The settings are invalid or unsupported.
    pub fn of_server(config: &Config, listener: &str) -> Result<Self, Problem> {
        let tls = Self::of_client(config, listener)?;
        if tls.keystore.is_none() {
            let own = ListenerConfig::new(config, listener);
            let name = own.name_of(keys::SSL_KEYSTORE_LOCATION);
            return Err(Problem::with_remedy(
                format!("listener {listener} uses TLS but has no certificate"),
                format!(
                    "set {name} (or ssl.keystore.location) to a PEM file with the key and the certificates, and \
                     ssl.keystore.type = PEM"
                ),
            ));
        }
        if tls.client_auth == ClientAuth::Required && tls.truststore.is_none() {
            return Err(Problem::with_remedy(
                format!("listener {listener}: ssl.client.auth = required, but no trusted CA is configured"),
                "set ssl.truststore.location to a PEM file with the CA certificate, and ssl.truststore.type = PEM",
            ));
        }
        Ok(tls)
    }

    /// Reads the settings for connecting to the named listener of another node.
    ///
    /// # Errors
    /// The settings are invalid or unsupported.
    pub fn of_client(config: &Config, listener: &str) -> Result<Self, Problem> {
        let own = ListenerConfig::new(config, listener);
        no_engine_class(own)?;
        let rules = own.find(keys::SSL_PRINCIPAL_MAPPING_RULES)?;
        let principals = PrincipalMapping::parse(rules.text().unwrap_or_default())
            .map_err(|error| Problem::general(format!("{}: {error}", rules.source_label)))?;
        let client_auth = own.find(keys::SSL_CLIENT_AUTH)?;
        // As in Kafka, the global ssl.client.auth does not apply to SASL listeners.
        let counts =
            !config.protocol_of(listener).has_sasl() || client_auth.source_label.starts_with("listener.");
        let client_auth = match client_auth.text().filter(|_| counts) {
            Some("required") => ClientAuth::Required,
            Some("requested") => ClientAuth::Requested,
            _ => ClientAuth::None,
        };
        let names = own.find(keys::SSL_ENDPOINT_IDENTIFICATION_ALGORITHM)?;
        Ok(Self {
            listener: listener.to_owned(),
            keystore: keystore(own)?,
            key_password: secret(own, keys::SSL_KEY_PASSWORD)?,
            truststore: truststore(own)?,
            revocations: path(own, keys::OTTLA_SSL_CRL_LOCATION)?,
            client_auth,
            versions: versions(own)?,
            cipher_suites: own.find(keys::SSL_CIPHER_SUITES)?.list().to_vec(),
            principals,
            allow_dn_changes: own.find(keys::SSL_ALLOW_DN_CHANGES)?.is_true(),
            allow_san_changes: own.find(keys::SSL_ALLOW_SAN_CHANGES)?.is_true(),
            checks_host_names: names.text().is_some_and(|text| !text.trim().is_empty()),
        })
    }
}

/// Rejects a custom SSL engine factory. It could decide which peers are trusted, so it must not be ignored.
fn no_engine_class(own: ListenerConfig<'_>) -> Result<(), Problem> {
    let class = own.find(keys::SSL_ENGINE_FACTORY_CLASS)?;
    match class.text() {
        None | Some("" | "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory") => Ok(()),
        Some(_) => Err(Problem::with_remedy(
            format!("{}: custom Java classes cannot be loaded", class.source_label),
            "remove it, and configure a keystore and a truststore",
        )),
    }
}

fn secret(own: ListenerConfig<'_>, key: &'static str) -> Result<Option<Secret>, Problem> {
    let found = own.find(key)?;
    Ok(found.text().filter(|text| !text.is_empty()).map(|text| Secret(text.to_owned())))
}

fn keystore(own: ListenerConfig<'_>) -> Result<Option<Store>, Problem> {
    let (key, chain) =
        (secret(own, keys::SSL_KEYSTORE_KEY)?, secret(own, keys::SSL_KEYSTORE_CERTIFICATE_CHAIN)?);
    match (key, chain) {
        (Some(key), Some(chain)) => Ok(Some(Store::Inline(Secret(format!("{}\n{}", key.0, chain.0))))),
        (None, None) => file(own, keys::SSL_KEYSTORE_LOCATION, keys::SSL_KEYSTORE_PASSWORD),
        _ => Err(Problem::with_remedy(
            "ssl.keystore.key and ssl.keystore.certificate.chain must be set together, but one is missing"
                .to_owned(),
            "set both, or name a file with both in ssl.keystore.location",
        )),
    }
}

fn truststore(own: ListenerConfig<'_>) -> Result<Option<Store>, Problem> {
    match secret(own, keys::SSL_TRUSTSTORE_CERTIFICATES)? {
        Some(certificates) => Ok(Some(Store::Inline(certificates))),
        None => Ok(file(own, keys::SSL_TRUSTSTORE_LOCATION, keys::SSL_TRUSTSTORE_PASSWORD)?
            .or_else(|| jvm_truststore(own.config()))),
    }
}

/// Returns `-Djavax.net.ssl.trustStore`, which Kafka trusts when it has no truststore of its own.
pub(super) fn jvm_truststore(config: &Config) -> Option<Store> {
    let property = |name: &str| config.java_property(name).filter(|value| !value.is_empty());
    let password = property("javax.net.ssl.trustStorePassword").map(|password| Secret(password.to_owned()));
    Some(Store::File { path: property("javax.net.ssl.trustStore")?.into(), password })
}

fn file(
    own: ListenerConfig<'_>,
    location: &'static str,
    password: &'static str,
) -> Result<Option<Store>, Problem> {
    let password = secret(own, password)?;
    Ok(path(own, location)?.map(|path| Store::File { path, password }))
}

fn path(own: ListenerConfig<'_>, key: &'static str) -> Result<Option<PathBuf>, Problem> {
    Ok(own.find(key)?.text().filter(|text| !text.is_empty()).map(PathBuf::from))
}

fn versions(own: ListenerConfig<'_>) -> Result<Vec<TlsVersion>, Problem> {
    let found: ResolvedValue = own.find(keys::SSL_ENABLED_PROTOCOLS)?;
    TlsVersion::parse_list(found.list()).map_err(|reason| {
        Problem::with_remedy(format!("{} = {reason}", found.source_label), "use TLSv1.2, TLSv1.3 or both")
    })
}

/// Returns a warning for each `ssl.enabled.protocols` of a TLS listener that lists obsolete versions.
pub(super) fn advice(config: &Config) -> BTreeSet<String> {
    let warning = |listener: &str| {
        let found = ListenerConfig::new(config, listener).find(keys::SSL_ENABLED_PROTOCOLS).ok()?;
        let names = found.list().iter().map(String::as_str);
        let obsolete = names.filter(|name| OBSOLETE_VERSIONS.contains(name)).collect::<Vec<_>>().join(", ");
        (!obsolete.is_empty())
            .then(|| format!("{}: ignoring {obsolete}; clients need TLS 1.2 or later", found.source_label))
    };
    let listeners = config.listeners().into_iter().filter(|listener| listener.protocol.has_tls());
    listeners.filter_map(|listener| warning(&listener.name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tls(pairs: &[(&str, &str)]) -> Result<TlsConfig, String> {
        let config = Config::from_pairs(pairs).map_err(|errors| errors.to_string())?;
        TlsConfig::of_server(&config, "SSL").map_err(|problem| problem.to_string())
    }

    #[test]
    fn listener_keystores_take_precedence() {
        let tls = tls(&[
            ("ssl.keystore.location", "/all.pem"),
            ("listener.name.ssl.ssl.keystore.location", "/own.pem"),
            ("ssl.truststore.certificates", "-----BEGIN"),
            ("ssl.client.auth", "required"),
            ("ssl.enabled.protocols", "TLSv1.3"),
        ]);
        let tls = tls.unwrap();
        assert!(matches!(tls.keystore, Some(Store::File { path, .. }) if path.as_os_str() == "/own.pem"));
        assert!(matches!(tls.truststore, Some(Store::Inline(_))));
        assert_eq!((tls.client_auth, tls.versions), (ClientAuth::Required, vec![TlsVersion::V13]));
    }

    #[test]
    fn obsolete_versions_are_skipped_with_a_warning() {
        for (protocols, versions, warning) in [
            ("", &[TlsVersion::V12, TlsVersion::V13][..], None),
            ("TLSv1.2,TLSv1.1,TLSv1", &[TlsVersion::V12], Some("ignoring TLSv1.1, TLSv1;")),
        ] {
            let listeners = ("listeners", "SSL://localhost:9093");
            let pairs =
                [listeners, ("ssl.keystore.location", "/all.pem"), ("ssl.enabled.protocols", protocols)];
            assert_eq!(tls(&pairs).unwrap().versions, versions);
            let config = Config::from_pairs(&pairs).unwrap();
            let advice = config.advice().iter().find(|advice| advice.contains("ssl.enabled.protocols"));
            assert_eq!(advice.is_some(), warning.is_some());
            assert!(
                advice.zip(warning).is_none_or(|(advice, warning)| advice.contains(warning)),
                "{advice:?}"
            );
        }
    }

    #[test]
    fn unsupported_settings_are_rejected_with_a_remedy() {
        let keystore = ("ssl.keystore.location", "/all.pem");
        for (pairs, expected) in [
            (&[][..], "has no certificate"),
            (&[("ssl.keystore.key", "secret")], "must be set together"),
            (&[keystore, ("ssl.client.auth", "required")], "no trusted CA is configured"),
            (&[keystore, ("ssl.enabled.protocols", "TLSv1.1,TLSv1")], "TLSv1.1,TLSv1: versions before"),
            (&[keystore, ("ssl.enabled.protocols", "TLSv1.2,TLS13")], "TLS13: unknown TLS version"),
            (&[keystore, ("ssl.principal.mapping.rules", "RULE:x")], "is not a valid rule"),
            (&[keystore, ("ssl.engine.factory.class", "a.B")], "custom Java classes"),
        ] {
            let error = tls(pairs).unwrap_err();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }
}
