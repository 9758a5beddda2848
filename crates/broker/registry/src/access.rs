//! Authorizes a call with the cluster's ACLs, and records it in the audit log.

use std::cell::RefCell;
use std::sync::Arc;

use node::authorization::audit::{AuditTrail, Change, Entry, Reason};
use node::caller::CallerAccess;
use node::topics::SCHEMAS;
use node::{Node, clock};
use schema_store::{Context, Memory, Permissions, Resource};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::call::Caller;

/// The name of the API in the audit log and in logged denials.
const API: &str = "SchemaRegistry";
/// The `error` of a change that was still waiting for its commit when the broker stopped.
const NO_OUTCOME: &str = "UNKNOWN";

/// The permissions of one caller.
pub(crate) struct Access<'a> {
    node: &'a Node,
    caller: CallerAccess<'a>,
    /// Holds back the permission for a change, because the change's own audit entry replaces it.
    grant: Option<RefCell<Option<Grant>>>,
}

/// An allowed operation that is not in the audit log yet.
#[derive(Clone, Debug)]
pub(crate) struct Grant {
    operation: Operation,
    resource: (ResourceType, String),
    reason: Reason,
}

impl<'a> Access<'a> {
    pub(crate) fn new(node: &'a Node, caller: &'a Caller) -> Self {
        Self { node, caller: CallerAccess::new(node, caller, API), grant: None }
    }

    /// Like [`Self::new`], for a call that may write. It must end with [`Self::finish`].
    pub(crate) fn for_change(node: &'a Node, caller: &'a Caller) -> Self {
        Self { grant: Some(RefCell::default()), ..Self::new(node, caller) }
    }

    /// Calls `answer` with the store's context for this caller.
    pub(crate) fn with_context<T>(
        &self,
        read_only: bool,
        memory: &dyn Memory,
        answer: impl FnOnce(&Context<'_>) -> T,
    ) -> T {
        let image = self.node.live.image.load();
        let version = env!("CARGO_PKG_VERSION");
        answer(&Context { cluster_id: image.cluster_id(), version, read_only, permissions: self, memory })
    }

    /// Returns the permission behind a change. If the call changes nothing, audits it as a decision instead.
    pub(crate) fn finish(self, is_change: bool) -> Option<Grant> {
        let grant = self.grant.as_ref()?.take()?;
        if is_change {
            return Some(grant);
        }
        self.note_grant(grant);
        None
    }

    /// Starts the audit entry of a change that is about to be appended. Returns `None` if auditing is off.
    pub(crate) fn begin_change(&self, grant: Option<Grant>, description: String) -> Option<AuditedChange> {
        let trail = self.node.live.audit.clone()?;
        let Grant { operation, resource: (kind, name), reason } = grant.unwrap_or_else(|| Grant {
            operation: Operation::Write,
            resource: (ResourceType::Topic, SCHEMAS.to_owned()),
            reason: Reason::OtherPermission,
        });
        let event = self.caller.event(operation, (kind, &name), true, reason);
        let entry = Entry::of_change(clock::now(), &event, Change { description, error: Some(NO_OUTCOME) });
        Some(AuditedChange { trail, entry: Some(entry) })
    }

    fn note_grant(&self, grant: Grant) {
        let Grant { operation, resource: (kind, name), reason } = grant;
        if let Some(audit) = &self.node.live.audit {
            audit.note(&self.caller.event(operation, (kind, &name), true, reason));
        }
    }
}

fn type_and_name(resource: Resource<'_>) -> (ResourceType, &str) {
    match resource {
        Resource::Topic(name) => (ResourceType::Topic, name),
        Resource::Cluster => (ResourceType::Cluster, CLUSTER_NAME),
    }
}

impl Permissions for Access<'_> {
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let (is_allowed, reason) = self.caller.decide(operation, type_and_name(resource));
        let Some(audit) = &self.node.live.audit else { return is_allowed };
        let (kind, name) = type_and_name(resource);
        let changes = matches!(operation, Operation::Write | Operation::Delete | Operation::AlterConfigs);
        // Write may be checked on the side of another change, such as on the target of a new alias.
        let replaces = |held: &&RefCell<Option<Grant>>| {
            operation != Operation::Write
                || held.borrow().as_ref().is_none_or(|held| held.operation == operation)
        };
        match self.grant.as_ref().filter(|_| is_allowed && changes).filter(replaces) {
            Some(held) => {
                let grant = Grant { operation, resource: (kind, name.to_owned()), reason };
                if let Some(earlier) = held.replace(Some(grant)) {
                    self.note_grant(earlier);
                }
            }
            None => audit.note(&self.caller.event(operation, (kind, name), is_allowed, reason)),
        }
        is_allowed
    }

    fn allows_quietly(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.caller.allows_quietly(operation, type_and_name(resource))
    }
}

/// The audit entry of a change in progress. If it is dropped early, which happens only at shutdown, it is recorded
/// with an unknown outcome.
#[derive(Debug)]
pub(crate) struct AuditedChange {
    trail: Arc<AuditTrail>,
    entry: Option<Entry>,
}

impl AuditedChange {
    /// Queues the entry. `error` is set if the change may not have taken effect.
    pub(crate) async fn record(mut self, error: Option<&'static str>) {
        if let Some(change) = self.entry.as_mut().and_then(|entry| entry.change.as_mut()) {
            change.error = error;
        }
        self.trail.changes.push(&mut self.entry).await;
    }

    /// Drops the entry, because nothing was written.
    pub(crate) fn discard(mut self) {
        self.entry = None;
    }
}

impl Drop for AuditedChange {
    fn drop(&mut self) {
        if let Some(entry) = self.entry.take() {
            self.trail.changes.push_now(entry);
        }
    }
}
