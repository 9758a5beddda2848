//! The interface of a service that answers HTTP requests.
//!
//! `server` binds the address that [`config::HttpEndpoint`] names, authenticates the caller, keeps browsers out,
//! checks media types and reads the body. The service authorizes and answers.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use model::Millis;
use security::{Mechanism, Principal};

/// An entry of [`EndpointSpec::request_types`].
pub const ANY_BUT_FORMS: &str = "*/*";

/// A service's HTTP API.
pub trait Endpoint: fmt::Debug + Send + Sync {
    fn spec(&self) -> &'static EndpointSpec;

    /// Answers a request. The future must not block its thread, and is dropped if the client disconnects.
    fn respond(self: Arc<Self>, request: Request<'_>) -> BoxFuture<'_, Response>;

    /// Builds the response to a request that the listener refuses itself, in the API's error format.
    fn error(&self, status: u16, message: &str) -> Response;

    /// Completes when a listener that [opens on demand](config::HttpEndpoint::is_on_demand) is needed.
    fn demanded(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Receives the URL of such a listener, or the reason why it has not opened. After a failed attempt, it is called again.
    fn opened(&self, _url: Result<String, String>) {}
}

/// What the listener enforces for an [`Endpoint`].
#[derive(Debug)]
pub struct EndpointSpec {
    /// [`config::HttpEndpoint::name`]
    pub name: &'static str,
    /// Media types of request bodies. Must not include those of HTML forms, which any web page can send.
    /// [`ANY_BUT_FORMS`] stands for all others.
    pub request_types: &'static [&'static str],
    /// Media types that fit every response. The first is the default.
    pub response_types: &'static [&'static str],
    pub body_bytes_max: usize,
}

/// An authenticated request.
#[derive(Debug)]
pub struct Request<'a> {
    /// HEAD arrives as GET.
    pub method: &'a str,
    /// The percent-encoded path and query.
    pub target: &'a str,
    /// Counts against the memory budget until it is dropped, so copy what must be kept.
    pub body: Bytes,
    /// The body's media type without its parameters, or empty.
    pub content_type: &'a str,
    /// The one of [`EndpointSpec::response_types`] that `Accept` prefers, if it names any.
    pub accept: Option<&'static str>,
    pub principal: Arc<Principal>,
    /// `None` unless the listener has SASL.
    pub credentials: Option<Credentials<'a>>,
    pub address: IpAddr,
    /// Shortened, and empty if the client sent none.
    pub user_agent: Arc<str>,
    /// The endpoint's name, for the audit log.
    pub listener: Arc<str>,
}

/// The verified `Authorization` header of a request.
#[derive(Clone, Copy)]
pub struct Credentials<'a> {
    /// The mechanism that has accepted them.
    pub mechanism: Mechanism,
    /// A token, or `user:password` in base64.
    pub text: &'a str,
    /// The end of a token's validity.
    pub expires: Option<Millis>,
}

impl fmt::Debug for Credentials<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("mechanism", &self.mechanism).finish_non_exhaustive()
    }
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub body: Bytes,
    /// Replaces the negotiated media type.
    pub media_type: Option<&'static str>,
    /// Further headers, with their names in lower case.
    pub headers: Vec<(&'static str, String)>,
}

impl Response {
    #[must_use]
    pub fn new(status: u16, body: Bytes) -> Self {
        Self { status, body, media_type: None, headers: Vec::new() }
    }
}
