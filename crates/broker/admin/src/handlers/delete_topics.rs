//! DeleteTopics, versions 0 to 6.
//!
//! Version 5 added messages, and refuses beyond the client's quota (KIP-599); 6 (KIP-516) deletion by topic id. Returns when
//! the deletion is committed; the files go after `log.segment.delete.delay.ms`.
//!
//! A topic's table first takes the remaining records. The broker that receives the request waits for that, because a controller cannot read
//! a topic's offsets. If the table does not finish, the error is POLICY_VIOLATION: clients take REQUEST_TIMED_OUT for a deletion in progress.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::RangeInclusive;

use config::keys;
use futures_util::future::join_all;
use metadata::MetadataImage;
use model::{ApiError, ErrorCode, Uuid};
use network::connection::Reply;
use node::api::Forwarding;
use node::context::RequestContext;
use node::responses::entries::occurrences;
use node::table_topics::{self, Unfinished};
use protocol::messages::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use protocol::{Decoder, Message as _, Str};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

use super::mutation_quota::MutationQuota;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=6;
/// First version with topic ids.
const TOPIC_IDS_SINCE: i16 = 6;
const STRICT_QUOTA_SINCE: i16 = 5;
/// The timeout for checking the tables again, after the wait before forwarding.
const RECHECK_TIMEOUT_MS: i32 = 1_000;

pub(super) const FORWARDING: Forwarding = Forwarding {
    check_local: |context, mut input| {
        Box::pin(async move {
            let Ok(request) = DeleteTopicsRequest::read(&mut input, context.api_version) else {
                return false;
            };
            !unfinished_tables(context, &request, request.timeout_ms).await.is_empty()
        })
    },
    ..Forwarding::ALWAYS
};

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, delete)
}

async fn delete(context: RequestContext, request: DeleteTopicsRequest) -> DeleteTopicsResponse {
    // A broker that is not the controller gets here only after it has waited.
    let can_delete = context.node.controller.is_active();
    let timeout_ms = if can_delete { request.timeout_ms } else { RECHECK_TIMEOUT_MS };
    let unfinished = unfinished_tables(&context, &request, timeout_ms).await;
    let is_finished = |(name, id): (Str, Uuid)| -> Resolved {
        let error = match unfinished.get(&id) {
            Some(error) => error.clone(),
            // After NOT_CONTROLLER, a client would repeat the whole request until it times out.
            None if !can_delete && !unfinished.is_empty() => ApiError::new(
                ErrorCode::OperationNotAttempted,
                "The table of another topic in this request has not finished. Delete this topic separately.",
            ),
            None => return Ok((name, id)),
        };
        Err(Some((Some(name), id, error)))
    };
    let image = context.node.image();
    let topics: Vec<DeleteTopicState> = if context.api_version >= TOPIC_IDS_SINCE {
        request.topics
    } else {
        request.topic_names.into_iter().map(by_name).collect()
    };
    let is_enabled = context.node.config.get_bool(keys::DELETE_TOPIC_ENABLE);
    let deletes_any = context.may_on_cluster(Operation::Delete);
    let counts = occurrences(topics.iter().map(|topic| (topic.name.as_deref(), topic.topic_id)));
    let resolver = TopicResolver { context: &context, image: &image, counts, is_enabled, deletes_any };
    let mut quota = MutationQuota::new(&context, STRICT_QUOTA_SINCE);
    let mut within_quota = |(name, id): (Str, Uuid)| -> Resolved {
        let partitions = image.topic_by_id(id).map_or(0, |topic| topic.partitions.len());
        quota.take(partitions).map_err(|error| Some((Some(name.clone()), id, error)))?;
        Ok((name, id))
    };
    let found: Vec<Resolved> = topics
        .iter()
        .map(|topic| resolver.find(topic).and_then(is_finished).and_then(&mut within_quota))
        .collect();
    let ids: Vec<Uuid> = found.iter().filter_map(|found| found.as_ref().ok().map(|(_, id)| *id)).collect();
    let mut deleted = context.node.controller.delete_topics(ids).await.into_iter();
    let mut responses = Vec::with_capacity(found.len());
    let mut reported = HashSet::new();
    for found in found {
        let response = match found {
            Ok((name, id)) => {
                let deleted = deleted.next().unwrap_or_else(|| {
                    Err(ApiError::new(ErrorCode::UnknownServerError, "the controller returned no result"))
                });
                result(Some(name), id, deleted)
            }
            Err(Some((name, id, error))) => result(name, id, Err(error)),
            Err(None) => continue,
        };
        // A topic that was named several times gets each of its errors once.
        let error =
            (response.name.clone(), response.topic_id, response.error_code, response.error_message.clone());
        if response.error_code == 0 || reported.insert(error) {
            responses.push(response);
        }
    }
    let throttle_time_ms = quota.throttle_time_ms();
    DeleteTopicsResponse { responses, throttle_time_ms, ..DeleteTopicsResponse::default() }
}

/// Lets the tables of the request's topics finish, and returns the refusal for each topic whose table has not.
async fn unfinished_tables(
    context: &RequestContext,
    request: &DeleteTopicsRequest,
    timeout_ms: i32,
) -> HashMap<Uuid, ApiError> {
    let node = &context.node;
    if context.on_controller || !node.config.get_bool(keys::DELETE_TOPIC_ENABLE) {
        return HashMap::new();
    }
    let image = node.image();
    let named = request.topic_names.iter().chain(request.topics.iter().filter_map(|it| it.name.as_ref()));
    let by_id = request.topics.iter().filter_map(|topic| image.topic_by_id(topic.topic_id));
    let topics = named.filter_map(|name| image.topic(name)).chain(by_id);
    let mut tables = BTreeMap::new();
    for topic in topics {
        if let Some(settings) = table_topics::settings(&node.config, &image, &topic.name)
            && (context.may_quietly(Operation::Delete, ResourceType::Cluster, CLUSTER_NAME)
                || context.may_quietly(Operation::Delete, ResourceType::Topic, &topic.name))
        {
            tables.insert(topic.name.to_string(), (topic.id, settings.name));
        }
    }
    let refusals = tables.into_iter().map(|(topic, (id, table))| async move {
        let cause = match node.tables.finish(&topic, None, timeout_ms).await.err()? {
            Unfinished::Behind => format!("has not caught up yet. Run `ottla table flush {table}`, and try again"),
            Unfinished::Stopped => format!("is stopped, and lacks records. See `ottla table describe {table}`"),
        };
        let message = format!(
            "The table of topic {topic} {cause}. To give up those records, run `ottla table disable {table}` first."
        );
        Some((id, ApiError::new(ErrorCode::PolicyViolation, message)))
    });
    join_all(refusals).await.into_iter().flatten().collect()
}

const DENIED: &str = "Topic authorization failed.";

/// The name and id of a topic to delete, or else its error result, if it gets one.
type Resolved = Result<(Str, Uuid), Option<(Option<Str>, Uuid, ApiError)>>;

struct TopicResolver<'a> {
    context: &'a RequestContext,
    image: &'a MetadataImage,
    /// Occurrences in the request of each pair of name and topic id.
    counts: HashMap<(Option<&'a str>, Uuid), usize>,
    is_enabled: bool,
    deletes_any: bool,
}

impl TopicResolver<'_> {
    fn find(&self, topic: &DeleteTopicState) -> Resolved {
        let (name, id) = (topic.name.as_ref(), topic.topic_id);
        let refuse = |code, message: &str| Err(Some((name.cloned(), id, ApiError::new(code, message))));
        if !self.is_enabled {
            return refuse(ErrorCode::TopicDeletionDisabled, "Topic deletion is disabled.");
        }
        let is_repeated = self.count(name.map(Str::as_str), id) > 1;
        match name {
            Some(_) if !id.is_zero() => {
                refuse(ErrorCode::InvalidRequest, "You may not specify both topic name and topic id.")
            }
            None if id.is_zero() => {
                refuse(ErrorCode::InvalidRequest, "Neither topic name nor id were specified.")
            }
            Some(_) if is_repeated => refuse(ErrorCode::InvalidRequest, "Duplicate topic name."),
            None if is_repeated => refuse(ErrorCode::InvalidRequest, "Duplicate topic id."),
            Some(name) if !self.is_visible(name) => refuse(ErrorCode::TopicAuthorizationFailed, DENIED),
            Some(name) => match self.image.topic(name) {
                None => refuse(
                    ErrorCode::UnknownTopicOrPartition,
                    "This server does not host this topic-partition.",
                ),
                Some(_) if !self.may_delete(name) => refuse(ErrorCode::TopicAuthorizationFailed, DENIED),
                Some(found) if self.count(None, found.id) > 0 => {
                    let message = "The provided topic name maps to an ID that was already supplied.";
                    let error = ApiError::new(ErrorCode::InvalidRequest, message);
                    Err(Some((Some(name.clone()), found.id, error)))
                }
                Some(found) => Ok((name.clone(), found.id)),
            },
            None => match self.image.topic_by_id(id) {
                None => refuse(ErrorCode::UnknownTopicId, "This server does not host this topic ID."),
                Some(found) if !self.may_delete(&found.name) => {
                    let name = self.is_visible(&found.name).then(|| Str::from(&*found.name));
                    Err(Some((name, id, ApiError::new(ErrorCode::TopicAuthorizationFailed, DENIED))))
                }
                // The answer is given where it is named.
                Some(found) if self.count(Some(&found.name), Uuid::ZERO) == 1 => Err(None),
                Some(found) => Ok((Str::from(&*found.name), id)),
            },
        }
    }

    fn may_delete(&self, name: &str) -> bool {
        self.context.may_or(self.deletes_any, Operation::Delete, ResourceType::Topic, name)
    }

    /// Returns whether the client may learn that the topic exists.
    fn is_visible(&self, name: &str) -> bool {
        self.deletes_any || self.context.may_also(Operation::Describe, ResourceType::Topic, name)
    }

    fn count(&self, name: Option<&str>, id: Uuid) -> usize {
        self.counts.get(&(name, id)).copied().unwrap_or(0)
    }
}

fn by_name(name: Str) -> DeleteTopicState {
    DeleteTopicState { name: Some(name), ..DeleteTopicState::default() }
}

fn result(name: Option<Str>, topic_id: Uuid, result: Result<(), ApiError>) -> DeletableTopicResult {
    let error = result.err();
    DeletableTopicResult {
        name,
        topic_id,
        error_code: error.as_ref().map_or(0, |error| error.code.code()),
        error_message: error.and_then(|error| error.message).map(Into::into),
        ..DeletableTopicResult::default()
    }
}
