//! Handshakes in memory between our client and server, with the files that `testdata/chains/generate.sh` writes.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::{ClientAuth, Secret, Store, TlsConfig, TlsVersion};
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, Connection, ServerConnection};

use super::settings::{client_config, server_config};
use super::{ClientTls, Material, ServerTls, describe};

const UNTRUSTED: &str = "is not from a trusted CA";
const WRONG_HOST: &str = "is not valid for the host";

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tls/testdata/chains").join(name)
}

fn store(name: &str) -> Option<Store> {
    Some(Store::File { path: path(name), password: Some(Secret("secret".to_owned())) })
}

fn settings(keystore: &str, truststore: &str) -> TlsConfig {
    TlsConfig {
        listener: "test".to_owned(),
        keystore: store(keystore),
        key_password: (keystore == "both.jks").then(|| Secret("another".to_owned())),
        truststore: store(truststore),
        revocations: None,
        client_auth: ClientAuth::Required,
        versions: vec![TlsVersion::V12, TlsVersion::V13],
        cipher_suites: Vec::new(),
        principals: security::PrincipalMapping::parse("DEFAULT").unwrap(),
        allow_dn_changes: false,
        allow_san_changes: false,
        checks_host_names: true,
    }
}

/// One side of a handshake.
struct Side {
    config: TlsConfig,
    /// Changes the key material after it is loaded, as a dishonest peer would.
    alter: fn(&mut Material),
}

impl Side {
    fn presenting(keystore: &str) -> Self {
        Self { config: settings(keystore, "ca.pem"), alter: |_| {} }
    }

    fn trusting(truststore: &str) -> Self {
        Self { config: settings("v1.pem", truststore), alter: |_| {} }
    }

    fn with_crls(mut self) -> Self {
        self.config.revocations = Some(path("ca.crl"));
        self
    }

    fn material(&self) -> Material {
        let mut material = Material::load(&self.config).unwrap();
        (self.alter)(&mut material);
        material
    }
}

/// Returns the first error of either side.
fn handshake(client: &Side, server: &Side, host: &str, version: TlsVersion) -> Result<(), String> {
    let config = TlsConfig { versions: vec![version], ..client.config.clone() };
    let host = ServerName::try_from(host.to_owned()).unwrap();
    let client = ClientConnection::new(client_config(&config, client.material()).unwrap(), host);
    let server = ServerConnection::new(server_config(&server.config, server.material()).unwrap());
    let (mut from, mut to): (Connection, Connection) = (client.unwrap().into(), server.unwrap().into());
    while from.is_handshaking() || to.is_handshaking() {
        let mut bytes = Vec::new();
        while from.wants_write() {
            from.write_tls(&mut bytes).unwrap();
        }
        assert!(!bytes.is_empty(), "the handshake is stalled");
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            to.read_tls(&mut rest).unwrap();
            to.process_new_packets().map_err(|error| describe(&error))?;
        }
        std::mem::swap(&mut from, &mut to);
    }
    assert!(from.peer_certificates().is_some() && to.peer_certificates().is_some());
    Ok(())
}

/// Returns the results with `peer` as the server and as the client, in both TLS versions.
fn in_every_role(peer: &Side, verifier: &Side) -> Vec<Result<(), String>> {
    let both = |version| {
        [handshake(verifier, peer, "localhost", version), handshake(peer, verifier, "localhost", version)]
    };
    [TlsVersion::V12, TlsVersion::V13].into_iter().flat_map(both).collect()
}

#[track_caller]
fn assert_accepted(peer: &Side, verifier: &Side) {
    let results = in_every_role(peer, verifier);
    assert!(results.iter().all(Result::is_ok), "{:?}: {results:?}", peer.config.keystore);
}

#[track_caller]
fn assert_rejected(peer: &Side, verifier: &Side, reason: &str) {
    for result in in_every_role(peer, verifier) {
        let is_expected = result.as_ref().is_err_and(|error| error.contains(reason));
        assert!(is_expected, "{:?}: {result:?}", peer.config.keystore);
    }
}

#[test]
fn certificates_that_java_accepts_work_in_every_role() {
    for (keystore, truststore) in [
        ("v1.pem", "ca.pem"),
        ("v1-rsa.pem", "ca.pem"),
        ("v1-under-v1.pem", "ca-v1.pem"),
        ("v1-under-intermediate.pem", "ca.pem"),
        ("ca-true.pem", "ca.pem"),
        ("ip-name-only.pem", "ca.pem"),
        ("any-purpose.pem", "ca.pem"),
    ] {
        assert_accepted(&Side::presenting(keystore), &Side::trusting(truststore));
    }
}

/// Returns a side whose truststore holds only the leaf certificate of `keystore`.
fn pinning(keystore: &str) -> Side {
    Side { alter: |material| material.trusted.as_mut().unwrap().truncate(1), ..Side::trusting(keystore) }
}

#[test]
fn a_certificate_in_the_truststore_needs_no_ca() {
    for name in ["v1-self-signed.pem", "ca-true-self-signed.pem", "self-signed.jks", "v1.pem", "sha1.pem"] {
        assert_accepted(&Side::presenting(name), &pinning(name));
        assert_rejected(&Side::presenting(name), &Side::trusting("ca-v1.pem"), UNTRUSTED);
    }
    // The same subject with another key.
    assert_rejected(&Side::presenting("v1-self-signed.pem"), &pinning("self-signed.jks"), UNTRUSTED);
    let (peer, verifier) = (Side::presenting("v1-self-signed.pem"), pinning("ca-true-self-signed.pem"));
    assert_rejected(&peer, &verifier, "invalid signature");
}

#[test]
fn an_invalid_certificate_is_rejected_even_if_it_is_in_the_truststore() {
    for (name, reason) in [
        ("expired.pem", "expired at 2021-01-01"),
        ("not-yet-valid.pem", "not valid before 2110-01-01"),
        ("wrong-purpose.pem", "extended key usage without"),
        ("no-signing.pem", "key usage without digitalSignature"),
        ("critical-extension.pem", "unsupported critical extension"),
    ] {
        assert_rejected(&Side::presenting(name), &Side::trusting("ca.pem"), reason);
        assert_rejected(&Side::presenting(name), &pinning(name), reason);
    }
}

#[test]
fn an_invalid_chain_is_rejected() {
    for (name, reason) in [
        ("wrong-signer.pem", "invalid signature"),
        ("v1-under-v1.pem", UNTRUSTED),
        ("under-too-deep.pem", "path length"),
        ("under-intermediate-v1.pem", "CN=intermediate-v1, which is not a CA"),
        ("under-not-ca.pem", "CN=not-ca, which is not a CA"),
        ("under-no-cert-sign.pem", "CN=no-cert-sign, which is not a CA"),
        ("sha1.pem", "signed with SHA-1, which is not supported; sign it again with `openssl"),
    ] {
        assert_rejected(&Side::presenting(name), &Side::trusting("ca.pem"), reason);
    }
}

#[test]
fn a_leaf_in_the_truststore_cannot_issue_certificates() {
    assert_rejected(&Side::presenting("under-pinned.pem"), &pinning("v1.pem"), "which is not a CA");
    for name in ["under-not-ca.pem", "under-no-cert-sign.pem", "under-intermediate-v1.pem"] {
        let only_issuer = |material: &mut Material| {
            material.trusted = material.trusted.take().map(|chain| vec![chain[1].clone()]);
        };
        let verifier = Side { alter: only_issuer, ..Side::trusting(name) };
        assert_rejected(&Side::presenting(name), &verifier, "which is not a CA");
    }
}

fn change_leaf(material: &mut Material, change: impl Fn(&[u8]) -> Vec<u8>) {
    let leaf = &mut material.own.as_mut().unwrap().0[0];
    *leaf = change(leaf).into();
}

#[test]
fn the_signature_covers_the_certificate_as_it_was_sent() {
    let converted: fn(&mut Material) = |material| {
        change_leaf(material, |der| {
            security::certificate::X509::parse(der).unwrap().to_end_entity(true).unwrap()
        });
    };
    for name in ["v1.pem", "ca-true.pem"] {
        let peer = Side { alter: converted, ..Side::presenting(name) };
        assert_rejected(&peer, &Side::trusting("ca.pem"), "invalid signature");
    }
}

#[test]
fn changing_any_byte_of_a_certificate_invalidates_it() {
    let material = Side::presenting("v1.pem").material();
    let algorithms = rustls::crypto::aws_lc_rs::default_provider().signature_verification_algorithms;
    let trust = super::trust::Trust::new(&material.trusted.unwrap(), &[], algorithms).unwrap();
    let now = rustls::pki_types::UnixTime::now();
    let verify = |der: Vec<u8>| trust.verify(super::trust::Peer::Client, &der.into(), &[], now);
    let leaf = material.own.unwrap().0[0].to_vec();
    assert_eq!(verify(leaf.clone()), Ok(()));
    assert!(verify([&leaf[..], &[0]].concat()).is_err());
    for at in 0..leaf.len() {
        let mut changed = leaf.clone();
        changed[at] ^= 1;
        assert!(verify(changed).is_err(), "byte {at}");
    }
}

#[test]
fn a_handshake_signed_with_another_key_is_rejected() {
    let other_key: fn(&mut Material) = |material| {
        material.own.as_mut().unwrap().1 = Side::presenting("revoked.pem").material().own.unwrap().1;
    };
    for (name, truststore) in [("v1.pem", "ca.pem"), ("ca-true-self-signed.pem", "ca-true-self-signed.pem")] {
        let peer = Side { alter: other_key, ..Side::presenting(name) };
        assert_rejected(&peer, &Side::trusting(truststore), "does not match a signature in the handshake");
    }
}

#[test]
fn the_common_name_counts_only_without_dns_names_and_never_for_addresses() {
    let connect =
        |client: &Side, name, host| handshake(client, &Side::presenting(name), host, TlsVersion::V13);
    let mut client = Side::trusting("ca.pem");
    for (name, host) in [
        ("wildcard.pem", "a.example.org"),
        ("other-dns-name.pem", "other"),
        ("ip-name-only.pem", "127.0.0.2"),
    ] {
        assert_eq!(connect(&client, name, host), Ok(()), "{name}");
    }
    for (name, host, reason) in [
        ("v1.pem", "other", "is not valid for the host other (it names localhost)"),
        ("v1.pem", "127.0.0.1", WRONG_HOST),
        ("address-in-cn.pem", "127.0.0.1", WRONG_HOST),
        ("other-dns-name.pem", "localhost", WRONG_HOST),
        ("wildcard.pem", "a.b.example.org", WRONG_HOST),
        ("outside-constraints.pem", "localhost", "name constraints"),
    ] {
        let error = connect(&client, name, host).unwrap_err();
        assert!(error.contains(reason), "{name}: {error}");
    }
    assert!(connect(&pinning("v1.pem"), "v1.pem", "other").unwrap_err().contains(WRONG_HOST));
    client.config.checks_host_names = false;
    assert_eq!(connect(&client, "v1.pem", "other"), Ok(()));
    assert!(connect(&client, "wrong-signer.pem", "other").is_err());
}

#[test]
fn revocation_applies_to_version_1_certificates() {
    let verifier = Side::trusting("ca.pem").with_crls();
    assert_accepted(&Side::presenting("v1.pem"), &verifier);
    assert_accepted(&Side::presenting("revoked.pem"), &Side::trusting("ca.pem"));
    assert_rejected(&Side::presenting("revoked.pem"), &verifier, "is revoked");
    assert_rejected(&Side::presenting("v1-under-intermediate.pem"), &verifier, "is revoked");
    // This truststore has both the certificate and its CA.
    assert_rejected(
        &Side::presenting("revoked.pem"),
        &Side::trusting("revoked.pem").with_crls(),
        "is revoked",
    );
    assert_accepted(&Side::presenting("self-signed.jks"), &pinning("self-signed.jks").with_crls());
}

#[test]
fn only_clients_need_a_crl_from_their_ca() {
    let (peer, verifier) = (Side::presenting("v1-under-v1.pem"), Side::trusting("ca-v1.pem").with_crls());
    assert_eq!(handshake(&verifier, &peer, "localhost", TlsVersion::V13), Ok(()));
    let error = handshake(&peer, &verifier, "localhost", TlsVersion::V13).unwrap_err();
    assert!(error.contains("cannot be checked for revocation"), "{error}");
}

#[test]
fn one_store_serves_as_keystore_and_truststore() {
    for name in ["both.jks", "both.p12"] {
        let node = Side { config: settings(name, name), alter: |_| {} };
        assert_accepted(&node, &node);
        assert_accepted(&Side::presenting("v1-under-v1.pem"), &node);
        // `ca` is only in the chain of the store's key.
        assert_rejected(&Side::presenting("v1-rsa.pem"), &node, UNTRUSTED);
    }
}

#[test]
fn a_keystore_may_have_several_keys() {
    // It also has the CA's key, an expired certificate and a key that is too short.
    let peer = Side::presenting("aliases.jks");
    for truststore in ["ca.pem", "ca-v1.pem"] {
        assert_eq!(handshake(&peer, &Side::trusting(truststore), "localhost", TlsVersion::V13), Ok(()));
    }
    let both_cas = |material: &mut Material| {
        material.trusted.as_mut().unwrap().extend(Side::trusting("ca-v1.pem").material().trusted.unwrap());
    };
    assert_accepted(&peer, &Side { alter: both_cas, ..Side::trusting("ca.pem") });
}

#[test]
fn a_ca_key_does_not_replace_an_unusable_key() {
    let read = |name| std::fs::read_to_string(path(name)).unwrap();
    let keystore = Some(Store::Inline(Secret(read("rsa-1024.pem") + &read("ca-true-self-signed.pem"))));
    let error = Material::load(&TlsConfig { keystore, ..settings("v1.pem", "ca.pem") }).unwrap_err();
    assert!(error.to_string().contains("an RSA key of 1024 bits"), "{error}");
}

#[test]
fn pem_blocks_may_come_in_any_order_among_other_text() {
    let read = |name| std::fs::read_to_string(path(name)).unwrap();
    let text = read("v1-under-intermediate.pem") + &read("ca-v1.pem");
    let blocks: Vec<&str> = text.split("-----BEGIN ").skip(1).collect();
    let reversed: Vec<String> = blocks
        .iter()
        .rev()
        .map(|block| format!("Bag Attributes\n    friendlyName: a\n-----BEGIN {block}"))
        .collect();
    let mut peer = Side::presenting("v1-under-intermediate.pem");
    let expected = peer.material().own;
    peer.config.keystore = Some(Store::Inline(Secret(reversed.concat().replace('\n', "\r\n"))));
    assert_eq!(peer.material().own, expected);
}

#[test]
fn traditionally_encrypted_keys_load_with_their_password_only() {
    for name in ["traditional-aes128.pem", "traditional-aes256.pem", "traditional-des3.pem"] {
        assert_accepted(&Side::presenting(name), &Side::trusting("ca.pem"));
        let config = TlsConfig { key_password: Some(Secret("wrong".to_owned())), ..settings(name, name) };
        assert!(Material::load(&config).unwrap_err().to_string().contains("the password is wrong"));
    }
}

#[test]
fn a_jks_store_is_checked_for_integrity_if_its_password_is_set() {
    let dir = tempfile::tempdir().unwrap();
    let modified = dir.path().join("modified.jks");
    let mut bytes = std::fs::read(path("both.jks")).unwrap();
    let at = bytes.windows(9).position(|window| window == b"localhost").unwrap();
    bytes[at] = b'v';
    std::fs::write(&modified, bytes).unwrap();
    let load = |path: &Path, password: Option<&str>| {
        let password = password.map(|password| Secret(password.to_owned()));
        Material::authorities(&Store::File { path: path.to_owned(), password })
            .map_err(|error| error.to_string())
    };
    assert!(load(&modified, None).is_ok());
    assert!(load(&modified, Some("secret")).unwrap_err().contains("integrity hash"));
    assert!(load(&path("both.jks"), Some("wrong")).unwrap_err().contains("integrity hash"));
}

#[test]
fn unsupported_files_are_reported_with_a_command() {
    let error = |config| ServerTls::new(config).unwrap_err().to_string();
    for (name, problem, command) in [
        ("rsa-1024.pem", "an RSA key of 1024 bits", "`openssl req -new"),
        ("secp256k1.pem", "a curve other than", "`openssl req -new"),
        ("dsa.jks", "a DSA key", "`keytool -genkeypair"),
        ("store.jceks", "JCEKS", "`keytool -importkeystore"),
    ] {
        let error = error(settings(name, "ca.pem"));
        assert!(error.contains(name) && error.contains(problem) && error.contains(command), "{error}");
    }
    let old_crl = TlsConfig { revocations: Some(path("version-1.crl")), ..settings("v1.pem", "ca.pem") };
    assert!(error(old_crl).contains("crlnumber"));
    let read = |name| std::fs::read_to_string(path(name)).unwrap();
    let mismatched = read("v1.pem").split("-----BEGIN CERT").next().unwrap().to_owned() + &read("ca.pem");
    let keystore = Some(Store::Inline(Secret(mismatched)));
    assert!(error(TlsConfig { keystore, ..settings("v1.pem", "ca.pem") }).contains("matches none"));
    let short_key: fn(&mut Material) = |material| {
        change_leaf(material, |_| {
            Material::authorities(&store("rsa-1024.pem").unwrap()).unwrap()[0].to_vec()
        });
    };
    let peer = Side { alter: short_key, ..Side::presenting("v1-rsa.pem") };
    assert_rejected(&peer, &Side::trusting("ca.pem"), "CN=localhost has an RSA key of 1024 bits");
}

#[test]
fn unsupported_cipher_suites_are_skipped() {
    let mut server = Side::presenting("v1-rsa.pem");
    server.config.cipher_suites = vec!["SSL_RSA_WITH_3DES_EDE_CBC_SHA".to_owned()];
    let error = ServerTls::new(server.config.clone()).unwrap_err().to_string();
    assert!(error.contains("supported: TLS_AES_256_GCM_SHA384"), "{error}");
    server.config.cipher_suites.push("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256".to_owned());
    assert_eq!(handshake(&Side::trusting("ca.pem"), &server, "localhost", TlsVersion::V12), Ok(()));
}

#[test]
fn a_version_1_certificate_can_be_rotated() {
    const NOW_S: i64 = 1_800_000_000;
    let tls = ClientTls::new(settings("v1.pem", "ca.pem")).unwrap();
    let before = tls.current();
    assert!(tls.renew(settings("expired.pem", "ca.pem"), NOW_S).is_err());
    assert!(Arc::ptr_eq(&before, &tls.current()));
    assert!(tls.renew(settings("v1-under-intermediate.pem", "ca.pem"), NOW_S).unwrap());
    assert_eq!(tls.certificate().unwrap().issuer, "CN=intermediate");
}

#[test]
fn a_directory_with_a_key_and_a_certificate_is_a_keystore_and_is_reloaded() {
    const NOW_S: i64 = 1_800_000_000;
    let dir = tempfile::tempdir().unwrap();
    let install = |name: &str| {
        let pem = std::fs::read_to_string(path(name)).unwrap();
        let (key, chain) = pem.split_at(pem.find("-----BEGIN CERTIFICATE").unwrap());
        std::fs::write(dir.path().join("tls.key"), key.trim_end()).unwrap();
        std::fs::write(dir.path().join("tls.crt"), chain).unwrap();
    };
    let keystore = Some(Store::File { path: dir.path().to_owned(), password: None });
    let config = TlsConfig { keystore, ..settings("v1.pem", "ca.pem") };
    assert!(ClientTls::new(config.clone()).unwrap_err().to_string().contains("tls.key"));
    install("v1.pem");
    let tls = ClientTls::new(config.clone()).unwrap();
    assert!(!tls.renew(config.clone(), NOW_S).unwrap());
    install("v1-under-intermediate.pem");
    assert!(tls.renew(config, NOW_S).unwrap());
    assert_eq!(tls.certificate().unwrap().issuer, "CN=intermediate");
}
