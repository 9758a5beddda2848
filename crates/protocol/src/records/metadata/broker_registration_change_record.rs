//! BrokerRegistrationChangeRecord, a record schema of Apache Kafka (API key 17).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 17, versions = "0-3", flexible = "0+")]
pub struct BrokerRegistrationChangeRecord {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub broker_epoch: i64,
    /// 1 = fence, -1 = unfence, 0 = unchanged.
    #[kafka(versions = "0+", tagged = "0+", tag = 0)]
    pub fenced: i8,
    /// 1 = controlled shutdown has begun, 0 = unchanged.
    #[kafka(versions = "1+", tagged = "1+", tag = 1)]
    pub in_controlled_shutdown: i8,
    /// IDs of the online log directories.
    #[kafka(versions = "2+", tagged = "2+", tag = 2)]
    pub log_dirs: Vec<Uuid>,
    /// Directories closed to new replicas (KIP-1066); `None` means unchanged.
    #[kafka(versions = "3+", nullable = "3+", tagged = "3+", tag = 3)]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    pub unknown_tags: UnknownTags,
}
