//! Access control lists.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use client::admin::acls;
use model::clamp;
use protocol::messages::create_acls::AclCreation;
use protocol::messages::delete_acls::DeleteAclsFilter;
use protocol::messages::describe_acls::DescribeAclsRequest;
use security::acl::{Operation, Permission, ResourceType};

use super::Admin;
use crate::throwable::Throwable;

/// Matches everything, in filters.
const ANY: i8 = 1;

/// An access control entry: allows or denies an operation to a principal on a host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AclEntry {
    pub(crate) principal: String,
    pub(crate) host: String,
    pub(crate) operation: Operation,
    pub(crate) permission: Permission,
}

impl fmt::Display for AclEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { principal, host, operation, permission } = self;
        write!(f, "(principal={principal}, host={host}, operation={operation}, permissionType={permission})")
    }
}

/// A resource pattern to which ACLs apply.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pattern {
    pub(crate) resource_type: ResourceType,
    pub(crate) name: String,
    pub(crate) kind: PatternKind,
}

/// A filter for patterns. Unlike a pattern, it may be of kind `ANY` or `MATCH`.
pub(crate) type PatternFilter = Pattern;

/// The protocol code of a pattern type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PatternKind(i8);

const PATTERN_KINDS: [&str; 5] = ["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"];

impl PatternKind {
    pub(crate) const UNKNOWN: Self = Self(0);
    pub(crate) const LITERAL: Self = Self(3);

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        let index = PATTERN_KINDS.iter().position(|kind| kind.eq_ignore_ascii_case(name))?;
        i8::try_from(index).ok().map(Self)
    }

    /// Returns whether an ACL can have this kind. The other kinds are only for filters.
    pub(crate) fn is_specific(self) -> bool {
        self >= Self::LITERAL
    }
}

impl fmt::Display for PatternKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let index = clamp::limit(self.0);
        f.write_str(PATTERN_KINDS.get(index).unwrap_or(&PATTERN_KINDS[0]))
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { resource_type, name, kind } = self;
        write!(f, "ResourcePattern(resourceType={resource_type}, name={name}, patternType={kind})")
    }
}

/// The ACLs of each pattern.
pub(crate) type Acls = BTreeMap<Pattern, BTreeSet<AclEntry>>;

impl Admin {
    /// Returns the ACLs whose pattern matches `filter`, or all ACLs without a filter.
    pub(crate) async fn acls(&self, filter: Option<&PatternFilter>) -> Result<Acls, Throwable> {
        let mut request = DescribeAclsRequest::all();
        if let Some(filter) = filter {
            request.resource_type_filter = filter.resource_type.code();
            request.resource_name_filter = Some(filter.name.as_str().into());
            request.pattern_type_filter = filter.kind.0;
        }
        let resources = acls::describe(&self.cluster, &request).await?;
        let mut acls = Acls::new();
        for resource in resources {
            let Some(resource_type) = ResourceType::from_code(resource.resource_type) else { continue };
            let kind = PatternKind(resource.pattern_type);
            let pattern = Pattern { resource_type, name: resource.resource_name.to_string(), kind };
            let entry = |acl: &protocol::messages::describe_acls::AclDescription| {
                Some(AclEntry {
                    principal: acl.principal.to_string(),
                    host: acl.host.to_string(),
                    operation: Operation::from_code(acl.operation)?,
                    permission: Permission::from_code(acl.permission_type)?,
                })
            };
            acls.entry(pattern).or_default().extend(resource.acls.iter().filter_map(entry));
        }
        Ok(acls)
    }

    pub(crate) async fn create_acls(&self, pattern: &Pattern, entries: &[AclEntry]) -> Result<(), Throwable> {
        let creation = |entry: &AclEntry| AclCreation {
            resource_type: pattern.resource_type.code(),
            resource_name: pattern.name.as_str().into(),
            resource_pattern_type: pattern.kind.0,
            principal: entry.principal.as_str().into(),
            host: entry.host.as_str().into(),
            operation: entry.operation.code(),
            permission_type: entry.permission.code(),
            ..Default::default()
        };
        let results = acls::create(&self.cluster, entries.iter().map(creation).collect()).await?;
        Ok(results.into_iter().collect::<Result<(), _>>()?)
    }

    /// Deletes `entries` from the patterns that match `filter`. An empty set deletes all their entries.
    pub(crate) async fn delete_acls(
        &self,
        filter: &PatternFilter,
        entries: &BTreeSet<AclEntry>,
    ) -> Result<(), Throwable> {
        let filter = |entry: Option<&AclEntry>| DeleteAclsFilter {
            resource_type_filter: filter.resource_type.code(),
            resource_name_filter: Some(filter.name.as_str().into()),
            pattern_type_filter: filter.kind.0,
            principal_filter: entry.map(|entry| entry.principal.as_str().into()),
            host_filter: entry.map(|entry| entry.host.as_str().into()),
            operation: entry.map_or(ANY, |entry| entry.operation.code()),
            permission_type: entry.map_or(ANY, |entry| entry.permission.code()),
            ..Default::default()
        };
        let filters = match entries.is_empty() {
            true => vec![filter(None)],
            false => entries.iter().map(|entry| filter(Some(entry))).collect(),
        };
        acls::delete(&self.cluster, filters).await?;
        Ok(())
    }
}
