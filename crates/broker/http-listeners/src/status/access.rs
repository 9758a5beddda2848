//! Enforces TLS and authentication on the metrics listener.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{Digest, SHA256, digest};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config::{MetricsAccess, Secret};
use network::tls::{ServerTls, TlsError};
use node::live_configs::LiveConfigs;

/// A request extension that is present if the request arrived over TLS.
#[derive(Clone, Copy, Debug)]
pub(super) struct Encrypted;

#[derive(Debug, Default)]
pub struct Access {
    settings: MetricsAccess,
    tls: ArcSwapOption<ServerTls>,
}

/// The reason why a request may not read metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Denial {
    NotEncrypted,
    NotAuthenticated,
}

impl Access {
    /// Loads the certificate, so that probes can use TLS before the Kafka listeners start. Reads files.
    pub(super) fn new(settings: MetricsAccess) -> Result<Self, TlsError> {
        let tls = match settings.tls.clone().map(ServerTls::new).transpose() {
            // Dynamic settings may replace the unusable ones. If not, the Kafka listener fails the startup.
            Err(_) if settings.shares_tls() => None,
            loaded => loaded?,
        };
        Ok(Self { settings, tls: ArcSwapOption::from_pointee(tls) })
    }

    pub(super) fn requires_tls(&self) -> bool {
        self.settings.tls.is_some()
    }

    pub(super) fn tls(&self) -> Option<Arc<ServerTls>> {
        self.tls.load_full()
    }

    /// Switches to the certificate that the node reloads. Call this after the Kafka listeners have started.
    pub(super) fn follow_renewals(&self, live: &LiveConfigs) {
        let Some(settings) = &self.settings.tls else { return };
        let mut reloaded = live.listener_tls.lock();
        match reloaded.iter().find(|tls| tls.config().listener == settings.listener) {
            Some(shared) => self.tls.store(Some(Arc::clone(shared))),
            None => reloaded.extend(self.tls()),
        }
    }

    pub(super) fn check(&self, headers: &HeaderMap, is_encrypted: bool) -> Result<(), Denial> {
        if self.requires_tls() && !is_encrypted {
            return Err(Denial::NotEncrypted);
        }
        if self.settings.needs_credentials() && self.has_credentials(headers) != Some(true) {
            return Err(Denial::NotAuthenticated);
        }
        Ok(())
    }

    fn has_credentials(&self, headers: &HeaderMap) -> Option<bool> {
        let value = str::from_utf8(headers.get(header::AUTHORIZATION)?.as_bytes()).ok()?;
        let (scheme, given) = value.split_once(' ')?;
        Some(match &*scheme.to_ascii_lowercase() {
            "basic" => is_equal(self.settings.basic.as_ref()?, &STANDARD.decode(given.trim()).ok()?),
            "bearer" => is_equal(self.settings.bearer_token.as_ref()?, given.trim().as_bytes()),
            _ => false,
        })
    }

    pub(super) fn response(&self, denial: Denial) -> Response {
        if denial == Denial::NotEncrypted {
            return (StatusCode::FORBIDDEN, "metrics require TLS: use https://\n").into_response();
        }
        let mut response = (StatusCode::UNAUTHORIZED, "metrics require valid credentials\n").into_response();
        for (credential, challenge) in [
            (&self.settings.basic, r#"Basic realm="metrics", charset="UTF-8""#),
            (&self.settings.bearer_token, r#"Bearer realm="metrics""#),
        ] {
            if credential.is_some() {
                response.headers_mut().append(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
            }
        }
        response
    }
}

/// Compares digests in constant time, so that timing reveals neither a prefix nor the length.
fn is_equal(expected: &Secret, given: &[u8]) -> bool {
    let [expected, given]: [Digest; 2] = [expected.0.as_bytes(), given].map(|bytes| digest(&SHA256, bytes));
    verify_slices_are_equal(expected.as_ref(), given.as_ref()).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepts(basic: Option<&str>, token: Option<&str>, authorization: &str) -> bool {
        let secret = |text: &str| Secret(text.to_owned());
        let settings = MetricsAccess { tls: None, basic: basic.map(secret), bearer_token: token.map(secret) };
        let headers = HeaderMap::from_iter([(header::AUTHORIZATION, authorization.parse().unwrap())]);
        Access::new(settings).unwrap().check(&headers, false).is_ok()
    }

    #[test]
    fn only_the_configured_credentials_are_accepted() {
        let basic = |text: &str| format!("Basic {}", STANDARD.encode(text));
        let both = |authorization: &str| accepts(Some("me:hush"), Some("token"), authorization);
        assert!(both(&basic("me:hush")) && both("Bearer token") && both("bearer  token"));
        for wrong in [basic("me:hus"), basic("me:hush2"), basic("you:hush"), basic("token"), basic("")] {
            assert!(!both(&wrong), "{wrong}");
        }
        for wrong in ["", "token", "Bearer ", "Bearer toke", "Bearer me:hush", "Basic !", "Digest token"] {
            assert!(!both(wrong), "{wrong}");
        }
        assert!(!accepts(Some("me:hush"), None, "Bearer ") && !accepts(None, Some("token"), "Basic "));
        assert!(accepts(None, None, "Bearer anything"));
    }
}
