//! BrokerRegistration, API key 62: versions 0 to 4, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 62, versions = "0-4", flexible = "0+")]
pub struct BrokerRegistrationRequest {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub cluster_id: Str,
    /// Changes every time the process starts.
    #[kafka(versions = "0+")]
    pub incarnation_id: Uuid,
    #[kafka(versions = "0+")]
    pub listeners: Vec<Listener>,
    /// Before version 4, leaves out any feature whose range starts at 0.
    #[kafka(versions = "0+")]
    pub features: Vec<Feature>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub rack: Option<Str>,
    /// Marks a ZooKeeper-mode broker during a migration to KRaft (KIP-866).
    #[kafka(versions = "1+")]
    pub is_migrating_zk_broker: bool,
    /// IDs of the online log directories.
    #[kafka(versions = "2+", ignorable)]
    pub log_dirs: Vec<Uuid>,
    /// Broker epoch at the last clean shutdown; -1 if there was none (KIP-966).
    #[kafka(versions = "3+", default = -1, ignorable)]
    pub previous_broker_epoch: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Listener {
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
pub struct Feature {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub min_supported_version: i16,
    #[kafka(versions = "0+")]
    pub max_supported_version: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 62, versions = "0-4", flexible = "0+")]
pub struct BrokerRegistrationResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// -1 if the registration failed.
    #[kafka(versions = "0+", default = -1)]
    pub broker_epoch: i64,
    pub unknown_tags: UnknownTags,
}
