//! Credential lookup: PLAIN passwords come from the configuration, and SCRAM credentials from the metadata.

use std::sync::LazyLock;

use node::clock;
use security::Refusal;
use security::sasl::Credentials;
use security::scram::{Credential, ITERATIONS_MIN, ScramKeys, ScramMechanism};
use security::token::{TokenFault, TokenOwner};

use super::SaslState;

/// Secret from which the salts of tokens and of nonexistent users are derived, so that repeated attempts get
/// the same salt.
///
/// It is random per process, because there is no suitable value that all brokers know and no client does. Ids
/// appear in responses, and a salt derived from a configured secret such as `delegation.token.secret.key`
/// would let anyone test guesses of that secret. As a result, a client that asks two brokers, or one before
/// and after a restart, can still tell that a user does not exist.
static SECRET: LazyLock<[u8; 32]> = LazyLock::new(rand::random);

/// Number of credentials sampled to give an unknown user a realistic SCRAM iteration count.
const CREDENTIALS_SAMPLED_MAX: usize = 16;

impl SaslState {
    /// Returns whether a token with this name would be taken for a user who authenticates in another way.
    pub(super) fn is_local_user(&self, name: &str) -> bool {
        self.local_users.as_ref().is_some_and(|users| users.contains(name) || self.is_scram_user(name))
    }

    fn is_scram_user(&self, name: &str) -> bool {
        let image = self.live.image();
        let mechanisms = [ScramMechanism::Sha256, ScramMechanism::Sha512];
        mechanisms.iter().any(|mechanism| image.scram_credential(name, mechanism.id()).is_some())
    }

    /// Returns the values behind a token's refusal, for the log, or an empty string.
    pub(super) fn token_detail(&self, token: &str) -> String {
        let Some(tokens) = &self.tokens else { return String::new() };
        match tokens.owner(token) {
            Ok(owner) => format!("the token names user {}", owner.user),
            Err(_) => tokens.mismatch(token),
        }
    }
}

impl Credentials for SaslState {
    fn token(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        let tokens = self.tokens.as_ref().ok_or(TokenFault::UnknownKey)?;
        let owner = tokens.owner(token)?;
        if self.is_local_user(&owner.user) {
            return Err(TokenFault::LocalUser);
        }
        Ok(owner)
    }

    fn delegation_token(
        &self,
        id: &str,
        mechanism: ScramMechanism,
    ) -> (Credential, Result<TokenOwner, Refusal>) {
        let image = self.live.image();
        // An existing token gets the same salt as a nonexistent one would.
        let fake = Credential::fake(mechanism, &*SECRET, id, ITERATIONS_MIN);
        let salt = fake.salt.clone();
        let refuse = |why| (fake, Err(why));
        let Some(tokens) = &self.live.delegation_tokens else { return refuse(Refusal::DelegationTokensOff) };
        match image.delegation_token(id) {
            Some(token) if !token.is_expired(clock::now()) => {
                let ends_s = token.expiry_timestamp.0 / 1000;
                let groups = token.owner.groups.iter().map(|group| group.name.to_string()).collect();
                let owner = TokenOwner { user: token.owner.name.to_string(), ends_s, groups };
                (tokens.credential(id, mechanism, salt), Ok(owner))
            }
            _ => refuse(Refusal::UnknownDelegationToken),
        }
    }

    fn plain(&self, user: &str) -> Option<&str> {
        self.sasl.users.password(user)
    }

    fn scram(&self, user: &str, mechanism: ScramMechanism) -> (Credential, Option<Refusal>) {
        let image = self.live.image();
        if let Some(known) = image.scram_credential(user, mechanism.id()) {
            let keys =
                ScramKeys { stored_key: known.stored_key.clone(), server_key: known.server_key.clone() };
            return (Credential { salt: known.salt.clone(), iterations: known.iterations, keys }, None);
        }
        let has_other = self.is_scram_user(user);
        let mut looked_at = image.scram_credentials().take(CREDENTIALS_SAMPLED_MAX);
        let real = looked_at.find(|(_, id, _)| *id == mechanism.id());
        let iterations = real.map_or(ITERATIONS_MIN, |(_, _, credential)| credential.iterations);
        let fake = Credential::fake(mechanism, &*SECRET, user, iterations);
        (fake, Some(if has_other { Refusal::OtherMechanism } else { Refusal::UnknownUser }))
    }
}
