//! Credential, ACL and address information that the console needs from its broker, and that the Kafka protocol lacks.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use security::{Mechanism, Principal};
use transport::peer::Introducer;

/// The hosting broker's current view of credentials, ACLs and client addresses. It only restricts the console:
/// the brokers still authenticate each connection and authorize each request.
pub trait AccessControl: fmt::Debug + Send + Sync {
    /// Returns a number that changes when the user's credential is changed or deleted.
    fn credential_version(&self, user: &str, mechanism: Mechanism) -> u64;

    /// Returns whether ACLs are enabled, and the principal is not a super user.
    fn is_subject_to_acls(&self, principal: &Principal) -> bool;

    /// Returns a number that changes with the ACLs that affect the principal.
    fn acl_version(&self, principal: &Principal) -> u64;

    /// Returns whether the principal may have different permissions at different addresses.
    fn depends_on_address(&self, principal: &Principal) -> bool;

    /// Returns whether the broker refuses all connections from the address.
    fn is_barred(&self, address: IpAddr) -> bool;

    /// Returns the introducer that makes brokers see `address` instead of the console's own, or `None` if
    /// they neither authorize nor audit requests.
    fn introducer(&self, principal: &Principal, address: IpAddr) -> Option<Arc<dyn Introducer>>;
}
