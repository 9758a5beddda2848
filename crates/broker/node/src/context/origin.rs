//! The origin of a connection's requests.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};

use diagnosis::clients::{Connection, Reason};

use crate::counters::software::Software;

/// The remote end of a connection.
#[derive(Debug)]
pub struct Origin {
    pub ip: IpAddr,
    /// In Kafka's format: `/127.0.0.1`.
    pub host: Arc<str>,
    /// 0 if another node forwarded the request.
    pub port: u16,
    /// The client software name and version, once the client has sent them.
    pub software: OnceLock<Software>,
    /// The connection's place in the table of clients, under the id of its first authenticated request. `None` for another node.
    pub client: OnceLock<Option<Connection>>,
    /// The trouble to record when a request closes the connection, instead of [`Reason::Disconnected`]. `None` records nothing.
    pub closes_as: OnceLock<Option<Reason>>,
}

impl Origin {
    #[must_use]
    pub fn new(peer: SocketAddr) -> Arc<Self> {
        Arc::new(Self {
            ip: peer.ip(),
            host: java_host(peer),
            port: peer.port(),
            software: OnceLock::new(),
            client: OnceLock::new(),
            closes_as: OnceLock::new(),
        })
    }

    #[must_use]
    pub fn client(&self) -> Option<&Connection> {
        self.client.get()?.as_ref()
    }

    /// Copies the software's name to the table of clients, once both are known.
    pub fn report_software(&self) {
        if let Some((client, software)) = self.client().zip(self.software.get()) {
            client.set_software(&format!("{} {}", software.name, software.version));
        }
    }

    /// Returns the address without the leading slash.
    #[must_use]
    pub fn address(&self) -> &str {
        self.host.trim_start_matches('/')
    }
}

/// Formats an address like Java's `InetAddress.toString`, without a host name.
pub fn java_host(peer: SocketAddr) -> Arc<str> {
    format!("/{}", security::acl::java_text(peer.ip())).into()
}

/// Returns the client id of a request, which every version of the header has in the same place. It is empty if it cannot be read.
#[must_use]
pub fn client_id_of(frame: &[u8]) -> &str {
    let read = || {
        let (length, rest) = frame.get(8..)?.split_first_chunk()?;
        str::from_utf8(rest.get(..usize::try_from(i16::from_be_bytes(*length)).ok()?)?).ok()
    };
    read().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::java_host;

    #[test]
    fn client_address_uses_the_java_format() {
        let written = |address: &str| java_host((address.parse::<std::net::IpAddr>().unwrap(), 1).into());
        assert_eq!(&*written("10.0.0.9"), "/10.0.0.9");
        assert_eq!(&*written("::ffff:10.0.0.9"), "/10.0.0.9");
        assert_eq!(&*written("fe80::1a"), "/fe80:0:0:0:0:0:0:1a");
    }
}
