//! Takes one request through the listener's checks to the service.
//!
//! ```text
//! browser checks ─▶ authentication ─▶ media type ─▶ body ─▶ service
//! ```
//!
//! No byte of a body is kept before its sender has authenticated.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use connection_auth::{Denial, HttpSession};
use hyper::body::{Body as _, Incoming};
use hyper::header::{self, HeaderMap, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode};
use network::browser_guard::is_cross_site;
use network::limits::{Activity, ConnectionEntry};
use network::memory::Kind;
use network::unauthenticated::UnauthenticatedGuard;
use node::http::{ANY_BUT_FORMS, Credentials, Request, Response};
use parking_lot::Mutex;
use security::Principal;

use super::body::{self, BodyError, ResponseBody};
use super::{Shared, media};

const METHODS: &str = "GET, HEAD, POST, PUT, DELETE, OPTIONS";
const RESOURCE_POLICY: HeaderName = HeaderName::from_static("cross-origin-resource-policy");
/// Client-supplied text is truncated to this many bytes.
const SHOWN_MAX: usize = 128;

/// The state of one connection. Its requests run one at a time, so the locks are never contended.
#[derive(Debug)]
pub(super) struct Connection {
    shared: Arc<Shared>,
    address: IpAddr,
    is_encrypted: bool,
    session: HttpSession,
    entry: Arc<ConnectionEntry>,
    /// Dropped at the first successful authentication.
    newcomer: Mutex<Option<UnauthenticatedGuard>>,
    /// The previous request's, which is usually the same.
    user_agent: Mutex<Arc<str>>,
    has_unread_body: AtomicBool,
}

/// The listener's own refusal of a request.
struct Refusal {
    status: StatusCode,
    message: String,
    /// Whether the connection closes after the response.
    is_final: bool,
}

impl Refusal {
    fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), is_final: false }
    }
}

/// The client's end of a connection.
#[derive(Clone, Copy)]
pub(super) struct Peer {
    pub(super) address: IpAddr,
    pub(super) is_encrypted: bool,
}

impl Connection {
    pub(super) fn new(
        shared: Arc<Shared>,
        Peer { address, is_encrypted }: Peer,
        session: HttpSession,
        entry: Arc<ConnectionEntry>,
        newcomer: UnauthenticatedGuard,
    ) -> Self {
        Self {
            shared,
            address: address.to_canonical(),
            is_encrypted,
            newcomer: Mutex::new((!session.is_identified()).then_some(newcomer)),
            session,
            entry,
            user_agent: Mutex::default(),
            has_unread_body: AtomicBool::new(false),
        }
    }

    /// Returns whether the last request was refused before its body had been read.
    pub(super) fn has_unread_body(&self) -> bool {
        self.has_unread_body.load(Ordering::Relaxed)
    }

    pub(super) async fn answer(&self, request: hyper::Request<Incoming>) -> hyper::Response<ResponseBody> {
        self.entry.note(Activity::Working);
        let (head, body) = request.into_parts();
        let has_body = !body.is_end_stream();
        let mut headers = HeaderMap::with_capacity(4);
        let offered = self.shared.endpoint.spec().response_types;
        let accept = media::negotiate(offered, &head.headers);
        let Response { status, body, media_type, headers: further } =
            match self.call(&head, body, accept, &mut headers).await {
                Ok(response) => response,
                Err(refusal) => self.refuse(&refusal, has_body, &mut headers),
            };
        for (name, value) in further {
            if let Ok(value) = HeaderValue::try_from(value) {
                headers.insert(HeaderName::from_static(name), value);
            }
        }
        let media_type =
            media_type.or(accept).or(offered.first().copied()).unwrap_or("application/octet-stream");
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(RESOURCE_POLICY, HeaderValue::from_static("same-origin"));
        let mut response = hyper::Response::new(ResponseBody::new(body, &self.entry));
        *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        *response.headers_mut() = headers;
        response
    }

    async fn call(
        &self,
        head: &Parts,
        body: Incoming,
        accept: Option<&'static str>,
        headers: &mut HeaderMap,
    ) -> Result<Response, Refusal> {
        self.check_browser(&head.headers)?;
        let user_agent = self.user_agent(&head.headers);
        let (principal, credentials) = self.authenticate(&head.headers, &user_agent).await?;
        let account = self.entry.account();
        // Where a body of any type has a meaning, an empty form has one too.
        let takes_any = || self.shared.endpoint.spec().request_types.contains(&ANY_BUT_FORMS);
        if !body.is_end_stream() || head.method == Method::POST && takes_any() {
            self.check_media_type(&head.headers)?;
        }
        let body = if body.is_end_stream() {
            Bytes::new()
        } else {
            let bytes_max = self.shared.endpoint.spec().body_bytes_max;
            let read = Box::pin(body::read(body, bytes_max, account)).await;
            read.map_err(|error| refusal_of(error, bytes_max))?
        };
        if head.method == Method::OPTIONS {
            headers.insert(header::ALLOW, HeaderValue::from_static(METHODS));
            return Ok(Response::new(StatusCode::NO_CONTENT.as_u16(), Bytes::new()));
        }
        if account.budget().is_exhausted(Kind::Responses) {
            account.reservation(Kind::Responses).grow(0, 1).await;
        }
        let request = Request {
            method: if head.method == Method::HEAD { "GET" } else { head.method.as_str() },
            target: head.uri.path_and_query().map_or("/", |target| target.as_str()),
            body,
            content_type: media::content_type(&head.headers).unwrap_or_default(),
            accept,
            principal,
            credentials,
            address: self.address,
            user_agent,
            listener: Arc::clone(&self.shared.name),
        };
        Ok(Arc::clone(&self.shared.endpoint).respond(request).await)
    }

    fn refuse(&self, refusal: &Refusal, has_body: bool, headers: &mut HeaderMap) -> Response {
        if refusal.is_final || has_body {
            self.has_unread_body.store(has_body, Ordering::Relaxed);
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        if refusal.status == StatusCode::UNAUTHORIZED {
            for challenge in self.shared.authenticator.challenges() {
                headers.append(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
            }
        }
        self.shared.endpoint.error(refusal.status.as_u16(), &refusal.message)
    }

    fn check_browser(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        if is_cross_site(headers) {
            return Err(Refusal::new(StatusCode::FORBIDDEN, "cross-site requests are not allowed"));
        }
        // A page under another name has neither this server's certificate nor the user's credentials.
        let checks_host = !self.is_encrypted && !self.shared.authenticator.needs_credentials();
        if checks_host && !self.shared.browsers.knows_host(headers) {
            let host = shown(headers, &header::HOST);
            let key = self.shared.settings.hosts_key;
            let message =
                format!("host {host:?} is not allowed: use an IP address, or add the name to {key}");
            return Err(Refusal::new(StatusCode::MISDIRECTED_REQUEST, message));
        }
        Ok(())
    }

    async fn authenticate<'a>(
        &self,
        headers: &'a HeaderMap,
        user_agent: &str,
    ) -> Result<(Arc<Principal>, Option<Credentials<'a>>), Refusal> {
        let authorization = headers.get(header::AUTHORIZATION).map(HeaderValue::as_bytes);
        let authenticated =
            self.shared.authenticator.authenticate(&self.session, authorization, user_agent).await;
        let caller = authenticated.map_err(|denial| self.denied(denial))?;
        drop(self.newcomer.lock().take());
        Ok(caller)
    }

    fn denied(&self, denial: Denial) -> Refusal {
        let (status, message) = match denial {
            Denial::Unencrypted => (StatusCode::FORBIDDEN, "TLS is required: use https://".to_owned()),
            Denial::Missing => (StatusCode::UNAUTHORIZED, self.expected_credentials()),
            Denial::Invalid => {
                (StatusCode::UNAUTHORIZED, "authentication failed: invalid credentials".to_owned())
            }
            Denial::Unavailable => (
                StatusCode::SERVICE_UNAVAILABLE,
                "failed to fetch the token's signing key; try again".to_owned(),
            ),
        };
        // Some clients send credentials only after a challenge, on the same connection.
        Refusal { status, message, is_final: denial != Denial::Missing }
    }

    fn expected_credentials(&self) -> String {
        let challenges = self.shared.authenticator.challenges();
        let schemes: Vec<&str> = challenges.filter_map(|challenge| challenge.split(' ').next()).collect();
        if schemes.is_empty() {
            let key = self.shared.settings.security_key;
            return format!(
                "the Kafka listener accepts only Kerberos, which HTTP callers cannot use; enable SCRAM on it, or name \
                 another listener in {key}"
            );
        }
        format!(
            "authentication is required: send your Kafka credentials as Authorization: {}",
            schemes.join(" or ")
        )
    }

    fn check_media_type(&self, headers: &HeaderMap) -> Result<(), Refusal> {
        let accepted = self.shared.endpoint.spec().request_types;
        let encoding = headers.get(header::CONTENT_ENCODING);
        let message = if encoding.is_some_and(|it| !it.as_bytes().eq_ignore_ascii_case(b"identity")) {
            let given = shown(headers, &header::CONTENT_ENCODING);
            format!("Content-Encoding {given:?} is not supported: send the body uncompressed")
        } else if media::is_accepted(accepted, headers) {
            return Ok(());
        } else {
            let given = shown(headers, &header::CONTENT_TYPE);
            let named: Vec<&str> = accepted.iter().copied().filter(|it| *it != ANY_BUT_FORMS).collect();
            format!("Content-Type {given:?} is not supported: use one of {}", named.join(", "))
        };
        Err(Refusal::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message))
    }

    fn user_agent(&self, headers: &HeaderMap) -> Arc<str> {
        let (given, mut known) = (shown(headers, &header::USER_AGENT), self.user_agent.lock());
        if **known != *given {
            *known = given.into();
        }
        Arc::clone(&known)
    }
}

fn refusal_of(error: BodyError, bytes_max: usize) -> Refusal {
    match error {
        BodyError::TooLarge => Refusal::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("the request body is larger than {bytes_max} bytes"),
        ),
        BodyError::TimedOut => {
            Refusal::new(StatusCode::REQUEST_TIMEOUT, "timed out reading the request body")
        }
        BodyError::Broken => {
            Refusal::new(StatusCode::BAD_REQUEST, "the request body is incomplete or malformed")
        }
    }
}

/// Returns the start of a header's value, or nothing unless it is printable ASCII.
fn shown<'a>(headers: &'a HeaderMap, name: &HeaderName) -> &'a str {
    let text = headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    text.get(..SHOWN_MAX).unwrap_or(text)
}
