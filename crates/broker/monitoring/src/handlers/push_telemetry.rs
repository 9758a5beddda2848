//! PushTelemetry, version 0 (KIP-714): receives a client's own metrics, which `/metrics/clients` exposes.

use std::ops::RangeInclusive;

use model::ErrorCode;
use node::clock;
use protocol::messages::push_telemetry::{PushTelemetryRequest, PushTelemetryResponse};
use pushed_metrics::Push;

use super::Context;
use super::get_telemetry_subscriptions::caller;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: &Context, request: PushTelemetryRequest) -> PushTelemetryResponse {
    let telemetry = &context.service;
    let push = Push {
        client_instance_id: request.client_instance_id,
        subscription_id: request.subscription_id,
        is_terminating: request.terminating,
        len: request.metrics.len(),
    };
    let decode =
        || pushed_metrics::decode(request.compression_type, &request.metrics, telemetry.push_bytes_max);
    let taken = telemetry.push(push, caller(context), clock::monotonic(), decode);
    let error_code = taken.err().unwrap_or(ErrorCode::None).code();
    PushTelemetryResponse { error_code, ..PushTelemetryResponse::default() }
}
