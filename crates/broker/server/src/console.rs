//! The console's listener (`ottla.console.listener`). Until a browser connects, it is only a socket and a
//! sleeping task. The console is created on the first connection, and acts as an ordinary client of this
//! broker.
//!
//! If its users authenticate over TLS, the console also serves TLS, on the same port and with the same
//! certificate as that listener. Plain HTTP is then limited to loopback connections.

mod host;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use axum::{Extension, Router};
use config::listeners::host_and_port;
use config::{BROKER, ClientAuth, Config, Listener, SaslConfig, TlsConfig, keys};
use console::{AccessControl, Arrival, Console, Options, PeerAddress, SignOnOptions};
use http_listeners::accept::{Service, accept_loop};
use http_listeners::bind::{BoundListener, HttpBindError, HttpSocket, listen};
use network::peer::PeerSecurity;
use network::tls::{ClientTls, ServerTls};
use node::clock;
use node::live_configs::LiveConfigs;
use security::Mechanism;
use storage::fs::serving::run_blocking;
use supervisor::Task;

use crate::broker::Broker;
use crate::own_client::{self, BrokerAccess};
use host::BrokerHost;

const REMOTE_REFUSAL: &str = "Ottla's console accepts only connections from inside its container.\n\n\
    To use it through a published port, start the container with\n\n    \
    -p 127.0.0.1:9645:9645 -e KAFKA_OTTLA_CONSOLE_ALLOW_REMOTE=true\n\n\
    Unless the broker requires SASL, anyone who can connect can then read and change the cluster.\n\
    KAFKA_OTTLA_CONSOLE_READ_ONLY=true prevents changes.\n";

/// The listener, before it serves requests.
#[derive(Debug)]
pub(crate) struct ConsoleListener {
    socket: HttpSocket,
    /// Host name for the certificate, if the console serves TLS.
    certificate_host: Option<String>,
    refuses_remote: bool,
}

impl ConsoleListener {
    /// Binds the listener. Returns `None` if it is disabled, another node has the default address, or this node is
    /// not a broker.
    ///
    /// # Errors
    /// An explicitly configured address cannot be bound.
    pub(crate) async fn open(config: &Config) -> Result<Option<Self>, HttpBindError> {
        if !config.has_role(BROKER) {
            return Ok(None);
        }
        let opened =
            listen(config, keys::OTTLA_CONSOLE_LISTENER, "console", config.console_listener()).await?;
        let certificate_host = tls_listener(config).map(|listener| {
            let advertised = config.advertised_listeners().into_iter();
            let mut hosts = advertised.filter(|known| known.name == listener).map(|known| known.host);
            hosts.next().unwrap_or_default()
        });
        let refuses_remote = config.console_refuses_remote_browsers();
        Ok(opened.map(|socket| Self { socket, certificate_host, refuses_remote }))
    }

    /// Returns the URL to open in a browser, if the listener is bound.
    #[must_use]
    pub(crate) fn url(&self) -> Option<String> {
        let address = self.socket.address()?;
        let ip = address.ip();
        let (scheme, host) = match &self.certificate_host {
            // No certificate covers `localhost`, and loopback traffic cannot be intercepted.
            _ if ip.is_loopback() || self.refuses_remote => ("http", "localhost".to_owned()),
            Some(name) if !name.is_empty() => ("https", name.clone()),
            Some(_) => ("https", ip.to_string()),
            None if ip.is_unspecified() => ("http", "localhost".to_owned()),
            None => ("http", ip.to_string()),
        };
        Some(format!("{scheme}://{}", host_and_port(&host, address.port())))
    }

    /// Starts serving requests.
    pub(crate) fn serve(self, broker: &Broker, bound_listeners: Vec<BoundListener>) {
        let live = Arc::clone(&broker.node.live);
        let access: Arc<dyn AccessControl> =
            Arc::new(BrokerAccess::new(&broker.node, &broker.services.tickets));
        let Self { socket, refuses_remote, .. } = self;
        let tls_listener = tls_listener(&live.config);
        let (node, console) = (Arc::clone(&broker.node), Arc::clone(&broker.console));
        let service = move |peer: IpAddr, port: u16| {
            if refuses_remote && !is_localhost(peer) {
                let plain = Router::new().fallback(async || (StatusCode::FORBIDDEN, REMOTE_REFUSAL));
                return Service { plain, encrypted: None };
            }
            let console = console.get_or_init(|| {
                let options = options(&live.listeners_config(), &bound_listeners, port, Arc::clone(&access));
                live.client_tls.lock().extend(options.security.tls.clone());
                Console::new(options, Arc::new(BrokerHost::new(&node)))
            });
            let router = Arc::clone(console).router().layer(Extension(PeerAddress(peer)));
            let tls = tls_listener.as_ref().and_then(|name| find_tls(&live, name));
            let plain = if tls.is_none() || peer.to_canonical().is_loopback() {
                Arrival::Plain
            } else {
                Arrival::Unprotected
            };
            Service {
                plain: router.clone().layer(Extension(plain)),
                encrypted: tls.map(|tls| (tls, router.layer(Extension(Arrival::Encrypted)))),
            }
        };
        let failures = Arc::clone(&broker.node.failures);
        Task::critical("console-listener").spawn(async move {
            let (socket, address) = socket.bound(&failures).await;
            accept_loop(socket, move |peer| service(peer, address.port())).await;
        });
    }
}

/// Other loopback addresses do not count: Istio's sidecar forwards remote connections from 127.0.0.6.
fn is_localhost(peer: IpAddr) -> bool {
    let peer = peer.to_canonical();
    peer == Ipv4Addr::LOCALHOST || peer == Ipv6Addr::LOCALHOST
}

/// Returns the listener whose certificate the console presents, or `None` if it serves only plain HTTP.
fn tls_listener(config: &Config) -> Option<String> {
    let way_in = config.console_broker_listener()?;
    let has_both = way_in.protocol.has_tls() && way_in.protocol.has_sasl();
    let asks = |name: &str| TlsConfig::of_server(config, name).map(|tls| tls.client_auth);
    // Browsers have no client certificate.
    let is_open = has_both && asks(&way_in.name).is_ok_and(|auth| auth != ClientAuth::Required);
    is_open.then_some(way_in.name)
}

fn find_tls(live: &LiveConfigs, listener: &str) -> Option<Arc<ServerTls>> {
    live.listener_tls.lock().iter().find(|tls| *tls.config().listener == *listener).cloned()
}

fn options(
    config: &Config,
    bound_listeners: &[BoundListener],
    port: u16,
    access: Arc<dyn AccessControl>,
) -> Options {
    let way_in = config.console_broker_listener();
    let find = |listener: Option<&Listener>| {
        let found =
            listener.and_then(|listener| bound_listeners.iter().find(|bound| *bound.name == *listener.name));
        found.or(bound_listeners.first())
    };
    let advertised_by =
        |bound: Option<&BoundListener>| bound.map_or_default(|bound| (bound.host.to_string(), bound.port));
    let bound_listener = find(way_in.as_ref());
    let has_tls = way_in.as_ref().is_some_and(|listener| listener.protocol.has_tls());
    let advertised = advertised_by(bound_listener);
    let for_clients = advertised_by(find(config.console_client_listener().as_ref()));
    let (mut security, mechanisms) =
        way_in.map_or_default(|listener| run_blocking(|| entrance(config, &listener)));
    let sign_on = run_blocking(|| sign_on(config))
        .inspect_err(|reason| security.refusal = Some(reason.as_str().into()))
        .unwrap_or_default();
    let mut names: Vec<String> =
        bound_listeners.iter().map(|bound_listener| bound_listener.host.to_string()).collect();
    names.extend(config.console_listener().map(|(host, _)| host));
    names.extend(config.get_list(keys::OTTLA_CONSOLE_HOST_NAMES));
    let sign_on_host =
        sign_on.as_ref().and_then(|(sign_on, _)| sign_on.origin.split("://").nth(1)?.split(':').next());
    names.extend(sign_on_host.map(str::to_owned));
    Options {
        bootstrap: bound_listener.map_or_default(|bound| own_client::bootstrap(bound, has_tls)),
        bootstrap_advertised: advertised,
        is_read_only: config.get_bool(keys::OTTLA_CONSOLE_READ_ONLY),
        audit_topic: (config.get_str(keys::OTTLA_AUDIT) == "topic")
            .then(|| config.get_str(keys::OTTLA_AUDIT_TOPIC)),
        security,
        mechanisms,
        sign_on,
        names,
        port,
        advertised: host_and_port(&for_clients.0, for_clients.1),
        version: env!("CARGO_PKG_VERSION"),
        now: clock::now,
        session_max: Duration::from_millis(
            config.get_long(keys::OTTLA_CONSOLE_SESSION_MAX_MS).unsigned_abs(),
        ),
        // The configuration has been validated.
        trusted_proxies: config.console_trusted_proxies().unwrap_or_default(),
        access,
    }
}

/// Returns the console's connection settings and the SASL mechanisms for its users.
fn entrance(config: &Config, listener: &Listener) -> (PeerSecurity, Vec<Mechanism>) {
    let refused = |refusal: String| {
        (PeerSecurity { refusal: Some(refusal.into()), ..PeerSecurity::default() }, Vec::new())
    };
    let name = &*listener.name;
    let needs_certificate =
        || TlsConfig::of_client(config, name).is_ok_and(|tls| tls.client_auth == ClientAuth::Required);
    if listener.protocol.has_tls() && needs_certificate() {
        return refused(format!(
            "listener {name} requires client certificates; the console needs a SASL listener"
        ));
    }
    let security = match own_client::tls(config, listener) {
        Ok(tls) => PeerSecurity { tls, ..PeerSecurity::default() },
        Err(reason) => return refused(reason),
    };
    if !listener.protocol.has_sasl() {
        return (security, Vec::new());
    }
    let mechanisms = match SaslConfig::new(config, name) {
        Ok(sasl) => sasl.mechanisms,
        Err(problem) => return refused(problem.to_string()),
    };
    let with_password = mechanisms.iter().map(|known| known.mechanism).filter(|known| known.has_password());
    let mut mechanisms: Vec<Mechanism> = with_password.collect();
    // Prefer SCRAM, which does not send the password.
    mechanisms.sort_by_key(|mechanism| *mechanism == Mechanism::Plain);
    if mechanisms.is_empty() && !matches!(config.console_sign_on(), Ok(Some(_))) {
        return refused(format!(
            "listener {name} accepts only tokens or Kerberos; set ottla.console.oidc.client.id for single sign-on, or enable \
             SCRAM-SHA-512 for passwords"
        ));
    }
    (security, mechanisms)
}

/// Returns the settings of single sign-on, with the TLS settings for a provider that uses TLS.
fn sign_on(config: &Config) -> Result<Option<SignOnOptions>, String> {
    let Some(sign_on) = config.console_sign_on().map_err(|problem| problem.to_string())? else {
        return Ok(None);
    };
    let tls = sign_on
        .issuer
        .starts_with("https:")
        .then(|| ClientTls::new(sign_on.tls.clone()).map(Arc::new))
        .transpose();
    Ok(Some((sign_on, tls.map_err(|error| error.to_string())?)))
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    #[derive(Debug)]
    struct Unrestricted;

    impl AccessControl for Unrestricted {
        fn credential_version(&self, _: &str, _: Mechanism) -> u64 {
            0
        }

        fn is_subject_to_acls(&self, _: &security::Principal) -> bool {
            false
        }

        fn acl_version(&self, _: &security::Principal) -> u64 {
            0
        }

        fn depends_on_address(&self, _: &security::Principal) -> bool {
            false
        }

        fn is_barred(&self, _: IpAddr) -> bool {
            false
        }

        fn introducer(
            &self,
            _: &security::Principal,
            _: IpAddr,
        ) -> Option<Arc<dyn network::peer::Introducer>> {
            None
        }
    }

    fn options_of(pairs: &[(&str, &str)]) -> Options {
        let config = Config::from_pairs(pairs).unwrap();
        let bound_listener = |listener: Listener| BoundListener {
            name: listener.name.into(),
            address: SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), listener.port),
            host: "kafka-1".into(),
            port: listener.port,
        };
        let bound_listeners: Vec<BoundListener> =
            config.broker_listeners().into_iter().map(bound_listener).collect();
        options(&config, &bound_listeners, 9645, Arc::new(Unrestricted))
    }

    #[test]
    fn connections_through_a_sidecar_are_remote() {
        for (peer, is_local) in
            [("127.0.0.1", true), ("::1", true), ("::ffff:127.0.0.1", true), ("127.0.0.6", false)]
        {
            assert_eq!(is_localhost(peer.parse().unwrap()), is_local, "{peer}");
        }
    }

    #[test]
    fn console_is_anonymous_without_sasl() {
        let options = options_of(&[]);
        assert_eq!(options.bootstrap, ("127.0.0.1".to_owned(), 9092));
        assert_eq!((&*options.advertised, options.requires_authentication()), ("kafka-1:9092", false));
        assert!(options.names.contains(&"kafka-1".to_owned()));
    }

    #[test]
    fn configured_host_names_add_to_the_advertised_ones() {
        let names = options_of(&[("ottla.console.host.names", "kafka, kafka.shop.svc")]).names;
        assert_eq!(names, ["kafka-1", "localhost", "kafka", "kafka.shop.svc"]);
    }

    #[test]
    fn console_requires_authentication_if_clients_do() {
        let options = options_of(&[
            ("listeners", "PLAINTEXT://:9092,SASL_PLAINTEXT://:9093"),
            ("sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER,SCRAM-SHA-256"),
            (
                "listener.name.sasl_plaintext.plain.sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"secret\";",
            ),
            ("sasl.oauthbearer.jwks.endpoint.url", "file:///nowhere"),
            ("sasl.oauthbearer.allow.unverified.audience", "true"),
            ("sasl.oauthbearer.allow.unverified.issuer", "true"),
        ]);
        assert_eq!(options.bootstrap.1, 9093);
        assert_eq!(
            options.mechanisms.iter().map(|known| known.name()).collect::<Vec<_>>(),
            ["SCRAM-SHA-256", "PLAIN"]
        );
    }
}
