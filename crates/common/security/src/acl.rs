//! Access control lists, with the semantics of Apache Kafka's `StandardAuthorizer`.
//!
//! ```text
//! super user? ─yes─▶ allowed
//!      │ no
//! a DENY ACL on the resource matches principal, host and operation? ─yes─▶ denied
//!      │ no
//! an ALLOW ACL matches, for this operation or one that implies it? ─yes─▶ allowed
//!      │ no
//! the resource has any ACL, for any principal? ─yes─▶ denied
//!      │ no
//! allow.everyone.if.no.acl.found
//! ```
//!
//! An ACL applies to a resource if its pattern is the resource's name, a prefix of the name, or the literal
//! `*`. It applies to a client if it names the user, `User:*`, one of the user's groups, or a role of the user or of such a group.

mod authorizer;
mod codes;
mod entry;
mod filter;
mod host;
mod index;
mod patterns;
mod remedy;
mod roles;

pub use authorizer::{AccessRequest, Authorizer, AuthorizerError, Decision, Rule};
pub use codes::{Operation, PatternType, Permission, ResourceType};
pub use entry::Acl;
pub use filter::{AclFilter, UnknownFilter};
pub use host::{HostPattern, InvalidCidr, java_text};
pub use index::AclIndex;
pub use roles::Roles;

/// Matches any resource name, principal name or host.
pub const WILDCARD: &str = "*";
/// Name of the only resource of type `Cluster`.
pub const CLUSTER_NAME: &str = "kafka-cluster";
