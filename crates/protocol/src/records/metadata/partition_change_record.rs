//! PartitionChangeRecord, a record schema of Apache Kafka (API key 5).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 5, versions = "0-2", flexible = "0+")]
pub struct PartitionChangeRecord {
    #[kafka(versions = "0+", default = -1)]
    pub partition_id: i32,
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 0)]
    pub isr: Option<Vec<i32>>,
    /// -1 = no leader, -2 = unchanged.
    #[kafka(versions = "0+", tagged = "0+", tag = 1, default = -2)]
    pub leader: i32,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 2)]
    pub replicas: Option<Vec<i32>>,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 3)]
    pub removing_replicas: Option<Vec<i32>>,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 4)]
    pub adding_replicas: Option<Vec<i32>>,
    /// -1 = unchanged, 0 = recovered, 1 = recovering from an unclean election (KIP-704).
    #[kafka(versions = "0+", tagged = "0+", tag = 5, default = -1)]
    pub leader_recovery_state: i8,
    /// `None` means unchanged.
    #[kafka(versions = "1+", nullable = "1+", tagged = "1+", tag = 8)]
    pub directories: Option<Vec<Uuid>>,
    /// `None` means unchanged.
    #[kafka(versions = "2+", nullable = "2+", tagged = "2+", tag = 6)]
    pub eligible_leader_replicas: Option<Vec<i32>>,
    /// `None` means unchanged.
    #[kafka(versions = "2+", nullable = "2+", tagged = "2+", tag = 7)]
    pub last_known_elr: Option<Vec<i32>>,
    pub unknown_tags: UnknownTags,
}
