//! Parses a JSON Web Key Set (RFC 7517) and verifies signatures with it (RFC 7518, RFC 8037).
//!
//! This uses aws-lc-rs directly. `jsonwebtoken`, the usual JWT library for it, lacks ES512, which Kafka
//! accepts. We would also still have to select the keys and repair their encodings, which is most of this file.

use std::fmt;
use std::ops::RangeInclusive;

use aws_lc_rs::hmac;
use aws_lc_rs::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use security::token::{Signature, TokenFault};
use serde_json::Value;

pub(super) const NO_KEYS: &str = "the JWKS has no usable signing key";

/// Limit on the keys that are tried for one token, which need not name its key.
const CANDIDATES_MAX: usize = 16;
/// Limit on the skipped keys that are reported.
const SKIPPED_MAX: usize = 8;
const RSA_MODULUS_BYTES: RangeInclusive<usize> = 256..=1024;
/// First byte of an uncompressed elliptic curve point.
const UNCOMPRESSED: u8 = 4;

#[derive(Default, PartialEq, Eq)]
pub(super) struct KeySet {
    keys: Vec<Key>,
    /// The reasons why signing keys are unusable, with their IDs.
    skipped: Vec<String>,
}

/// Whether symmetric keys are used. Anyone who can download one can forge tokens with it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Secrets {
    Accepted,
    Skipped,
}

#[derive(PartialEq, Eq)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with (RFC 8725, 3.1), if it names one.
    algorithm: Option<String>,
    material: Material,
}

#[derive(PartialEq, Eq)]
enum Material {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Point { curve: String, point: Vec<u8> },
    Secret(Vec<u8>),
}

#[derive(Clone, Copy)]
enum Algorithm {
    Rsa(&'static RsaParameters),
    /// An algorithm and the name of its curve.
    Curve(&'static dyn VerificationAlgorithm, &'static str),
    Hmac(hmac::Algorithm),
}

impl KeySet {
    /// Parses a JWKS. Unusable keys are skipped (RFC 7517, 5), so the result may be empty.
    pub(super) fn parse(document: &[u8], secrets: Secrets) -> Result<Self, String> {
        let document: Value =
            serde_json::from_slice(document).map_err(|error| format!("the JWKS is not JSON: {error}"))?;
        let Some(listed) = document["keys"].as_array() else {
            return Err(match document["jwks_uri"].as_str() {
                Some(url) => format!("this is an OpenID discovery document; the JWKS is at {url:?}"),
                None => "the document is not a JWKS: it has no list of keys".to_owned(),
            });
        };
        let mut set = Self::default();
        for jwk in listed.iter().filter(|jwk| is_for_signatures(jwk)) {
            match Key::parse(jwk, secrets) {
                Ok(key) => set.keys.push(key),
                Err(_) if set.skipped.len() == SKIPPED_MAX => {}
                Err(reason) => set.skipped.push(format!("kid {}: {reason}", jwk["kid"])),
            }
        }
        Ok(set)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn skipped(&self) -> &[String] {
        &self.skipped
    }

    /// Verifies a signature with the keys that have its key ID, or with all keys if it has none. Keys that
    /// the token itself carries or links to (`jwk`, `jku`, `x5c`, `x5u`) are never used.
    pub(super) fn verify(&self, signature: Signature<'_>) -> Result<(), TokenFault> {
        let algorithm = Algorithm::from_name(signature.algorithm).ok_or(TokenFault::Algorithm)?;
        let is_named = |key: &&Key| {
            signature.key_id.is_none_or(|id| key.id.as_deref() == Some(id))
                && key.algorithm.as_deref().is_none_or(|only| only == signature.algorithm)
        };
        let results = self.keys.iter().filter(is_named).filter_map(|key| key.verify(algorithm, signature));
        let mut fault = TokenFault::UnknownKey;
        for is_valid in results.take(CANDIDATES_MAX) {
            if is_valid {
                return Ok(());
            }
            fault = TokenFault::Signature;
        }
        Err(fault)
    }
}

/// Prints only the IDs, because a key may be secret.
impl fmt::Debug for KeySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.keys.iter().map(|key| key.id.as_deref().unwrap_or_default())).finish()
    }
}

fn is_for_signatures(jwk: &Value) -> bool {
    let may_verify = |operations: &Vec<Value>| operations.iter().any(|operation| operation == "verify");
    let is_for_encryption =
        |name: &str| ["RSA-OAEP", "RSA1_5", "ECDH-"].iter().any(|start| name.starts_with(start));
    jwk["use"].as_str().is_none_or(|purpose| purpose == "sig")
        && jwk["key_ops"].as_array().is_none_or(may_verify)
        && !jwk["alg"].as_str().is_some_and(is_for_encryption)
}

impl Key {
    fn parse(jwk: &Value, secrets: Secrets) -> Result<Self, String> {
        let curve = jwk["crv"].as_str().unwrap_or_default();
        let on_curve = |point: Vec<u8>| Material::Point { curve: curve.to_owned(), point };
        let material = match (jwk["kty"].as_str().unwrap_or_default(), curve) {
            ("RSA", _) => {
                let (modulus, exponent) = (integer(jwk, "n")?, integer(jwk, "e")?);
                if !RSA_MODULUS_BYTES.contains(&modulus.len()) {
                    return Err(format!("an RSA key needs 2048 to 8192 bits, not {}", modulus.len() * 8));
                }
                Material::Rsa { modulus, exponent }
            }
            ("EC", "P-256") => on_curve(point(jwk, 32)?),
            ("EC", "P-384") => on_curve(point(jwk, 48)?),
            ("EC", "P-521") => on_curve(point(jwk, 66)?),
            ("OKP", "Ed25519") => on_curve(bytes(jwk, "x")?),
            ("oct", _) if secrets == Secrets::Accepted => Material::Secret(bytes(jwk, "k")?),
            ("oct", _) => return Err("a symmetric key is only accepted from a file".to_owned()),
            ("EC" | "OKP", _) => return Err(format!("the curve {curve:?} is not supported")),
            (kind, _) => return Err(format!("the key type {kind:?} is not supported")),
        };
        // Some providers put a name such as "RSA" here, which restricts nothing.
        let algorithm = jwk["alg"].as_str().filter(|name| Algorithm::from_name(name).is_some());
        Ok(Self {
            id: jwk["kid"].as_str().map(str::to_owned),
            algorithm: algorithm.map(str::to_owned),
            material,
        })
    }

    /// Returns whether the signature is valid, or `None` if this key does not suit the algorithm.
    fn verify(
        &self,
        algorithm: Algorithm,
        Signature { signed, signature, .. }: Signature<'_>,
    ) -> Option<bool> {
        let result = match (algorithm, &self.material) {
            (Algorithm::Rsa(parameters), Material::Rsa { modulus, exponent }) => {
                RsaPublicKeyComponents { n: modulus, e: exponent }.verify(parameters, signed, signature)
            }
            (Algorithm::Curve(algorithm, needed), Material::Point { curve, point }) if curve == needed => {
                UnparsedPublicKey::new(algorithm, point).verify(signed, signature)
            }
            // RFC 7518, 3.2: the key must be at least as long as the hash.
            (Algorithm::Hmac(algorithm), Material::Secret(secret))
                if secret.len() >= algorithm.digest_algorithm().output_len() =>
            {
                hmac::verify(&hmac::Key::new(algorithm, secret), signed, signature)
            }
            _ => return None,
        };
        Some(result.is_ok())
    }
}

impl Algorithm {
    fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "RS256" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Curve(&signature::ECDSA_P256_SHA256_FIXED, "P-256"),
            "ES384" => Self::Curve(&signature::ECDSA_P384_SHA384_FIXED, "P-384"),
            "ES512" => Self::Curve(&signature::ECDSA_P521_SHA512_FIXED, "P-521"),
            "EdDSA" | "Ed25519" => Self::Curve(&signature::ED25519, "Ed25519"),
            "HS256" => Self::Hmac(hmac::HMAC_SHA256),
            "HS384" => Self::Hmac(hmac::HMAC_SHA384),
            "HS512" => Self::Hmac(hmac::HMAC_SHA512),
            _ => return None,
        })
    }
}

/// Decodes a member of a key. Like Kafka, it also accepts padding and the standard base64 alphabet.
fn bytes(jwk: &Value, name: &str) -> Result<Vec<u8>, String> {
    let text = jwk[name].as_str().ok_or_else(|| format!("{name:?} is missing"))?;
    let text = text.replace('+', "-").replace('/', "_").replace(['=', '\r', '\n', ' '], "");
    URL_SAFE_NO_PAD.decode(text).map_err(|_| format!("{name:?} is not base64url"))
}

/// Decodes an unsigned integer without leading zeros, which providers written in Java often add.
fn integer(jwk: &Value, name: &str) -> Result<Vec<u8>, String> {
    Ok(bytes(jwk, name)?.into_iter().skip_while(|byte| *byte == 0).collect())
}

/// Encodes the key's coordinates as an uncompressed point, each padded to `coordinate_len` bytes.
fn point(jwk: &Value, coordinate_len: usize) -> Result<Vec<u8>, String> {
    let mut point = vec![UNCOMPRESSED];
    for name in ["x", "y"] {
        let coordinate = integer(jwk, name)?;
        let padding = coordinate_len.checked_sub(coordinate.len());
        point.resize(point.len() + padding.ok_or_else(|| format!("{name:?} is too long for the curve"))?, 0);
        point.extend(coordinate);
    }
    Ok(point)
}
