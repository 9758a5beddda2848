//! Delegation tokens (KIP-48). A token's id is public, and its password is derived from the id and a secret
//! key.
//!
//! ```text
//! HMAC     = HMAC-SHA-512(delegation.token.secret.key, token id)      given to the token's owner
//! password = base64(HMAC)                                             used in SCRAM with tokenauth=true
//! ```
//!
//! A server that has the secret key therefore stores neither the HMAC nor the password.

use bytes::Bytes;
use hmac::{Mac, SimpleHmac};
use sha2::Sha512;
use subtle::ConstantTimeEq as _;

use super::message::encode;
use super::{Credential, ITERATIONS_MIN, ScramMechanism, keyed};

/// The key from `delegation.token.secret.key`.
#[derive(Clone)]
pub struct TokenSecret(SimpleHmac<Sha512>);

impl TokenSecret {
    #[must_use]
    pub fn new(key: &str) -> Self {
        Self(keyed::<Sha512>(key.as_bytes()))
    }

    /// Computes a token's HMAC.
    #[must_use]
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        let mut mac = self.0.clone();
        mac.update(token_id.as_bytes());
        mac.finalize().into_bytes().to_vec()
    }

    #[must_use]
    pub fn is_hmac(&self, hmac: &[u8], token_id: &str) -> bool {
        self.hmac(token_id).ct_eq(hmac).into()
    }

    /// Derives the token's SCRAM credential, which takes one or two milliseconds. The salt is sent to any
    /// client that names the token, so it must not be derived from this secret.
    #[must_use]
    pub fn credential(&self, token_id: &str, mechanism: ScramMechanism, salt: Bytes) -> Credential {
        let password = encode(&self.hmac(token_id));
        let salted = mechanism.salt_password(&password, &salt, ITERATIONS_MIN);
        Credential { salt, iterations: ITERATIONS_MIN, keys: mechanism.keys_of(&salted) }
    }
}

impl std::fmt::Debug for TokenSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenSecret").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::refusal::Refusal;
    use crate::scram::{ScramClient, ScramServer, ScramUser};
    use crate::token::TokenOwner;

    /// The expected value comes from `openssl dgst -sha512 -hmac secret`.
    #[test]
    fn the_hmac_of_a_token_is_kafkas() {
        let secret = TokenSecret::new("secret");
        let hmac = secret.hmac("vJyT2VYrS0aDk3sXcR0hOw");
        assert_eq!(encode(&hmac), HMAC);
        assert!(secret.is_hmac(&hmac, "vJyT2VYrS0aDk3sXcR0hOw") && !secret.is_hmac(&hmac, "other"));
        assert!(!secret.is_hmac(b"", "other"));
    }

    const HMAC: &str =
        "1ewqWQ4SA0GHVkfe5ZlPmLUtS2IQeBbZdjM8NRUJCJ56jZLwXgPAoFua/s1gwCBEgbMSY5gZN3i5MkXKn7DQgw==";

    #[test]
    fn a_token_logs_its_owner_in() {
        let secret = TokenSecret::new("secret");
        let owner = TokenOwner { user: "alice".to_owned(), ends_s: 5, groups: Vec::new() };
        for mechanism in [ScramMechanism::Sha256, ScramMechanism::Sha512] {
            let login = |password: &str| {
                let (client, first) = ScramClient::begin_with_token(mechanism, "id", "abc");
                let found = |id: &str, is_token: bool| {
                    assert!(is_token);
                    (
                        secret.credential(id, mechanism, Bytes::from_static(b"salt")),
                        Ok(ScramUser::DelegationTokenOwner(owner.clone())),
                    )
                };
                let begun = ScramServer::begin(mechanism, first.as_bytes(), "def", found);
                let (server, answer) = begun.unwrap();
                let (last, _) = client.prove(answer.as_bytes(), password).unwrap();
                server.finish(last.as_bytes()).map(|(user, _)| user).map_err(|refused| refused.why)
            };
            assert_eq!(
                login(&encode(&secret.hmac("id"))),
                Ok(ScramUser::DelegationTokenOwner(owner.clone()))
            );
            assert_eq!(login("id"), Err(Refusal::WrongPassword));
        }
    }
}
