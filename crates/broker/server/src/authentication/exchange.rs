//! Runs the steps of a SASL exchange. A step may wait, and its tokens may be binary.

use bytes::Bytes;
use security::sasl::{Exchange, Step};
use security::{Mechanism, Principal, Refused};

use super::SaslState;

/// The server's side of one exchange, for any mechanism.
pub(super) struct ServerExchange(Exchange);

/// The result of a step that did not fail.
pub(super) enum Progress {
    /// A challenge that the client must respond to.
    Challenge(Bytes),
    /// The client is authenticated. `answer` is the final token and may be empty. `ends_s` is when the
    /// credential expires, in Unix seconds, if it does.
    Done { principal: Principal, answer: Bytes, ends_s: Option<i64> },
}

impl ServerExchange {
    pub(super) fn new(mechanism: Mechanism) -> Self {
        Self(Exchange::new(mechanism))
    }

    /// Processes the client's next token. The connection reads no further frame until this returns. The
    /// future is dropped if the authentication times out.
    pub(super) async fn step(&mut self, token: Bytes, state: &SaslState) -> Result<Progress, Refused> {
        if let (Mechanism::OAuthBearer, Some(tokens)) = (self.0.mechanism(), &state.tokens) {
            tokens.await_keys(&token).await?;
        }
        let nonce = format!("{:032x}", rand::random::<u128>());
        self.0.step(&token, &nonce, state).map(Progress::from)
    }
}

impl From<Step> for Progress {
    fn from(step: Step) -> Self {
        match step {
            Step::Challenge(text) => Self::Challenge(text.into()),
            Step::Done { user, answer, ends_s, by_delegation_token } => {
                let principal =
                    Principal { token_authenticated: by_delegation_token, ..Principal::user(&user) };
                Self::Done { principal, answer: answer.into(), ends_s }
            }
        }
    }
}
