//! Loads keys and certificates from the configured files or inline text. The format (PEM, PKCS12 or JKS) is
//! detected from the content.

use std::fmt;
use std::path::Path;

use config::{Secret, Store, TlsConfig, decode_text};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};
use security::PemBlock;

use super::contents::Contents;
use super::encryption::{UNSUPPORTED, decrypt_key};
use super::{jks, pkcs12};

/// First byte of a PKCS12 store or of a CRL in DER form.
const SEQUENCE: u8 = 0x30;

/// This node's TLS key material.
pub struct Material {
    /// The certificate chain, leaf first, and the private key.
    pub own: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    /// Trusted CA certificates. `None` selects the system's CAs.
    pub trusted: Option<Vec<CertificateDer<'static>>>,
    /// Certificate revocation lists (CRLs).
    pub revocations: Vec<CertificateRevocationListDer<'static>>,
}

/// An error in setting up TLS. Never contains key material.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("{place}: {error}")]
    Read { place: String, error: std::io::Error },
    #[error("{place}: {reason}")]
    Content { place: String, reason: String },
    #[error("listener {listener}: {reason}")]
    Settings { listener: String, reason: String },
}

impl fmt::Debug for Material {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Material").finish_non_exhaustive()
    }
}

impl Material {
    /// Loads the configured keystore, truststore and CRLs. Reads files.
    ///
    /// # Errors
    /// A file is unreadable or lacks the expected content.
    pub fn load(config: &TlsConfig) -> Result<Self, TlsError> {
        let own = match &config.keystore {
            Some(store) => Some(own_keys(store, config.key_password.as_ref())?),
            None => None,
        };
        let trusted = match &config.truststore {
            Some(store) => Some(Self::authorities(store)?),
            None => None,
        };
        let revocations = match &config.revocations {
            Some(path) => revocations(path)?,
            None => Vec::new(),
        };
        Ok(Self { own, trusted, revocations })
    }

    pub(super) fn authorities(store: &Store) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        let certificates = open(store, None)?.certificates;
        if certificates.is_empty() { Err(missing(store, "certificate")) } else { Ok(certificates) }
    }
}

type OwnKeys = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

pub(super) fn own_keys(store: &Store, key_password: Option<&Secret>) -> Result<OwnKeys, TlsError> {
    let Contents { mut keys, mut certificates } = open(store, key_password)?;
    if certificates.is_empty() {
        return Err(missing(store, "certificate"));
    }
    let key = keys.pop().ok_or_else(|| missing(store, "private key"))?;
    if !keys.is_empty() {
        let reason = "it contains more than one private key; keep only this node's key".to_owned();
        return Err(TlsError::Content { place: place(store), reason });
    }
    // The node's certificate is the one that contains the key's public half. The others may be trusted
    // certificates.
    let signing = any_supported_type(&key).ok();
    let public = signing.as_ref().and_then(|key| key.public_key());
    let is_own = |certificate: &CertificateDer<'_>| {
        public.as_ref().is_some_and(|key| certificate.windows(key.len()).any(|part| part == &**key))
    };
    if let Some(own) = certificates.iter().position(is_own) {
        certificates.swap(0, own);
    }
    Ok((Contents::chain(certificates), key))
}

/// Reads CRLs from a PEM or DER file.
fn revocations(path: &Path) -> Result<Vec<CertificateRevocationListDer<'static>>, TlsError> {
    let place = || path.display().to_string();
    let bytes = std::fs::read(path).map_err(|error| TlsError::Read { place: place(), error })?;
    let lists: Vec<_> = if bytes.first() == Some(&SEQUENCE) {
        vec![bytes.into()]
    } else {
        let blocks = decode_text(&bytes).ok().and_then(|text| PemBlock::all(&text)).unwrap_or_default();
        let lists = blocks.into_iter().filter(|block| block.label == "X509 CRL");
        lists.map(|block| block.content.into()).collect()
    };
    if lists.is_empty() {
        let reason = "it contains no certificate revocation list (X509 CRL)".to_owned();
        return Err(TlsError::Content { place: place(), reason });
    }
    Ok(lists)
}

fn missing(store: &Store, what: &str) -> TlsError {
    TlsError::Content { place: place(store), reason: format!("it contains no {what}") }
}

fn place(store: &Store) -> String {
    match store {
        Store::Inline(_) => "the PEM text in the configuration".to_owned(),
        Store::File { path, .. } => path.display().to_string(),
    }
}

fn open(store: &Store, key_password: Option<&Secret>) -> Result<Contents, TlsError> {
    let place = place(store);
    let (bytes, password) = match store {
        Store::Inline(Secret(text)) => (text.clone().into_bytes(), None),
        Store::File { path, password } => {
            let read = std::fs::read(path);
            (read.map_err(|error| TlsError::Read { place: place.clone(), error })?, password.as_ref())
        }
    };
    let key_password = key_password.or(password).map_or("", |secret| &secret.0);
    let is_pkcs12 = bytes.first() == Some(&SEQUENCE);
    let read = if bytes.starts_with(&jks::MAGIC) {
        jks::read(&bytes, key_password)
    } else if is_pkcs12 {
        pkcs12::read(&bytes, password.map(|secret| &*secret.0), key_password)
    } else {
        read_pem(&bytes, key_password)
    };
    read.map_err(|reason| {
        let remedy = match reason {
            UNSUPPORTED if is_pkcs12 => {
                format!("; `openssl pkcs12 -legacy -nodes -in {place} -out {place}.pem` converts it to PEM")
            }
            UNSUPPORTED => "; `openssl pkcs8 -topk8 -in FILE` prints the key encrypted with AES".to_owned(),
            _ => String::new(),
        };
        TlsError::Content { place, reason: format!("{reason}{remedy}") }
    })
}

fn read_pem(bytes: &[u8], key_password: &str) -> Result<Contents, &'static str> {
    let text = decode_text(bytes).map_err(|_| "it is not in PEM, PKCS12 or JKS format")?;
    let mut contents = Contents::default();
    for PemBlock { label, content: der } in PemBlock::all(&text).ok_or("it is not valid PEM")? {
        match label.as_str() {
            "CERTIFICATE" | "TRUSTED CERTIFICATE" => contents.certificates.push(CertificateDer::from(der)),
            "PRIVATE KEY" => contents.keys.push(PrivateKeyDer::Pkcs8(der.into())),
            "RSA PRIVATE KEY" => contents.keys.push(PrivateKeyDer::Pkcs1(der.into())),
            "EC PRIVATE KEY" => contents.keys.push(PrivateKeyDer::Sec1(der.into())),
            "ENCRYPTED PRIVATE KEY" => contents.keys.push(decrypt_key(&der, key_password)?),
            _ => {}
        }
    }
    Ok(contents)
}
