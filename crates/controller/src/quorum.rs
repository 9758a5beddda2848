//! How the controllers of the metadata quorum find and reach each other. This crate opens no sockets: the caller does.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use model::BrokerId;
use protocol::quorum::{QuorumRequest, QuorumResponse};

use crate::voters::{VoterInfo, VoterListener};

/// A future in a box, as a trait object gives it.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// What this controller knows of the quorum before it has read anything.
#[derive(Clone)]
pub struct QuorumOptions {
    pub origin: QuorumOrigin,
    /// Where the other controllers reach this one; the first is the one that they use among themselves.
    pub listeners: Vec<VoterListener>,
    /// `controller.quorum.bootstrap.servers`: host and port of controllers, whoever they are.
    pub bootstrap_servers: Vec<(String, u16)>,
    pub transport: Arc<dyn QuorumTransport>,
    /// How long a voter may not hear from the leader before it stands for election, roughly.
    pub fetch_timeout: Duration,
    /// How long a message to another voter may take.
    pub request_timeout: Duration,
}

/// Where a quorum comes from if the metadata log is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumOrigin {
    /// This node founds it by itself.
    Alone,
    /// `controller.quorum.voters`, this node among them, with their addresses: they found it together.
    Voters(Vec<(BrokerId, String, u16)>),
    /// It exists, or another node founds it; this one follows until it is made a voter.
    Elsewhere,
}

impl fmt::Debug for QuorumOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("QuorumOptions").field("origin", &self.origin).finish_non_exhaustive()
    }
}

impl QuorumOptions {
    /// The name of the listener by which controllers reach each other.
    pub(crate) fn listener_name(&self) -> &str {
        self.listeners.first().map_or("CONTROLLER", |listener| &listener.name)
    }

    /// What the log shall say of this node, if it founds the quorum by itself. One that nobody can reach, or that is named in
    /// `controller.quorum.voters`, makes a quorum that does not change until `kraft.version` is raised.
    pub(crate) fn founds_alone(&self) -> Option<VoterInfo> {
        match &self.origin {
            QuorumOrigin::Alone if !self.listeners.is_empty() => Some(VoterInfo::at(self.listeners.clone())),
            QuorumOrigin::Alone => Some(VoterInfo::default()),
            QuorumOrigin::Voters(voters) if voters.len() == 1 => Some(VoterInfo::default()),
            QuorumOrigin::Voters(_) | QuorumOrigin::Elsewhere => None,
        }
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
    /// A way to a controller that nothing else uses: its messages do not wait behind others.
    fn connect(&self, host: &str, port: u16) -> Arc<dyn QuorumConnection>;

    /// Whether the host says that nobody listens there: the process is gone. One that does not answer may live.
    fn is_refused<'a>(&'a self, _host: &'a str, _port: u16) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(false))
    }

    /// Returns each address of a name that may stand for several controllers, such as a headless service.
    fn alternatives<'a>(&'a self, _host: &'a str, _port: u16) -> BoxFuture<'a, Vec<(String, u16)>> {
        Box::pin(std::future::ready(Vec::new()))
    }
}

/// Messages to one controller.
pub trait QuorumConnection: Send + Sync + 'static {
    fn send(
        &self,
        request: QuorumRequest,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>>;
}

/// No answer came from the controller.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct QuorumUnreachable(pub String);

/// For a quorum of one.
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
        let error = QuorumUnreachable(format!("no way to controller {}", request.to_id));
        Box::pin(std::future::ready(Err(error)))
    }
}
