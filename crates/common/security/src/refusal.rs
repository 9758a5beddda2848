//! Authentication failures.

use crate::token::TokenFault;

/// The reason why authentication failed. This text is for the log; clients receive less detail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Refusal {
    #[error("the message is not one of this mechanism")]
    Malformed,
    #[error("no user is named")]
    NoUser,
    #[error("the password is empty")]
    NoPassword,
    #[error("there is no such user")]
    UnknownUser,
    #[error("the user has no password for this mechanism, but one for the other SCRAM mechanism")]
    OtherMechanism,
    #[error("the password is wrong")]
    WrongPassword,
    #[error("the user asks for the rights of another one")]
    AnotherIdentity,
    #[error("the answer is to another challenge")]
    Nonce,
    #[error("the token does not count: {0}")]
    Token(TokenFault),
    #[error("it is a delegation token, and delegation.token.secret.key is not set")]
    DelegationTokensOff,
    #[error("there is no such delegation token, or it has expired")]
    UnknownDelegationToken,
}

/// A failed authentication attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// The user name that the client claimed, if the exchange got that far.
    pub user: Option<String>,
    pub why: Refusal,
}

impl Refused {
    pub(crate) fn nobody(why: Refusal) -> Self {
        Self { user: None, why }
    }
}
