//! `ottla acl list`, `create` and `delete`. To find the rule that allows or denies an operation, use `ottla
//! acl check`.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::acls;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::describe_acls::DescribeAclsRequest;
use security::acl::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col};
use super::words::plural;

#[derive(Subcommand, Debug)]
pub(crate) enum AclVerb {
    /// List ACLs
    #[command(
        visible_alias = "ls",
        after_help = "Examples:\n  ottla acl list --principal User:alice\n  \
                            ottla acl list --resource topic:orders"
    )]
    List(FilterArgs),
    /// Create ACLs that allow or deny operations
    #[command(
        after_help = "Examples:\n  ottla acl create --principal User:alice --operation Read --resource topic:orders\n  \
                            ottla acl create --principal User:bob --operation Write --resource 'topic:app-*' --deny"
    )]
    Create(CreateArgs),
    /// Delete ACLs
    #[command(
        visible_alias = "rm",
        after_help = "Examples:\n  ottla acl delete --principal User:alice --dry-run"
    )]
    Delete(FilterArgs),
}

#[derive(Args, Debug)]
pub(crate) struct FilterArgs {
    /// Only ACLs for this principal, such as User:alice
    #[arg(long, value_name = "TYPE:NAME")]
    principal: Option<String>,
    /// Only ACLs for this operation
    #[arg(long, value_parser = operation)]
    operation: Option<Operation>,
    /// Only ACLs on this resource: topic:NAME, group:NAME, transactional-id:NAME, cluster …; NAME* for a prefix
    #[arg(long, value_name = "TYPE:NAME", value_parser = resource)]
    resource: Option<(ResourceType, String, PatternType)>,
    /// Only ACLs for this client address
    #[arg(long, value_name = "ADDRESS")]
    host: Option<String>,
    /// Only ACLs that allow
    #[arg(long, conflicts_with = "deny")]
    allow: bool,
    /// Only ACLs that deny
    #[arg(long)]
    deny: bool,
    /// Take a trailing * in --resource as part of the name
    #[arg(long, requires = "resource")]
    literal: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// The principal, such as User:alice, or User:* for all users; repeatable
    #[arg(long, value_name = "TYPE:NAME", required = true)]
    principal: Vec<String>,
    /// The operation, such as Read or All; repeatable
    #[arg(long, value_parser = operation, required = true)]
    operation: Vec<Operation>,
    /// The resource: topic:NAME, group:NAME, transactional-id:NAME, cluster …; NAME* for a prefix
    #[arg(long, value_name = "TYPE:NAME", value_parser = resource, required = true)]
    resource: Vec<(ResourceType, String, PatternType)>,
    /// The client address that the ACL applies to
    #[arg(long, value_name = "ADDRESS", default_value = "*")]
    host: String,
    /// Deny the operations instead of allowing them
    #[arg(long)]
    deny: bool,
    /// Take a trailing * in --resource as part of the name
    #[arg(long)]
    literal: bool,
    #[command(flatten)]
    common: Common,
}

fn operation(text: &str) -> Result<Operation, String> {
    Operation::from_name(text).ok_or_else(|| {
        let known: Vec<&str> = Operation::ALL.iter().copied().map(Operation::title).collect();
        format!("expected one of: {}", known.join(", "))
    })
}

fn resource(text: &str) -> Result<(ResourceType, String, PatternType), String> {
    let (kind, name) = text.split_once(':').unwrap_or((text, ""));
    match ResourceType::from_name(kind) {
        Some(ResourceType::Cluster) => {
            Ok((ResourceType::Cluster, CLUSTER_NAME.to_owned(), PatternType::Literal))
        }
        Some(kind) if !name.is_empty() => {
            Ok(match name.strip_suffix('*').filter(|prefix| !prefix.is_empty()) {
                Some(prefix) => (kind, prefix.to_owned(), PatternType::Prefixed),
                None => (kind, name.to_owned(), PatternType::Literal),
            })
        }
        _ => Err("expected a resource as TYPE:NAME, such as topic:orders, or cluster".to_owned()),
    }
}

/// Applies `--literal` to a parsed resource name.
fn name_and_pattern(name: &str, pattern: PatternType, is_literal: bool) -> (String, PatternType) {
    if is_literal && pattern == PatternType::Prefixed {
        (format!("{name}*"), PatternType::Literal)
    } else {
        (name.to_owned(), pattern)
    }
}

pub(crate) fn run(verb: AclVerb) -> ExitCode {
    match verb {
        AclVerb::List(args) => args.common.clone().run("acl list", async |s| list(s, &args).await),
        AclVerb::Create(args) => args.common.clone().run("acl create", async |s| create(s, &args).await),
        AclVerb::Delete(args) => args.common.clone().run("acl delete", async |s| delete(s, &args).await),
    }
}

const COLUMNS: &[Column] = &[
    col("PRINCIPAL", "principal"),
    col("PERMISSION", "permission"),
    col("OPERATION", "operation"),
    col("RESOURCE", "resource"),
    col("PATTERN", "pattern"),
    col("HOST", "host"),
];

/// An ACL, with its types given as wire protocol codes.
struct Acl<'a> {
    resource: (i8, &'a str, i8),
    principal: &'a str,
    host: &'a str,
    operation: i8,
    permission: i8,
}

impl Acl<'_> {
    fn item(&self) -> Value {
        let (kind, name, pattern) = self.resource;
        let kind = ResourceType::from_code(kind).map_or("Unknown", ResourceType::title).to_lowercase();
        json!({
            "principal": self.principal,
            "permission": Permission::from_code(self.permission).map_or("Unknown", Permission::title),
            "operation": Operation::from_code(self.operation).map_or("Unknown", Operation::title),
            "resource": format!("{kind}:{name}"),
            "pattern": PatternType::from_code(pattern).map_or("Unknown", PatternType::title),
            "host": self.host,
        })
    }
}

fn filter(args: &FilterArgs) -> DescribeAclsRequest {
    let mut filter = DescribeAclsRequest {
        principal_filter: args.principal.as_deref().map(Into::into),
        host_filter: args.host.as_deref().map(Into::into),
        ..DescribeAclsRequest::all()
    };
    if let Some((kind, name, pattern)) = &args.resource {
        let (name, pattern) = name_and_pattern(name, *pattern, args.literal);
        filter.resource_type_filter = kind.code();
        filter.resource_name_filter = Some(name.as_str().into());
        filter.pattern_type_filter = pattern.code();
    }
    if let Some(operation) = args.operation {
        filter.operation = operation.code();
    }
    if args.allow || args.deny {
        filter.permission_type = if args.deny { Permission::Deny } else { Permission::Allow }.code();
    }
    filter
}

async fn matching(session: &Session, args: &FilterArgs) -> Result<Vec<Value>, Failure> {
    let found = acls::describe(&session.cluster, &filter(args)).await?;
    let items = found.iter().flat_map(|resource| {
        resource.acls.iter().map(|acl| {
            let resource = (resource.resource_type, &*resource.resource_name, resource.pattern_type);
            let (principal, host) = (&*acl.principal, &*acl.host);
            Acl { resource, principal, host, operation: acl.operation, permission: acl.permission_type }
                .item()
        })
    });
    Ok(items.collect())
}

async fn list(session: &Session, args: &FilterArgs) -> Result<Outcome, Failure> {
    Ok(Outcome::table(COLUMNS, matching(session, args).await?))
}

async fn create(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    let permission = if args.deny { Permission::Deny } else { Permission::Allow };
    let mut creations = Vec::new();
    for principal in &args.principal {
        if principal.parse::<security::Principal>().is_err() {
            return Err(Failure::usage(format!(
                "{principal:?}: expected a principal as TYPE:NAME, such as User:alice"
            )));
        }
        for operation in &args.operation {
            for (kind, name, pattern) in &args.resource {
                let (name, pattern) = name_and_pattern(name, *pattern, args.literal);
                creations.push(AclCreation {
                    resource_type: kind.code(),
                    resource_name: name.as_str().into(),
                    resource_pattern_type: pattern.code(),
                    principal: principal.as_str().into(),
                    host: args.host.as_str().into(),
                    operation: operation.code(),
                    permission_type: permission.code(),
                    ..AclCreation::default()
                });
            }
        }
    }
    let items = creations.iter().map(|acl| {
        let resource = (acl.resource_type, &*acl.resource_name, acl.resource_pattern_type);
        let (principal, host) = (&*acl.principal, &*acl.host);
        Acl { resource, principal, host, operation: acl.operation, permission: acl.permission_type }.item()
    });
    let items: Vec<Value> = items.collect();
    if session.common.dry_run {
        return Ok(Outcome::table(COLUMNS, items));
    }
    let (mut made, mut failures) = (Vec::new(), Vec::new());
    for (item, created) in items.into_iter().zip(acls::create(&session.cluster, creations).await?) {
        match created {
            Ok(()) => made.push(item),
            Err(error) => failures.push(error),
        }
    }
    Ok(failures.into_iter().fold(Outcome::table(COLUMNS, made), Outcome::failed))
}

async fn delete(session: &Session, args: &FilterArgs) -> Result<Outcome, Failure> {
    if args.principal.is_none() && args.operation.is_none() && args.resource.is_none() && args.host.is_none()
    {
        let message = "select the ACLs with --principal, --operation, --resource or --host";
        return Err(Failure::usage(message.to_owned()));
    }
    let found = matching(session, args).await?;
    if found.is_empty() || !session.confirm_destructive(&format!("Delete {}?", plural(found.len(), "ACL")))? {
        return Ok(Outcome::table(COLUMNS, found));
    }
    let deleted = acls::delete(&session.cluster, vec![filter(args).into()]).await?;
    let items = deleted.iter().map(|acl| {
        let resource = (acl.resource_type, &*acl.resource_name, acl.pattern_type);
        let (principal, host) = (&*acl.principal, &*acl.host);
        Acl { resource, principal, host, operation: acl.operation, permission: acl.permission_type }.item()
    });
    Ok(Outcome::table(COLUMNS, items.collect()))
}
