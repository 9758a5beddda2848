//! Requests and responses of the shard. Kafka's batched requests are split so that each covers one share
//! partition.

use std::fmt;
use std::sync::Arc;

use model::{ApiError, LeaderEpoch, Offset, Uuid};

use super::{Edits, FailedJobs, Progress, ShareState, StateBatch};

/// A partition that a share group reads.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SharePartitionKey {
    pub group_id: Arc<str>,
    pub topic_id: Uuid,
    pub partition: i32,
}

impl SharePartitionKey {
    /// Parses `group:topic id:partition`, the key format of FindCoordinator. The group id may contain colons.
    /// Returns `None` if the key is malformed.
    #[must_use]
    pub fn parse(key: &str) -> Option<Self> {
        // Java's `split` drops trailing empty parts.
        let mut parts = key.trim_end_matches(':').rsplitn(3, ':');
        let (partition, topic_id, group_id) = (parts.next()?, parts.next()?, parts.next()?);
        if group_id.trim().is_empty() {
            return None;
        }
        Some(Self {
            group_id: group_id.into(),
            topic_id: topic_id.parse().ok()?,
            partition: partition.parse().ok()?,
        })
    }
}

/// The format that [`SharePartitionKey::parse`] reads. This string determines the key's coordinator.
impl fmt::Display for SharePartitionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.group_id, self.topic_id, self.partition)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShareRequest {
    /// InitializeShareGroupState: sets or resets the group's start offset.
    Initialize {
        key: SharePartitionKey,
        state_epoch: i32,
        /// `None` leaves the start offset to the partition's leader.
        start_offset: Option<Offset>,
    },
    /// ReadShareGroupState, sent by the partition's new leader.
    Read {
        key: SharePartitionKey,
        leader_epoch: LeaderEpoch,
        /// Without it, the response has no failed jobs.
        load_id: Option<u64>,
    },
    /// WriteShareGroupState
    Write { key: SharePartitionKey, write: WriteState },
    /// DeleteShareGroupState
    Delete { key: SharePartitionKey },
    /// ReadShareGroupStateSummary
    ReadSummary { key: SharePartitionKey },
    /// Asks for the summary with its [`Progress`].
    ReadProgress { key: SharePartitionKey },
    /// Asks for the failed jobs of one share partition, without fencing its leader.
    ReadFailed { key: SharePartitionKey },
    /// Asks for the failed jobs of all share partitions that have any.
    ListFailed,
    /// Removes the state of these deleted topics.
    TopicsDeleted(Vec<Uuid>),
    /// Asks for the offset up to which the log can be deleted.
    RedundantOffset,
}

#[derive(Clone, Debug, PartialEq)]
pub struct WriteState {
    pub state_epoch: i32,
    pub leader_epoch: LeaderEpoch,
    /// `None` if the start offset did not move.
    pub start_offset: Option<Offset>,
    /// Number of records from the start offset on whose delivery is complete, or -1 if unknown.
    pub delivery_complete_count: i32,
    pub batches: Vec<StateBatch>,
    pub edits: Option<Edits>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShareResponse {
    /// Response to every request that returns no data.
    Done(Result<(), ApiError>),
    Read(Result<ShareState, ApiError>),
    ReadSummary(Result<StateSummary, ApiError>),
    ReadFailed(Arc<FailedJobs>),
    ListFailed(Vec<(SharePartitionKey, Arc<FailedJobs>)>),
    /// `None` if nothing can be deleted.
    RedundantOffset(Option<Offset>),
}

/// An uninitialised share partition has no start offset, no count, and epochs of 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateSummary {
    pub state_epoch: i32,
    pub leader_epoch: LeaderEpoch,
    pub start_offset: Option<Offset>,
    pub delivery_complete_count: i32,
    /// `None` unless it was asked for and the coordinator knows it.
    pub progress: Option<Progress>,
}

#[cfg(test)]
mod tests {
    use super::SharePartitionKey;

    #[test]
    fn a_key_is_read_as_kafka_reads_it() {
        let id = "AAAAAAAAAAAAAAAAAAAABw";
        for (key, group_id) in [(format!("g:{id}:5"), "g"), (format!("a:b:{id}:5::"), "a:b")] {
            let read = SharePartitionKey::parse(&key).unwrap();
            assert_eq!((&*read.group_id, read.partition), (group_id, 5));
            assert_eq!(read.to_string(), format!("{group_id}:{id}:5"));
        }
        let none = ["", "g", "g:5", "g::5", &format!("g:{id}:"), &format!(" :{id}:5"), &format!("g:{id}:x")];
        assert!(none.iter().all(|key| SharePartitionKey::parse(key).is_none()));
    }
}
