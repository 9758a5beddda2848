//! Forwards client requests to the active controller when that is another node.
//!
//! ```text
//! client ──request──▶ broker ──Envelope(request)──▶ active controller ──▶ handler
//!        ◀────────────────────── the response, as it is ◀──────────────────┘
//! ```
//!
//! While no controller is active, the client waits. After `FORWARD_TIMEOUT` this node runs the handler itself,
//! which changes nothing: every controller command fails with NOT_CONTROLLER before it examines its entries,
//! and the client retries. A client that exceeds its quota is throttled here, including for the throttle time
//! that the controller reports.

mod errors;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut as _, Bytes, BytesMut};
use model::clamp;
use network::connection::Reply;
use network::response::Response;
use node::api::Forwarding;
use node::context::{RequestContext, settle};
use node::controller_channel::Forwarded;
use protocol::{ApiKey, Decoder};
use tokio::time::Instant;

use crate::api_table::ApiTable;
use crate::cost;

/// Below the clients' default request timeout of 30 s.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(25);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Added to the retry interval for each KiB of the request, so that retries resend at most about 1 MiB a second.
const RETRY_INTERVAL_PER_KIB: Duration = Duration::from_millis(1);
/// Handler memory per byte of a request while it is forwarded: its envelope, and the encoded response.
const FORWARDING_BYTES_FACTOR: usize = 8;
/// APIs whose responses do not begin with `throttle_time_ms`.
const THROTTLE_TIME_NOT_FIRST: [ApiKey; 4] = [
    ApiKey::CreateDelegationToken,
    ApiKey::RenewDelegationToken,
    ApiKey::ExpireDelegationToken,
    ApiKey::DescribeQuorum,
];

/// Forwards the request to whichever node is the active controller. `frame` is the whole request.
pub(crate) fn forward(
    apis: Arc<ApiTable>,
    steps: Forwarding,
    context: RequestContext,
    input: Decoder,
    frame: Bytes,
    peer: IpAddr,
) -> Reply {
    Reply::Exclusive(Box::pin(async move {
        if (steps.check_local)(&context, input.clone()).await {
            return settle(apis.route(context, input).ok()?).await;
        }
        context.resources.shrink_to(frame.len() * FORWARDING_BYTES_FACTOR);
        let deadline = Instant::now() + FORWARD_TIMEOUT;
        let retry_interval =
            RETRY_INTERVAL + RETRY_INTERVAL_PER_KIB * u32::try_from(frame.len() >> 10).unwrap_or(u32::MAX);
        loop {
            if context.node.controller.is_active() {
                break;
            }
            match context.node.controller_channel.forward(&frame, peer, &context.principal).await {
                Forwarded::Answered(answer) => {
                    (steps.after)(&context).await;
                    errors::note(&context, &input, &answer);
                    return response(&context, &answer);
                }
                Forwarded::Malformed => break,
                Forwarded::Failed => {}
            }
            // While no controller is known nothing is sent, so polling is cheap.
            let pause =
                if context.node.controller.leader().is_some() { retry_interval } else { RETRY_INTERVAL };
            if Instant::now() + pause >= deadline {
                break;
            }
            tokio::time::sleep(pause).await;
        }
        context.resources.hold_anew(cost::handler_bytes(frame.len())).await;
        settle(apis.route(context, input).ok()?).await
    }))
}

fn response(context: &RequestContext, answer: &Bytes) -> Option<Response> {
    let size = i32::try_from(answer.len()).ok()?;
    let mut frame = BytesMut::with_capacity(4 + answer.len());
    frame.put_i32(size);
    frame.extend_from_slice(answer);
    let mut muted_for = context.charge(frame.len());
    if let Some(at) = context.api_key.kafka().and_then(|key| throttle_time_at(key, context.api_version))
        && let Some(field) = frame.get_mut(at..).and_then(|rest| rest.first_chunk_mut::<4>())
    {
        muted_for = muted_for.max(clamp::timeout(i32::from_be_bytes(*field)));
        *field = clamp::millis_i32(muted_for).to_be_bytes();
    }
    Some(context.response(frame.freeze(), muted_for))
}

/// Returns the position of `throttle_time_ms` in a response frame: after the size and the header, which may
/// have tagged fields.
fn throttle_time_at(api_key: ApiKey, api_version: i16) -> Option<usize> {
    let header_len = if api_key.response_header_version(api_version) == 0 { 4 } else { 5 };
    let lacks_field =
        matches!((api_key, api_version), (ApiKey::CreateTopics, 0 | 1) | (ApiKey::DeleteTopics, 0));
    (!lacks_field && !THROTTLE_TIME_NOT_FIRST.contains(&api_key)).then_some(4 + header_len)
}

#[cfg(test)]
mod tests {
    use protocol::Message;
    use protocol::every::{Visitor, visit};
    use protocol::header::{begin_response, end_frame};

    use super::*;
    use crate::start::test_node::APIS;

    #[test]
    fn the_errors_of_every_forwarded_api_are_recorded() {
        let forwarded = APIS.iter().filter(|api| api.forwarding.is_some());
        for api in forwarded.filter_map(|api| api.key.kafka()) {
            assert!(errors::recorder(api).is_some(), "{api:?}");
        }
    }

    struct Responses(usize);

    impl Visitor for Responses {
        fn visit<M: Message>(&mut self) {
            let api_key = ApiKey::from_code(M::API_KEY).filter(|_| M::NAME.ends_with("Response"));
            let api = APIS.iter().find(|api| api.key.kafka() == api_key && api.forwarding.is_some());
            let Some((api_key, versions)) = api_key.zip(api.map(|api| api.versions.clone())) else { return };
            for version in versions {
                let mut out = begin_response(api_key, version, 7).unwrap();
                M::default().write(&mut out, version).unwrap();
                end_frame(&mut out).unwrap();
                out.set_throttle_time_ms(0x0102_0304);
                let frame = out.into_bytes();
                let written = frame.windows(4).position(|bytes| bytes == [1, 2, 3, 4]);
                match throttle_time_at(api_key, version) {
                    None => assert!(written.is_none() || THROTTLE_TIME_NOT_FIRST.contains(&api_key)),
                    at => assert_eq!(at, written, "{} {version}", M::NAME),
                }
                self.0 += 1;
            }
        }
    }

    #[test]
    fn throttle_time_is_located_in_every_forwarded_response() {
        let mut responses = Responses(0);
        visit(&mut responses);
        assert!(responses.0 > 20);
    }
}
