//! Reads names and validity dates from X.509 certificates. Verifying them is left to the TLS library.

mod name;
mod schema;
mod x509;

use std::net::IpAddr;
use std::ops::Range;

use der::{AnyRef, Decode as _, Encode as _, Reader as _, SliceReader};
use x509_cert::time::{Time, Validity};

use name::{common_name, distinguished_name};
use schema::{Extension, SignedCertificate};
pub use x509::X509;

/// OID 2.5.29.17.
const SUBJECT_ALTERNATIVE_NAME: &[u8] = &[0x55, 0x1d, 0x11];

/// An X.509 certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Distinguished name in RFC 2253 format, as Java prints it.
    pub subject: String,
    pub issuer: String,
    /// Validity period in Unix seconds.
    pub valid: Range<i64>,
    /// The subject alternative names, each DER-encoded.
    pub alternative_names: Vec<Vec<u8>>,
}

/// DER tags of the two supported kinds of alternative name.
const DNS_NAME: u8 = 0x82;
const IP_ADDRESS: u8 = 0x87;

impl Certificate {
    /// Returns whether a subject alternative name matches `host`, which is a DNS name or an IP address. As in
    /// Java, the common name serves as the DNS name of a certificate that has none.
    #[must_use]
    pub fn is_for(&self, host: &str) -> bool {
        let octets = match host.parse::<IpAddr>() {
            Ok(IpAddr::V4(address)) => Some(address.octets().to_vec()),
            Ok(IpAddr::V6(address)) => Some(address.octets().to_vec()),
            Err(_) => None,
        };
        if octets.is_none() && !self.alternative_names.iter().any(|name| name.first() == Some(&DNS_NAME)) {
            return common_name(&self.subject).is_some_and(|name| covers(name, host));
        }
        self.alternative_names.iter().any(|name| match (&octets, name.first().copied(), content(name)) {
            (Some(octets), Some(IP_ADDRESS), Some(address)) => address == octets,
            (None, Some(DNS_NAME), Some(name)) => str::from_utf8(name).is_ok_and(|name| covers(name, host)),
            _ => false,
        })
    }

    /// Parses a DER certificate. Returns `None` if it is malformed.
    #[must_use]
    pub fn parse(der: &[u8]) -> Option<Self> {
        // OpenSSL's `TRUSTED CERTIFICATE` has trust settings after the certificate, which are ignored.
        let fields = SignedCertificate::decode(&mut SliceReader::new(der).ok()?).ok()?.fields;
        let validity: Validity = fields.validity.decode_as().ok()?;
        Some(Self {
            subject: distinguished_name(&fields.subject)?,
            issuer: distinguished_name(&fields.issuer)?,
            valid: unix_seconds(validity.not_before)?..unix_seconds(validity.not_after)?,
            alternative_names: fields.extensions.as_deref().and_then(alternative_names).unwrap_or_default(),
        })
    }
}

/// Returns the `nextUpdate` time of a certificate revocation list (CRL) in Unix seconds, or `None` if it has
/// none.
#[must_use]
pub fn crl_next_update(der: &[u8]) -> Option<i64> {
    // The other fields stay undecoded: a strict decoder rejects long serial numbers, which rustls accepts.
    let list: AnyRef<'_> = SliceReader::new(content(der)?).ok()?.decode().ok()?;
    let mut fields = SliceReader::new(list.value()).ok()?;
    let mut times =
        std::iter::from_fn(|| fields.tlv_bytes().ok()).filter_map(|field| Time::from_der(field).ok());
    // The first time is `thisUpdate`.
    times.nth(1).and_then(unix_seconds)
}

/// Matches a host against a DNS name. The wildcard in `*.example.org` matches exactly one label.
fn covers(name: &str, host: &str) -> bool {
    let of_any = name.strip_prefix("*.").zip(host.split_once('.')).map(|(name, (_, rest))| (name, rest));
    name.eq_ignore_ascii_case(host) || of_any.is_some_and(|(name, rest)| name.eq_ignore_ascii_case(rest))
}

fn alternative_names(extensions: &[Extension<'_>]) -> Option<Vec<Vec<u8>>> {
    let extension = extensions.iter().find(|extension| extension.id.value() == SUBJECT_ALTERNATIVE_NAME)?;
    let names = Vec::<AnyRef<'_>>::from_der(extension.value.as_bytes()).ok()?;
    names.iter().map(|name| name.to_der().ok()).collect()
}

/// Strips the tag and length from a DER value.
fn content(der: &[u8]) -> Option<&[u8]> {
    AnyRef::from_der(der).ok().map(AnyRef::value)
}

fn unix_seconds(time: Time) -> Option<i64> {
    time.to_unix_duration().as_secs().try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_for_the_hosts_that_it_names() {
        let name = |tag: u8, content: &[u8]| [&[tag, u8::try_from(content.len()).unwrap()], content].concat();
        let certificate = Certificate {
            subject: "CN=c".to_owned(),
            issuer: String::new(),
            valid: 0..1,
            alternative_names: vec![
                name(DNS_NAME, b"a.org"),
                name(DNS_NAME, b"*.b.org"),
                name(IP_ADDRESS, &[127, 0, 0, 1]),
            ],
        };
        for host in ["a.org", "A.org", "x.b.org", "127.0.0.1"] {
            assert!(certificate.is_for(host), "{host}");
        }
        for host in ["c", "b.org", "x.y.b.org", "127.0.0.2", "::1", "x.a.org"] {
            assert!(!certificate.is_for(host), "{host}");
        }
    }

    /// Returns the DER form of a file in `testdata`.
    fn read(pem: &str) -> Vec<u8> {
        crate::PemBlock::all(pem).unwrap().remove(0).content
    }

    #[test]
    fn a_version_1_certificate_is_parsed() {
        let certificate =
            Certificate::parse(&read(include_str!("certificate/testdata/version-1.pem"))).unwrap();
        assert_eq!((&*certificate.subject, &*certificate.issuer), ("CN=old", "CN=ca"));
        // From 2024-02-29T12:00:00Z, a UTCTime, to 2050-01-01T00:00:01Z, a GeneralizedTime.
        assert_eq!(certificate.valid, 1_709_208_000..2_524_608_001);
        assert!(certificate.alternative_names.is_empty());
        assert!(certificate.is_for("OLD") && !certificate.is_for("ca"));
        assert!(!Certificate { subject: "CN=127.0.0.1".to_owned(), ..certificate }.is_for("127.0.0.1"));
    }

    #[test]
    fn an_extension_with_a_uuid_for_its_identifier_is_skipped() {
        let der = read(include_str!("certificate/testdata/uuid-extension.pem"));
        let certificate = Certificate::parse(&der).unwrap();
        assert!(certificate.is_for("a.org") && certificate.is_for("::1"));
        assert_eq!(Certificate::parse(&[&der[..], &[0x30, 0]].concat()), Some(certificate));
        assert!((0..der.len()).all(|len| Certificate::parse(&der[..len]).is_none()));
    }

    #[test]
    fn a_revocation_list_ends_at_its_next_update() {
        assert_eq!(
            crl_next_update(&read(include_str!("certificate/testdata/revoked.pem"))),
            Some(2_524_608_001)
        );
        assert_eq!(crl_next_update(&[0x30, 0]), None);
    }
}
