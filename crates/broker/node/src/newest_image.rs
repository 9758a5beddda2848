//! Synchronizes with the active controller's metadata, before a decision that a recent change would make wrong.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::{ApiError, ErrorCode, Offset};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData, ResponsePartitionData,
};

use crate::node::Node;
use crate::topics::CLUSTER_METADATA;

/// The first version with the times at which the voters were last caught up.
const VERSION: i16 = 1;
/// Timeout for the controller's response, and for the metadata to reach this broker.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// Returns an image that is at least as recent as this call.
///
/// # Errors
/// No controller responded, or this broker did not catch up in time.
pub async fn newest_image(node: &Node) -> Result<Arc<MetadataImage>, ApiError> {
    synchronize(node, WAIT_MAX).await.map(|_| node.image())
}

/// Returns the quorum as the active controller describes it, once this node has applied everything that was committed by then.
/// `timeout` applies to the response, and again to the metadata.
///
/// # Errors
/// See [`newest_image`].
pub async fn synchronize(node: &Node, timeout: Duration) -> Result<ResponsePartitionData, ApiError> {
    let partition = RequestPartitionData::default();
    let topic = RequestTopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
        ..RequestTopicData::default()
    };
    let request = DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() };
    let answer = node.controller_channel.send(timeout, VERSION, &request).await?;
    if answer.error_code == ErrorCode::ClusterAuthorizationFailed.code() {
        let message = "this node may not describe the quorum; add its principal to super.users";
        return Err(ApiError::new(ErrorCode::NotController, message));
    }
    let quorum = answer.topics.into_iter().flat_map(|topic| topic.partitions).next();
    let quorum = quorum.filter(|quorum| quorum.error_code == 0 && answer.error_code == 0);
    let quorum = quorum.ok_or(ErrorCode::NotController)?;
    let end = quorum.high_watermark;
    let applied = node.controller.applied(Offset(end - 1));
    let applied = tokio::time::timeout(timeout, applied).await;
    applied.map(|()| quorum).map_err(|_| {
        ApiError::new(
            ErrorCode::RequestTimedOut,
            format!("the metadata has not caught up to offset {end} yet"),
        )
    })
}
