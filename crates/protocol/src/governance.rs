//! Ottla's private API for roles and tenants. Its bodies are JSON documents, which the `tenancy` crate defines.

/// The API key of [`GovernanceRequest`], far above the keys that Kafka uses.
pub const GOVERNANCE_API_KEY: i16 = 20_006;

/// The values of [`GovernanceRequest::operation`].
pub mod operation {
    /// Lists roles and tenants.
    pub const DESCRIBE: i8 = 0;
    /// Returns the caller's principal, groups, roles and tenants.
    pub const WHO_AM_I: i8 = 1;
    /// Changes a role or a tenant.
    pub const CHANGE: i8 = 2;
    /// Returns the name of a topic's tenant.
    pub const TENANT_OF: i8 = 3;
}

crate::json_api::json_api!(GovernanceRequest, GovernanceResponse, 20006);
