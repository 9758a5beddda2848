//! Identifies the sender of a heartbeat and handles members that leave.

use std::sync::Arc;

use model::{ApiError, ErrorCode};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};

use super::draft::Draft;
use super::member::{Current, Member, MemberState};
use super::record::{Change, GroupEpoch};
use super::task::{AssignedTasks, Tasks};
use crate::group::modern::Context;
use crate::group::modern::epoch::{JOIN_EPOCH, LEAVE_STATIC_EPOCH, validate_epoch};
use crate::group::modern::member_id::validate_instance_id;
use crate::group::request::StreamsHeartbeat;

impl Draft {
    /// Resolves the sender's member id. A restarted static member replaces its previous incarnation.
    pub(super) fn member_of(
        &mut self,
        context: &Context<'_>,
        request: &StreamsGroupHeartbeatRequest,
        owned: Option<&Tasks>,
    ) -> Result<Arc<str>, ApiError> {
        let member_id = &*request.member_id;
        let is_joining = request.member_epoch == JOIN_EPOCH;
        let known = self.group.member_key(member_id);
        let instance_id = request.instance_id.as_deref();
        let of_instance = instance_id.and_then(|id| self.group.static_members.get(id)).cloned();
        if is_joining && let Some(member) = self.group.member(member_id) {
            validate_instance_id(member_id, member.info.instance_id.as_deref(), instance_id)?;
        }
        if is_joining && of_instance.is_none() && known.is_none() {
            self.check_capacity(context.config.streams_max_size)?;
        }
        match (instance_id, of_instance) {
            (Some(instance_id), Some(of_instance)) if *of_instance != *member_id => {
                if !is_joining {
                    return Err(fenced_instance(member_id, instance_id, &of_instance));
                }
                self.take_over(member_id, instance_id, &of_instance)
            }
            (Some(instance_id), None) if !is_joining => Err(unknown_instance(instance_id)),
            _ => match known {
                Some(known) => {
                    // A rejoining member owns no tasks, so its previous epoch does not matter.
                    if !is_joining && let Some(member) = self.group.member(&known) {
                        let epochs = (member.current.epoch, member.current.previous_epoch);
                        let is_subset =
                            || owned.is_some_and(|owned| member.current.assigned.has_all_of(owned));
                        validate_epoch("streams", request.member_epoch, epochs, is_subset)?;
                    }
                    Ok(known)
                }
                None if is_joining => Ok(Arc::from(member_id)),
                None => Err(self.unknown_member(member_id)),
            },
        }
    }

    fn check_capacity(&self, max_size: usize) -> Result<(), ApiError> {
        if self.group.member_count() < max_size {
            return Ok(());
        }
        let message = format!("The streams group has reached its maximum capacity of {max_size} members.");
        Err(ApiError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    fn take_over(&mut self, member_id: &str, instance_id: &str, of: &Arc<str>) -> Result<Arc<str>, ApiError> {
        let Some(old) = self.group.member(of).cloned() else { return Err(self.unknown_member(of)) };
        if old.current.epoch != LEAVE_STATIC_EPOCH {
            let message = format!(
                "Static member {member_id} with instance id {instance_id} cannot join the group because the instance id is \
                 owned by {of} member."
            );
            return Err(ApiError::new(ErrorCode::UnreleasedInstanceId, message));
        }
        let member_id = Arc::from(member_id);
        self.replace(of, &old, &member_id);
        Ok(member_id)
    }

    /// Moves a member to a new id. It keeps its assignment and starts again at the join epoch.
    fn replace(&mut self, old_id: &Arc<str>, old: &Member, new_id: &Arc<str>) {
        let target = self.group.target.members.get(old_id).cloned();
        self.remove(old_id);
        let current = Current { epoch: JOIN_EPOCH, previous_epoch: JOIN_EPOCH, ..old.current.clone() };
        self.put(&Change::Member(Arc::clone(new_id), Some(old.info.clone())));
        self.put(&Change::Target(Arc::clone(new_id), Some(target.unwrap_or_default())));
        self.put(&Change::Current(Arc::clone(new_id), Some(current)));
    }

    /// Handles a StreamsGroupHeartbeat with epoch −1 or −2.
    ///
    /// # Errors
    /// The member is unknown or has been fenced.
    pub(in crate::group) fn leave(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<StreamsHeartbeat, ApiError> {
        let member_id = self.member_to_leave(&request.member_id, request.instance_id.as_deref())?;
        if request.shutdown_application {
            self.soft.request_shutdown(&member_id);
        }
        if request.instance_id.is_some() && request.member_epoch == LEAVE_STATIC_EPOCH {
            self.leave_temporarily(&member_id);
        } else {
            self.remove_all(std::slice::from_ref(&member_id));
        }
        let response = StreamsGroupHeartbeatResponse {
            member_id: request.member_id.clone(),
            member_epoch: request.member_epoch,
            ..StreamsGroupHeartbeatResponse::default()
        };
        Ok(StreamsHeartbeat { response, missing_topics: Vec::new() })
    }

    fn member_to_leave(&self, member_id: &str, instance_id: Option<&str>) -> Result<Arc<str>, ApiError> {
        let Some(instance_id) = instance_id else {
            return self.group.member_key(member_id).ok_or_else(|| self.unknown_member(member_id));
        };
        match self.group.static_members.get(instance_id) {
            None => Err(unknown_instance(instance_id)),
            Some(current) if **current != *member_id => Err(fenced_instance(member_id, instance_id, current)),
            Some(current) => Ok(Arc::clone(current)),
        }
    }

    /// Marks a static member as temporarily away. It keeps its assignment if it returns within its session
    /// timeout.
    fn leave_temporarily(&mut self, member_id: &Arc<str>) {
        let Some(member) = self.group.member(member_id) else { return };
        let mut assigned = member.current.assigned.clone();
        assigned.active.values_mut().for_each(|epoch| *epoch = 0);
        let current = Current {
            epoch: LEAVE_STATIC_EPOCH,
            previous_epoch: member.current.previous_epoch,
            state: MemberState::Stable,
            assigned,
            revoking: AssignedTasks::default(),
        };
        self.put(&Change::Current(Arc::clone(member_id), Some(current)));
    }

    /// Removes members and bumps the group epoch, which triggers a new assignment.
    pub(in crate::group) fn remove_all(&mut self, member_ids: &[Arc<str>]) {
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        let epoch = self.group.epoch.epoch + 1;
        self.put(&Change::Epoch(Some(GroupEpoch { epoch, ..self.group.epoch.clone() })));
        if self.group.member_count() == 0 {
            // The next member to join need not wait for the assignment interval.
            self.put(&Change::TargetEpoch(Some((epoch, model::Millis(0)))));
        }
    }

    fn remove(&mut self, member_id: &Arc<str>) {
        self.put(&Change::Current(Arc::clone(member_id), None));
        self.put(&Change::Target(Arc::clone(member_id), None));
        self.put(&Change::Member(Arc::clone(member_id), None));
    }

    /// Writes tombstones for all of the group's records.
    pub(in crate::group) fn remove_group(&mut self) {
        let member_ids: Vec<Arc<str>> =
            self.group.members().map(|(member_id, _)| Arc::clone(member_id)).collect();
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        self.put(&Change::TargetEpoch(None));
        // The epoch tombstone deletes the group, so it comes last.
        self.put(&Change::Topology(None));
        self.put(&Change::Epoch(None));
    }

    fn unknown_member(&self, member_id: &str) -> ApiError {
        let message = format!("Member {member_id} is not a member of group {}.", self.group.group_id);
        ApiError::new(ErrorCode::UnknownMemberId, message)
    }
}

fn fenced_instance(member_id: &str, instance_id: &str, by: &str) -> ApiError {
    let message =
        format!("Static member {member_id} with instance id {instance_id} was fenced by member {by}.");
    ApiError::new(ErrorCode::FencedInstanceId, message)
}

fn unknown_instance(instance_id: &str) -> ApiError {
    ApiError::new(ErrorCode::UnknownMemberId, format!("Instance id {instance_id} is unknown."))
}
