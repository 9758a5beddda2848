//! Registers schemas in both clusters, whatever their roles are. An id names one schema.

use std::collections::BTreeMap;

use client::schema_registry::Definition;
use client::{ClientError, Cluster, SchemaRegistry};
use tracing::debug;

use super::Clusters;
use crate::random::{pause, pick};

pub(super) const SCHEMAS: &str = "_schemas";

pub(super) async fn register(cluster: std::sync::Arc<Cluster>, name: &str) -> Result<i32, ClientError> {
    let schema = Definition::new("AVRO", format!(r#"{{"type":"record","name":"{name}","fields":[]}}"#));
    Ok(SchemaRegistry::of_cluster(cluster).register(name, &schema, false).await?.id)
}

pub(super) async fn run(clusters: &Clusters) {
    let mut names = BTreeMap::new();
    while clusters.world.is_active() {
        let (side, name) = (pick(&[0, 1]), format!("Schema{}x", clusters.world.new_id()));
        let registered = register(clusters.client(side).cluster(), &name).await;
        debug!("cluster {side} registers {name}: {registered:?}");
        if let Ok(id) = registered {
            let other = names.insert(id, name.clone());
            assert!(other.is_none(), "{name} has got id {id} in cluster {side}, which is that of {other:?}");
        }
        pause(100..=1_000).await;
    }
}
