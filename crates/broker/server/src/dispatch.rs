//! Dispatches a frame to its handler, after determining the API, version and client.
//!
//! An unknown API, an unsupported version or a malformed request closes the connection, as in Apache Kafka.
//! Only ApiVersions responds to a version that it does not know.
//!
//! Cheap requests are handled inline. Others first wait for memory, and then run in the compute pool
//! (`cost.rs`).

use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use config::keys;
use connection_auth::Identified;
use diagnosis::clients::{Identity, Occurrence, Reason, Resource};
use network::compute::{Lane, Tenant};
use network::connection::{Reply, Service};
use network::counters::requests::{RequestKind, RequestStamp};
use network::counters::traffic::OpenConnection;
use network::frame::FrameLens;
use network::memory::Account;
use network::response::Part;
use node::Node;
use node::api::{ApiId, ApiSpec};
use node::authorization::Authorization;
use node::authorization::audit::AuditTrail;
use node::context::{Origin, RequestContext, Resources, Scheduler, Usage, client_id_of, settle};
use node::controller_channel::{Caller, InProcessHandler};
use protocol::{ApiKey, Decoder, RequestPrefix};
use security::Principal;
use tokio::time::Instant;

use crate::api_table::ApiTable;
use crate::broker::Broker;
use crate::cost;
use crate::forwarding;
use crate::introduction::Introduction;

/// Length of a frame's size prefix, in bytes.
const FRAME_SIZE_LEN: usize = 4;

static NEXT_CONNECTION: AtomicU64 = AtomicU64::new(0);

/// Serves the requests of one client connection.
#[derive(Debug)]
pub(crate) struct ClientService {
    broker: Arc<Broker>,
    /// The listener that the connection came in on: its addresses are given to the client.
    listener_name: Arc<str>,
    on_controller: bool,
    /// Whether another node forwards the requests for its client.
    is_forwarded: bool,
    /// The client's address. For a connection of the console, that of its browser.
    peer: IpAddr,
    origin: Arc<Origin>,
    introduction: Introduction,
    /// Connection id, which is never reused.
    connection: u64,
    tenant: Arc<Tenant>,
    frame_len_max: usize,
    /// The authenticated principal.
    principal: Arc<Principal>,
    /// False until the listener has determined `principal`.
    is_identified: bool,
    /// `None` if requests need no authorization.
    authorization: Option<Arc<Authorization>>,
    audit: Option<Arc<AuditTrail>>,
    /// Counts the connection in its listener's metrics. `None` if there is no such listener.
    traffic: Option<OpenConnection>,
}

impl Drop for ClientService {
    fn drop(&mut self) {
        self.broker.services.all.iter().for_each(|service| service.disconnected(self.connection));
    }
}

impl ClientService {
    #[must_use]
    pub(crate) fn new(
        broker: Arc<Broker>,
        listener_name: Arc<str>,
        peer: SocketAddr,
        account: Arc<Account>,
    ) -> Self {
        let frame_len_max = broker.node.settings.request_bytes_max;
        let traffic = broker.node.metrics.listener(&listener_name).map(Arc::clone).map(OpenConnection::new);
        let on_controller = broker.node.config.is_controller_listener(&listener_name);
        Self {
            origin: Origin::new(peer),
            introduction: Introduction::default(),
            connection: NEXT_CONNECTION.fetch_add(1, Ordering::Relaxed),
            tenant: Tenant::new(&broker.node.compute, account),
            principal: Principal::anonymous(),
            is_identified: false,
            authorization: broker.node.authorization.clone(),
            audit: broker.node.live.audit.clone(),
            broker,
            listener_name,
            on_controller,
            is_forwarded: false,
            peer: peer.ip(),
            frame_len_max,
            traffic,
        }
    }

    /// Creates a service for in-process requests, which are handled as if on a controller listener. The
    /// node's own requests bypass authorization.
    fn for_controller(broker: &Arc<Broker>, caller: Caller) -> Self {
        let names = broker.node.config.get_list(keys::CONTROLLER_LISTENER_NAMES);
        let listener_name = names.first().map_or("", String::as_str);
        let account = Account::new(broker.node.connections.budget());
        let mut service =
            Self::new(Arc::clone(broker), listener_name.into(), (caller.host, 0).into(), account);
        (service.on_controller, service.traffic) = (true, None);
        match caller.principal {
            Some(principal) => (service.is_forwarded, service.principal) = (true, principal),
            None => (service.authorization, service.audit) = (None, None),
        }
        service
    }

    /// Returns the response without its size prefix, or `None` where a listener would close the connection.
    async fn answer(&self, frame: Bytes) -> Option<Bytes> {
        let (_, context, input) = self.context(frame, Instant::now()).ok()?;
        let name = context.api_key.name();
        let routed = self.broker.apis.route(context, input);
        let reply =
            routed.inspect_err(|error| tracing::debug!(api = name, %error, "failed to decode a request"));
        let response = settle(reply.ok()?).await?;
        if let Some(stamp) = &response.stamp {
            self.broker.node.metrics.requests.answered(stamp);
        }
        let mut bytes = Vec::with_capacity(response.len());
        for part in response.parts {
            match part {
                Part::Bytes(part) => bytes.extend_from_slice(&part),
                Part::Slice(slice) => drop(slice.read_to(&mut bytes).ok()?),
            }
        }
        Some(Bytes::from(bytes).slice(FRAME_SIZE_LEN..))
    }

    /// Enters the connection in the table of clients, unless that is already decided.
    fn register(&self, client_id: &str) {
        let node = &self.broker.node;
        let connect =
            || node.metrics.clients.connect(Identity::new(self.peer, client_id, &self.principal.name));
        self.origin.client.get_or_init(|| (!self.on_controller).then(connect));
        self.origin.report_software();
    }

    /// Starts a request: on this thread if it is cheap, otherwise in the compute pool.
    fn start(&self, frame: Bytes) -> Result<Reply, String> {
        let (received, frame_len) = (Instant::now(), frame.len());
        let (api, context, mut input) = self.context(frame.clone(), received)?;
        let (api_key, lane) = (context.api_key, cost::lane(frame_len));
        // A produce request reserves memory itself, by its number of partitions.
        let is_inline = cost::is_inline(&self.broker.node, api, frame_len)
            && (matches!(api_key, ApiId::Kafka(ApiKey::Produce | ApiKey::ApiVersions))
                || context.resources.try_hold(cost::handler_bytes(frame_len)));
        if !is_inline {
            return Ok(self.defer(context, input, frame));
        }
        let completion = RequestCompletion::of(&context, lane);
        input.limit_budget(cost::INLINE_DECODED_BYTES_MAX);
        match handle(&self.broker.apis, context, input, &frame, self.peer) {
            // Decoding comes before any effect, so the request can start again.
            Err(protocol::Error::Budget) if frame_len > cost::INLINE_BYTES_MAX => {
                let (_, context, input) = self.context(frame.clone(), received)?;
                Ok(self.defer(context, input, frame))
            }
            handled => {
                Ok(completion
                    .finish(&self.broker.node, handled.map_err(|error| decode_error(api_key, error))?))
            }
        }
    }

    /// Waits for the request's memory, and then handles it in the compute pool.
    fn defer(&self, context: RequestContext, input: Decoder, frame: Bytes) -> Reply {
        let (lane, bytes) = (cost::lane(frame.len()), cost::handler_bytes(frame.len()));
        let (completion, apis, peer) =
            (RequestCompletion::of(&context, lane), Arc::clone(&self.broker.apis), self.peer);
        let deferred = async move {
            context.resources.hold(bytes).await;
            let api_key = context.api_key;
            context.scheduler().defer(
                lane,
                Box::pin(async move {
                    handle(&apis, context, input, &frame, peer)
                        .unwrap_or_else(|error| Reply::Close(decode_error(api_key, error)))
                }),
            )
        };
        completion.finish(&self.broker.node, Reply::Deferred(Box::pin(deferred)))
    }

    fn context(
        &self,
        frame: Bytes,
        received: Instant,
    ) -> Result<(&ApiSpec, RequestContext, Decoder), String> {
        let prefix = RequestPrefix::peek(&frame).ok_or("frame too short for a request header")?;
        let RequestPrefix { api_key, api_version, correlation_id } = prefix;
        let api_key = ApiId::from_code(api_key).ok_or_else(|| format!("unknown API key {api_key}"))?;
        let api = self
            .broker
            .apis
            .spec(api_key, self.on_controller)
            .ok_or_else(|| format!("{} is not served on this listener", api_key.name()))?;
        let served = &api.versions;
        // The header of an unsupported version may have a different format, too.
        if !served.contains(&api_version) && api_key != ApiKey::ApiVersions {
            self.origin.closes_as.get_or_init(|| Some(Reason::UnsupportedVersion));
            return Err(format!("{} version {api_version} is not supported", api_key.name()));
        }
        let frame_len = frame.len();
        let mut input = Decoder::new(frame);
        input.limit_budget(cost::decoded_bytes_max(self.broker.node.connections.budget()));
        input.set_number_cost(cost::NUMBER_DECODED_BYTES);
        // The header of an ApiVersions request is readable in any version.
        let header_version = if served.contains(&api_version) { api_version } else { *served.end() };
        let header = api_key
            .read_header(&mut input, header_version)
            .map_err(|error| format!("{} header: {error}", api_key.name()))?;
        let quotas = (!self.on_controller).then_some(&self.broker.node.live.client_quotas);
        let context = RequestContext {
            node: Arc::clone(&self.broker.node),
            listener_name: Arc::clone(&self.listener_name),
            on_controller: self.on_controller,
            is_forwarded: self.is_forwarded,
            api_key,
            api_version,
            correlation_id,
            client_id: header.client_id.unwrap_or_default(),
            stamp: RequestStamp::new(RequestKind::of(api_key), api_version, received),
            origin: Arc::clone(&self.origin),
            principal: Arc::clone(&self.principal),
            authorization: self.authorization.clone(),
            audit: self.audit.clone(),
            audits_outcome: false,
            connection: self.connection,
            usage: quotas.and_then(|quotas| Usage::of(quotas, api_key, frame_len, received)),
            resources: Resources::new(&self.tenant),
            subject: None,
        };
        Ok((api, context, input))
    }
}

/// Handles the request here, or forwards `frame` to the active controller.
fn handle(
    apis: &Arc<ApiTable>,
    context: RequestContext,
    input: Decoder,
    frame: &Bytes,
    peer: IpAddr,
) -> protocol::wire::Result<Reply> {
    if !context.on_controller
        && let Some(steps) = apis.spec(context.api_key, false).and_then(|api| api.forwarding)
        && !context.node.controller.is_active()
        && !(steps.is_local)(&context, input.clone())
    {
        return Ok(forwarding::forward(Arc::clone(apis), steps, context, input, frame.clone(), peer));
    }
    apis.route(context, input)
}

fn decode_error(api_key: ApiId, error: protocol::Error) -> String {
    let remedy = match error {
        protocol::Error::Budget => ", or than ottla.memory.budget.bytes allows; split the request",
        _ => "",
    };
    format!("{} request: {error}{remedy}", api_key.name())
}

/// The state needed to finish a request after its handler has returned.
struct RequestCompletion {
    scheduler: Scheduler,
    lane: Lane,
    stamp: RequestStamp,
}

impl RequestCompletion {
    fn of(context: &RequestContext, lane: Lane) -> Self {
        Self { scheduler: context.scheduler(), lane, stamp: context.stamp }
    }

    /// Schedules the rest of the request, and counts one that ends without a response.
    fn finish(self, node: &Arc<Node>, reply: Reply) -> Reply {
        match self.scheduler.continue_after(self.lane, reply) {
            Reply::Deferred(deferred) => {
                let node = Arc::clone(node);
                Reply::Deferred(Box::pin(async move { self.finish(&node, deferred.await) }))
            }
            // A fetch without a response is a follower's report, and reads nothing.
            reply @ Reply::Nothing { .. } if !self.stamp.kind.is_fetch() => {
                node.metrics.requests.answered(&self.stamp);
                reply
            }
            reply => reply,
        }
    }
}

/// Serves the broker's requests to itself with the handlers that serve its clients.
#[derive(Debug)]
pub(crate) struct InProcess(pub(crate) Weak<Broker>);

impl InProcessHandler for InProcess {
    fn answer(&self, caller: Caller, request: Bytes) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let broker = self.0.upgrade();
        Box::pin(async move { ClientService::for_controller(&broker?, caller).answer(request).await })
    }
}

impl Identified for ClientService {
    fn identify(&mut self, principal: &Arc<Principal>) {
        self.principal = Arc::clone(principal);
        self.is_identified = true;
    }

    fn introduced_address(&self) -> Option<IpAddr> {
        self.introduction.address()
    }
}

impl Service for ClientService {
    fn frame_lens(&self) -> FrameLens {
        FrameLens::up_to(self.frame_len_max)
    }

    fn call(&mut self, frame: Bytes) -> Reply {
        if let Some(traffic) = &self.traffic {
            traffic.received(FRAME_SIZE_LEN + frame.len());
        }
        if let Some(reply) = self.introduction.intercept(&self.broker.services.tickets, &frame) {
            return reply;
        }
        if let Some(address) = self.introduction.address().filter(|address| *address != self.peer) {
            (self.peer, self.origin) = (address, Origin::new((address, self.origin.port).into()));
        }
        if !self.is_identified || self.origin.client.get().is_some() {
            return self.start(frame).unwrap_or_else(Reply::Close);
        }
        // Another node says what it is in ApiVersions, whose handler keeps it out of the table.
        if RequestPrefix::peek(&frame).is_some_and(|prefix| prefix.api_key != ApiKey::ApiVersions.code()) {
            self.register(client_id_of(&frame));
        }
        let reply = self.start(frame.clone()).unwrap_or_else(Reply::Close);
        self.register(client_id_of(&frame));
        reply
    }

    fn answered(&mut self, stamp: Option<&RequestStamp>, len: usize) {
        if let Some(stamp) = stamp {
            self.broker.node.metrics.requests.answered(stamp);
        }
        if let Some(traffic) = &self.traffic {
            traffic.sent(len);
        }
    }

    fn closed(&mut self, cause: &str) {
        // A connection that fails at its first request is known only by its address.
        if self.is_identified {
            self.register("");
        }
        let reason = *self.origin.closes_as.get_or_init(|| Some(Reason::Disconnected));
        if let Some((client, reason)) = self.origin.client().zip(reason) {
            client.note(Occurrence::new(reason, Resource::Cluster, &cause));
        }
    }
}
