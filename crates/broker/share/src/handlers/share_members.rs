//! Code shared by ShareFetch and ShareAcknowledge: identifies the member and applies its acknowledgements.

use coordinator::share_partition::{AcknowledgeBatch, AcknowledgeType};
use groups::replies;
use metadata::PartitionImage;
use model::{ApiError, ErrorCode, Offset};
use node::context::RequestContext;
use protocol::Str;
use security::acl::ResourceType;
use tokio::time::Instant;

use crate::Context;
use crate::share_partitions::{Acknowledged, Membership, PartitionKey};

const MEMBER_ID_LEN_MAX: usize = 36;
const RENEWALS_SINCE: i16 = 2;

/// Validates and returns the group id and member id.
pub(super) fn ids<'a>(
    context: &Context,
    group_id: Option<&'a Str>,
    member_id: Option<&'a Str>,
) -> Result<(&'a str, &'a str), ErrorCode> {
    if !replies::serves_share_groups(context) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let member_id = member_id.filter(|id| !id.is_empty() && id.encode_utf16().count() <= MEMBER_ID_LEN_MAX);
    group_id
        .zip(member_id)
        .map(|(group_id, member_id)| (&**group_id, &**member_id))
        .ok_or(ErrorCode::InvalidRequest)
}

/// Validates and returns the group id of a worker that is not a member.
pub(super) fn group_id<'a>(context: &Context, group_id: Option<&'a Str>) -> Result<&'a str, ErrorCode> {
    if !replies::serves_share_groups(context) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let is_valid = |id: &&str| !id.trim().is_empty() && i16::try_from(id.len()).is_ok();
    group_id.map(|id| &**id).filter(is_valid).ok_or(ErrorCode::InvalidGroupId)
}

/// An acknowledgement batch as on the wire: first offset, last offset and types.
pub(super) type WireAcknowledgement = (i64, i64, Vec<i8>);

/// The outcomes of a request's acknowledgements.
#[derive(Debug, Default)]
pub(super) struct Acknowledgements(Vec<(PartitionKey, Acknowledged)>);

impl Acknowledgements {
    pub(super) fn is_done(&self) -> bool {
        self.0.iter().all(|(_, acknowledged)| matches!(acknowledged, Acknowledged::Done(_)))
    }

    /// Waits for the outcomes, in the order in which they were added. All writes are already in progress.
    pub(super) async fn outcomes(self) -> Vec<(PartitionKey, Result<(), ApiError>)> {
        let mut outcomes = Vec::with_capacity(self.0.len());
        for (key, acknowledged) in self.0 {
            outcomes.push((key, acknowledged.outcome().await));
        }
        outcomes
    }

    pub(super) fn add(
        &mut self,
        context: &Context,
        member: &Membership,
        key: PartitionKey,
        wire_batches: Vec<WireAcknowledgement>,
        has_renewals: bool,
    ) {
        self.0.push((key, acknowledge(context, member, key, wire_batches, has_renewals)));
    }
}

fn acknowledge(
    context: &Context,
    member: &Membership,
    key: PartitionKey,
    wire_batches: Vec<WireAcknowledgement>,
    has_renewals: bool,
) -> Acknowledged {
    let refused = |error: ErrorCode| Acknowledged::Done(Err(error.into()));
    let image = context.node.image();
    let Some(topic) = image.topic_by_id(key.0) else { return refused(ErrorCode::UnknownTopicId) };
    if !context.may(ResourceType::Topic, &topic.name) {
        return refused(ErrorCode::TopicAuthorizationFailed);
    }
    let renewals = (context.api_version >= RENEWALS_SINCE).then_some(has_renewals);
    let Some(batches) = batches(wire_batches, renewals) else { return refused(ErrorCode::InvalidRequest) };
    if topic.partition(key.1).is_none() {
        return refused(ErrorCode::UnknownTopicOrPartition);
    }
    if batches.is_empty() {
        return Acknowledged::Done(Ok(()));
    }
    let shares = &context.service.partitions;
    let Some(partition) = shares.open_partition(&member.group.id, key) else {
        let message = "This server does not host this topic-partition.";
        return Acknowledged::Done(Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message)));
    };
    let acknowledged = partition.acknowledge(Instant::now(), &member.member_id, &batches);
    if !matches!(acknowledged, Acknowledged::Done(Err(_))) {
        shares.acknowledgements.add(&batches);
    }
    acknowledged
}

/// Parses acknowledgement batches, or returns `None` if they are inconsistent. `renewals` is the request's
/// renewal flag, or `None` if it cannot have renewals.
fn batches(wire_batches: Vec<WireAcknowledgement>, renewals: Option<bool>) -> Option<Vec<AcknowledgeBatch>> {
    let mut previous = -1;
    let batch = |(first, last, types): WireAcknowledgement| {
        let has_valid_count = types.len() == 1
            || i64::try_from(types.len()).is_ok_and(|len| last.checked_sub(first) == Some(len - 1));
        if first > last || first < previous || types.is_empty() || !has_valid_count {
            return None;
        }
        previous = last;
        let kind = |id: i8| {
            AcknowledgeType::from_id(id)
                .filter(|kind| *kind != AcknowledgeType::Renew || renewals == Some(true))
        };
        let types = types.into_iter().map(kind).collect::<Option<_>>()?;
        Some(AcknowledgeBatch { first_offset: Offset(first), last_offset: Offset(last), types })
    };
    wire_batches.into_iter().map(batch).collect()
}

/// Returns the partition's leader id and epoch, if `error` means that the member asked the wrong broker.
pub(super) fn current_leader(context: &RequestContext, key: PartitionKey, error: i16) -> Option<(i32, i32)> {
    let is_of_leader = [ErrorCode::NotLeaderOrFollower, ErrorCode::FencedLeaderEpoch]
        .into_iter()
        .any(|code| code.code() == error);
    if !is_of_leader {
        return None;
    }
    let image = context.node.image();
    let partition = image.topic_by_id(key.0).and_then(|topic| topic.partition(key.1).cloned());
    let leader = |it: &PartitionImage| (it.leader.map_or(-1, |id| id.0), it.leader_epoch.0);
    Some(partition.map_or((-1, -1), |partition| leader(&partition)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inconsistent_acknowledgements_are_rejected() {
        let is_valid = |wire_batches: &[WireAcknowledgement], renewals| {
            batches(wire_batches.to_vec(), renewals).is_some()
        };
        assert!(is_valid(&[(0, 4, vec![1]), (5, 6, vec![0, 3])], None));
        assert!(is_valid(&[(0, 0, vec![4])], Some(true)));
        let wrong: [&[WireAcknowledgement]; 8] = [
            &[(4, 3, vec![1])],
            &[(0, 4, vec![1]), (3, 6, vec![1])],
            &[(0, 4, vec![])],
            &[(0, 4, vec![1, 1])],
            &[(i64::MIN, i64::MAX, vec![1, 1])],
            &[(0, 0, vec![5])],
            &[(0, 0, vec![-1])],
            &[(0, 0, vec![4])],
        ];
        for wire_batches in wrong {
            assert!(!is_valid(wire_batches, Some(false)), "{wire_batches:?}");
        }
        assert!(!is_valid(&[(0, 0, vec![4])], None));
    }
}
