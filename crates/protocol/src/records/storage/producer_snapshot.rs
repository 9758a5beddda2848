//! ProducerSnapshot, a record schema of Apache Kafka.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "1")]
pub struct ProducerSnapshot {
    #[kafka(versions = "1")]
    pub crc: u32,
    #[kafka(versions = "1")]
    pub producer_entries: Vec<ProducerEntry>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ProducerEntry {
    #[kafka(versions = "1")]
    pub producer_id: i64,
    #[kafka(versions = "1")]
    pub epoch: i16,
    #[kafka(versions = "1")]
    pub last_sequence: i32,
    #[kafka(versions = "1")]
    pub last_offset: i64,
    /// Last offset delta of the producer's most recent batch.
    #[kafka(versions = "1")]
    pub offset_delta: i32,
    /// Largest timestamp in that batch.
    #[kafka(versions = "1")]
    pub timestamp: i64,
    /// Taken from the producer's most recent transaction marker.
    #[kafka(versions = "1")]
    pub coordinator_epoch: i32,
    /// -1 if no transaction is open.
    #[kafka(versions = "1")]
    pub current_txn_first_offset: i64,
    pub unknown_tags: UnknownTags,
}
