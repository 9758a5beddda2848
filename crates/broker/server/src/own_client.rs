//! How the console and the HTTP API connect to their own cluster.

mod access;

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use config::{Config, Listener};
use http_listeners::bind::BoundListener;
use network::tls::ClientTls;
use node::peers::anonymous_tls;

pub(crate) use access::BrokerAccess;

/// Returns the address at which this process reaches one of its own listeners.
pub(crate) fn bootstrap(listener: &BoundListener, has_tls: bool) -> (String, u16) {
    // The certificate is issued for the advertised name.
    if has_tls {
        return (listener.host.to_string(), listener.port);
    }
    let ip = listener.address.ip();
    let reachable: IpAddr = if ip.is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { ip };
    (reachable.to_string(), listener.address.port())
}

/// Loads the TLS settings for connecting to a listener. They lack this node's certificate, which would give a caller this node's
/// permissions.
pub(crate) fn tls(config: &Config, listener: &Listener) -> Result<Option<Arc<ClientTls>>, String> {
    if !listener.protocol.has_tls() {
        return Ok(None);
    }
    let settings = anonymous_tls(config, &listener.name).map_err(|problem| problem.to_string())?;
    ClientTls::new(settings).map(|tls| Some(Arc::new(tls))).map_err(|error| error.to_string())
}
