//! Online migration between the classic and consumer protocols (`group.consumer.migration.policy`). A group
//! is upgraded when the first consumer-protocol member joins, and downgraded after the last one has left.

use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use model::{ApiError, ErrorCode};

use super::GroupConfig;
use super::assignor::Partitions;
use super::classic::member::{Member as InClassic, Protocol, Waiting};
use super::classic::{ClassicGroup, State, record};
use super::consumer::classic_members::embedded;
use super::consumer::member::{ClassicMember, Current, MemberInfo, MemberState};
use super::consumer::{Change, Draft, HardState};
use super::modern::{Context, GroupEpoch, Owned};
use super::records;
use super::timers::Deadline;
use crate::shard::CoordinatorRecord;

/// Maximum number of members removed per write. A write is one batch, and batch size is limited.
const REMOVED_MAX: usize = 1_000;
/// Size limit for a downgrade. A classic group is one record, which must fit into a batch
/// (`max.message.bytes`, 1 MiB by default). A larger group is not downgraded.
const CLASSIC_BYTES_MAX: usize = 1_000_000;

/// The built-in assignors of Kafka clients. User data in their assignments can be dropped: librdkafka only
/// echoes each member's own data back to it.
const KNOWN_ASSIGNORS: [&str; 4] = ["range", "roundrobin", "sticky", "cooperative-sticky"];

/// Converts a classic group to a consumer group draft with the necessary records. Members keep their
/// partitions.
///
/// # Errors
/// GROUP_ID_NOT_FOUND if the upgrade is not allowed, or the members' subscriptions cannot be parsed.
pub(super) fn upgrade(
    group: &ClassicGroup,
    config: &GroupConfig,
    image: &MetadataImage,
) -> Result<Draft, ApiError> {
    let mut draft = Draft::new(HardState::new(Arc::clone(&group.group_id)));
    if group.state == State::Empty {
        if group.recorded_generation_id.is_some() {
            draft.records.push(records::group_tombstone(&group.group_id));
        }
        return Ok(draft);
    }
    let refuse = |why: &str| {
        let message =
            format!("Cannot upgrade classic group {} to consumer group because {why}.", group.group_id);
        Err(ApiError::new(ErrorCode::GroupIdNotFound, message))
    };
    if !config.consumer_migration.upgrades {
        return refuse("the online upgrade is disabled");
    }
    if !group.uses_consumer_protocol() {
        return refuse("the group does not use the consumer embedded protocol");
    }
    if group.members.len() > config.consumer_max_size {
        return refuse("the group size exceeds the consumer group maximum size");
    }
    let mut members = Vec::with_capacity(group.members.len());
    for (member_id, member) in &group.members {
        match upgraded(group, member, image) {
            Some(member) if member.needs_its_assignor => {
                return refuse(
                    "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default \
                     assignor before re-attempting the upgrade",
                );
            }
            Some(member) => members.push((member_id, member)),
            None => return refuse("the embedded consumer protocol is malformed"),
        }
    }
    draft.records.push(records::group_tombstone(&group.group_id));
    put_members(&mut draft, members, group.generation_id);
    Ok(draft)
}

/// Adds the upgraded members to the draft. A member may still own partitions that the last rebalance took
/// from it; no other member gets those until it reports them revoked.
fn put_members(draft: &mut Draft, members: Vec<(&Arc<str>, Upgraded)>, epoch: i32) {
    let mut taken = Owned::default();
    for (_, member) in &members {
        taken.extend(&Owned::since(epoch, &member.assigned));
    }
    // Write the epochs first: the records may span several batches, and a member must never be ahead of its
    // group.
    draft.put(&Change::Epoch(Some(GroupEpoch { epoch, metadata_hash: 0 })));
    draft.put(&Change::TargetEpoch(Some((epoch, model::Millis(0)))));
    for (member_id, Upgraded { info, assigned, owned, .. }) in members {
        let (_, mut all) =
            Owned::since(epoch, &owned).split(|topic_id, partition| taken.contains(topic_id, partition));
        all.extend(&Owned::since(epoch, &assigned));
        // A custom client-side assignor may have given one partition to two members.
        let (_, assigned) =
            all.split(|topic_id, partition| draft.group.is_taken((topic_id, partition), member_id));
        let target = Arc::new(assigned.partitions());
        let (state, revoking) = (MemberState::Stable, Owned::default());
        let current = Current { epoch, previous_epoch: epoch, state, assigned, revoking };
        draft.put(&Change::Member(Arc::clone(member_id), Some(info)));
        draft.put(&Change::Target(Arc::clone(member_id), Some(target)));
        draft.put(&Change::Current(Arc::clone(member_id), Some(current)));
    }
}

struct Upgraded {
    info: MemberInfo,
    /// The partitions assigned by the last leader.
    assigned: Partitions,
    /// The partitions that the member reported in its last JoinGroup. It may not have received its assignment
    /// yet.
    owned: Partitions,
    /// Whether a custom assignor sent the member user data, which an upgrade would lose.
    needs_its_assignor: bool,
}

fn upgraded(group: &ClassicGroup, member: &InClassic, image: &MetadataImage) -> Option<Upgraded> {
    let chosen = member.metadata(group.protocol_name.as_deref());
    let metadata = if chosen.is_empty() { member.protocols.first()?.metadata.clone() } else { chosen };
    let subscribed = embedded::subscription(&metadata, image)?;
    let protocols =
        member.protocols.iter().map(|protocol| (Arc::clone(&protocol.name), protocol.metadata.clone()));
    let info = MemberInfo {
        instance_id: member.group_instance_id.clone(),
        rack_id: subscribed.rack_id,
        client_id: Arc::from(&*member.client_id),
        client_host: Arc::clone(&member.client_host),
        subscription: Arc::new(subscribed.subscription),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        server_assignor: None,
        classic: Some(Arc::new(ClassicMember {
            session_timeout_ms: member.session_timeout_ms,
            protocols: protocols.collect(),
        })),
    };
    let assigned = embedded::assignment(&member.assignment, image)?;
    let has_known_assignor =
        group.protocol_name.as_deref().is_some_and(|name| KNOWN_ASSIGNORS.contains(&name));
    let needs_its_assignor = assigned.has_user_data && !has_known_assignor;
    Some(Upgraded { info, assigned: assigned.partitions, owned: subscribed.owned, needs_its_assignor })
}

/// Returns the writes that remove members from a consumer group. Each write leaves the group consistent; the
/// last may downgrade it to a classic group.
pub(super) fn removals(
    group: &HardState,
    context: &Context<'_>,
    member_ids: &[Arc<str>],
) -> Vec<Vec<CoordinatorRecord>> {
    let mut draft = Draft::new(group.clone());
    let mut writes = Vec::new();
    for some in member_ids.chunks(REMOVED_MAX) {
        draft.remove_all(context, some);
        writes.push(std::mem::take(&mut draft.records));
    }
    maybe_downgrade(&mut draft, context);
    if let Some(last) = writes.last_mut() {
        last.append(&mut draft.records);
    }
    writes
}

/// Appends the records that downgrade the group to the draft, if only classic members remain and all are at
/// the same epoch. A classic group has a single generation, so a member that is behind could not commit its
/// offsets and its records would be consumed again. The downgrade therefore waits until all members have
/// caught up.
pub(super) fn maybe_downgrade(draft: &mut Draft, context: &Context<'_>) {
    let members = draft.group.member_count();
    if members == 0
        || draft.group.classic_members() < members
        || !draft.group.are_all_at_target_epoch()
        || !context.config.consumer_migration.downgrades
        || members > context.config.max_size
    {
        return;
    }
    let mut classic = ClassicGroup::new(Arc::clone(&draft.group.group_id), context.now);
    // No member is ahead of this epoch.
    classic.generation_id = draft.group.target_epoch();
    classic.protocol_type = Some(Arc::from("consumer"));
    for (member_id, member) in draft.group.members() {
        if let Some(speaks) = &member.info.classic {
            let assigned = &member.current.assigned;
            let metadata = speaks.protocols.first().map_or_default(|(_, metadata)| metadata.clone());
            let assignment = embedded::encode_assignment(assigned, &metadata, &context.cluster.image);
            classic.insert(member_id, downgraded(&member.info, speaks, assignment));
        }
    }
    classic.protocol_name = classic.select_protocol().map(Arc::from);
    if classic.protocol_name.is_some() {
        let record = record::group_metadata(&classic, None);
        if record.value.as_ref().is_some_and(|value| value.len() > CLASSIC_BYTES_MAX) {
            return;
        }
        draft.remove_group();
        draft.records.push(record);
    }
}

fn downgraded(info: &MemberInfo, speaks: &ClassicMember, assignment: Bytes) -> InClassic {
    let protocol = |(name, metadata): &(Arc<str>, Bytes)| Protocol {
        name: Arc::clone(name),
        metadata: metadata.clone(),
    };
    InClassic {
        group_instance_id: info.instance_id.clone(),
        client_id: Box::from(&*info.client_id),
        client_host: Arc::clone(&info.client_host),
        rebalance_timeout_ms: info.rebalance_timeout_ms,
        session_timeout_ms: speaks.session_timeout_ms,
        protocols: speaks.protocols.iter().map(protocol).collect(),
        assignment,
        waits_for: Waiting::Nothing,
        is_new: false,
        is_sync_pending: false,
        session: Deadline::default(),
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::data::consumer_protocol_assignment::ConsumerProtocolAssignment;
    use protocol::records::data::consumer_protocol_subscription::ConsumerProtocolSubscription;
    use protocol::{Encoder, Message};

    use super::*;

    fn embedded(value: &impl Message) -> Bytes {
        let mut out = Encoder::default();
        out.put(&0i16.to_be_bytes());
        value.write(&mut out, 0).unwrap();
        out.into_bytes()
    }

    /// Builds a group with one member, whose assignment includes user data.
    fn group_with(assignor: &str) -> ClassicGroup {
        let name: Arc<str> = Arc::from(assignor);
        let subscription = ConsumerProtocolSubscription { topics: vec!["t".into()], ..Default::default() };
        let assignment =
            ConsumerProtocolAssignment { user_data: Some(Bytes::from_static(b"more")), ..Default::default() };
        let speaks = ClassicMember {
            session_timeout_ms: 10_000,
            protocols: vec![(Arc::clone(&name), embedded(&subscription))],
        };
        let mut group = ClassicGroup::new(Arc::from("g"), timebase::Now::default());
        group.insert(&Arc::from("a"), downgraded(&MemberInfo::default(), &speaks, embedded(&assignment)));
        group.protocol_type = Some(Arc::from("consumer"));
        group.protocol_name = Some(name);
        group.state = State::Stable;
        group
    }

    #[test]
    fn only_custom_assignor_user_data_blocks_an_upgrade() {
        let upgraded =
            |assignor| upgrade(&group_with(assignor), &GroupConfig::default(), &MetadataImage::default());
        for assignor in KNOWN_ASSIGNORS {
            assert_eq!(upgraded(assignor).map(|draft| draft.group.member_count()), Ok(1), "{assignor}");
        }
        let refused = upgraded("our-own").map(|_| ()).unwrap_err();
        assert_eq!(refused.code, ErrorCode::GroupIdNotFound);
        assert!(refused.to_string().contains("an unsupported custom assignor is in use."), "{refused}");
    }
}
