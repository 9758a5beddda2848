//! ConsumerProtocolSubscription, a Kafka schema embedded in records or opaque byte fields.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0-3")]
pub struct ConsumerProtocolSubscription {
    #[kafka(versions = "0+")]
    pub topics: Vec<Str>,
    /// Opaque data of the client-side assignor.
    #[kafka(versions = "0+", nullable = "0+")]
    pub user_data: Option<Bytes>,
    #[kafka(versions = "1+", ignorable)]
    pub owned_partitions: Vec<TopicPartition>,
    #[kafka(versions = "2+", default = -1, ignorable)]
    pub generation_id: i32,
    #[kafka(versions = "3+", nullable = "3+", ignorable)]
    pub rack_id: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartition {
    #[kafka(versions = "1+")]
    pub topic: Str,
    #[kafka(versions = "1+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
