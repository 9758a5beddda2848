//! JSON Web Tokens and the OAUTHBEARER message that carries them.
//!
//! Input: two lines, a token's header and its claims, which the target encodes and signs. The whole input is
//! also tried as an unsigned token and as a SASL message.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use security::Mechanism;
use security::sasl::{Credentials as _, Exchange, Step};
use serde_json::Value;

use crate::credentials::{AUDIENCE, CLOCK_SKEW_S, ISSUER, NOW_S, Store, sign};

pub fn run(input: &[u8]) {
    assert_eq!(authenticate(input), None, "authenticated without a signature");
    assert!(Store.token(&String::from_utf8_lossy(input)).is_err(), "accepted without a signature");

    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    let (header, claims) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    let signed = format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims));
    let token = format!("{signed}.{}", URL_SAFE_NO_PAD.encode(sign(signed.as_bytes())));
    if let Some(user) = authenticate(format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}").as_bytes()) {
        check_claims(&serde_json::from_slice(claims).unwrap(), &user);
    }
}

fn authenticate(message: &[u8]) -> Option<String> {
    match Exchange::new(Mechanism::OAuthBearer).step(message, "", &Store) {
        Ok(Step::Done { user, .. }) => Some(user),
        Ok(Step::Challenge(_)) | Err(_) => None,
    }
}

/// Checks that an accepted token meets every rule.
fn check_claims(claims: &Value, user: &str) {
    assert!(!user.is_empty());
    assert_eq!(claims["sub"].as_str().map(|sub| sub.trim_matches(|c| c <= ' ')), Some(user));
    assert_eq!(claims["iss"], ISSUER);
    let audience = &claims["aud"];
    assert!(audience == AUDIENCE || audience.as_array().is_some_and(|all| all.contains(&AUDIENCE.into())));
    let seconds = |name: &str| claims[name].as_f64().map(f64::trunc);
    assert!(seconds("exp").unwrap() > (NOW_S - CLOCK_SKEW_S) as f64, "accepted an expired token");
    assert!(seconds("nbf").is_none_or(|nbf| nbf <= (NOW_S + CLOCK_SKEW_S) as f64), "accepted before nbf");
}
