//! Client authentication, by TLS certificate or SASL.
//!
//! SASL uses SaslHandshake 0 and 1, SaslAuthenticate 0 to 2, or bare tokens after a version 0 handshake. An
//! unauthenticated client is served only ApiVersions.
//!
//! ```text
//! client ──ApiVersions──▶ SaslHandshake ──▶ token exchange ──success──▶ the listener's service
//!                               ▲                 └──failure──▶ delayed error, then closed    │
//!                               └── re-authentication before the session expires (KIP-368) ───┘
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod auth_log;
mod credentials;
mod encrypted;
mod exchange;
mod http;
mod renewal;
mod serving;
mod tokens;

pub use auth_log::AuthenticationLog;
pub use http::{Denial, HttpAuthenticator, HttpSession, user_and_password};
pub use serving::{AUTHENTICATION_TIMEOUT, Authenticator, ListenerSecurity, serve, serve_unauthenticated};

use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut as _, Bytes, BytesMut};
use config::{LocalUsers, SaslConfig};
use model::{ErrorCode, clamp};
use network::connection::{Reply, Service};
use network::counters::requests::RequestStamp;
use network::frame::FrameLens;
use network::kerberos::Acceptor;
use network::limits::{ConnectionEntry, ConnectionSlot};
use network::response::Response;
use network::unauthenticated::UnauthenticatedGuard;
use node::clock;
use node::live_configs::LiveConfigs;
use parking_lot::Mutex;
use protocol::header::{encode_response_of, read_request_of};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ApiKey, RequestPrefix};
use security::scram::ScramName;
use security::{Mechanism, Principal};
use tokio::time::Instant;

use auth_log::Client;
use exchange::{Failure, Progress, ServerExchange};
use tokens::Tokens;

pub const HANDSHAKE_VERSIONS: RangeInclusive<i16> = 0..=1;
pub const AUTHENTICATE_VERSIONS: RangeInclusive<i16> = 0..=2;
/// Kafka's minimum interval between re-authentications, which keeps clients from using them to load the
/// broker.
const REAUTHENTICATION_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The first byte of a client's first GSSAPI token (RFC 2743, section 3.1). No API key starts with it.
const GSSAPI_TOKEN_TAG: u8 = 0x60;

/// A service that receives its client's authenticated principal.
pub trait Identified: Service {
    fn identify(&mut self, principal: &Arc<Principal>);

    /// Returns the browser's address if the console made this connection.
    fn introduced_address(&self) -> Option<IpAddr> {
        None
    }
}

/// The SASL state shared by a listener's connections.
#[derive(Debug)]
pub(crate) struct SaslState {
    sasl: SaslConfig,
    live: Arc<LiveConfigs>,
    /// Token validation for OAUTHBEARER, if enabled.
    tokens: Option<Tokens>,
    /// The names that a token must not have, besides those of SCRAM users. `None` if tokens have a name prefix.
    local_users: Option<LocalUsers>,
    /// Ticket validation for GSSAPI, if enabled.
    kerberos: Option<Arc<Acceptor>>,
    auth_log: Arc<AuthenticationLog>,
}

/// Wraps a listener's service, and withholds requests from it until the client has authenticated.
struct SaslService<S> {
    inner: S,
    /// Shared with the future of the current SASL step. Both run in the connection's task, so the lock is
    /// never contended.
    authentication: Arc<Mutex<Authentication>>,
    entry: Arc<ConnectionEntry>,
    /// Whether the request in progress may delete the client's own user. The client still gets that response.
    alters_users: bool,
}

/// The authentication state of one connection.
struct Authentication {
    sasl_state: Arc<SaslState>,
    client: Client,
    running: Option<SaslExchange>,
    session: Option<Session>,
    /// Start time of the last re-authentication.
    reauthenticated_at: Option<Instant>,
    /// Dropped after the first successful authentication.
    newcomer: Option<UnauthenticatedGuard>,
}

/// A SASL exchange in progress.
struct SaslExchange {
    mechanism: Mechanism,
    exchange: ServerExchange,
    /// Whether tokens arrive in SaslAuthenticate requests rather than as bare frames.
    is_wrapped: bool,
}

struct Session {
    principal: Arc<Principal>,
    mechanism: Mechanism,
    ends: Option<Instant>,
    /// Whether the listener's service has received `principal`. Re-authentication keeps its name, but can change its groups.
    is_announced: bool,
}

/// How the response to a token is framed.
#[derive(Clone, Copy)]
enum TokenFraming {
    Bare,
    Response { version: i16, correlation_id: i32 },
}

impl<S: Identified> SaslService<S> {
    fn new(
        inner: S,
        sasl_state: Arc<SaslState>,
        peer: SocketAddr,
        newcomer: UnauthenticatedGuard,
        slot: &ConnectionSlot,
    ) -> Self {
        let authentication = Authentication {
            sasl_state,
            client: Client::new(peer),
            running: None,
            session: None,
            reauthenticated_at: None,
            newcomer: Some(newcomer),
        };
        Self {
            inner,
            authentication: Arc::new(Mutex::new(authentication)),
            entry: Arc::clone(slot.entry()),
            alters_users: false,
        }
    }

    fn token(&self, mut running: SaslExchange, frame: Bytes) -> Reply {
        let authentication = self.authentication.lock();
        let (token, framing) = match token_in(&running, frame) {
            Ok(found) => found,
            Err(reason) => {
                tracing::debug!(peer = %authentication.client.peer, reason, "authentication abandoned");
                return authentication.refuse(None);
            }
        };
        if let Mechanism::Scram(_) = running.mechanism
            && let Some(name) = ScramName::claimed_by(&token)
        {
            self.entry.authenticates_as(name);
        }
        let sasl_state = Arc::clone(&authentication.sasl_state);
        let authentication = Arc::clone(&self.authentication);
        Reply::Deferred(Box::pin(async move {
            let outcome = running.exchange.step(token, &sasl_state).await;
            authentication.lock().conclude_step(running, framing, outcome)
        }))
    }
}

impl Authentication {
    fn handshake(&mut self, frame: Bytes, prefix: RequestPrefix) -> Reply {
        let version = prefix.api_version;
        if !HANDSHAKE_VERSIONS.contains(&version) {
            return Reply::Close(format!("SaslHandshake version {version} is not supported"));
        }
        let request = match read_request_of::<SaslHandshakeRequest>(frame) {
            Ok(request) => request,
            Err(error) => return Reply::Close(format!("SaslHandshake request: {error}")),
        };
        // Re-authentication must use the same mechanism.
        let possible: Vec<Mechanism> = match &self.session {
            Some(session) => vec![session.mechanism],
            None => self.sasl_state.sasl.mechanisms.iter().map(|known| known.mechanism).collect(),
        };
        let chosen = possible.iter().find(|mechanism| mechanism.name() == &*request.mechanism);
        let code = if chosen.is_some() { ErrorCode::None } else { ErrorCode::UnsupportedSaslMechanism };
        let response = SaslHandshakeResponse {
            error_code: code.code(),
            mechanisms: possible.iter().map(|mechanism| mechanism.name().into()).collect(),
            ..SaslHandshakeResponse::default()
        };
        let response =
            encode_response_of::<SaslHandshakeRequest>(&response, version, prefix.correlation_id).ok();
        let Some(&mechanism) = chosen else {
            self.sasl_state.auth_log.mechanism(&self.client, &request.mechanism, &possible);
            return self.refuse(response);
        };
        let exchange = ServerExchange::new(mechanism, &self.sasl_state);
        self.running = Some(SaslExchange { mechanism, exchange, is_wrapped: version > 0 });
        answer(response)
    }

    /// Starts a GSSAPI exchange if the client sends its ticket without a handshake, as Sarama does with SASL
    /// version 0.
    fn implicit_kerberos(&self, frame: &[u8]) -> Option<SaslExchange> {
        let is_ticket = self.session.is_none() && frame.first() == Some(&GSSAPI_TOKEN_TAG);
        (is_ticket && self.sasl_state.kerberos.is_some()).then(|| {
            let mechanism = Mechanism::Gssapi;
            SaslExchange {
                mechanism,
                exchange: ServerExchange::new(mechanism, &self.sasl_state),
                is_wrapped: false,
            }
        })
    }

    fn conclude_step(
        &mut self,
        running: SaslExchange,
        framing: TokenFraming,
        outcome: Result<Progress, Failure>,
    ) -> Reply {
        let mechanism = running.mechanism;
        match outcome {
            Ok(Progress::Challenge(token)) => {
                self.running = Some(running);
                answer(framing.success(token, Duration::ZERO))
            }
            Ok(Progress::Done { principal, answer: token, ends_s }) => {
                match self.begin_session(principal, mechanism, ends_s) {
                    // GSSAPI has no final token, and its clients do not expect an empty one.
                    Ok(_) if mechanism == Mechanism::Gssapi && !running.is_wrapped => {
                        Reply::Nothing { muted_for: Duration::ZERO }
                    }
                    Ok(lasts) => answer(framing.success(token, lasts)),
                    Err(message) => self.refuse(framing.failure(&message)),
                }
            }
            Err(Failure { refused, detail }) => {
                self.sasl_state.auth_log.refused(&self.client, mechanism, &refused, &detail);
                if refused.why.is_transient() {
                    return self.refuse(None);
                }
                self.refuse(framing.failure(&mechanism.refusal_message(refused.why)))
            }
        }
    }

    /// Starts the session and returns its lifetime, or zero if it is unlimited. The error is the message for
    /// the client.
    fn begin_session(
        &mut self,
        principal: Principal,
        mechanism: Mechanism,
        ends_s: Option<i64>,
    ) -> Result<Duration, String> {
        let is_scram = matches!(mechanism, Mechanism::Scram(_)) && !principal.token_authenticated;
        let principal = Arc::new(Principal { scram_authenticated: Some(is_scram), ..principal });
        if let Some(before) = self.session.as_ref().filter(|session| session.principal != principal) {
            let dotted = |principal: &Principal| format!("{}.{}", principal.kind, principal.name);
            return Err(format!(
                "Cannot change principals during re-authentication from {}: {}",
                dotted(&before.principal),
                dotted(&principal)
            ));
        }
        let known = self.sasl_state.sasl.mechanisms.iter().find(|known| known.mechanism == mechanism);
        let lasts = known.and_then(|known| known.session_max);
        // The session must not outlive the token.
        let rest_s = ends_s.map(|ends_s| ends_s.saturating_sub(clock::now().0 / 1000));
        let rest = rest_s.map(|rest_s| Duration::from_secs(clamp::unsigned(rest_s).max(1)));
        let lasts = [lasts, rest].into_iter().flatten().min();
        if self.newcomer.take().is_some() {
            let how = if principal.token_authenticated { "delegation token" } else { mechanism.name() };
            self.sasl_state.auth_log.record_success(self.client.peer, &principal, how);
        }
        let ends = lasts.map(|lasts| Instant::now() + lasts);
        self.session = Some(Session { principal, mechanism, ends, is_announced: false });
        Ok(lasts.unwrap_or_default())
    }

    /// Sends the failure response after a delay, to slow down password guessing, and closes the connection.
    fn refuse(&self, response: Option<Bytes>) -> Reply {
        let delay = self.sasl_state.sasl.failure_delay;
        Reply::Exclusive(Box::pin(async move {
            tokio::time::sleep(delay).await;
            response.map(|response| Response { is_last: true, ..Response::from_bytes(response) })
        }))
    }

    /// Returns whether a handshake starts an authentication, instead of being handled as an ordinary request.
    fn may_authenticate(&mut self) -> bool {
        let now = Instant::now();
        if self.session.is_none() {
            return true;
        }
        let is_soon = self
            .reauthenticated_at
            .is_some_and(|reauthenticated_at| now < reauthenticated_at + REAUTHENTICATION_INTERVAL_MIN);
        if !is_soon {
            self.reauthenticated_at = Some(now);
        }
        !is_soon
    }
}

impl<S: Identified> Service for SaslService<S> {
    fn frame_lens(&self) -> FrameLens {
        let authentication = self.authentication.lock();
        let sasl = &authentication.sasl_state.sasl;
        match (&authentication.running, &authentication.session) {
            (Some(SaslExchange { mechanism, is_wrapped, .. }), _) => {
                let max = sasl.token_bytes_max(*mechanism);
                // A GSSAPI exchange includes an empty token.
                let min = usize::from(*mechanism != Mechanism::Gssapi);
                if *is_wrapped { FrameLens::up_to(max) } else { FrameLens { min, max } }
            }
            (None, Some(_)) => self.inner.frame_lens(),
            (None, None) => FrameLens::up_to(sasl.message_bytes_max),
        }
    }

    fn call(&mut self, frame: Bytes) -> Reply {
        if self.entry.is_revoked() {
            return Reply::CloseQuietly("the user or the delegation token was deleted".to_owned());
        }
        let mut authentication = self.authentication.lock();
        if let Some(running) =
            authentication.running.take().or_else(|| authentication.implicit_kerberos(&frame))
        {
            drop(authentication);
            return self.token(running, frame);
        }
        let Some(prefix) = RequestPrefix::peek(&frame) else {
            return Reply::Close("frame too short for a request header".to_owned());
        };
        let api = ApiKey::from_code(prefix.api_key);
        if api == Some(ApiKey::SaslHandshake) && authentication.may_authenticate() {
            if let Some(address) = self.inner.introduced_address() {
                authentication.client.peer.set_ip(address);
            }
            return authentication.handshake(frame, prefix);
        }
        let Authentication { sasl_state, client, session, .. } = &mut *authentication;
        match session {
            Some(session) if session.ends.is_some_and(|ends| ends < Instant::now()) => {
                sasl_state.auth_log.session_expired(client, &session.principal);
                Reply::CloseQuietly("the SASL session expired without re-authentication".to_owned())
            }
            Some(session) => {
                if !std::mem::replace(&mut session.is_announced, true) {
                    self.inner.identify(&session.principal);
                }
                if api == Some(ApiKey::AlterUserScramCredentials) {
                    self.alters_users = true;
                    self.entry.postpone_revocation();
                }
                self.inner.call(frame)
            }
            None if api == Some(ApiKey::ApiVersions) => {
                if let Ok(request) = read_request_of::<ApiVersionsRequest>(frame.clone()) {
                    client.introduce(&frame, &request);
                }
                // Do not throttle: all unauthenticated clients share one quota.
                match self.inner.call(frame) {
                    Reply::Now(response) => Reply::Now(Response { muted_for: Duration::ZERO, ..response }),
                    reply => reply,
                }
            }
            None => {
                sasl_state.auth_log.unauthenticated_request(client, api, &sasl_state.sasl);
                Reply::CloseQuietly("the client did not authenticate".to_owned())
            }
        }
    }

    fn answered(&mut self, stamp: Option<&RequestStamp>, len: usize) {
        if std::mem::take(&mut self.alters_users) {
            self.entry.resume_revocation();
        }
        self.inner.answered(stamp, len);
    }

    fn closed(&mut self, cause: &str) {
        self.inner.closed(cause);
    }
}

fn answer(response: Option<Bytes>) -> Reply {
    match response {
        Some(response) => Reply::Now(Response::from_bytes(response)),
        None => Reply::Close("failed to encode a response".to_owned()),
    }
}

/// Extracts the token from a frame, and returns it with the framing for the response.
fn token_in(running: &SaslExchange, frame: Bytes) -> Result<(Bytes, TokenFraming), &'static str> {
    if !running.is_wrapped {
        return Ok((frame, TokenFraming::Bare));
    }
    let prefix = RequestPrefix::peek(&frame).ok_or("frame too short for a request header")?;
    if prefix.api_key != ApiKey::SaslAuthenticate.code() {
        return Err("expected a SaslAuthenticate request");
    }
    let RequestPrefix { api_version: version, correlation_id, .. } = prefix;
    if !AUTHENTICATE_VERSIONS.contains(&version) {
        return Err("unsupported SaslAuthenticate version");
    }
    let request = read_request_of::<SaslAuthenticateRequest>(frame);
    let request = request.map_err(|_| "malformed SaslAuthenticate request")?;
    Ok((request.auth_bytes, TokenFraming::Response { version, correlation_id }))
}

impl TokenFraming {
    fn success(self, token: Bytes, session_lasts: Duration) -> Option<Bytes> {
        self.wrap(SaslAuthenticateResponse {
            auth_bytes: token,
            session_lifetime_ms: clamp::millis_i64(session_lasts),
            ..SaslAuthenticateResponse::default()
        })
    }

    /// Builds the failure response. With bare tokens, there is no way to report an error.
    fn failure(self, message: &str) -> Option<Bytes> {
        let response = SaslAuthenticateResponse {
            error_code: ErrorCode::SaslAuthenticationFailed.code(),
            error_message: Some(message.into()),
            ..SaslAuthenticateResponse::default()
        };
        if matches!(self, Self::Bare) { None } else { self.wrap(response) }
    }

    fn wrap(self, mut response: SaslAuthenticateResponse) -> Option<Bytes> {
        match self {
            Self::Bare => {
                let size = i32::try_from(response.auth_bytes.len()).ok()?;
                let mut frame = BytesMut::with_capacity(4 + response.auth_bytes.len());
                frame.put_i32(size);
                frame.extend_from_slice(&response.auth_bytes);
                Some(frame.freeze())
            }
            Self::Response { version, correlation_id } => {
                if version == 0 {
                    response.session_lifetime_ms = 0;
                }
                encode_response_of::<SaslAuthenticateRequest>(&response, version, correlation_id).ok()
            }
        }
    }
}
