//! Delegation token HMACs and credentials, derived from the token id and the secret that all nodes share.

use std::sync::Arc;

use bytes::Bytes;
use config::{Config, keys};
use hashbrown::HashMap;
use metadata::MetadataImage;
use parking_lot::Mutex;
use security::scram::{Credential, ScramMechanism, TokenSecret};
use storage::fs::serving::run_blocking;

/// Number of cached credentials. Deriving one takes a millisecond or two, and clients that share a token tend
/// to connect together.
const CREDENTIALS_MAX: usize = 10_000;

/// `delegation.token.secret.key` and the credentials derived from it.
#[derive(Debug)]
pub struct DelegationTokens {
    secret: TokenSecret,
    /// Keyed by token id and SCRAM mechanism.
    credentials: Mutex<HashMap<(Box<str>, i8), Credential>>,
}

impl DelegationTokens {
    /// Returns `None` if the key is not set, which disables tokens.
    #[must_use]
    pub fn new(config: &Config) -> Option<Self> {
        let key = config.get_optional_str(keys::DELEGATION_TOKEN_SECRET_KEY);
        let key = key.filter(|key| !key.is_empty())?;
        Some(Self { secret: TokenSecret::new(&key), credentials: Mutex::default() })
    }

    #[must_use]
    pub fn hmac(&self, id: &str) -> Vec<u8> {
        self.secret.hmac(id)
    }

    /// Returns the id of the token that has this HMAC.
    #[must_use]
    pub fn find(&self, image: &MetadataImage, hmac: &[u8]) -> Option<Arc<str>> {
        // This takes about a microsecond per existing token.
        run_blocking(|| {
            let mut ids = image.delegation_tokens().map(|(id, _)| id);
            ids.find(|id| self.secret.is_hmac(hmac, id)).map(Arc::clone)
        })
    }

    /// Returns the SCRAM credential for authenticating with the token. `salt` is always the same for a given
    /// token and mechanism.
    #[must_use]
    pub fn credential(&self, id: &str, mechanism: ScramMechanism, salt: Bytes) -> Credential {
        let key = (Box::from(id), mechanism.id());
        if let Some(known) = self.credentials.lock().get(&key) {
            return known.clone();
        }
        let credential = run_blocking(|| self.secret.credential(id, mechanism, salt));
        let mut credentials = self.credentials.lock();
        if credentials.len() >= CREDENTIALS_MAX {
            credentials.clear();
        }
        credentials.insert(key, credential.clone());
        credential
    }
}
