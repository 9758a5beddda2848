//! Builds the rustls configurations for listeners and for connections to other nodes.

use std::sync::Arc;

use config::{ClientAuth, Store, TlsConfig, TlsVersion};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig, SupportedCipherSuite, SupportedProtocolVersion, version};

use super::identity::Identities;
use super::material::{Material, TlsError};
use super::trust::Trust;
use super::verifier::{ClientVerifier, ServerVerifier};

/// Locations of the system CA bundle on Linux.
const SYSTEM_CA_BUNDLES: [&str; 2] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"];

/// Returns the provider with the configured cipher suites. Names of unsupported suites are skipped.
fn provider(config: &TlsConfig) -> Result<Arc<CryptoProvider>, TlsError> {
    let mut provider = aws_lc_rs::default_provider();
    let versions = versions(config);
    provider.cipher_suites.retain(|suite| versions.contains(&suite.version()));
    if !config.cipher_suites.is_empty() {
        let supported: Vec<String> = provider.cipher_suites.iter().filter_map(java_name).collect();
        provider
            .cipher_suites
            .retain(|suite| java_name(suite).is_some_and(|name| config.cipher_suites.contains(&name)));
        if provider.cipher_suites.is_empty() {
            return Err(TlsError::Settings {
                listener: config.listener.clone(),
                reason: format!(
                    "ssl.cipher.suites contains no supported cipher suite for ssl.enabled.protocols; supported: {}",
                    supported.join(", ")
                ),
            });
        }
    }
    Ok(Arc::new(provider))
}

fn java_name(suite: &SupportedCipherSuite) -> Option<String> {
    suite.suite().as_str().map(|name| name.replacen("TLS13_", "TLS_", 1))
}

fn warn_of_unsupported_suites(config: &TlsConfig) {
    let supported: Vec<String> = aws_lc_rs::DEFAULT_CIPHER_SUITES.iter().filter_map(java_name).collect();
    let ignored: Vec<&str> =
        config.cipher_suites.iter().filter(|name| !supported.contains(name)).map(String::as_str).collect();
    if !ignored.is_empty() {
        let (listener, ignored) = (&*config.listener, ignored.join(","));
        tracing::warn!(
            listener,
            ignored,
            "ssl.cipher.suites lists unsupported cipher suites; using the others"
        );
    }
}

fn versions(config: &TlsConfig) -> Vec<&'static SupportedProtocolVersion> {
    let version = |asked: &TlsVersion| match asked {
        TlsVersion::V12 => &version::TLS12,
        TlsVersion::V13 => &version::TLS13,
    };
    config.versions.iter().map(version).collect()
}

pub(super) fn server_config(config: &TlsConfig, material: Material) -> Result<Arc<ServerConfig>, TlsError> {
    let wrong = |reason: String| TlsError::Settings { listener: config.listener.clone(), reason };
    let provider = provider(config)?;
    warn_of_unsupported_suites(config);
    let algorithms = provider.signature_verification_algorithms;
    let builder = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions(config))
        .map_err(|error| wrong(error.to_string()))?;
    let builder = if config.client_auth == ClientAuth::None {
        builder.with_no_client_auth()
    } else {
        let trusted = material.trusted.map_or_else(system_ca_certificates, Ok)?;
        let trust = Trust::new(&trusted, &material.revocations, algorithms).map_err(wrong)?;
        let requires_certificate = config.client_auth == ClientAuth::Required;
        builder.with_client_cert_verifier(Arc::new(ClientVerifier { trust, requires_certificate }))
    };
    let own = material.own.ok_or_else(|| wrong("there is no certificate".to_owned()))?;
    let identities = Identities::new([own].into_iter().chain(material.alternatives)).map_err(wrong)?;
    Ok(Arc::new(builder.with_cert_resolver(Arc::new(identities))))
}

pub(super) fn client_config(config: &TlsConfig, material: Material) -> Result<Arc<ClientConfig>, TlsError> {
    let wrong = |reason: String| TlsError::Settings { listener: config.listener.clone(), reason };
    let provider = provider(config)?;
    let trusted = material.trusted.map_or_else(system_ca_certificates, Ok)?;
    let trust = Trust::new(&trusted, &material.revocations, provider.signature_verification_algorithms);
    let verifier =
        ServerVerifier { trust: trust.map_err(wrong)?, checks_host_names: config.checks_host_names };
    let identities = Identities::new(material.own.into_iter().chain(material.alternatives)).map_err(wrong)?;
    let made = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions(config))
        .map_err(|error| wrong(error.to_string()))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(Arc::new(identities));
    Ok(Arc::new(made))
}

/// Loads the system's CA certificates. Like Java's default truststore, they apply when no truststore is
/// configured.
fn system_ca_certificates() -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let path = SYSTEM_CA_BUNDLES.into_iter().find(|path| std::fs::exists(path).unwrap_or(false));
    let path = path.unwrap_or(SYSTEM_CA_BUNDLES[0]).into();
    Material::authorities(&Store::File { path, password: None })
}
