//! Copies ACLs, roles and quotas, and reports SCRAM users, whose passwords cannot be copied.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::governance::{self, Change, Overview};
use client::admin::quotas::Entity;
use client::admin::{acls, mirrors, quotas, users};
use model::ErrorCode;
use plans::Operation;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::describe_client_quotas::EntryData;
use security::acl::{PatternType, Permission, ResourceType};
use security::scram::ScramMechanism;
use serde_json::json;

use super::history::Differences;
use super::{Import, Kind};
use crate::ui::{Failure, Outcome};
use crate::words::plural;

/// Creates the ACLs and role members that are missing in the target. Never deletes any.
pub(super) async fn copy_acls(
    import: &Import<'_>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let there = match acls::all(&import.from).await {
        // A cluster without an authorizer has no ACLs.
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(()),
        found => found?,
    };
    if there.is_empty() {
        return Ok(());
    }
    let here = acls::all(&import.to).await.map_err(|error| Failure {
        message: format!("{} are not copied: {error}", plural(there.len(), "ACL")),
        ..error.into()
    })?;
    let source = governance::all(&import.from).await?;
    let target = governance::all(&import.to).await?;
    if let Some(role) = merged_role(&source, &there, &target, &here) {
        let message = format!(
            "{} are not copied: role {role} differs between the clusters, and merging the two would widen access. \
             Make them equal, or use another name for one",
            plural(there.len(), "ACL")
        );
        return Err(Failure::new("DUPLICATE_RESOURCE", message));
    }
    check_groups(import, &source, &there, outcome).await?;
    if source.tenants.iter().any(|it| !it.tenant.prefix.is_empty() || !it.tenant.rules.is_empty()) {
        outcome
            .note("warning: tenants and their rules are not copied; create them with `ottla tenant create`");
    }
    // Roles come first, because a deny for a role has no effect without its members.
    for (role, members) in source.roles {
        let known: BTreeSet<&String> = target.roles.get(&role).into_iter().flatten().collect();
        for member in &members {
            differences.note(Kind::Acls, format!("{member} in role {role}"), &member, known.get(member));
        }
        let line = format!(
            "{} of role {role} {}",
            plural(members.len(), "member"),
            if import.is_dry_run() { "would be copied" } else { "copied" }
        );
        let item =
            json!({ "kind": "role", "role": role, "members": members, "copied": !import.is_dry_run() });
        governance::change(
            &import.to,
            Change::AddMembers { role, members: members.into_iter().collect() },
            import.is_dry_run(),
        )
        .await?;
        outcome.done(&line, item);
    }
    let marks: BTreeSet<_> = here.iter().map(mark).collect();
    let is_missing =
        |acl: &&AclCreation| differences.note(Kind::Acls, describe(acl), &mark(acl), marks.get(&mark(acl)));
    let missing: Vec<AclCreation> = there.iter().filter(is_missing).cloned().collect();
    if !missing.is_empty() {
        plans::Permission::Cluster(Operation::Alter).refusal(&import.to).await.map_or(Ok(()), Err)?;
    }
    let known = there.len() - missing.len();
    let made = if import.is_dry_run() { missing.len() } else { create(import, missing, outcome).await? };
    let verb = if import.is_dry_run() { "would be copied" } else { "copied" };
    let line = format!("{} {verb}, {known} already existed", plural(made, "ACL"));
    outcome
        .done(&line, json!({ "kind": "acls", "made": made, "known": known, "copied": !import.is_dry_run() }));
    Ok(())
}

/// Returns a role that has members only in one cluster, and allows something only in the other.
fn merged_role<'a>(
    source: &Overview,
    there: &'a [AclCreation],
    target: &Overview,
    here: &'a [AclCreation],
) -> Option<&'a str> {
    let gaining = |one: &Overview, acls: &[AclCreation], other: &Overview, other_acls: &'a [AclCreation]| {
        let known: BTreeSet<_> = acls.iter().map(mark).collect();
        let gained = other_acls
            .iter()
            .filter(|acl| acl.permission_type == Permission::Allow.code() && !known.contains(&mark(acl)));
        let roles: BTreeSet<&str> = gained.filter_map(|acl| acl.principal.strip_prefix("Role:")).collect();
        roles.into_iter().find(|role| {
            let members: BTreeSet<&String> = other.roles.get(*role).into_iter().flatten().collect();
            one.roles.get(*role).into_iter().flatten().any(|member| !members.contains(member))
        })
    };
    gaining(source, there, target, here).or_else(|| gaining(target, here, source, there))
}

/// Fails if a deny applies to a group in the source, and the target does not know its clients' groups.
async fn check_groups(
    import: &Import<'_>,
    source: &Overview,
    acls: &[AclCreation],
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let is_group = |principal: &str| principal.starts_with("Group:");
    let has_group = |role: &str| source.roles.get(role).into_iter().flatten().any(|member| is_group(member));
    let of_groups: Vec<&AclCreation> = acls
        .iter()
        .filter(|acl| is_group(&acl.principal) || acl.principal.strip_prefix("Role:").is_some_and(has_group))
        .collect();
    if of_groups.is_empty()
        || mirrors::reads_groups(&import.to).await? == Some(true)
        || mirrors::reads_groups(&import.from).await? == Some(false)
    {
        return Ok(());
    }
    if let Some(deny) = of_groups.into_iter().find(|acl| is_deny(acl)) {
        let message = format!(
            "{} are not copied: the deny for {} would have no effect, because the target reads no groups from tokens. \
             Set ottla.oauth.groups.claim there, or deny the users themselves",
            plural(acls.len(), "ACL"),
            deny.principal
        );
        return Err(Failure::new("SECURITY_DISABLED", message));
    }
    outcome.note("warning: ACLs for groups allow nothing until the target sets ottla.oauth.groups.claim");
    Ok(())
}

/// Formats an ACL as `allow User:alice Read on Topic orders`.
fn describe(acl: &AclCreation) -> String {
    let permission = if is_deny(acl) { "deny" } else { "allow" };
    let operation = Operation::from_code(acl.operation).map_or("?", Operation::title);
    let kind = ResourceType::from_code(acl.resource_type).map_or("?", ResourceType::title);
    let suffix = if acl.resource_pattern_type == PatternType::Prefixed.code() { "*" } else { "" };
    let host = if *acl.host == *"*" { String::new() } else { format!(" from {}", acl.host) };
    format!("{permission} {} {operation} on {kind} {}{suffix}{host}", acl.principal, acl.resource_name)
}

fn is_deny(acl: &AclCreation) -> bool {
    acl.permission_type == Permission::Deny.code()
}

/// Creates ACLs, and returns how many were created. The denies come first, and nothing is allowed unless they all exist.
async fn create(
    import: &Import<'_>,
    missing: Vec<AclCreation>,
    outcome: &mut Outcome,
) -> Result<usize, Failure> {
    let (denies, allows): (Vec<_>, Vec<_>) = missing.into_iter().partition(is_deny);
    let mut made = denies.len() + allows.len();
    if !denies.is_empty()
        && let Some(error) = acls::create(&import.to, denies).await?.into_iter().find_map(Result::err)
    {
        let message =
            format!("no ACL that allows access is copied, because the target refuses a deny: {error}");
        return Err(Failure { message, ..error.into() });
    }
    if !allows.is_empty() {
        for failed in acls::create(&import.to, allows).await?.into_iter().filter_map(Result::err) {
            made -= 1;
            outcome.fail(failed);
        }
    }
    Ok(made)
}

fn mark(acl: &AclCreation) -> (i8, &str, i8, &str, &str, i8, i8) {
    let (principal, host) = (&*acl.principal, &*acl.host);
    let resource = &*acl.resource_name;
    (
        acl.resource_type,
        resource,
        acl.resource_pattern_type,
        principal,
        host,
        acl.operation,
        acl.permission_type,
    )
}

/// Sets the quotas that differ between source and target.
pub(super) async fn copy_quotas(
    import: &Import<'_>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let here = quotas::describe(&import.to).await?;
    let here: BTreeMap<Entity, &EntryData> = here.iter().map(|known| (entity(known), known)).collect();
    for entry in quotas::describe(&import.from).await? {
        let of = entity(&entry);
        let known = here.get(&of);
        let known =
            |key: &str| known?.values.iter().find(|value| *value.key == *key).map(|value| value.value);
        let names = of.iter().map(|(kind, name)| format!("{kind} {}", name.as_deref().unwrap_or("default")));
        let names = names.collect::<Vec<_>>().join(", ");
        let values = entry.values.iter().filter(|value| {
            let name = format!("quota {}={} of {names}", value.key, value.value);
            differences.note(Kind::Quotas, name, &value.value, known(&value.key).as_ref())
        });
        let values: Vec<(String, Option<f64>)> =
            values.map(|value| (value.key.to_string(), Some(value.value))).collect();
        if values.is_empty() {
            continue;
        }
        if let Err(error) = quotas::alter(&import.to, &of, &values, import.is_dry_run()).await {
            outcome.fail(error);
            continue;
        }
        let text = values.iter().map(|(key, value)| format!("{key}={}", value.unwrap_or_default()));
        let text = text.collect::<Vec<_>>().join(", ");
        let verb = if import.is_dry_run() { "would get" } else { "has" };
        let item = json!({ "kind": "quota", "name": names, "values": text, "copied": !import.is_dry_run() });
        outcome.done(&format!("{names} {verb} {text}"), item);
    }
    Ok(())
}

fn entity(entry: &EntryData) -> Entity {
    let parts = entry.entity.iter();
    let parts =
        parts.map(|part| (part.entity_type.to_string(), part.entity_name.as_ref().map(ToString::to_string)));
    let mut entity: Entity = parts.collect();
    entity.sort();
    entity
}

/// Reports the users that lack credentials in the target. No cluster exposes passwords, so they cannot be
/// copied.
pub(super) async fn report_missing_users(import: &Import<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let here = users::describe(&import.to).await?;
    let here: BTreeMap<_, _> = here.iter().map(|known| (&known.user, known)).collect();
    for there in users::describe(&import.from).await? {
        let known = here.get(&there.user);
        for credential in &there.credential_infos {
            let is_match = |known: &i8| *known == credential.mechanism;
            if known.is_some_and(|known| {
                known.credential_infos.iter().map(|it| it.mechanism).any(|it| is_match(&it))
            }) {
                continue;
            }
            let mechanism =
                ScramMechanism::from_id(credential.mechanism).map_or("SCRAM", ScramMechanism::name);
            let options = format!(" --mechanism {mechanism}{}", import.args.common.same_cluster());
            let command = model::shell::with_operand("ottla user create", &there.user, &options);
            let line = format!(
                "user {} has no password for {mechanism} in the target cluster: {command}",
                there.user
            );
            let item =
                json!({ "kind": "user", "name": &*there.user, "mechanism": mechanism, "copied": false });
            outcome.done(&line, item);
        }
    }
    Ok(())
}
