//! Binds the HTTP listeners.

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::Arc;

use config::listeners::host_and_port;
use config::{Config, Origin, keys};
use network::listener;
use platform::port_holder;
use tokio::net::TcpListener;

/// Length of the kernel's accept queue.
const BACKLOG: i32 = 1024;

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

/// Binds the address configured by `key`. If a default address is unavailable, this only logs a warning, so
/// that a second broker can start on the same machine. `served` names the feature in that warning.
///
/// # Errors
/// An explicitly configured address cannot be bound.
pub async fn listen(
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
            let holder = port_holder::find(port).map_or_default(|holder| format!(" (in use by {holder})"));
            tracing::warn!(
                "{served} disabled: cannot listen on {address}{holder}: {source}; use --override {key}=localhost:0 \
                 for a free port, or --override {key}=none to turn it off"
            );
            Ok(None)
        }
        Err(source) => Err(HttpBindError { key, address, source }),
    }
}

pub(crate) async fn open(host: &str, port: u16) -> io::Result<(TcpListener, SocketAddr)> {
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
