//! One translated offset of Apache Kafka's metadata log. `adoption` produces these entries and
//! `raft/adopted.rs` writes them.

use metadata::MetadataRecord;
use model::{LeaderEpoch, Millis, Offset};

use crate::voters::Voter;

/// The translated content of one offset.
#[derive(Debug, PartialEq)]
pub(crate) struct KafkaEntry {
    pub(crate) offset: Offset,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) time: Millis,
    pub(crate) meaning: EntryPayloadKind,
}

#[derive(Debug, PartialEq)]
pub(crate) enum EntryPayloadKind {
    Records(Vec<MetadataRecord>),
    /// The voter set from this offset on.
    Voters(Vec<Voter>),
    Nothing,
}
