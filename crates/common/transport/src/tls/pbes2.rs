//! Decrypts password-protected keys and certificates (PBES2, RFC 8018), as written by OpenSSL 3 and by Java
//! 17 and later.

use aws_lc_rs::cipher::{AES_128, AES_256, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey};
use aws_lc_rs::iv::FixedLength;
use security::der::{Element, INTEGER, OBJECT_ID, OCTET_STRING, SEQUENCE};
use security::scram::ScramMechanism;

/// 1.2.840.113549.1.5.13
const PBES2: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x05, 0x0d];
/// 1.2.840.113549.2.9 and .11
const HMAC_SHA_256: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x02, 0x09];
const HMAC_SHA_512: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x02, 0x0b];
/// 2.16.840.1.101.3.4.1.2 and .42
const AES_128_CBC: &[u8] = &[0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x01, 0x02];
const AES_256_CBC: &[u8] = &[0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x01, 0x2a];
/// A higher count would delay startup by minutes, and indicates a corrupt file.
const ITERATIONS_MAX: i32 = 10_000_000;

pub(super) const OLD_CIPHER: &str = "it is encrypted in an old way";
const WRONG_PASSWORD: &str = "the password is wrong";

/// Decrypts `data` with the scheme that `algorithm` describes. The error is a message for the user.
pub(super) fn decrypt(algorithm: Element<'_>, data: &[u8], password: &str) -> Result<Vec<u8>, &'static str> {
    let asked = parameters(algorithm).ok_or(OLD_CIPHER)?;
    // SCRAM salts passwords with PBKDF2, so its implementation is reused here.
    let mut key = asked.hash.salt_password(password, asked.salt, asked.iterations);
    let cipher = if asked.is_long { &AES_256 } else { &AES_128 };
    key.truncate(if asked.is_long { 32 } else { 16 });
    let key = UnboundCipherKey::new(cipher, &key).and_then(PaddedBlockDecryptingKey::cbc_pkcs7);
    let mut data = data.to_vec();
    let context = DecryptionContext::Iv128(FixedLength::from(asked.start));
    let plain = key.and_then(|key| key.decrypt(&mut data, context).map(|plain| plain.to_vec()));
    plain.map_err(|_| WRONG_PASSWORD)
}

struct Parameters<'a> {
    hash: ScramMechanism,
    salt: &'a [u8],
    iterations: i32,
    is_long: bool,
    start: [u8; 16],
}

/// Parses the PBES2 parameters. Returns `None` for an unsupported scheme.
fn parameters(algorithm: Element<'_>) -> Option<Parameters<'_>> {
    let mut parts = algorithm.elements();
    parts.expect(OBJECT_ID).filter(|id| id.content == PBES2)?;
    let mut parts = parts.expect(SEQUENCE)?.elements();
    let (mut derivation, mut cipher) =
        (parts.expect(SEQUENCE)?.elements(), parts.expect(SEQUENCE)?.elements());
    derivation.expect(OBJECT_ID)?;
    let mut derivation = derivation.expect(SEQUENCE)?.elements();
    let salt = derivation.expect(OCTET_STRING)?.content;
    let digits = derivation.expect(INTEGER)?.content;
    let iterations =
        digits.iter().try_fold(0i32, |sum, byte| sum.checked_mul(256)?.checked_add(i32::from(*byte)))?;
    derivation.next_if(INTEGER);
    let hash = match derivation.expect(SEQUENCE)?.elements().expect(OBJECT_ID)?.content {
        HMAC_SHA_256 => ScramMechanism::Sha256,
        HMAC_SHA_512 => ScramMechanism::Sha512,
        _ => return None,
    };
    let is_long = match cipher.expect(OBJECT_ID)?.content {
        AES_128_CBC => false,
        AES_256_CBC => true,
        _ => return None,
    };
    let start = cipher.expect(OCTET_STRING)?.content.try_into().ok()?;
    (1..=ITERATIONS_MAX).contains(&iterations).then_some(Parameters {
        hash,
        salt,
        iterations,
        is_long,
        start,
    })
}
