//! Creates and deletes ACLs. A deletion removes exactly the ACLs that were shown.

use std::collections::HashSet;

use plans::acl::{AclChange, describe};
use security::acl::{Acl, CLUSTER_NAME, HostPattern, PatternType, Permission, ResourceType};
use serde_json::json;

use super::{Rule, words};
use crate::answer::{Failure, Page};
use crate::command::Command;
use crate::missing::Missing;
use crate::pages::access_plan;
use crate::user::User;

/// Maximum number of ACLs per request.
const RULES_MAX: usize = 1000;

pub(crate) async fn create(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    apply(user, Verb::Add, &rules).await
}

pub(crate) async fn delete(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    apply(user, Verb::Remove, &rules).await
}

pub(crate) async fn preview_creation(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    preview(user, Verb::Add, &rules).await
}

pub(crate) async fn preview_deletion(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    preview(user, Verb::Remove, &rules).await
}

async fn plan(user: &User, verb: Verb, rules: &[Rule]) -> Result<AclChange, Failure> {
    if rules.is_empty() || rules.len() > RULES_MAX {
        return Err(Failure::bad(format!("{} ACLs: send 1 to {RULES_MAX} at once", rules.len())));
    }
    let acls = rules.iter().map(parse).collect::<Result<Vec<Acl>, _>>()?;
    let change = match verb {
        Verb::Add => plans::acl::creation(&user.controllers, acls).await?,
        Verb::Remove => {
            let shown: HashSet<&Acl> = acls.iter().collect();
            plans::acl::deletion(&user.controllers, &|acl| shown.contains(acl), &acls).await?
        }
    };
    access_plan::check(&change.plan)?;
    Ok(change)
}

async fn preview(user: &User, verb: Verb, rules: &[Rule]) -> Result<Page, Failure> {
    let change = plan(user, verb, rules).await?;
    Ok(access_plan::preview(
        &change.plan,
        json!({ "access": change.access }),
        command(user, verb, &change.acls),
    ))
}

async fn apply(user: &User, verb: Verb, rules: &[Rule]) -> Result<Page, Failure> {
    let change = plan(user, verb, rules).await?;
    let applied = change.apply(&user.controllers).await?;
    let mut missing = Missing::default();
    let mut changed = 0;
    for (acl, result) in change.acls.iter().zip(applied.results) {
        match result {
            Ok(()) => changed += 1,
            // Nothing was changed, so fail the whole request.
            Err(error) if change.acls.len() == 1 => return Err(error.into()),
            Err(error) => missing.add(describe(acl), Failure::from(error)),
        }
    }
    let mut body =
        json!({ "done": missing.is_empty(), "access": applied.access, "warnings": change.plan.warnings });
    body[if matches!(verb, Verb::Add) { "created" } else { "deleted" }] = changed.into();
    Ok(Page::new(body, command(user, verb, &change.acls), missing))
}

#[derive(Clone, Copy, Debug)]
enum Verb {
    Add,
    Remove,
}

fn parse(rule: &Rule) -> Result<Acl, Failure> {
    let resource_type = words::resource(&rule.kind).ok_or_else(|| {
        Failure::bad(format!("kind: {:?} is invalid, expected topic, group, cluster …", rule.kind))
    })?;
    let operation = words::operation(&rule.operation).ok_or_else(|| {
        Failure::bad(format!(
            "operation: {:?} is invalid, expected read, write, everything …",
            rule.operation
        ))
    })?;
    let principal = rule.principal.parse().map_err(|_| {
        Failure::bad(format!("principal: {:?}: expected TYPE:NAME, such as User:alice", rule.principal))
    })?;
    let name = match (resource_type, rule.name.as_str()) {
        (ResourceType::Cluster, "") => CLUSTER_NAME,
        (_, "") => {
            return Err(Failure::bad(format!(
                "name: the name of the {} is missing; * matches all",
                rule.kind
            )));
        }
        (_, name) => name,
    };
    Ok(Acl {
        resource_type,
        resource_name: name.into(),
        pattern_type: if rule.is_prefix { PatternType::Prefixed } else { PatternType::Literal },
        principal,
        host: HostPattern::new(&rule.host),
        operation,
        permission: if rule.may { Permission::Allow } else { Permission::Deny },
    })
}

/// Returns the `ottla acl` command without its `--operation` options.
fn options(user: &User, verb: Verb, acl: &Acl) -> Command {
    let command = user.ottla_command(match verb {
        Verb::Add => "acl create",
        Verb::Remove => "acl delete",
    });
    let kind = acl.resource_type.title().to_lowercase();
    let name = &*acl.resource_name;
    let is_prefix = acl.pattern_type == PatternType::Prefixed;
    let resource = match acl.resource_type {
        ResourceType::Cluster => kind,
        _ => format!("{kind}:{name}{}", if is_prefix { "*" } else { "" }),
    };
    let command = command.option("--principal", &acl.principal.to_string()).option("--resource", &resource);
    let looks_like_prefix = !is_prefix && name != "*" && name.ends_with('*');
    let command = if looks_like_prefix { command.with("--literal") } else { command };
    // An option that `acl delete` is not given matches every value.
    let command = match (verb, acl.host.as_str()) {
        (Verb::Add, "*") => command,
        (_, host) => command.option("--host", host),
    };
    match (verb, acl.permission) {
        (_, Permission::Deny) => command.with("--deny"),
        (Verb::Remove, Permission::Allow) => command.with("--allow"),
        (Verb::Add, Permission::Allow) => command,
    }
}

/// Builds the commands. ACLs that differ only in their operation are created by one.
fn command(user: &User, verb: Verb, acls: &[Acl]) -> String {
    let mut calls: Vec<(String, String)> = Vec::new();
    for acl in acls {
        let options = String::from(options(user, verb, acl));
        let operation = format!(" --operation {}", acl.operation.title());
        match calls.iter_mut().find(|(known, _)| matches!(verb, Verb::Add) && *known == options) {
            Some((_, operations)) => operations.push_str(&operation),
            None => calls.push((options, operation)),
        }
    }
    let lines: Vec<String> =
        calls.into_iter().map(|(options, operations)| format!("{options}{operations}")).collect();
    lines.join(" && ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_parsed_and_errors_name_the_field() {
        let with = |field: &str, value: serde_json::Value| {
            let mut body = json!({ "principal": "User:a", "may": true, "operation": "read", "kind": "topic", "name": "t" });
            body[field] = value;
            let rule: Rule = serde_json::from_value(body).map_err(|error| error.to_string())?;
            parse(&rule).map(|acl| describe(&acl)).map_err(|failure| failure.to_string())
        };
        for (field, value, expected) in [
            ("may", json!(false), "denies User:a Read on topic:t"),
            ("is_prefix", json!(true), "allows User:a Read on topic:t*"),
            ("kind", json!("cluster"), "allows User:a Read on cluster"),
            ("operation", json!("All"), "allows User:a All on topic:t"),
        ] {
            assert_eq!(with(field, value), Ok(format!("the ACL that {expected}")));
        }
        for (field, value, description) in [
            ("principal", json!("alice"), "User:alice"),
            ("operation", json!("fly"), "operation: \"fly\""),
            ("kind", json!("moon"), "kind: \"moon\""),
            ("name", json!(""), "the name of the topic is missing"),
            ("color", json!("red"), "unknown field"),
        ] {
            let error = with(field, value).unwrap_err();
            assert!(error.contains(description), "{error}");
        }
    }
}
