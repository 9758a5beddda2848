//! Java keystores, and the X.509 parsing that orders their certificates and converts a peer's.
//!
//! Input: a keystore with the password `changeit`. The target also wraps the input in a keystore of its own, as
//! an encrypted key and as a certificate, and reads that back. If the input is a certificate, it is converted.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use security::certificate::X509;

use crate::tls::read_jks;

const PASSWORD: &str = "changeit";
const HASH_LEN: usize = 20;
/// 1.3.6.1.4.1.42.2.17.1.1, the algorithm with which JKS encrypts keys.
const KEY_PROTECTOR_OID: &[u8] = &[0x2b, 6, 1, 4, 1, 42, 2, 17, 1, 1];
/// Limits the hashing per input. It covers both the short and the long form of DER lengths.
const KEY_LEN_MAX: usize = 300;

/// The DER encodings of a keystore's entries.
pub(crate) struct Keystore {
    pub(crate) keys: Vec<Vec<u8>>,
    pub(crate) certificates: Vec<Vec<u8>>,
    pub(crate) chain: Vec<Vec<u8>>,
}

pub fn run(input: &[u8]) {
    if let Ok(store) = read_jks(input, PASSWORD) {
        assert!(store.keys.iter().chain(&store.certificates).map(Vec::len).sum::<usize>() < input.len());
        assert!(store.chain.len() <= store.certificates.len());
        assert_eq!(store.chain.is_empty(), store.certificates.is_empty());
        assert!(store.chain.iter().all(|certificate| store.certificates.contains(certificate)));
    }
    let key = &input[..input.len().min(KEY_LEN_MAX)];
    let written = write(key, input);
    let store = read_jks(&written, PASSWORD).unwrap();
    assert_eq!((store.keys, store.chain), (vec![key.to_vec()], vec![input.to_vec()]));
    assert!(read_jks(&written, "wrong").is_err());
    assert!(read_jks(&written[..written.len() - 1], PASSWORD).is_err());
    if let Some(certificate) = X509::parse(input) {
        check_conversion(&certificate);
    }
}

/// Checks that the copy that webpki validates has the original's identity, and cannot issue certificates.
fn check_conversion(original: &X509<'_>) {
    for der in [false, true].into_iter().filter_map(|as_host| original.to_end_entity(as_host)) {
        let Some(converted) = X509::parse(&der) else { continue };
        assert!(!converted.is_ca() && converted.has_same_subject(original));
        assert_eq!(converted.public_key(), original.public_key());
        assert_eq!(converted.issuer_der(), original.issuer_der());
    }
}

/// Encodes a keystore with one key and its certificate, without the trailing integrity hash.
fn write(key: &[u8], certificate: &[u8]) -> Vec<u8> {
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let key_info = der(0x30, &[der(0x30, &der(0x06, KEY_PROTECTOR_OID)), der(0x04, &encrypt(key))].concat());
    let (one, alias, date) = (1u32.to_be_bytes(), b"\0\x01a", [0; 8]);
    let header = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2, 0, 0, 0, 1];
    [&header[..], &one, alias, &date, &sized(&key_info), &one, b"\0\x05X.509", &sized(certificate)].concat()
}

/// Returns the salt, the key XORed with a hash chain, and the key's hash.
fn encrypt(key: &[u8]) -> Vec<u8> {
    let password: Vec<u8> = PASSWORD.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let hash =
        |bytes: &[u8]| digest(&SHA1_FOR_LEGACY_USE_ONLY, &[&password, bytes].concat()).as_ref().to_vec();
    let salt = vec![7; HASH_LEN];
    let stream = std::iter::successors(Some(hash(&salt)), |link| Some(hash(link))).flatten();
    let encrypted = key.iter().zip(stream).map(|(a, b)| a ^ b).collect();
    [salt, encrypted, hash(key)].concat()
}

fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let header = match (content.len() as u16).to_be_bytes() {
        [0, low] if low < 0x80 => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [&header, content].concat()
}
