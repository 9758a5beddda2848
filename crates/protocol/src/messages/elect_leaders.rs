//! ElectLeaders, API key 43: versions 0 to 2, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 43, versions = "0-2", flexible = "2+")]
pub struct ElectLeadersRequest {
    /// 0 = preferred, 1 = unclean (KIP-460).
    #[kafka(versions = "1+")]
    pub election_type: i8,
    /// `None` selects all partitions.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub topic_partitions: Option<Vec<TopicPartitions>>,
    #[kafka(versions = "0+", default = 60000)]
    pub timeout_ms: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartitions {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 43, versions = "0-2", flexible = "2+")]
pub struct ElectLeadersResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "1+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub replica_election_results: Vec<ReplicaElectionResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ReplicaElectionResult {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partition_result: Vec<PartitionResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct PartitionResult {
    #[kafka(versions = "0+")]
    pub partition_id: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
