//! ShareGroupHeartbeat from a joining or existing member, which reports its changes and receives its
//! assignment.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ApiError, ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};

use super::draft::Draft;
use super::member::{Current, MemberInfo};
use crate::group::ClientContext;
use crate::group::assignor::Partitions;
use crate::group::modern::Context;
use crate::group::modern::epoch::JOIN_EPOCH;
use crate::group::request::ShareHeartbeat;

impl Draft {
    /// `request` must already be validated. `is_late` is true if pending state initialisation has timed out.
    ///
    /// # Errors
    /// The member's id or epoch is invalid, or the group is full.
    pub(in crate::group) fn heartbeat(
        &mut self,
        context: &Context<'_>,
        client: &ClientContext,
        request: &ShareGroupHeartbeatRequest,
        is_late: bool,
    ) -> Result<ShareHeartbeat, ApiError> {
        let member_id = self.member_of(context, request)?;
        let before = self.group.member(&member_id).cloned().unwrap_or_default();
        self.update(context, &member_id, info(&before.info, client, request));
        let initialize = self.initialize(context, is_late).map(Box::new);
        let Some(member) = self.group.member(&member_id) else {
            return Err(ErrorCode::UnknownMemberId.into());
        };
        let sends_assignment = request.member_epoch == JOIN_EPOCH
            || request.subscribed_topic_names.is_some()
            || member.current.assigned != before.current.assigned;
        let response = ShareGroupHeartbeatResponse {
            member_id: Some(Str::from(&*member_id)),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: context.cluster.share.of(&self.group.group_id).heartbeat_interval_ms,
            assignment: sends_assignment.then(|| Box::new(assignment(&member.current.assigned))),
            ..ShareGroupHeartbeatResponse::default()
        };
        Ok(ShareHeartbeat { response, initialize })
    }

    fn member_of(
        &self,
        context: &Context<'_>,
        request: &ShareGroupHeartbeatRequest,
    ) -> Result<Arc<str>, ApiError> {
        let member_id = &*request.member_id;
        let max_size = context.config.share_max_size;
        match self.group.member_key(member_id) {
            None if self.group.member_count() >= max_size => {
                let message =
                    format!("The share group has reached its maximum capacity of {max_size} members.");
                Err(ApiError::new(ErrorCode::GroupMaxSizeReached, message))
            }
            None if request.member_epoch == JOIN_EPOCH => Ok(Arc::from(member_id)),
            None => Err(self.unknown_member(member_id)),
            Some(known) => {
                if let Some(member) = self.group.member(&known) {
                    validate_epoch(request.member_epoch, &member.current)?;
                }
                Ok(known)
            }
        }
    }

    pub(super) fn unknown_member(&self, member_id: &str) -> ApiError {
        let message = format!("Member {member_id} is not a member of group {}.", self.group.group_id);
        ApiError::new(ErrorCode::UnknownMemberId, message)
    }
}

fn validate_epoch(received: i32, current: &Current) -> Result<(), ApiError> {
    let Current { epoch, previous_epoch, .. } = current;
    let (comparison, addition) = match received {
        JOIN_EPOCH => return Ok(()),
        _ if received == *epoch || received == *previous_epoch => return Ok(()),
        _ if received > *epoch => ("greater", String::new()),
        _ => ("smaller", format!(", and it does not match the previous member epoch ({previous_epoch})")),
    };
    let message = format!(
        "The share group member has a {comparison} member epoch ({received}) than the one known by the group coordinator \
         ({epoch}){addition}. The member must abandon all its partitions and rejoin."
    );
    Err(ApiError::new(ErrorCode::FencedMemberEpoch, message))
}

/// Builds the member's new metadata. Fields that the request omits keep their values.
fn info(before: &MemberInfo, client: &ClientContext, request: &ShareGroupHeartbeatRequest) -> MemberInfo {
    let same = |new: &str, old: &Arc<str>| if **old == *new { Arc::clone(old) } else { Arc::from(new) };
    let topics = request.subscribed_topic_names.as_ref().map(|names| {
        let topics: BTreeSet<Arc<str>> = names.iter().map(|name| Arc::from(&**name)).collect();
        if topics == *before.topics { Arc::clone(&before.topics) } else { Arc::new(topics) }
    });
    MemberInfo {
        rack_id: request.rack_id.as_deref().map(Arc::from).or_else(|| before.rack_id.clone()),
        client_id: same(&client.client_id, &before.client_id),
        client_host: same(&client.client_host, &before.client_host),
        topics: topics.unwrap_or_else(|| Arc::clone(&before.topics)),
    }
}

fn assignment(assigned: &Partitions) -> Assignment {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        ..TopicPartitions::default()
    };
    Assignment { topic_partitions: assigned.iter().map(topic).collect(), ..Assignment::default() }
}
