//! Changes roles and tenants, together with the ACLs that belong to them.

use std::collections::{BTreeSet, HashSet};

use metadata::{
    ConfigImage, ConfigResource, MetadataImage, MetadataRecord, acl_record, member_record, tenant_record,
};
use model::{ApiError, ErrorCode};
use protocol::records::metadata::remove_access_control_entry_record::RemoveAccessControlEntryRecord;
use security::Principal;
use security::acl::Acl;
use tenancy::api::{Change, TenantChange};
use tenancy::{
    DEFAULT_PREFIX, DEFAULT_TENANT, Rule, Tenant, check_name, is_setting, parse_member, show_rule,
};

use super::create_acls::new_id;
use crate::config_rules::ConfigRules;

const MEMBERSHIPS_MAX: usize = 10_000;
const TENANTS_MAX: usize = 1_000;
const OWNERS_MAX: usize = 20;
/// Bytes in a tenant's owners, contact and rules. Even if JSON escapes each, they fit into the value of a config.
const TENANT_BYTES_MAX: usize = 4_096;

type Records = Result<Vec<MetadataRecord>, ApiError>;

fn invalid(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

fn not_found(message: String) -> ApiError {
    ApiError::new(ErrorCode::ResourceNotFound, message)
}

pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    change: &Change,
    random: fn() -> u128,
) -> Records {
    // Stores or removes a tenant, deletes the `obsolete` ACLs, and creates those of new owners.
    let store = |name: &str, new: Option<&Tenant>, obsolete: Vec<Acl>| {
        let mut records = store_tenant(image, rules, name, new)?;
        let kept = new.map_or_default(Tenant::owner_acls);
        let obsolete: HashSet<Acl> = obsolete.into_iter().filter(|acl| !kept.contains(acl)).collect();
        records.extend(remove_acls(image, |acl| obsolete.contains(acl)));
        let missing = kept.iter().filter(|acl| !image.acls().contains(acl));
        records.extend(missing.map(|acl| acl_record(new_id(image, random), acl).into()));
        Ok(records)
    };
    match change {
        Change::AddMembers { role, members } => set_members(image, role, members, true),
        Change::RemoveMembers { role, members } => set_members(image, role, members, false),
        Change::DeleteRole { role } => delete_role(image, role),
        Change::CreateTenant(tenant) if conflicts_with_existing(image, tenant) => {
            let message = format!("tenant {0} exists; change it with `ottla tenant set {0}`", tenant.name);
            Err(ApiError::new(ErrorCode::DuplicateResource, message))
        }
        Change::CreateTenant(tenant) => store(&tenant.name, Some(tenant), Vec::new()),
        Change::SetTenant(change) => {
            let removed = Tenant { owners: change.removed_owners.clone(), ..existing(image, &change.name)? };
            store(&change.name, changed(image, change)?.as_ref(), removed.owner_acls())
        }
        Change::DeleteTenant { name } => store(name, None, existing(image, name)?.owner_acls()),
    }
}

/// An equal tenant is no conflict, because the request may be a retry, or a script may run again. Nor is one that only lacks owners, whose
/// ACLs a tool may have pruned: the request restores them.
fn conflicts_with_existing(image: &MetadataImage, new: &Tenant) -> bool {
    image.tenants().get(&new.name).is_some_and(|old| {
        let mut old = old.without_revoked_owners(image.acls());
        old.owners.extend(new.owners.iter().cloned());
        old != *new
    })
}

fn existing(image: &MetadataImage, name: &str) -> Result<Tenant, ApiError> {
    check_name("tenant name", name).map_err(invalid)?;
    let built_in = || (name == DEFAULT_TENANT).then(|| Tenant { name: name.to_owned(), ..Tenant::default() });
    image
        .tenants()
        .get(name)
        .cloned()
        .or_else(built_in)
        .ok_or_else(|| not_found(format!("tenant {name} does not exist")))
}

/// Returns the tenant after the change, or `None` if that is the default tenant with nothing to store.
fn changed(image: &MetadataImage, change: &TenantChange) -> Result<Option<Tenant>, ApiError> {
    let mut tenant = existing(image, &change.name)?;
    if let Some(other) = change.removed_owners.iter().find(|owner| !tenant.owners.remove(*owner)) {
        return Err(not_found(format!("{other} is not an owner of tenant {}", tenant.name)));
    }
    let mut tenant = tenant.without_revoked_owners(image.acls());
    tenant.owners.extend(change.added_owners.iter().cloned());
    tenant.contact = change.contact.clone().unwrap_or(tenant.contact);
    for (key, text) in &change.rules {
        if !text.is_empty() {
            tenant.rules.insert(key.clone(), text.clone());
        } else if tenant.rules.remove(key).is_none() {
            return Err(not_found(format!("tenant {} has no rule {key}", tenant.name)));
        }
    }
    Ok((tenant != Tenant { name: DEFAULT_TENANT.to_owned(), ..Tenant::default() }).then_some(tenant))
}

/// Returns the records that add members to a role, or remove them.
pub(super) fn set_members(
    image: &MetadataImage,
    name: &str,
    members: &BTreeSet<String>,
    is_member: bool,
) -> Records {
    check_name("role name", name).map_err(invalid)?;
    let (roles, role, mut records) = (&image.acls().roles, Principal::new(Principal::ROLE, name), Vec::new());
    for text in members {
        let member = parse_member(text, &[Principal::USER, Principal::GROUP]).map_err(invalid)?;
        match (roles.has_member(&role, &member), is_member) {
            (true, true) => {}
            // A misspelled name would otherwise look like a successful revocation.
            (false, false) => return Err(not_found(format!("{member} is not a member of role {name}"))),
            _ => records.push(member_record(name, &member, is_member)),
        }
    }
    if is_member && roles.count() + records.len() > MEMBERSHIPS_MAX {
        let message = format!(
            "a cluster may have {MEMBERSHIPS_MAX} role memberships; add groups instead of single users"
        );
        return Err(ApiError::new(ErrorCode::PolicyViolation, message));
    }
    Ok(records)
}

/// Removes everything that names the role, so that a later role of the same name starts without permissions.
fn delete_role(image: &MetadataImage, name: &str) -> Records {
    let role = Principal::new(Principal::ROLE, name);
    let mut records: Vec<MetadataRecord> =
        image.acls().roles.members(&role).map(|member| member_record(name, member, false)).collect();
    records.extend(remove_acls(image, |acl| acl.principal == role));
    for mut tenant in image.tenants().iter().cloned() {
        if tenant.owners.remove(&role.to_string()) {
            records.push(tenant_record(&tenant.name, Some(&tenant)));
        }
    }
    if records.is_empty() { Err(not_found(format!("role {name} does not exist"))) } else { Ok(records) }
}

fn remove_acls(
    image: &MetadataImage,
    is_removed: impl Fn(&Acl) -> bool,
) -> impl Iterator<Item = MetadataRecord> {
    let removed = image.acls().iter().filter(move |(_, acl)| is_removed(acl));
    removed.map(|(id, _)| {
        RemoveAccessControlEntryRecord { id, ..RemoveAccessControlEntryRecord::default() }.into()
    })
}

/// Returns the record that stores a tenant or removes it, without the owners' ACLs.
pub(super) fn store_tenant(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    name: &str,
    tenant: Option<&Tenant>,
) -> Records {
    if let Some(tenant) = tenant {
        check_tenant(image, rules, tenant).map_err(invalid)?;
    }
    Ok(vec![tenant_record(name, tenant)])
}

fn check_tenant(image: &MetadataImage, rules: &dyn ConfigRules, tenant: &Tenant) -> Result<(), String> {
    let Tenant { name, prefix, owners, contact, .. } = tenant;
    check_name("tenant name", name)?;
    let texts = tenant.rules.iter().flat_map(|(key, text)| [key, text]).chain(owners).chain([contact]);
    if owners.len() > OWNERS_MAX || texts.map(|text| text.len() + 1).sum::<usize>() > TENANT_BYTES_MAX {
        return Err(format!(
            "a tenant may have {OWNERS_MAX} owners, and {TENANT_BYTES_MAX} bytes of owners, contact and rules"
        ));
    }
    match image.tenants().get(name) {
        _ if name == DEFAULT_TENANT && (!prefix.is_empty() || !owners.is_empty()) => {
            return Err(format!("tenant {DEFAULT_TENANT} has no prefix and no owners"));
        }
        _ if name == DEFAULT_TENANT => {}
        Some(old) if old.prefix != *prefix => {
            return Err(format!("tenant {name} exists with the prefix {}", old.prefix));
        }
        Some(_) => {}
        None if image.tenants().count() >= TENANTS_MAX => {
            return Err(format!("a cluster may have {TENANTS_MAX} tenants"));
        }
        None => image.tenants().check_prefix(prefix, &rules.reserved_topics())?,
    }
    for owner in owners {
        parse_member(owner, &[Principal::USER, Principal::GROUP, Principal::ROLE])?;
    }
    tenant.rules.iter().try_for_each(|(key, text)| check_rule(rules, tenant, key, text))
}

fn check_rule(rules: &dyn ConfigRules, tenant: &Tenant, key: &str, text: &str) -> Result<(), String> {
    let invalid = |reason: &str| format!("invalid rule {}: {reason}", show_rule(key, text));
    let Some(setting) = key.strip_prefix(DEFAULT_PREFIX).or(is_setting(key).then_some(key)) else {
        return Rule::parse(key, text).map(drop);
    };
    let none = ConfigImage::default();
    let Some(broker_default) = rules.topic_value(&none, &none, setting) else {
        return Err(invalid(&format!(
            "{setting} is not a topic setting; the other rules are name, partitions, replicas, partitions.total, deletable and except"
        )));
    };
    let validate = |value: &str| {
        rules
            .validate(&ConfigResource::topic(""), setting, Some(value))
            .map_err(|error| invalid(&error.message.unwrap_or_default()))
    };
    match Rule::parse(key, text)? {
        Rule::Range(..) if !broker_default.is_empty() && broker_default.parse::<f64>().is_err() => {
            Err(invalid("the setting is not a number, so list the allowed values with commas"))
        }
        Rule::OneOf(values) => values.iter().try_for_each(|value| validate(value)),
        Rule::Value(value) => match tenant.rules.get(setting) {
            Some(limit) if !Rule::parse(setting, limit)?.allows(setting, &value) => {
                Err(invalid(&format!("it breaks the rule {}", show_rule(setting, limit))))
            }
            _ => validate(&value),
        },
        Rule::Range(..) | Rule::Pattern(_) => Ok(()),
    }
}
