//! PushTelemetry, API key 72: version 0, flexible from 0.

use bytes::Bytes;
use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 72, versions = "0", flexible = "0+")]
pub struct PushTelemetryRequest {
    #[kafka(versions = "0+")]
    pub client_instance_id: Uuid,
    #[kafka(versions = "0+")]
    pub subscription_id: i32,
    #[kafka(versions = "0+")]
    pub terminating: bool,
    /// Same codec IDs as in a record batch.
    #[kafka(versions = "0+")]
    pub compression_type: i8,
    /// An OTLP `MetricsData` protobuf message (KIP-714).
    #[kafka(versions = "0+")]
    pub metrics: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 72, versions = "0", flexible = "0+")]
pub struct PushTelemetryResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
