//! Reader for Java keystores (JKS).
//!
//! ```text
//! FEEDFEED, version, count, then for each entry
//!   1, alias, date, key (protected by the password), count of certificates, certificates
//!   2, alias, date, certificate
//! ```
//! Numbers are big-endian, names have two bytes of length, everything else four.

use aws_lc_rs::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY};
use der::Decode as _;
use pkcs12::pbe_params::EncryptedPrivateKeyInfo;
use rustls::pki_types::PrivateKeyDer;

use super::contents::Contents;

pub(super) const MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const HASH_LEN: usize = 20;
const BROKEN: &str = "it is not a valid JKS store";

struct Input<'a>(&'a [u8]);

/// Reads all keys and certificates. The error is a message for the user.
pub(super) fn read(bytes: &[u8], key_password: &str) -> Result<Contents, &'static str> {
    let mut input = Input(bytes.get(MAGIC.len()..).unwrap_or_default());
    let _version = input.number().ok_or(BROKEN)?;
    let count = input.number().ok_or(BROKEN)?;
    let mut contents = Contents::default();
    for _ in 0..count {
        let kind = input.number().ok_or(BROKEN)?;
        input.name().and_then(|_| input.take(8)).ok_or(BROKEN)?;
        let certificates = match kind {
            1 => {
                let key = input.bytes().ok_or(BROKEN)?;
                contents.keys.push(unprotect(key, key_password)?);
                input.number().ok_or(BROKEN)?
            }
            2 => 1,
            _ => return Err("it has a secret key, which TLS does not need"),
        };
        for _ in 0..certificates {
            let certificate = input.name().and_then(|_| input.bytes()).ok_or(BROKEN)?;
            contents.certificates.push(certificate.to_vec().into());
        }
    }
    Ok(contents)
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
    let password: Vec<u8> = password.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let hash = |bytes: &[u8]| {
        let mut hash = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
        hash.update(&password);
        hash.update(bytes);
        hash.finish()
    };
    let mut key = Vec::with_capacity(protected.len());
    let mut link = salt.to_vec();
    for part in protected.chunks(HASH_LEN) {
        link = hash(&link).as_ref().to_vec();
        key.extend(part.iter().zip(&link).map(|(a, b)| a ^ b));
    }
    if hash(&key).as_ref() == check {
        Ok(PrivateKeyDer::Pkcs8(key.into()))
    } else {
        Err("the password of the key is wrong")
    }
}
