//! The interface between a feature and the node that runs it.

use std::sync::{Arc, OnceLock, Weak};

use findings::Finding;
use futures_util::future::BoxFuture;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use tokio::runtime::Handle;
use tokio_util::task::TaskTracker;

use crate::api::Api;
use crate::http::Endpoint;

/// A feature of the node. Every method has a default, so a service implements only those that it needs.
///
/// ```text
/// apis ─▶ load ─▶ run ─▶ apply, tick and requests ─▶ stop ─▶ connections drain ─▶ close
/// ```
///
/// For each step, the node calls its services in the order in which `server` lists them.
pub trait Service: Send + Sync {
    /// Returns the APIs that the service handles.
    fn apis(self: Arc<Self>) -> Vec<Api> {
        Vec::new()
    }

    /// Returns the service's HTTP API, which brokers serve on the [`config::HttpEndpoint`] of the same name.
    fn endpoint(self: Arc<Self>) -> Option<Arc<dyn Endpoint>> {
        None
    }

    /// Returns whether a controller-only node calls [`Self::load`] and [`Self::run`] too.
    fn runs_on_controllers(&self) -> bool {
        false
    }

    /// Takes on the service's roles in the current image, before the node accepts clients. Every later
    /// change goes to [`Self::apply`].
    fn load(&self, _image: &Arc<MetadataImage>) {}

    /// Applies a metadata change. The partitions have already applied it. Calls never overlap.
    fn apply(&self, _image: &Arc<MetadataImage>, _delta: &MetadataDelta) {}

    /// Starts the service's background tasks, through the `supervisor` crate.
    fn run(self: Arc<Self>, _tasks: &Tasks) {}

    /// Does periodic work. One timer serves all services, so that an idle node wakes only once a second.
    fn tick(&self, _tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    /// Releases what belongs to a connection that has closed.
    fn disconnected(&self, _connection: u64) {}

    /// Stops the service while requests are still in flight, so that waiting ones are answered.
    fn stop(&self) {}

    /// Stops what the requests in flight needed until they ended.
    fn close(&self) {}

    /// Returns the service's health problems. It may block on the disk.
    fn findings(&self) -> Vec<Finding> {
        Vec::new()
    }

    /// Creates a collector of the service's metrics. Each scraper keeps its own.
    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        None
    }
}

/// The number of a call to [`Service::tick`], from 1. Calls are at least a second apart.
#[derive(Clone, Copy, Debug)]
pub struct Tick(pub u32);

impl Tick {
    /// Returns true once in `ticks` calls.
    #[must_use]
    pub fn every(self, ticks: u32) -> bool {
        self.0.is_multiple_of(ticks)
    }
}

/// The resources for background tasks that have special needs.
#[derive(Debug)]
pub struct Tasks {
    /// The control runtime, for tasks that keep the node in its cluster and so must not wait behind clients.
    pub control: Handle,
    /// The tasks that the node waits for before it closes its logs. They must end by themselves at shutdown.
    pub tracker: TaskTracker,
}

/// A node's services, for components that are created before them. It does not keep them alive.
#[derive(Debug, Default)]
pub struct ServiceRegistry(OnceLock<Weak<[Arc<dyn Service>]>>);

impl ServiceRegistry {
    pub(crate) fn set(&self, services: &Arc<[Arc<dyn Service>]>) {
        assert!(self.0.set(Arc::downgrade(services)).is_ok(), "services are attached once");
    }

    /// Returns the services, or none while the node is starting.
    #[must_use]
    pub fn get(&self) -> Arc<[Arc<dyn Service>]> {
        self.0.get().and_then(Weak::upgrade).unwrap_or_default()
    }
}
