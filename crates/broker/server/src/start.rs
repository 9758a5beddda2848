//! Startup and shutdown of a node.
//!
//! ```text
//! start   listeners bound ─▶ log directories locked ─▶ controller replays the metadata ─▶ broker registered
//!         ─▶ services load ─▶ connections accepted ─▶ services run ─▶ ready
//! stop    leadership handed over ─▶ no more connections ─▶ requests in flight answered
//!         ─▶ logs closed and marked clean ─▶ controller stopped
//! ```

mod components;
mod controller_access;
mod controller_options;
mod controller_service;
mod hostname;
mod joining;
mod listening;
mod mode;
mod obstacles;
mod quorum_probe;
mod runtimes;
mod stopping;
mod systemd;
mod takeover;
#[cfg(test)]
pub(crate) mod test_node;
#[cfg(test)]
mod tests;
mod unmounted;
mod write_queue;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::listeners::host_and_port;
use config::{BROKER, Config, keys};
use connection_auth::Authenticator;
use controller::{Controller, ControllerError};
use http_listeners::bind::{BoundListener, HttpBindError};
use http_listeners::endpoints::EndpointListeners;
use http_listeners::status::{HttpServer, load_access};
use model::clamp;
use node::descriptors::raise_limit;
use node::service::Tasks;
use storage::log_manager::LogManagerError;
use supervisor::Supervisor;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

use crate::banner::ReadyInfo;
use crate::console::ConsoleListener;
use components::{NodeComponents, open};
use joining::join;
use listening::{BoundSocket, accept_brokers, accept_controllers, bind_all};
use mode::Mode;
pub use mode::{Embedding, Ephemeral};
pub use obstacles::{Inspection, inspect};
pub use quorum_probe::active_controller;
use runtimes::Runtimes;
use stopping::{CLOSE_TIMEOUT, shut_down};
pub use unmounted::check_mounted;

/// The reason why the broker failed to start or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("listener {name}: cannot listen on {address}: {source}")]
    Bind { name: Arc<str>, address: String, source: io::Error },
    #[error(transparent)]
    Http(#[from] HttpBindError),
    #[error(transparent)]
    LogDirs(#[from] LogManagerError),
    #[error(transparent)]
    Controller(#[from] ControllerError),
    #[error("the controller rejected this broker's registration: {0}")]
    Registration(String),
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Runs the broker until SIGTERM or SIGINT.
///
/// # Errors
/// A listener, a log directory or the metadata log cannot be used.
pub fn run(config: Config) -> Result<(), StartError> {
    check_mounted(&config).map_err(StartError::Failed)?;
    run_process(config, Mode::Standalone)
}

/// Runs a broker that never fsyncs, until `ephemeral` stops it. The caller must delete its log directories afterwards.
///
/// # Errors
/// See [`run`]. Also if a topic cannot be created, or the addresses cannot be printed.
pub fn run_ephemeral(config: Config, ephemeral: &Ephemeral) -> Result<(), StartError> {
    run_process(config, Mode::Ephemeral(ephemeral))
}

/// Runs the broker inside another program, such as a test, until `embedding` stops it.
///
/// # Errors
/// See [`run`].
pub fn run_embedded(config: Config, embedding: &Embedding) -> Result<(), StartError> {
    run_node(config, Mode::Embedded(embedding))
}

/// Runs a node that has the process to itself.
fn run_process(config: Config, mode: Mode<'_>) -> Result<(), StartError> {
    raise_limit();
    platform::allocator::tune();
    run_node(config, mode)
}

fn run_node(config: Config, mode: Mode<'_>) -> Result<(), StartError> {
    // Every thread that the node starts from here on inherits the supervisor.
    Arc::new(Supervisor::default()).adopt_thread();
    let runtimes = Runtimes::new(&config)?;
    let served = runtimes.serving.block_on(serve(config, runtimes.control.handle(), mode));
    runtimes.shut_down(CLOSE_TIMEOUT);
    served
}

async fn serve(config: Config, control: &Handle, mode: Mode<'_>) -> Result<(), StartError> {
    let started = Instant::now();
    let config = Arc::new(config);
    let listeners = bind_all(&config).await?;
    let access = load_access(&config).map_err(StartError::Failed)?;
    let (http, console) =
        tokio::try_join!(HttpServer::start(&config, access), ConsoleListener::open(&config))?;
    let endpoints = EndpointListeners::open(&config).await?;
    let mut stop = mode.stop_requested()?;
    let supervisor = Supervisor::current();
    let connections = TaskTracker::new();
    let components = tokio::select! {
        components = open(&config, &listeners, control, &connections, mode) => components?,
        reason = supervisor.failed() => return Err(StartError::Failed(reason)),
        () = &mut stop => return Ok(()),
    };
    let (controllers, brokers): (Vec<_>, Vec<_>) =
        listeners.into_iter().partition(|bound| bound.is_for_controller);
    let shown = if config.has_role(BROKER) { &brokers } else { &controllers };
    let mut ready = ready_info(&components, shown, http.as_ref(), console.as_ref());
    let bound_listeners: Vec<BoundListener> = shown.iter().map(bound_listener).collect();
    let mut security = BTreeMap::new();
    let serving = {
        let _control = control.enter();
        accept_controllers(&components.listener_context(), controllers, &connections, &mut security)?
    };
    let authenticator = components.authenticator.clone();
    let broker = tokio::select! {
        broker = join(components.clone(), &brokers) => broker?,
        reason = controller_failure(&components.controller) => return Err(StartError::Failed(reason)),
        () = authenticator.clone().reload_before_join() => return Ok(()),
        () = &mut stop => {
            components.shutdown.cancel();
            components.controller.shutdown().await;
            return Ok(());
        }
    };
    ready.durability = durability(&broker.node).to_owned();
    ready.endpoints = endpoints.urls(&broker.node.live.listeners_config(), &bound_listeners);
    let acceptors = listening::Acceptors::default();
    security.extend(accept_brokers(&broker, &authenticator, brokers, &acceptors, &connections)?);
    broker.services.rest.attach(&bound_listeners);
    endpoints.serve(&broker.node, &broker.services.all, &security, &bound_listeners, &connections);
    // The console presents a listener's certificate, and those are loaded by now.
    if let Some(console) = console {
        console.serve(&broker, bound_listeners.clone());
    }
    serving.get_or_init(|| Arc::clone(&broker));
    let failures = Arc::clone(&broker.node.failures);
    let reload = move |it: Authenticator| it.reload_certificates(Arc::clone(&failures));
    broker.node.spawn_until_shutdown("certificate-reload", authenticator, reload);
    broker.run(&Tasks { control: control.clone(), tracker: connections.clone() });
    if let Some(http) = &http {
        http.serving(&broker.services.monitoring, &security, &bound_listeners);
    }
    let failure = tokio::select! {
        () = stop => None,
        reason = supervisor.failed() => Some(reason),
        Err(reason) = async {
            if broker.node.is_broker() {
                broker.services.membership.lifecycle.unfenced().await;
            }
            ready.started_in_ms = clamp::millis_u64(started.elapsed());
            mode.report_ready(&broker.node, ready).await
        } => Some(reason),
    };
    shut_down(&broker, acceptors, &connections, mode).await;
    failure.map_or(Ok(()), |reason| Err(StartError::Failed(reason)))
}

/// Waits until the controller or a critical task has failed. For the time before registration, when no other task checks.
async fn controller_failure(controller: &Controller) -> String {
    const INTERVAL: Duration = Duration::from_millis(100);
    loop {
        if let Some(reason) = Supervisor::current().failure().or_else(|| controller.failure()) {
            return reason;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

fn bound_listener(bound: &BoundSocket) -> BoundListener {
    let BoundSocket { name, address, endpoint, .. } = bound;
    BoundListener {
        name: Arc::clone(name),
        address: *address,
        host: Arc::clone(&endpoint.host),
        port: endpoint.port,
    }
}

fn durability(node: &node::Node) -> &'static str {
    match node.live.broker_number(keys::LOG_FLUSH_INTERVAL_MESSAGES) {
        1 => "acks=all is fsynced",
        _ => "acks=all is in the page cache",
    }
}

fn ready_info(
    components: &NodeComponents,
    listeners: &[BoundSocket],
    http: Option<&HttpServer>,
    console: Option<&ConsoleListener>,
) -> ReadyInfo {
    ReadyInfo {
        addresses: listeners.iter().map(|bound| bound.address.to_string()).collect(),
        advertised: listeners
            .iter()
            .map(|bound| host_and_port(&bound.endpoint.host, bound.endpoint.port))
            .collect(),
        metrics: http.and_then(HttpServer::metrics_url),
        console: console.and_then(ConsoleListener::url),
        endpoints: BTreeMap::new(),
        data_dir: components.log_manager.dirs().first().map_or_default(|dir| dir.path().to_owned()),
        cluster_id: components.log_manager.cluster_id().to_owned(),
        node_id: components.config.node_id(),
        is_broker: components.config.has_role(BROKER),
        durability: String::new(),
        started_in_ms: 0,
    }
}
