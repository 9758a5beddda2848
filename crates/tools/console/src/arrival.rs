//! The transport security of a request, which the hosting server attaches to each connection.

use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use transport::browser_guard::forwarded;

use crate::answer::Failure;

/// A request extension that tells whether the request used TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Arrival {
    /// The browser's connection uses TLS.
    Encrypted,
    /// Plaintext from this machine, or to a console without TLS.
    #[default]
    Plain,
    /// Plaintext from another machine although TLS is available. An eavesdropper could read passwords.
    Unprotected,
}

impl Arrival {
    /// Returns `Encrypted` if a proxy reports that the browser used TLS. A client that sets the header itself
    /// does so deliberately.
    pub(crate) fn behind_proxy(self, headers: &HeaderMap) -> Self {
        if forwarded::is_encrypted(headers) { Self::Encrypted } else { self }
    }

    /// Returns the HTTPS URL to redirect to if the request is unprotected. Such a request fails unless it is
    /// a GET.
    pub(crate) fn https_redirect(
        self,
        method: &Method,
        uri: &Uri,
        headers: &HeaderMap,
    ) -> Result<Option<String>, Failure> {
        if self != Self::Unprotected {
            return Ok(None);
        }
        let own = || headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let host = forwarded::host(headers).or_else(own).unwrap_or_default();
        let path = uri.path_and_query().map_or("/", |path| path.as_str());
        if *method == Method::GET {
            return Ok(Some(format!("https://{host}{path}")));
        }
        // The body has already been sent in plaintext. Fail instead of redirecting, so that the client stops
        // doing this.
        let message = format!("this console requires TLS: send the request to https://{host}{path}");
        Err(Failure::new(StatusCode::FORBIDDEN, message))
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;

    use super::*;

    #[test]
    fn remote_plaintext_requests_are_redirected_to_https() {
        let headers = HeaderMap::from_iter([(header::HOST, "kafka-1:9645".parse().unwrap())]);
        let uri: Uri = "/topics?a=b".parse().unwrap();
        let https_redirect = |arrival: Arrival, method| arrival.https_redirect(&method, &uri, &headers);
        let https = "https://kafka-1:9645/topics?a=b";
        assert_eq!(https_redirect(Arrival::Unprotected, Method::GET).unwrap().as_deref(), Some(https));
        assert!(https_redirect(Arrival::Unprotected, Method::POST).unwrap_err().to_string().ends_with(https));
        let forwarded = |name: &'static str, message: &str| {
            HeaderMap::from_iter([(HeaderName::from_static(name), message.parse().unwrap())])
        };
        for arrival in [Arrival::Plain, Arrival::Unprotected] {
            for scheme in ["https", "HTTPS, http"] {
                let headers = forwarded("x-forwarded-proto", scheme);
                assert_eq!(arrival.behind_proxy(&headers), Arrival::Encrypted);
            }
            assert_eq!(arrival.behind_proxy(&forwarded("x-forwarded-proto", "http")), arrival);
        }
        let headers = forwarded("x-forwarded-host", "console.example");
        let moved = Arrival::Unprotected.https_redirect(&Method::GET, &uri, &headers).unwrap();
        assert_eq!(moved.as_deref(), Some("https://console.example/topics?a=b"));
        for arrival in [Arrival::Encrypted, Arrival::Plain] {
            assert_eq!(https_redirect(arrival, Method::POST).unwrap(), None);
        }
    }
}
