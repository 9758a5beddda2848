//! DescribeDelegationToken, versions 0 to 3 (KIP-48). Version 3 (KIP-373) adds a token's requester.
//!
//! A principal sees the tokens that it owns, requested or may renew. Other tokens require Describe on the
//! token, or DescribeTokens on its owner.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use bytes::Bytes;
use metadata::DelegationToken;
use model::ApiError;
use node::context::RequestContext;
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};
use security::Principal;
use security::acl::{Operation, ResourceType};

use super::delegation_tokens::{REQUESTER_SINCE, parts, tokens};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;

pub(super) fn handle(
    context: &RequestContext,
    request: DescribeDelegationTokenRequest,
) -> DescribeDelegationTokenResponse {
    let owners = request.owners.map(|owners| {
        let owners = owners.iter();
        owners.map(|owner| Principal::new(&owner.principal_type, &owner.principal_name)).collect()
    });
    let (error_code, tokens) = match described(context, owners) {
        Ok(tokens) => (0, tokens),
        Err(error) => (error.code.code(), Vec::new()),
    };
    DescribeDelegationTokenResponse { error_code, tokens, ..DescribeDelegationTokenResponse::default() }
}

/// Describes the visible tokens of `owners`, or of all owners if it is `None`.
fn described(
    context: &RequestContext,
    owners: Option<HashSet<Principal>>,
) -> Result<Vec<DescribedDelegationToken>, ApiError> {
    let tokens = tokens(context)?;
    let is_requested_owner = |token: &DelegationToken| {
        let mut concerned = [&token.owner, &token.requester].into_iter().chain(&token.renewers);
        owners.as_ref().is_none_or(|owners| concerned.any(|principal| owners.contains(principal)))
    };
    let is_seen = |id: &str, token: &DelegationToken| {
        let sees_tokens_of = |owner: &Principal| {
            context.may_quietly(Operation::DescribeTokens, ResourceType::User, &owner.to_string())
        };
        let may = token.concerns(&context.principal)
            || context.may_quietly(Operation::Describe, ResourceType::DelegationToken, id)
            || sees_tokens_of(&token.owner);
        // Audit the access: the description includes the HMAC, so seeing a token is as good as owning it.
        may && context.may_or(true, Operation::Describe, ResourceType::DelegationToken, id)
    };
    let image = context.node.image();
    let shown =
        image.delegation_tokens().filter(|(id, token)| is_requested_owner(token) && is_seen(id, token));
    Ok(shown.map(|(id, token)| describe(id, token, tokens.hmac(id), context.api_version)).collect())
}

fn describe(id: &str, token: &DelegationToken, hmac: Vec<u8>, version: i16) -> DescribedDelegationToken {
    let (principal_type, principal_name) = parts(&token.owner);
    let (token_requester_principal_type, token_requester_principal_name) =
        if version >= REQUESTER_SINCE { parts(&token.requester) } else { Default::default() };
    let renewer = |renewer: &Principal| {
        let (principal_type, principal_name) = parts(renewer);
        let unknown_tags = protocol::UnknownTags::default();
        DescribedDelegationTokenRenewer { principal_type, principal_name, unknown_tags }
    };
    DescribedDelegationToken {
        principal_type,
        principal_name,
        token_requester_principal_type,
        token_requester_principal_name,
        issue_timestamp: token.issue_timestamp.0,
        expiry_timestamp: token.expiry_timestamp.0,
        max_timestamp: token.max_timestamp.0,
        token_id: id.into(),
        hmac: Bytes::from(hmac),
        renewers: token.renewers.iter().map(renewer).collect(),
        unknown_tags: protocol::UnknownTags::default(),
    }
}
