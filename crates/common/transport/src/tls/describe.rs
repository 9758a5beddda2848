//! Describes failed handshakes. rustls displays most of its errors as the names of enum variants.

use std::io;

use model::Millis;
use model::calendar::to_rfc3339;
use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error, OtherError, PeerIncompatible};

use super::rejection::{self, Rejection, printable};

/// Names of a certificate that are listed when none matches the host.
const NAMES_SHOWN_MAX: usize = 5;

/// Returns the cause of a TLS error, for a log line or an error message.
#[must_use]
pub fn describe(error: &Error) -> String {
    let text = match error {
        Error::InvalidCertificate(error) => return certificate(error),
        Error::AlertReceived(description) => return alert(*description),
        Error::PeerIncompatible(reason) => incompatibility(reason),
        Error::NoCertificatesPresented => "the peer sent no certificate",
        Error::InvalidMessage(_) => {
            "the peer sent data that is not valid TLS; it may not use TLS on this port"
        }
        Error::InappropriateMessage { .. }
        | Error::InappropriateHandshakeMessage { .. }
        | Error::PeerMisbehaved(_) => "the peer violated the TLS protocol",
        Error::InvalidCertRevocationList(_) => "a certificate revocation list (CRL) is invalid",
        other => return other.to_string(),
    };
    text.to_owned()
}

/// Describes the TLS error that `error` is or wraps in I/O errors, if any.
pub(crate) fn describe_wrapped(mut error: &(dyn std::error::Error + 'static)) -> Option<String> {
    while let Some(inner) = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        error = inner;
    }
    error.downcast_ref().map(describe)
}

fn certificate(error: &CertificateError) -> String {
    let reason = match error {
        CertificateError::Other(OtherError(other)) => {
            match (other.downcast_ref::<Rejection>(), other.downcast_ref()) {
                (Some(rejection), _) => return rejection.to_string(),
                (None, Some(error)) => &rejection::reason(error),
                (None, None) => "was rejected",
            }
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            &format!("or one of its issuers expired at {}", date(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            &format!("or one of its issuers is not valid before {}; check the clocks", date(*not_before))
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            &wrong_name(&expected.to_str(), presented)
        }
        CertificateError::UnknownIssuer => {
            "is not from a trusted CA; add its CA to the truststore, and any intermediate CAs to the peer's keystore"
        }
        CertificateError::Revoked => "or one of its issuers is revoked",
        CertificateError::UnknownRevocationStatus => "cannot be checked for revocation",
        CertificateError::BadSignature => "does not match a signature in the handshake",
        CertificateError::BadEncoding => "is malformed",
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "is used with an unsupported signature algorithm"
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "has an extended key usage that does not allow this use"
        }
        _ => "was rejected",
    };
    format!("the peer's certificate {reason}")
}

fn wrong_name(host: &str, presented: &[String]) -> String {
    // webpki formats each name as `DnsName("a.org")` or `IpAddress(::1)`.
    let plain = |name: &String| {
        let name = name.strip_prefix("DnsName(").or_else(|| name.strip_prefix("IpAddress("))?;
        Some(printable(name.trim_matches(['"', ')'])))
    };
    let names: Vec<String> = presented.iter().filter_map(plain).take(NAMES_SHOWN_MAX).collect();
    let names = if names.is_empty() { String::new() } else { format!(" (it names {})", names.join(", ")) };
    format!("is not valid for the host {host}{names}; add the host to its subject alternative names")
}

fn alert(description: AlertDescription) -> String {
    let meaning = match description {
        AlertDescription::UnknownCA => "unknown CA; its truststore lacks the CA of our certificate",
        AlertDescription::CertificateRequired => "certificate required; set ssl.keystore.location",
        AlertDescription::CertificateExpired => "certificate expired or not valid yet",
        AlertDescription::CertificateRevoked => "certificate revoked",
        AlertDescription::BadCertificate
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateUnknown => "certificate rejected; the peer's log has the reason",
        AlertDescription::DecryptError => "invalid signature",
        AlertDescription::ProtocolVersion => "no TLS version in common; see ssl.enabled.protocols",
        AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => {
            "handshake failure; there may be no cipher suite in common, or a certificate may be missing"
        }
        _ => "the peer's log has the reason",
    };
    format!("the peer sent TLS alert {}: {meaning}", u8::from(description))
}

fn incompatibility(reason: &PeerIncompatible) -> &'static str {
    match reason {
        PeerIncompatible::ServerDoesNotSupportTls12Or13
        | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig
        | PeerIncompatible::SupportedVersionsExtensionRequired
        | PeerIncompatible::SignatureAlgorithmsExtensionRequired
        | PeerIncompatible::Tls12NotOffered
        | PeerIncompatible::Tls12NotOfferedOrEnabled => "the peer supports none of the enabled TLS versions",
        PeerIncompatible::NoCipherSuitesInCommon => {
            "the peer supports none of the enabled cipher suites that fit the certificate's key"
        }
        PeerIncompatible::NoSignatureSchemesInCommon
        | PeerIncompatible::NoCertificateRequestSignatureSchemesInCommon => {
            "the peer supports no signature algorithm that fits the certificate's key"
        }
        PeerIncompatible::NoKxGroupsInCommon => "the peer supports none of the key exchange groups",
        _ => "the peer lacks a required TLS feature",
    }
}

fn date(time: UnixTime) -> String {
    to_rfc3339(Millis(i64::try_from(time.as_secs()).unwrap_or(i64::MAX).saturating_mul(1000)))
}
