//! Decrypts password-protected keys and certificates.
//!
//! | scheme | written by |
//! |---|---|
//! | PBES2 (RFC 8018) with AES or 3DES | OpenSSL 3, current Java |
//! | PKCS12 (RFC 7292, appendix C) with 3DES or RC2 | `openssl pkcs12 -legacy`, older Java, cert-manager |
//! | PBES1 (RFC 8018) with MD5 and DES | `openssl pkcs8` before version 1.1 |
//! | `DEK-Info` headers with AES or 3DES | `openssl genrsa -des3` before version 3, `openssl rsa -traditional` |
//!
//! Errors are messages for the user.

use std::num::NonZeroU32;

use aws_lc_rs::cipher::{self, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey};
use aws_lc_rs::{hmac, pbkdf2};
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use der::asn1::{ObjectIdentifier, OctetString};
use der::{AnyRef, Choice, Decode as _, DecodeValue, Sequence};
use md5::{Digest as _, Md5};
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use pkcs12::pbe_params::{EncryptedPrivateKeyInfo, Pbes2Params, Pkcs12PbeParams};
use rustls::pki_types::PrivateKeyDer;
use sha1::Sha1;
use x509_cert::spki::AlgorithmIdentifierOwned as Algorithm;

pub(super) const UNSUPPORTED: &str = "it is protected with an unsupported algorithm";
const WRONG_PASSWORD: &str = "the password is wrong";
const DAMAGED: &str = "its encryption parameters are damaged";

/// A higher count would delay startup by minutes, and indicates a corrupt file.
const ITERATIONS_MAX: u32 = 10_000_000;

const PBES1_MD5_DES: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.3");
const PBKDF2: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.12");
const PBES2: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.5.13");
const HMAC_SHA1: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.2.7");
const HMAC_SHA256: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.2.9");
const HMAC_SHA384: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.2.10");
const HMAC_SHA512: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.2.11");
const DES_EDE3_CBC: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.3.7");
const AES_128_CBC: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.1.2");
const AES_192_CBC: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.1.22");
const AES_256_CBC: ObjectIdentifier = ObjectIdentifier::new_unwrap("2.16.840.1.101.3.4.1.42");

/// Decrypts data with a key and an IV. Returns `None` if the padding is invalid.
type Cipher = fn(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>>;

/// Decrypts a PKCS8 `EncryptedPrivateKeyInfo`, from a PEM file or a PKCS12 store.
pub(super) fn decrypt_key(der: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, &'static str> {
    let info = EncryptedPrivateKeyInfo::from_der(der).map_err(|_| "its key is damaged")?;
    let key = decrypt(&info.encryption_algorithm, info.encrypted_data.as_bytes(), password)?;
    Ok(PrivateKeyDer::Pkcs8(key.into()))
}

/// Decrypts `data`, which holds one DER value, with the scheme that `algorithm` describes.
pub(super) fn decrypt(algorithm: &Algorithm, data: &[u8], password: &str) -> Result<Vec<u8>, &'static str> {
    let pkcs12 = |cipher, key_len| pkcs12_scheme(&parameters(algorithm)?, cipher, key_len, data, password);
    match algorithm.oid {
        PBES2 => pbes2(&parameters(algorithm)?, data, password),
        PBES1_MD5_DES => pbes1(&parameters(algorithm)?, data, password),
        pkcs12::PKCS_12_PBE_WITH_SHAAND3_KEY_TRIPLE_DES_CBC => pkcs12(cbc::<des::TdesEde3>, 24),
        pkcs12::PKCS_12_PBE_WITH_SHAAND128_BIT_RC2_CBC => pkcs12(cbc::<rc2::Rc2>, 16),
        pkcs12::PKCS_12_PBEWITH_SHAAND40_BIT_RC2_CBC => pkcs12(cbc::<rc2::Rc2>, 5),
        _ => Err(UNSUPPORTED),
    }
}

/// Decrypts a key in OpenSSL's traditional format. `dek_info` is `CIPHER,IV`, with the IV in hexadecimal.
pub(super) fn decrypt_traditional(
    dek_info: &str,
    data: &[u8],
    password: &str,
) -> Result<Vec<u8>, &'static str> {
    const SALT_LEN: usize = 8;
    let (name, iv) = dek_info.split_once(',').ok_or(DAMAGED)?;
    let (cipher, key_len): (Cipher, _) = match name {
        "AES-128-CBC" => (aes_cbc, 16),
        "AES-192-CBC" => (aes_cbc, 24),
        "AES-256-CBC" => (aes_cbc, 32),
        "DES-EDE3-CBC" => (cbc::<des::TdesEde3>, 24),
        _ => return Err(UNSUPPORTED),
    };
    let iv = hex::decode(iv).map_err(|_| DAMAGED)?;
    let salt = iv.get(..SALT_LEN).ok_or(DAMAGED)?;
    // OpenSSL's `EVP_BytesToKey` with MD5 and one iteration.
    let first = Md5::new().chain_update(password).chain_update(salt).finalize();
    let second = Md5::new().chain_update(first).chain_update(password).chain_update(salt).finalize();
    plaintext(cipher(&[&first[..], &second[..]].concat()[..key_len], &iv, data))
}

fn pbes2(scheme: &Pbes2Params, data: &[u8], password: &str) -> Result<Vec<u8>, &'static str> {
    let (cipher, key_len): (Cipher, _) = match scheme.encryption.oid {
        AES_128_CBC => (aes_cbc, 16),
        AES_192_CBC => (aes_cbc, 24),
        AES_256_CBC => (aes_cbc, 32),
        DES_EDE3_CBC => (cbc::<des::TdesEde3>, 24),
        _ => return Err(UNSUPPORTED),
    };
    let iv: OctetString = parameters(&scheme.encryption)?;
    let key = Pbkdf2::parse(&scheme.kdf)?.derive(password, key_len)?;
    plaintext(cipher(&key, iv.as_bytes(), data))
}

fn pbes1(scheme: &Pkcs12PbeParams, data: &[u8], password: &str) -> Result<Vec<u8>, &'static str> {
    let mut hash = Md5::new().chain_update(password).chain_update(scheme.salt.as_bytes()).finalize();
    for _ in 1..iterations(scheme.iterations)?.get() {
        hash = Md5::digest(hash);
    }
    let (key, iv) = hash.split_at(8);
    // 3DES with three equal keys is DES.
    plaintext(cbc::<des::TdesEde3>(&key.repeat(3), iv, data))
}

fn pkcs12_scheme(
    scheme: &Pkcs12PbeParams,
    cipher: Cipher,
    key_len: usize,
    data: &[u8],
    password: &str,
) -> Result<Vec<u8>, &'static str> {
    const IV_LEN: usize = 8;
    iterations(scheme.iterations)?;
    let attempt = |password: &Vec<u8>| {
        let derive =
            |kind, len| derive_key::<Sha1>(password, scheme.salt.as_bytes(), kind, scheme.iterations, len);
        let (key, iv) = (derive(Pkcs12KeyType::EncryptionKey, key_len), derive(Pkcs12KeyType::Iv, IV_LEN));
        plaintext(cipher(&key, &iv, data)).ok()
    };
    pkcs12_passwords(password).iter().find_map(attempt).ok_or(WRONG_PASSWORD)
}

/// Encodes a password for the PKCS12 key derivation: UTF-16 with a terminating zero. Some writers omit the
/// terminator if the password is empty, so that one has two encodings.
pub(super) fn pkcs12_passwords(password: &str) -> Vec<Vec<u8>> {
    let encoded = password.encode_utf16().chain([0]).flat_map(u16::to_be_bytes).collect();
    if password.is_empty() { vec![encoded, Vec::new()] } else { vec![encoded] }
}

/// `PBKDF2-params`. The type in `pkcs12` rejects files that leave `prf` at its default.
#[derive(Sequence)]
pub(super) struct Pbkdf2 {
    salt: OctetString,
    iterations: i32,
    pub(super) key_len: Option<u8>,
    prf: Option<Algorithm>,
}

impl Pbkdf2 {
    pub(super) fn parse(algorithm: &Algorithm) -> Result<Self, &'static str> {
        if algorithm.oid == PBKDF2 { parameters(algorithm) } else { Err(UNSUPPORTED) }
    }

    pub(super) fn derive(&self, password: &str, key_len: usize) -> Result<Vec<u8>, &'static str> {
        let (_, prf) = hmac_algorithm(self.prf.as_ref().map_or(HMAC_SHA1, |prf| prf.oid))?;
        let mut key = vec![0; key_len];
        pbkdf2::derive(
            prf,
            iterations(self.iterations)?,
            self.salt.as_bytes(),
            password.as_bytes(),
            &mut key,
        );
        Ok(key)
    }
}

/// Returns an HMAC algorithm, and PBKDF2 based on it.
pub(super) fn hmac_algorithm(
    id: ObjectIdentifier,
) -> Result<(hmac::Algorithm, pbkdf2::Algorithm), &'static str> {
    match id {
        HMAC_SHA1 => Ok((hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, pbkdf2::PBKDF2_HMAC_SHA1)),
        HMAC_SHA256 => Ok((hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256)),
        HMAC_SHA384 => Ok((hmac::HMAC_SHA384, pbkdf2::PBKDF2_HMAC_SHA384)),
        HMAC_SHA512 => Ok((hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512)),
        _ => Err(UNSUPPORTED),
    }
}

/// Checks that an iteration count from a file is plausible.
pub(super) fn iterations(count: i32) -> Result<NonZeroU32, &'static str> {
    u32::try_from(count)
        .ok()
        .filter(|count| *count <= ITERATIONS_MAX)
        .and_then(NonZeroU32::new)
        .ok_or(DAMAGED)
}

/// Decodes the parameters of an algorithm.
pub(super) fn parameters<'a, T>(algorithm: &'a Algorithm) -> Result<T, &'static str>
where
    T: Choice<'a> + DecodeValue<'a>,
{
    algorithm.parameters.as_ref().and_then(|parameters| parameters.decode_as().ok()).ok_or(DAMAGED)
}

/// Accepts decrypted data only if it is DER, because one wrong password in 256 yields valid padding.
fn plaintext(decrypted: Option<Vec<u8>>) -> Result<Vec<u8>, &'static str> {
    decrypted.filter(|plain| AnyRef::from_der(plain).is_ok()).ok_or(WRONG_PASSWORD)
}

fn aes_cbc(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let algorithm = match key.len() {
        16 => &cipher::AES_128,
        24 => &cipher::AES_192,
        _ => &cipher::AES_256,
    };
    let key = UnboundCipherKey::new(algorithm, key).and_then(PaddedBlockDecryptingKey::cbc_pkcs7).ok()?;
    let context = DecryptionContext::Iv128(iv.try_into().ok()?);
    key.decrypt(&mut data.to_vec(), context).ok().map(|plain| plain.to_vec())
}

fn cbc<C: BlockCipherDecrypt + KeyInit>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let decryptor = cbc::Decryptor::<C>::new_from_slices(key, iv).ok()?;
    decryptor.decrypt_padded::<Pkcs7>(&mut data.to_vec()).ok().map(<[u8]>::to_vec)
}
