//! Keeps an Iceberg table up to date for each topic that asks for one. The format is in the pure `table-format` crate.
//!
//! ```text
//! topic settings ─▶ directory ─▶ one owner per table, on one broker
//!                                  └─ each round: history ─▶ source ─▶ append ─▶ table: upload, commit ─▶ upkeep ─▶ sweep
//!                                                                                  ├─ built-in: the metadata ◀── endpoint ◀── engines
//! user ─▶ api ─▶ report, preview                                                   └─ external: rest
//! ```
//!
//! A round starts from what is committed, and keeps nothing if it fails. So a crash, a takeover and an outage are all the same case, and a table
//! holds no rows between its commits. After a restore or a move, `recovery` and `relocation` come first.
//! Without a table, no task runs.

mod api;
mod append;
mod copying;
mod directory;
mod disk;
mod dropping;
mod endpoint;
mod erasure;
mod fault;
mod fetched;
mod finishing;
mod history;
mod host;
mod index_memory;
mod indexing;
mod monitoring;
mod owner;
mod preview;
mod recovery;
mod relocation;
mod report;
mod resources;
mod rest;
mod rewrite;
mod round;
mod runner;
mod scan;
mod source;
mod sweep;
mod table;
#[cfg(test)]
mod testing;
mod upkeep;
mod uploader;

use std::sync::Arc;

use findings::Finding;
use futures_util::future::BoxFuture;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use node::Node;
use node::api::Api;
use node::http::Endpoint;
use node::service::{Service, Tick};
use registry::Registry;

use directory::Directory;
use endpoint::Catalog;
use host::Host;

#[derive(Debug)]
pub struct Tables {
    host: Arc<Host>,
    directory: Directory,
    catalog: Arc<Catalog>,
}

impl Tables {
    #[must_use]
    pub fn new(node: &Arc<Node>, registry: &Arc<Registry>) -> Arc<Self> {
        let host = Arc::new(Host::new(node, registry));
        let catalog = Arc::new(Catalog::new(&host));
        let tables = Arc::new(Self { directory: Directory::default(), catalog, host });
        node.tables.attach(Arc::<Self>::downgrade(&tables));
        tables
    }

    fn open_catalog_if_needed(&self, image: &MetadataImage) {
        if image.table_names().next().is_some() {
            self.catalog.demand();
        }
    }
}

impl Service for Tables {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        vec![api::declare(&self)]
    }

    fn endpoint(self: Arc<Self>) -> Option<Arc<dyn Endpoint>> {
        Some(Arc::clone(&self.catalog) as _)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.directory.note(&self.host, image, image.config_resources().map(|(resource, _)| resource));
        self.open_catalog_if_needed(image);
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if self.host.node.is_broker()
            && !(delta.configs_changed.is_empty() && delta.brokers_changed.is_empty())
        {
            self.directory.note(&self.host, image, delta.configs_changed.iter());
            self.open_catalog_if_needed(image);
        }
    }

    fn tick(&self, _: Tick) -> BoxFuture<'_, ()> {
        self.directory.reconcile(&self.host);
        Box::pin(async {})
    }

    fn findings(&self) -> Vec<Finding> {
        monitoring::findings(self)
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(monitoring::TableCollector(self)))
    }
}
