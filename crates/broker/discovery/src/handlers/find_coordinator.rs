//! FindCoordinator, versions 0 to 6.
//!
//! - Groups (key type 0): the leader of the group's partition of `__consumer_offsets`. The first request
//!   creates the topic before it is answered, so the client need not retry.
//! - Transactional ids (key type 1): the same, with `__transaction_state`.
//! - Share partitions (key type 2, `group:topic id:partition`): the same, with `__share_group_state`.
//!
//! Version 1 adds the key type, version 4 (KIP-699) multiple keys with separate errors, and version 6
//! (KIP-932) share partitions.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::share::SharePartitionKey;
use metadata::MetadataImage;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::endpoints::{self, Address};
use node::topics::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::{Decoder, Str};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::Context;
use crate::Discovery;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=6;
/// The first version with many keys.
const MANY_KEYS_SINCE: i16 = 4;
const SHARE_SINCE: i16 = 6;

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: FindCoordinatorRequest = context.decode(input)?;
    let image = context.node.live.applied_image();
    let topic = topic(request.key_type)
        .filter(|topic| image.topic(topic).is_none() && needs_topic(&context, &request));
    let Some(missing) = topic else { return Ok(context.reply(&respond(&context, request, &image))) };
    Ok(context.clone().reply_later(async move {
        let service = Arc::clone(&context.service);
        create(&service, missing, &image).await;
        respond(&context, request, &service.node.live.applied_image())
    }))
}

/// Returns whether the request has a valid key that the client is authorized for. Only then is a missing internal
/// topic created.
fn needs_topic(context: &Context, request: &FindCoordinatorRequest) -> bool {
    let keys = match context.api_version {
        MANY_KEYS_SINCE.. => request.coordinator_keys.as_slice(),
        _ => std::slice::from_ref(&request.key),
    };
    keys.iter().any(|key| match request.key_type {
        GROUP => context.may_quietly(Operation::Describe, ResourceType::Group, key),
        TRANSACTION => context.may_quietly(Operation::Describe, ResourceType::TransactionalId, key),
        _ => {
            context.api_version >= SHARE_SINCE
                && SharePartitionKey::parse(key).is_some()
                && context.may_on_cluster(Operation::ClusterAction)
        }
    })
}

/// Returns the internal topic for a key type.
fn topic(key_type: i8) -> Option<&'static str> {
    match key_type {
        GROUP => Some(CONSUMER_OFFSETS),
        TRANSACTION => Some(TRANSACTION_STATE),
        SHARE => Some(SHARE_GROUP_STATE),
        _ => None,
    }
}

async fn create(service: &Discovery, topic: &'static str, image: &MetadataImage) {
    let controller = &service.node.controller_channel;
    let created = match topic {
        CONSUMER_OFFSETS => service.groups.create_topic(controller, image).await,
        TRANSACTION_STATE => service.transactions.create_topic(controller, image).await,
        _ => service.share_coordinator.create_topic(controller).await,
    };
    if let Err(error) = created {
        tracing::warn!(topic, %error, "failed to create an internal topic");
    }
}

fn respond(
    context: &Context,
    request: FindCoordinatorRequest,
    image: &MetadataImage,
) -> FindCoordinatorResponse {
    let find = |key: &str| find(context, request.key_type, key, image);
    if context.api_version >= MANY_KEYS_SINCE {
        let keys = request.coordinator_keys.into_iter();
        let coordinators = keys.map(|key| coordinator(find(&key), key)).collect();
        return FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() };
    }
    let found = find(&request.key);
    let (error, message) = match &found {
        Ok(_) => (ErrorCode::None, "NONE"),
        Err(error) => (*error, message(*error)),
    };
    let Coordinator { node_id, host, port, .. } = coordinator(found, request.key);
    FindCoordinatorResponse {
        error_code: error.code(),
        error_message: Some(Str::from_static(message)),
        node_id,
        host,
        port,
        ..FindCoordinatorResponse::default()
    }
}

fn find(context: &Context, key_type: i8, key: &str, image: &MetadataImage) -> Result<Address, ErrorCode> {
    let service = &context.service;
    match key_type {
        GROUP if !context.may(ResourceType::Group, key) => return Err(ErrorCode::GroupAuthorizationFailed),
        TRANSACTION if !context.may(ResourceType::TransactionalId, key) => {
            return Err(ErrorCode::TransactionalIdAuthorizationFailed);
        }
        SHARE if !context.may(ResourceType::Cluster, CLUSTER_NAME) => {
            return Err(ErrorCode::ClusterAuthorizationFailed);
        }
        _ => {}
    }
    let partition = match key_type {
        GROUP => service.groups.partition_for(key),
        TRANSACTION => service.transactions.partition_for(key),
        SHARE if context.api_version >= SHARE_SINCE => {
            let key = SharePartitionKey::parse(key).ok_or(ErrorCode::InvalidRequest)?;
            service.share_coordinator.partition_for(&key)
        }
        _ => return Err(ErrorCode::InvalidRequest),
    };
    let topic = topic(key_type).and_then(|topic| image.topic(topic));
    let partition = topic.and_then(|topic| topic.partition(partition));
    let leader = partition.and_then(|partition| partition.leader);
    let address = leader.and_then(|leader| endpoints::of(image, leader, &context.listener_name));
    address.ok_or(ErrorCode::CoordinatorNotAvailable)
}

fn coordinator(found: Result<Address, ErrorCode>, key: Str) -> Coordinator {
    match found {
        Ok(Address { node_id, host, port, .. }) => {
            Coordinator { key, node_id, host, port, ..Coordinator::default() }
        }
        Err(error) => {
            // Kafka sets a message only for errors that concern the whole request.
            let text = if error == ErrorCode::InvalidRequest { message(error) } else { "" };
            let error_message = Some(Str::from_static(text));
            let error_code = error.code();
            Coordinator { key, node_id: -1, port: -1, error_code, error_message, ..Coordinator::default() }
        }
    }
}

/// Returns Kafka's message for an error.
fn message(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        ErrorCode::InvalidRequest => {
            "This most likely occurs because of a request being malformed by the client library or the message was \
             sent to an incompatible broker. See the broker logs for more details."
        }
        ErrorCode::GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode::TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed.",
        _ => "The server experienced an unexpected error when processing the request.",
    }
}
