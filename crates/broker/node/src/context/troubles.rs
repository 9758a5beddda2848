//! Records a request's errors in the table of clients.

use diagnosis::clients::{Failure, Occurrence, Reason, Resource};
use model::ErrorCode;
use protocol::wire::{ResponseError, Wire};
use security::acl::{AccessRequest, Operation, ResourceType, Rule};

use super::{RequestContext, fatal_errors, routine_errors};
use crate::authorization::needed_operations;

/// The distinct errors that are recorded per response.
const ERRORS_MAX: usize = 4;

type VisitErrors<'a, 'b> = &'b dyn Fn(&mut dyn FnMut(ResponseError<'a>));

impl RequestContext {
    pub fn note_trouble(&self, occurrence: Occurrence<'_>) {
        if let Some(client) = self.origin.client() {
            client.note(occurrence);
        }
    }

    /// Records the errors of a response, except the routine ones.
    #[cold]
    pub fn note_errors(&self, response: &impl Wire) {
        self.note_visited(&|seen| response.visit_errors(ResponseError::default(), seen));
    }

    /// The non-generic part of [`Self::note_errors`], which is compiled only once.
    fn note_visited(&self, visit: VisitErrors<'_, '_>) {
        let (Some(client), Some(api)) = (self.origin.client(), self.api_key.kafka()) else { return };
        let mut noted: Vec<(ErrorCode, &str, _, &str, &str)> = Vec::new();
        visit(&mut |error| {
            let code = ErrorCode::from_code(error.code);
            let key = (code, error.topic, error.topic_id, error.group_id, error.transactional_id);
            if noted.len() == ERRORS_MAX || noted.contains(&key) {
                return;
            }
            let Some(reason) = routine_errors::reason(api, code) else { return };
            let image = self.node.image();
            let by_id = || Some(&*image.topic_by_id(error.topic_id?)?.name);
            let topic = Some(error.topic).filter(|name| !name.is_empty()).or_else(by_id);
            let resource = self.resource(&error, reason, topic);
            // An error of a group or transaction is repeated for each of the request's topics.
            if !matches!(resource, Resource::Topic(_))
                && noted.iter().any(|it| (it.0, it.3, it.4) == (code, key.3, key.4))
            {
                return;
            }
            noted.push(key);
            let failure = matches!(reason, Reason::RequestFailed | Reason::RetriableError)
                .then(|| Failure { request: api.name(), error: code.name() });
            let detail = match self.resources.unknown_error.get() {
                Some(kept) if code == ErrorCode::UnknownServerError => &**kept,
                _ if failure.is_some() => error.message,
                _ => code.name(),
            };
            let occurrence = Occurrence::new(reason, resource, &detail);
            let is_fatal = occurrence.is_fatal || fatal_errors::is_fatal(api, code);
            client.note(Occurrence { failure, is_fatal, ..occurrence });
        });
    }

    /// Returns the resource that an error concerns. A commit names topics and a group, and its errors are mostly about the group.
    fn resource<'a>(
        &'a self,
        error: &ResponseError<'a>,
        reason: Reason,
        topic: Option<&'a str>,
    ) -> Resource<&'a str> {
        let is_about_topic = match ErrorCode::from_code(error.code) {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => true,
            _ => self.api_key == protocol::ApiKey::Produce && reason != Reason::Fenced,
        };
        let owner = match &self.subject {
            Some(subject) => Some(subject.map(|name| name)),
            None if !error.group_id.is_empty() => Some(Resource::Group(error.group_id)),
            None if !error.transactional_id.is_empty() => {
                Some(Resource::TransactionalId(error.transactional_id))
            }
            None => None,
        };
        let topic = topic.map(Resource::Topic);
        if is_about_topic { topic.or(owner) } else { owner.or(topic) }.unwrap_or(Resource::Cluster)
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
        let is_fatal = self.api_key.kafka().is_some_and(fatal_errors::is_essential);
        self.note_trouble(Occurrence { is_fatal, ..Occurrence::new(Reason::Denied, resource, &needed) });
    }
}
