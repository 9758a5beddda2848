//! The contents of a keystore or truststore, independent of its format.

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use security::certificate::X509;

/// Length limit of a chain, as in Java.
const CHAIN_LEN_MAX: usize = 10;

#[derive(Default)]
pub(super) struct Contents {
    pub(super) keys: Vec<PrivateKeyDer<'static>>,
    pub(super) certificates: Vec<CertificateDer<'static>>,
}

impl Contents {
    /// Orders certificates as TLS requires: the one at index `leaf` first, and each one followed by its issuer.
    /// Keystores hold them in any order, among unrelated ones.
    pub(super) fn chain(
        certificates: &[CertificateDer<'static>],
        leaf: usize,
    ) -> Vec<CertificateDer<'static>> {
        let parsed: Vec<Option<X509<'_>>> = certificates.iter().map(|der| X509::parse(der)).collect();
        let mut order = vec![leaf];
        let mut last = leaf;
        while let Some(Some(current)) = parsed.get(last)
            && !current.is_self_issued()
            && order.len() < CHAIN_LEN_MAX
        {
            let is_issuer = |index: &usize| {
                !order.contains(index)
                    && parsed[*index].as_ref().is_some_and(|other| current.names_as_issuer(other))
            };
            // If several have the issuer's name, the next one in the file is most likely part of the same entry.
            let Some(issuer) = (last..parsed.len()).chain(0..last).find(is_issuer) else { break };
            order.push(issuer);
            last = issuer;
        }
        order.into_iter().filter_map(|index| certificates.get(index).cloned()).collect()
    }
}
