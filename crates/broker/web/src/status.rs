//! The HTTP listener (`ottla.metrics.listener`): Prometheus metrics and health checks.
//!
//! It opens before log recovery, so that `/livez` and `/readyz` respond from the start.

pub(crate) mod accept;
mod access;
mod health;
mod occupancy;
mod restarts;
mod routes;

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::{Arc, OnceLock};

use axum::Extension;
use config::listeners::host_and_port;
use config::{Config, MetricsAccess, Origin, keys};
use monitoring::{Monitoring, Scraper};
use network::listener;
use network::task;
use node::Node;
use platform::port_holder;
use storage::fs::serving::run_blocking;
use tokio::net::TcpListener;

use accept::Service;
pub(crate) use access::Access;
use access::Encrypted;
use restarts::RestartChecks;

/// Length of the kernel's accept queue.
const BACKLOG: i32 = 1024;

/// The running HTTP listener.
#[derive(Debug)]
pub struct HttpServer {
    address: SocketAddr,
    state: Arc<HttpState>,
}

/// State shared by the HTTP handlers.
#[derive(Debug, Default)]
pub(crate) struct HttpState {
    /// Set once the broker is serving.
    monitoring: OnceLock<Arc<Monitoring>>,
    scraper: Scraper,
    access: Access,
    restarts: RestartChecks,
}

impl HttpState {
    fn node(&self) -> Option<&Node> {
        self.shared_node().map(Arc::as_ref)
    }

    fn shared_node(&self) -> Option<&Arc<Node>> {
        self.monitoring.get().map(|monitoring| &monitoring.node)
    }
}

/// The configured address cannot be bound.
#[derive(Debug, thiserror::Error)]
#[error("{key}: cannot listen on {address}: {source}")]
pub struct HttpBindError {
    pub key: &'static str,
    pub address: String,
    pub source: io::Error,
}

impl HttpServer {
    /// Binds the listener and starts serving. Returns `None` if it is disabled or the default address is in
    /// use.
    ///
    /// # Errors
    /// An explicitly configured address cannot be bound.
    pub(crate) async fn start(config: &Config, access: Access) -> Result<Option<Self>, HttpBindError> {
        let key = keys::OTTLA_METRICS_LISTENER;
        let Some((socket, address)) = listen(config, key, "metrics", config.metrics_listener()).await? else {
            return Ok(None);
        };
        let state = Arc::new(HttpState { access, ..HttpState::default() });
        let (plain, shared) = (routes::router(Arc::clone(&state)), Arc::clone(&state));
        let encrypted = plain.clone().layer(Extension(Encrypted));
        task::spawn(accept::accept_loop(socket, move |_| Service {
            plain: plain.clone(),
            encrypted: shared.access.tls().map(|tls| (tls, encrypted.clone())),
        }));
        Ok(Some(Self { address, state }))
    }

    /// Returns the URL to scrape.
    #[must_use]
    pub fn metrics_url(&self) -> String {
        let scheme = if self.state.access.requires_tls() { "https" } else { "http" };
        format!("{scheme}://{}/metrics", self.address)
    }

    /// Attaches the started broker, whose metrics and health are reported from now on.
    pub fn serving(&self, monitoring: &Arc<Monitoring>) {
        self.state.access.follow_renewals(&monitoring.node.live);
        let is_first = self.state.monitoring.set(Arc::clone(monitoring)).is_ok();
        assert!(is_first, "one broker for one listener");
    }
}

/// Loads the TLS and authentication settings of the metrics listener.
///
/// # Errors
/// The settings are invalid, or the certificate is unusable.
pub(crate) fn load_access(config: &Config) -> Result<Access, String> {
    let settings = MetricsAccess::new(config).map_err(|problem| problem.to_string())?;
    run_blocking(|| Access::new(settings)).map_err(|error| error.to_string())
}

/// Binds the address configured by `key`. If a default address is unavailable, this only logs a warning, so
/// that a second broker can start on the same machine. `served` names the feature in that warning.
///
/// # Errors
/// An explicitly configured address cannot be bound.
pub(crate) async fn listen(
    config: &Config,
    key: &'static str,
    served: &str,
    bind_address: Option<(String, u16)>,
) -> Result<Option<(TcpListener, SocketAddr)>, HttpBindError> {
    let Some((host, port)) = bind_address else { return Ok(None) };
    let address = host_and_port(&host, port);
    let is_optional = match config.origin(key) {
        Origin::Default => true,
        // The container's health check needs the metrics port.
        Origin::Place => key != keys::OTTLA_METRICS_LISTENER.name(),
        _ => false,
    };
    match open(&host, port).await {
        Ok(opened) => Ok(Some(opened)),
        Err(source) if is_optional => {
            let holder =
                port_holder::find(port).map(|holder| format!(" (in use by {holder})")).unwrap_or_default();
            tracing::warn!(
                "{served} disabled: cannot listen on {address}{holder}: {source}; use --override {key}=localhost:0 \
                 for a free port, or --override {key}=none to turn it off"
            );
            Ok(None)
        }
        Err(source) => Err(HttpBindError { key, address, source }),
    }
}

async fn open(host: &str, port: u16) -> io::Result<(TcpListener, SocketAddr)> {
    let socket: StdListener = listener::open(host, port, BACKLOG).await?;
    let address = socket.local_addr()?;
    Ok((TcpListener::from_std(socket)?, address))
}

#[cfg(test)]
mod tests {
    use config::Sources;

    use super::*;

    #[tokio::test]
    async fn a_taken_port_fails_only_if_it_was_asked_for() {
        let holder = StdListener::bind("127.0.0.1:0").unwrap();
        let taken = Some(("127.0.0.1".to_owned(), holder.local_addr().unwrap().port()));
        let overrides = vec!["ottla.registry.listener=localhost:1".to_owned()];
        for (sources, is_fatal) in [
            (Sources::default(), false),
            (Sources { is_container: true, ..Sources::default() }, false),
            (Sources { overrides, ..Sources::default() }, true),
        ] {
            let config = Config::load(&sources).unwrap();
            let opened = listen(&config, keys::OTTLA_REGISTRY_LISTENER, "registry", taken.clone()).await;
            assert_eq!(opened.map(|bound| bound.is_some()).ok(), (!is_fatal).then_some(false));
        }
    }
}
