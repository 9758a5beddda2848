//! RegisterControllerRecord, a record schema of Apache Kafka (API key 27).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 27, versions = "0", flexible = "0+")]
pub struct RegisterControllerRecord {
    #[kafka(versions = "0+")]
    pub controller_id: i32,
    /// Changes every time the process starts.
    #[kafka(versions = "0+")]
    pub incarnation_id: Uuid,
    /// Whether the controller is configured to migrate from ZooKeeper (KIP-866).
    #[kafka(versions = "0+")]
    pub zk_migration_ready: bool,
    #[kafka(versions = "0+")]
    pub end_points: Vec<ControllerEndpoint>,
    #[kafka(versions = "0+")]
    pub features: Vec<ControllerFeature>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ControllerEndpoint {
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
pub struct ControllerFeature {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub min_supported_version: i16,
    #[kafka(versions = "0+")]
    pub max_supported_version: i16,
    pub unknown_tags: UnknownTags,
}
