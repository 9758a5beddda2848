//! Filters that select ACLs to describe or delete.

use std::sync::Arc;

use super::{Acl, Operation, PatternType, Permission, ResourceType, WILDCARD};

/// An ACL filter. A field that is `None` or `Patterns::Any` matches everything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    resource_type: Option<ResourceType>,
    resource_name: Option<Arc<str>>,
    patterns: Patterns,
    principal: Option<Arc<str>>,
    host: Option<Arc<str>>,
    operation: Option<Operation>,
    permission: Option<Permission>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Patterns {
    Any,
    /// Every pattern that applies to the named resource: literal, prefixed or wildcard.
    Match,
    Of(PatternType),
}

/// A filter has an unknown code, either in its resource pattern or in its access control entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownFilter {
    #[error("Unknown patternFilter.")]
    Pattern,
    #[error("Unknown entryFilter.")]
    Entry,
}

const ANY: i8 = 1;
const MATCH: i8 = 2;

impl AclFilter {
    /// Builds a filter from Kafka's codes. `resource` is the type, name and pattern type; `entry` is the
    /// principal, host, operation and permission.
    ///
    /// # Errors
    /// When a code is unknown.
    pub fn new(
        resource: (i8, Option<&str>, i8),
        entry: (Option<&str>, Option<&str>, i8, i8),
    ) -> Result<Self, UnknownFilter> {
        let ((resource_type, resource_name, patterns), (principal, host, operation, permission)) =
            (resource, entry);
        let patterns = match patterns {
            ANY => Patterns::Any,
            MATCH => Patterns::Match,
            other => Patterns::Of(PatternType::from_code(other).ok_or(UnknownFilter::Pattern)?),
        };
        Ok(Self {
            resource_type: known(resource_type, ResourceType::from_code, UnknownFilter::Pattern)?,
            resource_name: resource_name.map(Arc::from),
            patterns,
            principal: principal.map(Arc::from),
            host: host.map(Arc::from),
            operation: known(operation, Operation::from_code, UnknownFilter::Entry)?,
            permission: known(permission, Permission::from_code, UnknownFilter::Entry)?,
        })
    }

    #[must_use]
    pub fn matches(&self, acl: &Acl) -> bool {
        self.resource_type.is_none_or(|wanted| wanted == acl.resource_type)
            && self.matches_pattern(acl)
            && self.principal.as_ref().is_none_or(|wanted| is_principal(wanted, acl))
            && self.host.as_ref().is_none_or(|wanted| **wanted == *acl.host.as_str())
            && self.operation.is_none_or(|wanted| wanted == acl.operation)
            && self.permission.is_none_or(|wanted| wanted == acl.permission)
    }

    /// Returns the resource name that every matching ACL has, if the filter fixes it.
    #[must_use]
    pub fn exact_resource_name(&self) -> Option<&str> {
        self.resource_name.as_deref().filter(|_| !matches!(self.patterns, Patterns::Match))
    }

    fn matches_pattern(&self, acl: &Acl) -> bool {
        if let Patterns::Of(wanted) = self.patterns
            && wanted != acl.pattern_type
        {
            return false;
        }
        let Some(name) = &self.resource_name else { return true };
        match (self.patterns, acl.pattern_type) {
            (Patterns::Match, PatternType::Literal) => {
                *name == acl.resource_name || *acl.resource_name == *WILDCARD
            }
            (Patterns::Match, PatternType::Prefixed) => name.starts_with(&*acl.resource_name),
            _ => *name == acl.resource_name,
        }
    }
}

fn known<T>(
    code: i8,
    from_code: impl Fn(i8) -> Option<T>,
    unknown: UnknownFilter,
) -> Result<Option<T>, UnknownFilter> {
    if code == ANY { Ok(None) } else { from_code(code).map(Some).ok_or(unknown) }
}

/// Compares `Type:name` with the ACL's principal without formatting it.
fn is_principal(text: &str, acl: &Acl) -> bool {
    let name = text.strip_prefix(&*acl.principal.kind).and_then(|rest| rest.strip_prefix(':'));
    name == Some(&*acl.principal.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;
    use crate::acl::HostPattern;

    #[test]
    fn match_finds_every_pattern_that_stands_for_the_name() {
        let acl = |name: &str, pattern_type| Acl {
            resource_type: ResourceType::Topic,
            resource_name: name.into(),
            pattern_type,
            principal: Principal::user("a"),
            host: HostPattern::any(),
            operation: Operation::Read,
            permission: Permission::Allow,
        };
        let acls = [
            acl("orders", PatternType::Literal),
            acl("ord", PatternType::Prefixed),
            acl("*", PatternType::Literal),
            acl("ord", PatternType::Literal),
        ];
        let found = |name, patterns| {
            let filter = AclFilter::new((1, name, patterns), (Some("User:a"), None, 1, 3)).unwrap();
            acls.iter().map(|acl| u8::from(filter.matches(acl))).collect::<Vec<_>>()
        };
        assert_eq!(found(Some("orders"), MATCH), [1, 1, 1, 0]);
        assert_eq!(found(Some("ord"), ANY), [0, 1, 0, 1]);
        assert_eq!(found(Some("ord"), 4), [0, 1, 0, 0]);
        assert_eq!(found(None, MATCH), [1, 1, 1, 1]);
        assert_eq!(AclFilter::new((9, None, 1), (None, None, 1, 1)), Err(UnknownFilter::Pattern));
        assert_eq!(AclFilter::new((1, None, 1), (None, None, 99, 1)), Err(UnknownFilter::Entry));
    }
}
