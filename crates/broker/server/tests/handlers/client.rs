//! The tests' client. It negotiates versions and retries transient errors, as a real client does.

mod requests;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use model::ErrorCode;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::{Request, Wire};
use testkit::RawClient;

pub(crate) use requests::{Resource, TIMESTAMP, Topic, batch, values};

/// Longer than any response may take on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Limit on the attempts of a retry or a poll, and the pause between them.
const ATTEMPTS: (usize, Duration) = (6_000, Duration::from_millis(10));

/// Errors that a healthy node returns while it elects a leader, loads a coordinator or ends a transaction.
const TRANSIENT: [ErrorCode; 6] = [
    ErrorCode::LeaderNotAvailable,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
    ErrorCode::ConcurrentTransactions,
];

pub(crate) struct Client {
    /// The connection, for requests that must bypass negotiation and retries.
    pub(crate) raw: RawClient,
    /// The advertised versions of each API.
    pub(crate) versions: BTreeMap<i16, RangeInclusive<i16>>,
}

impl Client {
    pub(crate) fn connect(address: SocketAddr) -> Self {
        Self::negotiate(RawClient::connect(address, "handlers", TIMEOUT).expect("a connection"))
    }

    /// Connects and authenticates with SASL/PLAIN. The user's password is its name.
    pub(crate) fn connect_as(address: SocketAddr, user: &str) -> Self {
        let mut raw = RawClient::connect(address, "handlers", TIMEOUT).expect("a connection");
        raw.answer(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1);
        let auth_bytes = format!("\0{user}\0{user}").into();
        let response = raw.answer(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, 1);
        assert_eq!(response.error_code, 0, "{response:?}");
        Self::negotiate(raw)
    }

    fn negotiate(mut raw: RawClient) -> Self {
        let apis = raw.answer(&ApiVersionsRequest::default(), 0).api_keys;
        Self {
            raw,
            versions: apis.iter().map(|api| (api.api_key, api.min_version..=api.max_version)).collect(),
        }
    }

    /// Sends a request in the newest version, and returns the first response without a transient error.
    #[track_caller]
    pub(crate) fn send<Q: Request>(&mut self, request: &Q) -> Q::Response {
        let version = self.versions.get(&Q::API_KEY).map_or(Q::VERSION_MAX, |versions| *versions.end());
        self.send_in(request, version)
    }

    /// Like [`Self::send`], in the given version.
    #[track_caller]
    pub(crate) fn send_in<Q: Request>(&mut self, request: &Q, version: i16) -> Q::Response {
        let is_final =
            |response: &Q::Response| !errors(response).iter().any(|error| TRANSIENT.contains(error));
        poll(|| self.raw.answer(request, version), is_final)
    }

    /// Sends a request that must succeed.
    #[track_caller]
    pub(crate) fn ok<Q: Request>(&mut self, request: &Q) -> Q::Response {
        let response = self.send(request);
        assert!(errors(&response).is_empty(), "{:?} in {response:?}", errors(&response));
        response
    }

    /// Sends a request, and returns the first error in the response or `ErrorCode::None`.
    #[track_caller]
    pub(crate) fn error<Q: Request>(&mut self, request: &Q) -> ErrorCode {
        errors(&self.send(request)).first().copied().unwrap_or_default()
    }
}

/// Repeats `read` until its result is as expected, and returns that result.
#[track_caller]
pub(crate) fn poll<T: Debug>(mut read: impl FnMut() -> T, is_expected: impl Fn(&T) -> bool) -> T {
    let mut value = read();
    for _ in 0..ATTEMPTS.0 {
        if is_expected(&value) {
            return value;
        }
        std::thread::sleep(ATTEMPTS.1);
        value = read();
    }
    panic!("timed out; the last result was {value:?}");
}

/// Repeats `read` until it returns `expected`. For changes that the node applies after it has responded.
#[track_caller]
pub(crate) fn eventually<T: Debug + PartialEq<U>, U>(read: impl FnMut() -> T, expected: &U) {
    poll(read, |value| value == expected);
}

pub(crate) fn errors(response: &impl Wire) -> Vec<ErrorCode> {
    let mut errors = Vec::new();
    response.visit_error_codes(&mut |code| errors.extend((code != 0).then(|| ErrorCode::from_code(code))));
    errors
}
