//! SaslAuthenticate, versions 0 to 2, from a client that is already authenticated or need not be. Returns
//! ILLEGAL_SASL_STATE.
//!
//! `connection-auth` handles the clients that must authenticate.

use std::ops::RangeInclusive;

use model::ErrorCode;
use node::context::RequestContext;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};

pub(super) const VERSIONS: RangeInclusive<i16> = connection_auth::AUTHENTICATE_VERSIONS;

pub(super) fn handle(_: &RequestContext, _: SaslAuthenticateRequest) -> SaslAuthenticateResponse {
    SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        error_message: Some("SaslAuthenticate request received after successful authentication".into()),
        ..SaslAuthenticateResponse::default()
    }
}
