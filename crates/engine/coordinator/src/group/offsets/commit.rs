//! OffsetCommit and TxnOffsetCommit: validates the member and writes the offsets.

use std::collections::HashSet;

use metadata::MetadataImage;
use model::{ErrorCode, Millis, Offset, ProducerEpoch, ProducerId};

use super::CommittedOffset;
use crate::group::classic::{ClassicGroup, State};
use crate::group::request::{CommitOffsets, OffsetToCommit};
use crate::group::step::Step;
use crate::group::tag::GroupTag;
use crate::group::{GroupResponse, records};
use crate::shard::{Effect, Ticket, Write};

/// Validates a commit to a group that does not exist. A commit from a non-member creates a simple
/// (offsets-only) group.
pub(in crate::group) fn validate_without_group(commit: &CommitOffsets) -> Result<(), ErrorCode> {
    if commit.member.generation_or_member_epoch < 0 {
        Ok(())
    } else if commit.reports_unknown_group {
        Err(ErrorCode::GroupIdNotFound)
    } else {
        Err(ErrorCode::IllegalGeneration)
    }
}

/// Checks that a classic group accepts offsets from this member.
pub(in crate::group) fn validate(
    group: &ClassicGroup,
    commit: &CommitOffsets,
    is_transactional: bool,
) -> Result<(), ErrorCode> {
    let member = &commit.member;
    let generation_id = member.generation_or_member_epoch;
    if generation_id < 0 && group.state == State::Empty {
        return Ok(());
    }
    if generation_id >= 0 || !member.member_id.is_empty() || member.group_instance_id.is_some() {
        group.validate_member(&member.member_id, member.group_instance_id.as_deref())?;
        if generation_id != group.generation_id {
            return Err(ErrorCode::IllegalGeneration);
        }
    } else if !is_transactional && group.state != State::Empty {
        // Transactional commits are exempt because old versions of TxnOffsetCommit do not identify the
        // member.
        return Err(ErrorCode::UnknownMemberId);
    }
    if !is_transactional && group.state == State::CompletingRebalance {
        // The member knows the generation, but has no assignment in it yet.
        return Err(ErrorCode::RebalanceInProgress);
    }
    Ok(())
}

/// Writes the valid offsets and responds with one error code per partition. `image` is `None` for a mirror's commit.
pub(in crate::group) fn commit(
    step: &mut Step<'_>,
    ticket: Ticket,
    commit: &CommitOffsets,
    producer: Option<(ProducerId, ProducerEpoch)>,
    image: Option<&MetadataImage>,
) {
    let mut records = Vec::with_capacity(commit.partitions.len());
    let mut codes = Vec::with_capacity(commit.partitions.len());
    // Backwards, so that a repeated partition writes only its last offset.
    let mut written = HashSet::new();
    for partition in commit.partitions.iter().rev() {
        // A mirror's source has accepted the metadata under its own limit.
        if image.is_some()
            && is_too_long(partition.metadata.as_deref(), step.config.offset_metadata_bytes_max)
        {
            codes.push(ErrorCode::OffsetMetadataTooLarge);
            continue;
        }
        codes.push(ErrorCode::None);
        if !written.insert((&partition.topic, partition.partition)) {
            continue;
        }
        let mut offset = committed_offset(partition, step.now.wall, commit.retention_ms);
        let mirrored = image.and_then(|image| image.mirror_topic(partition.topic_id));
        offset.local_generation =
            mirrored.filter(|state| !state.is_stopped()).map_or(0, |state| state.generation);
        let (group_id, topic) = (&commit.member.group_id, &partition.topic);
        records.push(records::offset_commit(group_id, topic, partition.partition, &offset));
    }
    records.reverse();
    codes.reverse();
    let response = GroupResponse::CommitOffsets(codes);
    if records.is_empty() {
        return step.reply(ticket, response);
    }
    let replies = vec![(ticket, response)];
    step.effects.push(Effect::Write(Write { records, producer, replies, tag: GroupTag::default() }));
}

/// Responds with the same error for all partitions.
pub(in crate::group) fn refuse(
    step: &mut Step<'_>,
    ticket: Ticket,
    commit: &CommitOffsets,
    error: ErrorCode,
) {
    step.reply(ticket, GroupResponse::CommitOffsets(vec![error; commit.partitions.len()]));
}

fn committed_offset(partition: &OffsetToCommit, now: Millis, retention_ms: Option<i64>) -> CommittedOffset {
    CommittedOffset {
        offset: partition.offset,
        leader_epoch: partition.leader_epoch,
        metadata: Box::from(partition.metadata.as_deref().unwrap_or_default()),
        commit_timestamp: now,
        expire_timestamp: retention_ms
            .filter(|&retention_ms| retention_ms >= 0)
            .map(|retention_ms| Millis(now.0.saturating_add(retention_ms))),
        topic_id: partition.topic_id,
        local_generation: 0,
        record_offset: Offset::NONE,
    }
}

/// Kafka counts UTF-16 code units. Their number never exceeds the UTF-8 length, which is checked first.
fn is_too_long(metadata: Option<&str>, length_max: usize) -> bool {
    metadata.is_some_and(|text| text.len() > length_max && text.encode_utf16().count() > length_max)
}
