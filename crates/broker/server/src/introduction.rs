//! Gives a connection of the console or the HTTP API the address of its caller, so that ACLs, the audit log and requests
//! that are forwarded to the controller all use that address.
//!
//! ```text
//! console of broker A ──ApiVersions(ticket)──▶ broker B ──ApiVersions(redeem the ticket)──▶ broker A
//!                     ◀───────accepted────────          ◀─────the browser's address───────
//! ```
//!
//! A ticket is random, valid for one connection, and contains no address. So only a broker of this cluster can
//! prove that an address is its own, and brokers need no shared secret. A ticket grants no permission: the connection still
//! authenticates.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use model::BrokerId;
use network::connection::Reply;
use network::peer::{NODE_SOFTWARE_NAME, PeerPool};
use network::response::Response;
use node::Node;
use node::live_configs::LiveConfigs;
use parking_lot::Mutex;
use protocol::header::{encode_response_of, read_request_of};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::tags;
use protocol::{ApiKey, RequestPrefix};

/// The first version of ApiVersions with tagged fields.
const VERSION: i16 = 3;
/// Larger requests are not examined for a ticket.
const REQUEST_BYTES_MAX: usize = 256;
const REDEEM_TIMEOUT: Duration = Duration::from_secs(3);

/// The tickets of this broker's console. Each belongs to an attempt to connect, and is revoked when that ends.
#[derive(Debug)]
pub(crate) struct Tickets {
    node_id: BrokerId,
    live: Arc<LiveConfigs>,
    issued: Mutex<HashMap<Bytes, IpAddr>>,
    brokers: PeerPool,
}

impl Tickets {
    pub(crate) fn new(node: &Node) -> Arc<Self> {
        let (live, brokers) =
            (Arc::clone(&node.live), node.live.broker_pool("console-tickets", REDEEM_TIMEOUT));
        Arc::new(Self { node_id: node.node_id, live, issued: Mutex::default(), brokers })
    }

    /// Returns a new ticket: this broker's id and 16 random bytes.
    pub(crate) fn issue(&self, address: IpAddr) -> Bytes {
        let ticket = Bytes::from([&self.node_id.0.to_be_bytes()[..], &rand::random::<[u8; 16]>()].concat());
        self.issued.lock().insert(ticket.clone(), address);
        ticket
    }

    /// Invalidates a ticket of this broker, and returns its address.
    pub(crate) fn take(&self, ticket: &[u8]) -> Option<IpAddr> {
        self.issued.lock().remove(ticket)
    }

    /// Asks the broker that issued the ticket for its address.
    async fn redeem(&self, ticket: Bytes) -> Option<IpAddr> {
        let issuer = BrokerId(i32::from_be_bytes(*ticket.first_chunk()?));
        if issuer == self.node_id {
            return self.take(&ticket);
        }
        let client = self.brokers.broker(&self.live.image(), issuer)?;
        let mut request = ApiVersionsRequest {
            client_software_name: NODE_SOFTWARE_NAME.into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        request.unknown_tags.set(tags::REDEEM_TICKET, &ticket);
        let response = tokio::time::timeout(REDEEM_TIMEOUT, client.send(VERSION, &request)).await.ok()?;
        let response = response
            .inspect_err(|error| tracing::debug!(%error, "failed to redeem a console ticket"))
            .ok()?;
        str::from_utf8(&response.unknown_tags.read(tags::REDEEM_TICKET)?).ok()?.parse().ok()
    }
}

/// The introduction of one connection.
#[derive(Debug, Default)]
pub(crate) struct Introduction {
    /// Set when the client presents a ticket, which it may do once. The address follows if the ticket is valid.
    address: Option<Arc<OnceLock<IpAddr>>>,
}

impl Introduction {
    /// Returns the address of the client for which the connection was made.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.address.as_ref()?.get().copied()
    }

    /// Answers a request that presents or redeems a ticket. Returns `None` for any other.
    pub(crate) fn intercept(&mut self, tickets: &Arc<Tickets>, frame: &Bytes) -> Option<Reply> {
        let prefix = RequestPrefix::peek(frame).filter(|prefix| {
            (prefix.api_key, prefix.api_version) == (ApiKey::ApiVersions.code(), VERSION)
                && frame.len() <= REQUEST_BYTES_MAX
        })?;
        let fields = read_request_of::<ApiVersionsRequest>(frame.clone()).ok()?.unknown_tags;
        if let Some(ticket) = fields.read(tags::REDEEM_TICKET) {
            let address =
                tickets.take(&ticket).map(|address| (tags::REDEEM_TICKET, address.to_string().into()));
            return response(prefix.correlation_id, address).map(Reply::Now);
        }
        let ticket = fields.read(tags::TICKET).filter(|_| self.address.is_none())?;
        let (tickets, address) = (Arc::clone(tickets), Arc::clone(self.address.insert(Arc::default())));
        Some(Reply::Exclusive(Box::pin(async move {
            let accepted = tickets.redeem(ticket).await.and_then(|redeemed| address.set(redeemed).ok());
            response(prefix.correlation_id, accepted.map(|()| (tags::TICKET, Bytes::new())))
        })))
    }
}

fn response(correlation_id: i32, field: Option<(tags::Tag<Bytes>, Bytes)>) -> Option<Response> {
    let mut response = ApiVersionsResponse::default();
    if let Some((tag, bytes)) = field {
        response.unknown_tags.set(tag, &bytes);
    }
    encode_response_of::<ApiVersionsRequest>(&response, VERSION, correlation_id)
        .ok()
        .map(Response::from_bytes)
}
