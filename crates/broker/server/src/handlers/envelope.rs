//! Envelope, version 0 (KIP-590): carries a request that a broker forwards for its client. Served on
//! controller listeners.
//!
//! The principal is encoded as Kafka's DefaultPrincipalData, and the request is authorized for that
//! principal, not for the broker. An Ottla tagged field in the response has the controller's applied metadata
//! offset, so that the broker can wait until it has caught up.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use model::ErrorCode;
use network::connection::Reply;
use node::api::ApiId;
use node::controller_channel::Caller;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::records::data::default_principal_data::DefaultPrincipalData;
use protocol::tags;
use protocol::{ApiKey, Decoder, Message as _, RequestPrefix};
use security::Principal;

use super::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, open)
}

async fn open(context: Context, request: EnvelopeRequest) -> EnvelopeResponse {
    let controller = &context.node.controller;
    let refused =
        |code: ErrorCode| EnvelopeResponse { error_code: code.code(), ..EnvelopeResponse::default() };
    if !controller.is_active() {
        return refused(ErrorCode::NotController);
    }
    let Some(principal) = principal(request.request_principal.as_ref()) else {
        return refused(ErrorCode::PrincipalDeserializationFailure);
    };
    let prefix = RequestPrefix::peek(&request.request_data);
    let api_key = prefix.and_then(|prefix| ApiId::from_code(prefix.api_key));
    // The handlers of Balancing and Governance forward their requests themselves.
    let is_forwarded = api_key.is_some_and(|key| {
        matches!(key, ApiId::Balancing | ApiId::Governance) || context.service.is_forwarded(key)
    });
    let Some(host) = address(&request.client_host_address).filter(|_| is_forwarded) else {
        return refused(ErrorCode::InvalidRequest);
    };
    let caller = Caller { host, principal: Some(Arc::new(principal)) };
    let answer = context.node.controller_channel.handle_in_process(caller, request.request_data).await;
    let Some(answer) = answer else { return refused(ErrorCode::UnsupportedVersion) };
    // If this controller is no longer active, let the broker retry with the new one. RemoveRaftVoter is
    // exempt: a leader that had to step down already has its response from its successor.
    if !controller.is_active() && api_key != Some(ApiKey::RemoveRaftVoter.into()) {
        return refused(ErrorCode::NotController);
    }
    let mut response = EnvelopeResponse { response_data: Some(answer), ..EnvelopeResponse::default() };
    response.unknown_tags.set(tags::METADATA_OFFSET, &controller.image().offset());
    response
}

fn principal(bytes: Option<&Bytes>) -> Option<Principal> {
    let bytes = bytes?;
    let [0, 0 | 1, rest @ ..] = &bytes[..] else { return None };
    let data = DefaultPrincipalData::from_bytes(bytes.slice_ref(rest), 0).ok()?;
    let principal = Principal {
        token_authenticated: data.token_authenticated,
        scram_authenticated: data.unknown_tags.read(tags::SCRAM_AUTHENTICATED),
        ..Principal::new(&data.type_, &data.name)
    };
    principal.with_encoded_groups(data.unknown_tags.read(tags::GROUPS).as_deref())
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = || <[u8; 4]>::try_from(bytes).map(IpAddr::from).ok();
    <[u8; 16]>::try_from(bytes).map(IpAddr::from).ok().or_else(v4)
}

#[cfg(test)]
mod tests {
    use super::*;
    use node::controller_channel::principal_data;

    #[test]
    fn envelope_carries_the_client_identity() {
        let client = Principal::user("CN=a:b, O=é");
        assert_eq!(principal(principal_data(&client).as_ref()), Some(client.clone()));
        for scram_authenticated in [Some(true), Some(false), None] {
            let data = principal_data(&Principal { scram_authenticated, ..client.clone() });
            assert_eq!(principal(data.as_ref()).unwrap().scram_authenticated, scram_authenticated);
        }
        let by_token = Principal { token_authenticated: true, ..client };
        assert!(principal(principal_data(&by_token).as_ref()).unwrap().token_authenticated);
        assert_eq!(principal(Some(&Bytes::from_static(&[0, 1, 0]))), None);
        assert_eq!(principal(None), None);
        let member = Principal::user("a").with_groups(&["/b", "\""]);
        let data = principal_data(&member).unwrap();
        assert_eq!((&data[..2], principal(Some(&data)).unwrap().groups), (&[0, 1][..], member.groups));
    }
}
