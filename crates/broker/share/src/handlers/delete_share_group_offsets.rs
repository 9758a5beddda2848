//! DeleteShareGroupOffsets, version 0 (KIP-932): deletes the progress in some topics of a share group that
//! has no members.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use coordinator::group::{
    DeleteStates, GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse,
};
use groups::replies;
use model::{ApiError, ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, DeleteShareGroupOffsetsResponseTopic,
};
use security::acl::ResourceType;

use crate::Context;
use crate::Share;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) async fn handle(
    context: Context,
    request: DeleteShareGroupOffsetsRequest,
) -> DeleteShareGroupOffsetsResponse {
    if !replies::serves_share_groups(&context) {
        return failed(ErrorCode::UnsupportedVersion.into());
    }
    if request.group_id.is_empty() {
        return failed(ErrorCode::InvalidGroupId.into());
    }
    let image = context.node.image();
    let may = |topic: &Str| context.may(ResourceType::Topic, topic);
    let (topics, denied) = request.topics.into_iter().partition::<Vec<_>, _>(|topic| may(&topic.topic_name));
    let named: BTreeMap<Str, Option<Uuid>> = topics
        .into_iter()
        .map(|topic| {
            let topic_id = image.topic(&topic.topic_name).map(|known| known.id);
            (topic.topic_name, topic_id)
        })
        .collect();
    let topic_ids = named.values().flatten().copied().collect();
    let states = match begin(&context.service, &request.group_id, topic_ids).await {
        Ok(states) => states,
        Err(error) => return failed(error),
    };
    let without: BTreeSet<Uuid> = states.unknown.iter().copied().collect();
    let outcomes = context.service.delete_share_states(states).await;
    let responses = named.into_iter().map(|(name, topic_id)| {
        let refuse = |message: &str| Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
        let outcome = match topic_id {
            None => refuse("This server does not host this topic-partition."),
            Some(topic_id) if without.contains(&topic_id) => {
                refuse("There is no offset information to delete.")
            }
            Some(topic_id) => outcomes.get(&topic_id).cloned().unwrap_or(Ok(())),
        };
        answered(name, topic_id.filter(|topic_id| !without.contains(topic_id)), outcome)
    });
    let refused = || Err(ErrorCode::TopicAuthorizationFailed.into());
    let denied = denied.into_iter().map(|topic| answered(topic.topic_name, None, refused()));
    DeleteShareGroupOffsetsResponse {
        responses: responses.chain(denied).collect(),
        ..DeleteShareGroupOffsetsResponse::default()
    }
}

async fn begin(service: &Share, group_id: &Str, topic_ids: Vec<Uuid>) -> Result<DeleteStates, ApiError> {
    let request = ShareStatesRequest::Delete(topic_ids);
    let request = GroupRequest::ShareStates { group_id: group_id.clone(), request };
    let submitted = service.groups.submit(group_id, request);
    match submitted.outcome(service.groups.commit_timeout_ms()).await? {
        GroupResponse::ShareStates(ShareStatesResponse::Delete(states)) => states,
        other => Err(replies::unexpected(&other).into()),
    }
}

fn answered(
    topic_name: Str,
    topic_id: Option<Uuid>,
    outcome: Result<(), ApiError>,
) -> DeleteShareGroupOffsetsResponseTopic {
    let (error_code, error_message) = match outcome {
        Ok(()) => (ErrorCode::None, None),
        Err(ApiError { code, message }) => (code, message.map(Str::from)),
    };
    DeleteShareGroupOffsetsResponseTopic {
        topic_name,
        topic_id: topic_id.unwrap_or_default(),
        error_code: error_code.code(),
        error_message,
        ..DeleteShareGroupOffsetsResponseTopic::default()
    }
}

fn failed(error: ApiError) -> DeleteShareGroupOffsetsResponse {
    DeleteShareGroupOffsetsResponse {
        error_code: error.code.code(),
        error_message: error.message.map(Str::from),
        ..DeleteShareGroupOffsetsResponse::default()
    }
}
