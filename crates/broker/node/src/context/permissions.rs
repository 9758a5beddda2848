//! Per-resource authorization checks for handlers.
//!
//! The required operation comes from `authorization/table.rs`. A handler names only the resource, unless the
//! table has several operations for that resource type.

use std::sync::Arc;

use coordinator::group::VisibleTopics;
use metadata::MetadataImage;
use model::{ApiError, ErrorCode};
use protocol::ApiKey;
use security::Principal;
use security::acl::{AccessRequest, AclIndex, CLUSTER_NAME, Decision, Operation, ResourceType, Rule};

use super::RequestContext;
use crate::authorization::audit::{Event, Reason};
use crate::authorization::{Authorization, operation_on};
use crate::clock;

impl RequestContext {
    /// Returns whether the client may perform this API's operation on the resource. Logs a denial.
    #[must_use]
    pub fn may(&self, resource_type: ResourceType, name: &str) -> bool {
        if self.skips_authorization_and_audit() {
            return true;
        }
        match operation_on(self.api_key, resource_type) {
            Some(operation) => self.may_also(operation, resource_type, name),
            // Deny anything that the table does not list.
            None => self.authorization.is_none(),
        }
    }

    /// Returns whether both authorization and auditing are off.
    #[must_use]
    pub fn skips_authorization_and_audit(&self) -> bool {
        self.authorization.is_none() && self.audit.is_none()
    }

    /// Like [`Self::may`], for an operation other than the table's first one.
    #[must_use]
    pub fn may_also(&self, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        if self.skips_authorization_and_audit() {
            return true;
        }
        let question = self.question(operation, resource_type, name);
        let decide = |authorization: &Arc<Authorization>| {
            let decision =
                authorization.decide(self.node.image().acls(), &question, self.api_key.name(), clock::now());
            if !decision.is_allowed {
                self.note_denial(&question, &decision.rule);
            }
            decision
        };
        let (is_allowed, reason) = match self.authorization.as_ref().map(decide) {
            Some(decision) => (decision.is_allowed, Reason::Rule(decision.rule)),
            None => (true, Reason::NoAuthorizer),
        };
        self.note(&question, is_allowed, reason);
        is_allowed
    }

    /// Like [`Self::may_also`], but always allows the operation if another permission already grants it
    /// (`may_anyway`).
    #[must_use]
    pub fn may_or(
        &self,
        may_anyway: bool,
        operation: Operation,
        resource_type: ResourceType,
        name: &str,
    ) -> bool {
        if !may_anyway {
            return self.may_also(operation, resource_type, name);
        }
        if self.audit.is_some() {
            let question = self.question(operation, resource_type, name);
            let image = self.node.image();
            let reason = match &self.authorization {
                None => Reason::NoAuthorizer,
                Some(it) => match it.authorizer.authorize(image.acls(), &question) {
                    Decision { is_allowed: true, rule } => Reason::Rule(rule),
                    _ => Reason::OtherPermission,
                },
            };
            self.note(&question, true, reason);
        }
        true
    }

    /// Like [`Self::may_also`], but does not log or audit. Use it if another permission may suffice, or a
    /// denied resource is just omitted.
    #[must_use]
    pub fn may_quietly(&self, operation: Operation, resource_type: ResourceType, name: &str) -> bool {
        let Some(authorization) = &self.authorization else { return true };
        let question = self.question(operation, resource_type, name);
        authorization.allows(self.node.image().acls(), &question)
    }

    /// Like [`Self::may_quietly`], for the cluster resource.
    #[must_use]
    pub fn may_on_cluster(&self, operation: Operation) -> bool {
        self.may_quietly(operation, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// Returns whether a missing topic may be created for the client. Audits only a denial: the controller, which may still refuse the
    /// topic, audits the outcome.
    #[must_use]
    pub fn may_auto_create(&self, topic: &str) -> bool {
        self.may_on_cluster(Operation::Create)
            || self.may_quietly(Operation::Create, ResourceType::Topic, topic)
            || self.may_also(Operation::Create, ResourceType::Topic, topic)
    }

    /// Returns whether this is a request about ACLs, and the client may make it for the tenants that it owns. `operation` is the one on
    /// the cluster that the request otherwise needs. An ACL that denies it also binds an owner.
    #[must_use]
    pub fn may_as_tenant_owner(&self, image: &MetadataImage, operation: Operation) -> bool {
        let is_about_acls = matches!(
            self.api_key.kafka(),
            Some(ApiKey::DescribeAcls | ApiKey::CreateAcls | ApiKey::DeleteAcls)
        );
        let Some(authorization) = self.authorization.as_ref().filter(|_| is_about_acls) else { return false };
        let question = self.question(operation, ResourceType::Cluster, CLUSTER_NAME);
        matches!(
            authorization.authorizer.authorize(image.acls(), &question),
            Decision { is_allowed: false, rule: Rule::NoneMatches | Rule::NoAcl }
        ) && image.tenants_owned_by(&self.principal).next().is_some()
    }

    /// Returns whether the client may write to at least one topic.
    #[must_use]
    pub fn may_write_any_topic(&self) -> bool {
        let question = self.question(Operation::Write, ResourceType::Topic, "");
        let authorization = self.authorization.as_ref();
        authorization.is_none_or(|it| it.may_write_any_topic(self.node.image().acls(), &question))
    }

    /// Returns a filter for the topics that the client may describe. It uses the ACLs that are current when
    /// it is called.
    #[must_use]
    pub fn visible_topics(&self) -> VisibleTopics {
        let Some(authorization) = self.authorization.clone() else { return VisibleTopics::default() };
        let (node, principal) = (Arc::clone(&self.node), Arc::clone(&self.principal));
        let client_host = Arc::clone(&self.origin.host);
        VisibleTopics::only(move |topic| {
            let question =
                question(&principal, &client_host, Operation::Describe, (ResourceType::Topic, topic));
            authorization.allows(node.image().acls(), &question)
        })
    }

    /// Returns the client's allowed operations on a resource, as Kafka's bit field.
    #[must_use]
    pub fn allowed_operations(&self, resource_type: ResourceType, name: &str) -> i32 {
        let allowed = resource_type
            .operations()
            .iter()
            .filter(|operation| self.may_quietly(**operation, resource_type, name));
        allowed.fold(0, |bits, operation| bits | 1 << operation.code())
    }

    /// Returns the reason why `acls` allow the operation, or `None` if they deny it. Does not log or audit.
    #[must_use]
    pub fn reason_to_allow(
        &self,
        acls: &AclIndex,
        operation: Operation,
        (resource_type, name): (ResourceType, &str),
    ) -> Option<Reason> {
        let Some(authorization) = &self.authorization else { return Some(Reason::NoAuthorizer) };
        let decision =
            authorization.authorizer.authorize(acls, &self.question(operation, resource_type, name));
        decision.is_allowed.then_some(Reason::Rule(decision.rule))
    }

    /// Returns the audit event of an operation that the client was allowed.
    #[must_use]
    pub fn allowed_event<'a>(
        &'a self,
        operation: Operation,
        (resource_type, name): (ResourceType, &'a str),
        reason: Reason,
    ) -> Event<&'a str> {
        Event {
            principal: [&*self.principal.kind, &*self.principal.name],
            host: self.origin.address(),
            client_id: &self.client_id,
            listener: &self.listener_name,
            api: self.api_key.name(),
            operation: operation.title(),
            resource: (resource_type.title(), name),
            is_allowed: true,
            reason,
        }
    }

    fn note(&self, question: &AccessRequest<'_>, is_allowed: bool, reason: Reason) {
        let Some(audit) = self.audit.as_ref().filter(|_| !(is_allowed && self.audits_outcome)) else {
            return;
        };
        let resource = (question.resource_type, question.resource_name);
        audit.note(&Event { is_allowed, ..self.allowed_event(question.operation, resource, reason) });
    }

    fn question<'a>(
        &'a self,
        operation: Operation,
        resource_type: ResourceType,
        resource_name: &'a str,
    ) -> AccessRequest<'a> {
        question(&self.principal, &self.origin.host, operation, (resource_type, resource_name))
    }
}

fn question<'a>(
    principal: &'a Principal,
    client_host: &'a str,
    operation: Operation,
    (resource_type, resource_name): (ResourceType, &'a str),
) -> AccessRequest<'a> {
    let host = client_host.trim_start_matches('/');
    AccessRequest { principal, host, operation, resource_type, resource_name }
}

/// Returns the authorization error for a resource type.
#[must_use]
pub fn denial(resource_type: ResourceType) -> ApiError {
    let (code, message) = match resource_type {
        ResourceType::Topic => (ErrorCode::TopicAuthorizationFailed, "Topic authorization failed."),
        ResourceType::Group => (ErrorCode::GroupAuthorizationFailed, "Group authorization failed."),
        ResourceType::Cluster => (ErrorCode::ClusterAuthorizationFailed, "Cluster authorization failed."),
        ResourceType::TransactionalId => {
            (ErrorCode::TransactionalIdAuthorizationFailed, "Transactional Id authorization failed.")
        }
        ResourceType::DelegationToken | ResourceType::User => {
            (ErrorCode::DelegationTokenAuthorizationFailed, "Delegation Token authorization failed.")
        }
    };
    ApiError::new(code, message)
}
