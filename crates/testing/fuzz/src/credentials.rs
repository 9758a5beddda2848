//! The credential store of the SASL targets.

use aws_lc_rs::hmac;
use security::Refusal;
use security::sasl::Credentials;
use security::scram::{Credential, ScramMechanism};
use security::token::{Signature, TokenFault, TokenOwner, TokenRules};

/// The only user. The name needs escaping in SCRAM.
pub(crate) const USER: &str = "a,b=c";
pub(crate) const PASSWORD: &str = "secret";
/// The salted password of the user and of the delegation token. A constant avoids key derivation.
pub(crate) const SALTED_PASSWORD: &[u8] = b"salted";
pub(crate) const DELEGATION_TOKEN_ID: &str = "id";
pub(crate) const NOW_S: i64 = 1_000;
pub(crate) const CLOCK_SKEW_S: i64 = 30;
pub(crate) const AUDIENCE: &str = "kafka";
pub(crate) const ISSUER: &str = "issuer";

pub(crate) struct Store;

impl Credentials for Store {
    fn plain(&self, user: &str) -> Option<&str> {
        (user == USER).then_some(PASSWORD)
    }

    /// Gives unknown users the real keys too, so that only the refusal keeps them out.
    fn scram(&self, user: &str, mechanism: ScramMechanism) -> (Credential, Option<Refusal>) {
        (credential(mechanism), (user != USER).then_some(Refusal::UnknownUser))
    }

    fn delegation_token(
        &self,
        id: &str,
        mechanism: ScramMechanism,
    ) -> (Credential, Result<TokenOwner, Refusal>) {
        let owner = (id == DELEGATION_TOKEN_ID).then(|| TokenOwner {
            user: USER.to_owned(),
            ends_s: NOW_S,
            groups: Vec::new(),
        });
        (credential(mechanism), owner.ok_or(Refusal::UnknownDelegationToken))
    }

    fn token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        let rules = TokenRules {
            groups_claim: Some("groups".to_owned()),
            name_prefix: String::new(),
            audiences: vec![AUDIENCE.to_owned()],
            issuer: Some(ISSUER.to_owned()),
            user_claim: "sub".to_owned(),
            fallback_user_claim: None,
            clock_skew_s: CLOCK_SKEW_S,
        };
        rules.owner(token, NOW_S, |token: Signature<'_>| {
            if token.signature == sign(token.signed) { Ok(()) } else { Err(TokenFault::Signature) }
        })
    }
}

/// Returns the signature that the store expects of a JWT.
pub(crate) fn sign(bytes: &[u8]) -> Vec<u8> {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, b"issuer key"), bytes).as_ref().to_vec()
}

fn credential(mechanism: ScramMechanism) -> Credential {
    Credential { salt: "salt".into(), iterations: 4096, keys: mechanism.keys(SALTED_PASSWORD).unwrap() }
}
