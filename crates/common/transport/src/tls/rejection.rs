//! Explains why a certificate, key or CRL is rejected, and how to fix it.

use std::sync::Arc;

use der::asn1::ObjectIdentifier;
use der::{Decode as _, SliceReader};
use rustls::pki_types::CertificateDer;
use rustls::{CertificateError, Error, OtherError};
use security::certificate::X509;
use webpki::KeyUsage;

/// Characters of a subject or host name that are shown. The peer chooses them.
const NAME_LEN_MAX: usize = 128;

pub(super) const NEW_KEY: &str = "create a new key with `openssl req -new -newkey rsa:2048 -nodes -keyout new.key \
    -out new.csr` or `keytool -genkeypair -keyalg RSA -keysize 2048`, and get a certificate for it";
const SIGN_AGAIN: &str =
    "sign it again with `openssl x509 -req -sha256` or `keytool -gencert -sigalg SHA256withRSA`";

/// Signature algorithms that Java or old tools use, and that webpki rejects.
const WEAK_SIGNATURES: [(&str, &str); 7] = [
    ("1.2.840.113549.1.1.4", "MD5"),
    ("1.2.840.113549.1.1.5", "SHA-1"),
    ("1.2.840.10045.4.1", "SHA-1"),
    ("1.2.840.113549.1.1.14", "SHA-224"),
    ("1.2.840.10045.4.3.1", "SHA-224"),
    ("1.2.840.10040.4.3", "DSA"),
    ("2.16.840.1.101.3.4.3.2", "DSA"),
];

/// A message for a rejection that rustls has no variant for.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Rejection(String);

impl From<Rejection> for Error {
    fn from(rejection: Rejection) -> Self {
        CertificateError::Other(OtherError(Arc::new(rejection))).into()
    }
}

/// Checks that a peer's key can authenticate a handshake.
pub(super) fn check_own_key(certificate: &X509<'_>) -> Result<(), Rejection> {
    let reject =
        |reason: &str| Err(Rejection(format!("the certificate of {} {reason}", subject(certificate))));
    match certificate.unsupported_key() {
        Some(key) => reject(&format!("has {key}, which is not supported; {NEW_KEY}")),
        None if certificate.may_sign_handshakes() => Ok(()),
        None => reject(&format!(
            "has a key usage without digitalSignature; {}",
            reissue_with("keyUsage=digitalSignature")
        )),
    }
}

/// Converts webpki's error for `leaf`. The variants of rustls are used where they select a specific TLS alert.
/// `sent` are the peer's other certificates, and `unusable` those of the truststore that cannot issue any.
pub(super) fn rejected(
    error: webpki::Error,
    leaf: &X509<'_>,
    sent: &[CertificateDer<'_>],
    unusable: &[CertificateDer<'_>],
) -> Error {
    use webpki::Error as E;
    let explained =
        |reason: String| Rejection(format!("the certificate of {} {reason}", subject(leaf))).into();
    let known = match error {
        E::CertExpired { time, not_after } => CertificateError::ExpiredContext { time, not_after },
        E::CertNotValidYet { time, not_before } => CertificateError::NotValidYetContext { time, not_before },
        E::CertRevoked => CertificateError::Revoked,
        E::UnknownRevocationStatus => CertificateError::UnknownRevocationStatus,
        E::CertNotValidForName(names) => {
            CertificateError::NotValidForNameContext { expected: names.expected, presented: names.presented }
        }
        E::UnknownIssuer => match unusable_issuer(leaf, sent, unusable) {
            Some(reason) => return explained(reason),
            None => CertificateError::UnknownIssuer,
        },
        other => return explained(reason(&other)),
    };
    known.into()
}

/// Looks for a certificate that is named as an issuer in the peer's chain, but cannot be one.
fn unusable_issuer(
    leaf: &X509<'_>,
    sent: &[CertificateDer<'_>],
    unusable: &[CertificateDer<'_>],
) -> Option<String> {
    let sent: Vec<X509<'_>> = sent.iter().filter_map(|der| X509::parse(der)).collect();
    let explain = |issuer: &X509<'_>| {
        let mut issued = sent.iter().chain([leaf]).filter(|issued| !issued.is_self_issued());
        if !issued.any(|issued| issued.names_as_issuer(issuer)) {
            return None;
        }
        let problem = match issuer.unsupported_key() {
            Some(key) => format!("has {key}, which is not supported; {NEW_KEY}"),
            None if issuer.may_be_trust_anchor() => return None,
            None => format!(
                "is not a CA: it is version 1, or lacks CA:TRUE or the key usage keyCertSign; {}",
                reissue_with("basicConstraints=CA:TRUE")
            ),
        };
        Some(format!("depends on the issuer {}, which {problem}", subject(issuer)))
    };
    let in_truststore = || unusable.iter().find_map(|der| explain(&X509::parse(der)?));
    sent.iter().find_map(explain).or_else(in_truststore)
}

/// Completes the sentence "the certificate …".
pub(super) fn reason(error: &webpki::Error) -> String {
    use webpki::Error as E;
    let text = match error {
        E::UnsupportedSignatureAlgorithmContext(context) => {
            let algorithm = signature_algorithm(&context.signature_algorithm_id);
            return format!(
                "or one of its issuers is signed with {algorithm}, which is not supported; {SIGN_AGAIN}"
            );
        }
        E::RequiredEkuNotFoundContext(context) => {
            let purpose =
                if context.required == KeyUsage::client_auth() { "clientAuth" } else { "serverAuth" };
            let fix = reissue_with("extendedKeyUsage=serverAuth,clientAuth");
            return format!("or one of its issuers has an extended key usage without {purpose}; {fix}");
        }
        E::InvalidSignatureForPublicKey | E::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            "has an invalid signature in its chain; the truststore may hold another CA with the same name"
        }
        E::NameConstraintViolation => "has a name that the name constraints of its CA do not permit",
        E::PathLenConstraintViolated => "has more intermediate CAs than the path length of its CA permits",
        E::UnsupportedCriticalExtension => {
            "or one of its issuers has an unsupported critical extension; `openssl x509 -noout -text` shows it"
        }
        E::UnsupportedCertVersion => "or one of its issuers is not X.509 version 3",
        E::CaUsedAsEndEntity => "is a CA certificate",
        E::EndEntityUsedAsCa => "has an issuer that is not a CA",
        E::CertDistrusted => "depends on a CA key that is known to be compromised",
        E::InvalidCertValidity => "or one of its issuers has a validity period that ends before it starts",
        E::InvalidCrlSignatureForPublicKey
        | E::IssuerNotCrlSigner
        | E::UnsupportedCrlSignatureAlgorithmForPublicKeyContext(_) => {
            "cannot be checked for revocation: the CRL was not signed by its CA, or the CA lacks the key usage cRLSign"
        }
        E::UnsupportedCrlSignatureAlgorithmContext(_) => {
            "cannot be checked for revocation: the CRL has an unsupported signature algorithm; create it with \
             `openssl ca -gencrl -md sha256`"
        }
        E::MaximumPathDepthExceeded
        | E::MaximumPathBuildCallsExceeded
        | E::MaximumSignatureChecksExceeded
        | E::MaximumNameConstraintComparisonsExceeded => {
            "has a chain that is too long or too complex to verify"
        }
        _ => "or one of its issuers is malformed; `openssl x509 -noout -text` shows its fields",
    };
    text.to_owned()
}

/// Explains why a CRL cannot be loaded.
pub(super) fn invalid_crl(error: &webpki::Error) -> String {
    use webpki::Error as E;
    let reason = match error {
        E::UnsupportedDeltaCrl => "is a delta CRL; use the CA's complete CRL",
        E::UnsupportedIndirectCrl
        | E::UnsupportedCrlIssuingDistributionPoint
        | E::UnsupportedRevocationReasonsPartitioning => "is indirect or partial; use the CA's complete CRL",
        E::UnsupportedCriticalExtension => "has an unsupported critical extension",
        _ => {
            "is malformed or version 1; set `crlnumber` in the CA's configuration, and run `openssl ca -gencrl`"
        }
    };
    format!("a certificate revocation list (CRL) {reason}")
}

fn reissue_with(extension: &str) -> String {
    format!("issue it again with `openssl x509 -req -extfile <(echo {extension})`")
}

/// Names an algorithm, given the content of its `AlgorithmIdentifier`.
fn signature_algorithm(identifier: &[u8]) -> String {
    let id = SliceReader::new(identifier).and_then(|mut reader| ObjectIdentifier::decode(&mut reader));
    let Ok(id) = id.map(|id| id.to_string()) else { return "an unknown algorithm".to_owned() };
    let known = WEAK_SIGNATURES.iter().find(|(known, _)| *known == id);
    known.map_or_else(|| format!("the algorithm {id}"), |(_, name)| (*name).to_owned())
}

fn subject(certificate: &X509<'_>) -> String {
    printable(&certificate.subject())
}

/// Truncates text from a peer and replaces its control characters, so that it cannot forge log lines.
pub(super) fn printable(text: &str) -> String {
    let printable =
        |character: char| if character.is_control() { char::REPLACEMENT_CHARACTER } else { character };
    text.chars().take(NAME_LEN_MAX).map(printable).collect()
}
