//! The server's settings and the caller's permissions, as a call sees them.

use std::fmt;

use security::acl::Operation;

/// The circumstances of a call. Unrelated to the registry's contexts, which are namespaces of subjects.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub cluster_id: &'a str,
    /// The server's version.
    pub version: &'a str,
    /// Whether another registry server is writing to the topic. Every change is then refused.
    pub read_only: bool,
    pub permissions: &'a dyn Permissions,
    pub memory: &'a dyn Memory,
}

impl fmt::Debug for Context<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").field("read_only", &self.read_only).finish_non_exhaustive()
    }
}

/// The Kafka resource whose ACLs decide about a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    Topic(&'a str),
    Cluster,
}

/// The caller's permissions.
pub trait Permissions {
    /// Returns whether the operation is allowed, and reports the result to the audit log.
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool;

    /// Returns the same without reporting it, for filtering lists and trying alternatives.
    fn allows_quietly(&self, operation: Operation, resource: Resource<'_>) -> bool;
}

/// The source of a call's working memory.
pub trait Memory {
    /// Raises the call's reservation to `bytes` in total, or returns `false` if they are not free. It does not wait.
    fn reserve(&self, bytes: usize) -> bool;
}

/// Allows every operation and every reservation.
#[derive(Clone, Copy, Debug)]
pub struct AllowAll;

impl Memory for AllowAll {
    fn reserve(&self, _: usize) -> bool {
        true
    }
}

impl Permissions for AllowAll {
    fn allows(&self, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn allows_quietly(&self, _: Operation, _: Resource<'_>) -> bool {
        true
    }
}
