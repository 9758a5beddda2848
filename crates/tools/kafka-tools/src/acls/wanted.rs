//! Builds the ACLs that a command line refers to.

use std::collections::BTreeSet;

use security::acl::{CLUSTER_NAME, Operation, Permission, ResourceType};

use super::opt;
use crate::admin::{AclEntry, Acls, Pattern, PatternKind};
use crate::end::{Outcome, Stop, usage};
use crate::options::{Opt, Options};
use crate::text::join;
use crate::throwable::Throwable;

/// Like [`wanted`], but requires at least one entry for each resource.
pub(super) fn to_add(options: &Options) -> Outcome<Acls> {
    let kind = pattern_kind(options)?;
    if !kind.is_specific() {
        return usage(format!(
            "A '--resource-pattern-type' value of '{kind}' is not valid when adding acls."
        ));
    }
    let wanted = wanted(options)?;
    if wanted.values().any(BTreeSet::is_empty) {
        return usage(
            "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.",
        );
    }
    Ok(wanted)
}

/// Returns the named resources with their entries. When removing, an empty set of entries means all.
pub(super) fn wanted(options: &Options) -> Outcome<Acls> {
    use Operation as Op;
    let patterns = patterns(options)?;
    if patterns.is_empty() {
        return usage(
            "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or \
             --delegation-token <Delegation Token ID>",
        );
    }
    let mut acls = Acls::new();
    let mut add = |kind: ResourceType, operations: &[Operation]| -> Result<(), Throwable> {
        for pattern in patterns.iter().filter(|pattern| pattern.resource_type == kind) {
            acls.entry(pattern.clone()).or_default().extend(entries(options, operations)?);
        }
        Ok(())
    };
    if options.has(&opt::PRODUCER) {
        add(ResourceType::Topic, &[Op::Write, Op::Describe, Op::Create])?;
        add(ResourceType::TransactionalId, &[Op::Write, Op::Describe])?;
        if options.has(&opt::IDEMPOTENT) {
            add(ResourceType::Cluster, &[Op::IdempotentWrite])?;
        }
    }
    if options.has(&opt::CONSUMER) {
        add(ResourceType::Topic, &[Op::Read, Op::Describe])?;
        add(ResourceType::Group, &[Op::Read])?;
    }
    if options.count(&[opt::PRODUCER, opt::CONSUMER]) == 0 {
        let operations = operations(options)?;
        let kinds: BTreeSet<ResourceType> = patterns.iter().map(|pattern| pattern.resource_type).collect();
        for kind in kinds {
            add(kind, &operations)?;
        }
    }
    check(&acls)?;
    Ok(acls)
}

fn check(acls: &Acls) -> Outcome {
    for (pattern, entries) in acls {
        let known = pattern.resource_type.operations();
        let is_known =
            |entry: &AclEntry| entry.operation == Operation::All || known.contains(&entry.operation);
        if !entries.iter().all(is_known) {
            return refuse_operation(pattern.resource_type);
        }
    }
    Ok(())
}

fn refuse_operation<T>(kind: ResourceType) -> Outcome<T> {
    let known = join([Operation::All].iter().chain(kind.operations()), ", ");
    usage(format!("ResourceType {kind} only supports operations [{known}]"))
}

fn operations(options: &Options) -> Outcome<Vec<Operation>> {
    let mut operations = Vec::new();
    for name in options.all(&opt::OPERATION)? {
        match Operation::from_name(name.trim()) {
            Some(operation) => operations.push(operation),
            None => {
                return refuse_operation(
                    patterns(options)?.first().map_or(ResourceType::Topic, |one| one.resource_type),
                );
            }
        }
    }
    Ok(operations)
}

fn pattern_kind(options: &Options) -> Result<PatternKind, Stop> {
    let name = options.text_or_empty(&opt::RESOURCE_PATTERN_TYPE)?;
    let kind = PatternKind::from_name(name).filter(|kind| *kind != PatternKind::UNKNOWN);
    Ok(kind.ok_or_else(|| {
        let message = format!("Cannot parse argument '{name}' of option {}", opt::RESOURCE_PATTERN_TYPE.name);
        Throwable::new("joptsimple.OptionArgumentConversionException", message)
    })?)
}

/// Returns the resource patterns named on the command line.
pub(super) fn patterns(options: &Options) -> Outcome<Vec<Pattern>> {
    let kind = pattern_kind(options)?;
    let named = [
        (opt::TOPIC, ResourceType::Topic),
        (opt::GROUP, ResourceType::Group),
        (opt::TRANSACTIONAL_ID, ResourceType::TransactionalId),
        (opt::DELEGATION_TOKEN, ResourceType::DelegationToken),
        (opt::USER_PRINCIPAL, ResourceType::User),
    ];
    let mut patterns = Vec::new();
    for (option, resource_type) in named {
        let pattern = |name: &str| Pattern { resource_type, name: name.trim().to_owned(), kind };
        patterns.extend(options.all(&option)?.into_iter().map(pattern));
    }
    if options.has(&opt::IDEMPOTENT) || kind == PatternKind::LITERAL && options.has(&opt::CLUSTER) {
        let name = CLUSTER_NAME.to_owned();
        patterns.push(Pattern { resource_type: ResourceType::Cluster, name, kind: PatternKind::LITERAL });
    }
    Ok(patterns)
}

/// Returns the principals given with `option`, each of which must have the form `type:name`.
pub(super) fn principals(options: &Options, option: &Opt) -> Result<Vec<String>, Throwable> {
    let principal = |text: &str| {
        let text = text.trim();
        if text.split_once(':').is_some_and(|(kind, _)| !kind.is_empty()) {
            return Ok(text.to_owned());
        }
        let message = format!("expected a string in format principalType:principalName but got {text}");
        Err(Throwable::illegal_argument(message))
    };
    options.all(option)?.into_iter().map(principal).collect()
}

fn entries(options: &Options, operations: &[Operation]) -> Result<BTreeSet<AclEntry>, Throwable> {
    let mut entries = BTreeSet::new();
    for (names, hosts, permission) in [
        (opt::ALLOW_PRINCIPAL, opt::ALLOW_HOST, Permission::Allow),
        (opt::DENY_PRINCIPAL, opt::DENY_HOST, Permission::Deny),
    ] {
        let mut hosts = options.all(&hosts)?;
        if hosts.is_empty() {
            hosts.push("*");
        }
        for principal in principals(options, &names)? {
            for host in &hosts {
                entries.extend(operations.iter().map(|operation| AclEntry {
                    principal: principal.clone(),
                    host: host.trim().to_owned(),
                    operation: *operation,
                    permission,
                }));
            }
        }
    }
    Ok(entries)
}
