//! The node's listeners. They are bound first, and accept connections once the node can serve them.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::{Arc, OnceLock};

use config::{BROKER, CONTROLLER, Config, Listener, keys};
use connection_auth::{Authenticator, ListenerSecurity};
use controller::Controller;
use membership::quorum::own_host;
use metadata::Endpoint;
use network::limits::{ConnectionRegistry, Share};
use network::listener::{accept_loop, open};
use supervisor::{Task, spawn_restarting};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::StartError;
use super::controller_access::ControllerAccess;
use super::controller_service::ControllerService;
use super::hostname::hostname;
use crate::broker::Broker;
use crate::dispatch::ClientService;

const CONNECTION: Task = Task::isolated("connection");

/// A listener that is bound but not yet accepting connections.
pub(super) struct BoundSocket {
    pub(super) name: Arc<str>,
    pub(super) is_for_controller: bool,
    pub(super) socket: StdListener,
    pub(super) endpoint: Endpoint,
    pub(super) address: SocketAddr,
}

/// State shared by all listeners.
pub(super) struct ListenerContext {
    pub(super) connections: Arc<ConnectionRegistry>,
    pub(super) controller: Arc<Controller>,
    pub(super) access: Arc<ControllerAccess>,
    pub(super) frame_len_max: usize,
    pub(super) authenticator: Authenticator,
    pub(super) shutdown: CancellationToken,
}

pub(super) async fn bind_all(config: &Config) -> Result<Vec<BoundSocket>, StartError> {
    let backlog = config.get_int(keys::SOCKET_LISTEN_BACKLOG_SIZE);
    let advertised = config.advertised_listeners();
    let (mut bound, mut own) = (Vec::new(), String::new());
    let broker_listeners_config =
        if config.has_role(BROKER) { config.broker_listeners() } else { Vec::new() };
    let is_for_controller =
        if config.has_role(CONTROLLER) { config.controller_listeners() } else { Vec::new() };
    for listener in broker_listeners_config.into_iter().chain(is_for_controller) {
        let failed = |source| StartError::Bind {
            name: Arc::from(&*listener.name),
            address: listener.address(),
            source,
        };
        let advertised_listener =
            advertised.iter().find(|other| other.name == listener.name).unwrap_or(&listener);
        let socket = open(&listener.host, listener.port, backlog).await.map_err(failed)?;
        let address = socket.local_addr().map_err(failed)?;
        let is_controllers = config.is_controller_listener(&listener.name);
        if !is_controllers {
            node::memory::socket_buffers(config).apply_to(&socket).map_err(failed)?;
        }
        // The quorum settings may give the host by which other controllers know this one.
        let named = if is_controllers { own_host(config) } else { None };
        if is_wildcard(&advertised_listener.host) && named.is_none() && own.is_empty() {
            own = hostname().await;
        }
        bound.push(BoundSocket {
            endpoint: endpoint(advertised_listener, named.as_deref().unwrap_or(&own), address),
            is_for_controller: is_controllers,
            name: Arc::from(&*listener.name),
            socket,
            address,
        });
    }
    Ok(bound)
}

/// Returns whether `host` is a wildcard, which can be bound but not connected to.
fn is_wildcard(host: &str) -> bool {
    ["", "0.0.0.0", "::"].contains(&host)
}

/// Returns the advertised endpoint, with port 0 replaced by the bound port. `own` is this machine's name.
fn endpoint(advertised_listener: &Listener, own: &str, address: SocketAddr) -> Endpoint {
    Endpoint {
        listener_name: Arc::from(&*advertised_listener.name),
        host: Arc::from(if is_wildcard(&advertised_listener.host) { own } else { &advertised_listener.host }),
        port: if advertised_listener.port == 0 { address.port() } else { advertised_listener.port },
        security_protocol: advertised_listener.protocol.id(),
    }
}

/// Starts accepting on the controller listeners. Other controllers are served at once, and other clients once
/// the broker is stored in the returned cell. Adds the security setup of each listener to `security`.
pub(super) fn accept_controllers(
    listener_context: &ListenerContext,
    listeners: Vec<BoundSocket>,
    connections: &TaskTracker,
    security: &mut BTreeMap<Arc<str>, ListenerSecurity>,
) -> Result<Arc<OnceLock<Arc<Broker>>>, StartError> {
    let serving: Arc<OnceLock<Arc<Broker>>> = Arc::default();
    spawn_restarting("idle-connections", Arc::clone(&listener_context.connections), ConnectionRegistry::reap);
    for bound in listeners {
        let listener = TcpListener::from_std(bound.socket)?;
        let (connections, shutdown) = (connections.clone(), listener_context.shutdown.clone());
        let (controller, broker) = (Arc::clone(&listener_context.controller), Arc::clone(&serving));
        let frame_len_max = listener_context.frame_len_max;
        let entrance = listener_context.authenticator.gate(&bound.name).map_err(StartError::Failed)?;
        security.insert(Arc::clone(&bound.name), entrance.clone());
        let access = Arc::clone(&listener_context.access);
        let gate = listener_context.connections.gate(&bound.name, Share::Uncounted);
        let accept = accept_loop(listener, gate, move |stream, peer, slot| {
            let (controller, broker) = (Arc::clone(&controller), Arc::clone(&broker));
            let name = Arc::clone(&bound.name);
            let access = Arc::clone(&access);
            let account = Arc::clone(slot.entry().account());
            let service =
                ControllerService::new(controller, broker, name, peer, account, frame_len_max, access);
            let shutdown = shutdown.clone();
            let accepted = (stream, peer, slot);
            if entrance.is_open() {
                CONNECTION.spawn(connections.track_future(connection_auth::serve_unauthenticated(
                    entrance.auth_log(),
                    accepted,
                    shutdown,
                    service,
                )));
            } else {
                CONNECTION.spawn(connections.track_future(connection_auth::serve(
                    entrance.clone(),
                    accepted,
                    shutdown,
                    service,
                )));
            }
        });
        let shutdown = listener_context.shutdown.clone();
        Task::critical("controller-listener")
            .spawn(async move { shutdown.run_until_cancelled(accept).await });
    }
    Ok(serving)
}

/// The tasks that own the sockets of the broker listeners.
#[derive(Default)]
pub(super) struct Acceptors {
    closing: CancellationToken,
    tasks: TaskTracker,
}

impl Acceptors {
    /// Returns once new connections are refused. This must precede closing the existing ones: their clients reconnect at once, and would
    /// be reset. If that hits the start of its TLS handshake, kafka-python never refreshes its metadata again.
    pub(super) async fn close(self) {
        self.closing.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}

/// Starts accepting on the broker listeners, and returns the security setup of each by its name.
pub(super) fn accept_brokers(
    broker: &Arc<Broker>,
    authenticator: &Authenticator,
    listeners: Vec<BoundSocket>,
    acceptors: &Acceptors,
    connections: &TaskTracker,
) -> Result<BTreeMap<Arc<str>, ListenerSecurity>, StartError> {
    let mut security = BTreeMap::new();
    // Do not protect a sole listener: no other listener has connections that could be closed to make room.
    let protected = (listeners.len() > 1).then(|| broker.node.config.inter_broker_listener_name());
    for bound in listeners {
        let listener = TcpListener::from_std(bound.socket)?;
        let is_protected = protected.as_ref().is_some_and(|name| name.eq_ignore_ascii_case(&bound.name));
        let share = if is_protected { Share::Protected } else { Share::Common };
        let gate =
            broker.node.connections.gate(&bound.name, share).reporting_to(&broker.node.metrics.clients);
        let entrance = authenticator.gate(&bound.name).map_err(StartError::Failed)?;
        security.insert(Arc::clone(&bound.name), entrance.clone());
        let (broker, connections) = (Arc::clone(broker), connections.clone());
        let closing = acceptors.closing.clone();
        let accept = accept_loop(listener, gate, move |stream, peer, slot| {
            let account = Arc::clone(slot.entry().account());
            let service = ClientService::new(Arc::clone(&broker), Arc::clone(&bound.name), peer, account);
            let shutdown = broker.node.shutdown.clone();
            let accepted = (stream, peer, slot);
            if entrance.is_open() {
                CONNECTION.spawn(connections.track_future(connection_auth::serve_unauthenticated(
                    entrance.auth_log(),
                    accepted,
                    shutdown,
                    service,
                )));
            } else {
                CONNECTION.spawn(connections.track_future(connection_auth::serve(
                    entrance.clone(),
                    accepted,
                    shutdown,
                    service,
                )));
            }
        });
        Task::critical("broker-listener")
            .spawn(acceptors.tasks.track_future(closing.run_until_cancelled_owned(accept)));
    }
    Ok(security)
}
