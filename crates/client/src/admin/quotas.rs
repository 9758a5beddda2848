//! Quotas of users, client IDs and IP addresses.

use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, OpData, RequestEntityData, RequestEntryData,
};
use protocol::messages::describe_client_quotas::{DescribeClientQuotasRequest, EntryData};

use crate::{ClientError, Cluster};

/// Pairs of entity type (`user`, `client-id` or `ip`) and name. A missing name selects the default.
pub type Entity = Vec<(String, Option<String>)>;

/// Returns all configured quotas.
///
/// # Errors
/// The cluster rejects the request.
pub async fn describe(cluster: &Cluster) -> Result<Vec<EntryData>, ClientError> {
    let response = cluster.send_any(&DescribeClientQuotasRequest::default()).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "quotas".to_owned())?;
    Ok(response.entries.unwrap_or_default())
}

/// Sets quota keys of one entity. A value of `None` removes the key.
///
/// # Errors
/// The controller rejects the request.
pub async fn alter(
    cluster: &Cluster,
    entity: &Entity,
    values: &[(String, Option<f64>)],
    validate_only: bool,
) -> Result<(), ClientError> {
    let part = |(kind, name): &(String, Option<String>)| RequestEntityData {
        entity_type: kind.as_str().into(),
        entity_name: name.as_deref().map(Into::into),
        ..RequestEntityData::default()
    };
    let op = |(key, value): &(String, Option<f64>)| OpData {
        key: key.as_str().into(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
        ..OpData::default()
    };
    let entry = RequestEntryData {
        entity: entity.iter().map(part).collect(),
        ops: values.iter().map(op).collect(),
        ..RequestEntryData::default()
    };
    let request = AlterClientQuotasRequest {
        entries: vec![entry],
        validate_only,
        ..AlterClientQuotasRequest::default()
    };
    let response = cluster.send_to_controller(&request).await?;
    response.entries.iter().try_for_each(|entry| {
        ClientError::check(entry.error_code, entry.error_message.as_deref(), || "the quota".to_owned())
    })
}
