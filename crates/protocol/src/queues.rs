//! Ottla's extensions of share groups: the private API for failed jobs, and the receipts of workers that are not members.
//!
//! The API's bodies are JSON documents, which `diagnosis::jobs` and the `share` crate define.

use model::{Millis, Offset, Uuid};

/// The API key of [`QueuesRequest`], far above the keys that Kafka uses.
pub const QUEUES_API_KEY: i16 = 20_008;

/// The values of [`QueuesRequest::operation`]. A user sends them to the partition's leader.
pub mod operation {
    /// A user lists the failed jobs of a partition.
    pub const LIST: i8 = 0;
    /// A user makes failed jobs available again.
    pub const REDRIVE: i8 = 1;
    /// A user removes jobs from the list of failed ones.
    pub const FORGET: i8 = 2;
    /// A broker calls another broker of its cluster.
    pub const NODE: i8 = 3;
}

crate::json_api::json_api!(QueuesRequest, QueuesResponse, 20008);

/// Identifies the jobs that one ShareFetch without a member has acquired in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryId {
    /// A random number that the leader chose when it loaded the group's state of the partition.
    pub load_id: u64,
    /// A random number that stands for the holder of the locks.
    pub holder: u64,
    /// The time at which the locks expire unless they are renewed.
    pub expires_at: Millis,
}

/// Names one delivery of one job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: Offset,
    /// Includes this delivery.
    pub delivery_count: i16,
    pub delivery: DeliveryId,
}
