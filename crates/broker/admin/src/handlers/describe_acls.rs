//! DescribeAcls, versions 0 to 3. Without an authorizer, the response says that ACLs are disabled.
//!
//! Version 1 added prefixed patterns (KIP-290), and version 3 user resources (KIP-373). With an Ottla tagged
//! field, the response also has the authorizer's other settings; `ottla acl check` uses this.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use model::ErrorCode;
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::describe_acls::{
    AclDescription, DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse,
};
use protocol::tags;
use security::acl::{Acl, AclFilter, Operation};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;

pub(super) fn handle(context: &RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: DescribeAclsRequest = context.decode(input)?;
    let codes = [
        request.resource_type_filter,
        request.pattern_type_filter,
        request.operation,
        request.permission_type,
    ];
    if codes.contains(&0) {
        return Ok(Reply::Close("DescribeAcls request: a filter has an unknown resource type, pattern type, operation or permission".to_owned()));
    }
    let Some(authorization) = &context.node.authorization else {
        return Ok(context.reply(&DescribeAclsResponse {
            error_code: ErrorCode::SecurityDisabled.code(),
            error_message: Some("No Authorizer is configured on the broker".into()),
            ..DescribeAclsResponse::default()
        }));
    };
    let image = context.node.image();
    // The gate also admits the owners of tenants. Their list is partial, so it cannot answer `ottla acl check`.
    let owned: Option<Vec<_>> = (!context.may_on_cluster(Operation::Describe))
        .then(|| image.tenants_owned_by(&context.principal).collect());
    if owned
        .as_ref()
        .is_some_and(|owned| owned.is_empty() || request.unknown_tags.has(tags::AUTHORIZER_SETTINGS))
    {
        return Ok(context.reply(&DescribeAclsResponse {
            error_code: ErrorCode::ClusterAuthorizationFailed.code(),
            error_message: Some("This needs all ACLs, and so Describe on the cluster.".into()),
            ..DescribeAclsResponse::default()
        }));
    }
    let is_visible = |acl: &&Acl| {
        owned
            .as_ref()
            .is_none_or(|owned| owned.iter().any(|it| it.contains(acl.resource_type, &acl.resource_name)))
    };
    // A filter with an unknown code matches nothing.
    let found = filter(&request).ok().into_iter().flat_map(|filter| {
        let matching = image.acls().iter().filter(move |(_, acl)| filter.matches(acl));
        matching.map(|(_, acl)| &**acl)
    });
    let mut response =
        DescribeAclsResponse { resources: resources(found.filter(is_visible)), ..Default::default() };
    if request.unknown_tags.has(tags::AUTHORIZER_SETTINGS) {
        let authorizer = &authorization.authorizer;
        let settings = (authorizer.allows_everyone_without_acl(), authorizer.super_users().into());
        response.unknown_tags.set(tags::AUTHORIZER_SETTINGS, &settings);
    }
    Ok(context.reply(&response))
}

fn filter(request: &DescribeAclsRequest) -> Result<AclFilter, security::acl::UnknownFilter> {
    let resource =
        (request.resource_type_filter, request.resource_name_filter.as_deref(), request.pattern_type_filter);
    let (principal, host) = (request.principal_filter.as_deref(), request.host_filter.as_deref());
    AclFilter::new(resource, (principal, host, request.operation, request.permission_type))
}

/// Groups the ACLs by resource pattern.
fn resources<'a>(acls: impl Iterator<Item = &'a Acl>) -> Vec<DescribeAclsResource> {
    let mut by_pattern: BTreeMap<_, Vec<AclDescription>> = BTreeMap::new();
    for acl in acls {
        let pattern = (acl.resource_type, &acl.resource_name, acl.pattern_type);
        by_pattern.entry(pattern).or_default().push(AclDescription {
            principal: acl.principal.to_string().into(),
            host: acl.host.as_str().into(),
            operation: acl.operation.code(),
            permission_type: acl.permission.code(),
            ..AclDescription::default()
        });
    }
    let resources = by_pattern.into_iter().map(|((kind, name, pattern_type), acls)| DescribeAclsResource {
        resource_type: kind.code(),
        resource_name: (&**name).into(),
        pattern_type: pattern_type.code(),
        acls,
        ..DescribeAclsResource::default()
    });
    resources.collect()
}
