//! Helpers shared by the delegation token APIs: access checks and the wire form of principals.

use config::SecurityProtocol;
use controller::TokenChange;
use model::{ApiError, ErrorCode};
use node::api::Forwarding;
use node::context::RequestContext;
use node::delegation_tokens::DelegationTokens;
use protocol::Str;
use security::Principal;

/// First version in which CreateDelegationToken and DescribeDelegationToken report a token's requester.
pub(super) const REQUESTER_SINCE: i16 = 3;

/// Whether a client may use these APIs depends on its listener, which only the broker knows.
pub(super) const FORWARDING: Forwarding =
    Forwarding { is_local: |context, _| !may_use_tokens(context), ..Forwarding::ALWAYS };

/// Returns whether the client has authenticated by some means other than a token. For a forwarded request,
/// the broker has already checked the listener.
pub(crate) fn may_use_tokens(context: &RequestContext) -> bool {
    if context.principal.token_authenticated {
        return false;
    }
    context.is_forwarded
        || match context.node.config.protocol_of(&context.listener_name) {
            SecurityProtocol::Plaintext => false,
            SecurityProtocol::Ssl => *context.principal != *Principal::anonymous(),
            SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl => true,
        }
}

/// Returns the cluster's delegation tokens.
///
/// # Errors
/// The client may not make token requests, or tokens are disabled.
pub(super) fn tokens(context: &RequestContext) -> Result<&DelegationTokens, ApiError> {
    if !may_use_tokens(context) {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed.into());
    }
    let tokens = context.node.live.delegation_tokens.as_ref();
    tokens.ok_or_else(|| ErrorCode::DelegationTokenAuthDisabled.into())
}

/// Returns a principal's type and name, as responses carry them.
pub(super) fn parts(principal: &Principal) -> (Str, Str) {
    ((&*principal.kind).into(), (&*principal.name).into())
}

/// Renews or expires a token. Returns the error code and the token's expiry time.
pub(super) async fn change(context: &RequestContext, hmac: &[u8], change: TokenChange) -> (i16, i64) {
    if !may_use_tokens(context) {
        return (ErrorCode::DelegationTokenRequestNotAllowed.code(), -1);
    }
    let changed = async {
        let id = tokens(context)?.find(&context.node.image(), hmac);
        let controller = &context.node.controller;
        controller.change_delegation_token(id.as_ref(), &context.principal, change).await
    };
    match changed.await {
        Ok(ends) => (0, ends.0),
        Err(error) => (error.code.code(), 0),
    }
}
