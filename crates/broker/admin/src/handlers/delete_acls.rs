//! DeleteAcls, versions 0 to 3. Without an authorizer, the response says that ACLs are disabled.
//!
//! Version 1 added prefixed patterns (KIP-290), and version 3 user resources (KIP-373).

use std::ops::RangeInclusive;

use controller::DeletedAcls;
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::errors::code_and_message;
use node::responses::response_budget::ResponseBudget;
use protocol::Decoder;
use protocol::messages::delete_acls::{
    DeleteAclsFilter, DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse,
};
use security::acl::{Acl, AclFilter, Operation, UnknownFilter};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: DeleteAclsRequest = context.decode(input)?;
    let is_unknown = request.filters.iter().any(|filter| {
        let codes = [
            filter.resource_type_filter,
            filter.pattern_type_filter,
            filter.operation,
            filter.permission_type,
        ];
        codes.contains(&0)
    });
    if is_unknown {
        return Ok(Reply::Close("DeleteAcls request: a filter has an unknown resource type, pattern type, operation or permission".to_owned()));
    }
    if context.node.authorization.is_none() {
        let disabled = ApiError::new(ErrorCode::SecurityDisabled, "No Authorizer is configured.");
        return Ok(context.reply(&response(&context, vec![Err(disabled); request.filters.len()])));
    }
    Ok(context.clone().reply_later(async move {
        let filters: Vec<_> = request.filters.iter().map(filter).collect();
        let owner = (!context.may_on_cluster(Operation::Alter)).then(|| controller::TenantOwner {
            principal: &context.principal,
            host: context.origin.address(),
        });
        response(&context, context.node.controller.delete_acls(&filters, owner).await)
    }))
}

fn filter(wanted: &DeleteAclsFilter) -> Result<AclFilter, UnknownFilter> {
    let resource =
        (wanted.resource_type_filter, wanted.resource_name_filter.as_deref(), wanted.pattern_type_filter);
    let (principal, host) = (wanted.principal_filter.as_deref(), wanted.host_filter.as_deref());
    AclFilter::new(resource, (principal, host, wanted.operation, wanted.permission_type))
}

fn response(context: &RequestContext, results: Vec<DeletedAcls>) -> DeleteAclsResponse {
    let mut budget = ResponseBudget::new(context);
    let results = results.into_iter().map(|result| {
let result = result.and_then(|acls| match budget.take(acls.iter().map(|acl| estimated_bytes(acl)).sum()) {
    Ok(()) => Ok(acls),
    Err(error) => {
        let message = "The matching ACLs were deleted, but listing them exceeds the broker's memory budget.";
        Err(ApiError::new(error.code, message))
    }
});
        let matching_acls = result.iter().flatten().map(|acl| matching(acl)).collect();
        let (error_code, error_message) = code_and_message(result.map(drop));
        DeleteAclsFilterResult { error_code, error_message, matching_acls, ..Default::default() }
    });
    DeleteAclsResponse { filter_results: results.collect(), ..DeleteAclsResponse::default() }
}

/// Estimates the memory of a listed ACL. Text counts twice: once in the response and once encoded.
fn estimated_bytes(acl: &Acl) -> usize {
    let text = [&*acl.resource_name, &acl.principal.kind, &acl.principal.name, acl.host.as_str()];
    size_of::<DeleteAclsMatchingAcl>() + 2 * text.map(str::len).iter().sum::<usize>()
}

fn matching(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.code(),
        resource_name: (&*acl.resource_name).into(),
        pattern_type: acl.pattern_type.code(),
        principal: acl.principal.to_string().into(),
        host: acl.host.as_str().into(),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
        ..DeleteAclsMatchingAcl::default()
    }
}
