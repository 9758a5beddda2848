//! An HTTP client for small documents, such as an identity provider's keys and tokens.
//!
//! By default, a request has ten seconds, redirects included, and its response at most 1 MiB. `HTTP_PROXY`,
//! `HTTPS_PROXY`, `ALL_PROXY` and `NO_PROXY` are honoured, except for loopback addresses. `route` has the redirect rules.

mod request;
mod route;
#[cfg(test)]
mod tests;
mod url;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use ::url::Url;
use config::Secret;
use reqwest::header::LOCATION;
use reqwest::{Method, Response};

use crate::connect::resolve;
use crate::tls::ClientTls;
pub use request::proxy_variable;
use request::{Request, read_body};
pub use url::{basic, encoded, without_user};

const TIMEOUT: Duration = Duration::from_secs(10);
const BODY_MIB_MAX: usize = 1;
const REDIRECTS_MAX: usize = 5;

/// An `http` or `https` URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebAddress(Url);

/// The optional parts of an HTTP request. The default is a plain GET.
#[derive(Clone, Debug, Default)]
pub struct WebRequest<'a> {
    /// Value of the `Authorization` header, such as `Basic …`.
    pub authorization: Option<Secret>,
    /// Content type and content of a POST.
    pub body: Option<(&'a str, &'a str)>,
}

/// The method and the limits of a request to an API.
#[derive(Clone, Copy, Debug)]
pub struct WebCall<'a> {
    pub method: &'a str,
    pub timeout: Duration,
    /// Maximum size of the response's body, in MiB.
    pub body_mib_max: usize,
}

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebResponse {
    /// The status line.
    pub status: String,
    pub body: Vec<u8>,
}

impl WebResponse {
    async fn read(response: Response, body_mib_max: usize) -> io::Result<Self> {
        let status = format!("{:?} {}", response.version(), response.status());
        Ok(Self { status, body: read_body(response, body_mib_max).await? })
    }

    /// Returns the status code, such as `404`.
    #[must_use]
    pub fn code(&self) -> &str {
        self.status.split(' ').nth(1).unwrap_or_default()
    }

    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.code() == "200"
    }
}

impl WebAddress {
    /// Parses a URL. Callers remove credentials from it first, with [`without_user`].
    #[must_use]
    pub fn parse(url: &str) -> Option<Self> {
        // `Url` repairs typing errors as a browser does. In a configuration file they should be reported.
        let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?;
        if rest.starts_with('/') || rest.contains(|c: char| c.is_control() || c == ' ') {
            return None;
        }
        Url::parse(url).ok().map(Self)
    }

    /// Fetches the document. `tls` is as in [`Self::ask`], and `authorization` as in [`WebRequest`].
    ///
    /// # Errors
    /// The server does not respond within ten seconds, is not trusted, or sends a status other than 200 or
    /// more than 1 MiB.
    pub async fn get(
        &self,
        tls: Option<&Arc<ClientTls>>,
        authorization: Option<&Secret>,
    ) -> io::Result<Vec<u8>> {
        let question = WebRequest { authorization: authorization.cloned(), body: None };
        let answer = self.ask(tls, &question).await?;
        match answer.is_ok() {
            true => Ok(answer.body),
            false => Err(io::Error::other(format!("the server responded with status {}", answer.status))),
        }
    }

    /// Returns whether the scheme is `https`, in which case [`Self::ask`] uses its TLS configuration.
    #[must_use]
    pub fn is_tls(&self) -> bool {
        self.0.scheme() == "https"
    }

    /// Returns the decoded value of a query parameter.
    #[must_use]
    pub fn parameter(&self, name: &str) -> Option<String> {
        self.0.query_pairs().find(|(known, _)| known == name).map(|(_, value)| value.into_owned())
    }

    /// Returns this address with a path and an optional query appended.
    #[must_use]
    pub fn below(&self, target: &str) -> Self {
        let mut url = self.0.clone();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(::url::form_urlencoded::parse(query.as_bytes()));
        }
        url.set_path(&format!("{}{path}", self.0.path().trim_end_matches('/')));
        Self(url)
    }

    /// Sends a request, follows redirects, and returns the response, whatever its status. Without `tls`, the
    /// system's CAs are trusted.
    ///
    /// # Errors
    /// The server does not respond within ten seconds, is not trusted, or sends invalid HTTP, an unsafe
    /// redirect or more than 1 MiB.
    pub async fn ask(
        &self,
        tls: Option<&Arc<ClientTls>>,
        question: &WebRequest<'_>,
    ) -> io::Result<WebResponse> {
        let method = if question.body.is_some() { "POST" } else { "GET" };
        self.call(tls, question, WebCall { method, timeout: TIMEOUT, body_mib_max: BODY_MIB_MAX }).await
    }

    /// Like [`Self::ask`], with any method and other limits.
    ///
    /// # Errors
    /// See [`Self::ask`].
    pub async fn call(
        &self,
        tls: Option<&Arc<ClientTls>>,
        question: &WebRequest<'_>,
        call: WebCall<'_>,
    ) -> io::Result<WebResponse> {
        // A slow look-up must not count against the timeout. The request repeats it from the cache, and reports any error.
        if let Some(name) = self.0.domain().filter(|_| proxy_variable().is_none()) {
            drop(resolve(name, 0).await);
        }
        within(call.timeout, self.follow(tls.map(Arc::as_ref), question, call)).await
    }

    /// Sends one GET request for a health check, which must reach this very server: it uses no proxy and
    /// follows no redirect.
    ///
    /// # Errors
    /// The server does not respond within `timeout`, or sends invalid HTTP or more than 1 MiB.
    pub async fn probe(&self, timeout: Duration) -> io::Result<WebResponse> {
        let request = Request {
            method: Method::GET,
            url: self.0.clone(),
            tls: None,
            authorization: None,
            body: None,
            may_use_proxy: false,
            connect_timeout: timeout,
        };
        within(timeout, async { WebResponse::read(request.send().await?, BODY_MIB_MAX).await }).await
    }

    /// Follows redirects here and not in `reqwest`, because whether to use the proxy depends on each target.
    async fn follow(
        &self,
        tls: Option<&ClientTls>,
        question: &WebRequest<'_>,
        call: WebCall<'_>,
    ) -> io::Result<WebResponse> {
        let method = Method::from_bytes(call.method.as_bytes()).map_err(io::Error::other)?;
        let mut url = self.0.clone();
        let mut authorization = question.authorization.as_ref().map(|secret| &*secret.0);
        // PUT and DELETE follow the redirect rules of POST.
        let is_post = method != Method::GET;
        for _ in 0..=REDIRECTS_MAX {
            let may_use_proxy = !route::is_loopback(&url);
            let request = Request {
                method: method.clone(),
                url,
                tls,
                authorization,
                body: question.body,
                may_use_proxy,
                connect_timeout: call.timeout,
            };
            let response = request.send().await?;
            let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok());
            let Some(location) = location.filter(|_| route::is_redirect(response.status(), is_post)) else {
                return WebResponse::read(response, call.body_mib_max).await;
            };
            url = route::redirect_target(&request.url, location, is_post).map_err(io::Error::other)?;
            authorization = authorization.filter(|_| route::shares_credentials(&request.url, &url));
        }
        Err(io::Error::other(format!("the server redirects more than {REDIRECTS_MAX} times")))
    }
}

async fn within(
    timeout: Duration,
    exchange: impl Future<Output = io::Result<WebResponse>>,
) -> io::Result<WebResponse> {
    // Boxed to keep the callers' futures small.
    tokio::time::timeout(timeout, Box::pin(exchange)).await.map_err(|_| io::ErrorKind::TimedOut)?
}
