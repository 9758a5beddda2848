//! The controller quorum, feature levels and broker unregistration.

use model::{BrokerId, Uuid};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, Node, RequestPartitionData, RequestTopicData, ResponsePartitionData,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;

use super::features::{self, Direction};
use crate::{ClientError, Cluster, Target};

/// Returns the metadata quorum's leader, voters and observers, and the nodes' endpoints.
///
/// # Errors
/// The cluster rejects the request or has no quorum.
pub async fn describe(cluster: &Cluster) -> Result<(ResponsePartitionData, Vec<Node>), ClientError> {
    describe_through(cluster, Target::Any).await
}

/// Like [`describe`], but asks a given broker.
///
/// # Errors
/// The broker rejects the request or reaches no active controller.
pub async fn describe_through(
    cluster: &Cluster,
    broker: Target<'_>,
) -> Result<(ResponsePartitionData, Vec<Node>), ClientError> {
    let topic = RequestTopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![RequestPartitionData::default()],
        ..RequestTopicData::default()
    };
    let request = DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() };
    let response = cluster.send(broker, &request).await?;
    let what = || "the quorum".to_owned();
    ClientError::check(response.error_code, response.error_message.as_deref(), what)?;
    let partition = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
    let partition = partition.ok_or_else(|| ClientError::Invalid("no response for the quorum".to_owned()))?;
    ClientError::check(partition.error_code, partition.error_message.as_deref(), what)?;
    Ok((partition, response.nodes))
}

/// Returns whether `controller.quorum.voters` sets the voters (`kraft.version` 0), which then have no directory ids.
#[must_use]
pub fn is_static(quorum: &ResponsePartitionData) -> bool {
    quorum.current_voters.iter().all(|voter| voter.replica_directory_id == Uuid::ZERO)
}

/// Sets a feature level, or only validates the change if `validate_only` is set.
///
/// # Errors
/// The controller rejects the request.
pub async fn update_feature(
    cluster: &Cluster,
    feature: &str,
    level: i16,
    validate_only: bool,
) -> Result<(), ClientError> {
    features::update(cluster, &[(feature.to_owned(), level)], Direction::Upgrade, validate_only).await
}

/// Unregisters a broker that is permanently gone.
///
/// # Errors
/// The controller rejects the request.
pub async fn unregister(cluster: &Cluster, broker: BrokerId) -> Result<(), ClientError> {
    let request = UnregisterBrokerRequest { broker_id: broker.0, ..UnregisterBrokerRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || format!("broker {broker}"))
}
