//! JoinGroup in a consumer group. The response is immediate, uses the member's epoch as the generation, and
//! names no leader.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use model::{ApiError, ErrorCode};
use protocol::Str;
use protocol::messages::join_group::JoinGroupResponse;

use super::embedded;
use crate::group::VisibleTopics;
use crate::group::consumer::draft::{Draft, Update};
use crate::group::consumer::member::{ClassicMember, MemberInfo};
use crate::group::join::Join;
use crate::group::modern::Context;

pub(in crate::group) const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

impl Draft {
    /// `member_id` is the id from the request, or a newly generated one.
    ///
    /// # Errors
    /// The group is full, or the member is incompatible with it.
    pub(in crate::group) fn join_classic(
        &mut self,
        context: &Context<'_>,
        join: &Join,
        member_id: &str,
    ) -> Result<JoinGroupResponse, ApiError> {
        let request = &join.request;
        let protocols: Vec<(Arc<str>, Bytes)> = request
            .protocols
            .iter()
            .map(|protocol| (Arc::from(&*protocol.name), Bytes::copy_from_slice(&protocol.metadata)))
            .collect();
        let inconsistent = || ApiError::from(ErrorCode::InconsistentGroupProtocol);
        let is_spoken = self.has_common_protocol(&protocols, member_id);
        if &*request.protocol_type != CONSUMER_PROTOCOL_TYPE || !is_spoken {
            return Err(inconsistent());
        }
        let (protocol_name, metadata) = protocols.first().cloned().ok_or_else(inconsistent)?;
        let subscribed =
            embedded::subscription(&metadata, &context.cluster.image).ok_or_else(inconsistent)?;
        let member_id = self.classic_member_of(context, join, member_id)?;
        let before = self.group.member(&member_id).cloned().unwrap_or_default();
        let subscription = Arc::new(subscribed.subscription);
        let info = MemberInfo {
            instance_id: request.group_instance_id.as_deref().map(Arc::from),
            rack_id: subscribed.rack_id,
            client_id: Arc::from(&*join.client.client_id),
            client_host: Arc::clone(&join.client.client_host),
            subscription: if subscription == before.info.subscription {
                Arc::clone(&before.info.subscription)
            } else {
                subscription
            },
            rebalance_timeout_ms: join.rebalance_timeout_ms(),
            server_assignor: None,
            classic: Some(Arc::new(ClassicMember {
                session_timeout_ms: request.session_timeout_ms,
                protocols,
            })),
        };
        // A classic consumer resolves patterns on the client side.
        let visible_topics = &VisibleTopics::default();
        let owned = Some(&subscribed.owned);
        let update = Update { member_id: Arc::clone(&member_id), info, owned, visible_topics };
        self.update(context, update)?;
        let epoch = self.group.member(&member_id).map_or(0, |member| member.current.epoch);
        Ok(JoinGroupResponse {
            generation_id: epoch,
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.into()),
            protocol_name: Some(Str::from(&*protocol_name)),
            member_id: Str::from(&*member_id),
            ..JoinGroupResponse::default()
        })
    }

    /// Resolves the joining member's id. A restarted static member has no id yet and replaces its previous
    /// incarnation.
    fn classic_member_of(
        &mut self,
        context: &Context<'_>,
        join: &Join,
        member_id: &str,
    ) -> Result<Arc<str>, ApiError> {
        let instance_id = join.request.group_instance_id.as_deref();
        let of_instance = instance_id.and_then(|id| self.group.static_members.get(id)).cloned();
        let is_new = join.request.member_id.is_empty();
        match of_instance {
            Some(old_id) if *old_id == *member_id => return Ok(old_id),
            Some(old_id) if is_new => {
                let new_id = Arc::from(member_id);
                if let Some(old) = self.group.member(&old_id).cloned() {
                    self.replace(&old_id, &old, &new_id);
                }
                return Ok(new_id);
            }
            Some(_) => return Err(ErrorCode::FencedInstanceId.into()),
            None if instance_id.is_some() && !is_new => return Err(ErrorCode::UnknownMemberId.into()),
            None => {}
        }
        match self.group.member_key(member_id) {
            Some(known) => Ok(known),
            None => {
                self.check_capacity(context.config.consumer_max_size)?;
                Ok(Arc::from(member_id))
            }
        }
    }

    /// Returns whether every classic member other than `member_id` supports at least one of `protocols`, the same one.
    fn has_common_protocol(&self, protocols: &[(Arc<str>, Bytes)], member_id: &str) -> bool {
        let mut common: BTreeSet<&str> = protocols.iter().map(|(name, _)| &**name).collect();
        let others = self.group.members().filter(|(other_id, _)| ***other_id != *member_id);
        for classic in others.filter_map(|(_, member)| member.info.classic.as_deref()) {
            let supported = classic.protocols.iter().map(|(name, _)| &**name);
            common = supported.filter(|name| common.contains(name)).collect();
        }
        !common.is_empty()
    }
}
