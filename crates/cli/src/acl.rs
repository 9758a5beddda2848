//! `ottla acl check`: shows the rule that allows or denies an operation for a principal.
//!
//! The broker supplies its ACLs, roles and `super.users`. The decision is made locally, with the broker's own
//! authorization code.

use std::process::ExitCode;

use clap::{Args, Command, Subcommand};
use commands::{Column, Common, Failure, Outcome, Session, col, escape};
use config::listeners::host_and_port;
use plans::acl::Access;
use security::Principal;
use security::acl::{AccessRequest, CLUSTER_NAME, Operation, ResourceType, Rule};
use serde_json::json;

pub(super) const NOUN: &str = "acl";

#[derive(Subcommand, Debug)]
pub(super) enum AclVerb {
    /// Check whether a principal is allowed an operation, and by which rule: exit code 0 or 1
    #[command(disable_help_flag = true)]
    Check(super::Rest),
    /// List ACLs
    #[command(alias = "ls", disable_help_flag = true)]
    List(super::Rest),
    /// Create ACLs that allow or deny operations
    #[command(disable_help_flag = true)]
    Create(super::Rest),
    /// Delete ACLs, and show what access remains
    #[command(alias = "rm", disable_help_flag = true)]
    Delete(super::Rest),
}

// Parsed by `commands`, like the other verbs.
#[derive(Subcommand, Debug)]
enum CheckVerb {
    /// Check whether a principal is allowed an operation, and by which rule: exit code 0 or 1
    #[command(after_help = "Examples:\n  \
        ottla acl check --principal User:alice --operation Read --resource topic:orders\n  \
        ottla acl check --principal User:bob --operation Alter --resource cluster --host 10.0.0.9")]
    Check(CheckArgs),
}

#[derive(Args, Debug)]
struct CheckArgs {
    /// The principal, such as User:alice
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    principal: Principal,
    /// A group that the principal's token lists; repeatable
    #[arg(long, value_name = "GROUP")]
    member_of: Vec<String>,
    /// The operation, such as Read or DescribeConfigs
    #[arg(long, value_parser = operation)]
    operation: Operation,
    /// The resource: topic:NAME, group:NAME, transactional-id:NAME, user:TYPE:NAME, delegation-token:NAME or cluster
    #[arg(long, value_name = "TYPE:NAME", value_parser = resource)]
    resource: (ResourceType, String),
    /// The client's address; without it, host-specific ACLs are ignored
    #[arg(long, value_name = "ADDRESS", default_value = "")]
    host: String,
    #[command(flatten)]
    common: Common,
}

fn principal(text: &str) -> Result<Principal, String> {
    text.parse().map_err(|_| format!("expected a principal as TYPE:NAME, such as User:{text}"))
}

fn operation(text: &str) -> Result<Operation, String> {
    let is_one = |operation: &Operation| *operation != Operation::All;
    Operation::from_name(text).filter(is_one).ok_or_else(|| {
        let known: Vec<&str> = Operation::ALL.iter().copied().filter(is_one).map(Operation::title).collect();
        format!("expected one of: {}", known.join(", "))
    })
}

fn resource(text: &str) -> Result<(ResourceType, String), String> {
    let (kind, name) = text.split_once(':').unwrap_or((text, ""));
    match ResourceType::from_name(kind) {
        Some(ResourceType::Cluster) => Ok((ResourceType::Cluster, CLUSTER_NAME.to_owned())),
        Some(kind) if !name.is_empty() => Ok((kind, name.to_owned())),
        _ => Err("expected a resource as TYPE:NAME, such as topic:orders, or cluster".to_owned()),
    }
}

const COLUMNS: &[Column] = &[col("ALLOWED", "allowed"), col("REASON", "reason"), col("REMEDY", "remedy")];

pub(super) fn run(verb: &AclVerb) -> ExitCode {
    let AclVerb::Check(_) = verb else { return super::command(NOUN) };
    commands::verbs(NOUN, &super::arguments_after_noun(), |CheckVerb::Check(args)| {
        args.common.clone().run("acl check", async |session| check(session, &args).await)
    })
}

/// Adds `check` to the other verbs of `ottla acl`, for completion scripts.
pub(super) fn with_check(command: Command) -> Command {
    CheckVerb::augment_subcommands(command)
}

async fn check(session: &Session, args: &CheckArgs) -> Result<Outcome, Failure> {
    let Access { authorizer, index: acls, has_settings, .. } = Access::read(&session.cluster).await?;
    let groups: Vec<&str> =
        args.member_of.iter().map(|group| group.strip_prefix("Group:").unwrap_or(group)).collect();
    let question = AccessRequest {
        principal: &args.principal.clone().with_groups(&groups),
        host: &args.host,
        operation: args.operation,
        resource_type: args.resource.0,
        resource_name: &args.resource.1,
    };
    let decision = authorizer.authorize(&acls, &question);
    let reason = match &decision.rule {
        Rule::SuperUser => "the principal is in super.users".to_owned(),
        Rule::Acl(acl) => format!("by {acl}"),
        Rule::NoneMatches => "the resource has ACLs, and none allows this".to_owned(),
        Rule::NoAcl => format!(
            "the resource has no ACL, and allow.everyone.if.no.acl.found={}",
            authorizer.allows_everyone_without_acl()
        ),
    };
    let mut lines = vec![format!("{}: {reason}", if decision.is_allowed { "allowed" } else { "denied" })];
    if !has_settings {
        lines.push("The broker does not reveal whether the principal is in super.users.".to_owned());
    }
    let remedy = (!decision.is_allowed).then(|| {
        let addresses =
            session.cluster.options().bootstrap.iter().map(|(host, port)| host_and_port(host, *port));
        let bootstrap = model::shell::option("--bootstrap-server", &addresses.collect::<Vec<_>>().join(","));
        format!("kafka-acls.sh {bootstrap} {}", question.remedy(&decision.rule))
    });
    let item = json!({
        "allowed": decision.is_allowed,
        "reason": reason,
        "remedy": remedy,
        "super_users_known": has_settings,
    });
    let text = lines.iter().chain(&remedy).map(|line| format!("{}\n", escape(line))).collect();
    Ok(Outcome::table(COLUMNS, vec![item]).text(text).unhealthy_if(!decision.is_allowed))
}
