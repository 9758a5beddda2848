//! Loads the keystores in `testdata`, which `testdata/generate.sh` writes with OpenSSL and `keytool`. All hold
//! the key and certificates of `plain.pem`.

use std::path::{Path, PathBuf};

use config::{Secret, Store};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;

use super::material::{Material, own_keys};

fn testdata(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tls/testdata").join(name)
}

fn store(path: PathBuf, password: Option<&str>) -> Store {
    Store::File { path, password: password.map(|password| Secret(password.to_owned())) }
}

/// Returns the public half of the store's private key, followed by its certificate chain.
fn load(path: PathBuf, password: Option<&str>, key_password: Option<&str>) -> Result<Vec<Vec<u8>>, String> {
    let key_password = key_password.map(|password| Secret(password.to_owned()));
    let (chain, key) =
        own_keys(&store(path, password), key_password.as_ref()).map_err(|error| error.to_string())?.remove(0);
    let public = any_supported_type(&key).unwrap().public_key().unwrap().to_vec();
    Ok([public].into_iter().chain(chain.iter().map(|certificate| certificate.to_vec())).collect())
}

fn expected() -> Result<Vec<Vec<u8>>, String> {
    let expected = load(testdata("plain.pem"), None, None).unwrap();
    assert_eq!(expected.len(), 3);
    Ok(expected)
}

const PROTECTED: [&str; 16] = [
    "openssl.p12",
    "rc2-40.p12",
    "rc2-128.p12",
    "3des.p12",
    "mac-sha224.p12",
    "mac-sha384.p12",
    "mac-sha512.p12",
    "mac-sha512-256.p12",
    "no-mac.p12",
    "keytool.p12",
    "keytool-legacy.p12",
    "keytool.jks",
    "pbes2-aes.pem",
    "pbes2-3des-sha1.pem",
    "pbes1-3des.pem",
    "pbes1-md5-des.pem",
];

#[test]
fn every_format_loads_with_its_password_only() {
    for name in PROTECTED {
        assert_eq!(load(testdata(name), Some("secret"), None), expected(), "{name}");
        for wrong in [Some("wrong"), Some(""), None] {
            let error = load(testdata(name), wrong, None).unwrap_err();
            assert!(error.contains("password") && error.contains(name), "{error}");
        }
    }
}

#[test]
fn passwords_may_be_empty_or_not_ascii() {
    assert_eq!(load(testdata("empty-password.p12"), Some(""), None), expected());
    assert_eq!(load(testdata("empty-password.p12"), None, None), expected());
    assert_eq!(load(testdata("unicode-password.p12"), Some("gehe\u{ef}m\u{6c34}"), None), expected());
}

#[test]
fn a_key_may_have_its_own_password() {
    assert_eq!(load(testdata("key-password.jks"), Some("secret"), Some("another")), expected());
    assert_eq!(load(testdata("pbes2-aes.pem"), None, Some("secret")), expected());
}

#[test]
fn a_modified_store_fails_the_mac_check() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("modified.p12");
    // Nothing in these stores is encrypted, so only the MAC can reveal the change.
    for name in ["unencrypted.p12", "pbmac1.p12"] {
        let mut bytes = std::fs::read(testdata(name)).unwrap();
        std::fs::write(&path, [&bytes[..], b"\n"].concat()).unwrap();
        assert_eq!(load(path.clone(), Some("secret"), None), expected());
        let at = bytes.windows(9).position(|window| window == b"localhost").unwrap();
        bytes[at] = b'v';
        std::fs::write(&path, bytes).unwrap();
        let error = load(path.clone(), Some("secret"), None).unwrap_err();
        assert!(error.contains("its MAC does not match"), "{error}");
    }
}

#[test]
fn a_truststore_loads_without_a_password_if_it_is_not_encrypted() {
    let count = |name, password| Material::authorities(&store(testdata(name), password)).map(|all| all.len());
    assert_eq!(count("truststore.p12", Some("secret")).unwrap(), 1);
    assert_eq!(count("unencrypted.p12", None).unwrap(), 2);
    assert!(count("unencrypted.p12", Some("wrong")).is_err());
}

#[test]
fn a_truncated_store_is_an_error() {
    let bytes = std::fs::read(testdata("openssl.p12")).unwrap();
    assert!(
        (0..bytes.len())
            .all(|len| super::pkcs12::read(&bytes[..len], Some("secret"), Some("secret")).is_err())
    );
}

#[test]
fn an_unsupported_algorithm_is_reported_with_a_command_that_converts_the_file() {
    for (name, command) in [("rc4.p12", "`openssl pkcs12 -legacy "), ("scrypt.pem", "`openssl pkcs8 -topk8 ")]
    {
        let error = load(testdata(name), Some("secret"), None).unwrap_err();
        assert!(error.contains("unsupported algorithm") && error.contains(command), "{error}");
    }
}
