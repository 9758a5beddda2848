//! PartitionRecord, a record schema of Apache Kafka (API key 3).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 3, versions = "0-2", flexible = "0+")]
pub struct PartitionRecord {
    #[kafka(versions = "0+", default = -1)]
    pub partition_id: i32,
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    /// The first entry is the preferred leader.
    #[kafka(versions = "0+")]
    pub replicas: Vec<i32>,
    #[kafka(versions = "0+")]
    pub isr: Vec<i32>,
    #[kafka(versions = "0+")]
    pub removing_replicas: Vec<i32>,
    #[kafka(versions = "0+")]
    pub adding_replicas: Vec<i32>,
    /// -1 for none.
    #[kafka(versions = "0+", default = -1)]
    pub leader: i32,
    /// 0 = recovered, 1 = recovering from an unclean election (KIP-704).
    #[kafka(versions = "0+", tagged = "0+", tag = 0)]
    pub leader_recovery_state: i8,
    #[kafka(versions = "0+", default = -1)]
    pub leader_epoch: i32,
    /// Incremented by every change to the partition.
    #[kafka(versions = "0+", default = -1)]
    pub partition_epoch: i32,
    /// Parallel to `replicas`: the log directory ID of each (KIP-858).
    #[kafka(versions = "1+")]
    pub directories: Vec<Uuid>,
    /// Replicas outside the ISR that can be elected without data loss (KIP-966).
    #[kafka(versions = "2+", nullable = "2+", tagged = "2+", tag = 1)]
    pub eligible_leader_replicas: Option<Vec<i32>>,
    #[kafka(versions = "2+", nullable = "2+", tagged = "2+", tag = 2)]
    pub last_known_elr: Option<Vec<i32>>,
    pub unknown_tags: UnknownTags,
}
