//! Members leaving or being removed from a share group.

use std::sync::Arc;

use model::{ApiError, Millis};
use protocol::messages::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

use super::draft::Draft;
use super::record::Change;
use crate::group::modern::Context;
use crate::group::request::ShareHeartbeat;

impl Draft {
    /// Handles a ShareGroupHeartbeat with epoch −1.
    ///
    /// # Errors
    /// The member is unknown.
    pub(in crate::group) fn leave(
        &mut self,
        context: &Context<'_>,
        request: &ShareGroupHeartbeatRequest,
    ) -> Result<ShareHeartbeat, ApiError> {
        let member_id = self.group.member_key(&request.member_id);
        let member_id = member_id.ok_or_else(|| self.unknown_member(&request.member_id))?;
        self.remove_all(context, &[member_id]);
        let response = ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: request.member_epoch,
            ..ShareGroupHeartbeatResponse::default()
        };
        Ok(ShareHeartbeat { response, initialize: None })
    }

    /// Removes members and bumps the group epoch. The next heartbeat triggers a new assignment.
    pub(super) fn remove_all(&mut self, context: &Context<'_>, member_ids: &[Arc<str>]) {
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        self.next_epoch_without(context);
        if self.group.member_count() == 0 {
            // The group is empty, so the next member to join need not wait for the assignment interval.
            self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, Millis(0)))));
        }
    }

    fn remove(&mut self, member_id: &Arc<str>) {
        self.put(&Change::Current(Arc::clone(member_id), None));
        self.put(&Change::Target(Arc::clone(member_id), None));
        self.put(&Change::Member(Arc::clone(member_id), None));
    }

    /// Writes tombstones for all of the group's records.
    pub(super) fn remove_group(&mut self) {
        let member_ids: Vec<Arc<str>> =
            self.group.members().map(|(member_id, _)| Arc::clone(member_id)).collect();
        member_ids.iter().for_each(|member_id| self.remove(member_id));
        self.put(&Change::TargetEpoch(None));
        self.put(&Change::States(None));
        self.put(&Change::Epoch(None));
    }
}
