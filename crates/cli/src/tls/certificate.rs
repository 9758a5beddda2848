//! Generates X.509 certificates (RFC 5280) with P-256 keys.

use std::net::IpAddr;
use std::ops::Range;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::encoding::AsDer as _;
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use security::der::{INTEGER, OBJECT_ID, OCTET_STRING, SEQUENCE};

const BOOLEAN: u8 = 0x01;
const BIT_STRING: u8 = 0x03;
const UTF8_STRING: u8 = 0x0c;
const GENERALIZED_TIME: u8 = 0x18;
const SET: u8 = 0x31;
const YES: &[u8] = &[BOOLEAN, 1, 0xff];

/// 1.2.840.10045.4.3.2
const ECDSA_WITH_SHA256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02];
/// 2.5.4.3
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
/// 2.5.29.…: the last byte of each extension.
const SUBJECT_KEY_ID: u8 = 14;
const KEY_USAGE: u8 = 15;
const ALTERNATIVE_NAMES: u8 = 17;
const BASIC_CONSTRAINTS: u8 = 19;
const AUTHORITY_KEY_ID: u8 = 35;

/// A certificate authority (CA).
pub(super) struct Authority {
    name: &'static str,
    key: EcdsaKeyPair,
    /// Validity period of all certificates that it signs, in seconds since the epoch.
    valid: Range<i64>,
}

impl Authority {
    pub(super) fn new(name: &'static str, valid: Range<i64>) -> Result<Self, Unspecified> {
        Ok(Self { name, key: EcdsaKeyPair::generate(&ECDSA_P256_SHA256_ASN1_SIGNING)?, valid })
    }

    /// Returns the CA's self-signed certificate as PEM.
    pub(super) fn certificate(&self) -> Result<String, Unspecified> {
        let extensions = [
            extension(BASIC_CONSTRAINTS, &[YES, &value(SEQUENCE, &[YES])].concat()),
            // The key may sign certificates and revocation lists.
            extension(KEY_USAGE, &[YES, &[BIT_STRING, 2, 1, 0b110]].concat()),
            extension(SUBJECT_KEY_ID, &value(OCTET_STRING, &[&key_id(&self.key)])),
        ];
        self.sign(self.name, &self.key, &extensions.concat())
    }

    /// Returns a new key and its certificate as PEM: for a server with these host names and addresses, or for
    /// a client if there are none.
    pub(super) fn issue(&self, name: &str, hosts: &[String]) -> Result<String, Unspecified> {
        const DNS_NAME: u8 = 0x82;
        const IP_ADDRESS: u8 = 0x87;
        let key = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_ASN1_SIGNING)?;
        let hosts = hosts.iter().map(|host| match host.parse() {
            Ok(IpAddr::V4(address)) => value(IP_ADDRESS, &[&address.octets()]),
            Ok(IpAddr::V6(address)) => value(IP_ADDRESS, &[&address.octets()]),
            Err(_) => value(DNS_NAME, &[host.as_bytes()]),
        });
        let hosts = hosts.collect::<Vec<_>>().concat();
        let of_authority = value(0x80, &[&key_id(&self.key)]);
        let mut extensions = extension(AUTHORITY_KEY_ID, &value(SEQUENCE, &[&of_authority]));
        if !hosts.is_empty() {
            extensions.extend(extension(ALTERNATIVE_NAMES, &value(SEQUENCE, &[&hosts])));
        }
        let certificate = self.sign(name, &key, &extensions)?;
        Ok(pem("PRIVATE KEY", key.to_pkcs8v1()?.as_ref()) + &certificate)
    }

    fn sign(&self, name: &str, key: &EcdsaKeyPair, extensions: &[u8]) -> Result<String, Unspecified> {
        let algorithm = value(SEQUENCE, &[&value(OBJECT_ID, &[ECDSA_WITH_SHA256])]);
        let to_sign = value(
            SEQUENCE,
            &[
                // Version 3.
                &value(0xa0, &[&[INTEGER, 1, 2]]),
                // The serial number. The leading 1 keeps the sign bit clear.
                &value(INTEGER, &[&[1], &rand::random::<[u8; 15]>()]),
                &algorithm,
                &common_name(self.name),
                &value(SEQUENCE, &[&time(self.valid.start), &time(self.valid.end)]),
                &common_name(name),
                key.public_key().as_der()?.as_ref(),
                &value(0xa3, &[&value(SEQUENCE, &[extensions])]),
            ],
        );
        let signature = self.key.sign(&SystemRandom::new(), &to_sign)?;
        let signature = value(BIT_STRING, &[&[0], signature.as_ref()]);
        Ok(pem("CERTIFICATE", &value(SEQUENCE, &[&to_sign, &algorithm, &signature])))
    }
}

/// Encodes a DER value whose content is the concatenation of `parts`.
fn value(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    let len = content.len().to_be_bytes();
    let digits = len.iter().position(|digit| *digit > 0).map_or(&len[7..], |first| &len[first..]);
    let mut whole = vec![tag];
    if content.len() >= 0x80 {
        whole.push(0x80 | u8::try_from(digits.len()).unwrap_or(0));
    }
    whole.extend_from_slice(digits);
    whole.extend(content);
    whole
}

/// Encodes an extension. `content` is the optional critical flag followed by the value.
fn extension(id: u8, content: &[u8]) -> Vec<u8> {
    let (critical, content) = content.strip_prefix(YES).map_or((&[][..], content), |rest| (YES, rest));
    value(SEQUENCE, &[&[OBJECT_ID, 3, 0x55, 0x1d, id], critical, &value(OCTET_STRING, &[content])])
}

fn common_name(name: &str) -> Vec<u8> {
    let name = value(UTF8_STRING, &[name.as_bytes()]);
    let pair = value(SEQUENCE, &[&value(OBJECT_ID, &[COMMON_NAME]), &name]);
    value(SEQUENCE, &[&value(SET, &[&pair])])
}

fn key_id(key: &EcdsaKeyPair) -> Vec<u8> {
    digest(&SHA256, key.public_key().as_ref()).as_ref()[..20].to_vec()
}

/// Encodes seconds since the epoch as a Gregorian date and time. The calculation starts the year in March, so
/// that the leap day comes last.
fn time(seconds: i64) -> Vec<u8> {
    const DAY_S: i64 = 24 * 60 * 60;
    const DAYS_OF_400_YEARS: i64 = 146_097;
    let (days, second) = (seconds.div_euclid(DAY_S) + 719_468, seconds.rem_euclid(DAY_S));
    let (era, day) = (days.div_euclid(DAYS_OF_400_YEARS), days.rem_euclid(DAYS_OF_400_YEARS));
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let day = day - (153 * month + 2) / 5 + 1;
    let (month, later) = if month < 10 { (month + 3, 0) } else { (month - 9, 1) };
    let year = era * 400 + year + later;
    let (hour, minute, second) = (second / 3600, second / 60 % 60, second % 60);
    let text = format!("{year:04}{month:02}{day:02}{hour:02}{minute:02}{second:02}Z");
    // RFC 5280 requires two-digit years before 2050.
    if year < 2050 {
        value(0x17, &[&text.as_bytes()[2..]])
    } else {
        value(GENERALIZED_TIME, &[text.as_bytes()])
    }
}

fn pem(label: &str, der: &[u8]) -> String {
    let text = STANDARD.encode(der);
    let lines = text.as_bytes().chunks(64).map(|line| String::from_utf8_lossy(line) + "\n");
    format!("-----BEGIN {label}-----\n{}-----END {label}-----\n", lines.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_written_as_certificates_have_them() {
        let text = |seconds| String::from_utf8(time(seconds)[2..].to_vec()).unwrap();
        assert_eq!(text(0), "700101000000Z");
        assert_eq!(text(951_782_400 + 3661), "000229010101Z");
        assert_eq!(text(2_524_608_000 - 1), "491231235959Z");
        assert_eq!(text(2_524_608_000), "20500101000000Z");
    }
}
