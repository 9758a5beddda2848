//! Streams groups.

use protocol::messages::streams_group_describe::{DescribedGroup, StreamsGroupDescribeRequest};

use crate::{ClientError, Cluster, CoordinatorKind};

/// # Errors
/// There is no such streams group.
pub async fn describe(cluster: &Cluster, group: &str) -> Result<DescribedGroup, ClientError> {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..StreamsGroupDescribeRequest::default()
    };
    let response = cluster.send_to_coordinator(CoordinatorKind::Group, group, &request).await?;
    let found = response.groups.into_iter().next();
    let found = found.ok_or_else(|| ClientError::Invalid(format!("no response for group {group}")))?;
    ClientError::check(found.error_code, found.error_message.as_deref(), || {
        format!("streams group {group}")
    })?;
    Ok(found)
}
