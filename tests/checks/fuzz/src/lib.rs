//! The bodies of the fuzz targets. Each module's `run` takes one input and panics if an invariant is broken.

pub mod batches;
pub mod filter;
pub mod http;
pub mod jks;
pub mod jwt;
pub mod properties;
pub mod recovery;
pub mod requests;
pub mod scram;
pub mod values;

mod checksums;
mod credentials;

// The JKS reader is private to its crate, so its source files are included by path. This crate stands in for
// `rustls`, of which they use only a few names.
extern crate self as rustls;
use rustls_pki_types as pki_types;

#[path = "../../../../crates/common/transport/src/tls"]
mod tls {
    mod contents;
    mod jks;

    /// Returns a keystore's keys and certificates, and the certificates in chain order.
    pub(crate) fn read_jks(bytes: &[u8], password: &str) -> Result<crate::jks::Keystore, &'static str> {
        let bytes = [&jks::MAGIC, bytes.get(jks::MAGIC.len()..).unwrap_or_default()].concat();
        // As a truststore, with the integrity hash that almost no input has.
        drop(jks::read(&bytes, Some(password), None));
        let read = jks::read(&bytes, None, Some(password))?;
        Ok(crate::jks::Keystore {
            keys: read.keys.iter().map(|key| key.secret_der().to_vec()).collect(),
            certificates: read.certificates.iter().map(|der| der.to_vec()).collect(),
            chain: contents::Contents::chain(&read.certificates, 0).iter().map(|der| der.to_vec()).collect(),
        })
    }
}
