//! Authorization and auditing for Ottla's private and HTTP APIs, whose calls need not come with a `RequestContext`.

use std::cell::OnceCell;
use std::net::IpAddr;
use std::sync::Arc;

use security::Principal;
use security::acl::{AccessRequest, Operation, ResourceType};

use crate::authorization::audit::{Change, Entry, Event, Reason};
use crate::context::{RequestContext, java_host};
use crate::{Node, clock};

/// The user who makes a call, for authorization and the audit log.
#[derive(Clone, Debug)]
pub struct Caller {
    pub principal: Arc<Principal>,
    pub address: IpAddr,
    /// The Kafka client id or the HTTP user agent. May be empty.
    pub client_id: Arc<str>,
    /// Name of the listener on which the call arrived.
    pub listener: Arc<str>,
}

impl Caller {
    #[must_use]
    pub fn of(context: &RequestContext) -> Self {
        Self {
            principal: Arc::clone(&context.principal),
            address: context.origin.ip,
            client_id: (*context.client_id).into(),
            listener: Arc::clone(&context.listener_name),
        }
    }
}

/// The permissions of one caller, by the node's current ACLs.
#[derive(Debug)]
pub struct CallerAccess<'a> {
    node: &'a Node,
    caller: &'a Caller,
    /// The name of the API in the audit log and in logged denials.
    api: &'static str,
    host: OnceCell<Arc<str>>,
}

impl<'a> CallerAccess<'a> {
    #[must_use]
    pub fn new(node: &'a Node, caller: &'a Caller, api: &'static str) -> Self {
        Self { node, caller, api, host: OnceCell::new() }
    }

    #[must_use]
    pub fn user(&self) -> &str {
        &self.caller.principal.name
    }

    /// Returns whether the operation is allowed. Logs a denial, and audits the decision.
    #[must_use]
    pub fn allows(&self, operation: Operation, resource: (ResourceType, &str)) -> bool {
        let (is_allowed, reason) = self.decide(operation, resource);
        if let Some(audit) = &self.node.live.audit {
            audit.note(&self.event(operation, resource, is_allowed, reason));
        }
        is_allowed
    }

    /// Like [`Self::allows`], but does not log or audit. Use it if a denied resource is just omitted.
    #[must_use]
    pub fn allows_quietly(&self, operation: Operation, resource: (ResourceType, &str)) -> bool {
        let authorization = self.node.authorization.as_ref();
        authorization
            .is_none_or(|it| it.allows(self.node.image().acls(), &self.question(operation, resource)))
    }

    /// Returns whether the operation is allowed, and why. Logs a denial, and leaves auditing to the caller.
    #[must_use]
    pub fn decide(&self, operation: Operation, resource: (ResourceType, &str)) -> (bool, Reason) {
        let Some(authorization) = &self.node.authorization else { return (true, Reason::NoAuthorizer) };
        let (image, question) = (self.node.image(), self.question(operation, resource));
        let decision = authorization.decide(image.acls(), &question, self.api, clock::now());
        (decision.is_allowed, Reason::Rule(decision.rule))
    }

    /// Audits the decision of [`Self::decide`] about a request that may change something. With a `change`, waits until that is queued.
    pub fn audit_change(
        &self,
        operation: Operation,
        resource: (ResourceType, &str),
        is_allowed: bool,
        reason: Reason,
        change: Option<Change>,
    ) -> impl Future<Output = ()> + Send + use<'a> {
        let (audit, event) =
            (self.node.live.audit.as_ref(), self.event(operation, resource, is_allowed, reason));
        let mut entry = change.map(|change| Entry::of_change(clock::now(), &event, change));
        if let Some(audit) = audit.filter(|_| entry.is_none()) {
            audit.note(&event);
        }
        async move {
            if let Some(audit) = audit.filter(|_| entry.is_some()) {
                audit.changes.push(&mut entry).await;
            }
        }
    }

    /// Returns the audit event of a decision.
    #[must_use]
    pub fn event<'b>(
        &'b self,
        operation: Operation,
        (resource_type, name): (ResourceType, &'b str),
        is_allowed: bool,
        reason: Reason,
    ) -> Event<&'b str> {
        let Caller { principal, client_id, listener, .. } = self.caller;
        Event {
            principal: [&*principal.kind, &*principal.name],
            host: self.host(),
            client_id,
            listener,
            api: self.api,
            operation: operation.title(),
            resource: (resource_type.title(), name),
            is_allowed,
            reason,
        }
    }

    fn host(&self) -> &str {
        self.host.get_or_init(|| java_host((self.caller.address, 0).into())).trim_start_matches('/')
    }

    fn question<'b>(
        &'b self,
        operation: Operation,
        (resource_type, resource_name): (ResourceType, &'b str),
    ) -> AccessRequest<'b> {
        let principal = &self.caller.principal;
        AccessRequest { principal, host: self.host(), operation, resource_type, resource_name }
    }
}
