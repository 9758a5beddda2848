//! Checks that a new connection has reached the node that it is meant for.
//!
//! A host name can lead to another node for a while, for example when pods swap IP addresses. The first request on a connection
//! is therefore ApiVersions with the expected cluster and node id (KIP-1242). Any other node refuses it; the connection is then
//! dropped, and the next attempt resolves the name again.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use model::ErrorCode;
use protocol::header::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;

use super::options::{ExpectedNode, PeerOptions};
use crate::frame::{FrameLens, FrameReader};
use crate::stream::Stream;

/// The `client_software_name` of connections between nodes.
pub const NODE_SOFTWARE_NAME: &str = "ottla-node";
/// The first version of ApiVersions with cluster and node id.
const VERSION: i16 = 5;
const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// In every version, the error code directly follows the correlation id.
const ERROR_CODE_POSITION: usize = 4;

static MISDIRECTED: AtomicU64 = AtomicU64::new(0);

/// Returns how many connections of this process have reached another node than the expected one.
#[must_use]
pub fn misdirected_connections() -> u64 {
    MISDIRECTED.load(Ordering::Relaxed)
}

/// Fails if the other side says that it is not the expected node. Does nothing if the options expect no particular node.
pub(super) async fn verify(
    options: &PeerOptions,
    stream: &Stream,
    reader: &mut FrameReader,
) -> io::Result<()> {
    let Some(ExpectedNode { cluster_id, node_id }) = &options.expected else { return Ok(()) };
    let request = ApiVersionsRequest {
        client_software_name: NODE_SOFTWARE_NAME.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        cluster_id: Some((&**cluster_id).into()),
        node_id: node_id.0,
        ..ApiVersionsRequest::default()
    };
    let frame = encode_request(&request, VERSION, 0, &options.client_id).map_err(io::Error::other)?;
    stream.write_all(&frame).await?;
    let response = reader.next(stream, FrameLens::up_to(RESPONSE_BYTES_MAX), || {}).await;
    let response = response.map_err(io::Error::other)?;
    let response = response.ok_or_else(|| io::Error::other("closed by the peer"))?;
    let code = response.get(ERROR_CODE_POSITION..).and_then(<[u8]>::first_chunk::<2>);
    // Other errors come from a node that cannot check its identity, which is no reason to avoid it.
    if code.map(|code| i16::from_be_bytes(*code)) != Some(ErrorCode::RebootstrapRequired.code()) {
        return Ok(());
    }
    MISDIRECTED.fetch_add(1, Ordering::Relaxed);
    // The broker's log levels and operators' filters know this line by its target.
    tracing::warn!(
        target: "network::peer::verification",
        node = %node_id,
        host = %options.host,
        port = options.port,
        "failed to connect to a node: its address leads to another node or cluster; if this persists, check DNS and \
         advertised.listeners"
    );
    Err(io::Error::other(format!("the peer is not node {node_id} of cluster {cluster_id}")))
}
