//! ACLs. Resource types, operations and permissions are the protocol's numeric codes. `security::acl` has
//! their names.

use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsMatchingAcl, DeleteAclsRequest};
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResource};

use super::fan_out::{CHANGES_PER_REQUEST, add_batch};
use crate::{ClientError, Cluster};

/// Returns the ACLs that match `filter`, grouped by resource.
///
/// # Errors
/// The cluster rejects the request or has no authorizer.
pub async fn describe(
    cluster: &Cluster,
    filter: &DescribeAclsRequest,
) -> Result<Vec<DescribeAclsResource>, ClientError> {
    let response = cluster.send_any(filter).await?;
    ClientError::check(response.error_code, response.error_message.as_deref(), || "ACLs".to_owned())?;
    Ok(response.resources)
}

/// Returns every ACL, in the form in which it is created.
///
/// # Errors
/// See [`describe`].
pub async fn all(cluster: &Cluster) -> Result<Vec<AclCreation>, ClientError> {
    let found = describe(cluster, &DescribeAclsRequest::all()).await?;
    let all = found.into_iter().flat_map(|resource| {
        resource.acls.into_iter().map(move |acl| AclCreation {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.clone(),
            resource_pattern_type: resource.pattern_type,
            principal: acl.principal,
            host: acl.host,
            operation: acl.operation,
            permission_type: acl.permission_type,
            ..AclCreation::default()
        })
    });
    Ok(all.collect())
}

/// Creates ACLs. Returns one result per ACL, in input order.
///
/// # Errors
/// The controller does not respond.
pub async fn create(
    cluster: &Cluster,
    creations: Vec<AclCreation>,
) -> Result<Vec<Result<(), ClientError>>, ClientError> {
    let (mut creations, mut answers) = (creations.into_iter().peekable(), Vec::new());
    while creations.peek().is_some() {
        let creations = creations.by_ref().take(CHANGES_PER_REQUEST).collect();
        let request = CreateAclsRequest { creations, ..CreateAclsRequest::default() };
        let created = cluster.send_to_controller(&request).await.map(|response| {
            let checked = response.results.iter().map(|result| {
                (
                    (),
                    ClientError::check(result.error_code, result.error_message.as_deref(), || {
                        "the ACL".to_owned()
                    }),
                )
            });
            checked.collect()
        });
        add_batch(&mut answers, created, request.creations.iter().map(|_| ()))?;
    }
    Ok(answers.into_iter().map(|((), answer)| answer).collect())
}

/// Deletes the ACLs that match `filters`, and returns them.
///
/// # Errors
/// The controller rejects a filter or a deletion.
pub async fn delete(
    cluster: &Cluster,
    filters: Vec<DeleteAclsFilter>,
) -> Result<Vec<DeleteAclsMatchingAcl>, ClientError> {
    let request = DeleteAclsRequest { filters, ..DeleteAclsRequest::default() };
    let response = cluster.send_to_controller(&request).await?;
    let mut deleted = Vec::new();
    for result in response.filter_results {
        ClientError::check(result.error_code, result.error_message.as_deref(), || "ACLs".to_owned())?;
        for acl in result.matching_acls {
            ClientError::check(acl.error_code, acl.error_message.as_deref(), || "an ACL".to_owned())?;
            deleted.push(acl);
        }
    }
    Ok(deleted)
}
