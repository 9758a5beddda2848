//! Delegation tokens, which let others authenticate as the token's owner. A principal is a type and a name.

use bytes::Bytes;
use protocol::messages::create_delegation_token::{CreatableRenewers, CreateDelegationTokenRequest};
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenOwner, DescribeDelegationTokenRequest, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;
use security::Principal;

use crate::{ClientError, Cluster};

/// Options for a new token.
#[derive(Clone, Debug, Default)]
pub struct NewToken {
    /// `None` means the requesting principal.
    pub owner: Option<Principal>,
    pub renewers: Vec<Principal>,
    /// Maximum lifetime, within which the token can be renewed. Defaults to the cluster's maximum.
    pub lifetime_ms: Option<i64>,
}

/// # Errors
/// Delegation tokens are disabled, or the cluster rejects this one.
pub async fn create(cluster: &Cluster, wanted: &NewToken) -> Result<DescribedDelegationToken, ClientError> {
    let renewer = |renewer: &Principal| CreatableRenewers {
        principal_type: (&*renewer.kind).into(),
        principal_name: (&*renewer.name).into(),
        ..CreatableRenewers::default()
    };
    let request = CreateDelegationTokenRequest {
        owner_principal_type: wanted.owner.as_ref().map(|owner| (&*owner.kind).into()),
        owner_principal_name: wanted.owner.as_ref().map(|owner| (&*owner.name).into()),
        renewers: wanted.renewers.iter().map(renewer).collect(),
        max_lifetime_ms: wanted.lifetime_ms.unwrap_or(-1),
        ..CreateDelegationTokenRequest::default()
    };
    let made = cluster.send_to_controller(&request).await?;
    check(made.error_code)?;
    let renewer = |renewer: &Principal| DescribedDelegationTokenRenewer {
        principal_type: (&*renewer.kind).into(),
        principal_name: (&*renewer.name).into(),
        ..DescribedDelegationTokenRenewer::default()
    };
    Ok(DescribedDelegationToken {
        principal_type: made.principal_type,
        principal_name: made.principal_name,
        token_requester_principal_type: made.token_requester_principal_type,
        token_requester_principal_name: made.token_requester_principal_name,
        issue_timestamp: made.issue_timestamp_ms,
        expiry_timestamp: made.expiry_timestamp_ms,
        max_timestamp: made.max_timestamp_ms,
        token_id: made.token_id,
        hmac: made.hmac,
        renewers: wanted.renewers.iter().map(renewer).collect(),
        ..DescribedDelegationToken::default()
    })
}

/// Returns the tokens that the caller may see, optionally only those of `owner`.
///
/// # Errors
/// Delegation tokens are disabled.
pub async fn describe(
    cluster: &Cluster,
    owner: Option<&Principal>,
) -> Result<Vec<DescribedDelegationToken>, ClientError> {
    let owner = owner.map(|owner| DescribeDelegationTokenOwner {
        principal_type: (&*owner.kind).into(),
        principal_name: (&*owner.name).into(),
        ..DescribeDelegationTokenOwner::default()
    });
    let request = DescribeDelegationTokenRequest {
        owners: owner.map(|owner| vec![owner]),
        ..DescribeDelegationTokenRequest::default()
    };
    let response = cluster.send_any(&request).await?;
    check(response.error_code)?;
    Ok(response.tokens)
}

/// Renews a token and returns its new expiry time in milliseconds since the epoch. The period defaults to the
/// cluster's.
///
/// # Errors
/// The token does not exist, or the caller may not renew it.
pub async fn renew(cluster: &Cluster, hmac: Bytes, period_ms: Option<i64>) -> Result<i64, ClientError> {
    let request = RenewDelegationTokenRequest {
        hmac,
        renew_period_ms: period_ms.unwrap_or(-1),
        ..RenewDelegationTokenRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    check(response.error_code)?;
    Ok(response.expiry_timestamp_ms)
}

/// Expires a token after `period_ms`, or immediately. Returns the expiry time in milliseconds since the
/// epoch.
///
/// # Errors
/// The token does not exist or belongs to another principal.
pub async fn expire(cluster: &Cluster, hmac: Bytes, period_ms: Option<i64>) -> Result<i64, ClientError> {
    let request = ExpireDelegationTokenRequest {
        hmac,
        expiry_time_period_ms: period_ms.unwrap_or(-1),
        ..ExpireDelegationTokenRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    check(response.error_code)?;
    Ok(response.expiry_timestamp_ms)
}

fn check(code: i16) -> Result<(), ClientError> {
    ClientError::check(code, None, || "delegation tokens".to_owned())
}
