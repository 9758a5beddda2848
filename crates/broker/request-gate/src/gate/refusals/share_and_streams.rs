//! Denial responses for share group and streams group requests.

use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
};
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
};
use protocol::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use protocol::messages::share_fetch::{ShareFetchRequest, ShareFetchResponse};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use protocol::messages::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};
use protocol::messages::{
    delete_share_group_state, initialize_share_group_state, read_share_group_state,
    read_share_group_state_summary, write_share_group_state,
};
use security::acl::ResourceType;

use super::{Denied, Refusable, Resource};

macro_rules! deny_group_request {
    ($($request:ident => $response:ident;)*) => {$(
        impl Refusable for $request {
            fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
                vec![(ResourceType::Group, &*self.group_id)]
            }

            fn refused(&self, _version: i16, denied: &Denied) -> $response {
                $response { error_code: denied.code, error_message: denied.message(), ..Default::default() }
            }
        }
    )*};
}

deny_group_request! {
    AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse;
    DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse;
    StreamsGroupTopologyDescriptionUpdateRequest => StreamsGroupTopologyDescriptionUpdateResponse;
}

macro_rules! deny_session_request {
    ($($request:ident => $response:ident;)*) => {$(
        impl Refusable for $request {
            fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
                vec![(ResourceType::Group, self.group_id.as_deref().unwrap_or_default())]
            }

            fn refused(&self, _version: i16, denied: &Denied) -> $response {
                $response { error_code: denied.code, ..Default::default() }
            }
        }
    )*};
}

deny_session_request! {
    ShareAcknowledgeRequest => ShareAcknowledgeResponse;
    ShareFetchRequest => ShareFetchResponse;
}

impl Refusable for StreamsGroupHeartbeatRequest {
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        let parts = self.topology.iter().flat_map(|topology| &topology.subtopologies);
        let topics = parts.flat_map(|part| {
            let made = part.repartition_source_topics.iter().chain(&part.state_changelog_topics);
            let read = part.source_topics.iter().chain(&part.repartition_sink_topics);
            read.chain(made.map(|topic| &topic.name))
        });
        let topics = topics.map(|name| (ResourceType::Topic, &**name));
        std::iter::once((ResourceType::Group, &*self.group_id)).chain(topics).collect()
    }

    fn refused(&self, _version: i16, denied: &Denied) -> StreamsGroupHeartbeatResponse {
        StreamsGroupHeartbeatResponse { error_code: denied.code, ..Default::default() }
    }
}

/// Implements `Refusable` for the requests that brokers send to share coordinators.
macro_rules! deny_state_request {
    ($($module:ident: $request:ident => $response:ident, $result:ident;)*) => {$(
        impl Refusable for $module::$request {
            fn refused(&self, _version: i16, denied: &Denied) -> $module::$response {
                let partition = |requested: &$module::PartitionData| $module::PartitionResult {
                    partition: requested.partition,
                    error_code: denied.code,
                    error_message: denied.message(),
                    ..Default::default()
                };
                let results = self.topics.iter().map(|topic| $module::$result {
                    topic_id: topic.topic_id,
                    partitions: topic.partitions.iter().map(partition).collect(),
                    ..Default::default()
                });
                $module::$response { results: results.collect(), ..Default::default() }
            }
        }
    )*};
}

deny_state_request! {
    delete_share_group_state: DeleteShareGroupStateRequest => DeleteShareGroupStateResponse, DeleteStateResult;
    initialize_share_group_state: InitializeShareGroupStateRequest => InitializeShareGroupStateResponse, InitializeStateResult;
    read_share_group_state: ReadShareGroupStateRequest => ReadShareGroupStateResponse, ReadStateResult;
    read_share_group_state_summary: ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse, ReadStateSummaryResult;
    write_share_group_state: WriteShareGroupStateRequest => WriteShareGroupStateResponse, WriteStateResult;
}
