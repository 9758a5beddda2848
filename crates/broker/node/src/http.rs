//! The interface of a service that answers HTTP requests.
//!
//! `server` binds the address that [`config::HttpEndpoint`] names, authenticates the caller, keeps browsers out,
//! checks media types and reads the body. The service authorizes and answers.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use security::Principal;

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
    pub principal: Arc<Principal>,
    pub address: IpAddr,
    /// Shortened, and empty if the client sent none.
    pub user_agent: Arc<str>,
    /// The endpoint's name, for the audit log.
    pub listener: Arc<str>,
}

#[derive(Debug)]
pub struct Response {
    pub status: u16,
    pub body: Bytes,
}
