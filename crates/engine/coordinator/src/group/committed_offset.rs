//! A group's committed offset for a partition.

use model::{LeaderEpoch, Millis, Offset, Uuid};

/// One OffsetCommit record.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct CommittedOffset {
    pub(super) offset: Offset,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) metadata: Box<str>,
    pub(super) commit_timestamp: Millis,
    /// Set if the client specified a retention time.
    pub(super) expire_timestamp: Option<Millis>,
    pub(super) topic_id: Uuid,
    /// The topic's generation as a mirror topic if a client committed this offset to one, and otherwise 0. The mirror does not replace it.
    pub(super) local_generation: i64,
    /// Log offset of the record. Of several records for one partition, the last one wins.
    pub(super) record_offset: Offset,
}
