//! CreateAcls, versions 0 to 3. Without an authorizer, the response says that ACLs are disabled.
//!
//! Version 1 added prefixed patterns (KIP-290), and version 3 user resources (KIP-373).

use std::ops::RangeInclusive;

use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::create_acls::{
    AclCreation, AclCreationResult, CreateAclsRequest, CreateAclsResponse,
};
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: CreateAclsRequest = context.decode(input)?;
    let is_unknown = request.creations.iter().any(|creation| {
        let codes = [
            creation.resource_type,
            creation.resource_pattern_type,
            creation.operation,
            creation.permission_type,
        ];
        codes.contains(&0)
    });
    if is_unknown {
        return Ok(Reply::Close(
            "CreateAcls request: an ACL has an unknown resource type, pattern type, operation or permission"
                .to_owned(),
        ));
    }
    if context.node.authorization.is_none() {
        let disabled = ApiError::new(ErrorCode::SecurityDisabled, "No Authorizer is configured.");
        return Ok(context.reply(&response(vec![Err(disabled); request.creations.len()])));
    }
    Ok(context.clone().reply_later(create(context, request.creations)))
}

async fn create(context: RequestContext, creations: Vec<AclCreation>) -> CreateAclsResponse {
    let checked: Vec<Result<(), ApiError>> = creations.iter().map(check).collect();
    let wanted = creations.iter().zip(&checked).filter(|(_, checked)| checked.is_ok());
    let wanted: Vec<AccessControlEntryRecord> = wanted.map(|(creation, _)| record(creation)).collect();
    let owner = (!context.may_on_cluster(Operation::Alter))
        .then(|| controller::TenantOwner { principal: &context.principal, host: context.origin.address() });
    let created = context.node.controller.create_acls(&wanted, owner).await;
    if created
        .iter()
        .any(|result| result.as_ref().is_err_and(|error| error.code == ErrorCode::ClusterAuthorizationFailed))
    {
        // Logs and audits the denial.
        let _ = context.may(ResourceType::Cluster, CLUSTER_NAME);
    }
    let mut created = created.into_iter();
    let missing = || Err(ApiError::new(ErrorCode::UnknownServerError, "the controller returned no result"));
    let results =
        checked.into_iter().map(|checked| checked.and_then(|()| created.next().unwrap_or_else(missing)));
    response(results.collect())
}

/// The checks that Kafka makes before it calls the controller.
fn check(creation: &AclCreation) -> Result<(), ApiError> {
    let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let is_cluster = creation.resource_type == ResourceType::Cluster.code();
    if is_cluster && creation.resource_name != *CLUSTER_NAME {
        return refuse("The only valid name for the CLUSTER resource is kafka-cluster");
    }
    if creation.resource_name.is_empty() { refuse("Invalid empty resource name") } else { Ok(()) }
}

fn record(creation: &AclCreation) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        resource_type: creation.resource_type,
        resource_name: creation.resource_name.clone(),
        pattern_type: creation.resource_pattern_type,
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation: creation.operation,
        permission_type: creation.permission_type,
        ..AccessControlEntryRecord::default()
    }
}

fn response(results: Vec<Result<(), ApiError>>) -> CreateAclsResponse {
    let results = results.into_iter().map(|result| match result {
        // The message is empty rather than null.
        Ok(()) => AclCreationResult::default(),
        Err(error) => AclCreationResult {
            error_code: error.code.code(),
            error_message: error.message.map(Into::into),
            ..AclCreationResult::default()
        },
    });
    CreateAclsResponse { results: results.collect(), ..CreateAclsResponse::default() }
}
