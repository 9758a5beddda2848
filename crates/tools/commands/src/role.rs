//! `ottla role` and `ottla whoami`.

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::governance::{self, Change, DescribeRequest};
use plans::Plan;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col, escape};
use super::words::plural;

#[derive(Subcommand, Debug)]
pub(crate) enum RoleVerb {
    /// List roles and their members
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Add users and groups to a role, and create the role if it is new
    #[command(after_help = "Examples:\n  ottla role add payments Group:pay-devs User:checkout")]
    Add(MemberArgs),
    /// Remove users and groups from a role
    Remove(MemberArgs),
    /// Delete a role together with its ACLs
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct MemberArgs {
    #[arg(value_parser = role_name)]
    role: String,
    /// User:NAME or Group:NAME
    #[arg(value_name = "MEMBER", required = true)]
    members: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[arg(value_parser = role_name)]
    role: String,
    #[command(flatten)]
    common: Common,
}

/// Accepts the name with or without `Role:`.
fn role_name(text: &str) -> Result<String, String> {
    let name = text.strip_prefix("Role:").unwrap_or(text);
    tenancy::check_name("role name", name).map(|()| name.to_owned())
}

pub(crate) fn run(verb: RoleVerb) -> ExitCode {
    match verb {
        RoleVerb::List(args) => args.common.run("role list", list),
        RoleVerb::Add(args) => {
            args.common.clone().run("role add", async |s| set_members(s, &args, true).await)
        }
        RoleVerb::Remove(args) => {
            args.common.clone().run("role remove", async |s| set_members(s, &args, false).await)
        }
        RoleVerb::Delete(args) => {
            args.common.clone().run("role delete", async |s| delete(s, &args.role).await)
        }
    }
}

async fn list(session: &Session) -> Result<Outcome, Failure> {
    const COLUMNS: &[Column] = &[col("ROLE", "role"), col("MEMBERS", "members")];
    let overview = governance::describe(&session.cluster, &DescribeRequest::default()).await?;
    let items = overview.roles.iter().map(|(role, members)| json!({ "role": role, "members": members }));
    let mut outcome = Outcome::table(COLUMNS, items.collect());
    if !overview.is_complete && !session.common.quiet {
        outcome.note("Only your own memberships are listed. The others need Describe on the cluster.");
    }
    Ok(outcome)
}

async fn set_members(session: &Session, args: &MemberArgs, is_added: bool) -> Result<Outcome, Failure> {
    let (role, members, is_dry_run) =
        (args.role.clone(), args.members.iter().cloned().collect(), session.common.dry_run);
    let change =
        if is_added { Change::AddMembers { role, members } } else { Change::RemoveMembers { role, members } };
    governance::change(&session.cluster, change, is_dry_run).await?;
    let (verb, preposition) = match (is_added, is_dry_run) {
        (true, false) => ("added", "to"),
        (true, true) => ("would add", "to"),
        (false, false) => ("removed", "from"),
        (false, true) => ("would remove", "from"),
    };
    let mut outcome = Outcome::default();
    let line = format!("{verb} {} {preposition} role {}", args.members.join(", "), args.role);
    outcome.done(&line, json!({ "role": args.role, "members": args.members, "changed": !is_dry_run }));
    Ok(outcome)
}

async fn delete(session: &Session, role: &str) -> Result<Outcome, Failure> {
    let change = Change::DeleteRole { role: role.to_owned() };
    let mut report = governance::change(&session.cluster, change.clone(), true).await?;
    let mut plan = Plan::new(format!("delete role {role}"));
    plan.destroys(format!("Its members lose the role, and its {}.", plural(report.deleted_acls, "ACL")));
    let is_confirmed = session.approve(&plan)?;
    if is_confirmed {
        report = governance::change(&session.cluster, change, false).await?;
    }
    let mut outcome = Outcome::default();
    let line = format!(
        "{} role {role} and {}",
        if is_confirmed { "deleted" } else { "would delete" },
        plural(report.deleted_acls, "ACL")
    );
    outcome.done(&line, json!({ "role": role, "deleted": is_confirmed, "acls": report.deleted_acls }));
    Ok(outcome)
}

pub(crate) fn who_am_i(args: &PlainArgs) -> ExitCode {
    const COLUMNS: &[Column] =
        &[col("PRINCIPAL", "principal"), col("GROUPS", "groups"), col("ROLES", "roles"), col("OWNS", "owns")];
    args.common.clone().run("whoami", async |session| {
        let identity = governance::who_am_i(&session.cluster).await?;
        let roles: Vec<String> = identity.roles.iter().cloned().collect();
        let mut line = identity.principal.clone();
        for (label, names) in [("groups", &identity.groups), ("roles", &roles), ("owns", &identity.owns)] {
            if !names.is_empty() {
                line.push_str(&format!(", {label}: {}", names.join(" ")));
            }
        }
        let line = format!("{}{}\n", escape(&line), if identity.is_super_user { ", super user" } else { "" });
        Ok(Outcome::table(COLUMNS, vec![json!(identity)]).text(line))
    })
}
