//! `ottla acl check`: shows the rule that allows or denies an operation for a principal.
//!
//! The broker supplies its ACLs and `super.users`. The decision is made locally, with the broker's own
//! authorization code.

use std::process::ExitCode;
use std::time::Duration;

use admin::SETTINGS_TAG;
use clap::{Args, Subcommand};
use config::listeners::split_address;
use logging::output::{answer, complain};
use model::{ErrorCode, Uuid};
use protocol::Bytes;
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResource, DescribeAclsResponse};
use security::Principal;
use security::acl::{
    AccessRequest, Acl, AclIndex, Authorizer, CLUSTER_NAME, HostPattern, Operation, PatternType, Permission,
    ResourceType, Rule,
};
use transport::peer::{PeerClient, PeerOptions};

use super::EXIT_FAILED;

const VERSION: i16 = 3;

#[derive(Subcommand, Debug)]
pub(super) enum AclVerb {
    /// Check whether a principal is allowed an operation, and by which rule: exit code 0 or 1
    #[command(after_help = "Examples:\n  \
        ottla acl check --principal User:alice --operation Read --resource topic:orders\n  \
        ottla acl check --principal User:bob --operation Alter --resource cluster --host 10.0.0.9")]
    Check(CheckArgs),
    /// List ACLs
    #[command(alias = "ls", disable_help_flag = true)]
    List(super::Rest),
    /// Create ACLs that allow or deny operations
    #[command(disable_help_flag = true)]
    Create(super::Rest),
    /// Delete ACLs
    #[command(alias = "rm", disable_help_flag = true)]
    Delete(super::Rest),
}

#[derive(Args, Debug)]
pub(super) struct CheckArgs {
    /// The principal, such as User:alice
    #[arg(long, value_name = "TYPE:NAME", value_parser = principal)]
    principal: Principal,
    /// The operation, such as Read or DescribeConfigs
    #[arg(long, value_parser = operation)]
    operation: Operation,
    /// The resource: topic:NAME, group:NAME, transactional-id:NAME, user:TYPE:NAME, delegation-token:NAME or cluster
    #[arg(long, value_name = "TYPE:NAME", value_parser = resource)]
    resource: (ResourceType, String),
    /// The client's address; without it, host-specific ACLs are ignored
    #[arg(long, value_name = "ADDRESS", default_value = "")]
    host: String,
    /// The broker to connect to
    #[arg(long, value_name = "HOST:PORT", default_value = "localhost:9092")]
    bootstrap: String,
    /// How long to wait for the broker, in milliseconds
    #[arg(long, value_name = "MS", default_value_t = 5000)]
    timeout_ms: u64,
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

pub(super) fn run(verb: AclVerb) -> ExitCode {
    let AclVerb::Check(args) = verb else { return super::command("acl") };
    match check(&args) {
        Ok((is_allowed, report_text)) => {
            answer(&report_text);
            if is_allowed { ExitCode::SUCCESS } else { ExitCode::from(EXIT_FAILED) }
        }
        Err(error) => {
            complain(&format!("{}: {error}", args.bootstrap));
            ExitCode::from(EXIT_FAILED)
        }
    }
}

fn check(args: &CheckArgs) -> Result<(bool, String), String> {
    let response = fetch_acls(args)?;
    if response.error_code != 0 {
        let code = ErrorCode::from_code(response.error_code);
        return Err(format!("{code}: {}", response.error_message.unwrap_or_default()));
    }
    let settings = response.unknown_tags.get(SETTINGS_TAG).and_then(|settings| settings.split_first());
    let (allows_everyone, super_users) = settings.map_or((0, &[][..]), |(first, rest)| (*first, rest));
    let super_users = String::from_utf8_lossy(super_users);
    let authorizer =
        Authorizer::new(&super_users, allows_everyone != 0).map_err(|error| error.to_string())?;
    let mut acls = AclIndex::default();
    let all = response.resources.iter().flat_map(acls_of);
    (1u128..).zip(all).for_each(|(id, acl)| acls.insert(Uuid::from_u128(id), acl));
    let question = AccessRequest {
        principal: &args.principal,
        host: &args.host,
        operation: args.operation,
        resource_type: args.resource.0,
        resource_name: &args.resource.1,
    };
    let decision = authorizer.authorize(&acls, &question);
    let mut report_text = format!("{}: ", if decision.is_allowed { "allowed" } else { "denied" });
    report_text.push_str(&match &decision.rule {
        Rule::SuperUser => "the principal is in super.users".to_owned(),
        Rule::Acl(acl) => format!("by {acl}"),
        Rule::NoneMatches => "the resource has ACLs, and none allows this".to_owned(),
        Rule::NoAcl => format!(
            "the resource has no ACL, and allow.everyone.if.no.acl.found={}",
            authorizer.allows_everyone_without_acl()
        ),
    });
    report_text.push('\n');
    if settings.is_none() {
        report_text.push_str("The broker does not reveal whether the principal is in super.users.\n");
    }
    if !decision.is_allowed {
        let remedy = question.remedy(&decision.rule);
        let bootstrap = model::shell::option("--bootstrap-server", &args.bootstrap);
        report_text.push_str(&format!("kafka-acls.sh {bootstrap} {remedy}\n"));
    }
    Ok((decision.is_allowed, report_text))
}

/// Fetches all ACLs and the other settings that affect authorization.
fn fetch_acls(args: &CheckArgs) -> Result<DescribeAclsResponse, String> {
    let (host, port) =
        split_address(&args.bootstrap).ok_or_else(|| "invalid address: expected HOST:PORT".to_owned())?;
    let mut request = DescribeAclsRequest::all();
    request.unknown_tags.push(SETTINGS_TAG, Bytes::new());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    let timeout = Duration::from_millis(args.timeout_ms.max(1));
    runtime.block_on(async {
        let client = PeerClient::new(PeerOptions::new(&host, port, "ottla-acl"));
        client.send_within(timeout, VERSION, &request).await.map_err(|error| error.to_string())
    })
}

/// Converts a resource's ACLs, skipping any with a type that this version does not know.
fn acls_of(resource: &DescribeAclsResource) -> Vec<Acl> {
    let acl = |description: &protocol::messages::describe_acls::AclDescription| {
        Some(Acl {
            resource_type: ResourceType::from_code(resource.resource_type)?,
            resource_name: (&*resource.resource_name).into(),
            pattern_type: PatternType::from_code(resource.pattern_type)?,
            principal: description.principal.parse().ok()?,
            host: HostPattern::new(&description.host),
            operation: Operation::from_code(description.operation)?,
            permission: Permission::from_code(description.permission_type)?,
        })
    };
    resource.acls.iter().filter_map(acl).collect()
}
