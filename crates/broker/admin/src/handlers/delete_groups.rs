//! DeleteGroups, versions 0 to 3: deletes groups that have no members, with their offsets. A share group's
//! partition states are deleted first.
//!
//! Version 3 adds an error message, which is set only for streams groups, as in Kafka.

use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use futures_util::{StreamExt, stream};
use groups::replies;
use model::ErrorCode;
use network::connection::Reply;
use node::responses::entries::retain_first;
use protocol::messages::delete_groups::{DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Admin;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=3;
/// Number of a request's groups that are awaited concurrently.
const CONCURRENCY_MAX: usize = 100;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let mut request: DeleteGroupsRequest = context.decode(input)?;
    // A group that is named twice is answered once.
    retain_first(&mut request.groups_names, Str::clone);
    let service = Arc::clone(&context.service);
    let delete = |group_id: &Str| {
        if context.may(ResourceType::Group, group_id) {
            submit(&service, group_id)
        } else {
            Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed))
        }
    };
    let submitted: Vec<_> = request.groups_names.iter().map(delete).collect();
    Ok(context.reply_later(async move {
        let groups = request.groups_names.into_iter().zip(submitted);
        let results = groups.map(|(group_id, submitted)| deleted(Arc::clone(&service), group_id, submitted));
        let results = stream::iter(results).buffered(CONCURRENCY_MAX).collect().await;
        DeleteGroupsResponse { results, ..DeleteGroupsResponse::default() }
    }))
}

fn submit(service: &Admin, group_id: &Str) -> Submitted<GroupResponse> {
    service.groups.submit(group_id, GroupRequest::DeleteGroup { group_id: group_id.clone() })
}

async fn deleted(
    service: Arc<Admin>,
    group_id: Str,
    submitted: Submitted<GroupResponse>,
) -> DeletableGroupResult {
    let timeout_ms = service.groups.commit_timeout_ms();
    let mut outcome = submitted.outcome(timeout_ms).await;
    if let Ok(GroupResponse::DeleteShareStatesFirst(states)) = outcome {
        let topics = service.share.delete_share_states(states).await;
        outcome = match topics.into_values().find_map(Result::err) {
            Some(error) => Err(error.code),
            None => submit(&service, &group_id).outcome(timeout_ms).await,
        };
    }
    let error = match outcome {
        Ok(GroupResponse::DeleteGroup(error)) | Err(error) => error,
        // The group has not yet learned that its states are deleted.
        Ok(GroupResponse::DeleteShareStatesFirst(_)) => ErrorCode::CoordinatorNotAvailable,
        Ok(other) => replies::unexpected(&other),
    };
    DeletableGroupResult { group_id, error_code: error.code(), ..DeletableGroupResult::default() }
}
