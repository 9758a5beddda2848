//! Authorization. Kafka's ACLs know no subjects, so each subject is judged as its topic ([`Subject::topic`]).
//!
//! A user who may read a version may also read the versions that it refers to, because the schema is unusable without them. In turn,
//! adding a reference to a version requires permission to read it.

use std::collections::HashSet;
use std::sync::Arc;

use security::acl::Operation;

use crate::context::{Permissions, Resource};
use crate::error::{Error, Quoted};
use crate::index::Index;
use crate::subject::Subject;
use crate::version::Version;

#[derive(Clone, Copy)]
pub(crate) struct Access<'a> {
    pub(crate) index: &'a Index,
    pub(crate) permissions: &'a dyn Permissions,
}

/// Returns the resource of a subject, or the cluster for a context.
fn resource(scope: &Subject) -> Resource<'_> {
    if scope.is_context() { Resource::Cluster } else { Resource::Topic(scope.topic()) }
}

fn denial(operations: &str, scope: &Subject) -> Error {
    let resource = match resource(scope) {
        Resource::Topic(topic) => format!("the topic {}", Quoted(topic)),
        Resource::Cluster => "the cluster".to_owned(),
    };
    Error::forbidden(format!("access to {scope} is denied: this call needs {operations} on {resource}"))
}

impl<'a> Access<'a> {
    pub(crate) fn require(self, operation: Operation, scope: &Subject) -> Result<(), Error> {
        if self.permissions.allows(operation, resource(scope)) {
            return Ok(());
        }
        Err(denial(operation.title(), scope))
    }

    pub(crate) fn may_describe(self, scope: &Subject) -> bool {
        self.permissions.allows_quietly(Operation::Describe, resource(scope))
    }

    /// Returns the operation that lets the caller read all versions of a subject.
    fn reading_operation(self, subject: &Subject) -> Option<Operation> {
        let is_allowed =
            |operation: &Operation| self.permissions.allows_quietly(*operation, resource(subject));
        [Operation::Read, Operation::Write].into_iter().find(is_allowed)
    }

    pub(crate) fn may_read(self, subject: &Subject) -> bool {
        self.reading_operation(subject).is_some()
    }

    pub(crate) fn require_read(self, subject: &Subject) -> Result<(), Error> {
        let operation = self.reading_operation(subject).unwrap_or(Operation::Read);
        if self.permissions.allows(operation, resource(subject)) {
            return Ok(());
        }
        Err(denial("Read or Write", subject))
    }

    /// Requires access to a subject, or else to a referrer of one of its versions. A version that does not exist has none, so the
    /// error does not reveal whether it exists.
    pub(crate) fn require_version(
        self,
        subject: &Subject,
        version: Option<&'a Arc<Version>>,
    ) -> Result<(), Error> {
        let referrer = version.filter(|_| !self.may_read(subject)).and_then(|it| self.first_referred([it]));
        self.require_read(referrer.map_or(subject, |(_, referrer)| &referrer.subject)).map_err(Error::miss)
    }

    /// Returns one of the versions of a schema that the caller may read. `owner` is the one to report if there is none.
    pub(crate) fn require_any(
        self,
        owner: &'a Version,
        versions: impl Iterator<Item = &'a Arc<Version>> + Clone,
    ) -> Result<&'a Version, Error> {
        let direct = versions.clone().find(|it| self.may_read(&it.subject)).map(|it| (&**it, &**it));
        let (version, granting) = direct.or_else(|| self.first_referred(versions)).unwrap_or((owner, owner));
        match self.require_read(&granting.subject) {
            Ok(()) => Ok(version),
            // The message must not name the subjects, which the caller may not be allowed to list.
            Err(_) => Err(Error::forbidden(
                "access to the schema is denied: this call needs Read or Write on the topic of a subject that has \
                 the schema or refers to it",
            )
            .miss()),
        }
    }

    /// Returns the first of `versions` that a readable version refers to, directly or indirectly, and that referrer.
    pub(crate) fn first_referred(
        self,
        versions: impl IntoIterator<Item = &'a Arc<Version>>,
    ) -> Option<(&'a Version, &'a Version)> {
        let mut visited = HashSet::new();
        for version in versions {
            let mut pending = vec![version];
            while let Some(target) = pending.pop() {
                for referrer in self.index.referrers(target).filter(|it| visited.insert(Arc::as_ptr(it))) {
                    if self.may_read(&referrer.subject) {
                        return Some((version, referrer));
                    }
                    pending.push(referrer);
                }
            }
        }
        None
    }
}
