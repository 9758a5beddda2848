//! Whether a streams group takes offsets from a member, and gives it some.

use std::collections::HashMap;
use std::sync::Arc;

use model::ErrorCode;
use protocol::Str;

use super::group::Hard;
use super::member::Member;
use super::task::Task;
use crate::group::request::{CommitOffsets, OffsetToCommit};

impl Hard {
    /// # Errors
    /// The member is none, or its epoch is not one in which it ran the tasks that read the partitions.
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
            // Old versions of TxnOffsetCommit do not say who the member is.
            return Ok(());
        }
        let member = self.member(&who.member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if !is_transactional && !commit.reports_unknown_group {
            return Err(ErrorCode::UnsupportedVersion);
        }
        // The member learns of its new epoch by a heartbeat, while a commit may be on its way.
        let is_owner = epoch < member.current.epoch && {
            let readers = self.topology.as_ref().map(|topology| topology.readers()).unwrap_or_default();
            commit.partitions.iter().all(|partition| Self::ran_then(&readers, member, epoch, partition))
        };
        match epoch == member.current.epoch || is_owner {
            true => Ok(()),
            // A producer that speaks older versions of TxnOffsetCommit does not know the other error, and gives up.
            false if is_transactional && !commit.reports_unknown_group => Err(ErrorCode::IllegalGeneration),
            false => Err(ErrorCode::StaleMemberEpoch),
        }
    }

    /// Whether the member had the task of a partition in that epoch already, and still has it.
    fn ran_then(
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
    /// The member is none, or has another epoch.
    pub(in crate::group) fn validate_fetch(&self, member_id: &str, epoch: i32) -> Result<(), ErrorCode> {
        let member = self.member(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == epoch { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }
}
