//! RegisterBrokerRecord, a record schema of Apache Kafka (API key 0).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0-4", flexible = "0+")]
pub struct RegisterBrokerRecord {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    /// Marks a ZooKeeper-mode broker during a migration to KRaft (KIP-866).
    #[kafka(versions = "2+")]
    pub is_migrating_zk_broker: bool,
    /// Changes every time the process starts.
    #[kafka(versions = "0+")]
    pub incarnation_id: Uuid,
    #[kafka(versions = "0+")]
    pub broker_epoch: i64,
    #[kafka(versions = "0+")]
    pub end_points: Vec<BrokerEndpoint>,
    #[kafka(versions = "0+")]
    pub features: Vec<BrokerFeature>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub rack: Option<Str>,
    #[kafka(versions = "0+", default = true)]
    pub fenced: bool,
    #[kafka(versions = "1+")]
    pub in_controlled_shutdown: bool,
    /// IDs of the online log directories.
    #[kafka(versions = "3+", tagged = "3+", tag = 0)]
    pub log_dirs: Vec<Uuid>,
    /// Directories closed to new replicas (KIP-1066); `None` until a heartbeat reports them.
    #[kafka(versions = "4+", nullable = "4+", tagged = "4+", tag = 1)]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct BrokerEndpoint {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    /// 0 = PLAINTEXT, 1 = SSL, 2 = SASL_PLAINTEXT, 3 = SASL_SSL.
    #[kafka(versions = "0+")]
    pub security_protocol: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct BrokerFeature {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub min_supported_version: i16,
    #[kafka(versions = "0+")]
    pub max_supported_version: i16,
    pub unknown_tags: UnknownTags,
}
