//! `ottla acl list`, `create` and `delete`. To find the rule that allows or denies an operation, use `ottla
//! acl check`.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::acls;
use plans::acl::{AclChange, acls_of, applies_to};
use protocol::messages::describe_acls::DescribeAclsRequest;
use security::Principal;
use security::acl::{
    Acl, AclFilter, CLUSTER_NAME, HostPattern, Operation, PatternType, Permission, ResourceType, WILDCARD,
};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col};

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
    /// Delete ACLs, and show what access remains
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

fn item(acl: &Acl) -> Value {
    json!({
        "principal": acl.principal.to_string(),
        "permission": acl.permission.title(),
        "operation": acl.operation.title(),
        "resource": format!("{}:{}", acl.resource_type.title().to_lowercase(), acl.resource_name),
        "pattern": acl.pattern_type.title(),
        "host": acl.host.as_str(),
    })
}

impl FilterArgs {
    /// Returns `--resource` with `--literal` applied.
    fn resource(&self) -> Option<(ResourceType, String, PatternType)> {
        Some(match self.resource.clone()? {
            (kind, name, PatternType::Prefixed) if self.literal => (kind, name + "*", PatternType::Literal),
            resource => resource,
        })
    }

    fn request(&self) -> DescribeAclsRequest {
        let mut filter = DescribeAclsRequest {
            principal_filter: self.principal.as_deref().map(Into::into),
            host_filter: self.host.as_deref().map(Into::into),
            ..DescribeAclsRequest::all()
        };
        if let Some((kind, name, pattern)) = self.resource() {
            filter.resource_type_filter = kind.code();
            filter.resource_name_filter = Some(name.as_str().into());
            filter.pattern_type_filter = pattern.code();
        }
        if let Some(operation) = self.operation {
            filter.operation = operation.code();
        }
        if self.allow || self.deny {
            filter.permission_type = if self.deny { Permission::Deny } else { Permission::Allow }.code();
        }
        filter
    }

    /// Returns the widest ACLs that the options select, one per resource type. There are none for `--deny`.
    fn widest_grants(&self) -> Vec<Acl> {
        let principal = self.principal.as_deref().map_or(Ok(Principal::user(WILDCARD)), str::parse);
        let Some(principal) = principal.ok().filter(|_| !self.deny) else { return Vec::new() };
        let everything =
            || ResourceType::ALL.iter().map(|kind| (*kind, WILDCARD.to_owned(), PatternType::Literal));
        let resources = self.resource().map_or_else(|| everything().collect(), |resource| vec![resource]);
        let grant = |(resource_type, name, pattern_type): (ResourceType, String, PatternType)| Acl {
            resource_type,
            resource_name: name.into(),
            pattern_type,
            principal: principal.clone(),
            host: HostPattern::new(self.host.as_deref().unwrap_or(WILDCARD)),
            operation: self.operation.unwrap_or(Operation::All),
            permission: Permission::Allow,
        };
        resources.into_iter().map(grant).collect()
    }
}

async fn list(session: &Session, args: &FilterArgs) -> Result<Outcome, Failure> {
    let found = acls::describe(&session.cluster, &args.request()).await?;
    Ok(Outcome::table(COLUMNS, acls_of(&found).iter().map(item).collect()))
}

async fn create(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    // With `--operation Read --operation Write --resource topic:t --resource group:g`, Write is meant for the topic alone. An
    // operation or resource that fits no other stays, and the plan refuses it.
    let is_meant = |operation: Operation, kind: ResourceType| {
        applies_to(operation, kind)
            || !args.resource.iter().any(|(other, ..)| applies_to(operation, *other))
            || !args.operation.iter().any(|other| applies_to(*other, kind))
    };
    let mut acls = Vec::new();
    for principal in &args.principal {
        let principal: Principal = principal.parse().map_err(|_| {
            Failure::usage(format!("{principal:?}: expected a principal as TYPE:NAME, such as User:alice"))
        })?;
        for operation in &args.operation {
            let resources = args.resource.iter().filter(|(kind, ..)| is_meant(*operation, *kind));
            acls.extend(resources.map(|(kind, name, pattern)| Acl {
                resource_type: *kind,
                resource_name: name.as_str().into(),
                pattern_type: *pattern,
                principal: principal.clone(),
                host: HostPattern::new(&args.host),
                operation: *operation,
                permission: if args.deny { Permission::Deny } else { Permission::Allow },
            }));
        }
    }
    apply(session, plans::acl::creation(&session.cluster, acls).await?).await
}

async fn delete(session: &Session, args: &FilterArgs) -> Result<Outcome, Failure> {
    if args.principal.is_none() && args.operation.is_none() && args.resource.is_none() && args.host.is_none()
    {
        let message = "select the ACLs with --principal, --operation, --resource or --host";
        return Err(Failure::usage(message.to_owned()));
    }
    let request = args.request();
    let filter = AclFilter::new(
        (request.resource_type_filter, request.resource_name_filter.as_deref(), request.pattern_type_filter),
        (args.principal.as_deref(), args.host.as_deref(), request.operation, request.permission_type),
    );
    let filter = filter.map_err(|error| Failure::usage(error.to_string()))?;
    let is_selected = |acl: &Acl| filter.matches(acl);
    apply(session, plans::acl::deletion(&session.cluster, &is_selected, &args.widest_grants()).await?).await
}

/// Lists the changed ACLs, and says what access there is afterwards.
async fn apply(session: &Session, change: AclChange) -> Result<Outcome, Failure> {
    let (results, access, heading) = if session.approve(&change.plan)? {
        let applied = change.apply(&session.cluster).await?;
        (applied.results, applied.access, "now")
    } else {
        (vec![Ok(()); change.acls.len()], change.access, "afterwards")
    };
    let changed = change.acls.iter().zip(&results).filter(|(_, result)| result.is_ok());
    let mut outcome = Outcome::table(COLUMNS, changed.map(|(acl, _)| item(acl)).collect());
    results.into_iter().filter_map(Result::err).for_each(|error| outcome.fail(error));
    if !session.common.quiet {
        access.iter().for_each(|sentence| outcome.note(&format!("{heading}: {sentence}")));
    }
    Ok(outcome)
}
