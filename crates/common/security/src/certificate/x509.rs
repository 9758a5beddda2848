//! The fields of a certificate that TLS needs beyond its names: key, permitted uses and signed bytes.

use der::asn1::{BitStringRef, ObjectIdentifier, OctetStringRef, UintRef};
use der::{AnyRef, Decode as _, Encode as _, Reader as _, SliceReader, Tag};
use x509_cert::spki::SubjectPublicKeyInfoRef;

use super::name::{common_name, distinguished_name};
use super::schema::{BasicConstraints, Extension, SignedCertificate};
use super::{DNS_NAME, SUBJECT_ALTERNATIVE_NAME, content};

/// The encoded value of version 3.
const VERSION_3: u8 = 2;

/// OID 2.5.29.15.
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x0f];
/// OID 2.5.29.19.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];
/// Bits in the first byte of `keyUsage`.
const DIGITAL_SIGNATURE: u8 = 0x80;
const KEY_CERT_SIGN: u8 = 0x04;

const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
const RSA_PSS: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.10");
const DSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10040.4.1");
const EC: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
const ED448: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.113");
/// P-256, P-384 and P-521.
const CURVES: [ObjectIdentifier; 3] = [
    ObjectIdentifier::new_unwrap("1.2.840.10045.3.1.7"),
    ObjectIdentifier::new_unwrap("1.3.132.0.34"),
    ObjectIdentifier::new_unwrap("1.3.132.0.35"),
];

/// A parsed certificate of any version. Nothing in it has been verified.
#[derive(Debug)]
pub struct X509<'a> {
    certificate: SignedCertificate<'a>,
    signed_bytes: &'a [u8],
}

impl<'a> X509<'a> {
    /// Parses a DER certificate. Returns `None` if it is malformed, or has extensions without being version 3.
    #[must_use]
    pub fn parse(der: &'a [u8]) -> Option<Self> {
        let certificate = SignedCertificate::from_der(der).ok()?;
        let version = certificate.fields.version.unwrap_or(0);
        let is_consistent =
            version == VERSION_3 || (version < VERSION_3 && certificate.fields.extensions.is_none());
        is_consistent.then_some(Self { certificate, signed_bytes: signed_bytes(der)? })
    }

    /// Returns the `TBSCertificate` exactly as the issuer signed it.
    #[must_use]
    pub fn signed_bytes(&self) -> &'a [u8] {
        self.signed_bytes
    }

    /// Returns the subject in RFC 2253 format.
    #[must_use]
    pub fn subject(&self) -> String {
        distinguished_name(&self.certificate.fields.subject).unwrap_or_default()
    }

    /// Returns the DER encoding of the issuer's name.
    #[must_use]
    pub fn issuer_der(&self) -> Vec<u8> {
        self.certificate.fields.issuer.to_der().unwrap_or_default()
    }

    #[must_use]
    pub fn has_same_subject(&self, other: &Self) -> bool {
        self.certificate.fields.subject == other.certificate.fields.subject
    }

    /// Returns whether this certificate's issuer is the subject of `other`. Compares only the names.
    #[must_use]
    pub fn names_as_issuer(&self, other: &Self) -> bool {
        self.certificate.fields.issuer == other.certificate.fields.subject
    }

    #[must_use]
    pub fn is_self_issued(&self) -> bool {
        self.names_as_issuer(self)
    }

    /// Returns the DER encoding of the `SubjectPublicKeyInfo`.
    #[must_use]
    pub fn public_key(&self) -> Vec<u8> {
        self.certificate.fields.public_key.to_der().unwrap_or_default()
    }

    /// Returns whether the certificate has `CA:TRUE` and a key usage, if any, that allows signing certificates.
    #[must_use]
    pub fn is_ca(&self) -> bool {
        self.has_ca_flag() && self.allows(KEY_CERT_SIGN)
    }

    /// Returns whether the certificate may issue others if it is in a truststore. A version 1 root has no
    /// extensions that could mark it as a CA.
    #[must_use]
    pub fn may_be_trust_anchor(&self) -> bool {
        self.is_ca() || (self.certificate.fields.version != Some(VERSION_3) && self.is_self_issued())
    }

    /// Returns whether the key usage, if any, allows signing a handshake.
    #[must_use]
    pub fn may_sign_handshakes(&self) -> bool {
        self.allows(DIGITAL_SIGNATURE)
    }

    /// Describes the public key, as in "a DSA key", if it is of a kind that TLS is known to reject.
    #[must_use]
    pub fn unsupported_key(&self) -> Option<String> {
        let key: SubjectPublicKeyInfoRef<'_> = self.certificate.fields.public_key.decode_as().ok()?;
        match key.algorithm.oid {
            RSA => {
                let numbers = Vec::<UintRef<'_>>::from_der(key.subject_public_key.raw_bytes()).ok()?;
                let modulus = numbers.first()?.as_bytes();
                let bits = modulus.len() * 8 - modulus.first()?.leading_zeros() as usize;
                (!(2048..=8192).contains(&bits)).then(|| format!("an RSA key of {bits} bits"))
            }
            EC if key.algorithm.parameters_oid().is_ok_and(|curve| CURVES.contains(&curve)) => None,
            EC => Some("an EC key with a curve other than the named P-256, P-384 and P-521".to_owned()),
            RSA_PSS => Some("an RSASSA-PSS key".to_owned()),
            DSA => Some("a DSA key".to_owned()),
            ED448 => Some("an Ed448 key".to_owned()),
            _ => None,
        }
    }

    /// Encodes the certificate in the form that the Web PKI requires of an end entity: version 3, and not a CA.
    /// With `common_name_as_host`, a certificate without DNS names gets its common name as one.
    ///
    /// The signature is copied, and remains valid only for [`Self::signed_bytes`] of the original.
    #[must_use]
    pub fn to_end_entity(&self, common_name_as_host: bool) -> Option<Vec<u8>> {
        let names = if common_name_as_host { self.names_with_common_name() } else { None };
        let mut certificate = self.certificate.clone();
        let fields = &mut certificate.fields;
        let mut extensions = fields.extensions.take().unwrap_or_default();
        if self.has_ca_flag() {
            extensions.retain(|extension| extension.id.value() != BASIC_CONSTRAINTS);
        }
        if let Some(names) = &names {
            let value = OctetStringRef::new(names).ok()?;
            let id = AnyRef::new(Tag::ObjectIdentifier, SUBJECT_ALTERNATIVE_NAME).ok()?;
            match extensions.iter_mut().find(|extension| extension.id == id) {
                Some(extension) => extension.value = value,
                None => extensions.push(Extension { id, critical: None, value }),
            }
        }
        fields.version = Some(VERSION_3);
        (fields.issuer_unique_id, fields.subject_unique_id) = (None, None);
        fields.extensions = (!extensions.is_empty()).then_some(extensions);
        certificate.to_der().ok()
    }

    /// Encodes the alternative names with the common name added. Returns `None` if they include a DNS name or
    /// are malformed, or if there is no common name that could be a host name.
    fn names_with_common_name(&self) -> Option<Vec<u8>> {
        let subject = self.subject();
        let host = common_name(&subject)?;
        let tag = Tag::try_from(DNS_NAME).ok()?;
        let mut names = match self.extension(SUBJECT_ALTERNATIVE_NAME) {
            Some(names) => Vec::<AnyRef<'_>>::from_der(names).ok()?,
            None => Vec::new(),
        };
        if names.iter().any(|name| der::Tagged::tag(name) == tag) {
            return None;
        }
        names.push(AnyRef::new(tag, host.as_bytes()).ok()?);
        names.to_der().ok()
    }

    fn has_ca_flag(&self) -> bool {
        let constraints = self.extension(BASIC_CONSTRAINTS).map(BasicConstraints::from_der);
        matches!(constraints, Some(Ok(BasicConstraints { is_ca: Some(true), .. })))
    }

    /// Returns whether `keyUsage` is absent or has this bit.
    fn allows(&self, bit: u8) -> bool {
        self.extension(KEY_USAGE).is_none_or(|usage| {
            BitStringRef::from_der(usage)
                .is_ok_and(|bits| bits.raw_bytes().first().is_some_and(|first| first & bit != 0))
        })
    }

    fn extension(&self, id: &[u8]) -> Option<&'a [u8]> {
        let mut extensions = self.certificate.fields.extensions.iter().flatten();
        extensions.find(|extension| extension.id.value() == id).map(|extension| extension.value.as_bytes())
    }
}

fn signed_bytes(certificate: &[u8]) -> Option<&[u8]> {
    SliceReader::new(content(certificate)?).ok()?.tlv_bytes().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Certificate, PemBlock};

    fn read(pem: &str) -> Vec<u8> {
        PemBlock::all(pem).unwrap().remove(0).content
    }

    #[test]
    fn a_version_1_certificate_is_converted_with_its_names_key_and_validity() {
        let der = read(include_str!("testdata/version-1.pem"));
        let original = X509::parse(&der).unwrap();
        assert!(!original.is_ca() && !original.may_be_trust_anchor());
        let converted = original.to_end_entity(false).unwrap();
        assert_eq!(Certificate::parse(&converted), Certificate::parse(&der));
        assert_eq!(X509::parse(&converted).unwrap().public_key(), original.public_key());
        let named = Certificate::parse(&original.to_end_entity(true).unwrap()).unwrap();
        assert_eq!(named.alternative_names, [b"\x82\x03old"]);
    }

    #[test]
    fn extensions_require_version_3() {
        let der = read(include_str!("testdata/uuid-extension.pem"));
        for version in [None, Some(1), Some(3)] {
            let mut certificate = X509::parse(&der).unwrap().certificate;
            certificate.fields.version = version;
            assert!(X509::parse(&certificate.to_der().unwrap()).is_none(), "{version:?}");
        }
    }
}
