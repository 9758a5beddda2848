//! GetTelemetrySubscriptions, version 0 (KIP-714): tells a client which metrics to push, and how often.
//!
//! A client without an instance id is assigned one. Counters are requested as cumulative values, not deltas,
//! so a missed push loses nothing.

use std::ops::RangeInclusive;

use model::{Compression, Uuid, clamp};
use node::clock;
use node::context::RequestContext;
use protocol::messages::get_telemetry_subscriptions::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse,
};
use pushed_metrics::{Caller, Details};

use super::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

/// In order of preference: clients use the first one that they support.
const COMPRESSIONS: [Compression; 4] =
    [Compression::Zstd, Compression::Lz4, Compression::Gzip, Compression::Snappy];

pub(super) fn handle(
    context: &Context,
    request: GetTelemetrySubscriptionsRequest,
) -> GetTelemetrySubscriptionsResponse {
    let telemetry = &context.service;
    let id = if request.client_instance_id.is_zero() {
        Uuid::generate(rand::random)
    } else {
        request.client_instance_id
    };
    match telemetry.subscribe(id, caller(context), clock::monotonic()) {
        Ok(subscribed) => GetTelemetrySubscriptionsResponse {
            client_instance_id: subscribed.client_instance_id,
            subscription_id: subscribed.subscription_id,
            accepted_compression_types: COMPRESSIONS.map(|codec| codec.id().cast_signed()).to_vec(),
            push_interval_ms: subscribed.interval_ms,
            telemetry_max_bytes: clamp::count_i32(telemetry.push_bytes_max),
            requested_metrics: subscribed.metrics.into_iter().map(Into::into).collect(),
            ..GetTelemetrySubscriptionsResponse::default()
        },
        Err(error) => GetTelemetrySubscriptionsResponse { error_code: error.code(), ..Default::default() },
    }
}

/// Returns the client attributes that subscriptions are matched against.
pub(super) fn caller(context: &RequestContext) -> Caller {
    let software = context.origin.software.get();
    Caller {
        connection: context.connection,
        details: Details {
            // Truncated, because it is stored per client and repeated in each of its samples.
            client_id: context.client_id.chars().take(256).collect(),
            software_name: software.map_or_else(String::new, |software| software.name.clone()),
            software_version: software.map_or_else(String::new, |software| software.version.clone()),
            address: context.origin.address().to_owned(),
            port: context.origin.port,
        },
    }
}
