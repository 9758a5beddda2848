//! Commands that create, renew and expire delegation tokens.

use std::sync::Arc;

use metadata::DelegationToken;
use model::{ApiError, ErrorCode, Millis};
use security::Principal;

use super::Controller;
use crate::commands::change_delegation_token::{self, TokenChange};
use crate::commands::create_delegation_token::{self, NewDelegationToken};
use crate::limits::CommandSize;

impl Controller {
    /// Creates a token and returns it with its id.
    ///
    /// # Errors
    /// INVALID_PRINCIPAL_TYPE, UNSUPPORTED_VERSION; or the record could not be committed.
    pub async fn create_delegation_token(
        &self,
        wanted: &NewDelegationToken,
    ) -> Result<(Arc<str>, DelegationToken), ApiError> {
        let (lifetimes, now) = (self.options.token_lifetimes, (self.options.clock)());
        self.client_command(CommandSize::flat(&wanted.renewers), |image| {
            create_delegation_token::decide(image, wanted, lifetimes, now, self.options.random)
        })
        .await?
    }

    /// Renews or expires a token and returns its expiry time.
    ///
    /// # Errors
    /// DELEGATION_TOKEN_NOT_FOUND, _EXPIRED, _OWNER_MISMATCH; or the record could not be committed.
    pub async fn change_delegation_token(
        &self,
        id: Option<&Arc<str>>,
        requester: &Principal,
        change: TokenChange,
    ) -> Result<Millis, ApiError> {
        let (lifetimes, now) = (self.options.token_lifetimes, (self.options.clock)());
        self.command(|image| change_delegation_token::decide(image, id, requester, change, lifetimes, now))
            .await?
    }

    /// Removes the tokens that have expired, if this node is the active controller.
    pub async fn remove_expired_delegation_tokens(&self) {
        let now = self.expiry_time(self.options.token_lifetimes.expiry_ms);
        loop {
            match self.command(|image| change_delegation_token::remove_expired(image, now)).await {
                Ok(0) => return,
                Ok(tokens) => tracing::info!(tokens, "removed expired delegation tokens"),
                Err(error) if error.code == ErrorCode::NotController => return,
                Err(error) => {
                    tracing::warn!(%error, "failed to remove expired delegation tokens");
                    return;
                }
            }
        }
    }
}
