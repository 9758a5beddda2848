//! StreamsGroupMemberMetadata, a record schema of Apache Kafka (API key 19).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 19, versions = "0")]
pub struct StreamsGroupMemberMetadataKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub member_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 19, versions = "0", flexible = "0+")]
pub struct StreamsGroupMemberMetadataValue {
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub instance_id: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub rack_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    #[kafka(versions = "0+", default = -1)]
    pub rebalance_timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub topology_epoch: i32,
    /// Shared by all members in one Kafka Streams instance.
    #[kafka(versions = "0+")]
    pub process_id: Str,
    /// Address for interactive queries, if the application has one.
    #[kafka(versions = "0+", nullable = "0+")]
    pub user_endpoint: Option<Box<Endpoint>>,
    #[kafka(versions = "0+")]
    pub client_tags: Vec<KeyValue>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Endpoint {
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
