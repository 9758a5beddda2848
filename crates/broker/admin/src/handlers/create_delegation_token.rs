//! CreateDelegationToken, versions 0 to 3 (KIP-48). Version 3 (KIP-373) adds tokens for other owners.
//!
//! A client that is unauthenticated, authenticated with a token, or subject to a deny through a group, gets
//! DELEGATION_TOKEN_REQUEST_NOT_ALLOWED.

use std::ops::RangeInclusive;

use bytes::Bytes;
use controller::NewDelegationToken;
use model::{ApiError, ErrorCode, Millis};
use node::context::{RequestContext, denial};
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use security::Principal;
use security::acl::ResourceType;

use super::delegation_tokens::{REQUESTER_SINCE, may_use_tokens, parts, tokens};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;

pub(super) async fn handle(
    context: RequestContext,
    request: CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    let owner = request.owner_principal_type.as_ref().zip(request.owner_principal_name.as_ref());
    let owner = owner.filter(|(_, name)| !name.is_empty());
    let requester = Principal { token_authenticated: false, ..Principal::clone(&context.principal) };
    let renewers = request.renewers.iter();
    let wanted = NewDelegationToken {
        owner: owner.map_or_else(|| requester.clone(), |(kind, name)| Principal::new(kind, name)),
        requester,
        renewers: renewers
            .map(|renewer| Principal::new(&renewer.principal_type, &renewer.principal_name))
            .collect(),
        max_lifetime_ms: request.max_lifetime_ms,
    };
    let mut response = response_for(&wanted, context.api_version);
    if let Err(error) = check(&context, &wanted) {
        let [issued, expires, ends] = [
            &mut response.issue_timestamp_ms,
            &mut response.expiry_timestamp_ms,
            &mut response.max_timestamp_ms,
        ];
        (*issued, *expires, *ends) = (-1, -1, -1);
        response.error_code = error.code.code();
        return response;
    }
    if let Err(error) = create(&context, &wanted, &mut response).await {
        response.error_code = error.code.code();
    }
    response
}

fn response_for(wanted: &NewDelegationToken, version: i16) -> CreateDelegationTokenResponse {
    let (principal_type, principal_name) = parts(&wanted.owner);
    let (token_requester_principal_type, token_requester_principal_name) =
        if version >= REQUESTER_SINCE { parts(&wanted.requester) } else { Default::default() };
    CreateDelegationTokenResponse {
        principal_type,
        principal_name,
        token_requester_principal_type,
        token_requester_principal_name,
        ..CreateDelegationTokenResponse::default()
    }
}

/// The checks that Kafka's brokers make before they call the controller.
fn check(context: &RequestContext, wanted: &NewDelegationToken) -> Result<(), ApiError> {
    if !may_use_tokens(context) || would_escape_a_deny(context) {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed.into());
    }
    if wanted.owner != wanted.requester && !context.may(ResourceType::User, &wanted.owner.to_string()) {
        return Err(denial(ResourceType::User));
    }
    if wanted.renewers.iter().any(|renewer| *renewer.kind != *Principal::USER) {
        return Err(ErrorCode::InvalidPrincipalType.into());
    }
    Ok(())
}

/// A token for another user lacks the client's groups.
fn would_escape_a_deny(context: &RequestContext) -> bool {
    let (client, image) = (&context.principal, context.node.image());
    let is_bound = context.authorization.as_ref().is_some_and(|it| !it.authorizer.is_super_user(client));
    is_bound && !client.groups.is_empty() && image.acls().deny_through_group(client).is_some()
}

async fn create(
    context: &RequestContext,
    wanted: &NewDelegationToken,
    response: &mut CreateDelegationTokenResponse,
) -> Result<(), ApiError> {
    let tokens = tokens(context)?;
    let (id, token) = context.node.controller.create_delegation_token(wanted).await?;
    let ms = |Millis(ms)| ms;
    response.issue_timestamp_ms = ms(token.issue_timestamp);
    response.expiry_timestamp_ms = ms(token.expiry_timestamp);
    response.max_timestamp_ms = ms(token.max_timestamp);
    response.hmac = Bytes::from(tokens.hmac(&id));
    response.token_id = (&*id).into();
    Ok(())
}
