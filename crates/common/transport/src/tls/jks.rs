//! Reader for Java keystores (JKS).
//!
//! ```text
//! FEEDFEED, version, count, then for each entry
//!   1, alias, date, key (protected by the password), count of certificates, certificates
//!   2, alias, date, certificate
//! integrity hash
//! ```
//! Numbers are big-endian, names have two bytes of length, everything else four.

use aws_lc_rs::digest::{Context, Digest, SHA1_FOR_LEGACY_USE_ONLY};
use der::Decode as _;
use pkcs12::pbe_params::EncryptedPrivateKeyInfo;
use rustls::pki_types::PrivateKeyDer;

use super::contents::Contents;

pub(super) const MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const HASH_LEN: usize = 20;
/// A constant of the format, which is hashed between the password and the content.
const INTEGRITY_SALT: &[u8] = b"Mighty Aphrodite";
const BROKEN: &str = "it is not a valid JKS store";

struct Input<'a>(&'a [u8]);

/// Reads a keystore, or without a `key_password` a truststore. The error is a message for the user.
///
/// As in Java, the integrity hash is verified only if the store's `password` is set, and a truststore's key entry
/// contributes its own certificate but not the rest of its chain.
pub(super) fn read(
    bytes: &[u8],
    password: Option<&str>,
    key_password: Option<&str>,
) -> Result<Contents, &'static str> {
    let mut input = Input(bytes.get(MAGIC.len()..).unwrap_or_default());
    let version = input.number().ok_or(BROKEN)?;
    let count = input.number().ok_or(BROKEN)?;
    let (mut keys, mut certificates, mut trusted) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..count {
        let kind = input.number().ok_or(BROKEN)?;
        input.name().and_then(|_| input.take(8)).ok_or(BROKEN)?;
        match kind {
            1 => {
                keys.push(input.bytes().ok_or(BROKEN)?);
                for index in 0..input.number().ok_or(BROKEN)? {
                    let certificate = input.certificate(version).ok_or(BROKEN)?;
                    certificates.extend((index == 0 || key_password.is_some()).then_some(certificate));
                }
            }
            2 => trusted.push(input.certificate(version).ok_or(BROKEN)?),
            _ => return Err(BROKEN),
        }
    }
    let content = &bytes[..bytes.len() - input.0.len()];
    if let Some(password) = password
        && hash(password, &[INTEGRITY_SALT, content]).as_ref() != input.take(HASH_LEN).ok_or(BROKEN)?
    {
        return Err("the password is wrong, or the file is damaged: its integrity hash does not match");
    }
    let keys = match key_password {
        Some(password) => keys.into_iter().map(|key| unprotect(key, password)).collect::<Result<_, _>>()?,
        None => Vec::new(),
    };
    let certificates = certificates.into_iter().chain(trusted).map(|der| der.to_vec().into()).collect();
    Ok(Contents { keys, certificates })
}

impl<'a> Input<'a> {
    fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(taken)
    }

    fn number(&mut self) -> Option<u32> {
        self.take(4)?.try_into().ok().map(u32::from_be_bytes)
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = usize::try_from(self.number()?).ok()?;
        self.take(len)
    }

    fn certificate(&mut self, version: u32) -> Option<&'a [u8]> {
        // Version 2 added the type of the certificate.
        if version > 1 {
            self.name()?;
        }
        self.bytes()
    }

    fn name(&mut self) -> Option<&'a [u8]> {
        let len = self.take(2)?.try_into().ok().map(u16::from_be_bytes)?;
        self.take(len.into())
    }
}

/// Decrypts a key stored as `salt, key, hash`. The key is XORed with a hash chain seeded by the password and
/// the salt.
fn unprotect(info: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, &'static str> {
    let info = EncryptedPrivateKeyInfo::from_der(info).map_err(|_| BROKEN)?;
    let data = info.encrypted_data.as_bytes();
    let (salt, rest) = data.split_at_checked(HASH_LEN).ok_or(BROKEN)?;
    let (protected, check) = rest.split_at_checked(rest.len().saturating_sub(HASH_LEN)).ok_or(BROKEN)?;
    let mut key = Vec::with_capacity(protected.len());
    let mut link = salt.to_vec();
    for part in protected.chunks(HASH_LEN) {
        link = hash(password, &[&link]).as_ref().to_vec();
        key.extend(part.iter().zip(&link).map(|(a, b)| a ^ b));
    }
    if hash(password, &[&key]).as_ref() == check {
        Ok(PrivateKeyDer::Pkcs8(key.into()))
    } else {
        Err("the password of the key is wrong; see ssl.key.password")
    }
}

/// Hashes the password in UTF-16, followed by `parts`.
fn hash(password: &str, parts: &[&[u8]]) -> Digest {
    let mut hash = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    password.encode_utf16().for_each(|unit| hash.update(&unit.to_be_bytes()));
    parts.iter().for_each(|part| hash.update(part));
    hash.finish()
}
