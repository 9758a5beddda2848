//! Fetches the certificate that a broker presents to clients.

use std::time::Duration;

use rustls::pki_types::ServerName;
use security::Certificate;
use tokio::time::timeout;
use transport::tls::TlsStream;

use super::ClientOptions;

const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the broker's certificate, or `None` if TLS is not configured or the handshake does not complete.
pub async fn certificate(options: &ClientOptions, host: &str, port: u16) -> Option<Certificate> {
    let tls = options.security.tls.as_ref()?;
    let name = ServerName::try_from(host.to_owned()).ok()?;
    let socket = transport::connect::connect(host, port).await.ok()?;
    let stream = timeout(TIMEOUT, TlsStream::connect(socket, tls.current(), name)).await.ok()?.ok()?;
    Certificate::parse(&stream.peer_certificate()?)
}
