//! SaslHandshake, versions 0 and 1, from a client that is already authenticated or need not be. Returns
//! ILLEGAL_SASL_STATE.
//!
//! `connection-auth` handles the clients that must authenticate.

use std::ops::RangeInclusive;

use model::ErrorCode;
use node::context::RequestContext;
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

pub(super) const VERSIONS: RangeInclusive<i16> = connection_auth::HANDSHAKE_VERSIONS;

pub(super) fn handle(_: &RequestContext, _: SaslHandshakeRequest) -> SaslHandshakeResponse {
    SaslHandshakeResponse {
        error_code: ErrorCode::IllegalSaslState.code(),
        ..SaslHandshakeResponse::default()
    }
}
