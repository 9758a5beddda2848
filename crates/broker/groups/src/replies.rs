//! Helpers shared by the group handlers, mainly for waiting for the coordinator.

use std::sync::Arc;

use coordinator::group::{ClientContext, GroupResponse};
use coordinator::runtime::{Pending, Submitted};
use futures_util::FutureExt as _;
use futures_util::future::join_all;
use metadata::{MetadataImage, SHARE_VERSION, TopicImage};
use model::{ErrorCode, Uuid};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Message;
use security::acl::ResourceType;

use crate::group_coordinator::commit_timeout_ms;

/// A shard's response, or the coordinator's error if the shard gave none.
pub type Outcome = Result<GroupResponse, ErrorCode>;

/// Error message for a group that has topics which the client may not describe.
pub const HIDDEN_TOPICS: &str =
    "The group has described topic(s) that the client is not authorized to describe.";

pub fn client(context: &RequestContext) -> ClientContext {
    ClientContext { client_id: context.client_id.clone(), client_host: Arc::clone(&context.origin.host) }
}

/// Returns whether the cluster has share groups enabled. `group.coordinator.rebalance.protocols` has no
/// effect on this.
pub fn serves_share_groups(context: &RequestContext) -> bool {
    context.node.image().feature_level(SHARE_VERSION) > 0
}

/// Resolves and authorizes the topic of an offset commit. From version `ids_since` on, it is identified by
/// id.
pub fn find_to_commit<'a>(
    context: &RequestContext,
    image: &'a MetadataImage,
    (name, topic_id): (&str, Uuid),
    ids_since: i16,
) -> Result<&'a Arc<TopicImage>, ErrorCode> {
    let found = if context.api_version >= ids_since {
        Some(image.topic_by_id(topic_id).ok_or(ErrorCode::UnknownTopicId)?)
    } else {
        image.topic(name)
    };
    if !context.may(ResourceType::Topic, found.map_or(name, |found| &found.name)) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    found.ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Replies once the coordinator has responded.
pub fn answer<S: Message>(
    context: impl Into<RequestContext>,
    submitted: Submitted<GroupResponse>,
    respond: impl FnOnce(Outcome) -> S + Send + 'static,
) -> Reply {
    let context = context.into();
    match submitted {
        Submitted::Done(outcome) => context.reply(&respond(outcome)),
        Submitted::Later(pending) => {
            let response = await_outcome(&context, pending).map(respond);
            context.reply_later(response)
        }
    }
}

/// Like [`answer`], for a request that may wait for the group's other members, for minutes. `respond` must keep nothing of the request.
pub fn answer_after_rebalance<S: Message>(
    context: impl Into<RequestContext>,
    submitted: Submitted<GroupResponse>,
    respond: impl FnOnce(Outcome) -> S + Send + 'static,
) -> Reply {
    let context = context.into();
    match submitted {
        Submitted::Later(pending) if pending.awaits_shard() => {
            let response = await_outcome(&context, pending).map(respond);
            context.park(response)
        }
        submitted => answer(context, submitted, respond),
    }
}

fn await_outcome(
    context: &RequestContext,
    pending: Pending<GroupResponse>,
) -> impl Future<Output = Outcome> + use<> {
    context.outcome(Submitted::Later(pending), commit_timeout_ms(&context.node.config))
}

/// Like [`answer`], for a request that covers several groups or shards. The outcomes are in the order of
/// `submitted`.
pub fn answer_all<S: Message>(
    context: impl Into<RequestContext>,
    submitted: Vec<Submitted<GroupResponse>>,
    respond: impl FnOnce(Vec<Outcome>) -> S + Send + 'static,
) -> Reply {
    let context = context.into();
    if submitted.iter().all(|submitted| matches!(submitted, Submitted::Done(_))) {
        let done = submitted.into_iter().filter_map(|submitted| match submitted {
            Submitted::Done(outcome) => Some(outcome),
            Submitted::Later(_) => None,
        });
        return context.reply(&respond(done.collect()));
    }
    let timeout_ms = commit_timeout_ms(&context.node.config);
    let outcomes = join_all(submitted.into_iter().map(|submitted| context.outcome(submitted, timeout_ms)));
    context.reply_later(outcomes.map(respond))
}

/// Handles a shard response of the wrong type. This is a bug, which the client sees as UNKNOWN_SERVER_ERROR.
pub fn unexpected(response: &GroupResponse) -> ErrorCode {
    tracing::error!(?response, "internal error: unexpected group coordinator response");
    ErrorCode::UnknownServerError
}
