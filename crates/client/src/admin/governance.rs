//! Roles and tenants, through Ottla's private Governance API.

use protocol::governance::{GovernanceRequest, operation};
use serde::Serialize;
use serde::de::DeserializeOwned;
pub use tenancy::Tenant;
use tenancy::api::ChangeRequest;
pub use tenancy::api::{
    Change, ChangeReport, DescribeRequest, Identity, Overview, TenantChange, TenantReport,
};

use crate::{ClientError, Cluster, Target};

async fn call<T: DeserializeOwned>(
    cluster: &Cluster,
    operation: i8,
    body: &impl Serialize,
) -> Result<T, ClientError> {
    super::private::call::<GovernanceRequest, T>(cluster, Target::Any, "roles and tenants", (operation, body))
        .await
}

/// Lists the roles and tenants that the caller may see.
///
/// # Errors
/// The cluster is unreachable, or is not Ottla.
pub async fn describe(cluster: &Cluster, request: &DescribeRequest) -> Result<Overview, ClientError> {
    call(cluster, operation::DESCRIBE, request).await
}

/// Like [`describe`], without usage. A cluster that lacks the API has no roles and no tenants.
///
/// # Errors
/// The cluster is unreachable, or the caller may not describe it.
pub async fn all(cluster: &Cluster) -> Result<Overview, ClientError> {
    match describe(cluster, &DescribeRequest::default()).await {
        Err(ClientError::UnsupportedVersion { .. }) => {
            Ok(Overview { is_complete: true, ..Overview::default() })
        }
        Ok(Overview { is_complete: false, .. }) => Err(ClientError::Refused {
            code: model::ErrorCode::ClusterAuthorizationFailed,
            message: None,
            what: "ACLs, roles and tenants".to_owned(),
        }),
        described => described,
    }
}

/// # Errors
/// See [`describe`].
pub async fn who_am_i(cluster: &Cluster) -> Result<Identity, ClientError> {
    call(cluster, operation::WHO_AM_I, &()).await
}

/// Returns the name of a topic's tenant, if it has one.
///
/// # Errors
/// See [`describe`].
pub async fn tenant_of(cluster: &Cluster, topic: &str) -> Result<Option<String>, ClientError> {
    call(cluster, operation::TENANT_OF, &topic).await
}

/// Changes a role or a tenant, or only reports what that would do.
///
/// # Errors
/// The change is invalid or not allowed; or see [`describe`].
pub async fn change(
    cluster: &Cluster,
    change: Change,
    is_dry_run: bool,
) -> Result<ChangeReport, ClientError> {
    call(cluster, operation::CHANGE, &ChangeRequest { change, is_dry_run }).await
}
