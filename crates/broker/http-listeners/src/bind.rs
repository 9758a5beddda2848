//! Binds the HTTP listeners.
//!
//! | The address is unavailable | At startup | For a listener that opens on demand |
//! |---|---|---|
//! | The operator has set it | The node does not start | Retried and reported |
//! | It is the default | Retried and reported, unless another node has it | A free port replaces it |

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::Arc;
use std::time::Duration;

use config::listeners::host_and_port;
use config::{Config, Origin, keys};
use network::listener;
use node::failures::Failures;
use platform::port_holder;
use tokio::net::TcpListener;

/// Length of the kernel's accept queue.
const BACKLOG: i32 = 1024;
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// A broker listener with its bound and advertised addresses. HTTP listeners take their host names from it.
#[derive(Clone, Debug)]
pub struct BoundListener {
    pub name: Arc<str>,
    pub address: SocketAddr,
    pub host: Arc<str>,
    pub port: u16,
}

/// The configured address cannot be bound.
#[derive(Debug, thiserror::Error)]
#[error("{key}: cannot listen on {address}: {source}")]
pub struct HttpBindError {
    pub key: &'static str,
    pub address: String,
    pub source: io::Error,
}

/// The address of an HTTP listener.
#[derive(Clone, Debug)]
pub struct HttpAddress {
    /// The setting that has the address.
    pub(crate) key: &'static str,
    /// The listener's name in messages.
    pub(crate) served: &'static str,
    pub(crate) host: String,
    pub(crate) port: u16,
}

/// The socket of an HTTP listener.
#[derive(Debug)]
pub enum HttpSocket {
    Bound(TcpListener, SocketAddr),
    Unbound(HttpAddress),
}

impl HttpSocket {
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Bound(_, address) => Some(*address),
            Self::Unbound(_) => None,
        }
    }

    /// Returns the socket and its address, once it is bound.
    pub async fn bound(self, failures: &Failures) -> (TcpListener, SocketAddr) {
        match self {
            Self::Bound(socket, address) => (socket, address),
            Self::Unbound(address) => address.bind_when_free(failures, |_| {}).await,
        }
    }
}

impl HttpAddress {
    pub(crate) async fn bind(&self) -> Result<(TcpListener, SocketAddr), HttpBindError> {
        let address = host_and_port(&self.host, self.port);
        open(&self.host, self.port).await.map_err(|source| HttpBindError { key: self.key, address, source })
    }

    /// Tries to bind until that succeeds. Each error goes to `failures` and to `on_error`.
    pub(crate) async fn bind_when_free(
        &self,
        failures: &Failures,
        on_error: impl Fn(&HttpBindError),
    ) -> (TcpListener, SocketAddr) {
        let work = format!("open its {} listener", self.served);
        loop {
            match self.bind().await {
                Ok((socket, address)) => {
                    failures.clear(&work);
                    tracing::info!(%address, "opened the {} listener", self.served);
                    return (socket, address);
                }
                Err(error) => {
                    if failures.failed(&work, &error) {
                        tracing::warn!(%error, "failed to open the {} listener; will retry", self.served);
                    }
                    on_error(&error);
                }
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Binds the address configured by `key`. If a default address is unavailable, this only logs a warning, so
/// that a second broker can start on the same machine. `served` names the feature in that warning.
///
/// Returns `None` if the listener is disabled, or another node or registry may have its default address. Taking over while that one
/// restarts would send its clients to the wrong node, or to another cluster's schemas.
///
/// # Errors
/// An explicitly configured address cannot be bound.
pub async fn listen(
    config: &Config,
    key: &'static str,
    served: &'static str,
    bind_address: Option<(String, u16)>,
) -> Result<Option<HttpSocket>, HttpBindError> {
    let Some((host, port)) = bind_address else { return Ok(None) };
    let wanted = HttpAddress { key, served, host, port };
    let is_optional = match config.origin(key) {
        Origin::Default => true,
        // The container's health check needs the metrics port.
        Origin::Place => key != keys::OTTLA_METRICS_LISTENER.name(),
        _ => false,
    };
    match wanted.bind().await {
        Ok((socket, address)) => Ok(Some(HttpSocket::Bound(socket, address))),
        Err(HttpBindError { address, source, .. }) if is_optional => {
            let holder = port_holder::find(port).map_or_default(|holder| format!(" (in use by {holder})"));
            tracing::warn!(
                "{served} disabled: cannot listen on {address}{holder}: {source}; use --override {key}=localhost:0 \
                 for a free port, or --override {key}=none to turn it off"
            );
            let is_of_another_node = holder.starts_with(" (in use by ottla (");
            let is_registry = key == keys::OTTLA_REGISTRY_LISTENER.name();
            Ok((!is_of_another_node && !is_registry).then_some(HttpSocket::Unbound(wanted)))
        }
        Err(error) => Err(error),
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
    use model::BrokerId;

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
            assert_eq!(opened.map(|it| it.is_none()).ok(), (!is_fatal).then_some(true));
        }
        let config = Config::load(&Sources::default()).unwrap();
        let retried = listen(&config, keys::OTTLA_CONSOLE_LISTENER, "console", taken).await;
        assert_eq!(retried.unwrap().unwrap().address(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_taken_port_is_reported_until_it_is_bound() {
        let holder = StdListener::bind("127.0.0.1:0").unwrap();
        let taken = holder.local_addr().unwrap();
        let wanted =
            HttpAddress { key: "key", served: "console", host: taken.ip().to_string(), port: taken.port() };
        let failures = Failures::default();
        let findings = || failures.findings(BrokerId(1), node::clock::monotonic());
        let mut bound = std::pin::pin!(HttpSocket::Unbound(wanted).bound(&failures));
        assert!(tokio::time::timeout(10 * RETRY_INTERVAL, &mut bound).await.is_err());
        assert!(findings()[0].message.contains(&format!("console listener: key: cannot listen on {taken}")));
        drop(holder);
        assert_eq!((bound.await.1, findings()), (taken, Vec::new()));
    }
}
