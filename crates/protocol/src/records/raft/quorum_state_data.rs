//! QuorumStateData, a record schema of Apache Kafka.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0-1", flexible = "0+")]
pub struct QuorumStateData {
    #[kafka(versions = "0")]
    pub cluster_id: Str,
    #[kafka(versions = "0+", default = -1)]
    pub leader_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+", default = -1)]
    pub voted_id: i32,
    #[kafka(versions = "1+")]
    pub voted_directory_id: Uuid,
    #[kafka(versions = "0")]
    pub applied_offset: i64,
    #[kafka(versions = "0", nullable = "0", default = Some(Default::default()))]
    pub current_voters: Option<Vec<Voter>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Voter {
    #[kafka(versions = "0")]
    pub voter_id: i32,
    pub unknown_tags: UnknownTags,
}
