//! Tells the console and the HTTP API what this broker knows about credentials, ACLs and client addresses.

use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use console::AccessControl;
use network::peer::Introducer;
use node::Node;
use security::acl::{Acl, AclIndex, WILDCARD};
use security::scram::ScramMechanism;
use security::{Mechanism, Principal};

use crate::introduction::Tickets;

#[derive(Clone, Debug)]
pub(crate) struct BrokerAccess {
    node: Arc<Node>,
    tickets: Arc<Tickets>,
    hasher: RandomState,
}

impl BrokerAccess {
    pub(crate) fn new(node: &Arc<Node>, tickets: &Arc<Tickets>) -> Self {
        Self { node: Arc::clone(node), tickets: Arc::clone(tickets), hasher: RandomState::new() }
    }

    /// Returns whether the brokers authorize or audit requests, and so use their clients' addresses.
    pub(crate) fn needs_addresses(&self) -> bool {
        self.node.authorization.is_some() || self.node.live.audit.is_some()
    }
}

fn applies_to(acls: &AclIndex, acl: &Acl, principal: &Principal) -> bool {
    *acl.principal.name == *WILDCARD || acls.roles.is_or_belongs_to(principal, &acl.principal)
}

impl AccessControl for BrokerAccess {
    fn credential_version(&self, user: &str, mechanism: Mechanism) -> u64 {
        // PLAIN passwords change only with a restart, which ends all sessions.
        if !matches!(mechanism, Mechanism::Scram(_)) {
            return 0;
        }
        let image = self.node.image();
        self.hasher.hash_one([ScramMechanism::Sha256, ScramMechanism::Sha512].map(|mechanism| {
            image.scram_credential(user, mechanism.id()).map(|credential| &credential.stored_key)
        }))
    }

    fn is_subject_to_acls(&self, principal: &Principal) -> bool {
        self.node.authorization.as_ref().is_some_and(|it| !it.authorizer.is_super_user(principal))
    }

    fn acl_version(&self, principal: &Principal) -> u64 {
        if !self.is_subject_to_acls(principal) {
            return 0;
        }
        // If resources without ACLs are open, an ACL for anybody closes one to everybody else.
        let is_open =
            self.node.authorization.as_ref().is_some_and(|it| it.authorizer.allows_everyone_without_acl());
        let image = self.node.image();
        let acls = image.acls().iter().filter(|(_, acl)| is_open || applies_to(image.acls(), acl, principal));
        acls.fold(0, |version, (id, _)| version ^ self.hasher.hash_one(id))
    }

    fn depends_on_address(&self, principal: &Principal) -> bool {
        let image = self.node.image();
        let has_host = |acl: &Acl| acl.host.as_str() != WILDCARD && applies_to(image.acls(), acl, principal);
        self.node.connections.bars_any_address()
            || (self.is_subject_to_acls(principal) && image.acls().iter().any(|(_, acl)| has_host(acl)))
    }

    fn is_barred(&self, address: IpAddr) -> bool {
        self.node.connections.bars(address)
    }

    fn introducer(&self, principal: &Principal, address: IpAddr) -> Option<Arc<dyn Introducer>> {
        if !self.needs_addresses() {
            return None;
        }
        Some(Arc::new(BrowserIntroducer { access: self.clone(), principal: principal.clone(), address }))
    }
}

#[derive(Debug)]
struct BrowserIntroducer {
    access: BrokerAccess,
    principal: Principal,
    address: IpAddr,
}

impl Introducer for BrowserIntroducer {
    fn issue(&self) -> Bytes {
        self.access.tickets.issue(self.address)
    }

    fn revoke(&self, ticket: &[u8]) {
        self.access.tickets.take(ticket);
    }

    /// A broker that has not accepted the ticket stays usable while the address decides nothing.
    fn is_required(&self) -> bool {
        // The user's groups can have changed since the session began.
        let is_of_members = |acl: &Acl| acl.host.as_str() != WILDCARD && acl.principal.has_members();
        self.access.depends_on_address(&self.principal)
            || self.access.node.image().acls().iter().any(|(_, acl)| is_of_members(acl))
    }
}
