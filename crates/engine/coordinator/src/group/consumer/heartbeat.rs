//! ConsumerGroupHeartbeat from a joining or existing member, which reports its changes and receives its
//! assignment.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ApiError, ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, RequestTopicPartitions,
    ResponseTopicPartitions,
};

use super::draft::{Draft, Update};
use super::member::{Member, MemberInfo, Subscription};
use crate::group::assignor::Partitions;
use crate::group::modern::epoch::{JOIN_EPOCH, LEAVE_STATIC_EPOCH, validate_epoch};
use crate::group::modern::member_id::validate_instance_id;
use crate::group::modern::{Context, Owned};
use crate::group::{ClientContext, VisibleTopics};

impl Draft {
    /// `request` must already be validated and carry the member's id, whether client-supplied or generated.
    ///
    /// # Errors
    /// The member's id or epoch is invalid, the group is full, or the pattern is invalid.
    pub(in crate::group) fn heartbeat(
        &mut self,
        context: &Context<'_>,
        client: &ClientContext,
        visible_topics: &VisibleTopics,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ApiError> {
        let owned = request.topic_partitions.as_deref().map(partitions);
        let member_id = self.member_of(context, request, owned.as_ref())?;
        let before = self.group.member(&member_id).cloned().unwrap_or_default();
        let info = info(&before.info, client, request);
        let owned = owned.as_ref();
        self.update(context, Update { member_id: Arc::clone(&member_id), info, owned, visible_topics })?;
        let Some(member) = self.group.member(&member_id) else {
            return Err(ErrorCode::UnknownMemberId.into());
        };
        let is_full = request.member_epoch == JOIN_EPOCH
            || (request.rebalance_timeout_ms != -1
                && (request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some())
                && request.topic_partitions.is_some());
        let sends_assignment = is_full || member.current.assigned != before.current.assigned;
        Ok(ConsumerGroupHeartbeatResponse {
            member_id: Some(Str::from(&*member_id)),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: context.cluster.consumer.of(&self.group.group_id).heartbeat_interval_ms,
            assignment: sends_assignment.then(|| Box::new(assignment(&member.current.assigned))),
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    /// Resolves the sender's member id. A restarted static member replaces its previous incarnation.
    fn member_of(
        &mut self,
        context: &Context<'_>,
        request: &ConsumerGroupHeartbeatRequest,
        owned: Option<&Partitions>,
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
            self.check_capacity(context.config.consumer_max_size)?;
        }
        match (instance_id, of_instance) {
            (Some(instance_id), Some(of_instance)) if *of_instance != *member_id => {
                if !is_joining {
                    return Err(fenced_instance(member_id, instance_id, &of_instance));
                }
                self.take_over(member_id, instance_id, &of_instance)
            }
            (Some(instance_id), None) if !is_joining => Err(ApiError::new(
                ErrorCode::UnknownMemberId,
                format!("Instance id {instance_id} is unknown."),
            )),
            _ => match known {
                Some(known) => {
                    // A rejoining member owns no partitions, so its previous epoch does not matter.
                    if !is_joining && let Some(member) = self.group.member(&known) {
                        let epochs = (member.current.epoch, member.current.previous_epoch);
                        let is_subset =
                            || owned.is_some_and(|owned| member.current.assigned.has_all_of(owned));
                        validate_epoch("consumer", request.member_epoch, epochs, is_subset)?;
                    }
                    Ok(known)
                }
                None if is_joining => Ok(Arc::from(member_id)),
                None => Err(self.unknown_member(member_id)),
            },
        }
    }

    fn take_over(&mut self, member_id: &str, instance_id: &str, of: &Arc<str>) -> Result<Arc<str>, ApiError> {
        let Some(old) = self.group.member(of).cloned() else { return Err(self.unknown_member(of)) };
        if !old.is_classic() && old.current.epoch != LEAVE_STATIC_EPOCH {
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

    /// # Errors
    /// GROUP_MAX_SIZE_REACHED
    pub(super) fn check_capacity(&self, max_size: usize) -> Result<(), ApiError> {
        if self.group.member_count() < max_size {
            return Ok(());
        }
        let message = format!("The consumer group has reached its maximum capacity of {max_size} members.");
        Err(ApiError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    pub(super) fn unknown_member(&self, member_id: &str) -> ApiError {
        let message = format!("Member {member_id} is not a member of group {}.", self.group.group_id);
        ApiError::new(ErrorCode::UnknownMemberId, message)
    }
}

pub(super) fn fenced_instance(member_id: &str, instance_id: &str, by: &str) -> ApiError {
    let message =
        format!("Static member {member_id} with instance id {instance_id} was fenced by member {by}.");
    ApiError::new(ErrorCode::FencedInstanceId, message)
}

/// Builds the member's new metadata. Omitted fields keep their values, except that a join without a rack
/// clears the rack.
fn info(before: &MemberInfo, client: &ClientContext, request: &ConsumerGroupHeartbeatRequest) -> MemberInfo {
    let updated_field = |new: &Option<Str>, old: &Option<Arc<str>>| match new {
        Some(new) if old.as_deref() != Some(&**new) => Some(Arc::from(&**new)),
        _ => old.clone(),
    };
    let same = |new: &str, old: &Arc<str>| if **old == *new { Arc::clone(old) } else { Arc::from(new) };
    MemberInfo {
        instance_id: updated_field(&request.instance_id, &before.instance_id),
        rack_id: updated_field(&request.rack_id, &before.rack_id)
            .filter(|_| request.rack_id.is_some() || request.member_epoch != JOIN_EPOCH),
        client_id: same(&client.client_id, &before.client_id),
        client_host: same(&client.client_host, &before.client_host),
        subscription: subscription(before, request),
        rebalance_timeout_ms: match request.rebalance_timeout_ms {
            -1 => before.rebalance_timeout_ms,
            timeout_ms => timeout_ms,
        },
        server_assignor: updated_field(&request.server_assignor, &before.server_assignor),
        classic: None,
    }
}

fn subscription(before: &MemberInfo, request: &ConsumerGroupHeartbeatRequest) -> Arc<Subscription> {
    let (names, pattern) = (&request.subscribed_topic_names, &request.subscribed_topic_regex);
    if names.is_none() && pattern.is_none() {
        return Arc::clone(&before.subscription);
    }
    let topics = match names {
        Some(names) => names.iter().map(|name| Arc::from(&**name)).collect::<BTreeSet<_>>(),
        None => before.subscription.topics.clone(),
    };
    let pattern = match pattern {
        Some(pattern) => Some(Arc::from(&**pattern)).filter(|pattern: &Arc<str>| !pattern.is_empty()),
        None => before.subscription.pattern.clone(),
    };
    let updated_field = Subscription { topics, pattern };
    if updated_field == *before.subscription {
        Arc::clone(&before.subscription)
    } else {
        Arc::new(updated_field)
    }
}

fn partitions(topics: &[RequestTopicPartitions]) -> Partitions {
    let mut partitions = Partitions::new();
    for topic in topics {
        partitions.entry(topic.topic_id).or_default().extend(&topic.partitions);
    }
    partitions
}

fn assignment(owned: &Owned) -> Assignment {
    let topic =
        |(topic_id, partitions): (Uuid, &std::collections::BTreeMap<i32, i32>)| ResponseTopicPartitions {
            topic_id,
            partitions: partitions.keys().copied().collect(),
            ..ResponseTopicPartitions::default()
        };
    Assignment { topic_partitions: owned.topics().map(topic).collect(), ..Assignment::default() }
}

impl Draft {
    /// Moves a member to a new id. It keeps its assignment and starts again at the join epoch.
    pub(super) fn replace(&mut self, old_id: &Arc<str>, old: &Member, new_id: &Arc<str>) {
        use super::record::Change;
        let target = self.group.target.of(old_id).cloned();
        self.remove(old_id);
        let mut current = old.current.clone();
        (current.epoch, current.previous_epoch) = (JOIN_EPOCH, JOIN_EPOCH);
        // The previous incarnation revoked everything when it left.
        (current.state, current.revoking) = Default::default();
        self.put(&Change::Member(Arc::clone(new_id), Some(old.info.clone())));
        if target.is_some() {
            self.put(&Change::Target(Arc::clone(new_id), target));
        }
        self.put(&Change::Current(Arc::clone(new_id), Some(current)));
    }
}
