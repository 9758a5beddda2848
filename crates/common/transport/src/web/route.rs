//! Decides where a request may go: which redirects are followed, and which hosts bypass the proxy.

use std::net::IpAddr;

use reqwest::StatusCode;
use url::{Host, Url};

/// Returns whether `url` names this machine. A proxy would reach its own machine instead.
pub(super) fn is_loopback(url: &Url) -> bool {
    let is_local = |address: IpAddr| address.is_loopback() || address.is_unspecified();
    match url.host() {
        Some(Host::Domain(name)) => name.trim_end_matches('.').rsplit('.').next() == Some("localhost"),
        Some(Host::Ipv4(address)) => is_local(address.into()),
        Some(Host::Ipv6(address)) => is_local(address.to_canonical()),
        None => false,
    }
}

/// Returns whether credentials for `from` may be sent to `to`: the origin is the same, or differs only by an
/// upgrade to `https` on the default ports.
pub(super) fn shares_credentials(from: &Url, to: &Url) -> bool {
    let is_upgrade =
        to.scheme() == "https" && from.host() == to.host() && from.port().is_none() && to.port().is_none();
    from.origin() == to.origin() || is_upgrade
}

/// Returns whether a response with this status is followed. A POST is only followed if it stays a POST.
pub(super) fn is_redirect(status: StatusCode, is_post: bool) -> bool {
    matches!((status.as_u16(), is_post), (307 | 308, _) | (301..=303, false))
}

/// Resolves the `Location` of a redirect, or explains why it is not followed.
pub(super) fn redirect_target(from: &Url, location: &str, is_post: bool) -> Result<Url, String> {
    let to =
        from.join(location).map_err(|error| format!("the server redirects to an invalid URL: {error}"))?;
    let reason = match to.scheme() {
        "http" if from.scheme() == "https" => "it is not encrypted",
        "http" | "https" if is_loopback(&to) && !is_loopback(from) => "it is on this machine",
        "http" | "https" if is_post && !shares_credentials(from, &to) => "the request is for another server",
        "http" | "https" => return Ok(to),
        scheme => return Err(format!("refused a redirect to a {scheme} URL")),
    };
    // The rest of the URL may contain secrets.
    Err(format!("refused a redirect to {}: {reason}", to.origin().ascii_serialization()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn url(text: &str) -> Url {
        text.parse().unwrap()
    }

    #[test]
    fn loopback_has_many_spellings() {
        let check = |host: &str| is_loopback(&url(&format!("http://{host}/")));
        for host in ["LOCALHOST", "a.localhost.", "127.1.2.3", "0.0.0.0", "[::1]", "[::ffff:127.0.0.1]"] {
            assert!(check(host), "{host}");
        }
        for host in ["localhost.example", "mylocalhost", "192.0.2.1", "[2001:db8::1]"] {
            assert!(!check(host), "{host}");
        }
    }

    #[test]
    fn credentials_stay_with_their_origin() {
        for (from, to, is_shared) in [
            ("https://a.example/x", "https://a.example:443/y", true),
            ("http://a.example", "https://a.example", true),
            ("https://a.example", "http://a.example", false),
            ("https://a.example", "https://a.example:8443", false),
            ("https://a.example", "https://b.a.example", false),
        ] {
            assert_eq!(shares_credentials(&url(from), &url(to)), is_shared, "{from} {to}");
        }
    }

    #[test]
    fn unsafe_redirects_are_refused() {
        let target = |location, is_post| redirect_target(&url("https://a.example/x/y"), location, is_post);
        assert_eq!(target("z", true), Ok(url("https://a.example/x/z")));
        assert_eq!(target("//b.example/keys", false), Ok(url("https://b.example/keys")));
        for (location, is_post, reason) in [
            ("http://a.example/?hidden", false, "not encrypted"),
            ("https://me:hidden@127.0.0.1", false, "this machine"),
            ("https://b.example", true, "another server"),
            ("file:///hidden", false, "a file URL"),
            ("https://[", false, "invalid URL"),
        ] {
            let error = target(location, is_post).unwrap_err();
            assert!(error.contains(reason) && !error.contains("hidden"), "{error}");
        }
    }
}
