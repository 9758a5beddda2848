//! RenewDelegationToken, versions 0 to 2 (KIP-48): allowed for the token's owner and renewers.

use std::ops::RangeInclusive;

use controller::TokenChange;
use node::context::RequestContext;
use protocol::messages::renew_delegation_token::{RenewDelegationTokenRequest, RenewDelegationTokenResponse};

use super::delegation_tokens::change;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) async fn handle(
    context: RequestContext,
    request: RenewDelegationTokenRequest,
) -> RenewDelegationTokenResponse {
    let (error_code, expiry_timestamp_ms) =
        change(&context, &request.hmac, TokenChange::Renew(request.renew_period_ms)).await;
    RenewDelegationTokenResponse {
        error_code,
        expiry_timestamp_ms,
        ..RenewDelegationTokenResponse::default()
    }
}
