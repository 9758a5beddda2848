//! Requests to share groups.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ApiError, ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::share_group_describe::DescribedGroup;
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use timebase::Now;

use crate::group::group_shard::GroupShard;
use crate::group::kind::Group;
use crate::group::modern::ModernGroup;
use crate::group::modern::epoch::JOIN_EPOCH;
use crate::group::request::{ShareHeartbeat, ShareStatesRequest, ShareStatesResponse};
use crate::group::share::{self, Draft, HardState, ShareGroup};
use crate::group::{ClientContext, GroupEffect, GroupResponse};
use crate::shard::{CoordinatorRecord, Ticket};

impl GroupShard {
    pub(super) fn share_group_heartbeat(
        &mut self,
        now: Now,
        ticket: Ticket,
        client: &ClientContext,
        request: &ShareGroupHeartbeatRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        let (records, response) = self.try_share_heartbeat(now, client, request).unwrap_or_else(|error| {
            let response = ShareGroupHeartbeatResponse {
                error_code: error.code.code(),
                error_message: error.message.map(Str::from),
                ..ShareGroupHeartbeatResponse::default()
            };
            (Vec::new(), ShareHeartbeat { response, initialize: None })
        });
        self.write_or_reply(now, records, (ticket, GroupResponse::ShareGroupHeartbeat(response)), effects);
    }

    fn try_share_heartbeat(
        &mut self,
        now: Now,
        client: &ClientContext,
        request: &ShareGroupHeartbeatRequest,
    ) -> Result<(Vec<CoordinatorRecord>, ShareHeartbeat), ApiError> {
        share::validate(request)?;
        let group_id = &*request.group_id;
        let context = self.context(now, group_id);
        if request.member_epoch < JOIN_EPOCH {
            let mut draft = Draft::new(self.share(group_id)?.hard.clone());
            let response = draft.leave(&context, request)?;
            return Ok((draft.records, response));
        }
        let mut draft = match self.groups.get(group_id) {
            None if request.member_epoch != JOIN_EPOCH => {
                return Err(
                    self.unknown_group(request.member_epoch, format!("Share group {group_id} not found."))
                );
            }
            _ => self.share_or_new(group_id)?,
        };
        let is_late = self.share(group_id).is_ok_and(|group| group.has_waited_for_states(&context));
        let response = draft.heartbeat(&context, client, request, is_late)?;
        if let Some(Group::Share(group)) = self.groups.get_mut(group_id) {
            if draft.group.is_of_epoch_of(&group.hard) {
                // The effects of the topic changes are already in the log, so no recheck is needed. Records
                // that are only about to be written could still be lost.
                group.topics_version = self.topics_version;
            }
            group.renew_session(&request.member_id, now, &self.cluster, &mut self.timers);
        }
        Ok((draft.records, response))
    }

    pub(in crate::group) fn share(&self, group_id: &str) -> Result<&ShareGroup, ApiError> {
        match self.groups.get(group_id) {
            Some(Group::Share(group)) => Ok(group),
            Some(_) => Err(not_found(format!("Group {group_id} is not a share group."))),
            None => Err(not_found(format!("Group {group_id} not found."))),
        }
    }

    /// Returns a draft of the group, creating the group if it does not exist.
    fn share_or_new(&self, group_id: &str) -> Result<Draft, ApiError> {
        if self.groups.contains_key(group_id) {
            return Ok(Draft::new(self.share(group_id)?.hard.clone()));
        }
        Ok(Draft::new(HardState::new(Arc::from(group_id))))
    }

    pub(super) fn describe_share_group(&self, group_id: &str) -> DescribedGroup {
        match self.share(group_id) {
            Ok(group) => group.hard.describe_group(&self.cluster.image),
            Err(ApiError { code, message }) => DescribedGroup {
                group_id: Str::from(group_id),
                error_code: code.code(),
                error_message: message.map(Str::from),
                ..DescribedGroup::default()
            },
        }
    }

    pub(super) fn share_states(
        &mut self,
        now: Now,
        ticket: Ticket,
        group_id: &str,
        request: &ShareStatesRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        let context = self.context(now, group_id);
        let is_deleting = self.share(group_id).is_ok_and(|group| group.is_deleting_states(&context));
        let draft = match request {
            // The end of the deletion would make the group forget the new states.
            ShareStatesRequest::Attend(_) if is_deleting => Err(ErrorCode::CoordinatorLoadInProgress.into()),
            ShareStatesRequest::Alter(_) | ShareStatesRequest::Attend(_) => self.share_or_new(group_id),
            _ => self.share(group_id).map(|group| Draft::new(group.hard.clone())),
        };
        let (records, response) = match (draft, request) {
            (Ok(mut draft), request) => {
                let response = draft.answer(&context, request);
                (draft.records, response)
            }
            // The group has been deleted, so the outcome no longer matters.
            (Err(_), ShareStatesRequest::Initialized { .. } | ShareStatesRequest::Deleted(_)) => {
                (Vec::new(), ShareStatesResponse::Done)
            }
            (Err(_), ShareStatesRequest::List) => {
                (Vec::new(), ShareStatesResponse::Partitions(Default::default()))
            }
            (Err(error), ShareStatesRequest::Alter(_) | ShareStatesRequest::Attend(_)) => {
                (Vec::new(), ShareStatesResponse::Initialize(Err(error)))
            }
            (Err(error), ShareStatesRequest::Delete(_)) => {
                (Vec::new(), ShareStatesResponse::Delete(Err(error)))
            }
        };
        if let (ShareStatesRequest::Attend(_), Some(Group::Share(group))) =
            (request, self.groups.get_mut(group_id))
        {
            group.attend(now);
        }
        self.write_or_reply(now, records, (ticket, GroupResponse::ShareStates(response)), effects);
    }

    /// Starts deleting a share group's states, which must happen before the group is deleted. Returns false
    /// if it has none or is not a share group.
    pub(super) fn begin_to_delete_share_group(
        &mut self,
        now: Now,
        ticket: Ticket,
        group_id: &str,
        effects: &mut Vec<GroupEffect>,
    ) -> bool {
        let Ok(group) = self.share(group_id) else { return false };
        let mut draft = Draft::new(group.hard.clone());
        match draft.delete_states(&self.context(now, group_id), None) {
            Ok(states) if !states.partitions.is_empty() => {
                let response = GroupResponse::DeleteShareStatesFirst(states);
                self.write_or_reply(now, draft.records, (ticket, response), effects);
                true
            }
            _ => false,
        }
    }

    /// Returns the records that remove deleted topics from share groups.
    pub(super) fn forget_share_states(&self, topics: &[(Arc<str>, Uuid)]) -> Vec<CoordinatorRecord> {
        let topic_ids: BTreeSet<Uuid> = topics.iter().map(|(_, topic_id)| *topic_id).collect();
        let groups = self.groups.values().filter_map(|group| match group {
            Group::Share(group) => Some(group),
            _ => None,
        });
        let records = groups.flat_map(|group| {
            let mut draft = Draft::new(group.hard.clone());
            draft.forget_states(&topic_ids);
            draft.records
        });
        records.collect()
    }
}

fn not_found(message: String) -> ApiError {
    ApiError::new(ErrorCode::GroupIdNotFound, message)
}
