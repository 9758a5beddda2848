//! Reads names and validity dates from X.509 certificates. Verifying them is left to the TLS library.

mod name;

use std::net::IpAddr;
use std::ops::Range;

use crate::der::{Element, Elements, INTEGER, OBJECT_ID, OCTET_STRING, SEQUENCE};
use name::distinguished_name;

const VERSION: u8 = 0xa0;
const EXTENSIONS: u8 = 0xa3;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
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
    /// Returns whether a subject alternative name matches `host`, which is a DNS name or an IP address.
    #[must_use]
    pub fn is_for(&self, host: &str) -> bool {
        let octets = match host.parse::<IpAddr>() {
            Ok(IpAddr::V4(address)) => Some(address.octets().to_vec()),
            Ok(IpAddr::V6(address)) => Some(address.octets().to_vec()),
            Err(_) => None,
        };
        let mut names = self.alternative_names.iter().filter_map(|name| Elements(name).next());
        names.any(|name| match (&octets, name.tag) {
            (Some(octets), IP_ADDRESS) => name.content == octets,
            (None, DNS_NAME) => std::str::from_utf8(name.content).is_ok_and(|name| covers(name, host)),
            _ => false,
        })
    }

    /// Parses a DER certificate. Returns `None` if it is malformed.
    #[must_use]
    pub fn parse(der: &[u8]) -> Option<Self> {
        let mut signed = Elements(der).expect(SEQUENCE)?.elements().expect(SEQUENCE)?.elements();
        signed.next_if(VERSION);
        let _serial_number = signed.next()?;
        let _algorithm = signed.expect(SEQUENCE)?;
        let issuer = signed.expect(SEQUENCE)?;
        let mut valid = signed.expect(SEQUENCE)?.elements();
        let valid = time(valid.next()?)?..time(valid.next()?)?;
        let subject = signed.expect(SEQUENCE)?;
        let extensions = signed.find(|element| element.tag == EXTENSIONS);
        Some(Self {
            subject: distinguished_name(subject)?,
            issuer: distinguished_name(issuer)?,
            valid,
            alternative_names: extensions.and_then(alternative_names).unwrap_or_default(),
        })
    }
}

/// Returns the `nextUpdate` time of a certificate revocation list (CRL) in Unix seconds, or `None` if it has
/// none.
#[must_use]
pub fn list_ends(der: &[u8]) -> Option<i64> {
    let mut signed = Elements(der).expect(SEQUENCE)?.elements().expect(SEQUENCE)?.elements();
    signed.next_if(INTEGER);
    let _algorithm = signed.expect(SEQUENCE)?;
    let _issuer = signed.expect(SEQUENCE)?;
    let _made = time(signed.next()?)?;
    time(signed.next()?)
}

/// Matches a host against a DNS name. The wildcard in `*.example.org` matches exactly one label.
fn covers(name: &str, host: &str) -> bool {
    let of_any = name.strip_prefix("*.").zip(host.split_once('.')).map(|(name, (_, rest))| (name, rest));
    name.eq_ignore_ascii_case(host) || of_any.is_some_and(|(name, rest)| name.eq_ignore_ascii_case(rest))
}

fn alternative_names(extensions: Element<'_>) -> Option<Vec<Vec<u8>>> {
    for extension in extensions.elements().expect(SEQUENCE)?.elements() {
        let mut parts = extension.elements();
        if parts.expect(OBJECT_ID)?.content == SUBJECT_ALTERNATIVE_NAME {
            let value = parts.find(|part| part.tag == OCTET_STRING)?;
            let names = value.elements().expect(SEQUENCE)?;
            return Some(names.elements().map(|name| name.whole.to_vec()).collect());
        }
    }
    None
}

/// Parses `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ` into Unix seconds.
fn time(element: Element<'_>) -> Option<i64> {
    let text = std::str::from_utf8(element.content).ok()?.strip_suffix('Z')?;
    let digits = |range: Range<usize>| text.get(range)?.parse::<i64>().ok();
    let (year, rest) = match element.tag {
        UTC_TIME => (digits(0..2)?, 2),
        GENERALIZED_TIME => (digits(0..4)?, 4),
        _ => return None,
    };
    let year = match (element.tag, year) {
        (UTC_TIME, 0..50) => year + 2000,
        (UTC_TIME, _) => year + 1900,
        _ => year,
    };
    let part = |at: usize| digits(rest + 2 * at..rest + 2 * at + 2);
    let days = days_since_1970(year, part(0)?, part(1)?);
    Some(((days * 24 + part(2)?) * 60 + part(3)?) * 60 + part(4)?)
}

/// Converts a Gregorian date. The calculation starts each year in March, so that the leap day comes last.
fn days_since_1970(year: i64, month: i64, day: i64) -> i64 {
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + (153 * month + 2) / 5 + day - 719_469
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

    #[test]
    fn times_are_seconds_since_1970() {
        let at = |tag, text: &str| time(Element { tag, content: text.as_bytes(), whole: &[] });
        assert_eq!(at(UTC_TIME, "700101000000Z"), Some(0));
        assert_eq!(at(UTC_TIME, "240229120000Z"), Some(1_709_208_000));
        assert_eq!(at(GENERALIZED_TIME, "20500101000001Z"), Some(2_524_608_001));
        assert_eq!(at(UTC_TIME, "24022912"), None);
    }
}
