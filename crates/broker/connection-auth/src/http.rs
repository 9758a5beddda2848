//! Authenticates HTTP callers with the TLS and SASL setup of a Kafka listener.
//!
//! | Kafka listener | Caller |
//! |---|---|
//! | SASL with PLAIN or SCRAM | `Authorization: Basic` in every request |
//! | SASL with OAUTHBEARER | `Authorization: Bearer` in every request |
//! | TLS without SASL | The client certificate's principal, or anonymous if the listener allows that |
//! | Neither | Anonymous |
//!
//! If the listener has TLS, plain HTTP is limited to loopback connections, and refused if it requires certificates.

mod cache;
mod verifier;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use config::ClientAuth;
use network::stream::Stream;
use network::tls::ServerTls;
use node::http::Credentials;
use parking_lot::Mutex;
use security::{Mechanism, Principal};
use tokio::net::TcpStream;

use super::auth_log::{AuthenticationLog, Client};
use super::encrypted;
use super::serving::ListenerSecurity;
pub use verifier::user_and_password;
use verifier::{Scheme, Verifier};

/// The authentication state of one HTTP listener.
#[derive(Debug)]
pub struct HttpAuthenticator {
    tls: Option<Arc<ServerTls>>,
    verifier: Option<Verifier>,
    auth_log: AuthenticationLog,
}

/// The authentication state of one connection.
#[derive(Debug)]
pub struct HttpSession {
    peer: SocketAddr,
    identity: Identity,
}

#[derive(Debug)]
enum Identity {
    /// The connection should use TLS and does not.
    Unencrypted,
    Fixed(Arc<Principal>),
    /// Each request has credentials. A login is recorded when the principal differs from the previous one.
    PerRequest(Mutex<Option<Arc<Principal>>>),
}

/// The reason why a request has no principal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial {
    Unencrypted,
    /// The request has no credentials of an enabled scheme.
    Missing,
    Invalid,
    /// The credentials cannot be verified now.
    Unavailable,
}

impl HttpAuthenticator {
    /// `name` stands for the HTTP listener in the log and the audit log.
    pub fn new(security: &ListenerSecurity, name: &str) -> Self {
        Self {
            tls: security.tls.clone(),
            verifier: security.sasl_state.clone().map(Verifier::new),
            auth_log: security.auth_log.renamed(name),
        }
    }

    /// Returns whether every request needs an `Authorization` header.
    pub fn needs_credentials(&self) -> bool {
        self.verifier.is_some()
    }

    pub fn accepts_tokens(&self) -> bool {
        self.schemes().any(|scheme| scheme == Scheme::Bearer)
    }

    /// Returns the values of `WWW-Authenticate`. There are none if the listener has only Kerberos.
    pub fn challenges(&self) -> impl Iterator<Item = &'static str> {
        self.schemes().map(Scheme::challenge)
    }

    fn schemes(&self) -> impl Iterator<Item = Scheme> {
        let is_enabled = |scheme: &Scheme| self.verifier.as_ref().is_some_and(|it| it.accepts(*scheme));
        Scheme::ALL.into_iter().filter(is_enabled)
    }

    /// Performs the TLS handshake if the client begins one. Logs the reason and returns `None` if it fails.
    pub async fn accept(&self, socket: TcpStream, peer: SocketAddr) -> Option<(Stream, HttpSession)> {
        let stream = match &self.tls {
            Some(tls) => encrypted::handshake(tls, socket, peer, &self.auth_log).await?,
            None => Stream::Plain(socket),
        };
        let is_encrypted = matches!(stream, Stream::Tls(_));
        let identity = if !is_encrypted && self.needs_tls(peer) {
            Identity::Unencrypted
        } else if self.needs_credentials() {
            Identity::PerRequest(Mutex::default())
        } else {
            let principal = encrypted::principal(&stream, self.tls.as_deref(), peer, &self.auth_log)?;
            if is_encrypted {
                self.auth_log.record_success(peer, &principal, "TLS");
            }
            Identity::Fixed(principal)
        };
        Some((stream, HttpSession { peer, identity }))
    }

    fn needs_tls(&self, peer: SocketAddr) -> bool {
        self.tls.as_ref().is_some_and(|tls| !allows_plain_http(peer.ip(), tls.config().client_auth))
    }

    pub fn tls(&self) -> Option<&Arc<ServerTls>> {
        self.tls.as_ref()
    }

    /// Returns the owner of a client certificate that `tls` has verified. Logs the reason if there is none.
    pub fn certificate_principal(
        &self,
        certificate: &[u8],
        tls: &ServerTls,
        peer: SocketAddr,
    ) -> Option<Arc<Principal>> {
        encrypted::certificate_principal(certificate, tls, peer, &self.auth_log)
    }

    /// Returns a session for a connection that was accepted elsewhere and need not authenticate. Returns `None`
    /// unless `authorization` has credentials of an enabled scheme.
    pub fn session_for(
        &self,
        authorization: &[u8],
        peer: SocketAddr,
        is_encrypted: bool,
    ) -> Option<HttpSession> {
        let (scheme, _) = Scheme::split(authorization)?;
        let identity = if !is_encrypted && self.needs_tls(peer) {
            Identity::Unencrypted
        } else {
            Identity::PerRequest(Mutex::default())
        };
        self.schemes().any(|enabled| enabled == scheme).then_some(HttpSession { peer, identity })
    }

    /// Returns the principal of a request with this `Authorization` header, and the credentials if they have proved it.
    /// A failure is logged, and delayed if the credentials are wrong.
    pub async fn authenticate<'a>(
        &self,
        session: &HttpSession,
        authorization: Option<&'a [u8]>,
        user_agent: &str,
    ) -> Result<(Arc<Principal>, Option<Credentials<'a>>), Denial> {
        let client = || Client::with_software(session.peer, user_agent);
        let (verifier, previous) = match (&session.identity, &self.verifier) {
            (Identity::Fixed(principal), _) => return Ok((Arc::clone(principal), None)),
            (Identity::PerRequest(previous), Some(verifier)) => (verifier, previous),
            (Identity::Unencrypted, _) | (Identity::PerRequest(_), None) => {
                self.auth_log.plain_http(&client());
                return Err(Denial::Unencrypted);
            }
        };
        let given = authorization.and_then(Scheme::split).filter(|(scheme, _)| verifier.accepts(*scheme));
        let Some((scheme, credentials)) = given else {
            self.auth_log.missing_credentials(&client());
            return Err(Denial::Missing);
        };
        let verified = match verifier.cached(scheme, credentials) {
            Some(login) => Ok(login),
            // Boxed, to keep the future of every request small.
            None => Box::pin(verifier.verify(scheme, credentials)).await,
        };
        match verified {
            Ok((principal, credentials)) => {
                self.note_login(session.peer, &mut previous.lock(), &principal, credentials.mechanism);
                Ok((principal, Some(credentials)))
            }
            Err((mechanism, refused)) => {
                self.auth_log.refused(
                    &client(),
                    mechanism,
                    &refused,
                    &verifier.refusal_detail(scheme, credentials),
                );
                tokio::time::sleep(verifier.failure_delay()).await;
                Err(if refused.why.is_transient() { Denial::Unavailable } else { Denial::Invalid })
            }
        }
    }

    fn note_login(
        &self,
        peer: SocketAddr,
        previous: &mut Option<Arc<Principal>>,
        principal: &Arc<Principal>,
        mechanism: Mechanism,
    ) {
        if previous.as_ref() != Some(principal) {
            self.auth_log.record_success(peer, principal, mechanism.name());
            *previous = Some(Arc::clone(principal));
        }
    }
}

impl HttpSession {
    /// Returns whether the connection's principal is known before its first request.
    pub fn is_identified(&self) -> bool {
        matches!(self.identity, Identity::Fixed(_))
    }
}

/// Returns whether `peer` may omit TLS. Loopback traffic cannot be intercepted, but it carries no certificate.
fn allows_plain_http(peer: IpAddr, client_auth: ClientAuth) -> bool {
    peer.to_canonical().is_loopback() && client_auth != ClientAuth::Required
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machine_may_omit_tls() {
        let allows = |peer: &str, client_auth| allows_plain_http(peer.parse().unwrap(), client_auth);
        assert!(allows("::ffff:127.0.0.1", ClientAuth::None) && allows("::1", ClientAuth::Requested));
        assert!(!allows("192.0.2.1", ClientAuth::None) && !allows("127.0.0.1", ClientAuth::Required));
    }
}
