//! Accepts TLS connections: performs the handshake and derives the principal from the client certificate.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::ErrorCode;
use network::frame::{FrameLens, FrameReader};
use network::response::Response;
use network::stream::Stream;
use network::tls::{HandshakeError, ServerTls, TlsStream};
use protocol::header::{encode_response_of, read_request_of};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::{ApiKey, RequestPrefix};
use security::{Certificate, Principal};
use tokio::net::TcpStream;

use super::auth_log::{AuthenticationLog, Client};

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// First byte of a TLS connection: the handshake record type.
const HANDSHAKE_RECORD: u8 = 22;
const API_VERSIONS_KNOWN: RangeInclusive<i16> = 0..=5;
/// Size limit for the first request of a client that does not use TLS.
const REQUEST_BYTES_MAX: usize = 4096;

/// Like [`handshake`], but refuses a Kafka client that does not use TLS.
pub(super) async fn accept(
    tls: &ServerTls,
    socket: TcpStream,
    peer: SocketAddr,
    auth_log: &AuthenticationLog,
) -> Option<Stream> {
    let stream = handshake(tls, socket, peer, auth_log).await?;
    if matches!(stream, Stream::Tls(_)) {
        return Some(stream);
    }
    match send_plaintext_error(stream, peer).await {
        Ok(client) => auth_log.plain_to_tls(&client),
        Err(reason) => {
            tracing::warn!(client = %peer.ip().to_canonical(), reason, "connection closed before the TLS handshake");
        }
    }
    None
}

/// Performs the TLS handshake if the client begins one. Logs the reason and returns `None` if it fails.
pub(super) async fn handshake(
    tls: &ServerTls,
    socket: TcpStream,
    peer: SocketAddr,
    auth_log: &AuthenticationLog,
) -> Option<Stream> {
    let shaken = tokio::time::timeout(HANDSHAKE_TIMEOUT, async {
        let mut first = [0];
        if socket.peek(&mut first).await? > 0 && first != [HANDSHAKE_RECORD] {
            return Ok(Err(socket));
        }
        // Signing takes up to a millisecond.
        network::watchdog::hand_over_sockets();
        TlsStream::accept(socket, tls.current()).await.map(Ok)
    });
    match shaken.await {
        Ok(Ok(Ok(stream))) => Some(Stream::Tls(Box::new(stream))),
        Ok(Ok(Err(socket))) => Some(Stream::Plain(socket)),
        Ok(Err(HandshakeError::Io(error))) => {
            tracing::debug!(%peer, %error, "connection closed during the TLS handshake");
            None
        }
        Ok(Err(HandshakeError::Tls(error))) => {
            auth_log.handshake(peer, &error);
            None
        }
        Err(_) => {
            auth_log.expired(peer);
            None
        }
    }
}

/// Sends a plaintext error to a client that does not use TLS. Such a client would misread a TLS alert as a
/// frame size and log a useless error. Returns an explanation if the bytes come from a load balancer instead.
async fn send_plaintext_error(stream: Stream, peer: SocketAddr) -> Result<Client, &'static str> {
    let mut client = Client::new(peer);
    let mut reader = FrameReader::default();
    let read = reader.next(&stream, FrameLens::up_to(REQUEST_BYTES_MAX), || {});
    let frame = match tokio::time::timeout(HANDSHAKE_TIMEOUT, read).await {
        Ok(Ok(Some(frame))) => frame,
        Ok(Err(error)) if let Some(reason) = error.explain_proxy_header() => return Err(reason),
        _ => return Ok(client),
    };
    let Some(response) = refusal(&frame, &mut client) else { return Ok(client) };
    let sent = Response::from_bytes(response).send(&stream, || {});
    drop(tokio::time::timeout(HANDSHAKE_TIMEOUT, sent).await);
    Ok(client)
}

/// Builds an error response to ApiVersions, the first request of clients, in a version that the client
/// understands.
fn refusal(frame: &Bytes, client: &mut Client) -> Option<Bytes> {
    let prefix = RequestPrefix::peek(frame).filter(|prefix| prefix.api_key == ApiKey::ApiVersions.code())?;
    if let Ok(request) = read_request_of::<ApiVersionsRequest>(frame.clone()) {
        client.introduce(frame, &request);
    }
    let response = ApiVersionsResponse {
        error_code: ErrorCode::SecurityDisabled.code(),
        ..ApiVersionsResponse::default()
    };
    let version = if API_VERSIONS_KNOWN.contains(&prefix.api_version) { prefix.api_version } else { 0 };
    encode_response_of::<ApiVersionsRequest>(&response, version, prefix.correlation_id).ok()
}

/// Returns the principal for the client's certificate. Logs and returns `None` if its subject cannot be read or
/// no mapping rule matches it.
pub(super) fn principal(
    stream: &Stream,
    tls: Option<&ServerTls>,
    peer: SocketAddr,
    auth_log: &AuthenticationLog,
) -> Option<Arc<Principal>> {
    let (Stream::Tls(stream), Some(tls)) = (stream, tls) else { return Some(Principal::anonymous()) };
    let Some(certificate) = stream.peer_certificate() else { return Some(Principal::anonymous()) };
    certificate_principal(&certificate, tls, peer, auth_log)
}

/// Like [`principal`], for a certificate that `tls` has verified.
pub(super) fn certificate_principal(
    certificate: &[u8],
    tls: &ServerTls,
    peer: SocketAddr,
    auth_log: &AuthenticationLog,
) -> Option<Arc<Principal>> {
    let Some(Certificate { subject, valid, .. }) = Certificate::parse(certificate) else {
        auth_log.unreadable_certificate(peer);
        return None;
    };
    let user = tls.config().principals.user(&subject);
    match &user {
        Some(user) => auth_log.check_expiry(peer, user, &valid),
        None => auth_log.no_rule(peer, &subject),
    }
    user.map(|user| Arc::new(Principal::user(&user)))
}
