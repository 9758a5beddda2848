//! Validates OAUTHBEARER tokens against an identity provider's signing keys (JWKS), from a file or a URL.

mod cache;
mod keys;
mod source;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use config::TokenConfig;
use node::clock;
use security::sasl::bearer_token;
use security::token::{TokenFault, TokenOwner, TokenRules};
use security::{Refusal, Refused};
use storage::fs::serving::run_blocking;
use supervisor::Task;
use tokio_util::task::AbortOnDropHandle;

use cache::KeyCache;
use keys::KeySet;
use source::Source;

/// The keys and rules for validating the tokens of one listener.
#[derive(Debug)]
pub(super) struct Tokens {
    rules: TokenRules,
    cache: Arc<KeyCache>,
    _refresher: AbortOnDropHandle<()>,
}

impl Tokens {
    /// Starts to keep the keys up to date. An unreachable provider does not prevent the start, because the
    /// node's other listeners do not depend on it.
    ///
    /// # Errors
    /// The key file is unreadable or has no key, or the URL or its TLS settings are invalid.
    pub(super) fn start(config: &TokenConfig, listener: &str) -> Result<Self, String> {
        if !config.ignored_options.is_empty() {
            tracing::warn!(
                listener,
                options = config.ignored_options.join(", "),
                "ignoring OAUTHBEARER JAAS options that are unknown, specific to Java, or need an https JWKS URL"
            );
        }
        let (source, keys) = run_blocking(|| Source::open(config))
            .map_err(|error| format!("failed to set up OAUTHBEARER on listener {listener}: {error}"))?;
        let (source, cache) = (Arc::new(source), Arc::new(KeyCache::new(keys)));
        let (name, schedule) = (source.name(), source.schedule(config.schedule));
        let load = move || {
            let loaded = Task::restarted("oauth-key-load").catch_async(Arc::clone(&source).load());
            async { loaded.await.unwrap_or_else(|| Err("internal error".to_owned())) }
        };
        let refresher = Arc::clone(&cache).refresh(name, schedule, load);
        Ok(Self {
            rules: config.rules.clone(),
            cache,
            _refresher: AbortOnDropHandle::new(Task::critical("oauth-keys").spawn(refresher)),
        })
    }

    /// Validates a token with the current keys.
    pub(super) fn owner(&self, token: &str) -> Result<TokenOwner, TokenFault> {
        self.validate(&self.cache.keys(), token)
    }

    /// Waits until [`Self::owner`] can give a final verdict on the token in a SASL message. Clients do not
    /// retry a rejected token, so one that the current keys cannot verify needs fresh keys first.
    ///
    /// # Errors
    /// Fresh keys are needed, but did not arrive in time.
    pub(super) async fn await_keys(&self, message: &[u8]) -> Result<(), Refused> {
        let Some(token) = bearer_token(message) else { return Ok(()) };
        self.await_keys_for(token, message.len()).await
    }

    /// Like [`Self::await_keys`], for a token that keeps `held_bytes` in memory while it waits.
    pub(super) async fn await_keys_for(&self, token: &str, held_bytes: usize) -> Result<(), Refused> {
        let suffice = |keys: &KeySet| !self.validate(keys, token).is_err_and(TokenFault::depends_on_keys);
        match self.cache.await_keys(held_bytes, suffice).await {
            true => Ok(()),
            false => Err(Refused { user: None, why: Refusal::SigningKeysUnavailable }),
        }
    }

    fn validate(&self, keys: &KeySet, token: &str) -> Result<TokenOwner, TokenFault> {
        self.rules.owner(token, clock::now().0 / 1000, |signature| keys.verify(signature))
    }
}
