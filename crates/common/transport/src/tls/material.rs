//! Loads keys and certificates from the configured files or inline text. The format (PEM, PKCS12 or JKS) is
//! detected from the content.

use std::fmt;
use std::path::{Path, PathBuf};

use config::{Secret, Store, TlsConfig, decode_pem};
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer};
use security::PemBlock;
use security::certificate::X509;

use super::contents::Contents;
use super::encryption::UNSUPPORTED;
use super::identity::{Identity, identities};
use super::{jks, pem_file, pkcs12};

/// First byte of a PKCS12 store or of a CRL in DER form.
const SEQUENCE: u8 = 0x30;
const JCEKS_MAGIC: [u8; 4] = [0xce; 4];
const JCEKS: &str = "it is a JCEKS store, which is not supported";

/// This node's TLS key material.
pub struct Material {
    /// The certificate chain, leaf first, and the private key.
    pub own: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    /// The keystore's other keys, for peers that cannot use `own`.
    pub(super) alternatives: Vec<Identity>,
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
        let mut identities = match &config.keystore {
            Some(store) => own_keys(store, config.key_password.as_ref())?.into_iter(),
            None => Vec::new().into_iter(),
        };
        let trusted = match &config.truststore {
            Some(store) => Some(Self::authorities(store)?),
            None => None,
        };
        let revocations = match &config.revocations {
            Some(path) => revocations(path)?,
            None => Vec::new(),
        };
        Ok(Self { own: identities.next(), alternatives: identities.collect(), trusted, revocations })
    }

    pub(super) fn authorities(store: &Store) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        let certificates = open(store, Purpose::Truststore)?.certificates;
        if certificates.is_empty() { Err(missing(store, "certificate")) } else { Ok(certificates) }
    }
}

/// The use of a store. The same file may serve as both, and its keys are decrypted only for a keystore.
#[derive(Clone, Copy)]
enum Purpose<'a> {
    Keystore { key_password: Option<&'a Secret> },
    Truststore,
}

/// Returns the identities in a keystore, the preferred one first.
pub(super) fn own_keys(store: &Store, key_password: Option<&Secret>) -> Result<Vec<Identity>, TlsError> {
    let contents = open(store, Purpose::Keystore { key_password })?;
    identities(contents).map_err(|reason| TlsError::Content { place: place(store), reason })
}

/// Returns the files of the keystore at `path`. A directory is a mounted TLS Secret of Kubernetes.
pub(super) fn keystore_files(path: &Path) -> Vec<PathBuf> {
    if path.is_dir() { vec![path.join("tls.key"), path.join("tls.crt")] } else { vec![path.to_owned()] }
}

/// Reads CRLs from a PEM or DER file.
fn revocations(path: &Path) -> Result<Vec<CertificateRevocationListDer<'static>>, TlsError> {
    let place = || path.display().to_string();
    let bytes = std::fs::read(path).map_err(|error| TlsError::Read { place: place(), error })?;
    let lists: Vec<_> = if bytes.first() == Some(&SEQUENCE) {
        vec![bytes.into()]
    } else {
        let blocks = decode_pem(&bytes).ok().and_then(|text| PemBlock::all(&text)).unwrap_or_default();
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

fn open(store: &Store, purpose: Purpose<'_>) -> Result<Contents, TlsError> {
    let place = place(store);
    let (bytes, password) = match store {
        Store::Inline(Secret(text)) => (text.clone().into_bytes(), None),
        Store::File { path, password } => {
            let read = |file: &PathBuf| {
                std::fs::read(file)
                    .map_err(|error| TlsError::Read { place: file.display().to_string(), error })
            };
            let files = match purpose {
                Purpose::Keystore { .. } => keystore_files(path),
                Purpose::Truststore => vec![path.clone()],
            };
            let parts: Result<Vec<_>, _> = files.iter().map(read).collect();
            (parts?.join(&b'\n'), password.as_ref())
        }
    };
    let key_password = match purpose {
        Purpose::Keystore { key_password } => Some(key_password.or(password).map_or("", |secret| &secret.0)),
        Purpose::Truststore => None,
    };
    let password = password.map(|secret| &*secret.0);
    let is_pkcs12 = bytes.first() == Some(&SEQUENCE);
    let read = if bytes.starts_with(&jks::MAGIC) {
        jks::read(&bytes, password, key_password)
    } else if bytes.starts_with(&JCEKS_MAGIC) {
        Err(JCEKS)
    } else if is_pkcs12 {
        pkcs12::read(&bytes, password, key_password)
    } else {
        pem_file::read(&bytes, key_password)
    };
    read.map_err(|reason| {
        let remedy = match reason {
            JCEKS => {
                "; `keytool -importkeystore -srckeystore FILE -srcstoretype JCEKS -destkeystore new.p12 \
                 -deststoretype PKCS12` converts it"
            }
            pkcs12::BROKEN if X509::parse(&bytes).is_some() => {
                ", but a single certificate; `openssl x509 -inform DER -in FILE -out new.pem` converts it to PEM"
            }
            UNSUPPORTED | pkcs12::BROKEN if is_pkcs12 => {
                "; `openssl pkcs12 -legacy -nodes -in FILE -out new.pem` converts it to PEM"
            }
            UNSUPPORTED => "; `openssl pkcs8 -topk8 -in FILE` prints the key encrypted with AES",
            _ => "",
        };
        TlsError::Content { place, reason: format!("{reason}{remedy}") }
    })
}
