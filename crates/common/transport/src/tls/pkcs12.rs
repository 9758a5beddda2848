//! Reader for PKCS12 keystores (RFC 7292). The file's MAC is not verified: corrupt data fails to decrypt or
//! to parse as a certificate.

use rustls::pki_types::PrivateKeyDer;
use security::der::{Element, Elements, OBJECT_ID, OCTET_STRING, SEQUENCE};

use super::contents::Contents;
use super::pbes2::decrypt;

const EXPLICIT: u8 = 0xa0;
const IMPLICIT: u8 = 0x80;
/// 1.2.840.113549.1.7.6; other content is not encrypted.
const ENCRYPTED_DATA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x07, 0x06];
/// 1.2.840.113549.1.12.10.1, followed by the bag type.
const BAG: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x0c, 0x0a, 0x01];
const KEY: u8 = 1;
const ENCRYPTED_KEY: u8 = 2;
const CERTIFICATE: u8 = 3;
const BROKEN: &str = "it is no whole PKCS12 store";

/// Reads all keys and certificates. The error is a message for the user.
pub(super) fn read(bytes: &[u8], password: &str, key_password: &str) -> Result<Contents, &'static str> {
    let mut store = Elements(bytes).expect(SEQUENCE).ok_or(BROKEN)?.elements();
    let _version = store.next();
    let safe = store.expect(SEQUENCE).and_then(data).ok_or(BROKEN)?;
    let mut contents = Contents::default();
    for part in Elements(safe).expect(SEQUENCE).ok_or(BROKEN)?.elements() {
        let is_encrypted = part.elements().next().is_some_and(|kind| kind.content == ENCRYPTED_DATA);
        let bags = if is_encrypted {
            let (algorithm, encrypted) = encrypted_data(part).ok_or(BROKEN)?;
            decrypt(algorithm, encrypted, password)?
        } else {
            data(part).ok_or(BROKEN)?.to_vec()
        };
        for bag in Elements(&bags).expect(SEQUENCE).ok_or(BROKEN)?.elements() {
            add(&mut contents, bag, key_password)?;
        }
    }
    Ok(contents)
}

/// `SEQUENCE { data, [0] OCTET STRING }`
fn data<'a>(info: Element<'a>) -> Option<&'a [u8]> {
    let mut parts = info.elements();
    parts.expect(OBJECT_ID)?;
    Some(parts.expect(EXPLICIT)?.elements().expect(OCTET_STRING)?.content)
}

/// `SEQUENCE { encryptedData, [0] SEQUENCE { version, SEQUENCE { data, algorithm, [0] bytes } } }`
fn encrypted_data<'a>(info: Element<'a>) -> Option<(Element<'a>, &'a [u8])> {
    let mut parts = info.elements();
    parts.expect(OBJECT_ID)?;
    let mut parts = parts.expect(EXPLICIT)?.elements().expect(SEQUENCE)?.elements();
    let _version = parts.next()?;
    let mut parts = parts.expect(SEQUENCE)?.elements();
    parts.expect(OBJECT_ID)?;
    Some((parts.expect(SEQUENCE)?, parts.expect(IMPLICIT)?.content))
}

fn add(contents: &mut Contents, bag: Element<'_>, password: &str) -> Result<(), &'static str> {
    let mut parts = bag.elements();
    let kind = parts.expect(OBJECT_ID).and_then(|id| id.content.strip_prefix(BAG)).ok_or(BROKEN)?;
    let value = parts.expect(EXPLICIT).and_then(|value| value.elements().next()).ok_or(BROKEN)?;
    match *kind {
        [KEY] => contents.keys.push(PrivateKeyDer::Pkcs8(value.whole.to_vec().into())),
        [ENCRYPTED_KEY] => contents.keys.push(encrypted_key(value, password)?),
        [CERTIFICATE] => {
            let mut parts = value.elements();
            parts.expect(OBJECT_ID).ok_or(BROKEN)?;
            let certificate = parts.expect(EXPLICIT).and_then(|value| value.elements().expect(OCTET_STRING));
            contents.certificates.push(certificate.ok_or(BROKEN)?.content.to_vec().into());
        }
        _ => {}
    }
    Ok(())
}

/// Decrypts `SEQUENCE { algorithm, OCTET STRING }`, which also occurs on its own in PEM files.
pub(super) fn encrypted_key(
    info: Element<'_>,
    password: &str,
) -> Result<PrivateKeyDer<'static>, &'static str> {
    let mut parts = info.elements();
    let (algorithm, data) =
        (parts.expect(SEQUENCE).ok_or(BROKEN)?, parts.expect(OCTET_STRING).ok_or(BROKEN)?);
    Ok(PrivateKeyDer::Pkcs8(decrypt(algorithm, data.content, password)?.into()))
}
