//! Verifies the credentials of an `Authorization` header against a listener's SASL mechanisms.

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use model::Millis;
use network::file_work;
use node::clock;
use node::http::Credentials;
use security::sasl::{Credentials as _, Exchange};
use security::scram::{Credential, ScramMechanism};
use security::{Mechanism, Principal, Refusal, Refused};
use supervisor::Task;
use tokio::sync::Semaphore;

use super::cache::{Login, LoginCache, Proof};
use crate::SaslState;

/// Passwords hashed at a time. Anyone can cause this work, so it must not take the compute pool from Kafka clients.
const HASHING_MAX: usize = 2;
/// A token is verified again after this long, so that withdrawing a signing key takes effect.
const TOKEN_CACHED_S: i64 = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scheme {
    Basic,
    Bearer,
}

/// Valid credentials with their owner.
type Verified<'a> = (Arc<Principal>, Credentials<'a>);
/// The mechanism that refused the credentials, and why.
type Failure = (Mechanism, Refused);

#[derive(Debug)]
pub(super) struct Verifier {
    state: Arc<SaslState>,
    cache: LoginCache,
    hashing: Arc<Semaphore>,
}

impl Scheme {
    pub(super) const ALL: [Self; 2] = [Self::Basic, Self::Bearer];

    /// Splits a header value into its scheme and credentials.
    pub(super) fn split(authorization: &[u8]) -> Option<(Self, &str)> {
        let (name, credentials) = str::from_utf8(authorization).ok()?.split_once(' ')?;
        let is_named = |scheme: &Self| {
            scheme.challenge().split(' ').next().is_some_and(|known| known.eq_ignore_ascii_case(name))
        };
        Some((Self::ALL.into_iter().find(is_named)?, credentials.trim()))
    }

    pub(super) fn challenge(self) -> &'static str {
        match self {
            Self::Basic => r#"Basic realm="ottla", charset="UTF-8""#,
            Self::Bearer => r#"Bearer realm="ottla""#,
        }
    }
}

impl Verifier {
    pub(super) fn new(state: Arc<SaslState>) -> Self {
        Self { state, cache: LoginCache::new(), hashing: Arc::new(Semaphore::new(HASHING_MAX)) }
    }

    pub(super) fn accepts(&self, scheme: Scheme) -> bool {
        match scheme {
            Scheme::Basic => self.password_mechanisms().next().is_some(),
            Scheme::Bearer => self.state.tokens.is_some(),
        }
    }

    pub(super) fn failure_delay(&self) -> Duration {
        self.state.sasl.failure_delay
    }

    fn password_mechanisms(&self) -> impl Iterator<Item = Mechanism> {
        self.state.sasl.mechanisms.iter().map(|known| known.mechanism).filter(|known| known.has_password())
    }

    /// Returns the owner of credentials that were verified earlier and are still valid.
    pub(super) fn cached<'a>(&self, scheme: Scheme, credentials: &'a str) -> Option<Verified<'a>> {
        let login = self.cache.get(&self.cache.fingerprint(scheme as u8, credentials))?;
        let is_valid = match &login.proof {
            Proof::Plain => true,
            Proof::Scram(mechanism, stored_key) => {
                let image = self.state.live.image();
                let current = image.scram_credential(&login.principal.name, mechanism.id());
                current.is_some_and(|current| current.stored_key == *stored_key)
            }
            Proof::Token { recheck_s, .. } => {
                now_s() < *recheck_s && !self.state.is_local_user(&login.principal.name)
            }
        };
        is_valid.then(|| verified(login, credentials))
    }

    /// Verifies credentials, and caches them if they are valid.
    pub(super) async fn verify<'a>(
        &self,
        scheme: Scheme,
        credentials: &'a str,
    ) -> Result<Verified<'a>, Failure> {
        let login = match scheme {
            Scheme::Basic => self.verify_password(credentials).await?,
            Scheme::Bearer => self.verify_token(credentials).await?,
        };
        self.cache.insert(self.cache.fingerprint(scheme as u8, credentials), login.clone());
        Ok(verified(login, credentials))
    }

    /// Returns details of refused credentials for the log, or an empty string.
    pub(super) fn refusal_detail(&self, scheme: Scheme, credentials: &str) -> String {
        match scheme {
            Scheme::Bearer => self.state.token_detail(credentials),
            Scheme::Basic => String::new(),
        }
    }

    async fn verify_token(&self, token: &str) -> Result<Login, Failure> {
        let failure = |why| (Mechanism::OAuthBearer, Refused { user: None, why });
        if let Some(tokens) = &self.state.tokens {
            tokens.await_keys_for(token, token.len()).await.map_err(|refused| failure(refused.why))?;
        }
        let owner = self.state.token(token).map_err(|fault| failure(Refusal::Token(fault)))?;
        let proof =
            Proof::Token { recheck_s: owner.ends_s.min(now_s() + TOKEN_CACHED_S), expires_s: owner.ends_s };
        Ok(Login { principal: Arc::new(owner.principal()), proof })
    }

    /// Tries every mechanism that has passwords, so that the time to fail does not reveal whether the user exists.
    async fn verify_password(&self, encoded: &str) -> Result<Login, Failure> {
        let first = self.password_mechanisms().next().unwrap_or(Mechanism::Plain);
        let Some((user, password)) = &user_and_password(encoded) else {
            return Err((first, Refused { user: None, why: Refusal::Malformed }));
        };
        let mut failure = (first, Refusal::UnknownUser);
        let mechanisms: Vec<Mechanism> = self.password_mechanisms().collect();
        for mechanism in mechanisms {
            let verified = match mechanism {
                Mechanism::Scram(scram) => self.verify_scram(scram, user, password).await,
                _ => self.verify_plain(user, password),
            };
            match verified {
                Ok(proof) => return Ok(Login { principal: Arc::new(Principal::user(user)), proof }),
                // The log gets the reason of a mechanism that knows the user.
                Err(why) if why != Refusal::UnknownUser && failure.1 != Refusal::WrongPassword => {
                    failure = (mechanism, why);
                }
                Err(_) => {}
            }
        }
        Err((failure.0, Refused { user: Some(user.clone()), why: failure.1 }))
    }

    fn verify_plain(&self, user: &str, password: &str) -> Result<Proof, Refusal> {
        let message = format!("\0{user}\0{password}");
        let step = Exchange::new(Mechanism::Plain).step(message.as_bytes(), "", &*self.state);
        step.map(|_| Proof::Plain).map_err(|refused| refused.why)
    }

    async fn verify_scram(
        &self,
        mechanism: ScramMechanism,
        user: &str,
        password: &str,
    ) -> Result<Proof, Refusal> {
        // The job owns the permit, because it continues if the client disconnects.
        let permit = Arc::clone(&self.hashing).acquire_owned().await;
        let (credential, refusal) = self.state.scram(user, mechanism);
        let (password, stored_key) = (password.to_owned(), credential.keys.stored_key.clone());
        let hashed = file_work::begin(Task::isolated("password-check"), move || {
            let _permit = permit;
            is_password_of(mechanism, &credential, &password)
        });
        match (hashed.await.unwrap_or(false), refusal) {
            (_, Some(why)) => Err(why),
            (true, None) => Ok(Proof::Scram(mechanism, stored_key)),
            (false, None) => Err(Refusal::WrongPassword),
        }
    }
}

/// Hashes the password, which takes milliseconds.
fn is_password_of(mechanism: ScramMechanism, credential: &Credential, password: &str) -> bool {
    let keys = mechanism.keys(&mechanism.salt_password(password, &credential.salt, credential.iterations));
    keys.is_some_and(|keys| verify_slices_are_equal(&keys.stored_key, &credential.keys.stored_key).is_ok())
}

/// Decodes the credentials of HTTP Basic.
#[must_use]
pub fn user_and_password(encoded: &str) -> Option<(String, String)> {
    let text = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
    text.split_once(':').map(|(user, password)| (user.to_owned(), password.to_owned()))
}

fn verified(login: Login, text: &str) -> Verified<'_> {
    let (mechanism, expires) = match login.proof {
        Proof::Plain => (Mechanism::Plain, None),
        Proof::Scram(mechanism, _) => (Mechanism::Scram(mechanism), None),
        Proof::Token { expires_s, .. } => {
            (Mechanism::OAuthBearer, Some(Millis(expires_s.saturating_mul(1000))))
        }
    };
    (login.principal, Credentials { mechanism, text, expires })
}

fn now_s() -> i64 {
    clock::now().0 / 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schemes_are_read_in_any_case() {
        assert_eq!(Scheme::split(b"basic  YTpi "), Some((Scheme::Basic, "YTpi")));
        assert_eq!(Scheme::split(b"BEARER a.b.c"), Some((Scheme::Bearer, "a.b.c")));
        for other in [&b"Negotiate abc"[..], b"Basic", b"", b"Basic \xff"] {
            assert_eq!(Scheme::split(other), None);
        }
    }
}
