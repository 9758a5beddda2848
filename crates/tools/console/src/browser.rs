//! Determines the address of the browser, which host-based ACLs and the audit log use.

use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderMap;
use security::acl::HostPattern;

const FORWARDED_FOR: &str = "x-forwarded-for";
/// Headers that show that a request has passed a proxy.
const PROXY_HEADERS: [&str; 6] =
    [FORWARDED_FOR, "x-forwarded-proto", "x-forwarded-host", "x-real-ip", "forwarded", "via"];

/// A request extension with the address of the connection's other end.
#[derive(Clone, Copy, Debug)]
pub struct PeerAddress(pub IpAddr);

/// Where a request comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Browser {
    pub(crate) address: IpAddr,
    /// Whether `address` is that of a proxy, because the browser's own is unknown.
    pub(crate) is_hidden: bool,
}

impl Browser {
    /// Each proxy appends its peer to `X-Forwarded-For`. So the list is read from its end, and only as long
    /// as trusted proxies wrote it: the browser may have sent the rest.
    pub(crate) fn of(peer: IpAddr, headers: &HeaderMap, trusted_proxies: &[HostPattern]) -> Self {
        let is_trusted =
            |address: IpAddr| trusted_proxies.iter().any(|proxy| proxy.matches(&address.to_string()));
        let peer = peer.to_canonical();
        if !is_trusted(peer) {
            return Self {
                address: peer,
                is_hidden: PROXY_HEADERS.iter().any(|name| headers.contains_key(*name)),
            };
        }
        let lines = headers.get_all(FORWARDED_FOR).into_iter().rev();
        let mut browser = Self { address: peer, is_hidden: true };
        for hop in lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b',')) {
            let Some(address) = parse(hop) else { return Self { is_hidden: true, ..browser } };
            browser = Self { address, is_hidden: false };
            if !is_trusted(address) {
                break;
            }
        }
        browser
    }
}

/// Parses an address, to which some proxies add the port.
fn parse(hop: &[u8]) -> Option<IpAddr> {
    let hop = str::from_utf8(hop).ok()?.trim();
    let address = hop.parse().ok().or_else(|| Some(hop.parse::<SocketAddr>().ok()?.ip()))?;
    Some(IpAddr::to_canonical(&address))
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;

    use super::*;

    fn browser(peer: &str, headers: &[(&'static str, &str)]) -> (String, bool) {
        let pair =
            |(name, value): &(&'static str, &str)| (HeaderName::from_static(name), value.parse().unwrap());
        let headers = headers.iter().map(pair).collect();
        let browser = Browser::of(peer.parse().unwrap(), &headers, &[HostPattern::new("10.0.0.0/24")]);
        (browser.address.to_string(), browser.is_hidden)
    }

    #[test]
    fn only_trusted_proxies_can_name_an_address() {
        assert_eq!(browser("::ffff:192.0.2.1", &[]), ("192.0.2.1".into(), false));
        for name in PROXY_HEADERS {
            assert_eq!(browser("192.0.2.1", &[(name, "192.0.2.7")]), ("192.0.2.1".into(), true), "{name}");
        }
    }

    #[test]
    fn browser_is_the_last_hop_that_is_not_a_trusted_proxy() {
        for (lines, address, is_hidden) in [
            (&["192.0.2.7"][..], "192.0.2.7", false),
            (&["192.0.2.66, 192.0.2.7, 10.0.0.2"], "192.0.2.7", false),
            (&["192.0.2.66", "192.0.2.7:4711"], "192.0.2.7", false),
            (&["nonsense, [2001:db8::1]:4711"], "2001:db8::1", false),
            (&["10.0.0.2"], "10.0.0.2", false),
            (&["192.0.2.66, unknown"], "10.0.0.1", true),
            (&[], "10.0.0.1", true),
        ] {
            let headers: Vec<_> = lines.iter().map(|line| (FORWARDED_FOR, *line)).collect();
            assert_eq!(browser("10.0.0.1", &headers), (address.into(), is_hidden), "{lines:?}");
        }
    }
}
