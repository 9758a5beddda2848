//! DescribeCluster, API key 60: versions 0 to 2, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 60, versions = "0-2", flexible = "0+")]
pub struct DescribeClusterRequest {
    #[kafka(versions = "0+")]
    pub include_cluster_authorized_operations: bool,
    /// 1 = brokers, 2 = controllers (KIP-919).
    #[kafka(versions = "1+", default = 1)]
    pub endpoint_type: i8,
    #[kafka(versions = "2+")]
    pub include_fenced_brokers: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 60, versions = "0-2", flexible = "0+")]
pub struct DescribeClusterResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// 1 = brokers, 2 = controllers (KIP-919).
    #[kafka(versions = "1+", default = 1)]
    pub endpoint_type: i8,
    #[kafka(versions = "0+")]
    pub cluster_id: Str,
    /// A controller reports the quorum leader here; a broker reports an arbitrary live broker.
    #[kafka(versions = "0+", default = -1)]
    pub controller_id: i32,
    #[kafka(versions = "0+")]
    pub brokers: Vec<DescribeClusterBroker>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "0+", default = -2147483648)]
    pub cluster_authorized_operations: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeClusterBroker {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack: Option<Str>,
    #[kafka(versions = "2+")]
    pub is_fenced: bool,
    pub unknown_tags: UnknownTags,
}
