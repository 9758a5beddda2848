//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod get_telemetry_subscriptions;
mod push_telemetry;

use std::sync::Arc;

use node::api::Api;
use node::context::ServiceContext;
use protocol::ApiKey;

use crate::client_telemetry::ClientTelemetry;

type Context = ServiceContext<ClientTelemetry>;

pub(crate) fn apis(telemetry: &Arc<ClientTelemetry>) -> Vec<Api> {
    vec![
        Api::of(
            telemetry,
            ApiKey::GetTelemetrySubscriptions,
            get_telemetry_subscriptions::VERSIONS,
            |context, input| {
                context.answer(input, |_, request| get_telemetry_subscriptions::handle(&context, request))
            },
        )
        .inline(),
        // Decoding a large push is slow.
        Api::of(telemetry, ApiKey::PushTelemetry, push_telemetry::VERSIONS, |context, input| {
            context.answer_blocking(input, push_telemetry::handle)
        })
        .inline(),
    ]
}
