//! The checks that `ottla topic copy` and `ottla import` share.
//!
//! ```text
//!              ┌─ exposure:  would the target show the records to anyone?
//! Route ───────┼─ new_topic: the target topic's partitions, replicas and settings
//! (two Sites)  └─ schemas:   what the records' schema ids mean on each side
//! ```
//!
//! The two differ in how they write. An import appends whole batches at their offsets, which only Ottla accepts, and only from an
//! administrator. `topic copy` produces records, so it can select them, move them and change their schema ids.

mod exposure;
pub(crate) mod new_topic;
pub(crate) mod schemas;

use std::path::Path;
use std::sync::Arc;

use client::{Cluster, RangeReader, ReaderOptions, Record, SchemaRegistry, Seek, Topic, Topics};
use plans::Plan;

use crate::common::Session;
use crate::registry::RegistryArgs;
use crate::ui::Failure;
use crate::unavailable::failures;

/// A cluster and its schema registry.
#[derive(Clone, Debug)]
pub(crate) struct Site {
    pub(crate) cluster: Arc<Cluster>,
    /// Invalid settings matter only to records that have a schema.
    registry: Result<SchemaRegistry, Failure>,
}

impl Site {
    /// Returns the cluster that the command's common options name.
    pub(crate) fn own(session: &Session) -> Self {
        Self { cluster: Arc::clone(&session.cluster), registry: RegistryArgs::default().open(session) }
    }

    /// Returns a second cluster, which inherits no settings from the first.
    pub(crate) fn other(
        session: &Session,
        brokers: Option<&str>,
        file: Option<&Path>,
    ) -> Result<Self, Failure> {
        let other = session.common.connection.other_cluster(brokers, file)?;
        Ok(Self { registry: other.registry(), cluster: other.cluster })
    }

    pub(crate) fn registry(&self) -> Result<&SchemaRegistry, Failure> {
        self.registry.as_ref().map_err(Clone::clone)
    }
}

/// The source and the target of a copy.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) from: Site,
    pub(crate) to: Site,
}

impl Route {
    /// Returns whether the user has named no second cluster. Equal cluster ids do not imply equal registries or listeners, because
    /// restored clusters and those from one container image share an id.
    pub(crate) fn is_within_site(&self) -> bool {
        Arc::ptr_eq(&self.from.cluster, &self.to.cluster)
    }

    pub(crate) async fn has_one_cluster_id(&self) -> Result<bool, Failure> {
        let source_id = self.from.cluster.metadata(Topics::None).await?.cluster_id;
        Ok(source_id.is_some() && source_id == self.to.cluster.metadata(Topics::None).await?.cluster_id)
    }

    /// Refuses to copy records that need credentials into a cluster in which they need none.
    pub(crate) async fn refuse_exposure(&self, plan: &mut Plan) {
        if !self.is_within_site() {
            exposure::refuse(&self.from.cluster, &self.to.cluster, plan).await;
        }
    }
}

/// Passes the records at the last `offsets` offsets of each partition to `visit`.
pub(crate) async fn visit_last_records(
    cluster: &Arc<Cluster>,
    topic: &Topic,
    offsets: i64,
    mut visit: impl FnMut(&Record),
) -> Result<(), Failure> {
    let mut reader = RangeReader::new(Arc::clone(cluster), ReaderOptions::default());
    for partition in &topic.partitions {
        reader.add(&topic.name, partition.index, Seek::BeforeEnd(offsets), Some(Seek::END));
    }
    while !reader.is_done() {
        reader.next().await.iter().for_each(&mut visit);
    }
    failures(&reader.unavailable().collect::<Vec<_>>()).into_iter().next().map_or(Ok(()), Err)
}
