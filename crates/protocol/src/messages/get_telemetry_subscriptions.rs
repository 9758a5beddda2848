//! GetTelemetrySubscriptions, API key 71: version 0, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 71, versions = "0", flexible = "0+")]
pub struct GetTelemetrySubscriptionsRequest {
    /// Zero asks the broker to assign an ID (KIP-714).
    #[kafka(versions = "0+")]
    pub client_instance_id: Uuid,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 71, versions = "0", flexible = "0+")]
pub struct GetTelemetrySubscriptionsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// The new ID, if the request asked for one.
    #[kafka(versions = "0+")]
    pub client_instance_id: Uuid,
    #[kafka(versions = "0+")]
    pub subscription_id: i32,
    #[kafka(versions = "0+")]
    pub accepted_compression_types: Vec<i8>,
    /// Shortest interval among the matching subscriptions.
    #[kafka(versions = "0+")]
    pub push_interval_ms: i32,
    #[kafka(versions = "0+")]
    pub telemetry_max_bytes: i32,
    /// True requests counters as deltas, false as running totals.
    #[kafka(versions = "0+")]
    pub delta_temporality: bool,
    /// Metric name prefixes. An empty list selects nothing; a single empty string selects everything.
    #[kafka(versions = "0+")]
    pub requested_metrics: Vec<Str>,
    pub unknown_tags: UnknownTags,
}
