//! Dispatches a frame to its handler, after determining the API, version and client.
//!
//! An unknown API, an unsupported version or a malformed request closes the connection, as in Apache Kafka.
//! Only ApiVersions responds to a version that it does not know.
//!
//! Cheap requests are handled inline. Others first wait for memory, and then run in the compute pool
//! (`cost.rs`).

mod cost;

use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use network::compute::{Lane, Tenant};
use network::counters::requests::{RequestKind, RequestStamp};
use network::counters::traffic::OpenConnection;
use network::memory::Account;
use protocol::{ApiKey, Decoder, RequestPrefix};
use security::Principal;
use tokio::time::Instant;

use crate::authorization::Authorization;
use crate::authorization::audit::AuditTrail;
use crate::broker::Broker;
use crate::broker::controller_channel::{AnswerHere, Caller};
use crate::broker::share_partitions::SharePartitions;
use crate::config::keys;
use crate::context::{Origin, RequestContext, Resources, Scheduler, Usage, settle};
use crate::handlers::on_controller;
use crate::login::Identified;
use crate::net::connection::{Reply, Service};
use crate::net::frame::FrameLens;
use crate::net::response::Part;
use crate::{forwarding, handlers};

/// Length of a frame's size prefix, in bytes.
const FRAME_SIZE_LEN: usize = 4;

/// Serves the requests of one client connection.
#[derive(Debug)]
pub struct ClientService {
    broker: Arc<Broker>,
    /// The listener that the connection came in on: its addresses are given to the client.
    listener_name: Arc<str>,
    on_controller: bool,
    /// Whether another node forwards the requests for its client.
    is_forwarded: bool,
    peer: IpAddr,
    origin: Arc<Origin>,
    connection: Connection,
    tenant: Arc<Tenant>,
    frame_len_max: usize,
    /// The authenticated principal.
    principal: Arc<Principal>,
    /// `None` if requests need no authorization.
    authorization: Option<Arc<Authorization>>,
    audit: Option<Arc<AuditTrail>>,
    /// Counts the connection in its listener's metrics. `None` if there is no such listener.
    traffic: Option<OpenConnection>,
}

/// Ends the share sessions that are bound to a connection when it is dropped.
#[derive(Debug)]
struct Connection {
    id: u64,
    share_partitions: Arc<SharePartitions>,
}

impl Connection {
    fn new(broker: &Broker) -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let share_partitions = Arc::clone(&broker.share_partitions);
        Self { id: NEXT.fetch_add(1, Ordering::Relaxed), share_partitions }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.share_partitions.disconnected(self.id);
    }
}

impl ClientService {
    #[must_use]
    pub fn new(
        broker: Arc<Broker>,
        listener_name: Arc<str>,
        peer: SocketAddr,
        account: Arc<Account>,
    ) -> Self {
        let frame_len_max = broker.settings.request_bytes_max;
        let traffic = broker.metrics.listener(&listener_name).map(Arc::clone).map(OpenConnection::new);
        let on_controller = broker.config.is_controller_listener(&listener_name);
        Self {
            origin: Origin::new(peer),
            connection: Connection::new(&broker),
            tenant: Tenant::new(&broker.compute, account),
            principal: Principal::anonymous(),
            authorization: broker.authorization.clone(),
            audit: broker.live.audit.clone(),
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
    fn of_controller(broker: &Arc<Broker>, caller: Caller) -> Self {
        let names = broker.config.get_list(keys::CONTROLLER_LISTENER_NAMES);
        let listener_name = names.first().map_or("", String::as_str);
        let account = Account::new(broker.connections.budget());
        let service = Self::new(Arc::clone(broker), listener_name.into(), (caller.host, 0).into(), account);
        let is_forwarded = caller.principal.is_some();
        let authorization = service.authorization.clone().filter(|_| is_forwarded);
        let audit = service.audit.clone().filter(|_| is_forwarded);
        let principal = caller.principal.unwrap_or_else(Principal::anonymous);
        Self { on_controller: true, is_forwarded, traffic: None, principal, authorization, audit, ..service }
    }

    /// Returns the response without its size prefix, or `None` where a listener would close the connection.
    async fn answer(&self, frame: Bytes) -> Option<Bytes> {
        let routed = self.context(frame, Instant::now()).ok().and_then(|(context, input)| {
            let name = context.api_key.name();
            let routed = handlers::route(context, input);
            routed.inspect_err(|error| tracing::debug!(api = name, %error, "request not understood")).ok()
        });
        let response = settle(routed?).await?;
        if let Some(stamp) = &response.stamp {
            self.broker.metrics.requests.answered(stamp);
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

    /// Starts a request: on this thread if it is cheap, otherwise in the compute pool.
    fn start(&self, frame: Bytes) -> Result<Reply, String> {
        let (received, frame_len) = (Instant::now(), frame.len());
        let (context, mut input) = self.context(frame.clone(), received)?;
        let (api_key, lane) = (context.api_key, cost::lane(frame_len));
        // A produce request reserves memory itself, by its number of partitions.
        let is_inline = cost::is_inline(&self.broker, api_key, frame_len)
            && (matches!(api_key, ApiKey::Produce | ApiKey::ApiVersions)
                || context.resources.try_hold(cost::handler_bytes(frame_len)));
        if !is_inline {
            return Ok(self.defer(context, input, frame));
        }
        let ending = Ending::of(&context, lane);
        input.limit_budget(cost::INLINE_DECODED_BYTES_MAX);
        match self.handler(&context, frame.clone())(context, input) {
            // Decoding comes before any effect, so the request can start again.
            Err(protocol::Error::Budget) if frame_len > cost::INLINE_BYTES_MAX => {
                let (context, input) = self.context(frame.clone(), received)?;
                Ok(self.defer(context, input, frame))
            }
            handled => {
                Ok(ending.finish(&self.broker, handled.map_err(|error| not_understood(api_key, error))?))
            }
        }
    }

    /// Waits for the request's memory, and then handles it in the compute pool.
    fn defer(&self, context: RequestContext, input: Decoder, frame: Bytes) -> Reply {
        let (lane, bytes) = (cost::lane(frame.len()), cost::handler_bytes(frame.len()));
        let (ending, handle) = (Ending::of(&context, lane), self.handler(&context, frame));
        let deferred = async move {
            context.resources.hold(bytes).await;
            let api_key = context.api_key;
            context.scheduler().defer(
                lane,
                Box::pin(async move {
                    handle(context, input)
                        .unwrap_or_else(|error| Reply::Close(not_understood(api_key, error)))
                }),
            )
        };
        ending.finish(&self.broker, Reply::Deferred(Box::pin(deferred)))
    }

    /// Returns the function that handles the request here, or forwards `frame` to the active controller.
    fn handler(
        &self,
        context: &RequestContext,
        frame: Bytes,
    ) -> impl FnOnce(RequestContext, Decoder) -> protocol::wire::Result<Reply> + use<> {
        let (may_forward, peer) =
            (!self.on_controller && on_controller::is_forwarded(context.api_key), self.peer);
        move |context, input| {
            if may_forward
                && !context.broker.controller.is_active()
                && !forwarding::is_of_this_node(&context, input.clone())
            {
                return Ok(forwarding::forward(context, input, frame, peer));
            }
            handlers::route(context, input)
        }
    }

    fn context(&self, frame: Bytes, received: Instant) -> Result<(RequestContext, Decoder), String> {
        let prefix = RequestPrefix::peek(&frame).ok_or("frame too short for a request header")?;
        let RequestPrefix { api_key, api_version, correlation_id } = prefix;
        let api_key = ApiKey::from_code(api_key).ok_or_else(|| format!("unknown API key {api_key}"))?;
        let served = handlers::versions_served(api_key, self.on_controller)
            .ok_or_else(|| format!("{} is not served on this listener", api_key.name()))?;
        // The header of an unsupported version may have a different format, too.
        if !served.contains(&api_version) && api_key != ApiKey::ApiVersions {
            return Err(format!("{} version {api_version} is not supported", api_key.name()));
        }
        let frame_len = frame.len();
        let mut input = Decoder::new(frame);
        input.limit_budget(cost::decoded_bytes_max(self.broker.connections.budget()));
        input.set_number_cost(cost::NUMBER_DECODED_BYTES);
        // The header of an ApiVersions request is readable in any version.
        let header_version = if served.contains(&api_version) { api_version } else { *served.end() };
        let header = api_key
            .read_header(&mut input, header_version)
            .map_err(|error| format!("{} header: {error}", api_key.name()))?;
        let quotas = (!self.on_controller).then_some(&self.broker.live.client_quotas);
        let context = RequestContext {
            broker: Arc::clone(&self.broker),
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
            connection: self.connection.id,
            usage: quotas.and_then(|quotas| Usage::of(quotas, api_key, frame_len, received)),
            resources: Resources::new(&self.tenant),
        };
        Ok((context, input))
    }
}

fn not_understood(api_key: ApiKey, error: protocol::Error) -> String {
    let remedy = match error {
        protocol::Error::Budget => ", or than ottla.memory.budget.bytes allows; split the request",
        _ => "",
    };
    format!("{} request: {error}{remedy}", api_key.name())
}

/// The state needed to finish a request after its handler has returned.
struct Ending {
    scheduler: Scheduler,
    lane: Lane,
    stamp: RequestStamp,
}

impl Ending {
    fn of(context: &RequestContext, lane: Lane) -> Self {
        Self { scheduler: context.scheduler(), lane, stamp: context.stamp }
    }

    /// Schedules the rest of the request, and counts one that ends without a response.
    fn finish(self, broker: &Arc<Broker>, reply: Reply) -> Reply {
        match self.scheduler.continue_after(self.lane, reply) {
            Reply::Deferred(deferred) => {
                let broker = Arc::clone(broker);
                Reply::Deferred(Box::pin(async move { self.finish(&broker, deferred.await) }))
            }
            reply @ Reply::Nothing { .. } => {
                broker.metrics.requests.answered(&self.stamp);
                reply
            }
            reply => reply,
        }
    }
}

/// Serves the broker's requests to itself with the handlers that serve its clients.
#[derive(Debug)]
pub(crate) struct InProcess(pub(crate) Weak<Broker>);

impl AnswerHere for InProcess {
    fn answer(&self, caller: Caller, request: Bytes) -> Pin<Box<dyn Future<Output = Option<Bytes>> + Send>> {
        let broker = self.0.upgrade();
        Box::pin(async move { ClientService::of_controller(&broker?, caller).answer(request).await })
    }
}

impl Identified for ClientService {
    fn identify(&mut self, principal: &Arc<Principal>) {
        self.principal = Arc::clone(principal);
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
        self.start(frame).unwrap_or_else(Reply::Close)
    }

    fn answered(&mut self, stamp: Option<&RequestStamp>, len: usize) {
        if let Some(stamp) = stamp {
            self.broker.metrics.requests.answered(stamp);
        }
        if let Some(traffic) = &self.traffic {
            traffic.sent(len);
        }
    }
}
