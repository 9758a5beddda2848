//! Reader for PEM files. Errors are messages for the user.

use config::decode_pem;
use rustls::pki_types::PrivateKeyDer;
use security::PemBlock;

use super::contents::Contents;
use super::encryption::{decrypt_key, decrypt_traditional};

const BROKEN: &str = "it is not valid PEM";
const END: &str = "-----END ";

/// Reads all certificates and, if there is a `key_password`, all keys.
pub(super) fn read(bytes: &[u8], key_password: Option<&str>) -> Result<Contents, &'static str> {
    let text = decode_pem(bytes).map_err(|_| "it is not in PEM, PKCS12 or JKS format")?;
    let mut contents = Contents::default();
    for part in text.split("-----BEGIN ").skip(1) {
        let (PemBlock { label, content: der }, encryption) = block(part).ok_or(BROKEN)?;
        let plain = |der: Vec<u8>, password| match encryption {
            Some(encryption) => decrypt_traditional(encryption, &der, password),
            None => Ok(der),
        };
        match (label.as_str(), key_password) {
            ("CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE", _) => {
                contents.certificates.push(der.into());
            }
            // A DSA key is not PKCS8. It is kept so that the error names it.
            ("PRIVATE KEY" | "DSA PRIVATE KEY", Some(_)) => {
                contents.keys.push(PrivateKeyDer::Pkcs8(der.into()));
            }
            ("RSA PRIVATE KEY", Some(password)) => {
                contents.keys.push(PrivateKeyDer::Pkcs1(plain(der, password)?.into()));
            }
            ("EC PRIVATE KEY", Some(password)) => {
                contents.keys.push(PrivateKeyDer::Sec1(plain(der, password)?.into()));
            }
            ("ENCRYPTED PRIVATE KEY", Some(password)) => contents.keys.push(decrypt_key(&der, password)?),
            _ => {}
        }
    }
    Ok(contents)
}

/// Parses the text after `-----BEGIN `. Also returns the `DEK-Info` header of a traditionally encrypted key.
fn block(part: &str) -> Option<(PemBlock, Option<&str>)> {
    let (label, rest) = part.split_once("-----")?;
    let headers = rest.split_once("DEK-Info:").filter(|(before, _)| !before.contains(END));
    let (encryption, body) = match headers {
        Some((_, after)) => {
            let (encryption, body) = after.trim_start().split_once(char::is_whitespace)?;
            (Some(encryption), body)
        }
        None => (None, rest),
    };
    Some((PemBlock::all(&format!("-----BEGIN {label}-----{body}"))?.pop()?, encryption))
}
