//! ExpireDelegationToken, versions 0 to 2 (KIP-48): allowed for the token's owner and renewers. A negative
//! period removes the token at once.

use std::ops::RangeInclusive;

use controller::TokenChange;
use node::context::RequestContext;
use protocol::messages::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};

use super::delegation_tokens::change;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) async fn handle(
    context: RequestContext,
    request: ExpireDelegationTokenRequest,
) -> ExpireDelegationTokenResponse {
    let (error_code, expiry_timestamp_ms) =
        change(&context, &request.hmac, TokenChange::Expire(request.expiry_time_period_ms)).await;
    ExpireDelegationTokenResponse {
        error_code,
        expiry_timestamp_ms,
        ..ExpireDelegationTokenResponse::default()
    }
}
