//! SyncGroup in a consumer group: returns the partitions that the member may own now.

use metadata::MetadataImage;
use model::ErrorCode;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};

use super::embedded;
use super::join::CONSUMER_PROTOCOL_TYPE;
use crate::group::consumer::group::HardState;
use crate::group::consumer::member::MemberState;

impl HardState {
    /// # Errors
    /// The member is unknown or has to rejoin.
    pub(in crate::group) fn sync_classic(
        &self,
        request: &SyncGroupRequest,
        image: &MetadataImage,
    ) -> Result<SyncGroupResponse, ErrorCode> {
        let (_, member, classic) =
            self.classic_member(&request.member_id, request.group_instance_id.as_deref())?;
        if request.generation_id != member.current.epoch {
            return Err(ErrorCode::IllegalGeneration);
        }
        if request.protocol_type.as_deref().is_some_and(|name| name != CONSUMER_PROTOCOL_TYPE) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        // A member that joined before the upgrade names the classic group's protocol, which need not be its
        // first one (KAFKA-21719).
        let named = request.protocol_name.as_deref();
        let protocol = classic.protocols.iter().find(|(name, _)| named.is_none_or(|named| named == &**name));
        let (_, metadata) = protocol.ok_or(ErrorCode::InconsistentGroupProtocol)?;
        if self.epoch.epoch > member.current.epoch && member.current.state != MemberState::UnrevokedPartitions
        {
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(SyncGroupResponse {
            protocol_type: request.protocol_type.clone(),
            protocol_name: request.protocol_name.clone(),
            assignment: embedded::encode_assignment(&member.current.assigned, metadata, image),
            ..SyncGroupResponse::default()
        })
    }
}
