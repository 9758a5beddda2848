//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod consumer_group_describe;
mod consumer_group_heartbeat;
mod describe_groups;
mod heartbeat;
mod join_group;
mod leave_group;
mod list_groups;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod streams_group_describe;
mod streams_group_heartbeat;
mod streams_group_topology_description_update;
mod sync_group;

use std::sync::Arc;

use node::api::Api;
use protocol::ApiKey;

use crate::Groups;

pub(crate) fn apis(service: &Arc<Groups>) -> Vec<Api> {
    vec![
        Api::of(service, ApiKey::JoinGroup, join_group::VERSIONS, join_group::handle),
        Api::of(service, ApiKey::SyncGroup, sync_group::VERSIONS, sync_group::handle),
        Api::of(service, ApiKey::Heartbeat, heartbeat::VERSIONS, heartbeat::handle).inline(),
        Api::of(service, ApiKey::LeaveGroup, leave_group::VERSIONS, leave_group::handle),
        Api::of(service, ApiKey::OffsetCommit, offset_commit::VERSIONS, offset_commit::handle).inline(),
        Api::of(service, ApiKey::OffsetFetch, offset_fetch::VERSIONS, offset_fetch::handle),
        Api::of(service, ApiKey::OffsetDelete, offset_delete::VERSIONS, offset_delete::handle),
        Api::of(service, ApiKey::DescribeGroups, describe_groups::VERSIONS, describe_groups::handle),
        Api::of(
            service,
            ApiKey::ConsumerGroupHeartbeat,
            consumer_group_heartbeat::VERSIONS,
            consumer_group_heartbeat::handle,
        )
        .inline(),
        Api::of(
            service,
            ApiKey::ConsumerGroupDescribe,
            consumer_group_describe::VERSIONS,
            consumer_group_describe::handle,
        ),
        Api::of(
            service,
            ApiKey::StreamsGroupHeartbeat,
            streams_group_heartbeat::VERSIONS,
            streams_group_heartbeat::handle,
        )
        .inline(),
        Api::of(
            service,
            ApiKey::StreamsGroupDescribe,
            streams_group_describe::VERSIONS,
            streams_group_describe::handle,
        ),
        Api::new(
            ApiKey::StreamsGroupTopologyDescriptionUpdate,
            streams_group_topology_description_update::VERSIONS,
            streams_group_topology_description_update::handle,
        ),
        Api::of(service, ApiKey::ListGroups, list_groups::VERSIONS, list_groups::handle),
    ]
}
