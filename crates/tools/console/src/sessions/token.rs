//! The value of a session cookie, and the credentials that only it can decrypt.

use std::fmt;
use std::sync::Arc;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::digest::{Digest, SHA256, digest};
use config::Secret;
use model::BrokerId;
use serde::{Deserialize, Serialize};

use crate::browser::Browser;

/// The key for a password encrypts only one message, so the nonce can be constant.
const NONCE: [u8; NONCE_LEN] = [0; NONCE_LEN];

/// Identifies a session. Brokers store and exchange only its [`Self::id`].
pub(super) struct Token {
    /// The broker on which the user logged in.
    pub(super) owner: BrokerId,
    secret: u128,
}

#[derive(Deserialize, Serialize)]
pub(super) struct Credentials {
    pub(super) user: String,
    pub(super) password: String,
    /// The SASL mechanism's name.
    pub(super) mechanism: String,
}

impl Token {
    pub(super) fn random(owner: BrokerId) -> Self {
        Self { owner, secret: rand::random() }
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let (owner, secret) = text.split_once('.')?;
        Some(Self { owner: BrokerId(owner.parse().ok()?), secret: u128::from_str_radix(secret, 16).ok()? })
    }

    /// Returns the session's id, which reveals neither the token nor the key.
    pub(super) fn id(&self) -> String {
        hex::encode(self.derive("id"))
    }

    /// Encrypts the credentials for the browser's address. Call it once per token.
    pub(super) fn seal(&self, credentials: &Credentials, browser: Browser) -> Option<Vec<u8>> {
        let (mut bytes, nonce) = (serde_json::to_vec(credentials).ok()?, Nonce::assume_unique_for_key(NONCE));
        self.key()?.seal_in_place_append_tag(nonce, associated_data(browser), &mut bytes).ok()?;
        Some(bytes)
    }

    /// Returns `None` unless this token sealed the bytes for this browser.
    pub(super) fn open(&self, mut sealed: Vec<u8>, browser: Browser) -> Option<Credentials> {
        let nonce = Nonce::assume_unique_for_key(NONCE);
        serde_json::from_slice(self.key()?.open_in_place(nonce, associated_data(browser), &mut sealed).ok()?)
            .ok()
    }

    fn key(&self) -> Option<LessSafeKey> {
        self.key_for("key")
    }

    /// Returns the key for the bearer tokens of a user who has signed on at this browser.
    pub(super) fn bearer_key(&self, browser: Browser) -> Option<BearerKey> {
        Some(BearerKey { key: Arc::new(self.key_for("bearer")?), browser })
    }

    fn key_for(&self, purpose: &str) -> Option<LessSafeKey> {
        UnboundKey::new(&AES_256_GCM, self.derive(purpose).as_ref()).ok().map(LessSafeKey::new)
    }

    fn derive(&self, purpose: &str) -> Digest {
        digest(&SHA256, format!("{purpose} {self}").as_bytes())
    }
}

/// Encrypts each new bearer token of one session, so each message starts with a random nonce.
#[derive(Clone, Debug)]
pub(super) struct BearerKey {
    key: Arc<LessSafeKey>,
    browser: Browser,
}

impl BearerKey {
    pub(super) fn seal(&self, bearer: Secret) -> Option<Vec<u8>> {
        let (nonce, mut bytes): ([u8; NONCE_LEN], _) = (rand::random(), bearer.0.into_bytes());
        self.key
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                associated_data(self.browser),
                &mut bytes,
            )
            .ok()?;
        Some([&nonce[..], &bytes].concat())
    }

    pub(super) fn open(&self, sealed: &[u8]) -> Option<Secret> {
        let (nonce, rest) = sealed.split_first_chunk()?;
        let mut bytes = rest.to_vec();
        let opened = self
            .key
            .open_in_place(Nonce::assume_unique_for_key(*nonce), associated_data(self.browser), &mut bytes)
            .ok()?;
        String::from_utf8(opened.to_vec()).ok().map(Secret)
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:032x}", self.owner.0, self.secret)
    }
}

fn associated_data(browser: Browser) -> Aad<String> {
    Aad::from(format!("{} {}", browser.address, browser.is_hidden))
}

#[test]
fn credentials_open_only_with_their_token_and_address() {
    let browser = |address: [u8; 4]| Browser { address: address.into(), is_hidden: false };
    let (token, here) = (Token::random(BrokerId(2)), browser([192, 0, 2, 1]));
    let credentials = Credentials { user: "a".into(), password: "hunter2".into(), mechanism: "PLAIN".into() };
    let sealed = token.seal(&credentials, here).unwrap();
    assert!(!String::from_utf8_lossy(&sealed).contains("hunter2"));
    let parsed = Token::parse(&token.to_string()).unwrap();
    assert_eq!(parsed.open(sealed.clone(), here).unwrap().password, "hunter2");
    assert!(token.open(sealed.clone(), browser([192, 0, 2, 2])).is_none());
    assert!(Token::random(BrokerId(2)).open(sealed, here).is_none());
}

#[test]
fn each_bearer_token_is_sealed_with_a_new_nonce() {
    let browser = |address: [u8; 4]| Browser { address: address.into(), is_hidden: false };
    let (token, bearer) = (Token::random(BrokerId(2)), Secret("a.b.c".to_owned()));
    let key = token.bearer_key(browser([192, 0, 2, 1])).unwrap();
    let [first, second] = [(); 2].map(|()| key.seal(bearer.clone()).unwrap());
    assert_ne!(first[..NONCE_LEN], second[..NONCE_LEN]);
    assert_eq!(key.open(&second), Some(bearer));
    assert_eq!(token.bearer_key(browser([192, 0, 2, 2])).unwrap().open(&second), None);
}
