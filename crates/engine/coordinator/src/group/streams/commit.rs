//! Validates offset commits and offset fetches from members of a streams group.

use std::collections::HashMap;
use std::sync::Arc;

use model::ErrorCode;
use protocol::Str;

use super::group::HardState;
use super::member::Member;
use super::task::Task;
use crate::group::request::{CommitOffsets, OffsetToCommit};

impl HardState {
    /// # Errors
    /// The member is unknown, or did not own the partitions' tasks in the given epoch.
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
        if !is_transactional && !commit.reports_unknown_group {
            return Err(ErrorCode::UnsupportedVersion);
        }
        // A commit may be in flight while the member learns its new epoch from a heartbeat.
        let is_owner = epoch < member.current.epoch && {
            let readers = self.topology.as_ref().map_or_default(|topology| topology.readers());
            commit
                .partitions
                .iter()
                .all(|partition| Self::owned_task_since(&readers, member, epoch, partition))
        };
        match epoch == member.current.epoch || is_owner {
            true => Ok(()),
            // A producer that uses an older TxnOffsetCommit version does not know STALE_MEMBER_EPOCH and
            // treats it as fatal.
            false if is_transactional && !commit.reports_unknown_group => Err(ErrorCode::IllegalGeneration),
            false => Err(ErrorCode::StaleMemberEpoch),
        }
    }

    /// Returns whether the member has owned the partition's task since `epoch` or earlier.
    fn owned_task_since(
        readers: &HashMap<&Str, &Str>,
        member: &Member,
        epoch: i32,
        partition: &OffsetToCommit,
    ) -> bool {
        let Some(&reader) = readers.get(&partition.topic) else { return false };
        let task = Task { subtopology: Arc::from(&**reader), partition: partition.partition };
        let current = &member.current;
        let since = current.assigned.active.get(&task).or_else(|| current.revoking.active.get(&task));
        since.is_some_and(|since| *since <= epoch)
    }

    /// # Errors
    /// The member is unknown or has a different epoch.
    pub(in crate::group) fn validate_fetch(&self, member_id: &str, epoch: i32) -> Result<(), ErrorCode> {
        let member = self.member(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == epoch { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }
}
