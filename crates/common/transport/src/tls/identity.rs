//! Pairs the keys of a keystore with their certificates, and selects one for each handshake.

use std::cmp::Reverse;
use std::sync::Arc;

use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use security::Certificate;
use security::certificate::X509;

use super::contents::Contents;
use super::rejection::NEW_KEY;

const MISMATCH: &str = "its private key matches none of its certificates; compare the output of \
    `openssl pkey -pubout` and `openssl x509 -noout -pubkey`";

/// A certificate chain, leaf first, and its private key.
pub(super) type Identity = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

/// Returns the usable identities of a keystore, of which there is at least one. The preferred one is first: not a
/// CA, not self-signed, and the last to expire. The error is a message for the user.
pub(super) fn identities(contents: Contents) -> Result<Vec<Identity>, String> {
    let Contents { keys, certificates } = contents;
    if certificates.is_empty() {
        return Err("it contains no certificate".to_owned());
    }
    let parsed: Vec<Option<X509<'_>>> = certificates.iter().map(|der| X509::parse(der)).collect();
    let (mut found, mut error) = (Vec::new(), None);
    for key in keys {
        match leaf_of(&key, &parsed) {
            Ok((index, leaf)) => {
                let expiry = Certificate::parse(&certificates[index]).map(|leaf| leaf.valid.end);
                let rank = (leaf.is_ca(), leaf.is_self_issued(), Reverse(expiry));
                found.push((rank, (Contents::chain(&certificates, index), key)));
            }
            Err(reason) => error = Some(reason),
        }
    }
    found.sort_by_key(|(rank, _)| *rank);
    // Scripts often leave the CA's key in a keystore. It must not stand in for another key, even an unusable one.
    if error.is_some() || found.iter().any(|((is_ca, ..), _)| !is_ca) {
        found.retain(|((is_ca, ..), _)| !is_ca);
    }
    if found.is_empty() {
        return Err(error.unwrap_or_else(|| "it contains no private key".to_owned()));
    }
    Ok(found.into_iter().map(|(_, identity)| identity).collect())
}

/// Finds the certificate that contains the public half of `key`, and its index.
fn leaf_of<'a>(
    key: &PrivateKeyDer<'_>,
    certificates: &'a [Option<X509<'a>>],
) -> Result<(usize, &'a X509<'a>), String> {
    let all =
        || certificates.iter().enumerate().filter_map(|(index, parsed)| Some((index, parsed.as_ref()?)));
    let unsupported = || {
        let key = all().find_map(|(_, certificate)| certificate.unsupported_key())?;
        Some(format!("it has {key}, which is not supported; {NEW_KEY}"))
    };
    let Ok(key) = any_supported_type(key) else {
        let damaged = || format!("its private key is damaged or of an unsupported type; {NEW_KEY}");
        return Err(unsupported().unwrap_or_else(damaged));
    };
    let public = key.public_key();
    let own = all().filter(|(_, leaf)| public.as_ref().is_some_and(|public| **public == leaf.public_key()));
    // `keytool` starts each key with a self-signed certificate, which may still be around.
    let leaf = own.min_by_key(|(_, leaf)| leaf.is_self_issued());
    leaf.ok_or_else(|| unsupported().unwrap_or_else(|| MISMATCH.to_owned()))
}

/// The identities of a keystore, in order of preference.
#[derive(Debug)]
pub(super) struct Identities(Vec<Arc<CertifiedKey>>);

impl Identities {
    /// Unlike `CertifiedKey::from_der`, this accepts version 1 certificates. [`identities`] has checked that each
    /// key matches its certificate.
    pub(super) fn new(identities: impl IntoIterator<Item = Identity>) -> Result<Self, String> {
        let certified = |(chain, key): Identity| {
            let key = any_supported_type(&key).map_err(|_| "the private key is not supported".to_owned())?;
            Ok(Arc::new(CertifiedKey::new(chain, key)))
        };
        identities.into_iter().map(certified).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the first identity that can sign with one of `schemes` and `fits`, or else the first that can sign.
    fn select(
        &self,
        schemes: &[SignatureScheme],
        fits: impl Fn(&[CertificateDer<'_>]) -> bool,
    ) -> Option<Arc<CertifiedKey>> {
        if let [only] = &self.0[..] {
            return Some(Arc::clone(only));
        }
        let usable = || self.0.iter().filter(|identity| identity.key.choose_scheme(schemes).is_some());
        usable().find(|identity| fits(&identity.cert)).or_else(|| usable().next()).or(self.0.first()).cloned()
    }
}

impl ResolvesServerCert for Identities {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.select(hello.signature_schemes(), |chain| {
            let leaf = chain.first().and_then(|der| Certificate::parse(der));
            leaf.zip(hello.server_name()).is_some_and(|(leaf, host)| leaf.is_for(host))
        })
    }
}

impl ResolvesClientCert for Identities {
    fn resolve(&self, issuers: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.select(schemes, |chain| {
            let mut chain = chain.iter().filter_map(|der| X509::parse(der));
            chain.any(|certificate| issuers.contains(&&*certificate.issuer_der()))
        })
    }

    fn has_certs(&self) -> bool {
        !self.0.is_empty()
    }
}
