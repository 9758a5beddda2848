//! LeaderChangeMessage, a Kafka schema embedded in records or opaque byte fields.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0-1", flexible = "0+")]
pub struct LeaderChangeMessage {
    #[kafka(versions = "0+")]
    pub version: i16,
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub voters: Vec<Voter>,
    #[kafka(versions = "0+")]
    pub granting_voters: Vec<Voter>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Voter {
    #[kafka(versions = "0+")]
    pub voter_id: i32,
    #[kafka(versions = "1+")]
    pub voter_directory_id: Uuid,
    pub unknown_tags: UnknownTags,
}
