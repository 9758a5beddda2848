//! Authorization: the cluster's ACLs decide, a table lists the permissions each API needs, and denials are
//! logged.
//!
//! ```text
//! request ─▶ gate (in `server`): checks the whole request
//!         ─▶ handler ─▶ RequestContext::may: checks each topic, group …
//! ```
//!
//! Without an authorizer, the only cost is checking an `Option`. With `ottla.audit`, decisions are recorded
//! ([`audit`]).

pub mod audit;
mod denials;
mod fair_share;
mod table;

use model::Millis;
use security::acl::{AccessRequest, AclIndex, Authorizer, Decision, Operation, ResourceType};

use denials::Denials;
pub(crate) use denials::needed_operations;
pub use table::{OnDenial, Permission, operation_on, permissions};

/// The authorizer of this node.
#[derive(Debug)]
pub struct Authorization {
    pub authorizer: Authorizer,
    denials: Denials,
}

impl Authorization {
    #[must_use]
    pub fn new(authorizer: Authorizer) -> Self {
        Self { authorizer, denials: Denials::default() }
    }

    /// Returns whether the ACLs allow the operation.
    #[must_use]
    pub fn allows(&self, acls: &AclIndex, question: &AccessRequest<'_>) -> bool {
        self.authorizer.authorize(acls, question).is_allowed
    }

    /// Returns the decision and the rule behind it, and logs a denial. `api` names the request in the log.
    #[must_use]
    pub fn decide(
        &self,
        acls: &AclIndex,
        question: &AccessRequest<'_>,
        api: &'static str,
        now: Millis,
    ) -> Decision {
        let decision = self.authorizer.authorize(acls, question);
        if !decision.is_allowed {
            self.denials.note(question, &decision.rule, api, now);
        }
        decision
    }

    /// Returns whether the principal may write to at least one topic.
    #[must_use]
    pub fn may_write_any_topic(&self, acls: &AclIndex, question: &AccessRequest<'_>) -> bool {
        let wanted = (Operation::Write, ResourceType::Topic);
        self.authorizer.authorize_by_resource_type(acls, question.principal, question.host, wanted)
    }

    /// Logs how often previously logged denials have recurred.
    pub fn log_repeats(&self, now: Millis) {
        self.denials.log_repeats(now);
    }
}
