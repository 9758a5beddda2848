//! Creates and deletes ACLs. A deletion removes exactly the ACLs that were shown.

use client::admin::acls;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;
use security::Principal;
use security::acl::{CLUSTER_NAME, Operation, PatternType, Permission, ResourceType};
use serde_json::json;

use super::{Rule, words};
use crate::answer::{Failure, Page};
use crate::command::Command;
use crate::missing::Missing;
use crate::user::User;

/// Maximum number of ACLs per request.
const RULES_MAX: usize = 1000;

pub(crate) async fn create(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    let rules = checked(&rules)?;
    let creations = rules.iter().map(CheckedRule::creation).collect();
    let mut missing = Missing::default();
    for (rule, created) in rules.iter().zip(acls::create(&user.controllers, creations).await?) {
        match created {
            Ok(()) => {}
            // Nothing was created, so fail the whole request.
            Err(error) if rules.len() == 1 => return Err(error.into()),
            Err(error) => missing.add(rule.text(), Failure::from(error)),
        }
    }
    Ok(Page::new(json!({ "done": missing.is_empty() }), command(user, Verb::Add, &rules), missing))
}

pub(crate) async fn delete(user: &User, rules: Vec<Rule>) -> Result<Page, Failure> {
    let rules = checked(&rules)?;
    let filters = rules.iter().map(CheckedRule::filter).collect();
    let deleted = acls::delete(&user.controllers, filters).await?;
    let body = json!({ "done": !deleted.is_empty(), "deleted": deleted.len() });
    Ok(Page::new(body, command(user, Verb::Remove, &rules), Missing::default()))
}

/// Returns the equivalent command without changing anything.
pub(crate) fn preview_creation(user: &User, rules: &[Rule]) -> Result<Page, Failure> {
    preview(user, Verb::Add, rules)
}

/// Returns the equivalent command without changing anything.
pub(crate) fn preview_deletion(user: &User, rules: &[Rule]) -> Result<Page, Failure> {
    preview(user, Verb::Remove, rules)
}

fn preview(user: &User, verb: Verb, rules: &[Rule]) -> Result<Page, Failure> {
    let rules = checked(rules)?;
    let description: Vec<String> = rules.iter().map(CheckedRule::text).collect();
    Ok(Page::new(json!({ "rules": description }), command(user, verb, &rules), Missing::default()))
}

#[derive(Clone, Copy, Debug)]
enum Verb {
    Add,
    Remove,
}

/// A validated rule.
#[derive(Debug)]
struct CheckedRule<'a> {
    rule: &'a Rule,
    kind: ResourceType,
    operation: Operation,
}

fn checked(rules: &[Rule]) -> Result<Vec<CheckedRule<'_>>, Failure> {
    if rules.is_empty() || rules.len() > RULES_MAX {
        return Err(Failure::bad(format!("{} ACLs: send 1 to {RULES_MAX} at once", rules.len())));
    }
    rules.iter().map(CheckedRule::new).collect()
}

impl<'a> CheckedRule<'a> {
    fn new(rule: &'a Rule) -> Result<Self, Failure> {
        let kind = words::resource(&rule.kind).ok_or_else(|| {
            Failure::bad(format!("kind: {:?} is invalid, expected topic, group, cluster …", rule.kind))
        })?;
        let operation = words::operation(&rule.operation).ok_or_else(|| {
            Failure::bad(format!(
                "operation: {:?} is invalid, expected read, write, everything …",
                rule.operation
            ))
        })?;
        if rule.principal.parse::<Principal>().is_err() {
            let description =
                format!("principal: {:?}: expected TYPE:NAME, such as User:alice", rule.principal);
            return Err(Failure::bad(description));
        }
        if rule.name.is_empty() && kind != ResourceType::Cluster {
            return Err(Failure::bad(format!(
                "name: the name of the {} is missing; * matches all",
                rule.kind
            )));
        }
        Ok(Self { rule, kind, operation })
    }

    fn name(&self) -> &str {
        if self.kind == ResourceType::Cluster { CLUSTER_NAME } else { &self.rule.name }
    }

    fn pattern(&self) -> PatternType {
        if self.rule.is_prefix { PatternType::Prefixed } else { PatternType::Literal }
    }

    fn creation(&self) -> AclCreation {
        let permission = if self.rule.may { Permission::Allow } else { Permission::Deny };
        AclCreation {
            resource_type: self.kind.code(),
            resource_name: self.name().into(),
            resource_pattern_type: self.pattern().code(),
            principal: (&*self.rule.principal).into(),
            host: (&*self.rule.host).into(),
            operation: self.operation.code(),
            permission_type: permission.code(),
            ..AclCreation::default()
        }
    }

    /// Returns a filter that matches exactly this ACL.
    fn filter(&self) -> DeleteAclsFilter {
        let acl = self.creation();
        DeleteAclsFilter {
            resource_type_filter: acl.resource_type,
            resource_name_filter: Some(acl.resource_name),
            pattern_type_filter: acl.resource_pattern_type,
            principal_filter: Some(acl.principal),
            host_filter: Some(acl.host),
            operation: acl.operation,
            permission_type: acl.permission_type,
            ..DeleteAclsFilter::default()
        }
    }

    fn text(&self) -> String {
        let Rule { principal, may, kind, is_prefix, host, .. } = self.rule;
        let verb = if *may { "may" } else { "may not" };
        let operation = match self.operation {
            Operation::All => "do everything",
            other => words::of_operation(other.code()),
        };
        let of = match (self.kind, self.name()) {
            (ResourceType::Cluster, _) => "the cluster".to_owned(),
            (_, "*") => format!("every {kind}"),
            (_, name) if *is_prefix => format!("every {kind} that begins with {name}"),
            (_, name) => format!("{kind} {name}"),
        };
        let from = if host == "*" { String::new() } else { format!(" from {host}") };
        format!("{principal} {verb} {operation}: {of}{from}")
    }

    /// Returns the `ottla acl` command without its `--operation` options.
    fn options(&self, user: &User, verb: Verb) -> Command {
        let command = user.ottla_command(match verb {
            Verb::Add => "acl create",
            Verb::Remove => "acl delete",
        });
        let (kind, name) = (self.kind.title().to_lowercase(), self.name());
        let resource = match self.kind {
            ResourceType::Cluster => kind,
            _ => format!("{kind}:{name}{}", if self.rule.is_prefix { "*" } else { "" }),
        };
        let command = command.option("--principal", &self.rule.principal).option("--resource", &resource);
        let looks_like_prefix = !self.rule.is_prefix && name != "*" && name.ends_with('*');
        let command = if looks_like_prefix { command.with("--literal") } else { command };
        // An option that `acl delete` is not given matches every value.
        let command = match (verb, &*self.rule.host) {
            (Verb::Add, "*") => command,
            (_, host) => command.option("--host", host),
        };
        match (verb, self.rule.may) {
            (_, false) => command.with("--deny"),
            (Verb::Remove, true) => command.with("--allow"),
            (Verb::Add, true) => command,
        }
    }
}

/// Builds the commands. Rules that differ only in their operation are created by one.
fn command(user: &User, verb: Verb, rules: &[CheckedRule<'_>]) -> String {
    let mut calls: Vec<(String, String)> = Vec::new();
    for rule in rules {
        let options = String::from(rule.options(user, verb));
        let operation = format!(" --operation {}", rule.operation.title());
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

    fn rule(body: serde_json::Value) -> Result<String, String> {
        let rule: Rule = serde_json::from_value(body).map_err(|error| error.to_string())?;
        CheckedRule::new(&rule).map(|rule| rule.text()).map_err(|failure| failure.to_string())
    }

    #[test]
    fn rules_are_summarized_and_errors_name_the_field() {
        let good =
            json!({ "principal": "User:a", "may": true, "operation": "read", "kind": "topic", "name": "t" });
        let with = |field: &str, value: serde_json::Value| {
            let mut changed = good.clone();
            changed[field] = value;
            rule(changed)
        };
        assert_eq!(rule(good.clone()).as_deref(), Ok("User:a may read: topic t"));
        assert_eq!(
            with("is_prefix", true.into()).as_deref(),
            Ok("User:a may read: every topic that begins with t")
        );
        assert_eq!(with("kind", "cluster".into()).as_deref(), Ok("User:a may read: the cluster"));
        assert_eq!(with("operation", "All".into()).as_deref(), Ok("User:a may do everything: topic t"));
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
