//! The bodies of the fuzz targets in `tests/checks/fuzz`. Each module's `run` takes one input and panics if an invariant is broken.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a panic reports a finding")]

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

// The JKS reader is private to its crate, so its source files are included by path.
#[path = "../../../common/transport/src/tls"]
mod tls {
    mod contents;
    mod jks;

    // Only those files name these crates.
    use pkcs12 as _;
    use rustls as _;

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

/// Leaves out `http`, which needs a broker, and `batches`, whose seeds the tests of other crates read.
#[test]
fn the_seeds_pass() {
    let seeds = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/checks/fuzz/seeds");
    for (target, run) in [
        ("filter", filter::run as fn(&[u8])),
        ("jks", jks::run),
        ("jwt", jwt::run),
        ("properties", properties::run),
        ("recovery", recovery::run),
        ("requests", requests::run),
        ("scram", scram::run),
        ("values", values::run),
    ] {
        for seed in std::fs::read_dir(seeds.join(target)).unwrap() {
            run(&std::fs::read(seed.unwrap().path()).unwrap());
        }
    }
}
