//! The HTTP listener (`ottla.metrics.listener`): Prometheus metrics and health checks.
//!
//! It opens before log recovery, so that `/livez` and `/readyz` respond from the start.

pub(crate) mod accept;
mod health;
mod routes;

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::{Arc, OnceLock};

use config::listeners::host_and_port;
use config::{Config, Origin, keys};
use monitoring::{Monitoring, Scraper};
use network::listener;
use network::task;
use node::Node;
use platform::port_holder;
use tokio::net::TcpListener;

/// Length of the kernel's accept queue.
const BACKLOG: i32 = 64;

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
}

impl HttpState {
    fn node(&self) -> Option<&Node> {
        self.monitoring.get().map(|monitoring| &*monitoring.node)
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
    pub async fn start(config: &Config) -> Result<Option<Self>, HttpBindError> {
        let key = keys::OTTLA_METRICS_LISTENER;
        let Some((socket, address)) = listen(config, key, "metrics", config.metrics_listener()).await? else {
            return Ok(None);
        };
        let state = Arc::new(HttpState::default());
        let router = routes::router(Arc::clone(&state));
        task::spawn(accept::accept_loop(socket, move |_| router.clone().into()));
        Ok(Some(Self { address, state }))
    }

    /// Returns the bound address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Attaches the started broker, whose metrics and health are reported from now on.
    pub fn serving(&self, monitoring: &Arc<Monitoring>) {
        let is_first = self.state.monitoring.set(Arc::clone(monitoring)).is_ok();
        assert!(is_first, "one broker for one listener");
    }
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
    match open(&host, port).await {
        Ok(opened) => Ok(Some(opened)),
        Err(source) if *config.origin(key) == Origin::Default => {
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
