//! Authentication failures.

use crate::kerberos::KerberosFault;
use crate::token::TokenFault;

/// The reason why authentication failed. This text is for the log; clients receive less detail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Refusal {
    #[error("the message is malformed for this SASL mechanism")]
    Malformed,
    #[error("the user name is empty")]
    NoUser,
    #[error("the password is empty")]
    NoPassword,
    #[error("there is no such user")]
    UnknownUser,
    #[error("the user has no password for this mechanism, but one for the other SCRAM mechanism")]
    OtherMechanism,
    #[error("the password is wrong")]
    WrongPassword,
    #[error("the authorization id differs from the user name")]
    AuthorizationIdMismatch,
    #[error("the response does not match the server's challenge")]
    Nonce,
    #[error("the token is invalid: {0}")]
    Token(TokenFault),
    /// The token may be valid, so the connection is closed without a verdict and the client retries.
    #[error("the token's signing key is unknown, and the JWKS could not be refreshed; the client will retry")]
    SigningKeysUnavailable,
    #[error("the client sent a delegation token, but delegation.token.secret.key is not set")]
    DelegationTokensOff,
    #[error("there is no such delegation token, or it has expired")]
    UnknownDelegationToken,
    #[error("{0}")]
    Kerberos(KerberosFault),
}

impl Refusal {
    /// Returns whether the same credentials may succeed later. Clients give up after an authentication error,
    /// but reconnect if the connection just closes.
    #[must_use]
    pub fn is_transient(self) -> bool {
        matches!(
            self,
            Self::SigningKeysUnavailable | Self::Kerberos(KerberosFault::Replay | KerberosFault::Unavailable)
        )
    }
}

/// A failed authentication attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The user name that the client claimed, if the exchange got that far.
    pub user: Option<String>,
    pub why: Refusal,
}

impl Refused {
    pub(crate) fn without_user(why: Refusal) -> Self {
        Self { user: None, why }
    }
}
