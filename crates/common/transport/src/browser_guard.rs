//! The guard of all HTTP ports. It keeps web pages from using a port through the browser of someone who can reach it.
//!
//! - Cross-site requests: browsers mark them with `Sec-Fetch-Site` or, if they can change anything, with `Origin`. No
//!   response has CORS headers.
//! - DNS rebinding: a page whose name is redirected to this server counts as same-origin, but sends that name as
//!   `Host`. Only names that no stranger can register are accepted.

pub mod forwarded;

use std::net::IpAddr;

use reqwest::header::{self, HeaderMap, HeaderName};

/// Browsers send this header only over TLS and to localhost.
pub const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// Top-level domains that the public DNS does not have. Kubernetes uses the last two.
const PRIVATE_DOMAINS: [&str; 3] = ["internal", "local", "svc"];

/// The host names under which a port may be reached.
#[derive(Debug)]
pub struct BrowserGuard {
    /// `*` stands for all.
    hosts: Vec<String>,
    accepts_private_names: bool,
}

impl BrowserGuard {
    /// Accepts `hosts`, `localhost` and IP addresses.
    #[must_use]
    pub fn new(hosts: Vec<String>) -> Self {
        Self { hosts, accepts_private_names: false }
    }

    /// Also accepts the names that containers and private networks give their hosts.
    #[must_use]
    pub fn with_private_names(self) -> Self {
        Self { accepts_private_names: true, ..self }
    }

    /// Returns whether the request's `Host` is accepted. A request without one is not from a browser.
    #[must_use]
    pub fn knows_host(&self, headers: &HeaderMap) -> bool {
        headers
            .get(header::HOST)
            .is_none_or(|host| host.to_str().is_ok_and(|host| self.knows(host_name(host))))
    }

    fn knows(&self, name: &str) -> bool {
        let name = name.strip_suffix('.').unwrap_or(name);
        let domain = name.rsplit('.').next().unwrap_or(name);
        let is_private =
            || domain == name || PRIVATE_DOMAINS.iter().any(|known| known.eq_ignore_ascii_case(domain));
        domain.eq_ignore_ascii_case("localhost")
            || name.parse::<IpAddr>().is_ok()
            || self.hosts.iter().any(|known| known == "*" || known.eq_ignore_ascii_case(name))
            || self.accepts_private_names && is_private()
    }
}

/// Returns whether a page of another origin has caused the request.
#[must_use]
pub fn is_cross_site(headers: &HeaderMap) -> bool {
    if let Some(site) = headers.get(FETCH_SITE) {
        return site != "same-origin" && site != "none";
    }
    headers.get(header::ORIGIN).is_some_and(|origin| !origin.to_str().is_ok_and(|it| is_own(it, headers)))
}

/// Returns whether `origin` has the host name under which the browser reaches this server.
fn is_own(origin: &str, headers: &HeaderMap) -> bool {
    let Some((_, origin)) = origin.split_once("://") else { return false };
    let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let is_called = |name: &str| forwarded::host(headers).is_some_and(|host| host.eq_ignore_ascii_case(name));
    host.is_some_and(|host| host.eq_ignore_ascii_case(origin))
        || is_called(origin)
        || is_called(host_name(origin))
}

/// Strips the port from `name:port`, and the brackets from an IPv6 address.
fn host_name(host: &str) -> &str {
    match host.strip_prefix('[') {
        Some(rest) => rest.split_once(']').map_or(host, |(address, _)| address),
        None => host.split_once(':').map_or(host, |(name, _)| name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (HeaderName::from_static(name), value.parse().unwrap())).collect()
    }

    #[test]
    fn only_names_that_strangers_cannot_register_are_accepted() {
        let guard = || BrowserGuard::new(vec!["Kafka.example".to_owned()]);
        let guards = [guard(), guard().with_private_names()];
        for (host, expected) in [
            ("localhost:8081", [true, true]),
            ("a.localhost", [true, true]),
            ("10.0.0.7:1", [true, true]),
            ("[::1]:8081", [true, true]),
            ("kafka.example.:8081", [true, true]),
            ("schema-registry:8081", [false, true]),
            ("kafka.default.svc.cluster.local", [false, true]),
            ("host.docker.internal", [false, true]),
            ("rebound.example", [false, false]),
            ("localhost.example", [false, false]),
            ("127.0.0.1.example", [false, false]),
            ("rebound.example..", [false, false]),
        ] {
            // Scripts of a rebinding page can set any other header.
            let headers = headers(&[("host", host), ("x-forwarded-host", "localhost")]);
            assert_eq!(guards.each_ref().map(|guard| guard.knows_host(&headers)), expected, "{host}");
        }
        assert!(BrowserGuard::new(vec!["*".to_owned()]).knows_host(&headers(&[("host", "any.example")])));
    }

    #[test]
    fn requests_of_other_sites_are_recognized() {
        let host = ("host", "localhost:8081");
        for header in [("origin", "http://localhost:1"), ("origin", "null"), ("sec-fetch-site", "same-site")]
        {
            assert!(is_cross_site(&headers(&[host, header])), "{header:?}");
        }
        // The address bar, Node's fetch, a page of this server, and a page behind the same reverse proxy.
        for own in [
            &[("sec-fetch-site", "none")][..],
            &[("sec-fetch-mode", "cors")],
            &[host, ("origin", "http://localhost:8081")],
            &[("sec-fetch-site", "same-origin"), ("origin", "https://ui.example")],
        ] {
            assert!(!is_cross_site(&headers(own)), "{own:?}");
        }
    }
}
