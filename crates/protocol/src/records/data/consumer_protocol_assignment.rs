//! ConsumerProtocolAssignment, a Kafka schema embedded in records or opaque byte fields.

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0-3")]
pub struct ConsumerProtocolAssignment {
    #[kafka(versions = "0+")]
    pub assigned_partitions: Vec<TopicPartition>,
    /// Opaque data of the client-side assignor.
    #[kafka(versions = "0+", nullable = "0+")]
    pub user_data: Option<Bytes>,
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
