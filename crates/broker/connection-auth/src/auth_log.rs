//! Logs failed authentications with the client, the cause and the fix, at most once per cause and minute.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use config::{Listener, SaslConfig};
use diagnosis::clients::{self, ClientTable, Identity, Occurrence, Resource, truncate};
use network::counters::traffic::ListenerTraffic;
use network::tls::{CertificateError, TlsFailure, describe};
use node::authorization::audit::{AuditTrail, Event, Reason};
use node::context::client_id_of;
use parking_lot::Mutex;
use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;
use security::{Mechanism, Principal, Refusal, Refused};
use tokio::time::Instant;

const INTERVAL: Duration = Duration::from_mins(1);
/// Client-supplied text is truncated to this many characters.
const SHOWN_MAX: usize = 64;
/// The same limit for a library's message, which may quote the client.
const DETAIL_MAX: usize = 512;

/// The authentication log of one listener.
#[derive(Debug)]
pub struct AuthenticationLog {
    listener: Listener,
    /// The name in log lines and audit events.
    name: String,
    traffic: Option<Arc<ListenerTraffic>>,
    audit: Option<Arc<AuditTrail>>,
    clients: Arc<ClientTable>,
    last_logged: Mutex<HashMap<Cause, LastLogged>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Cause {
    Refused(Refusal),
    Mechanism,
    UnauthenticatedRequest,
    SessionExpired,
    TimedOut,
    PlainToTls,
    TlsToPlain,
    Handshake(std::mem::Discriminant<TlsFailure>),
    Certificate(std::mem::Discriminant<CertificateError>),
    UnreadableCertificate,
    NoRule,
}

impl Cause {
    fn reason(self) -> Reason {
        Reason::Login(match self {
            Self::Refused(why) => return Reason::Refused(why),
            Self::Mechanism => "the mechanism is not enabled",
            Self::UnauthenticatedRequest => "the client did not authenticate",
            Self::SessionExpired => "the SASL session expired",
            Self::TimedOut => "authentication timed out",
            Self::PlainToTls => "the client does not use TLS",
            Self::TlsToPlain => "the client uses TLS, but the listener does not",
            Self::Handshake(_) | Self::Certificate(_) => "TLS handshake failed",
            Self::UnreadableCertificate => "the client certificate cannot be read",
            Self::NoRule => "no rule in ssl.principal.mapping.rules matches",
        })
    }
}

#[derive(Debug)]
struct LastLogged {
    at: Instant,
    /// Occurrences of the cause since it was logged.
    since: u64,
}

/// The known details of a client.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) peer: SocketAddr,
    /// Client software name and version.
    software: String,
    client_id: String,
}

impl Client {
    pub(super) fn new(peer: SocketAddr) -> Self {
        Self { peer, software: String::new(), client_id: String::new() }
    }

    pub(super) fn with_software(peer: SocketAddr, software: &str) -> Self {
        Self { software: sanitize(software), ..Self::new(peer) }
    }

    pub(super) fn introduce(&mut self, frame: &[u8], request: &ApiVersionsRequest) {
        self.client_id = truncate(client_id_of(frame)).to_owned();
        let (name, version) = (&request.client_software_name, &request.client_software_version);
        self.software = sanitize(&format!("{name} {version}")).trim().to_owned();
    }
}

impl AuthenticationLog {
    /// `traffic` counts successful and failed authentications.
    pub(super) fn new(
        listener: Listener,
        traffic: Option<Arc<ListenerTraffic>>,
        audit: Option<Arc<AuditTrail>>,
        clients: Arc<ClientTable>,
    ) -> Self {
        Self { name: listener.name.clone(), listener, traffic, audit, clients, last_logged: Mutex::default() }
    }

    /// Returns the log of an HTTP listener that has this listener's users. Its attempts count in the same metrics.
    pub(super) fn renamed(&self, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..Self::new(
                self.listener.clone(),
                self.traffic.clone(),
                self.audit.clone(),
                Arc::clone(&self.clients),
            )
        }
    }

    /// Records a successful authentication. `how` names the mechanism.
    pub(super) fn record_success(&self, peer: SocketAddr, principal: &Principal, how: &'static str) {
        self.traffic.iter().for_each(|traffic| traffic.count_login(true));
        self.note(peer, [&*principal.kind, &*principal.name], Ok(how));
    }

    fn note(&self, peer: SocketAddr, principal: [&str; 2], outcome: Result<&'static str, Reason>) {
        let Some(audit) = &self.audit else { return };
        let host = peer.ip().to_canonical().to_string();
        let is_allowed = outcome.is_ok();
        audit.note(&Event {
            principal,
            host: &host,
            client_id: "",
            listener: &self.name,
            api: "",
            operation: "Login",
            resource: ("", ""),
            is_allowed,
            reason: outcome.map_or_else(|why| why, Reason::Login),
        });
    }

    pub(super) fn refused(&self, client: &Client, mechanism: Mechanism, refused: &Refused, detail: &str) {
        let user = sanitize(refused.user.as_deref().unwrap_or_default());
        let remedy = self.remedy(mechanism, refused.why, refused.user.as_deref().unwrap_or_default());
        let description = format!("authentication failed: {}{remedy}", refused.why);
        let detail =
            if detail.is_empty() { String::new() } else { format!(": {}", escape(detail, DETAIL_MAX)) };
        self.log_limited(
            Cause::Refused(refused.why),
            client,
            &user,
            &format!("{description} (mechanism {mechanism}{detail})"),
        );
    }

    fn remedy(&self, mechanism: Mechanism, why: Refusal, user: &str) -> String {
        match (mechanism, why) {
            (Mechanism::Scram(_), Refusal::UnknownUser | Refusal::OtherMechanism) => format!(
                "; to set a password, run kafka-configs.sh --alter --entity-type users {} \
                 --add-config '{mechanism}=[password=…]'",
                model::shell::logged_option("--entity-name", user)
            ),
            (Mechanism::Plain, Refusal::UnknownUser) => format!(
                "; users are defined in listener.name.{}.plain.sasl.jaas.config",
                self.listener.name.to_lowercase()
            ),
            _ => String::new(),
        }
    }

    pub(super) fn mechanism(&self, client: &Client, requested: &str, possible: &[Mechanism]) {
        let possible: Vec<&str> = possible.iter().map(|mechanism| mechanism.name()).collect();
        let description = format!(
            "authentication failed: the client's sasl.mechanism is {}, but this listener accepts {}; see \
             sasl.enabled.mechanisms",
            sanitize(requested),
            possible.join(", ")
        );
        self.log_limited(Cause::Mechanism, client, "", &description);
    }

    pub(super) fn unauthenticated_request(&self, client: &Client, api: Option<ApiKey>, sasl: &SaslConfig) {
        let possible: Vec<&str> = sasl.mechanisms.iter().map(|known| known.mechanism.name()).collect();
        let description = format!(
            "the client sent {} without authenticating; it needs security.protocol={} and sasl.mechanism={}",
            api.map_or("an invalid request", ApiKey::name),
            self.listener.protocol.name(),
            possible.join(" or ")
        );
        self.log_limited(Cause::UnauthenticatedRequest, client, "", &description);
    }

    pub(super) fn session_expired(&self, client: &Client, user: &Principal) {
        let description = "connection closed: the SASL session expired (connections.max.reauth.ms) without re-authentication; \
             the client library must support KIP-368";
        self.log_limited(Cause::SessionExpired, client, &user.name, description);
    }

    pub(super) fn expired(&self, peer: SocketAddr) {
        self.log_limited(
            Cause::TimedOut,
            &Client::new(peer),
            "",
            "connection closed: authentication timed out",
        );
    }

    pub(super) fn plain_to_tls(&self, client: &Client) {
        let protocol = self.listener.protocol.name();
        let description = format!(
            "the client connected without TLS to a TLS listener; it needs security.protocol={protocol}"
        );
        self.log_limited(Cause::PlainToTls, client, "", &description);
    }

    pub(super) fn plain_http(&self, client: &Client) {
        self.log_limited(
            Cause::PlainToTls,
            client,
            "",
            "the client sent a request without TLS; it needs https://",
        );
    }

    pub(super) fn missing_credentials(&self, client: &Client) {
        let description = format!(
            "the client sent a request without credentials that listener {} accepts",
            self.listener.name
        );
        self.log_limited(Cause::UnauthenticatedRequest, client, "", &description);
    }

    pub(super) fn tls_to_plain(&self, peer: SocketAddr) {
        let protocol = self.listener.protocol.name();
        let description = format!(
            "the client connected with TLS to a listener without TLS; it needs security.protocol={protocol}"
        );
        self.log_limited(Cause::TlsToPlain, &Client::new(peer), "", &description);
    }

    pub(super) fn handshake(&self, peer: SocketAddr, error: &TlsFailure) {
        let description = format!("TLS handshake failed: {}{}", describe(error), tls_remedy(error));
        let cause = match error {
            TlsFailure::InvalidCertificate(reason) => Cause::Certificate(std::mem::discriminant(reason)),
            other => Cause::Handshake(std::mem::discriminant(other)),
        };
        self.log_limited(cause, &Client::new(peer), "", &description);
    }

    /// Records whether a client's certificate, which is valid for these Unix seconds, is about to expire.
    pub(super) fn check_expiry(&self, peer: SocketAddr, user: &str, valid: &std::ops::Range<i64>) {
        let (identity, reason) = (Identity::new(peer.ip(), "", user), clients::Reason::CertificateExpiring);
        if findings::expires_soon(valid, node::clock::now().0 / 1_000) {
            let listener = format!("listener {}", self.name);
            self.clients.note(
                &identity,
                "",
                Occurrence::new(reason, Resource::Cluster, &listener).with_amount(valid.end),
            );
        } else {
            self.clients.resolve(&identity, reason);
        }
    }

    pub(super) fn unreadable_certificate(&self, peer: SocketAddr) {
        let description = "connection closed: failed to read the subject of the client's certificate";
        self.log_limited(Cause::UnreadableCertificate, &Client::new(peer), "", description);
    }

    pub(super) fn no_rule(&self, peer: SocketAddr, subject: &str) {
        let description = format!(
            "connection closed: no rule in ssl.principal.mapping.rules matches {}",
            sanitize(subject)
        );
        self.log_limited(Cause::NoRule, &Client::new(peer), "", &description);
    }

    fn log_limited(&self, cause: Cause, client: &Client, user: &str, description: &str) {
        self.traffic.iter().for_each(|traffic| traffic.count_login(false));
        let kind = if user.is_empty() { "" } else { Principal::USER };
        self.note(client.peer, [kind, user], Err(cause.reason()));
        // The fix for an unknown user is a command, which must not be truncated.
        let detail = match cause {
            Cause::Refused(why) => format!("listener {}: {why}", self.name),
            _ => format!("listener {}: {description}", self.name),
        };
        let failure = Occurrence::new(clients::Reason::AuthenticationFailed, Resource::Cluster, &detail);
        self.clients.note(
            &Identity::new(client.peer.ip(), &client.client_id, user),
            &client.software,
            failure,
        );
        let Some(more) = self.is_due(cause, Instant::now()) else { return };
        let Client { peer, software, .. } = client;
        let listener = &self.name;
        tracing::warn!(%peer, client = software, listener, user, more, "{description}");
    }

    /// Returns the number of suppressed occurrences if the cause should be logged now, and otherwise `None`.
    fn is_due(&self, cause: Cause, now: Instant) -> Option<u64> {
        let mut last_logged = self.last_logged.lock();
        match last_logged.get_mut(&cause) {
            Some(last) if now < last.at + INTERVAL => {
                last.since += 1;
                None
            }
            last => {
                let more = last.map_or(0, |last| last.since);
                last_logged.insert(cause, LastLogged { at: now, since: 0 });
                Some(more)
            }
        }
    }
}

fn tls_remedy(error: &TlsFailure) -> &'static str {
    match error {
        TlsFailure::AlertReceived(_) => {
            "; the client aborted the handshake: check that its ssl.truststore has this broker's CA, and that \
             the host name it connects to is in the certificate"
        }
        TlsFailure::NoCertificatesPresented => {
            "; ssl.client.auth=required: the client needs ssl.keystore.location, with an RSA or EC key and a certificate \
             from a CA in this broker's truststore"
        }
        TlsFailure::InvalidCertificate(CertificateError::Revoked) => "; see ottla.ssl.crl.location",
        TlsFailure::InvalidCertificate(CertificateError::UnknownRevocationStatus) => {
            "; ottla.ssl.crl.location has no CRL from the CA that issued the client's certificate"
        }
        TlsFailure::InvalidCertificate(CertificateError::UnknownIssuer) => "; see ssl.truststore.location",
        TlsFailure::PeerIncompatible(_) => "; see ssl.enabled.protocols and ssl.cipher.suites on both sides",
        _ => "",
    }
}

/// Truncates and escapes client-supplied text, so that it cannot break or forge log lines.
fn sanitize(text: &str) -> String {
    escape(text, SHOWN_MAX)
}

fn escape(text: &str, len_max: usize) -> String {
    text.chars().take(len_max).flat_map(char::escape_debug).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use config::SecurityProtocol;

    #[tokio::test(start_paused = true)]
    async fn each_cause_is_logged_once_a_minute() {
        let listener = Listener {
            name: "A".to_owned(),
            host: String::new(),
            port: 1,
            protocol: SecurityProtocol::SaslPlaintext,
        };
        let auth_log = AuthenticationLog::new(listener, None, None, Arc::default());
        let now = Instant::now();
        assert_eq!(auth_log.is_due(Cause::UnauthenticatedRequest, now), Some(0));
        assert_eq!(auth_log.is_due(Cause::UnauthenticatedRequest, now), None);
        assert_eq!(auth_log.is_due(Cause::Mechanism, now), Some(0));
        assert_eq!(auth_log.is_due(Cause::UnauthenticatedRequest, now + INTERVAL), Some(1));
        assert_eq!(sanitize("a\nb\u{1b}"), "a\\nb\\u{1b}");
    }
}
