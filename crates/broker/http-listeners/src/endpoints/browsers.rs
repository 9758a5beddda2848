//! Keeps web pages from using an endpoint through the browser of someone who can reach it.
//!
//! - Cross-site requests: browsers mark them with `Sec-Fetch-Site` or, if they can change anything, with `Origin`. No
//!   response has CORS headers.
//! - DNS rebinding: a page whose name is redirected to this server counts as same-origin, but sends that name as
//!   `Host`. Only names that no stranger can register are accepted.

use std::net::IpAddr;

use hyper::header::{self, HeaderMap, HeaderName};

const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// Top-level domains that the public DNS does not have. Kubernetes uses the last two.
const PRIVATE_DOMAINS: [&str; 3] = ["internal", "local", "svc"];

#[derive(Debug)]
pub(super) struct BrowserGuard {
    /// Accepted host names. `*` stands for all.
    hosts: Vec<String>,
    /// Whether the names that containers and private networks give their hosts are accepted too.
    accepts_private_names: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejection {
    CrossSite,
    UnknownHost,
}

impl BrowserGuard {
    /// `is_loopback` says that only this machine can connect, so that no other name is needed.
    pub(super) fn new(hosts: Vec<String>, is_loopback: bool) -> Self {
        Self { hosts, accepts_private_names: !is_loopback }
    }

    pub(super) fn check(&self, headers: &HeaderMap, checks_host: bool) -> Result<(), Rejection> {
        let is_cross_site = match headers.get(FETCH_SITE) {
            Some(site) => site != "same-origin" && site != "none",
            None => headers.contains_key(header::ORIGIN),
        };
        if is_cross_site {
            return Err(Rejection::CrossSite);
        }
        // Browsers always send a host.
        match headers.get(header::HOST).filter(|_| checks_host) {
            Some(host) if !host.to_str().is_ok_and(|host| self.knows(host_name(host))) => {
                Err(Rejection::UnknownHost)
            }
            _ => Ok(()),
        }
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

/// Strips the port from `name:port`, and the brackets from an IPv6 address.
fn host_name(host: &str) -> &str {
    match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None => host.split(':').next(),
    }
    .unwrap_or(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(guard: &BrowserGuard, headers: &[(&'static str, &str)]) -> Result<(), Rejection> {
        let pair =
            |(name, value): &(&'static str, &str)| (HeaderName::from_static(name), value.parse().unwrap());
        guard.check(&headers.iter().map(pair).collect(), true)
    }

    #[test]
    fn only_names_that_strangers_cannot_register_are_accepted() {
        let [loopback, wide] =
            [true, false].map(|it| BrowserGuard::new(vec!["Kafka.example".to_owned()], it));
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
            assert_eq!(
                [&loopback, &wide].map(|guard| check(guard, &[("host", host)]).is_ok()),
                expected,
                "{host}"
            );
        }
        assert!(check(&BrowserGuard::new(vec!["*".to_owned()], true), &[("host", "any.example")]).is_ok());
    }

    #[test]
    fn requests_of_other_sites_are_refused() {
        let guard = BrowserGuard::new(Vec::new(), true);
        for header in [("origin", "http://localhost:1"), ("origin", "null"), ("sec-fetch-site", "same-site")]
        {
            assert_eq!(check(&guard, &[header]), Err(Rejection::CrossSite), "{header:?}");
        }
        // The address bar, Node's fetch, and a page behind the same reverse proxy.
        assert!(check(&guard, &[("sec-fetch-site", "none")]).is_ok());
        assert!(check(&guard, &[("sec-fetch-mode", "cors")]).is_ok());
        assert!(
            check(&guard, &[("sec-fetch-site", "same-origin"), ("origin", "https://ui.example")]).is_ok()
        );
    }
}
