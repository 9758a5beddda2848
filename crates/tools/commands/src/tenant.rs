//! `ottla tenant`: prefixes, their owners, and the rules for their topics.

use std::collections::BTreeMap;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::ClientError;
use client::admin::governance::{self, Change, DescribeRequest, Tenant, TenantChange, TenantReport};
use model::ErrorCode;
use plans::Plan;
use serde_json::{Value, json};
use tenancy::{DEFAULT_PREFIX, DEFAULT_TENANT, is_setting, show_rule};

use super::common::{Common, Session};
use super::ui::{Column, Failure, Outcome, col, escape};
use super::words::{parse_assignment, plural, with_units};

#[derive(Subcommand, Debug)]
pub(crate) enum TenantVerb {
    /// List tenants, with the partitions that they use
    #[command(visible_alias = "ls")]
    List(ListArgs),
    /// Show a tenant's owners and rules, and the topics that break them
    Describe(NameArgs),
    /// Create a tenant; --dry-run lists the topics that this affects
    #[command(
        after_help = "Examples:\n  ottla tenant create payments --prefix pay. --owner Role:payments \\\n      \
                            --rule partitions=1..48 --rule partitions.total=500 --rule retention.ms=1h..30d"
    )]
    Create(CreateArgs),
    /// Change a tenant's owners, contact or rules; those of the tenant default apply to all topics
    #[command(after_help = "Examples:\n  ottla tenant set default --rule replicas=3 --dry-run\n  \
                            ottla tenant set payments --remove-owner User:bob --remove-rule deletable")]
    Set(SetArgs),
    /// Delete a tenant's rules and its owners' ACLs, and keep its topics
    #[command(visible_alias = "rm")]
    Delete(NameArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    tenant: String,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct Terms {
    tenant: String,
    /// An owner, who manages the topics and ACLs inside the prefix: User:NAME, Group:NAME or Role:NAME; repeatable
    #[arg(long, value_name = "TYPE:NAME")]
    owner: Vec<String>,
    /// How to reach the team
    #[arg(long, value_name = "TEXT")]
    contact: Option<String>,
    /// A rule: name, partitions, replicas, partitions.total, deletable, except, a topic setting, or default.SETTING; repeatable
    #[arg(long, value_name = "KEY=VALUE", value_parser = rule)]
    rule: Vec<(String, String)>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// The start of the names of its topics, groups and transactional ids, such as pay.
    #[arg(long)]
    prefix: String,
    /// Succeed without a change if the tenant exists with other owners, rules or contact; an equal tenant is never an error
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    terms: Terms,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// Remove an owner and its ACLs; repeatable
    #[arg(long, value_name = "TYPE:NAME")]
    remove_owner: Vec<String>,
    /// Remove a rule; repeatable
    #[arg(long, value_name = "KEY")]
    remove_rule: Vec<String>,
    #[command(flatten)]
    terms: Terms,
}

/// Parses a rule, and converts the units of a setting's values.
fn rule(text: &str) -> Result<(String, String), String> {
    let (key, value) = parse_assignment(text)?;
    if value.is_empty() {
        return Err(format!("{key} has no value; --remove-rule {key} removes a rule"));
    }
    let Some(setting) = key.strip_prefix(DEFAULT_PREFIX).or(is_setting(&key).then_some(&key)) else {
        return Ok((key, value));
    };
    let convert =
        |value: &str| if value == "unlimited" { Ok("-1".to_owned()) } else { with_units(setting, value) };
    let bounds = value
        .split("..")
        .map(|bound| Ok(bound.split(',').map(convert).collect::<Result<Vec<_>, String>>()?.join(",")));
    let value = bounds.collect::<Result<Vec<_>, String>>()?.join("..");
    Ok((key, value))
}

pub(crate) fn run(verb: TenantVerb) -> ExitCode {
    match verb {
        TenantVerb::List(args) => args.common.run("tenant list", list),
        TenantVerb::Describe(args) => {
            args.common.clone().run("tenant describe", async |s| describe(s, &args.tenant).await)
        }
        TenantVerb::Create(CreateArgs { prefix, if_not_exists, terms }) => {
            let change = Change::CreateTenant(Tenant {
                name: terms.tenant.clone(),
                prefix,
                owners: terms.owner.into_iter().collect(),
                contact: terms.contact.unwrap_or_default(),
                rules: terms.rule.into_iter().collect(),
            });
            terms.common.run("tenant create", async |s| {
                match apply(s, &terms.tenant, &change, ["created", "would create"]).await {
                    Err(error) if if_not_exists && error.code() == Some(ErrorCode::DuplicateResource) => {
                        Ok(differs(&terms.tenant))
                    }
                    created => Ok(created?),
                }
            })
        }
        TenantVerb::Set(SetArgs { remove_owner, remove_rule, terms }) => {
            let rules: BTreeMap<_, _> =
                remove_rule.into_iter().map(|key| (key, String::new())).chain(terms.rule).collect();
            let change = Change::SetTenant(TenantChange {
                name: terms.tenant.clone(),
                added_owners: terms.owner.into_iter().collect(),
                removed_owners: remove_owner.into_iter().collect(),
                contact: terms.contact,
                rules,
            });
            terms.common.run("tenant set", async |s| {
                Ok(apply(s, &terms.tenant, &change, ["changed", "would change"]).await?)
            })
        }
        TenantVerb::Delete(args) => {
            args.common.clone().run("tenant delete", async |s| delete(s, &args.tenant).await)
        }
    }
}

const COLUMNS: &[Column] = &[
    col("TENANT", "tenant"),
    col("PREFIX", "prefix"),
    col("OWNERS", "owners"),
    col("TOPICS", "topics"),
    col("PARTITIONS", "partitions"),
    col("VIOLATIONS", "violation_count"),
    col("CONTACT", "contact"),
];

fn item(report: &TenantReport) -> Value {
    let Tenant { name, prefix, owners, contact, rules } = &report.tenant;
    json!({
        "tenant": name,
        "prefix": prefix,
        "owners": owners,
        "contact": contact,
        "rules": rules,
        "topics": report.topics,
        "partitions": report.partitions,
        "violation_count": report.violation_count,
        "violations": report.violations,
    })
}

fn violation_lines(report: &TenantReport) -> impl Iterator<Item = String> {
    let unlisted = report.violation_count.saturating_sub(report.violations.len());
    let more = (unlisted > 0).then(|| format!("and {unlisted} more in tenant {}", report.tenant.name));
    report.violations.iter().cloned().chain(more).map(|line| format!("violation: {line}"))
}

fn text(lines: impl Iterator<Item = String>) -> String {
    lines.map(|line| escape(&line) + "\n").collect()
}

async fn list(session: &Session) -> Result<Outcome, Failure> {
    let overview =
        governance::describe(&session.cluster, &DescribeRequest { tenant: None, with_usage: true }).await?;
    Ok(Outcome::table(COLUMNS, overview.tenants.iter().map(item).collect()))
}

async fn describe(session: &Session, name: &str) -> Result<Outcome, Failure> {
    let mut overview = governance::describe(
        &session.cluster,
        &DescribeRequest { tenant: Some(name.to_owned()), with_usage: true },
    )
    .await?;
    let Some(report) = overview.tenants.pop() else {
        if name == DEFAULT_TENANT {
            return Ok(
                Outcome::table(COLUMNS, Vec::new()).text(format!("tenant {DEFAULT_TENANT} has no rules\n"))
            );
        }
        let or_hidden = if overview.is_complete { "" } else { ", or you do not own it" };
        return Err(Failure::new("RESOURCE_NOT_FOUND", format!("tenant {name} does not exist{or_hidden}")));
    };
    let Tenant { prefix, owners, contact, rules, .. } = &report.tenant;
    let usage = format!("{}, {}", plural(report.topics, "topic"), plural(report.partitions, "partition"));
    let owners = owners.iter().cloned().collect::<Vec<_>>().join(" ");
    let fields =
        [("tenant", name), ("prefix", prefix), ("owners", &owners), ("contact", contact), ("uses", &usage)];
    let fields = fields
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(label, value)| format!("{label}: {value}"));
    let rules = rules.iter().map(|(key, text)| format!("rule: {}", show_rule(key, text)));
    Ok(Outcome::table(COLUMNS, vec![item(&report)])
        .text(text(fields.chain(rules).chain(violation_lines(&report)))))
}

fn differs(name: &str) -> Outcome {
    let mut outcome = Outcome::default();
    let line = format!("tenant {name} exists, but differs; `ottla tenant set` changes it");
    outcome.done(&escape(&line), json!({ "tenant": name, "changed": false }));
    outcome
}

/// `verbs` describe the change and its dry run.
async fn apply(
    session: &Session,
    name: &str,
    change: &Change,
    verbs: [&str; 2],
) -> Result<Outcome, ClientError> {
    const COLUMNS: &[Column] = &[col("TENANT", "tenant"), col("CHANGED", "changed")];
    let is_dry_run = session.common.dry_run;
    let report = governance::change(&session.cluster, change.clone(), is_dry_run).await?;
    let violations: Vec<&String> = report.tenants.iter().flat_map(|tenant| &tenant.violations).collect();
    let unlisted = report.unlisted_closed_topics;
    let item = json!({
        "tenant": name,
        "changed": !is_dry_run,
        "violations": violations,
        "closed_topics": report.closed_topics,
        "unlisted_closed_topics": unlisted,
    });
    let closed = report
        .closed_topics
        .iter()
        .map(|topic| format!("{topic} has had no ACL, so every client could use it; under the tenant, clients other than its owners need an ACL"))
        .chain((unlisted > 0).then(|| format!("the same holds for {}", plural(unlisted, "more topic"))));
    let lines = std::iter::once(format!("{} tenant {name}", verbs[usize::from(is_dry_run)]));
    Ok(Outcome::table(COLUMNS, vec![item])
        .text(text(lines.chain(report.tenants.iter().flat_map(violation_lines)).chain(closed))))
}

async fn delete(session: &Session, name: &str) -> Result<Outcome, Failure> {
    let change = Change::DeleteTenant { name: name.to_owned() };
    let acls = governance::change(&session.cluster, change.clone(), true).await?.deleted_acls;
    let subject = format!("tenant {name} and {} of its owners", plural(acls, "ACL"));
    let mut plan = Plan::new(format!("delete tenant {name}"));
    plan.destroys(format!("Its rules end, and its owners lose {}.", plural(acls, "ACL")));
    let is_confirmed = session.approve(&plan)?;
    if is_confirmed {
        governance::change(&session.cluster, change, false).await?;
    }
    let mut outcome = Outcome::default();
    let line = format!("{} {subject}", if is_confirmed { "deleted" } else { "would delete" });
    outcome.done(&line, json!({ "tenant": name, "deleted": is_confirmed, "acls": acls }));
    Ok(outcome)
}

#[test]
fn only_the_values_of_settings_have_units() {
    for (text, expected) in [
        ("retention.ms=1h..30d", "3600000..2592000000"),
        ("retention.bytes=1KiB..unlimited", "1024..-1"),
        ("default.retention.ms=7d", "604800000"),
        ("cleanup.policy=delete,compact", "delete,compact"),
        ("name=1h..unlimited", "1h..unlimited"),
    ] {
        assert_eq!(rule(text).unwrap().1, expected);
    }
    assert!(rule("retention.ms=1GiB..").is_err() && rule("partitions=").is_err());
}
