//! Builds the rustls configurations for listeners and for connections to other nodes.

use std::sync::Arc;

use config::{ClientAuth, Store, TlsConfig, TlsVersion};
use rustls::client::WebPkiServerVerifier;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::CertificateDer;
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedProtocolVersion, version};

use super::any_name::AnyName;
use super::material::{Material, TlsError};

/// Locations of the system CA bundle on Linux.
const SYSTEM_CA_BUNDLES: [&str; 2] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"];

fn provider(config: &TlsConfig) -> Result<Arc<CryptoProvider>, TlsError> {
    let mut provider = aws_lc_rs::default_provider();
    if !config.cipher_suites.is_empty() {
        let java_name = |name: &str| name.replacen("TLS13_", "TLS_", 1);
        provider.cipher_suites.retain(|suite| {
            let name = suite.suite().as_str().map(java_name);
            name.is_some_and(|name| config.cipher_suites.contains(&name))
        });
        if provider.cipher_suites.is_empty() {
            let known = aws_lc_rs::default_provider().cipher_suites;
            let known: Vec<_> =
                known.iter().filter_map(|suite| suite.suite().as_str().map(java_name)).collect();
            return Err(TlsError::Settings {
                listener: config.listener.clone(),
                reason: format!(
                    "ssl.cipher.suites contains no supported cipher suite; supported: {}",
                    known.join(", ")
                ),
            });
        }
    }
    Ok(Arc::new(provider))
}

fn versions(config: &TlsConfig) -> Vec<&'static SupportedProtocolVersion> {
    let version = |asked: &TlsVersion| match asked {
        TlsVersion::V12 => &version::TLS12,
        TlsVersion::V13 => &version::TLS13,
    };
    config.versions.iter().map(version).collect()
}

fn roots(trusted: Vec<CertificateDer<'static>>) -> Arc<RootCertStore> {
    let mut roots = RootCertStore::empty();
    // A certificate that fails to parse is harmless: it is simply not trusted.
    roots.add_parsable_certificates(trusted);
    Arc::new(roots)
}

pub(super) fn server_config(config: &TlsConfig, material: Material) -> Result<Arc<ServerConfig>, TlsError> {
    let wrong = |reason: String| TlsError::Settings { listener: config.listener.clone(), reason };
    let provider = provider(config)?;
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_protocol_versions(&versions(config))
        .map_err(|error| wrong(error.to_string()))?;
    let builder = match (config.client_auth, material.trusted) {
        (ClientAuth::None, _) => builder.with_no_client_auth(),
        (auth, trusted) => {
            let trusted = trusted.map_or_else(system_ca_certificates, Ok)?;
            let verifier = WebPkiClientVerifier::builder_with_provider(roots(trusted), provider);
            // Without CRLs, revocation is not checked.
            let verifier = verifier.with_crls(material.revocations);
            let verifier =
                if auth == ClientAuth::Requested { verifier.allow_unauthenticated() } else { verifier };
            builder.with_client_cert_verifier(verifier.build().map_err(|error| wrong(error.to_string()))?)
        }
    };
    let (chain, key) = material.own.ok_or_else(|| wrong("there is no certificate".to_owned()))?;
    let made = builder.with_single_cert(chain, key);
    Ok(Arc::new(made.map_err(|error| wrong(format!("invalid certificate or private key: {error}")))?))
}

pub(super) fn client_config(config: &TlsConfig, material: Material) -> Result<Arc<ClientConfig>, TlsError> {
    let wrong = |reason: String| TlsError::Settings { listener: config.listener.clone(), reason };
    let provider = provider(config)?;
    let trusted = material.trusted.map_or_else(system_ca_certificates, Ok)?;
    let verifier = WebPkiServerVerifier::builder_with_provider(roots(trusted), Arc::clone(&provider)).build();
    let verifier = verifier.map_err(|error| wrong(error.to_string()))?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions(config))
        .map_err(|error| wrong(error.to_string()))?;
    let builder = if config.checks_host_names {
        builder.with_webpki_verifier(verifier)
    } else {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyName(verifier)))
    };
    let made = match material.own {
        Some((chain, key)) => builder.with_client_auth_cert(chain, key),
        None => Ok(builder.with_no_client_auth()),
    };
    Ok(Arc::new(made.map_err(|error| wrong(format!("invalid certificate or private key: {error}")))?))
}

/// Loads the system's CA certificates. Like Java's default truststore, they apply when no truststore is
/// configured.
fn system_ca_certificates() -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let path = SYSTEM_CA_BUNDLES.into_iter().find(|path| std::fs::exists(path).unwrap_or(false));
    let path = path.unwrap_or(SYSTEM_CA_BUNDLES[0]).into();
    Material::authorities(&Store::File { path, password: None })
}
