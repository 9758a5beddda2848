//! Creates a delegation token (KIP-48), optionally for another owner (KIP-373). The caller authorises the
//! request first.

use std::sync::Arc;

use metadata::{DelegationToken, METADATA_VERSION, MetadataImage};
use model::{ApiError, ErrorCode, Millis, Uuid};
use security::Principal;

use crate::decision::Decision;

/// The first `metadata.version` level that supports tokens: 3.6-IV2.
const TOKENS_SINCE: i16 = 14;

/// The configured token lifetimes.
#[derive(Clone, Copy, Debug)]
pub struct TokenLifetimes {
    /// `delegation.token.max.lifetime.ms`
    pub max_ms: i64,
    /// `delegation.token.expiry.time.ms`: the lifetime without renewal.
    pub expiry_ms: i64,
}

/// A request for a new token.
#[derive(Clone, Debug)]
pub struct NewDelegationToken {
    pub owner: Principal,
    pub requester: Principal,
    pub renewers: Vec<Principal>,
    /// 0 or less means the configured maximum.
    pub max_lifetime_ms: i64,
}

/// The response includes the token's id.
pub(crate) fn decide(
    image: &MetadataImage,
    wanted: &NewDelegationToken,
    lifetimes: TokenLifetimes,
    now: Millis,
    random: fn() -> u128,
) -> Decision<Result<(Arc<str>, DelegationToken), ApiError>> {
    let refuse = |code: ErrorCode| Decision { records: Vec::new(), answer: Err(code.into()) };
    if image.feature_level(METADATA_VERSION) < TOKENS_SINCE {
        return refuse(ErrorCode::UnsupportedVersion);
    }
    if wanted.renewers.iter().any(|renewer| *renewer.kind != *Principal::USER) {
        return refuse(ErrorCode::InvalidPrincipalType);
    }
    // The requester's broker may not have learned of the deletion yet.
    if wanted.requester.scram_authenticated == Some(true)
        && image.scram_credentials_of(&wanted.requester.name).next().is_none()
    {
        return refuse(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let lasts_ms = lifetimes.within(lifetimes.max_ms, wanted.max_lifetime_ms);
    let max_timestamp = later(now, lasts_ms);
    let token = DelegationToken {
        // Only the requester's groups are known.
        owner: if wanted.owner == wanted.requester { &wanted.requester } else { &wanted.owner }.clone(),
        requester: wanted.requester.clone(),
        renewers: wanted.renewers.clone(),
        issue_timestamp: now,
        max_timestamp,
        expiry_timestamp: max_timestamp.min(later(now, lifetimes.expiry_ms)),
    };
    let id = new_id(image, random);
    Decision { records: vec![token.record(&id).into()], answer: Ok((id, token)) }
}

impl TokenLifetimes {
    /// Caps `requested_ms` at `longest_ms`. A value of 0 or less means `longest_ms`.
    pub(crate) fn within(self, longest_ms: i64, requested_ms: i64) -> i64 {
        if requested_ms > 0 { longest_ms.min(requested_ms) } else { longest_ms }
    }
}

pub(crate) fn later(now: Millis, ms: i64) -> Millis {
    Millis(now.0.saturating_add(ms))
}

fn new_id(image: &MetadataImage, random: fn() -> u128) -> Arc<str> {
    loop {
        let id = Uuid::from_random(random()).map(|id| Arc::from(id.to_string()));
        if let Some(id) = id.filter(|id: &Arc<str>| image.delegation_token(id).is_none()) {
            return id;
        }
    }
}
