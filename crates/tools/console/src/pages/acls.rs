//! The ACLs page.

mod change;
mod words;

pub(crate) use change::{create, delete, preview_creation, preview_deletion};

use client::admin::acls;
use model::ErrorCode;
use protocol::messages::describe_acls::{AclDescription, DescribeAclsRequest, DescribeAclsResource};
use security::acl::{Permission, ResourceType};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

/// One ACL, in the form that the page displays and submits.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Rule {
    /// Such as `User:alice`.
    principal: String,
    #[serde(default = "anywhere")]
    host: String,
    /// `true` allows the operation, and `false` denies it.
    may: bool,
    operation: String,
    kind: String,
    /// Resource name. Not needed for the cluster resource.
    #[serde(default)]
    name: String,
    /// Whether `name` is a prefix.
    #[serde(default)]
    is_prefix: bool,
}

fn anywhere() -> String {
    "*".to_owned()
}

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let command = user.ottla_command("acl list");
    let body = match acls::describe(&user.cluster, &DescribeAclsRequest::all()).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => {
            json!({ "is_on": false, "acls": [] })
        }
        resources => json!({ "is_on": true, "acls": rules(&resources?), "operations": operations() }),
    };
    Ok(Page::new(body, command, Missing::default()))
}

fn rules(resources: &[DescribeAclsResource]) -> Vec<Rule> {
    let all = resources.iter().flat_map(|resource| resource.acls.iter().map(move |acl| (resource, acl)));
    let mut rows: Vec<_> = all.collect();
    rows.sort_by_key(|(resource, acl)| {
        (acl.principal.clone(), resource.resource_type, resource.resource_name.clone(), acl.operation)
    });
    let rule = |(resource, acl): (&DescribeAclsResource, &AclDescription)| Rule {
        principal: acl.principal.to_string(),
        host: acl.host.to_string(),
        may: acl.permission_type == Permission::Allow.code(),
        operation: words::of_operation(acl.operation).to_owned(),
        kind: words::of_resource(resource.resource_type).to_owned(),
        name: resource.resource_name.to_string(),
        is_prefix: resource.pattern_type == security::acl::PatternType::Prefixed.code(),
    };
    rows.into_iter().map(rule).collect()
}

/// Returns the operations that each resource type supports.
fn operations() -> Value {
    let all = words::of_operation(security::acl::Operation::All.code());
    let of_kind = |kind: &ResourceType| {
        let own = kind.operations().iter().map(|operation| words::of_operation(operation.code()));
        let operations: Vec<&str> = std::iter::once(all).chain(own).collect();
        json!({ "kind": words::of_resource(kind.code()), "operations": operations })
    };
    ResourceType::ALL.iter().map(of_kind).collect()
}
