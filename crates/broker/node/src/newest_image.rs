//! Synchronizes with the active controller's metadata, before a decision that a recent change would make wrong.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use model::{ApiError, ErrorCode, Offset};
use protocol::messages::describe_quorum::{DescribeQuorumRequest, RequestPartitionData, RequestTopicData};

use crate::node::Node;
use crate::topics::CLUSTER_METADATA;

const VERSION: i16 = 0;
/// Timeout for the controller's response, and for the metadata to reach this broker.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// Returns an image that is at least as recent as this call.
///
/// # Errors
/// No controller responded, or this broker did not catch up in time.
pub async fn newest_image(node: &Node) -> Result<Arc<MetadataImage>, ApiError> {
    let partition = RequestPartitionData::default();
    let topic = RequestTopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
        ..RequestTopicData::default()
    };
    let request = DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() };
    let answer = node.controller_channel.send(WAIT_MAX, VERSION, &request).await?;
    let quorum = answer.topics.iter().flat_map(|topic| &topic.partitions).next();
    let end = quorum.filter(|quorum| quorum.error_code == 0).map(|quorum| quorum.high_watermark);
    let end = end.filter(|_| answer.error_code == 0).ok_or(ErrorCode::NotController)?;
    let applied = node.controller.applied(Offset(end - 1));
    let applied = tokio::time::timeout(WAIT_MAX, applied).await;
    applied.map(|()| node.image()).map_err(|_| {
        ApiError::new(
            ErrorCode::RequestTimedOut,
            format!("the metadata has not caught up to offset {end} yet"),
        )
    })
}
