//! The `X-Forwarded-*` headers, in which a reverse proxy reports the host name and scheme that the browser
//! used.
//!
//! Other sites cannot forge them: a browser would need a CORS preflight, which no port grants. A
//! DNS rebinding attack is rejected by its `Host` before these headers are read.

use reqwest::header::{HeaderMap, HeaderName};

const PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
const HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

/// Returns whether the browser used TLS.
#[must_use]
pub fn is_encrypted(headers: &HeaderMap) -> bool {
    first(headers, &PROTO).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"))
}

/// Returns the host name that the browser used. The port may be missing.
#[must_use]
pub fn host(headers: &HeaderMap) -> Option<&str> {
    first(headers, &HOST)
}

/// Returns a header's first value. A chain of proxies builds a list that starts with the browser's.
fn first<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let listed = headers.get(name)?.to_str().ok()?;
    listed.split(',').next().map(str::trim).filter(|message| !message.is_empty())
}
