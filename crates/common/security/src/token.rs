//! Parses and validates the signed tokens (JWT, RFC 7519) that identity providers issue.
//!
//! Pure: the time and the signature verifier are arguments.
//!
//! Unlike Kafka, we do not require `iat` and do not check the format of claims that decide nothing, such as
//! the scope.

mod claim;
mod diagnosis;
mod groups;
mod json;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::Principal;
pub use diagnosis::{MissingGroups, audience_and_issuer};
use json::Object;

/// The requirements that a token's claims must meet.
#[derive(Clone, Debug)]
pub struct TokenRules {
    /// Accepted audiences, of which the token must name one. Empty accepts any audience.
    pub audiences: Vec<String>,
    /// Required issuer; `None` accepts any.
    pub issuer: Option<String>,
    /// The claim that names the user. A claim is given by its name, a dotted path or a JSON pointer.
    pub user_claim: String,
    /// The claim that names the user of a token without `user_claim`.
    pub fallback_user_claim: Option<String>,
    /// How far the clocks of issuer and broker may differ, in seconds.
    pub clock_skew_s: i64,
    /// The claim that lists the user's groups. `None` ignores groups.
    pub groups_claim: Option<String>,
    /// Precedes the names of the user and the groups.
    pub name_prefix: String,
}

/// The user that a valid token identifies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenOwner {
    pub user: String,
    /// The token's expiry in Unix seconds.
    pub ends_s: i64,
    pub groups: Vec<String>,
}

impl TokenOwner {
    #[must_use]
    pub fn principal(&self) -> Principal {
        Principal::user(&self.user).with_groups(&self.groups)
    }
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
    #[error("its header requires an unsupported extension (crit)")]
    Extension,
    #[error("the JWKS has no key for its key ID and algorithm")]
    UnknownKey,
    #[error("its signature is wrong")]
    Signature,
    #[error("it lacks the exp claim, or its exp, nbf and iat claims are not consistent times")]
    Lifetime,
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
    #[error("the claim that ottla.oauth.groups.claim names is neither a string nor a list of strings")]
    GroupsType,
    #[error("it lists more than 1,000 groups")]
    TooManyGroups,
    #[error("the provider has replaced its groups with a reference, as it does for a user with too many")]
    GroupsElsewhere,
    #[error("its user has the name of a local user; set ottla.oauth.name.prefix to tell the two apart")]
    LocalUser,
}

impl TokenFault {
    /// Returns whether newer signing keys could make the token valid. That includes a wrong signature,
    /// because some providers replace a key without changing its ID, or use no IDs.
    #[must_use]
    pub fn depends_on_keys(self) -> bool {
        matches!(self, Self::UnknownKey | Self::Signature)
    }
}

impl TokenRules {
    /// Validates the token and returns its owner. `verify` checks the signature. It runs last, so that a
    /// token that no key could make valid does not cause a request for keys.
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
        let (header, claims) = (Object::decode(header)?, Object::decode(claims)?);
        let signature = json::decode_base64(signature)?;
        check_extensions(&header)?;
        let algorithm = header.text("alg").ok_or(TokenFault::Algorithm)?;
        let key_id = header.get("kid").map(|id| id.as_str().ok_or(TokenFault::Malformed)).transpose()?;
        let owner = self.check(&claims, now_s)?;
        verify(Signature { algorithm, key_id, signed: signed.as_bytes(), signature: &signature })?;
        Ok(owner)
    }

    fn check(&self, claims: &Object, now_s: i64) -> Result<TokenOwner, TokenFault> {
        let ends_s = self.check_lifetime(claims, now_s)?;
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
        // After the audience, because Entra ID's tokens for another audience can also have another issuer.
        if self.issuer.as_deref().is_some_and(|issuer| claims.text("iss") != Some(issuer)) {
            return Err(TokenFault::Issuer);
        }
        let find = |name: &str| claim::find(claims, name).map_err(|_| TokenFault::User);
        let user = match (find(&self.user_claim)?, &self.fallback_user_claim) {
            (None, Some(fallback)) => find(fallback)?,
            (user, _) => user,
        };
        // Trim as Java does. `str::trim` would also turn "admin" with a no-break space into "admin".
        match user.and_then(Value::as_str).map(|user| user.trim_matches(|c| c <= ' ')) {
            None | Some("") => Err(TokenFault::User),
            Some(user) => {
                let groups = self
                    .groups_claim
                    .as_deref()
                    .map_or(Ok(Vec::new()), |claim| groups::read(claims, claim))?;
                let prefixed = |name: &str| [&self.name_prefix, name].concat();
                Ok(TokenOwner {
                    user: prefixed(user),
                    ends_s,
                    groups: groups.into_iter().map(prefixed).collect(),
                })
            }
        }
    }

    /// Returns the token's expiry in Unix seconds.
    fn check_lifetime(&self, claims: &Object, now_s: i64) -> Result<i64, TokenFault> {
        // Some issuers use fractional seconds. The cast saturates.
        let seconds = |value: &Value| value.as_i64().or_else(|| value.as_f64().map(|seconds| seconds as i64));
        let time =
            |name: &str| claims.get(name).map(|value| seconds(value).ok_or(TokenFault::Lifetime)).transpose();
        let ends_s = time("exp")?.ok_or(TokenFault::Lifetime)?;
        let (begins_s, issued_s) = (time("nbf")?, time("iat")?);
        if ends_s.saturating_add(self.clock_skew_s) <= now_s {
            return Err(TokenFault::Expired);
        }
        if begins_s.is_some_and(|begins_s| begins_s.saturating_sub(self.clock_skew_s) > now_s) {
            return Err(TokenFault::Early);
        }
        if begins_s.is_some_and(|begins_s| begins_s > ends_s)
            || issued_s.is_some_and(|issued_s| !(0..=ends_s).contains(&issued_s))
        {
            return Err(TokenFault::Lifetime);
        }
        Ok(ends_s)
    }
}

/// Returns a token's claims without validating anything. Only for a token that came straight from its issuer, and never to grant access.
#[must_use]
pub fn unverified_claims(token: &str) -> Option<Value> {
    serde_json::from_slice(&json::decode_base64(token.split('.').nth(1)?).ok()?).ok()
}

/// Returns the `S256` challenge of a PKCE verifier (RFC 7636).
#[must_use]
pub fn pkce_challenge(verifier: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(verifier))
}

/// Rejects a header that changes the token's meaning in a way that we do not implement (RFC 7515, 4.1.11).
/// The only known extension is `b64`, which a JWT must leave at its default (RFC 7797, 7).
fn check_extensions(header: &Object) -> Result<(), TokenFault> {
    let is_encoded = header.get("b64").is_none_or(|value| value.as_bool() == Some(true));
    let is_known = |names: &Vec<Value>| matches!(&names[..], [name] if name.as_str() == Some("b64"));
    let is_understood = header.get("crit").is_none_or(|names| names.as_array().is_some_and(is_known));
    if is_encoded && is_understood { Ok(()) } else { Err(TokenFault::Extension) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pkce_challenge_is_that_of_rfc_7636() {
        assert_eq!(
            pkce_challenge("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"),
            "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM"
        );
    }

    fn token(claims: &str) -> String {
        let encode = |text: &str| URL_SAFE_NO_PAD.encode(text);
        format!("{}.{}.{}", encode(r#"{"alg":"RS256","kid":"a"}"#), encode(claims), encode("signature"))
    }

    fn rules() -> TokenRules {
        TokenRules {
            audiences: vec!["kafka".to_owned(), "other".to_owned()],
            issuer: Some("https://me".to_owned()),
            user_claim: "sub".to_owned(),
            fallback_user_claim: None,
            clock_skew_s: 30,
            groups_claim: None,
            name_prefix: String::new(),
        }
    }

    #[test]
    fn groups_are_read_exactly_or_the_token_is_refused() {
        let groups = |claim: &str, members: &str| {
            let rules =
                TokenRules { groups_claim: Some(claim.to_owned()), name_prefix: "p:".to_owned(), ..rules() };
            let token =
                token(&format!(r#"{{"sub":"a","iss":"https://me","aud":"kafka","exp":2000,{members}}}"#));
            rules
                .owner(&token, 1000, |_| Ok(()))
                .map(|owner| format!("{} {}", owner.user, owner.groups.join("|")))
        };
        let many = |count: usize| format!(r#""g":[{}]"#, vec![r#""x""#; count].join(","));
        assert!(groups("g", &many(1000)).is_ok());
        for (claim, members, expected) in [
            ("g", r#""g":["/pay/devs"," X"]"#, Ok("p:a p:/pay/devs|p: X")),
            ("g", r#""g":"a,b""#, Ok("p:a p:a,b")),
            ("g", r#""other":1"#, Ok("p:a ")),
            ("https://me/g", r#""https://me/g":["a"]"#, Ok("p:a p:a")),
            ("/r/a~1b", r#""r":{"a/b":["a"]}"#, Ok("p:a p:a")),
            ("r.roles", r#""r":{"roles":["a"]}"#, Ok("p:a p:a")),
            ("r.roles", r#""r":{"roles":["a"]},"r.roles":["b"]"#, Ok("p:a p:b")),
            ("r.my.app.roles", r#""r":{"my":1,"my.app":{"roles":["a"]}}"#, Ok("p:a p:a")),
            ("r.roles", r#""r":["a"]"#, Err(TokenFault::GroupsType)),
            ("r.roles", r#""_claim_names":{"r":"src1"}"#, Err(TokenFault::GroupsElsewhere)),
            ("/r/roles", r#""r":{}"#, Ok("p:a ")),
            ("/r/roles", r#""r":"roles""#, Err(TokenFault::GroupsType)),
            ("g", r#""g":["a",1]"#, Err(TokenFault::GroupsType)),
            ("g", r#""g":{"a":1}"#, Err(TokenFault::GroupsType)),
            ("g", &many(1001), Err(TokenFault::TooManyGroups)),
            ("g", r#""_claim_names":{"g":"src1"}"#, Err(TokenFault::GroupsElsewhere)),
            ("groups", r#""hasgroups":true"#, Err(TokenFault::GroupsElsewhere)),
            ("roles", r#""_claim_names":{"groups":"src1"},"roles":["a"]"#, Ok("p:a p:a")),
        ] {
            assert_eq!(groups(claim, members), expected.map(str::to_owned), "{members}");
        }
    }

    #[test]
    fn fallback_claim_names_only_a_token_without_the_user_claim() {
        let rules = TokenRules { fallback_user_claim: Some("app.id".to_owned()), ..rules() };
        for (members, expected) in [
            (r#""sub":"alice","app":{"id":"cli"}"#, Ok("alice")),
            (r#""app":{"id":"billing"}"#, Ok("billing")),
            (r#""sub":" ","app":{"id":"cli"}"#, Err(TokenFault::User)),
            (r#""sub":1,"app":{"id":"cli"}"#, Err(TokenFault::User)),
            (r#""app":{}"#, Err(TokenFault::User)),
        ] {
            let token = token(&format!(r#"{{"iss":"https://me","aud":"kafka","exp":2000,{members}}}"#));
            let user = rules.owner(&token, 1000, |_| Ok(())).map(|owner| owner.user);
            assert_eq!(user, expected.map(str::to_owned), "{members}");
        }
    }

    #[test]
    fn an_empty_groups_claim_is_not_a_missing_one() {
        let rules = TokenRules { groups_claim: Some("groups".to_owned()), ..rules() };
        assert!(rules.missing_groups(&token(r#"{"groups":[]}"#)).is_none());
        let missing = rules.missing_groups(&token(r#"{"azp":"cli","roles":["a"]}"#)).unwrap();
        assert_eq!([missing.client, missing.claims], ["cli", "azp, roles"]);
    }

    fn owner(claims: &str) -> Result<String, TokenFault> {
        let verify = |signature: Signature<'_>| {
            assert_eq!((signature.algorithm, signature.key_id), ("RS256", Some("a")));
            if signature.signature == b"signature" { Ok(()) } else { Err(TokenFault::Signature) }
        };
        rules().owner(&token(claims), 1000, verify).map(|owner| owner.user)
    }

    #[test]
    fn expiry_allows_for_clock_skew() {
        let expiring =
            |exp: i64| owner(&format!(r#"{{"sub":"a","iss":"https://me","aud":"kafka","exp":{exp}}}"#));
        assert_eq!(expiring(971).as_deref(), Ok("a"));
        assert_eq!(expiring(970), Err(TokenFault::Expired));
    }

    #[test]
    fn every_claim_counts() {
        let right = r#"{"sub":"alice","iss":"https://me","aud":["x","kafka"],"exp":1020,"nbf":1010.5}"#;
        assert_eq!(owner(right).as_deref(), Ok("alice"));
        for (before, after, fault) in [
            ("1020,", "970,", TokenFault::Expired),
            ("\"exp\":1020,", "", TokenFault::Lifetime),
            ("1010.5", "1021", TokenFault::Lifetime),
            ("1010.5", "\"2000\"", TokenFault::Lifetime),
            ("\"iss\"", "\"sub\":\"admin\",\"iss\"", TokenFault::Malformed),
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
