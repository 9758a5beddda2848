//! Members leaving or being removed from a consumer group.

use std::sync::Arc;

use model::{ApiError, ErrorCode, Millis};
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};

use super::draft::Draft;
use super::heartbeat::fenced_instance;
use super::member::{Current, MemberState};
use super::record::Change;
use crate::group::modern::epoch::LEAVE_STATIC_EPOCH;
use crate::group::modern::{Context, Owned};

impl Draft {
    /// Handles a ConsumerGroupHeartbeat with epoch −1 or −2.
    ///
    /// # Errors
    /// The member is unknown or has been fenced.
    pub(in crate::group) fn leave(
        &mut self,
        context: &Context<'_>,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
        let member_id = self.member_to_leave(&request.member_id, request.instance_id.as_deref())?;
        if request.member_epoch == LEAVE_STATIC_EPOCH {
            self.leave_temporarily(&member_id);
        } else {
            self.remove_all(context, std::slice::from_ref(&member_id));
        }
        Ok(ConsumerGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: request.member_epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    fn member_to_leave(&self, member_id: &str, instance_id: Option<&str>) -> Result<Arc<str>, ApiError> {
        let Some(instance_id) = instance_id else {
            return self.group.member_key(member_id).ok_or_else(|| self.unknown_member(member_id));
        };
        match self.group.static_members.get(instance_id) {
            None => Err(ApiError::new(
                ErrorCode::UnknownMemberId,
                format!("Instance id {instance_id} is unknown."),
            )),
            Some(current) if **current != *member_id => Err(fenced_instance(member_id, instance_id, current)),
            Some(current) => Ok(Arc::clone(current)),
        }
    }

    /// Marks a static member as temporarily away. It keeps its assignment if it returns within its session
    /// timeout.
    fn leave_temporarily(&mut self, member_id: &Arc<str>) {
        let Some(member) = self.group.member(member_id) else { return };
        let current = Current {
            epoch: LEAVE_STATIC_EPOCH,
            state: MemberState::Stable,
            revoking: Owned::default(),
            ..member.current.clone()
        };
        self.put(&Change::Current(Arc::clone(member_id), Some(current)));
    }

    /// Removes members and bumps the group epoch, which triggers a new assignment.
    pub(in crate::group) fn remove_all(&mut self, context: &Context<'_>, member_ids: &[Arc<str>]) {
        let topics_before = self.group.topics();
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        self.next_epoch(context, &topics_before);
        if self.group.member_count() == 0 {
            // The group is empty. The next member to join need not wait for the assignment interval.
            self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, Millis(0)))));
        }
    }

    pub(super) fn remove(&mut self, member_id: &Arc<str>) {
        self.put(&Change::Current(Arc::clone(member_id), None));
        self.put(&Change::Target(Arc::clone(member_id), None));
        self.put(&Change::Member(Arc::clone(member_id), None));
    }

    /// Writes tombstones for all of the group's records.
    pub(in crate::group) fn remove_group(&mut self) {
        let member_ids: Vec<Arc<str>> =
            self.group.members().map(|(member_id, _)| Arc::clone(member_id)).collect();
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        let patterns: Vec<Arc<str>> = self.group.patterns.keys().cloned().collect();
        patterns.into_iter().for_each(|pattern| self.put(&Change::Pattern(pattern, None)));
        self.put(&Change::TargetEpoch(None));
        self.put(&Change::Epoch(None));
    }
}
