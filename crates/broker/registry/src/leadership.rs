//! Confirms who leads `_schemas-0`. A leader that is cut off does not learn that it was replaced, and its log then ends
//! before the changes that its successor has made.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::{BrokerId, LeaderEpoch};
use network::peer::PeerPool;
use node::Node;
use node::newest_image::synchronize;
use node::topics::SCHEMAS;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

/// Timeout of a request to the controller or to a replica.
const TIMEOUT: Duration = Duration::from_secs(2);
const METADATA_VERSION: i16 = 9;

#[derive(Debug)]
pub(crate) struct Leadership {
    node: Arc<Node>,
    replicas: PeerPool,
}

impl Leadership {
    pub(crate) fn new(node: &Arc<Node>) -> Arc<Self> {
        let replicas = node.live.broker_pool(&format!("broker-{}-schema-registry", node.node_id), TIMEOUT);
        Arc::new(Self { node: Arc::clone(node), replicas })
    }

    /// Returns whether this broker's metadata now has every leader that had written before this call. The active
    /// controller proves that. Without one, the replicas do if none of them knows a later epoch.
    pub(crate) async fn confirm(&self) -> bool {
        if self.node.controller.leader().is_some() && synchronize(&self.node, TIMEOUT).await.is_ok() {
            return true;
        }
        let image = self.node.image();
        let Some(partition) = image.topic(SCHEMAS).and_then(|topic| topic.partition(0)) else { return false };
        let mut requests = Vec::new();
        for replica in &partition.replicas {
            requests.push(self.epoch_on(*replica));
        }
        join_all(requests).await.into_iter().all(|epoch| epoch == Some(partition.leader_epoch))
    }

    /// Returns whether no leader after that of `epoch` had written before this call.
    pub(crate) async fn is_current(&self, epoch: LeaderEpoch) -> bool {
        self.confirm().await && self.epoch_on(self.node.node_id).await == Some(epoch)
    }

    /// Returns the partition's leader epoch according to a broker.
    async fn epoch_on(&self, broker: BrokerId) -> Option<LeaderEpoch> {
        let image = self.node.image();
        if broker == self.node.node_id {
            return Some(image.topic(SCHEMAS)?.partition(0)?.leader_epoch);
        }
        let topic = MetadataRequestTopic { name: Some(SCHEMAS.into()), ..MetadataRequestTopic::default() };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response = self.replicas.broker(&image, broker)?.send(METADATA_VERSION, &request).await.ok()?;
        let partition = response.topics.first()?.partitions.iter().find(|it| it.partition_index == 0)?;
        Some(LeaderEpoch(partition.leader_epoch))
    }
}
