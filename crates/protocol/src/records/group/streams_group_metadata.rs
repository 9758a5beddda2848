//! StreamsGroupMetadata, a record schema of Apache Kafka (API key 17).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 17, versions = "0")]
pub struct StreamsGroupMetadataKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 17, versions = "0", flexible = "0+")]
pub struct StreamsGroupMetadataValue {
    #[kafka(versions = "0+")]
    pub epoch: i32,
    /// Hash over the metadata of the group's topics, used to detect changes.
    #[kafka(versions = "0+")]
    pub metadata_hash: i64,
    /// Topology epoch for which the required topics were found to exist and be valid.
    #[kafka(versions = "0+", tagged = "0+", tag = 0, default = -1)]
    pub validated_topology_epoch: i32,
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 1, default = Some(Default::default()))]
    pub last_assignment_configs: Option<Vec<LastAssignmentConfig>>,
    /// Topology epoch of the stored description; -1 for none. -2 means that an update was interrupted, so a
    /// description must be requested again but may also exist and need deleting.
    #[kafka(versions = "0+", tagged = "0+", tag = 2, default = -1)]
    pub stored_description_topology_epoch: i32,
    /// Topology epoch whose description was rejected for good and is not requested again; -1 for none.
    #[kafka(versions = "0+", tagged = "0+", tag = 3, default = -1)]
    pub failed_description_topology_epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct LastAssignmentConfig {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: Str,
    pub unknown_tags: UnknownTags,
}
