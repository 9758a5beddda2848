//! The Kafka client of one caller.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use client::{ClientOptions, Cluster, SchemaRegistry};
use parking_lot::Mutex;

use crate::host::Bootstrap;
use crate::resources::Resources;
use crate::schemas::Schemas;
use crate::writer::Writer;

/// The client ID that brokers see, and to which quotas can refer.
const CLIENT_ID: &str = "ottla-rest";
/// Short enough to try another leader before the caller's deadline.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The connections and caches of one credential. Its concurrent requests share them.
pub(crate) struct Client {
    /// Carries the producer's requests too, so nothing on it may wait for long.
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) writer: Writer,
    pub(crate) schemas: Schemas,
    pub(crate) resources: Arc<Resources>,
    bootstrap: Bootstrap,
    extensions: Mutex<Vec<Arc<dyn Any + Send + Sync>>>,
}

impl Client {
    /// Does not connect yet.
    pub(crate) fn new(bootstrap: Bootstrap, resources: &Arc<Resources>) -> Self {
        let cluster = Arc::new(connect(&bootstrap));
        Self {
            writer: Writer::new(Arc::clone(&cluster)),
            schemas: Schemas::new(SchemaRegistry::of_cluster(Arc::clone(&cluster)), Arc::clone(resources)),
            cluster,
            resources: Arc::clone(resources),
            bootstrap,
            extensions: Mutex::default(),
        }
    }

    /// Returns a handle with connections of its own, for requests that wait.
    pub(crate) fn connect(&self) -> Cluster {
        connect(&self.bootstrap)
    }

    /// Returns the state that a module keeps for this caller, and creates it on first use.
    pub(crate) fn extension<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut extensions = self.extensions.lock();
        let known = extensions.iter().find_map(|known| Arc::clone(known).downcast().ok());
        known.unwrap_or_else(|| {
            let new = Arc::new(T::default());
            extensions.push(Arc::clone(&new) as _);
            new
        })
    }
}

fn connect(Bootstrap { options, advertised }: &Bootstrap) -> Cluster {
    let options = ClientOptions {
        client_id: CLIENT_ID.to_owned(),
        request_timeout: REQUEST_TIMEOUT,
        ..options.clone()
    };
    Cluster::new(options).with_bootstrap_advertised_as(&advertised.0, advertised.1)
}
