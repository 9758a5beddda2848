//! Serves the connections of a listener that uses TLS, SASL or both.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use config::{Config, Listener, LocalUsers, SaslConfig, TlsConfig};
use futures_util::FutureExt as _;
use network::connection;
use network::kerberos::Acceptor;
use network::limits::ConnectionSlot;
use network::stream::Stream;
use network::tls::ServerTls;
use network::unauthenticated::UnauthenticatedGuard;
use node::counters::NodeCounters;
use node::live_configs::LiveConfigs;
use storage::fs::serving::run_blocking;
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use super::auth_log::AuthenticationLog;
use super::tokens::Tokens;
use super::{Identified, SaslService, SaslState, encrypted};

/// Timeout for the TLS handshake and SASL together, counted from the accept.
pub const AUTHENTICATION_TIMEOUT: Duration = Duration::from_secs(30);

/// Sets up authentication for all listeners.
#[derive(Clone, Debug)]
pub struct Authenticator {
    config: Arc<Config>,
    pub(super) live: Arc<LiveConfigs>,
    metrics: Arc<NodeCounters>,
}

/// The TLS and SASL setup of one listener.
#[derive(Clone, Debug)]
pub struct ListenerSecurity {
    pub(super) tls: Option<Arc<ServerTls>>,
    pub(super) sasl_state: Option<Arc<SaslState>>,
    pub(super) auth_log: Arc<AuthenticationLog>,
}

impl Authenticator {
    pub fn new(config: Arc<Config>, live: Arc<LiveConfigs>, metrics: Arc<NodeCounters>) -> Self {
        Self { config, live, metrics }
    }

    /// Builds the gate of the listener `name`.
    ///
    /// # Errors
    /// The listener's settings are invalid, or its certificates are unusable.
    pub fn gate(&self, name: &str) -> Result<ListenerSecurity, String> {
        let listener = self.config.listeners().into_iter().find(|listener| listener.name == name);
        let listener: Listener = listener.ok_or_else(|| format!("there is no listener {name}"))?;
        let protocol = listener.protocol;
        let traffic = self.metrics.listener(name).cloned();
        let auth_log = Arc::new(AuthenticationLog::new(
            listener,
            traffic,
            self.live.audit.clone(),
            Arc::clone(&self.metrics.clients),
        ));
        let tls = if protocol.has_tls() {
            let tls = Arc::new(run_blocking(|| self.server_tls(name))?);
            self.check_advertised_host(&tls);
            self.live.listener_tls.lock().push(Arc::clone(&tls));
            Some(tls)
        } else {
            None
        };
        let sasl_state = if protocol.has_sasl() {
            let (sasl, kerberos) = run_blocking(|| self.sasl(name))?;
            let tokens = sasl.tokens.as_ref().map(|config| Tokens::start(config, name)).transpose()?;
            let lacks_prefix = sasl.tokens.as_ref().is_some_and(|config| !config.has_name_prefix);
            let local_users =
                lacks_prefix.then(|| run_blocking(|| LocalUsers::new(&self.live.listeners_config())));
            let (live, auth_log) = (Arc::clone(&self.live), Arc::clone(&auth_log));
            Some(Arc::new(SaslState { sasl, live, tokens, local_users, kerberos, auth_log }))
        } else {
            None
        };
        Ok(ListenerSecurity { tls, sasl_state, auth_log })
    }

    /// Reads the listener's SASL settings, and checks its keytab. Dynamic settings take effect here, at the
    /// next start. If they are unusable, the static ones apply: only a running node can correct them.
    fn sasl(&self, listener: &str) -> Result<(SaslConfig, Option<Arc<Acceptor>>), String> {
        let of = |config: &Config| {
            let sasl = SaslConfig::new(config, listener).map_err(|problem| problem.to_string())?;
            let kerberos = sasl.kerberos.as_ref().map(Acceptor::new).transpose();
            let kerberos = kerberos.map_err(|reason| format!("listener {listener}: {reason}"))?;
            Ok::<_, String>((sasl, kerberos.map(Arc::new)))
        };
        of(&self.live.listeners_config()).or_else(|error| {
            let fallback = of(&self.config)?;
            tracing::warn!(
                listener,
                error,
                "failed to apply the dynamic SASL settings; using the static ones"
            );
            Ok(fallback)
        })
    }

    /// Builds the listener's TLS state, preferring dynamic settings. If those are unusable, the static ones
    /// apply and the first reload logs the error.
    fn server_tls(&self, listener: &str) -> Result<ServerTls, String> {
        let of = |config: &Config| {
            let config = TlsConfig::of_server(config, listener).map_err(|problem| problem.to_string())?;
            ServerTls::new(config).map_err(|error| error.to_string())
        };
        of(&self.live.listeners_config()).or_else(|_| of(&self.config))
    }

    /// Warns if the certificate does not cover the advertised host. Clients reject such a certificate, and
    /// the broker would not see why.
    pub(super) fn check_advertised_host(&self, tls: &ServerTls) {
        let listener = &*tls.config().listener;
        let advertised = self.config.advertised_listeners().into_iter().find(|known| known.name == listener);
        let (Some(host), Some(certificate)) = (advertised.map(|known| known.host), tls.certificate()) else {
            return;
        };
        if !host.is_empty() && !certificate.is_for(&host) {
            let subject = certificate.subject;
            tracing::warn!(
                listener,
                host,
                subject,
                "the advertised host is not among the certificate's subject alternative names; clients will reject it"
            );
        }
    }
}

impl ListenerSecurity {
    /// Returns whether the listener uses neither TLS nor SASL.
    pub fn is_open(&self) -> bool {
        self.tls.is_none() && self.sasl_state.is_none()
    }
}

/// Like [`connection::serve`], for a listener whose gate is open. Not an `async fn`, which would store the
/// connection's state twice.
pub fn serve_unauthenticated(
    auth_log: Arc<AuthenticationLog>,
    (socket, peer, slot): (TcpStream, SocketAddr, ConnectionSlot),
    shutdown: CancellationToken,
    mut service: impl Identified,
) -> impl Future<Output = ()> {
    service.identify(&security::Principal::anonymous());
    let served = connection::serve(Stream::Plain(socket), peer, slot, shutdown, service);
    served.map(move |is_tls| {
        if is_tls {
            auth_log.tls_to_plain(peer);
        }
    })
}

/// Like [`connection::serve`], but authenticates the client first.
pub async fn serve(
    gate: ListenerSecurity,
    (socket, peer, slot): (TcpStream, SocketAddr, ConnectionSlot),
    shutdown: CancellationToken,
    service: impl Identified,
) {
    let (newcomer, welcome) = slot.begin_authentication();
    let entered = async {
        let stream = match &gate.tls {
            None => Stream::Plain(socket),
            Some(tls) => {
                let accepted = encrypted::accept(tls, socket, peer, &gate.auth_log);
                match shutdown.run_until_cancelled(accepted).await.flatten() {
                    Some(stream) => stream,
                    None => return,
                }
            }
        };
        serve_within(&gate, (stream, peer, slot), shutdown, service, newcomer).await;
    };
    tokio::select! {
        () = entered => {}
        () = welcome.expired(AUTHENTICATION_TIMEOUT) => gate.auth_log.expired(peer),
    }
}

async fn serve_within(
    gate: &ListenerSecurity,
    (stream, peer, slot): (Stream, SocketAddr, ConnectionSlot),
    shutdown: CancellationToken,
    mut service: impl Identified,
    newcomer: UnauthenticatedGuard,
) {
    let is_tls = match (&gate.sasl_state, &gate.tls) {
        (Some(sasl_state), _) => {
            let service = SaslService::new(service, Arc::clone(sasl_state), peer, newcomer, &slot);
            connection::serve(stream, peer, slot, shutdown, service).await
        }
        (None, tls) => {
            let Some(principal) = encrypted::principal(&stream, tls.as_deref(), peer, &gate.auth_log) else {
                return;
            };
            service.identify(&principal);
            gate.auth_log.record_success(peer, &principal, "TLS");
            drop(newcomer);
            connection::serve(stream, peer, slot, shutdown, service).await
        }
    };
    if is_tls {
        gate.auth_log.tls_to_plain(peer);
    }
}

impl ListenerSecurity {
    pub fn auth_log(&self) -> Arc<AuthenticationLog> {
        Arc::clone(&self.auth_log)
    }
}
