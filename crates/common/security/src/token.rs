//! Parses and validates the signed tokens (JWT, RFC 7519) that identity providers issue.
//!
//! Pure: the time and the signature verifier are arguments.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;

/// The requirements that a token's claims must meet.
#[derive(Clone, Debug)]
pub struct TokenRules {
    /// Accepted audiences, of which the token must name one. Empty accepts any audience.
    pub audiences: Vec<String>,
    /// Required issuer; `None` accepts any.
    pub issuer: Option<String>,
    /// The claim that names the user.
    pub user_claim: String,
    /// How far the clocks of issuer and broker may differ, in seconds.
    pub clock_skew_s: i64,
}

/// The user that a valid token identifies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenOwner {
    pub user: String,
    /// The token's expiry in Unix seconds.
    pub ends_s: i64,
}

/// A token's signature and the bytes that it covers. The header fields are untrusted: they may select a key,
/// but must never weaken the verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Signature<'a> {
    pub algorithm: &'a str,
    pub key_id: Option<&'a str>,
    pub signed: &'a [u8],
    pub signature: &'a [u8],
}

/// The reason why a token is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum TokenFault {
    #[error("it is not a signed JWT")]
    Malformed,
    #[error("its signature algorithm is not accepted")]
    Algorithm,
    #[error("it is signed with a key that the JWKS does not have")]
    UnknownKey,
    #[error("its signature is wrong")]
    Signature,
    #[error("it has expired")]
    Expired,
    #[error("it is not valid yet")]
    Early,
    #[error("its issuer is not sasl.oauthbearer.expected.issuer")]
    Issuer,
    #[error("its audience is not in sasl.oauthbearer.expected.audience")]
    Audience,
    #[error("it lacks the claim that names the user, sasl.oauthbearer.sub.claim.name")]
    User,
}

impl TokenRules {
    /// Validates the token and returns its owner. `verify` checks the signature.
    ///
    /// # Errors
    /// The token is malformed, or its signature or a claim is unacceptable.
    pub fn owner(
        &self,
        token: &str,
        now_s: i64,
        verify: impl FnOnce(Signature<'_>) -> Result<(), TokenFault>,
    ) -> Result<TokenOwner, TokenFault> {
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenFault::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(TokenFault::Malformed)?;
        let (header, claims) = (json(header)?, json(claims)?);
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| TokenFault::Malformed)?;
        verify(Signature {
            algorithm: header.get("alg").and_then(Value::as_str).ok_or(TokenFault::Algorithm)?,
            key_id: header.get("kid").and_then(Value::as_str),
            signed: signed.as_bytes(),
            signature: &signature,
        })?;
        self.check(&claims, now_s)
    }

    fn check(&self, claims: &Value, now_s: i64) -> Result<TokenOwner, TokenFault> {
        let time = |name: &str| {
            let value = claims.get(name)?;
            // Some issuers use fractional seconds. The cast saturates.
            value.as_i64().or_else(|| value.as_f64().map(|seconds| seconds as i64))
        };
        let ends_s = time("exp").ok_or(TokenFault::Malformed)?;
        if ends_s.saturating_add(self.clock_skew_s) <= now_s {
            return Err(TokenFault::Expired);
        }
        if time("nbf").is_some_and(|begins_s| begins_s.saturating_sub(self.clock_skew_s) > now_s) {
            return Err(TokenFault::Early);
        }
        let text = |name: &str| claims.get(name).and_then(Value::as_str);
        if self.issuer.as_deref().is_some_and(|issuer| text("iss") != Some(issuer)) {
            return Err(TokenFault::Issuer);
        }
        let is_for = |audience: &Value| {
            audience.as_str().is_some_and(|one| self.audiences.iter().any(|known| known == one))
        };
        let is_for_us = match claims.get("aud") {
            Some(Value::Array(all)) => all.iter().any(is_for),
            Some(one) => is_for(one),
            None => false,
        };
        if !self.audiences.is_empty() && !is_for_us {
            return Err(TokenFault::Audience);
        }
        match text(&self.user_claim).map(str::trim) {
            None | Some("") => Err(TokenFault::User),
            Some(user) => Ok(TokenOwner { user: user.to_owned(), ends_s }),
        }
    }
}

fn json(part: &str) -> Result<Value, TokenFault> {
    let bytes = URL_SAFE_NO_PAD.decode(part).map_err(|_| TokenFault::Malformed)?;
    serde_json::from_slice(&bytes).map_err(|_| TokenFault::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(claims: &str) -> String {
        let encode = |text: &str| URL_SAFE_NO_PAD.encode(text);
        format!("{}.{}.{}", encode(r#"{"alg":"RS256","kid":"a"}"#), encode(claims), encode("signature"))
    }

    fn owner(claims: &str) -> Result<String, TokenFault> {
        let rules = TokenRules {
            audiences: vec!["kafka".to_owned(), "other".to_owned()],
            issuer: Some("https://me".to_owned()),
            user_claim: "sub".to_owned(),
            clock_skew_s: 30,
        };
        let verify = |signature: Signature<'_>| {
            assert_eq!((signature.algorithm, signature.key_id), ("RS256", Some("a")));
            if signature.signature == b"signature" { Ok(()) } else { Err(TokenFault::Signature) }
        };
        rules.owner(&token(claims), 1000, verify).map(|owner| owner.user)
    }

    #[test]
    fn every_claim_counts() {
        let right = r#"{"sub":"alice","iss":"https://me","aud":["x","kafka"],"exp":1000,"nbf":1010.5}"#;
        assert_eq!(owner(right).as_deref(), Ok("alice"));
        for (before, after, fault) in [
            ("1000,", "970,", TokenFault::Expired),
            ("\"exp\":1000,", "", TokenFault::Malformed),
            ("1010.5", "1031", TokenFault::Early),
            ("1010.5", "1.5e30", TokenFault::Early),
            ("1010.5", "10000000000000000000", TokenFault::Early),
            ("https://me", "https://you", TokenFault::Issuer),
            ("\"kafka\"", "\"kafka2\"", TokenFault::Audience),
            ("\"aud\"", "\"and\"", TokenFault::Audience),
            ("alice", " ", TokenFault::User),
        ] {
            assert_eq!(owner(&right.replace(before, after)), Err(fault), "{before}");
        }
    }
}
