//! The receipts of share group workers that are not members.

use model::{Millis, Offset, Uuid};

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
