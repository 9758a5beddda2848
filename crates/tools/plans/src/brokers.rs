//! The registered brokers, as far as replicas are concerned.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::log_dirs;
use client::{ClientError, Cluster, Metadata};

use crate::timing::briefly;

#[derive(Debug, Default)]
pub(crate) struct Brokers {
    /// The rack of every registered broker, running or not.
    pub(crate) racks: BTreeMap<i32, Option<String>>,
    /// The brokers that take no new replicas.
    pub(crate) cordoned: BTreeSet<i32>,
}

impl Brokers {
    pub(crate) async fn read(cluster: &Cluster, metadata: &Metadata) -> Result<Self, ClientError> {
        let fenced = health::fenced_brokers(cluster).await?;
        let cordoned = briefly(log_dirs::cordoned_brokers(cluster)).await.unwrap_or_default();
        let running = metadata.brokers.iter().map(|broker| (broker.id.0, &broker.rack));
        let all = running.chain(fenced.iter().map(|broker| (broker.broker_id, &broker.rack)));
        Ok(Self {
            racks: all.map(|(id, rack)| (id, rack.as_deref().map(str::to_owned))).collect(),
            cordoned: cordoned.into_iter().map(|id| id.0).collect(),
        })
    }

    pub(crate) fn rack_count(&self, ids: &[i32]) -> usize {
        ids.iter().filter_map(|id| self.racks.get(id)?.as_ref()).collect::<BTreeSet<_>>().len()
    }
}
