//! A running node: its shared state, its services and the table of their APIs.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use console::Console;
use node::service::{Tasks, Tick};
use node::{Node, clock};
use supervisor::{Task, spawn_restarting};

use crate::api_table::ApiTable;
use crate::diagnostics::Diagnostics;
use crate::services::Services;

const TICK: Duration = Duration::from_secs(1);

pub(crate) struct Broker {
    pub(crate) node: Arc<Node>,
    pub(crate) services: Services,
    pub(crate) apis: Arc<ApiTable>,
    /// Set when the first browser connects.
    pub(crate) console: Arc<OnceLock<Arc<Console>>>,
}

impl fmt::Debug for Broker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Broker").field("node", &self.node).finish_non_exhaustive()
    }
}

impl Broker {
    pub(crate) fn new(node: Arc<Node>, services: Services) -> Arc<Self> {
        let apis = services.all.iter().flat_map(|service| Arc::clone(service).apis());
        let console = Arc::default();
        let apis = apis.chain([Diagnostics::api(&node, &services, &console)]);
        let apis = Arc::new(ApiTable::new(apis.collect(), &services.monitoring.telemetry));
        Arc::new(Self { node, services, apis, console })
    }

    /// Starts the background tasks of the node's roles.
    pub(crate) fn run(self: &Arc<Self>, tasks: &Tasks) {
        for service in self.services.all.iter() {
            if self.node.is_broker() || service.runs_on_controllers() {
                Arc::clone(service).run(tasks);
            }
        }
        spawn_restarting("ticks", Arc::clone(self), Self::tick_until_shutdown);
    }

    async fn tick_until_shutdown(self: Arc<Self>) {
        let clock_monitor = clock::StepMonitor::start();
        for tick in 1u32.. {
            tokio::select! {
                () = tokio::time::sleep(TICK) => {}
                () = self.node.shutdown.cancelled() => return,
            }
            clock_monitor.check();
            logging::log_repeats(false);
            if let Some(authorization) = &self.node.authorization {
                authorization.log_repeats(clock::now());
            }
            for service in self.services.all.iter() {
                // A service that panics at every tick must not keep the others from theirs.
                Task::restarted("service-tick").catch_async(async { service.tick(Tick(tick)).await }).await;
            }
        }
    }
}
