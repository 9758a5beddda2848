//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod get_telemetry_subscriptions;
mod push_telemetry;

use node::api::Api;
use protocol::ApiKey;

pub(crate) fn apis() -> Vec<Api> {
    vec![
        Api::new(
            ApiKey::GetTelemetrySubscriptions,
            get_telemetry_subscriptions::VERSIONS,
            |context, input| context.answer(input, get_telemetry_subscriptions::handle),
        )
        .inline(),
        // Decoding a large push is slow.
        Api::new(ApiKey::PushTelemetry, push_telemetry::VERSIONS, |context, input| {
            context.answer_blocking(input, push_telemetry::handle)
        })
        .inline(),
    ]
}
