//! The listeners of the HTTP endpoints that services offer ([`node::http::Endpoint`]).
//!
//! Each takes its TLS and authentication from one Kafka listener. Its connections count towards the broker's
//! connection limits, and its bodies towards the memory budget. Until a client connects, it is only a socket and a
//! sleeping task.

mod body;
mod connection;
mod media;
mod request;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use config::listeners::host_and_port;
use config::{BROKER, ClientAuth, Config, HttpEndpoint, Listener, Origin, TlsConfig};
use connection_auth::{HttpAuthenticator, ListenerSecurity};
use network::browser_guard::BrowserGuard;
use network::limits::Share;
use network::listener::accept_loop;
use node::Node;
use node::http::Endpoint;
use node::service::Service;
use supervisor::Task;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::bind::{BoundListener, HttpAddress, HttpBindError, HttpSocket, listen};

/// The sockets of the listeners that open at startup, by their names, before they serve requests.
#[derive(Debug, Default)]
pub struct EndpointListeners(BTreeMap<&'static str, HttpSocket>);

#[derive(Debug)]
struct EndpointListener {
    settings: HttpEndpoint,
    /// The configured host.
    host: String,
    address: SocketAddr,
    /// The Kafka listener whose security applies.
    security: Listener,
}

/// The state that a listener's connections share.
#[derive(Debug)]
struct Shared {
    settings: HttpEndpoint,
    name: Arc<str>,
    endpoint: Arc<dyn Endpoint>,
    authenticator: HttpAuthenticator,
    browsers: BrowserGuard,
    shutdown: CancellationToken,
}

impl EndpointListeners {
    /// Binds the listeners of a broker, except those that are disabled or open on demand.
    ///
    /// # Errors
    /// An explicitly configured address cannot be bound.
    pub async fn open(config: &Config) -> Result<Self, HttpBindError> {
        let mut opened = Self::default();
        for settings in HttpEndpoint::ALL.into_iter().filter(|it| config.has_role(BROKER) && !it.is_on_demand)
        {
            let address = settings.address(config).filter(|_| settings.security_listener(config).is_some());
            let socket = listen(config, settings.address_key, settings.title, address).await?;
            opened.0.extend(socket.map(|socket| (settings.name, socket)));
        }
        Ok(opened)
    }

    /// Returns the URL of every endpoint that opens at startup by its name, or `None` for one that is not served.
    pub fn urls(&self, config: &Config, kafka: &[BoundListener]) -> BTreeMap<&'static str, Option<String>> {
        let url = |settings: HttpEndpoint| {
            let address = self.0.get(settings.name)?.address()?;
            let (host, _) = settings.address(config)?;
            let security = settings.security_listener(config)?;
            Some(EndpointListener { settings, host, address, security }.url(config, kafka))
        };
        HttpEndpoint::ALL.into_iter().filter(|it| !it.is_on_demand).map(|it| (it.name, url(it))).collect()
    }

    /// Starts accepting connections. `security` has the setup of each Kafka listener by its name.
    pub fn serve(
        mut self,
        node: &Arc<Node>,
        services: &[Arc<dyn Service>],
        security: &BTreeMap<Arc<str>, ListenerSecurity>,
        kafka: &[BoundListener],
        connections: &TaskTracker,
    ) {
        for settings in HttpEndpoint::ALL.into_iter().filter(|_| node.config.has_role(BROKER)) {
            let mut endpoints = services.iter().filter_map(|service| Arc::clone(service).endpoint());
            let Some(endpoint) = endpoints.find(|endpoint| endpoint.spec().name == settings.name) else {
                continue;
            };
            let bound = self.0.remove(settings.name);
            let address = settings.address(&node.config).filter(|_| bound.is_some() || settings.is_on_demand);
            let listener = settings.security_listener(&node.config);
            let setup = listener.as_ref().and_then(|listener| security.get(&*listener.name));
            let (Some((host, port)), Some(setup), Some(listener)) = (address, setup, listener) else {
                endpoint.opened(Err(format!("{} is none", settings.address_key)));
                continue;
            };
            let authenticator = HttpAuthenticator::new(setup, settings.name);
            let (node, kafka, connections) = (Arc::clone(node), kafka.to_vec(), connections.clone());
            let shutdown = node.shutdown.clone();
            let serve = async move {
                let wanted = HttpAddress { key: settings.address_key, served: settings.title, host, port };
                let (socket, address) = match bound {
                    Some(socket) => socket.bound(&node.failures).await,
                    None => bind_on_demand(&node, &*endpoint, &wanted).await,
                };
                let bound = EndpointListener { settings, host: wanted.host, address, security: listener };
                if settings.is_on_demand {
                    let url = bound.url(&node.config, &kafka);
                    tracing::info!(url, "serving the {}", settings.name);
                    endpoint.opened(Ok(url));
                }
                let shared = bound.shared(&node, endpoint, authenticator, &kafka);
                accept(&node, socket, shared, connections).await;
            };
            Task::critical("http-listener").spawn(shutdown.run_until_cancelled_owned(Box::pin(serve)));
        }
    }
}

/// Binds a listener once it is needed. Clients ask the broker for its URL, so any port can replace a default that is in use.
async fn bind_on_demand(
    node: &Node,
    endpoint: &dyn Endpoint,
    wanted: &HttpAddress,
) -> (TcpListener, SocketAddr) {
    endpoint.demanded().await;
    let mut wanted = wanted.clone();
    if matches!(node.config.origin(wanted.key), Origin::Default | Origin::Place) {
        match wanted.bind().await {
            Ok(bound) => return bound,
            Err(_) => wanted.port = 0,
        }
    }
    wanted.bind_when_free(&node.failures, |error| endpoint.opened(Err(error.to_string()))).await
}

async fn accept(node: &Node, socket: TcpListener, shared: Arc<Shared>, connections: TaskTracker) {
    let gate = node.connections.gate(&shared.name, Share::Common);
    let serve = move |socket, peer, slot| {
        let served = connection::serve(Arc::clone(&shared), socket, peer, slot);
        Task::isolated("http-connection").spawn(connections.track_future(served));
    };
    accept_loop(socket, gate, serve).await;
}

impl EndpointListener {
    fn shared(
        self,
        node: &Node,
        endpoint: Arc<dyn Endpoint>,
        authenticator: HttpAuthenticator,
        kafka: &[BoundListener],
    ) -> Arc<Shared> {
        let Self { settings, host, address, .. } = self;
        let mut hosts = node.config.get_list(settings.hosts_key);
        hosts.extend(kafka.iter().map(|bound| bound.host.to_string()).chain([host]));
        let browsers = BrowserGuard::new(hosts);
        Arc::new(Shared {
            settings,
            name: settings.name.into(),
            endpoint,
            authenticator,
            // On loopback only this machine can connect, so it needs no other name.
            browsers: if address.ip().is_loopback() { browsers } else { browsers.with_private_names() },
            shutdown: node.shutdown.clone(),
        })
    }

    fn url(&self, config: &Config, kafka: &[BoundListener]) -> String {
        let (ip, name) = (self.address.ip(), &*self.security.name);
        let needs_certificate =
            || TlsConfig::of_server(config, name).is_ok_and(|tls| tls.client_auth == ClientAuth::Required);
        // A certificate rarely covers `localhost`, and loopback traffic cannot be intercepted.
        let is_encrypted = self.security.protocol.has_tls() && (!ip.is_loopback() || needs_certificate());
        let is_advertised = ip.is_unspecified() || is_encrypted && !ip.is_loopback();
        let advertised = kafka.iter().find(|bound| is_advertised && *bound.name == *name);
        let host = advertised.map_or(&*self.host, |bound| &*bound.host);
        let scheme = if is_encrypted { "https" } else { "http" };
        format!("{scheme}://{}", host_and_port(host, self.address.port()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the URL of a registry on `host`, beside a Kafka listener that is advertised as `kafka`.
    fn url(protocol: &str, host: &str, client_auth: &str) -> String {
        let config = Config::from_pairs(&[
            ("listeners", &format!("{protocol}://:9092")),
            ("ssl.keystore.location", "node.pem"),
            ("ssl.truststore.location", "ca.pem"),
            ("ssl.client.auth", client_auth),
        ]);
        let (config, address) = (config.unwrap(), SocketAddr::new(host.parse().unwrap(), 8081));
        let listener = EndpointListener {
            settings: HttpEndpoint::REGISTRY,
            host: host.to_owned(),
            address,
            security: config.broker_listeners().remove(0),
        };
        listener.url(
            &config,
            &[BoundListener { name: protocol.into(), address, host: "kafka".into(), port: 9092 }],
        )
    }

    #[test]
    fn the_announced_url_is_one_that_clients_can_use() {
        assert_eq!(url("PLAINTEXT", "::1", "none"), "http://[::1]:8081");
        assert_eq!(url("PLAINTEXT", "0.0.0.0", "none"), "http://kafka:8081");
        assert_eq!(url("SSL", "127.0.0.1", "none"), "http://127.0.0.1:8081");
        assert_eq!(url("SSL", "127.0.0.1", "required"), "https://127.0.0.1:8081");
        assert_eq!(url("SSL", "192.0.2.1", "none"), "https://kafka:8081");
    }
}
