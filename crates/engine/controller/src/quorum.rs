//! How the controllers of the metadata quorum find and reach each other. This crate opens no sockets: the caller does.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use model::BrokerId;
use protocol::quorum::{QuorumRequest, QuorumResponse};

use crate::voters::{VoterInfo, VoterListener};

/// A boxed future, as returned by trait objects.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The quorum configuration that this controller has before it reads its log.
#[derive(Clone)]
pub struct QuorumOptions {
    pub origin: QuorumOrigin,
    /// The listeners at which other controllers reach this one.
    pub listeners: Vec<VoterListener>,
    /// `controller.quorum.bootstrap.servers`: hosts and ports of controllers, without their ids.
    pub bootstrap_servers: Vec<(String, u16)>,
    /// `controller.quorum.auto.join.enable`. The leader assumes that its observers have the same value.
    pub auto_joins: bool,
    /// The listener of other controllers that `transport` has the security settings for.
    pub listener_name: Arc<str>,
    pub transport: Arc<dyn QuorumTransport>,
    /// Approximate time without contact from the leader after which a voter starts an election.
    pub fetch_timeout: Duration,
    /// Timeout of a request to another voter.
    pub request_timeout: Duration,
}

/// How the quorum is formed if the metadata log is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumOrigin {
    /// This node forms it alone.
    Alone,
    /// The nodes in `controller.quorum.voters`, which include this one, form it together. Holds their
    /// addresses.
    Voters(Vec<(BrokerId, String, u16)>),
    /// The quorum exists or another node forms it. This node follows until it is made a voter.
    Elsewhere,
}

impl fmt::Debug for QuorumOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("QuorumOptions").field("origin", &self.origin).finish_non_exhaustive()
    }
}

impl QuorumOptions {
    /// Returns this node's voter entry if it forms the quorum alone. A node that has no listeners, or is
    /// named in `controller.quorum.voters`, forms a quorum that cannot change until `kraft.version` is
    /// raised.
    pub(crate) fn founds_alone(&self) -> Option<VoterInfo> {
        match &self.origin {
            QuorumOrigin::Alone if !self.listeners.is_empty() => Some(VoterInfo::at(self.listeners.clone())),
            QuorumOrigin::Alone => Some(VoterInfo::default()),
            QuorumOrigin::Voters(voters) if voters.len() == 1 => Some(VoterInfo::default()),
            QuorumOrigin::Voters(_) | QuorumOrigin::Elsewhere => None,
        }
    }

    /// Returns a tenth of the fetch timeout, within bounds. The quorum's other timers are multiples of it.
    pub(crate) fn heartbeat_interval(&self) -> Duration {
        (self.fetch_timeout / 10).clamp(Duration::from_millis(20), Duration::from_secs(60))
    }

    /// `controller.quorum.voters`
    pub(crate) fn static_voters(&self) -> &[(BrokerId, String, u16)] {
        match &self.origin {
            QuorumOrigin::Voters(voters) => voters,
            QuorumOrigin::Alone | QuorumOrigin::Elsewhere => &[],
        }
    }
}

/// Carries messages to other controllers.
pub trait QuorumTransport: Send + Sync + 'static {
    /// Opens a dedicated connection to a controller, so that its messages do not queue behind others.
    fn connect(&self, host: &str, port: u16) -> Arc<dyn QuorumConnection>;

    /// Returns whether the host refuses connections to the port, which means that the process is gone. A
    /// process that merely does not respond may be alive.
    fn is_refused<'a>(&'a self, _host: &'a str, _port: u16) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(false))
    }

    /// Returns each address of a name that may stand for several controllers, such as a headless service.
    fn alternatives<'a>(&'a self, _host: &'a str, _port: u16) -> BoxFuture<'a, Vec<(String, u16)>> {
        Box::pin(std::future::ready(Vec::new()))
    }
}

/// A connection to one controller.
pub trait QuorumConnection: Send + Sync + 'static {
    fn send(
        &self,
        request: QuorumRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>>;
}

/// The controller did not respond.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct QuorumUnreachable(pub String);

/// The transport of a single-node quorum.
#[derive(Clone, Copy, Debug)]
pub struct NoTransport;

impl QuorumTransport for NoTransport {
    fn connect(&self, _: &str, _: u16) -> Arc<dyn QuorumConnection> {
        Arc::new(Self)
    }
}

impl QuorumConnection for NoTransport {
    fn send(
        &self,
        request: QuorumRequest,
        _: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>> {
        let error = QuorumUnreachable(format!("no transport to reach controller {}", request.to_id));
        Box::pin(std::future::ready(Err(error)))
    }
}
