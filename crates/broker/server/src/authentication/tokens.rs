//! Token signing keys (JWKS, RFC 7517), from a file that is reloaded when it changes, or from a URL.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwap;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384,
    RSA_PKCS1_2048_8192_SHA512, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use config::{JwksLocation, Secret, TokenConfig};
use network::tls::ClientTls;
use network::web::{WebAddress, basic, without_user};
use parking_lot::Mutex;
use security::token::{Signature, TokenFault, TokenOwner, TokenRules};
use serde_json::Value;
use tokio::time::Instant;

/// First byte of an uncompressed elliptic curve point.
const POINT: u8 = 4;

/// Delay after a failed fetch.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Minimum interval between fetches triggered by a token with an unknown key, so that clients cannot flood
/// the server.
const UNKNOWN_KEY_INTERVAL: Duration = Duration::from_secs(30);

/// The keys and rules for validating tokens.
#[derive(Debug)]
pub(super) struct Tokens {
    source: Source,
    rules: TokenRules,
    keys: ArcSwap<Vec<Key>>,
}

#[derive(Debug)]
enum Source {
    File {
        path: PathBuf,
        changed: Mutex<Option<SystemTime>>,
    },
    Web {
        address: WebAddress,
        /// Basic authorization, built from the credentials in the URL.
        authorization: Option<Secret>,
        tls: Arc<ClientTls>,
        refresh: Duration,
        last: Mutex<Last>,
        has_unknown_key: AtomicBool,
    },
}

/// The last fetch.
#[derive(Clone, Copy, Debug, Default)]
struct Last {
    at: Option<Instant>,
    has_failed: bool,
}

#[derive(Debug)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with, if it names one.
    algorithm: Option<String>,
    public: Public,
}

#[derive(Debug)]
enum Public {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    P256(Vec<u8>),
    P384(Vec<u8>),
}

impl Tokens {
    /// Reads the key file. Keys from a URL are fetched later, using `tls`.
    ///
    /// # Errors
    /// The file is unreadable or has no key, or the URL is invalid.
    pub(super) fn new(
        config: &TokenConfig,
        tls: impl FnOnce() -> Result<ClientTls, String>,
    ) -> Result<Self, String> {
        let rules = config.rules.clone();
        match &config.jwks {
            JwksLocation::File(path) => {
                let changed = Mutex::new(modified(path));
                let keys = ArcSwap::from_pointee(read(path)?);
                Ok(Self { source: Source::File { path: path.clone(), changed }, rules, keys })
            }
            JwksLocation::Url(url) => {
                let (url, user) = without_user(url);
                let address = WebAddress::parse(&url).ok_or_else(|| format!("{url} is no address"))?;
                let source = Source::Web {
                    address,
                    authorization: user.map(|user| basic(&user.0)),
                    tls: Arc::new(tls()?),
                    refresh: config.refresh,
                    last: Mutex::default(),
                    has_unknown_key: AtomicBool::new(false),
                };
                Ok(Self { source, rules, keys: ArcSwap::default() })
            }
        }
    }

    /// Reloads the file if it has changed.
    ///
    /// # Errors
    /// See [`Self::new`]. The old keys stay in use.
    pub(super) fn renew(&self) -> Result<(), String> {
        let Source::File { path, changed } = &self.source else { return Ok(()) };
        let now = modified(path);
        if std::mem::replace(&mut *changed.lock(), now) != now {
            self.keys.store(read(path)?.into());
        }
        Ok(())
    }

    /// Fetches the keys from the URL if a refresh is due.
    ///
    /// # Errors
    /// The fetch failed. The old keys stay in use.
    pub(super) async fn fetch(&self) -> Result<(), String> {
        let Source::Web { address, authorization, tls, refresh, last, has_unknown_key } = &self.source else {
            return Ok(());
        };
        let Last { at, has_failed } = *last.lock();
        let wait = match has_failed {
            true => RETRY_INTERVAL,
            false if has_unknown_key.load(Ordering::Relaxed) => UNKNOWN_KEY_INTERVAL.min(*refresh),
            false => *refresh,
        };
        if at.is_some_and(|at| at.elapsed() < wait) {
            return Ok(());
        }
        let fetched = address.get(tls, authorization.as_ref()).await.map_err(|error| error.to_string());
        let keys = fetched.and_then(|document| parse(&document));
        *last.lock() = Last { at: Some(Instant::now()), has_failed: keys.is_err() };
        has_unknown_key.store(false, Ordering::Relaxed);
        self.keys.store(keys?.into());
        Ok(())
    }

    pub(super) fn owner(&self, token: &str, now_s: i64) -> Result<TokenOwner, TokenFault> {
        let keys = self.keys.load();
        let owner = self.rules.owner(token, now_s, |signature| verify(&keys, signature));
        if let (Err(TokenFault::UnknownKey), Source::Web { has_unknown_key, .. }) = (&owner, &self.source) {
            has_unknown_key.store(true, Ordering::Relaxed);
        }
        owner
    }
}

fn modified(path: &PathBuf) -> Option<SystemTime> {
    fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

fn read(path: &PathBuf) -> Result<Vec<Key>, String> {
    let text = fs::read(path).map_err(|error| error.to_string());
    text.and_then(|text| parse(&text)).map_err(|reason| format!("{}: {reason}", path.display()))
}

fn parse(document: &[u8]) -> Result<Vec<Key>, String> {
    let parsed: Value = serde_json::from_slice(document).map_err(|error| format!("no JSON: {error}"))?;
    let listed = parsed.get("keys").and_then(Value::as_array);
    let keys: Vec<Key> = listed.into_iter().flatten().filter_map(key).collect();
    if keys.is_empty() { Err("it is no JWKS with a key of RSA, P-256 or P-384".to_owned()) } else { Ok(keys) }
}

/// Parses a key. Returns `None` for an unsupported kind.
fn key(jwk: &Value) -> Option<Key> {
    let text = |name: &str| jwk.get(name).and_then(Value::as_str);
    let bytes = |name: &str| URL_SAFE_NO_PAD.decode(text(name)?).ok();
    let point = || Some([vec![POINT], bytes("x")?, bytes("y")?].concat());
    let public = match (text("kty")?, text("crv")) {
        ("RSA", _) => Public::Rsa { modulus: bytes("n")?, exponent: bytes("e")? },
        ("EC", Some("P-256")) => Public::P256(point()?),
        ("EC", Some("P-384")) => Public::P384(point()?),
        _ => return None,
    };
    let is_for_signing = text("use").is_none_or(|purpose| purpose == "sig");
    let own = |name: &str| text(name).map(str::to_owned);
    is_for_signing.then(|| Key { id: own("kid"), algorithm: own("alg"), public })
}

fn verify(keys: &[Key], signature: Signature<'_>) -> Result<(), TokenFault> {
    let is_meant = |key: &&Key| match signature.key_id {
        Some(id) => key.id.as_deref() == Some(id),
        None => keys.len() == 1,
    };
    let key = keys.iter().find(is_meant).ok_or(TokenFault::UnknownKey)?;
    if key.algorithm.as_deref().is_some_and(|only| only != signature.algorithm) {
        return Err(TokenFault::Algorithm);
    }
    let Signature { signed, signature: bytes, .. } = signature;
    let verified = match (&key.public, signature.algorithm) {
        (Public::Rsa { modulus, exponent }, algorithm) => {
            let parameters: &RsaParameters = match algorithm {
                "RS256" => &RSA_PKCS1_2048_8192_SHA256,
                "RS384" => &RSA_PKCS1_2048_8192_SHA384,
                "RS512" => &RSA_PKCS1_2048_8192_SHA512,
                _ => return Err(TokenFault::Algorithm),
            };
            RsaPublicKeyComponents { n: modulus, e: exponent }.verify(parameters, signed, bytes)
        }
        (Public::P256(point), "ES256") => {
            UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(signed, bytes)
        }
        (Public::P384(point), "ES384") => {
            UnparsedPublicKey::new(&ECDSA_P384_SHA384_FIXED, point).verify(signed, bytes)
        }
        _ => return Err(TokenFault::Algorithm),
    };
    verified.map_err(|_| TokenFault::Signature)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_password_is_redacted() {
        let rules =
            TokenRules { audiences: Vec::new(), issuer: None, user_claim: "sub".to_owned(), clock_skew_s: 0 };
        let jwks = JwksLocation::Url("https://me:sesame@issuer/a b".to_owned());
        let config = TokenConfig { jwks, refresh: Duration::ZERO, rules };
        let error = Tokens::new(&config, || Err("there is no TLS".to_owned())).unwrap_err();
        assert_eq!(error, "https://issuer/a b is no address");
    }

    #[test]
    fn cve_2026_110985_unsigned_token_is_rejected() {
        let keys = parse(br#"{"keys": [{"kty": "RSA", "n": "AQAB", "e": "AQAB"}]}"#).unwrap();
        for algorithm in ["none", "None", "", "HS256"] {
            let signature = Signature { algorithm, key_id: None, signed: b"a.b", signature: b"" };
            assert_eq!(verify(&keys, signature), Err(TokenFault::Algorithm), "{algorithm}");
        }
        assert!(parse(br#"{"keys": []}"#).is_err());
    }
}
