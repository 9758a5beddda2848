//! Presents a peer's certificate to webpki, which rejects version 1, `CA:TRUE` and host names in the common name.
//!
//! webpki validates a converted copy, and the issuer's signature is verified over the original bytes
//! (`docs/development/decisions/0012-certificates-that-java-accepts.md`). This is sound because the copy is derived from the
//! signed bytes alone, and is never a CA, so it cannot appear elsewhere in a path.

use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use rustls::{CertificateError, Error};
use security::certificate::X509;

/// The certificate with which a peer identifies itself.
pub(super) struct EndEntity<'a> {
    pub(super) original: X509<'a>,
    /// The result of [`X509::to_end_entity`].
    pub(super) converted: CertificateDer<'static>,
}

/// A signature algorithm that verifies the original certificate when webpki asks about the converted one.
#[derive(Debug)]
pub(super) struct OverOriginal<'a> {
    algorithm: &'a dyn SignatureVerificationAlgorithm,
    converted: &'a [u8],
    original: &'a [u8],
}

impl<'a> EndEntity<'a> {
    pub(super) fn parse(der: &'a [u8], common_name_as_host: bool) -> Result<Self, Error> {
        let original = X509::parse(der).ok_or(CertificateError::BadEncoding)?;
        let converted = original.to_end_entity(common_name_as_host).ok_or(CertificateError::BadEncoding)?;
        Ok(Self { original, converted: converted.into() })
    }

    /// Adapts `algorithms` for validating a path that starts with the converted certificate.
    pub(super) fn algorithms(
        &self,
        algorithms: &[&'static dyn SignatureVerificationAlgorithm],
    ) -> Result<Vec<OverOriginal<'_>>, Error> {
        let converted = X509::parse(&self.converted).ok_or(CertificateError::BadEncoding)?.signed_bytes();
        let original = self.original.signed_bytes();
        Ok(algorithms.iter().map(|&algorithm| OverOriginal { algorithm, converted, original }).collect())
    }
}

impl SignatureVerificationAlgorithm for OverOriginal<'_> {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let message = if message == self.converted { self.original } else { message };
        self.algorithm.verify_signature(key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
