//! ProducerIdsRecord, a record schema of Apache Kafka (API key 15).

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 15, versions = "0", flexible = "0+")]
pub struct ProducerIdsRecord {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub broker_epoch: i64,
    /// Start of the next block to allocate.
    #[kafka(versions = "0+")]
    pub next_producer_id: i64,
    pub unknown_tags: UnknownTags,
}
