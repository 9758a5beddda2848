//! TLS and SASL settings for connecting to the other nodes of the cluster.

use std::sync::Arc;

use config::{ClientAuth, Config, OutboundCredentials, Problem, TlsConfig, keys};
use network::counters::peers::PeerTraffic;
use network::kerberos::Initiator;
use network::peer::{PeerLogin, PeerSecurity};
use network::tls::ClientTls;
use security::Principal;

/// Connection settings for broker and controller listeners. A single node does not need them and may leave
/// them unconfigured.
#[derive(Clone, Debug, Default)]
pub struct Peers {
    pub brokers: PeerSecurity,
    /// The listener that `controllers` is for. Addresses of controllers must be looked up under this name.
    pub controller_listener: Arc<str>,
    pub controllers: PeerSecurity,
    /// Traffic counters for replication of the metadata log.
    pub quorum_traffic: Arc<PeerTraffic>,
}

impl Peers {
    /// Builds the settings, which reads certificate files.
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let controller_listener = config.controller_listener_name();
        Self {
            brokers: security(
                config,
                &config.inter_broker_listener_name(),
                keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL,
            ),
            controllers: security(config, &controller_listener, keys::SASL_MECHANISM_CONTROLLER_PROTOCOL),
            controller_listener: controller_listener.into(),
            quorum_traffic: Arc::default(),
        }
    }

    /// Returns the principal that this node has on other controllers, assuming that their listeners are configured
    /// like its own. Returns `None` if its credentials are unusable or do not name a user.
    #[must_use]
    pub fn principal_on_controllers(&self, config: &Config) -> Option<Principal> {
        let anonymous = || Some(Principal::clone(&Principal::anonymous()));
        if self.controllers.refusal.is_some() {
            return None;
        }
        if let Some(login) = &self.controllers.login {
            let PeerLogin::Password { user, .. } = &**login else { return None };
            return Some(Principal::user(user));
        }
        let Some(tls) = &self.controllers.tls else { return anonymous() };
        let listener = TlsConfig::of_server(config, &tls.config().listener).ok()?;
        if listener.client_auth == ClientAuth::None {
            return anonymous();
        }
        listener.principals.user(&tls.certificate()?.subject).map(|user| Principal::user(&user))
    }

    /// Returns all TLS clients, so that they can be reloaded when certificates change.
    pub fn tls(&self) -> impl Iterator<Item = &Arc<ClientTls>> {
        [&self.brokers, &self.controllers].into_iter().filter_map(|security| security.tls.as_ref())
    }
}

/// Reads the TLS settings for connecting to a listener without this node's certificate.
///
/// # Errors
/// The settings are invalid or unsupported.
pub fn anonymous_tls(config: &Config, listener: &str) -> Result<TlsConfig, Problem> {
    Ok(TlsConfig { keystore: None, key_password: None, ..TlsConfig::of_client(config, listener)? })
}

fn security(config: &Config, listener: &str, mechanism_key: &'static str) -> PeerSecurity {
    let protocol = config.protocol_of(listener);
    let tls = protocol.has_tls().then(|| {
        let settings = TlsConfig::of_client(config, listener).map_err(|problem| problem.to_string())?;
        ClientTls::new(settings).map(Arc::new).map_err(|error| error.to_string())
    });
    let login = protocol.has_sasl().then(|| {
        let login = OutboundCredentials::new(config, listener, mechanism_key)
            .map_err(|problem| problem.to_string())?;
        Ok::<_, String>(Arc::new(match login {
            OutboundCredentials::Password { mechanism, user, password } => {
                PeerLogin::Password { mechanism, user, password }
            }
            OutboundCredentials::Kerberos(credentials) => PeerLogin::Kerberos(Initiator::new(credentials)),
        }))
    });
    match (tls.transpose(), login.transpose()) {
        (Ok(tls), Ok(login)) => PeerSecurity { tls, login, ..PeerSecurity::default() },
        (Err(refusal), _) | (_, Err(refusal)) => {
            let refusal = refusal.replace("\n    ", "; ");
            PeerSecurity { refusal: Some(refusal.into()), ..PeerSecurity::default() }
        }
    }
}
