//! The metrics listener (`ottla.metrics.listener`): Prometheus metrics and health checks.
//!
//! It opens before log recovery, so that `/livez` and `/readyz` respond from the start.

mod access;
mod health;
mod restarts;
mod routes;
mod scrape_memory;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use config::{Config, MetricsAccess, keys};
use connection_auth::ListenerSecurity;
use monitoring::{Monitoring, Scraper};
use node::Node;
use storage::fs::serving::run_blocking;
use supervisor::Task;
use tokio::net::TcpListener;

use crate::accept::{self, Service};
use crate::bind::{BoundListener, HttpAddress, HttpBindError, HttpSocket, listen};
pub use access::Access;
use restarts::RestartChecks;
use scrape_memory::ScrapeMemory;

/// The running HTTP listener.
#[derive(Debug)]
pub struct HttpServer {
    /// The bound address, or the default one if that was unavailable at startup.
    address: Result<SocketAddr, HttpAddress>,
    state: Arc<HttpState>,
}

/// State shared by the HTTP handlers.
#[derive(Debug, Default)]
pub(crate) struct HttpState {
    /// Set once the broker is serving.
    monitoring: OnceLock<Arc<Monitoring>>,
    scraper: Scraper,
    /// Set once the broker is serving. Earlier scrapes are small.
    scrape_memory: OnceLock<ScrapeMemory>,
    access: Access,
    restarts: RestartChecks,
    node_id: i32,
}

impl HttpState {
    fn node(&self) -> Option<&Node> {
        self.shared_node().map(Arc::as_ref)
    }

    fn shared_node(&self) -> Option<&Arc<Node>> {
        self.monitoring.get().map(|monitoring| &monitoring.node)
    }
}

impl HttpServer {
    /// Binds the listener and starts serving. Returns `None` if it is disabled or another node has the default address.
    ///
    /// # Errors
    /// An explicitly configured address cannot be bound.
    pub async fn start(config: &Config, access: Access) -> Result<Option<Self>, HttpBindError> {
        let key = keys::OTTLA_METRICS_LISTENER;
        let Some(socket) = listen(config, key, "metrics", config.metrics_listener()).await? else {
            return Ok(None);
        };
        let state = Arc::new(HttpState { access, node_id: config.node_id(), ..HttpState::default() });
        let address = match socket {
            HttpSocket::Bound(socket, address) => {
                Task::critical("metrics-listener").spawn(serve(socket, Arc::clone(&state)));
                Ok(address)
            }
            HttpSocket::Unbound(wanted) => Err(wanted),
        };
        Ok(Some(Self { address, state }))
    }

    /// Returns the URL to scrape, if the listener was bound at startup.
    #[must_use]
    pub fn metrics_url(&self) -> Option<String> {
        let scheme = if self.state.access.requires_tls() { "https" } else { "http" };
        Some(format!("{scheme}://{}/metrics", self.address.as_ref().ok()?))
    }

    /// Attaches the started broker, whose metrics and health are reported from now on. `security` has the setup
    /// of each of the node's Kafka listeners by its name.
    pub fn serving(
        &self,
        monitoring: &Arc<Monitoring>,
        security: &BTreeMap<Arc<str>, ListenerSecurity>,
        kafka: &[BoundListener],
    ) {
        self.state.access.attach(&monitoring.node, security, kafka);
        self.state.scrape_memory.get_or_init(|| ScrapeMemory::new(monitoring.node.connections.budget()));
        let is_first = self.state.monitoring.set(Arc::clone(monitoring)).is_ok();
        assert!(is_first, "one broker for one listener");
        if let Err(wanted) = self.address.clone() {
            let failures = Arc::clone(&monitoring.node.failures);
            let state = Arc::clone(&self.state);
            Task::critical("metrics-listener").spawn(async move {
                let (socket, _) = HttpSocket::Unbound(wanted).bound(&failures).await;
                serve(socket, state).await;
            });
        }
    }
}

async fn serve(socket: TcpListener, state: Arc<HttpState>) {
    let router = routes::router(Arc::clone(&state));
    let service = move |_| Service {
        plain: router.clone(),
        encrypted: state.access.tls().map(|tls| (tls, router.clone())),
    };
    accept::accept_loop(socket, service).await;
}

/// Loads the TLS and authentication settings of the metrics listener.
///
/// # Errors
/// The settings are invalid, or the certificate is unusable.
pub fn load_access(config: &Config) -> Result<Access, String> {
    let settings = MetricsAccess::new(config).map_err(|problem| problem.to_string())?;
    run_blocking(|| Access::new(settings)).map_err(|error| error.to_string())
}
