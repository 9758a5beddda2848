//! Protection against cross-site requests. The console changes data, and the user's browser also shows
//! untrusted pages. None of those may read or write here, whatever host name they use for this machine.
//!
//! - DNS rebinding and cross-site requests: [`BrowserGuard`] recognizes them, as on the other HTTP ports.
//! - Cross-origin writes: another origin cannot send [`WRITE_HEADER`] without a CORS preflight, which is
//!   never granted.
//! - Script injection: [`CONTENT_POLICY`] allows only files from this server, and no inline scripts.

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use transport::browser_guard::{BrowserGuard, FETCH_SITE, is_cross_site};

use crate::answer::Failure;

/// Required on every request that changes something.
pub(crate) const WRITE_HEADER: HeaderName = HeaderName::from_static("x-ottla-console");
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

const CONTENT_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                              base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Security headers of every response.
const HEADERS: [(HeaderName, &str); 7] = [
    (header::CONTENT_SECURITY_POLICY, CONTENT_POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

/// Checks that the request comes from the console's own pages, or directly from a user.
pub(crate) fn check(guard: &BrowserGuard, method: &Method, headers: &HeaderMap) -> Result<(), Failure> {
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    if host.is_empty() || !guard.knows_host(headers) {
        let message = format!(
            "host {host:?} is not allowed: open the console as localhost, by IP address, or by a name in \
             advertised.listeners or ottla.console.host.names. A reverse proxy must send such a name as \
             Host, and the original name in X-Forwarded-Host"
        );
        return Err(Failure::new(StatusCode::MISDIRECTED_REQUEST, message));
    }
    let is_read = *method == Method::GET || *method == Method::HEAD;
    // Other sites may link here. They cannot read a response, so a read is not judged by its Origin alone.
    let is_link = headers.get(FETCH_MODE).is_some_and(|mode| mode == "navigate");
    let is_harmless = is_read && (is_link || !headers.contains_key(FETCH_SITE));
    if is_cross_site(headers) && !is_harmless {
        return Err(Failure::new(StatusCode::FORBIDDEN, "cross-site requests are not allowed"));
    }
    if !is_read && !headers.contains_key(&WRITE_HEADER) {
        let message = format!("a request that changes something needs the header {WRITE_HEADER}: 1");
        return Err(Failure::new(StatusCode::FORBIDDEN, message));
    }
    Ok(())
}

/// Adds the security headers, keeping any that the response already has.
pub(crate) fn protect(headers: &mut HeaderMap) {
    for (name, value) in HEADERS {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checked(method: &Method, headers: &[(&'static str, &str)]) -> Result<(), StatusCode> {
        let guard = BrowserGuard::new(vec!["Kafka-1.example".to_owned()]);
        let pair = |(name, value): &(&'static str, &str)| {
            (HeaderName::from_static(name), HeaderValue::from_str(value).unwrap())
        };
        check(&guard, method, &headers.iter().map(pair).collect()).map_err(|failure| failure.status)
    }

    #[test]
    fn only_known_host_names_are_accepted() {
        for host in
            ["localhost:9645", "127.0.0.1", "[::1]:9645", "10.0.0.7:1", "kafka-1.example.", "a.localhost:1"]
        {
            assert_eq!(checked(&Method::GET, &[("host", host)]), Ok(()), "{host}");
        }
        for host in ["", "evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "[::1", "1.2.3"]
        {
            let refused = Err(StatusCode::MISDIRECTED_REQUEST);
            assert_eq!(checked(&Method::GET, &[("host", host)]), refused, "{host}");
            // Scripts of a rebinding page can set any header.
            let forwarded = ("x-forwarded-host", "localhost:9645");
            assert_eq!(checked(&Method::GET, &[("host", host), forwarded]), refused, "{host}");
        }
        assert_eq!(checked(&Method::GET, &[]), Err(StatusCode::MISDIRECTED_REQUEST));
    }

    #[test]
    fn writes_must_be_same_origin() {
        let (host, own) = (("host", "localhost:9645"), ("x-ottla-console", "1"));
        let forbidden = Err(StatusCode::FORBIDDEN);
        for (headers, expected) in [
            (vec![host, own], Ok(())),
            (vec![host, own, ("origin", "http://localhost:9645")], Ok(())),
            (vec![host, own, ("sec-fetch-site", "same-origin")], Ok(())),
            // A reverse proxy has another name, but the browser knows that the origin is the same.
            (
                vec![host, own, ("sec-fetch-site", "same-origin"), ("origin", "https://console.example")],
                Ok(()),
            ),
            (vec![host, own, ("x-forwarded-host", "a.example"), ("origin", "http://a.example:8080")], Ok(())),
            (
                vec![host, own, ("x-forwarded-host", "a.example:80"), ("origin", "http://b.example")],
                forbidden,
            ),
            (vec![host], forbidden),
            (vec![host, own, ("origin", "http://localhost:8080")], forbidden),
            (vec![host, own, ("origin", "null")], forbidden),
            (vec![host, own, ("sec-fetch-site", "same-site")], forbidden),
            (vec![host, own, ("sec-fetch-site", "cross-site"), ("sec-fetch-mode", "navigate")], forbidden),
        ] {
            assert_eq!(checked(&Method::POST, &headers), expected, "{headers:?}");
        }
    }

    #[test]
    fn cross_site_navigation_is_allowed_but_reads_are_not() {
        let host = ("host", "localhost:9645");
        let foreign = ("sec-fetch-site", "cross-site");
        assert_eq!(checked(&Method::GET, &[host, foreign, ("sec-fetch-mode", "navigate")]), Ok(()));
        assert_eq!(
            checked(&Method::GET, &[host, foreign, ("sec-fetch-mode", "no-cors")]),
            Err(StatusCode::FORBIDDEN)
        );
        assert_eq!(checked(&Method::GET, &[host, ("sec-fetch-site", "none")]), Ok(()));
    }
}
