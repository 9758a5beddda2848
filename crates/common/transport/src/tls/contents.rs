//! The contents of a keystore or truststore, independent of its format.

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use security::Certificate;

#[derive(Default)]
pub(super) struct Contents {
    pub(super) keys: Vec<PrivateKeyDer<'static>>,
    pub(super) certificates: Vec<CertificateDer<'static>>,
}

impl Contents {
    /// Orders certificates as TLS requires: the leaf first, and each one followed by its issuer. Keystores
    /// hold them in any order.
    pub(super) fn chain(certificates: Vec<CertificateDer<'static>>) -> Vec<CertificateDer<'static>> {
        let parsed: Option<Vec<Certificate>> =
            certificates.iter().map(|der| Certificate::parse(der)).collect();
        let Some(parsed) = parsed else { return certificates };
        let has_issued = |at: usize| {
            let others = parsed.iter().enumerate().filter(|(other, _)| *other != at);
            others.into_iter().any(|(_, other)| other.issuer == parsed[at].subject)
        };
        let Some(owner) = (0..parsed.len()).find(|at| !has_issued(*at)) else { return certificates };
        let mut order = vec![owner];
        while let Some(last) = order.last().copied() {
            let issuer = parsed.iter().position(|other| other.subject == parsed[last].issuer);
            match issuer.filter(|issuer| !order.contains(issuer)) {
                Some(issuer) => order.push(issuer),
                None => break,
            }
        }
        order.into_iter().map(|at| certificates[at].clone()).collect()
    }
}
