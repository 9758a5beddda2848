//! Records a request's errors in the table of clients.

use diagnosis::clients::{Occurrence, Reason, Resource};
use model::ErrorCode;
use security::acl::{AccessRequest, Operation, ResourceType, Rule};

use super::RequestContext;
use crate::authorization::needed_operations;

impl RequestContext {
    pub fn note_trouble(&self, occurrence: Occurrence<'_>) {
        if let Some(client) = self.origin.client() {
            client.note(occurrence);
        }
    }

    /// Records an error about the request's subject, unless clients meet it routinely and recover by themselves.
    pub(super) fn note_error(&self, code: ErrorCode) {
        let Some(subject) = &self.subject else { return };
        let reason = match code {
            ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch => Reason::Fenced,
            ErrorCode::InconsistentGroupProtocol
            | ErrorCode::UnsupportedAssignor
            | ErrorCode::InvalidSessionTimeout
            | ErrorCode::GroupMaxSizeReached
            | ErrorCode::FencedInstanceId
            | ErrorCode::UnreleasedInstanceId => Reason::JoinRefused,
            _ => return,
        };
        self.note_trouble(Occurrence::new(reason, subject.map(|name| name), &code.name()));
    }

    pub(super) fn note_denial(&self, question: &AccessRequest<'_>, rule: &Rule) {
        let resource = match question.resource_type {
            ResourceType::Topic => Resource::Topic(question.resource_name),
            ResourceType::Group => Resource::Group(question.resource_name),
            ResourceType::TransactionalId => Resource::TransactionalId(question.resource_name),
            ResourceType::Cluster => Resource::Cluster,
            ResourceType::DelegationToken | ResourceType::User => return,
        };
        let needed = std::fmt::from_fn(|f| {
            let (first, second) = needed_operations(question, self.api_key.name());
            match (rule, second.map(Operation::title)) {
                (Rule::Acl(_), _) => Ok(()),
                (_, Some(second)) => write!(f, "{} or {second}", first.title()),
                (_, None) => f.write_str(first.title()),
            }
        });
        self.note_trouble(Occurrence::new(Reason::Denied, resource, &needed));
    }
}
