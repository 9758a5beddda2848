//! Validates offset commits and offset fetches from members of a consumer group.

use model::ErrorCode;

use super::group::HardState;
use super::member::Member;
use crate::group::request::CommitOffsets;

impl HardState {
    /// # Errors
    /// The member is unknown, or did not own the partitions in the given epoch.
    pub(in crate::group) fn validate_commit(
        &self,
        commit: &CommitOffsets,
        is_transactional: bool,
    ) -> Result<(), ErrorCode> {
        let who = &commit.member;
        let epoch = who.generation_or_member_epoch;
        if epoch < 0 && self.members.is_empty() {
            return Ok(());
        }
        if is_transactional && epoch < 0 && who.member_id.is_empty() && who.group_instance_id.is_none() {
            // Old versions of TxnOffsetCommit do not identify the member.
            return Ok(());
        }
        let member = self.member(&who.member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if !is_transactional && !member.is_classic() && !commit.reports_unknown_group {
            return Err(ErrorCode::UnsupportedVersion);
        }
        if epoch == member.current.epoch {
            return Ok(());
        }
        // A commit may be in flight while the member learns its new epoch from a heartbeat (KIP-1251).
        let owned = |topic_id, partition| {
            let current = &member.current;
            let since = current.assigned.epoch_of(topic_id, partition);
            since
                .or_else(|| current.revoking.epoch_of(topic_id, partition))
                .is_some_and(|since| since <= epoch)
        };
        let is_owner = epoch < member.current.epoch
            && commit.partitions.iter().all(|partition| owned(partition.topic_id, partition.partition));
        match stale(member) {
            _ if is_owner => Ok(()),
            // A producer that uses an older TxnOffsetCommit version does not know STALE_MEMBER_EPOCH and
            // treats it as fatal.
            ErrorCode::StaleMemberEpoch if is_transactional && !commit.reports_unknown_group => {
                Err(ErrorCode::IllegalGeneration)
            }
            error => Err(error),
        }
    }

    /// # Errors
    /// The member is unknown or has a different epoch.
    pub(in crate::group) fn validate_fetch(&self, member_id: &str, epoch: i32) -> Result<(), ErrorCode> {
        let member = self.member(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == epoch { Ok(()) } else { Err(stale(member)) }
    }
}

fn stale(member: &Member) -> ErrorCode {
    if member.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
}
