//! Client TLS settings, read from Java or librdkafka property names.

use std::path::PathBuf;
use std::sync::Arc;

use config::{ClientAuth, Secret, Store, TlsConfig, TlsVersion};
use security::PrincipalMapping;
use transport::tls::{ClientTls, TlsError};

use super::{Properties, PropertyError};

/// Builds the TLS settings from the `ssl.*` properties. Without a truststore, the system's CAs are trusted.
pub(super) fn tls(properties: &Properties) -> Result<Arc<ClientTls>, PropertyError> {
    if properties.get("enable.ssl.certificate.verification").is_some_and(|value| value.trim() == "false") {
        return Err(PropertyError(
            "enable.ssl.certificate.verification = false: certificates are always verified; specify the CA in \
             ssl.ca.location or ssl.truststore.location"
                .to_owned(),
        ));
    }
    // A store's format is detected from its content.
    properties.mark_read("ssl.keystore.type");
    properties.mark_read("ssl.truststore.type");
    let names = properties.get("ssl.endpoint.identification.algorithm").unwrap_or("https");
    let protocols: Vec<&str> =
        properties.get("ssl.enabled.protocols").unwrap_or_default().split(',').collect();
    let versions = TlsVersion::parse_list(&protocols).map_err(|reason| {
        PropertyError(format!("ssl.enabled.protocols = {reason}; use TLSv1.2, TLSv1.3 or both"))
    })?;
    build_tls(TlsConfig {
        versions,
        keystore: keystore(properties)?,
        key_password: secret(properties, &["ssl.key.password"]),
        revocations: properties.get("ssl.crl.location").map(PathBuf::from),
        checks_host_names: !matches!(names.trim(), "" | "none"),
        ..tls_config(truststore(properties))?
    })
}

fn tls_config(truststore: Option<Store>) -> Result<TlsConfig, PropertyError> {
    Ok(TlsConfig {
        listener: "this client".to_owned(),
        keystore: None,
        key_password: None,
        truststore,
        revocations: None,
        client_auth: ClientAuth::None,
        versions: vec![TlsVersion::V12, TlsVersion::V13],
        cipher_suites: Vec::new(),
        principals: PrincipalMapping::parse("").map_err(|error| PropertyError(error.to_string()))?,
        allow_dn_changes: true,
        allow_san_changes: true,
        checks_host_names: true,
    })
}

pub(super) fn build_tls(settings: TlsConfig) -> Result<Arc<ClientTls>, PropertyError> {
    ClientTls::new(settings).map(Arc::new).map_err(|error| match error {
        TlsError::Settings { reason, .. } => PropertyError(reason),
        other => PropertyError(other.to_string()),
    })
}

fn secret(properties: &Properties, keys: &[&str]) -> Option<Secret> {
    properties.first(keys).filter(|text| !text.is_empty()).map(|text| Secret(text.to_owned()))
}

fn truststore(properties: &Properties) -> Option<Store> {
    if let Some(text) = secret(properties, &["ssl.truststore.certificates", "ssl.ca.pem"]) {
        return Some(Store::Inline(text));
    }
    let path = properties.first(&["ssl.truststore.location", "ssl.ca.location"])?;
    Some(Store::File { path: path.into(), password: secret(properties, &["ssl.truststore.password"]) })
}

/// Reads this client's key and certificate chain. librdkafka keeps them in two files.
fn keystore(properties: &Properties) -> Result<Option<Store>, PropertyError> {
    if let Some(path) = properties.get("ssl.keystore.location") {
        let password = secret(properties, &["ssl.keystore.password"]);
        return Ok(Some(Store::File { path: path.into(), password }));
    }
    let part = |inline: &[&str], location: &str| match (secret(properties, inline), properties.get(location))
    {
        (Some(text), _) => Ok(Some(text.0)),
        (None, Some(path)) => {
            let read = config::read_pem(path.as_ref());
            read.map(Some).map_err(|error| PropertyError(format!("{location} = {path}: {error}")))
        }
        (None, None) => Ok(None),
    };
    let key = part(&["ssl.keystore.key", "ssl.key.pem"], "ssl.key.location")?;
    let chain = part(&["ssl.keystore.certificate.chain", "ssl.certificate.pem"], "ssl.certificate.location")?;
    match (key, chain) {
        (Some(key), Some(chain)) => Ok(Some(Store::Inline(Secret(format!("{key}\n{chain}"))))),
        (None, None) => Ok(None),
        _ => Err(PropertyError(
            "a client certificate needs both a key and a certificate: set ssl.key.location and \
             ssl.certificate.location, or ssl.keystore.location"
                .to_owned(),
        )),
    }
}
