//! Generates X.509 certificates with P-256 keys.

use std::ops::Range;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, Error, IsCa, KeyPair,
    KeyUsagePurpose,
};

/// A certificate authority (CA).
pub(crate) struct CertificateAuthority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    /// Validity period of all certificates that it signs, in seconds since the epoch.
    valid: Range<i64>,
}

impl CertificateAuthority {
    pub(crate) fn new(name: &str, valid: Range<i64>) -> Result<Self, Error> {
        let mut parameters = parameters(name, &[], &valid)?;
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Ok(Self { issuer: CertifiedIssuer::self_signed(parameters, generate_key()?)?, valid })
    }

    /// Returns the CA's self-signed certificate as PEM.
    pub(crate) fn certificate(&self) -> String {
        self.issuer.pem()
    }

    /// Returns a new key and its certificate as PEM: for a server with these host names and addresses, or for
    /// a client if there are none.
    pub(crate) fn issue(&self, name: &str, hosts: &[String]) -> Result<String, Error> {
        self.issue_apart(name, hosts).map(|(key, certificate)| key + &certificate)
    }

    /// Like [`Self::issue`], but returns the key and the certificate separately.
    pub(crate) fn issue_apart(&self, name: &str, hosts: &[String]) -> Result<(String, String), Error> {
        let mut parameters = parameters(name, hosts, &self.valid)?;
        parameters.use_authority_key_identifier_extension = true;
        let key = generate_key()?;
        Ok((key.serialize_pem(), parameters.signed_by(&key, &self.issuer)?.pem()))
    }
}

fn generate_key() -> Result<KeyPair, Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

fn parameters(name: &str, hosts: &[String], valid: &Range<i64>) -> Result<CertificateParams, Error> {
    let time = |seconds: i64| {
        rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds.try_into().unwrap_or(0))
    };
    let mut parameters = CertificateParams::new(hosts)?;
    parameters.distinguished_name = DistinguishedName::new();
    parameters.distinguished_name.push(DnType::CommonName, name);
    (parameters.not_before, parameters.not_after) = (time(valid.start), time(valid.end));
    Ok(parameters)
}

#[cfg(test)]
mod tests {
    use security::{Certificate, PemBlock};

    use super::*;

    #[test]
    fn keys_are_p256() {
        assert_eq!(generate_key().unwrap().algorithm(), &rcgen::PKCS_ECDSA_P256_SHA256);
    }

    #[test]
    fn certificates_have_the_validity_period_of_their_authority() {
        // The encoding of dates changes in 2050.
        for valid in [0..951_786_061, 2_524_607_999..2_524_608_000] {
            let authority = CertificateAuthority::new("ca", valid.clone()).unwrap();
            for pem in [authority.certificate(), authority.issue("client", &[]).unwrap()] {
                let der = PemBlock::all(&pem).unwrap().pop().unwrap().content;
                let certificate = Certificate::parse(&der).unwrap();
                assert_eq!((&certificate.valid, &*certificate.issuer), (&valid, "CN=ca"));
            }
        }
    }
}
