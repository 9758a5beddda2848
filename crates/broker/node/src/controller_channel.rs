//! Sends requests to the active controller, in this process or on another node.

mod leadership;
mod on_behalf;
mod refused_topics;
mod topic_creation;

use std::collections::HashMap;
use std::fmt;
use std::future::Future;
use std::net::{IpAddr, Ipv4Addr};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use controller::Controller;
use model::{ApiError, BrokerId, ErrorCode};
use network::peer::{ExpectedNode, PeerClient, PeerOptions, PeerSecurity};
use parking_lot::Mutex;
use protocol::header::{decode_response, encode_request};
use protocol::messages::envelope::EnvelopeRequest;
use protocol::records::data::default_principal_data::DefaultPrincipalData;
use protocol::tags;
use protocol::{ApiKey, Message as _, Request, Wire};
use security::Principal;
use tokio::time::Instant;

pub use on_behalf::Requester;
pub use refused_topics::RefusedTopics;

/// Timeout for the node's own requests to the active controller.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Interval between attempts to reach an active controller.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout of one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval at which an attempt checks whether another controller has become active.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time that a replaced controller has left to respond. It may have committed the request, and a retry would then fail.
const REPLACED_GRACE: Duration = Duration::from_secs(1);
/// Longest wait for this node to apply a change that it forwarded to another node.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// Number of cached connections to current or former controller addresses.
const CLIENTS_MAX: usize = 80;

/// The client on whose behalf an in-process request is made.
#[derive(Clone, Debug)]
pub struct Caller {
    pub host: IpAddr,
    /// `None` for this node's own requests.
    pub principal: Option<Arc<Principal>>,
}

/// Serves in-process requests as a controller listener would.
pub trait InProcessHandler: fmt::Debug + Send + Sync {
    /// Request and response have no size prefix. Returns `None` where a listener would close the connection.
    fn answer(&self, caller: Caller, request: Bytes) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>>;
}

/// Selects the connection to the controller. A connection answers in order, so each purpose has its own: a heartbeat must not wait behind a
/// client's request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Purpose {
    Heartbeats,
    Broker,
    Clients,
    /// Dry runs and changes of the Balancing API, which may wait for brokers and for the planner.
    Balancing,
    /// Progress reports of the Balancing API.
    Progress,
    /// Changes of mirrors, which can be large.
    Mirroring,
}

impl Purpose {
    fn of<Q: Request>() -> Self {
        match ApiKey::from_code(Q::API_KEY) {
            Some(ApiKey::BrokerHeartbeat) => Self::Heartbeats,
            Some(ApiKey::Envelope | ApiKey::CreateTopics) => Self::Clients,
            None if Q::API_KEY == protocol::mirroring::MIRRORING_API_KEY => Self::Mirroring,
            _ => Self::Broker,
        }
    }
}

/// Host and port of a controller, its id, and the connection's purpose.
type Route = ((String, u16), BrokerId, Purpose);

/// The channel to whichever node is the active controller.
#[derive(Debug)]
pub struct ControllerChannel {
    node_id: BrokerId,
    controller: Arc<Controller>,
    clients: Mutex<HashMap<Route, Arc<PeerClient>>>,
    /// Serves requests while the active controller is in this process.
    in_process: OnceLock<Box<dyn InProcessHandler>>,
    security: PeerSecurity,
    pub refused_topics: RefusedTopics,
}

/// Reason why an attempt failed.
enum Failed {
    Retriable(String),
    /// Sending the request again would fail the same way.
    Permanent(String),
}

impl From<Failed> for ApiError {
    fn from(failed: Failed) -> Self {
        match failed {
            Failed::Retriable(reason) => Self::new(ErrorCode::NotController, reason),
            Failed::Permanent(reason) => Self::new(ErrorCode::InvalidRequest, reason),
        }
    }
}

/// The outcome of one attempt to forward a request.
#[derive(Debug)]
pub enum Forwarded {
    Answered(Bytes),
    /// The controller cannot decode or answer the request. Sending it again would fail the same way.
    Malformed,
    /// No controller answered. A retry may succeed.
    Failed,
}

impl ControllerChannel {
    /// `security` holds the settings for connecting to controller listeners.
    pub fn new(node_id: BrokerId, controller: Arc<Controller>, security: PeerSecurity) -> Self {
        Self {
            node_id,
            controller,
            clients: Mutex::default(),
            in_process: OnceLock::new(),
            security,
            refused_topics: RefusedTopics::default(),
        }
    }

    /// Enables in-process requests.
    pub fn attach(&self, in_process: Box<dyn InProcessHandler>) {
        self.in_process.get_or_init(|| in_process);
    }

    /// Calls [`InProcessHandler::answer`]. Also returns `None` before `attach` has been called.
    pub async fn handle_in_process(&self, caller: Caller, request: Bytes) -> Option<Bytes> {
        self.in_process.get()?.answer(caller, request).await
    }

    /// Sends a request to the active controller, and retries until it responds or `timeout` expires.
    ///
    /// # Errors
    /// NOT_CONTROLLER if no active controller responded in time.
    pub async fn send<Q: Request>(
        &self,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, ApiError> {
        retry(timeout, || self.attempt(version, request)).await
    }

    async fn attempt<Q: Request>(&self, version: i16, request: &Q) -> Result<Q::Response, Failed> {
        if self.controller.is_active() {
            return self.send_in_process(version, request).await;
        }
        self.send_remote(Purpose::of::<Q>(), version, request).await.map_err(Failed::Retriable)
    }

    /// Sends a request to the active controller on another node. Gives up when that controller is replaced, because it may hang.
    async fn send_remote<Q: Request>(
        &self,
        purpose: Purpose,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, String> {
        let (leader, client) = self.client(purpose)?;
        let replaced = async {
            while self.controller.leader().is_none_or(|(current, _)| current == leader) {
                tokio::time::sleep(LEADER_CHECK_INTERVAL).await;
            }
            tokio::time::sleep(REPLACED_GRACE).await;
        };
        tokio::select! {
            biased;
            sent = client.send_within(ATTEMPT_TIMEOUT, version, request) => sent.map_err(|error| error.to_string()),
            () = replaced => Err(format!("controller {leader} was replaced before it responded")),
        }
    }

    async fn send_in_process<Q: Request>(&self, version: i16, request: &Q) -> Result<Q::Response, Failed> {
        let unreadable = |error: protocol::Error| Failed::Retriable(error.to_string());
        let frame = encode_request(request, version, 0, "").map_err(unreadable)?;
        let caller = Caller { host: Ipv4Addr::LOCALHOST.into(), principal: None };
        let answer = self.handle_in_process(caller, without_size(&frame)).await;
        let answer = answer.ok_or_else(|| {
            Failed::Retriable(
                "this node is starting or stopping, or does not understand the request".to_owned(),
            )
        })?;
        decode_response::<Q>(answer, version).map_err(unreadable)
    }

    /// Returns the id of the active controller on another node, and the client for it.
    fn client(&self, purpose: Purpose) -> Result<(BrokerId, Arc<PeerClient>), String> {
        let Some((leader, _)) = self.controller.leader() else {
            return Err("no controller is active".to_owned());
        };
        if leader == self.node_id {
            return Err("this controller is the quorum leader but is not active".to_owned());
        }
        let Some(endpoint) = self.controller.address_of(leader) else {
            return Err(format!("controller {leader} is active, but its address is unknown"));
        };
        let route = (endpoint, leader, purpose);
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(&route) {
            return Ok((leader, Arc::clone(client)));
        }
        if clients.len() >= CLIENTS_MAX {
            clients.clear();
        }
        let options = PeerOptions {
            expected: Some(ExpectedNode::new(self.controller.image().cluster_id(), leader)),
            security: self.security.clone(),
            ..PeerOptions::new(&route.0.0, route.0.1, &format!("broker-{}", self.node_id))
        };
        let client = Arc::new(PeerClient::new(options));
        clients.insert(route, Arc::clone(&client));
        Ok((leader, client))
    }

    /// Forwards a client's request to the active controller on another node, and returns the response without
    /// its size prefix. Returns `Failed` if there is no such controller or it did not respond; it may still
    /// have executed the request.
    pub async fn forward(&self, frame: &Bytes, client_address: IpAddr, principal: &Principal) -> Forwarded {
        self.forward_on(Purpose::Clients, frame, client_address, principal).await
    }

    async fn forward_on(
        &self,
        purpose: Purpose,
        frame: &Bytes,
        client_address: IpAddr,
        principal: &Principal,
    ) -> Forwarded {
        let request = EnvelopeRequest {
            request_data: frame.clone(),
            request_principal: principal_data(principal),
            client_host_address: octets(client_address),
            ..EnvelopeRequest::default()
        };
        let response = match self.send_remote(purpose, 0, &request).await {
            Ok(response) => response,
            Err(error) => {
                tracing::debug!(%error, "failed to forward a request to the controller");
                return Forwarded::Failed;
            }
        };
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            ErrorCode::UnsupportedVersion
            | ErrorCode::InvalidRequest
            | ErrorCode::PrincipalDeserializationFailure => return Forwarded::Malformed,
            _ => return Forwarded::Failed,
        }
        if let Some(offset) = response.unknown_tags.read(tags::METADATA_OFFSET) {
            let applied = self.controller.applied(offset);
            // Wait so that the client's next request to this node sees its change. The timeout covers a node
            // that lags far behind.
            drop(tokio::time::timeout(CATCH_UP_TIMEOUT, applied).await);
        }
        response.response_data.map_or(Forwarded::Failed, Forwarded::Answered)
    }
}

/// Repeats `attempt` until the active controller responds or `timeout` expires.
async fn retry<R: Wire, F>(timeout: Duration, attempt: impl Fn() -> F) -> Result<R, ApiError>
where
    F: Future<Output = Result<R, Failed>>,
{
    let deadline = Instant::now() + timeout;
    loop {
        let reason = match tokio::time::timeout_at(deadline, attempt()).await {
            Ok(Ok(response)) => {
                let mut is_active = true;
                response.visit_error_codes(&mut |code| is_active &= code != ErrorCode::NotController.code());
                if is_active {
                    return Ok(response);
                }
                "the active controller has changed".to_owned()
            }
            Ok(Err(Failed::Retriable(reason))) => reason,
            Ok(Err(permanent)) => return Err(permanent.into()),
            Err(_) => "the active controller does not respond".to_owned(),
        };
        if Instant::now() + RETRY_INTERVAL >= deadline {
            return Err(Failed::Retriable(reason).into());
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

fn octets(address: IpAddr) -> Bytes {
    match address.to_canonical() {
        IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
        IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
    }
}

/// Serializes a principal with a version prefix, as Kafka does. One with groups has version 1, so that a controller that would ignore
/// them refuses the request.
pub fn principal_data(principal: &Principal) -> Option<Bytes> {
    let mut data = DefaultPrincipalData {
        type_: (&*principal.kind).into(),
        name: (&*principal.name).into(),
        token_authenticated: principal.token_authenticated,
        ..DefaultPrincipalData::default()
    };
    if let Some(groups) = principal.encode_groups() {
        data.unknown_tags.set(tags::GROUPS, &groups);
    }
    if let Some(is_scram) = principal.scram_authenticated {
        data.unknown_tags.set(tags::SCRAM_AUTHENTICATED, &is_scram);
    }
    let mut bytes = BytesMut::new();
    bytes.put_i16(i16::from(!principal.groups.is_empty()));
    bytes.extend_from_slice(&data.to_bytes(0).ok()?);
    Some(bytes.freeze())
}

fn without_size(frame: &Bytes) -> Bytes {
    frame.slice(frame.len().min(4)..)
}
