//! Identifies the callers of the metrics listener.
//!
//! | The request has | It sees |
//! |---|---|
//! | The credentials in `ottla.metrics.*` | All names |
//! | A password, token or certificate of a Kafka user | The names that this user may describe |
//! | None, and the node admits anonymous clients | Those of `User:ANONYMOUS`, unless a web page may have sent it |
//! | None | Only the node-wide series |

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwapOption;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{Digest, SHA256, digest};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config::{HttpEndpoint, MetricsAccess, MetricsPolicy, Secret};
use connection_auth::{Denial, HttpAuthenticator, ListenerSecurity};
use monitoring::Viewer;
use network::browser_guard::{BrowserGuard, is_cross_site};
use network::tls::{ServerTls, TlsError};
use node::Node;
use node::caller::Caller;
use security::Principal;

use crate::accept::Peer;
use crate::bind::BoundListener;

const ENDPOINT: HttpEndpoint = HttpEndpoint::METRICS;

#[derive(Debug, Default)]
pub struct Access {
    settings: MetricsAccess,
    tls: ArcSwapOption<ServerTls>,
    /// Set once the node is serving. Earlier scrapes have no names.
    kafka: OnceLock<KafkaSecurity>,
}

/// What the metrics listener takes from the Kafka listeners.
#[derive(Debug)]
struct KafkaSecurity {
    authenticator: HttpAuthenticator,
    browsers: BrowserGuard,
}

impl Access {
    /// Loads the certificate, so that probes can use TLS before the Kafka listeners start. Reads files.
    pub(super) fn new(settings: MetricsAccess) -> Result<Self, TlsError> {
        let tls = match settings.tls.clone().map(ServerTls::new).transpose() {
            // Dynamic settings may replace the unusable ones. If not, the Kafka listener fails the startup.
            Err(_) if settings.shares_tls() => None,
            loaded => loaded?,
        };
        Ok(Self { settings, tls: ArcSwapOption::from_pointee(tls), kafka: OnceLock::new() })
    }

    pub(super) fn requires_tls(&self) -> bool {
        self.settings.tls.is_some()
    }

    pub(super) fn tls(&self) -> Option<Arc<ServerTls>> {
        self.tls.load_full()
    }

    /// Admits the Kafka users, and switches to the certificate that the node reloads. Call this after the Kafka
    /// listeners have started.
    pub(super) fn attach(
        &self,
        node: &Node,
        security: &BTreeMap<Arc<str>, ListenerSecurity>,
        kafka: &[BoundListener],
    ) {
        if let Some(settings) = &self.settings.tls {
            let mut reloaded = node.live.listener_tls.lock();
            match reloaded.iter().find(|tls| tls.config().listener == settings.listener) {
                Some(shared) => self.tls.store(Some(Arc::clone(shared))),
                None => reloaded.extend(self.tls()),
            }
        }
        let listener = self.settings.security_listener.as_ref();
        let Some(setup) = listener.and_then(|listener| security.get(&*listener.name)) else { return };
        let authenticator = HttpAuthenticator::new(setup, ENDPOINT.name);
        if !self.requires_tls() {
            self.tls.store(authenticator.tls().cloned());
        }
        let mut hosts = node.config.get_list(ENDPOINT.hosts_key);
        hosts.extend(kafka.iter().map(|bound| bound.host.to_string()));
        hosts.extend(ENDPOINT.address(&node.config).map(|(host, _)| host));
        // Also on loopback, which a Prometheus in Docker Desktop reaches as host.docker.internal.
        let browsers = BrowserGuard::new(hosts).with_private_names();
        self.kafka.get_or_init(|| KafkaSecurity { authenticator, browsers });
    }

    /// Returns the caller of a request, or the reason why it gets no metrics at all.
    pub(super) async fn viewer(&self, headers: &HeaderMap, peer: &Peer) -> Result<Viewer, Denial> {
        if self.requires_tls() && !peer.is_encrypted {
            return Err(Denial::Unencrypted);
        }
        if self.settings.policy == MetricsPolicy::Open || self.has_credentials(headers) == Some(true) {
            return Ok(Viewer::Unrestricted);
        }
        if self.settings.policy == MetricsPolicy::Credentials {
            return Err(Denial::Missing);
        }
        let Some(kafka) = self.kafka.get() else { return Ok(Viewer::Stranger) };
        let principal = self.principal(kafka, headers, peer).await?;
        Ok(principal.map_or(Viewer::Stranger, |principal| {
            let address = peer.address.ip().to_canonical();
            Viewer::Principal(Caller {
                principal,
                address,
                client_id: "".into(),
                listener: ENDPOINT.name.into(),
            })
        }))
    }

    async fn principal(
        &self,
        KafkaSecurity { authenticator, browsers }: &KafkaSecurity,
        headers: &HeaderMap,
        peer: &Peer,
    ) -> Result<Option<Arc<Principal>>, Denial> {
        if let Some(authorization) = headers.get(header::AUTHORIZATION).map(HeaderValue::as_bytes) {
            if let Some(session) = authenticator.session_for(authorization, peer.address, peer.is_encrypted) {
                let (principal, _) = authenticator.authenticate(&session, Some(authorization), "").await?;
                return Ok(Some(principal));
            }
            if self.settings.has_credentials() {
                return Err(Denial::Invalid);
            }
        }
        // On a SASL listener a certificate names no user, unless the operator has chosen its TLS settings for metrics.
        let accepts_certificates = self.requires_tls() || !authenticator.needs_credentials();
        if accepts_certificates && let (Some(certificate), Some(tls)) = (&peer.certificate, self.tls()) {
            return Ok(authenticator.certificate_principal(certificate, &tls, peer.address));
        }
        // A page under another name does not have this server's certificate.
        let is_from_page = is_cross_site(headers) || !peer.is_encrypted && !browsers.knows_host(headers);
        Ok((self.settings.admits_anonymous && !is_from_page).then(Principal::anonymous))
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
        let (status, message) = match denial {
            Denial::Unencrypted => (StatusCode::FORBIDDEN, "metrics require TLS: use https://\n"),
            Denial::Missing | Denial::Invalid => {
                (StatusCode::UNAUTHORIZED, "metrics require valid credentials\n")
            }
            Denial::Unavailable => {
                (StatusCode::SERVICE_UNAVAILABLE, "failed to fetch the token's signing key; try again\n")
            }
        };
        let mut response = (status, message).into_response();
        if status != StatusCode::UNAUTHORIZED {
            return response;
        }
        let users = self.kafka.get().filter(|_| self.settings.policy == MetricsPolicy::Principal);
        for challenge in users.into_iter().flat_map(|kafka| kafka.authenticator.challenges()) {
            response.headers_mut().append(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
        }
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
    use futures_util::FutureExt as _;

    use super::*;

    fn accepts(basic: Option<&str>, token: Option<&str>, authorization: &str) -> bool {
        let secret = |text: &str| Secret(text.to_owned());
        let settings = MetricsAccess {
            policy: MetricsPolicy::Credentials,
            basic: basic.map(secret),
            bearer_token: token.map(secret),
            ..MetricsAccess::default()
        };
        let headers = HeaderMap::from_iter([(header::AUTHORIZATION, authorization.parse().unwrap())]);
        let peer = Peer { address: ([127, 0, 0, 1], 1).into(), is_encrypted: false, certificate: None };
        Access::new(settings).unwrap().viewer(&headers, &peer).now_or_never().unwrap().is_ok()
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
    }
}
