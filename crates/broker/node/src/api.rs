//! The declaration of an API: its versions, its listeners, its cost and its handler.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use futures_util::future::BoxFuture;
pub use network::api_id::ApiId;
use network::connection::Reply;
use protocol::Decoder;

use crate::context::{RequestContext, ServiceContext};

/// Stage 1 of a request. It fails only if the request cannot be decoded.
type Handler = Box<dyn Fn(RequestContext, Decoder) -> protocol::wire::Result<Reply> + Send + Sync>;

/// An API that a service handles.
pub struct Api {
    pub spec: ApiSpec,
    pub handler: Handler,
}

/// Everything that dispatch knows about an API apart from its handler.
#[derive(Clone, Debug)]
pub struct ApiSpec {
    pub key: ApiId,
    pub versions: RangeInclusive<i16>,
    pub listeners: Listeners,
    /// Whether small requests run on the connection's thread instead of in the compute pool.
    pub is_inline: bool,
    /// Set if a broker forwards requests to the active controller.
    pub forwarding: Option<Forwarding>,
}

/// The listeners that serve an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listeners {
    Broker,
    /// Requests that nodes send to the active controller.
    Controller,
    /// Both kinds, with the same handler (KIP-919).
    All,
}

/// The steps that a broker takes itself for a request that it forwards.
#[derive(Clone, Copy, Debug)]
pub struct Forwarding {
    /// Returns whether this node must handle the request instead of forwarding it.
    pub is_local: fn(&RequestContext, Decoder) -> bool,
    /// Like `is_local`, for a check that may wait.
    pub check_local: fn(&RequestContext, Decoder) -> BoxFuture<'_, bool>,
    /// Runs between the controller's response and the response to the client.
    pub after: fn(&RequestContext) -> BoxFuture<'_, ()>,
}

impl Forwarding {
    /// Forwards every request, without further steps.
    pub const ALWAYS: Self = Self {
        is_local: |_, _| false,
        check_local: |_, _| Box::pin(async { false }),
        after: |_| Box::pin(async {}),
    };
}

impl Api {
    /// Declares an API whose handler needs only the node. By default, broker listeners serve it, in the
    /// compute pool.
    #[must_use]
    pub fn new(
        key: impl Into<ApiId>,
        versions: RangeInclusive<i16>,
        handler: fn(RequestContext, Decoder) -> protocol::wire::Result<Reply>,
    ) -> Self {
        Self::boxed(key.into(), versions, Box::new(handler))
    }

    /// Like [`Self::new`], for a handler that also needs its service.
    #[must_use]
    pub fn of<S: Send + Sync + 'static>(
        service: &Arc<S>,
        key: impl Into<ApiId>,
        versions: RangeInclusive<i16>,
        handler: fn(ServiceContext<S>, Decoder) -> protocol::wire::Result<Reply>,
    ) -> Self {
        let service = Arc::clone(service);
        let handler =
            move |request, input| handler(ServiceContext { request, service: Arc::clone(&service) }, input);
        Self::boxed(key.into(), versions, Box::new(handler))
    }

    fn boxed(key: ApiId, versions: RangeInclusive<i16>, handler: Handler) -> Self {
        let spec =
            ApiSpec { key, versions, listeners: Listeners::Broker, is_inline: false, forwarding: None };
        Self { spec, handler }
    }

    /// Runs small requests on the connection's thread. Use it for frequent requests whose work and response
    /// are proportional to the request, and for requests between nodes, which must not queue behind clients.
    #[must_use]
    pub fn inline(mut self) -> Self {
        self.spec.is_inline = true;
        self
    }

    #[must_use]
    pub fn on(mut self, listeners: Listeners) -> Self {
        self.spec.listeners = listeners;
        self
    }

    /// Serves the API on all listeners, and has brokers forward it to the active controller.
    #[must_use]
    pub fn forwarded(self) -> Self {
        self.forwarded_with(Forwarding::ALWAYS)
    }

    /// Like [`Self::forwarded`], with steps on the forwarding broker.
    #[must_use]
    pub fn forwarded_with(mut self, forwarding: Forwarding) -> Self {
        self.spec.forwarding = Some(forwarding);
        self.on(Listeners::All)
    }
}

impl ApiSpec {
    /// Returns whether a controller listener (`on_controller`) or a broker listener serves the API.
    #[must_use]
    pub fn is_served(&self, on_controller: bool) -> bool {
        match self.listeners {
            Listeners::Broker => !on_controller,
            Listeners::Controller => on_controller,
            Listeners::All => true,
        }
    }
}

impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.spec.fmt(f)
    }
}
