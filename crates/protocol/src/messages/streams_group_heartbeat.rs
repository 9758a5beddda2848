//! StreamsGroupHeartbeat, API key 88: versions 0 to 1, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 88, versions = "0-1", flexible = "0+")]
pub struct StreamsGroupHeartbeatRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// Chosen by the client, and constant until its process exits.
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Special values: 0 joins, -1 leaves, -2 leaves temporarily (static members).
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// Last value that the member received in a response.
    #[kafka(versions = "0+")]
    pub endpoint_information_epoch: i32,
    /// Static membership ID (KIP-345). `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub instance_id: Option<Str>,
    /// `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack_id: Option<Str>,
    /// Time that the member has to complete a revocation; -1 means unchanged.
    #[kafka(versions = "0+", default = -1)]
    pub rebalance_timeout_ms: i32,
    /// Sent only when joining. It initializes the group's topology, or is checked against it.
    #[kafka(versions = "0+", nullable = "0+")]
    pub topology: Option<Box<Topology>>,
    /// Tasks that the member currently owns; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub active_tasks: Option<Vec<RequestTaskIds>>,
    /// Tasks that the member currently owns; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub standby_tasks: Option<Vec<RequestTaskIds>>,
    /// Tasks that the member currently owns; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub warmup_tasks: Option<Vec<RequestTaskIds>>,
    /// Shared by all members in one Kafka Streams instance; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub process_id: Option<Str>,
    /// Address for interactive queries; `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub user_endpoint: Option<Box<RequestEndpoint>>,
    /// Input for rack-aware assignment; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub client_tags: Option<Vec<KeyValue>>,
    /// Summed over each task's changelogs; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub task_offsets: Option<Vec<TaskOffset>>,
    /// Summed over each task's changelogs; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub task_end_offsets: Option<Vec<TaskOffset>>,
    /// Asks every member of the group to shut down.
    #[kafka(versions = "0+")]
    pub shutdown_application: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Topology {
    #[kafka(versions = "0+")]
    pub epoch: i32,
    #[kafka(versions = "0+")]
    pub subtopologies: Vec<Subtopology>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestTaskIds {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestEndpoint {
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct KeyValue {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TaskOffset {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "0+")]
    pub offset: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Subtopology {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub source_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub source_topic_regex: Vec<Str>,
    #[kafka(versions = "0+")]
    pub state_changelog_topics: Vec<TopicInfo>,
    #[kafka(versions = "0+")]
    pub repartition_sink_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub repartition_source_topics: Vec<TopicInfo>,
    #[kafka(versions = "0+")]
    pub copartition_groups: Vec<CopartitionGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicInfo {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 0 leaves the count open, as changelog topics always do.
    #[kafka(versions = "0+")]
    pub partitions: i32,
    /// 0 selects the default.
    #[kafka(versions = "0+")]
    pub replication_factor: i16,
    #[kafka(versions = "0+")]
    pub topic_configs: Vec<KeyValue>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CopartitionGroup {
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub source_topics: Vec<i16>,
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub source_topic_regex: Vec<i16>,
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub repartition_source_topics: Vec<i16>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 88, versions = "0-1", flexible = "0+")]
pub struct StreamsGroupHeartbeatResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    #[kafka(versions = "0+")]
    pub heartbeat_interval_ms: i32,
    /// Superseded by `acceptable_recovery_lag`.
    #[kafka(versions = "0")]
    pub acceptable_recovery_lag_legacy: i32,
    /// How often the member should report `task_offsets`.
    #[kafka(versions = "0+")]
    pub task_offset_interval_ms: i32,
    /// Largest changelog lag, in offsets, at which a member can be given the active task; -1 if unsupported.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub acceptable_recovery_lag: i64,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub status: Option<Vec<Status>>,
    /// Tasks assigned to the member; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub active_tasks: Option<Vec<ResponseTaskIds>>,
    /// Tasks assigned to the member; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub standby_tasks: Option<Vec<ResponseTaskIds>>,
    /// Tasks assigned to the member; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub warmup_tasks: Option<Vec<ResponseTaskIds>>,
    /// Asks the member to send a StreamsGroupTopologyDescriptionUpdate request.
    #[kafka(versions = "1+")]
    pub topology_description_required: bool,
    #[kafka(versions = "0+")]
    pub endpoint_information_epoch: i32,
    /// Routing table for interactive queries; `None` means unchanged. Entries are per member, so a client has
    /// to merge those that share an endpoint.
    #[kafka(versions = "0+", nullable = "0+")]
    pub partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Status {
    #[kafka(versions = "0+")]
    pub status_code: i8,
    #[kafka(versions = "0+")]
    pub status_detail: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseTaskIds {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct EndpointToPartitions {
    #[kafka(versions = "0+")]
    pub user_endpoint: ResponseEndpoint,
    #[kafka(versions = "0+")]
    pub active_partitions: Vec<TopicPartition>,
    /// Includes the input partitions of warm-up tasks.
    #[kafka(versions = "0+")]
    pub standby_partitions: Vec<TopicPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseEndpoint {
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartition {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
