//! The value of a session cookie, and the credentials that only it can decrypt.

use std::fmt;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::digest::{Digest, SHA256, digest};
use model::BrokerId;
use serde::{Deserialize, Serialize};

use crate::browser::Browser;

/// A key encrypts only one message, so the nonce can be constant.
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
        self.derive("id").as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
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
        UnboundKey::new(&AES_256_GCM, self.derive("key").as_ref()).ok().map(LessSafeKey::new)
    }

    fn derive(&self, purpose: &str) -> Digest {
        digest(&SHA256, format!("{purpose} {self}").as_bytes())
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
