//! Lets other services read the groups that this broker coordinates.

use coordinator::group::{GroupRequest, GroupResponse};
use futures_util::future::BoxFuture;
use model::ErrorCode;
use node::local_groups::LocalGroups;
use protocol::messages::describe_groups::DescribedGroup;

use crate::{Groups, replies};

impl LocalGroups for Groups {
    fn partition_for(&self, group_id: &str) -> i32 {
        self.coordinator.partition_for(group_id)
    }

    fn describe<'a>(
        &'a self,
        group_id: &'a str,
        timeout_ms: u64,
    ) -> BoxFuture<'a, Result<DescribedGroup, ErrorCode>> {
        Box::pin(async move {
            let request = GroupRequest::DescribeGroup {
                group_id: group_id.to_owned().into(),
                reports_unknown_group: false,
            };
            match self.coordinator.submit(group_id, request).outcome(timeout_ms).await? {
                GroupResponse::DescribeGroup(group) => Ok(group),
                other => Err(replies::unexpected(&other)),
            }
        })
    }
}
