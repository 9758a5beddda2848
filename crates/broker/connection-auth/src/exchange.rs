//! Runs the steps of a SASL exchange. A step may wait, and its tokens may be binary.

use std::sync::Arc;

use bytes::Bytes;
use network::kerberos::{Acceptor, AcceptorState, AcceptorStep};
use security::sasl::{Exchange, Step, bearer_token};
use security::{Mechanism, Principal, Refusal, Refused};

use super::SaslState;

/// The server's side of one exchange, for any mechanism.
pub(super) enum ServerExchange {
    /// The string is the [`Failure::detail`] of a refused OAuth token. That exchange fails one step after the token arrives.
    Text(Box<Exchange>, String),
    Kerberos(Arc<Acceptor>, AcceptorState),
}

/// The result of a step that did not fail.
pub(super) enum Progress {
    /// A challenge that the client must respond to.
    Challenge(Bytes),
    /// The client is authenticated. `answer` is the final token and may be empty. `ends_s` is when the
    /// credential expires, in Unix seconds, if it does.
    Done { principal: Principal, answer: Bytes, ends_s: Option<i64> },
}

/// A failed exchange.
pub(super) struct Failure {
    pub(super) refused: Refused,
    /// Details for the log, or empty. They may contain text from the client.
    pub(super) detail: String,
}

impl ServerExchange {
    pub(super) fn new(mechanism: Mechanism, state: &SaslState) -> Self {
        match &state.kerberos {
            Some(acceptor) if mechanism == Mechanism::Gssapi => {
                Self::Kerberos(Arc::clone(acceptor), AcceptorState::default())
            }
            _ => Self::Text(Box::new(Exchange::new(mechanism)), String::new()),
        }
    }

    /// Processes the client's next token. The connection reads no further frame until this returns. The
    /// future is dropped if the authentication times out.
    pub(super) async fn step(&mut self, token: Bytes, state: &SaslState) -> Result<Progress, Failure> {
        match self {
            Self::Text(exchange, detail) => {
                let step = text_step(exchange, &token, state).await;
                if let Ok(Step::Challenge(_)) = &step
                    && let Some(bearer) = bearer_token(&token)
                {
                    *detail = state.token_detail(bearer);
                }
                step.map(Progress::from)
                    .map_err(|refused| Failure { refused, detail: std::mem::take(detail) })
            }
            Self::Kerberos(acceptor, awaited) => kerberos_step(acceptor, awaited, token).await,
        }
    }
}

async fn text_step(exchange: &mut Exchange, token: &[u8], state: &SaslState) -> Result<Step, Refused> {
    if let (Mechanism::OAuthBearer, Some(tokens)) = (exchange.mechanism(), &state.tokens) {
        tokens.await_keys(token).await?;
    }
    let nonce = format!("{:032x}", rand::random::<u128>());
    exchange.step(token, &nonce, state)
}

async fn kerberos_step(
    acceptor: &Arc<Acceptor>,
    awaited: &mut AcceptorState,
    token: Bytes,
) -> Result<Progress, Failure> {
    match acceptor.step(std::mem::take(awaited), token).await {
        Ok(AcceptorStep::Challenge(next, challenge)) => {
            *awaited = next;
            Ok(Progress::Challenge(challenge.into()))
        }
        // As in Kafka, the session may outlive the ticket.
        Ok(AcceptorStep::Done { user }) => {
            Ok(Progress::Done { principal: Principal::user(&user), answer: Bytes::new(), ends_s: None })
        }
        Err(failure) => {
            let refused = Refused { user: failure.client, why: Refusal::Kerberos(failure.fault) };
            Err(Failure { refused, detail: failure.detail })
        }
    }
}

impl From<Step> for Progress {
    fn from(step: Step) -> Self {
        match step {
            Step::Challenge(text) => Self::Challenge(text.into()),
            Step::Done { user, groups, answer, ends_s, by_delegation_token } => {
                let principal = Principal {
                    token_authenticated: by_delegation_token,
                    ..Principal::user(&user).with_groups(&groups)
                };
                Self::Done { principal, answer: answer.into(), ends_s }
            }
        }
    }
}
