//! The interface through which a service reads a group, without depending on the group coordinator.

use std::fmt::Debug;

use futures_util::future::BoxFuture;
use model::ErrorCode;
use protocol::messages::describe_groups::DescribedGroup;

pub trait LocalGroups: Debug + Send + Sync {
    /// Returns the partition of `__consumer_offsets` that holds the group.
    fn partition_for(&self, group_id: &str) -> i32;

    /// Describes a classic group that this broker coordinates. An unknown group is not an error.
    fn describe<'a>(
        &'a self,
        group_id: &'a str,
        timeout_ms: u64,
    ) -> BoxFuture<'a, Result<DescribedGroup, ErrorCode>>;
}
