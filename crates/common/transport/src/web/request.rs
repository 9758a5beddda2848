//! Sends one HTTP request and reads its response.

use std::error::Error;
use std::io;
use std::time::Duration;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{AUTHORIZATION, CONNECTION, CONTENT_TYPE, HeaderValue, TRANSFER_ENCODING};
use reqwest::redirect::Policy;
use reqwest::{Client, Method, Response};
use url::Url;

use crate::connect::resolve;
use crate::tls::{ClientTls, describe_wrapped};

/// The variables from which `reqwest` takes a proxy, in upper or lower case.
const PROXY_VARIABLES: [&str; 3] = ["HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY"];

/// Returns the name of a proxy variable that is set.
#[must_use]
pub fn proxy_variable() -> Option<&'static str> {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    PROXY_VARIABLES.into_iter().find(|name| is_set(name) || is_set(&name.to_lowercase()))
}

struct Resolver;

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move { Ok(Box::new(resolve(name.as_str(), 0).await?.into_iter()) as Addrs) })
    }
}

/// A request to one server. Redirects are left to the caller.
pub(super) struct Request<'a> {
    pub(super) method: Method,
    pub(super) url: Url,
    /// `None` selects the system's CAs.
    pub(super) tls: Option<&'a ClientTls>,
    pub(super) authorization: Option<&'a str>,
    /// Content type and content.
    pub(super) body: Option<(&'a str, &'a str)>,
    pub(super) may_use_proxy: bool,
    /// The addresses of a name share this time, so that a silent one does not hide the others.
    pub(super) connect_timeout: Duration,
}

impl Request<'_> {
    pub(super) async fn send(&self) -> io::Result<Response> {
        let client = self.client().map_err(|error| root_cause(&error))?;
        let mut request = client.request(self.method.clone(), self.url.clone());
        if let Some((kind, content)) = self.body {
            request = request.header(CONTENT_TYPE, kind).body(content.to_owned());
        }
        if let Some(authorization) = self.authorization {
            let mut value = HeaderValue::from_str(authorization).map_err(io::Error::other)?;
            value.set_sensitive(true);
            request = request.header(AUTHORIZATION, value);
        }
        request.header(CONNECTION, "close").send().await.map_err(|error| self.explain(&error))
    }

    /// Builds a client for this request alone. Requests are rare, and the TLS configuration may be reloaded
    /// between them.
    fn client(&self) -> reqwest::Result<Client> {
        let builder = Client::builder().redirect(Policy::none()).http1_only().http1_title_case_headers();
        let builder =
            builder.user_agent("ottla").dns_resolver(Resolver).connect_timeout(self.connect_timeout);
        let builder = match self.tls {
            Some(tls) => builder.tls_backend_preconfigured(rustls::ClientConfig::clone(&tls.current())),
            None if self.url.scheme() == "https" => builder,
            // Plain HTTP must work on a system without CA certificates.
            None => builder.tls_certs_only([]),
        };
        if self.may_use_proxy { builder.build() } else { builder.no_proxy().build() }
    }

    /// Points out a proxy setting if connecting failed, because the cause may be the proxy.
    fn explain(&self, error: &reqwest::Error) -> io::Error {
        let cause = root_cause(error);
        match proxy_variable().filter(|_| self.may_use_proxy && error.is_connect()) {
            Some(name) => {
                io::Error::new(cause.kind(), format!("{cause} ({name} is set; NO_PROXY exempts a host)"))
            }
            None => cause,
        }
    }
}

/// Reads a response body of at most `mib_max` MiB.
pub(super) async fn read_body(mut response: Response, mib_max: usize) -> io::Result<Vec<u8>> {
    let ends_at_close =
        response.content_length().is_none() && !response.headers().contains_key(TRANSFER_ENCODING);
    let mut body = Vec::new();
    loop {
        match response.chunk().await.map_err(|error| root_cause(&error)) {
            Ok(Some(chunk)) if body.len() + chunk.len() > mib_max << 20 => {
                return Err(io::Error::other(format!("the response is larger than {mib_max} MiB")));
            }
            Ok(Some(chunk)) => body.extend_from_slice(&chunk),
            Ok(None) => return Ok(body),
            // Many servers close without TLS's `close_notify`. Callers expect JSON, which reveals truncation.
            Err(error) if ends_at_close && error.kind() == io::ErrorKind::UnexpectedEof => return Ok(body),
            Err(error) => return Err(error),
        }
    }
}

/// Returns the innermost error, such as "Connection refused". The outer ones only repeat the URL.
fn root_cause(error: &reqwest::Error) -> io::Error {
    let mut cause: &(dyn Error + 'static) = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let kind = cause.downcast_ref().map_or(io::ErrorKind::Other, io::Error::kind);
    io::Error::new(kind, describe_wrapped(cause).unwrap_or_else(|| cause.to_string()))
}
