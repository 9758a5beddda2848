//! Decides whether a peer's certificate is trusted. webpki builds and validates the path; this module adds Java's
//! rules on key usage and on what a truststore entry may do.

use std::collections::{BTreeSet, HashSet};

use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, ServerName, SignatureVerificationAlgorithm, TrustAnchor,
    UnixTime,
};
use rustls::{DistinguishedName, Error};
use security::certificate::X509;
use webpki::{
    CertRevocationList, EndEntityCert, ExtendedKeyUsageValidator, KeyPurposeId, KeyPurposeIdIter, KeyUsage,
    OwnedCertRevocationList, RequiredEkuNotFoundContext, RevocationOptionsBuilder, UnknownStatusPolicy,
};

use super::end_entity::EndEntity;
use super::rejection::{self, rejected};

/// Certificates after the peer's own that are considered. Java limits the whole chain to 10.
const INTERMEDIATES_MAX: usize = 10;
/// Intermediates with the same subject that are considered. Path building is exponential in this number.
const SAME_SUBJECT_MAX: usize = 3;

/// OIDs 1.3.6.1.5.5.7.3.1, 1.3.6.1.5.5.7.3.2 and 2.5.29.37.0.
const SERVER_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 1];
const CLIENT_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 2];
const ANY_EXTENDED_KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x25, 0];

/// A truststore and its revocation lists.
#[derive(Debug)]
pub(super) struct Trust {
    /// All certificates of the truststore. A peer may present any of them as its own.
    certificates: HashSet<CertificateDer<'static>>,
    /// The certificates that may also issue others.
    anchors: Vec<TrustAnchor<'static>>,
    /// The certificates that may not, or whose key is unsupported. Used only to explain a rejection.
    unusable_issuers: Vec<CertificateDer<'static>>,
    crls: Vec<CertRevocationList<'static>>,
    /// The issuer names that a server announces. A Java client sends only a certificate from one of them.
    pub(super) issuers: Vec<DistinguishedName>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

/// The role of the peer whose certificate is verified.
#[derive(Clone, Copy)]
pub(super) enum Peer<'a> {
    Client,
    /// A server, with the host name to verify, if any.
    Server(Option<&'a ServerName<'a>>),
}

impl Trust {
    /// Skips certificates that fail to parse: they are simply not trusted. The error is a message for the user.
    pub(super) fn new(
        trusted: &[CertificateDer<'static>],
        crls: &[CertificateRevocationListDer<'static>],
        algorithms: WebPkiSupportedAlgorithms,
    ) -> Result<Self, String> {
        let (mut certificates, mut issuers) = (HashSet::new(), BTreeSet::new());
        let (mut anchors, mut unusable_issuers) = (Vec::new(), Vec::new());
        for der in trusted {
            let Some(certificate) = X509::parse(der) else { continue };
            if !certificates.insert(der.clone()) {
                continue;
            }
            let may_issue = certificate.may_be_trust_anchor() && certificate.unsupported_key().is_none();
            match webpki::anchor_from_trusted_cert(der) {
                Ok(anchor) if may_issue => {
                    issuers.insert(DistinguishedName::in_sequence(&anchor.subject).as_ref().to_vec());
                    anchors.push(anchor.to_owned());
                }
                _ => {
                    issuers.insert(certificate.issuer_der());
                    unusable_issuers.push(der.clone());
                }
            }
        }
        if certificates.is_empty() {
            return Err("the truststore contains no valid certificate".to_owned());
        }
        let crls = crls.iter().map(|der| OwnedCertRevocationList::from_der(der).map(Into::into));
        let crls = crls.collect::<Result<_, _>>().map_err(|error| rejection::invalid_crl(&error))?;
        let issuers = issuers.into_iter().map(DistinguishedName::from).collect();
        Ok(Self { certificates, anchors, unusable_issuers, crls, issuers, algorithms })
    }

    /// Verifies a peer's certificate. rustls checks separately that the peer has its private key.
    pub(super) fn verify(
        &self,
        peer: Peer<'_>,
        der: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let host = match peer {
            Peer::Server(host) => host,
            Peer::Client => None,
        };
        let leaf = EndEntity::parse(der, matches!(host, Some(ServerName::DnsName(_))))?;
        rejection::check_own_key(&leaf.original)?;
        let intermediates = &intermediates[..intermediates.len().min(INTERMEDIATES_MAX)];
        let explain = |error| rejected(error, &leaf.original, intermediates, &self.unusable_issuers);
        let certificate = EndEntityCert::try_from(&leaf.converted).map_err(explain)?;
        // With CRLs, a certificate from a CA always needs a path, along which revocation is checked.
        if self.certificates.contains(der) && (self.crls.is_empty() || leaf.original.is_self_issued()) {
            self.verify_without_path(peer, &certificate, now).map_err(explain)?;
        } else {
            let algorithms = leaf.algorithms(self.algorithms.all)?;
            let algorithms: Vec<&dyn SignatureVerificationAlgorithm> =
                algorithms.iter().map(|algorithm| algorithm as _).collect();
            let issuers = possible_issuers(intermediates);
            self.verify_path(peer, &certificate, &issuers, &algorithms, now).map_err(explain)?;
        }
        host.map_or(Ok(()), |host| certificate.verify_is_valid_for_subject_name(host)).map_err(explain)
    }

    fn verify_path(
        &self,
        peer: Peer<'_>,
        certificate: &EndEntityCert<'_>,
        issuers: &[CertificateDer<'_>],
        algorithms: &[&dyn SignatureVerificationAlgorithm],
        now: UnixTime,
    ) -> Result<(), webpki::Error> {
        // The CRLs are those of the clients' CAs, which need not have issued any server's certificate.
        let without_crl = match peer {
            Peer::Client => UnknownStatusPolicy::Deny,
            Peer::Server(_) => UnknownStatusPolicy::Allow,
        };
        let crls: Vec<_> = self.crls.iter().collect();
        // The builder fails only if there are no CRLs.
        let revocation = RevocationOptionsBuilder::new(&crls).ok();
        let revocation = revocation.map(|options| options.with_status_policy(without_crl).build());
        certificate
            .verify_for_usage(algorithms, &self.anchors, issuers, now, peer, revocation, None)
            .map(drop)
    }

    /// Verifies a certificate that is itself in the truststore, and so needs no issuer.
    fn verify_without_path(
        &self,
        peer: Peer<'_>,
        certificate: &EndEntityCert<'_>,
        now: UnixTime,
    ) -> Result<(), webpki::Error> {
        for crl in self.crls.iter().filter(|crl| crl.issuer() == certificate.issuer()) {
            if crl.find_serial(certificate.serial())?.is_some() {
                return Err(webpki::Error::CertRevoked);
            }
        }
        // webpki checks validity and extended key usage before it searches for an issuer. Tests rely on both.
        match certificate.verify_for_usage(&[], &[], &[], now, peer, None, None) {
            Ok(_) | Err(webpki::Error::UnknownIssuer) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// Selects the intermediates that may issue certificates. webpki checks their basic constraints again, but not
/// their key usage.
fn possible_issuers<'a>(intermediates: &'a [CertificateDer<'_>]) -> Vec<CertificateDer<'a>> {
    let mut selected: Vec<(&[u8], X509<'_>)> = Vec::new();
    for der in intermediates {
        let Some(certificate) = X509::parse(der).filter(X509::is_ca) else { continue };
        let same_subject = selected.iter().filter(|(_, other)| other.has_same_subject(&certificate)).count();
        if same_subject < SAME_SUBJECT_MAX && certificate.unsupported_key().is_none() {
            selected.push((der, certificate));
        }
    }
    selected.into_iter().map(|(der, _)| der.into()).collect()
}

/// Unlike webpki's own validator, and like Java, this accepts `anyExtendedKeyUsage`.
impl ExtendedKeyUsageValidator for Peer<'_> {
    fn validate(&self, purposes: KeyPurposeIdIter<'_, '_>) -> Result<(), webpki::Error> {
        let (id, required) = match self {
            Peer::Client => (CLIENT_AUTH, KeyUsage::client_auth()),
            Peer::Server(_) => (SERVER_AUTH, KeyUsage::server_auth()),
        };
        let purposes = purposes.collect::<Result<Vec<_>, _>>()?;
        let has = |id| purposes.contains(&KeyPurposeId::new(id));
        // The list is empty only if the extension is absent.
        if purposes.is_empty() || has(id) || has(ANY_EXTENDED_KEY_USAGE) {
            return Ok(());
        }
        let context = RequiredEkuNotFoundContext { required, present: Vec::new() };
        Err(webpki::Error::RequiredEkuNotFoundContext(context))
    }
}
