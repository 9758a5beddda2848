//! LeaveGroup in a consumer group. It can also remove consumer-protocol members, because an administrator
//! does not know which protocol a member uses.

use std::sync::Arc;

use model::ErrorCode;
use protocol::messages::leave_group::MemberIdentity;

use crate::group::consumer::group::HardState;

impl HardState {
    /// Returns the id of the member that `identity` refers to.
    ///
    /// # Errors
    /// The member is unknown or has been fenced.
    pub(in crate::group) fn member_to_remove(
        &self,
        identity: &MemberIdentity,
    ) -> Result<Arc<str>, ErrorCode> {
        let member_id = &*identity.member_id;
        let Some(instance_id) = identity.group_instance_id.as_deref() else {
            return self.member_key(member_id).ok_or(ErrorCode::UnknownMemberId);
        };
        match self.static_members.get(instance_id) {
            None => Err(ErrorCode::UnknownMemberId),
            Some(current) if !member_id.is_empty() && **current != *member_id => {
                Err(ErrorCode::FencedInstanceId)
            }
            Some(current) => Ok(Arc::clone(current)),
        }
    }
}
