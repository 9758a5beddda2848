//! Groups whose offsets a mirror copies from another cluster.

use model::{ApiError, ErrorCode};
use timebase::Now;

use crate::group::GroupEffect;
use crate::group::classic::State;
use crate::group::group_shard::GroupShard;
use crate::group::kind::Group;
use crate::group::offsets::commit;
use crate::group::request::{CommitOffsets, GroupResponse, OffsetToCommit};
use crate::group::step::Step;
use crate::shard::{Effect, Ticket};

/// An unchanged offset is written again after this fraction of the retention time, so that it is young when the mirror is deleted.
const REFRESHES_PER_RETENTION: i64 = 10;

impl GroupShard {
    /// Commits the source's offsets, unless the group has members here.
    pub(super) fn copy_offsets(
        &mut self,
        now: Now,
        ticket: Ticket,
        mut request: CommitOffsets,
        effects: &mut Vec<GroupEffect>,
    ) {
        let group_id = request.member.group_id.clone();
        let is_idle = match self.groups.get(&*group_id) {
            None => true,
            Some(Group::Classic(group)) => group.state == State::Empty,
            Some(Group::Share(_)) => false,
            Some(group) => group.modern().is_some_and(|group| group.member_count() == 0),
        };
        request.partitions.retain(|copy| is_idle && self.needs_copy(now, &group_id, copy));
        if request.partitions.is_empty() {
            return effects
                .push(Effect::ReplyWhenCommitted(ticket, GroupResponse::CommitOffsets(Vec::new())));
        }
        let mut step = Step { now, config: &self.config, timers: &mut self.timers, effects };
        commit::commit(&mut step, ticket, &request, None, None);
    }

    fn needs_copy(&self, now: Now, group_id: &str, copy: &OffsetToCommit) -> bool {
        let Some(topic) = self.cluster.image.mirror_topic(copy.topic_id).filter(|topic| topic.is_copying())
        else {
            return false;
        };
        if self.offsets.is_pending(group_id, &copy.topic, copy.partition) {
            return false;
        }
        self.offsets.get(group_id, &copy.topic, copy.partition).is_none_or(|known| {
            let age_ms = now.wall.0.saturating_sub(known.commit_timestamp.0);
            let is_current = (known.offset, known.leader_epoch, known.topic_id)
                == (copy.offset, copy.leader_epoch, copy.topic_id)
                && *known.metadata == *copy.metadata.as_deref().unwrap_or_default()
                && age_ms < self.config.offsets_retention_ms / REFRESHES_PER_RETENTION;
            known.local_generation != topic.generation && !is_current
        })
    }

    /// Returns the error for a heartbeat of a member whose group does not exist with its type.
    ///
    /// In a cluster with mirrors, the member may have come from the source, where it had joined. `GROUP_ID_NOT_FOUND` would be fatal
    /// for it, whereas `UNKNOWN_MEMBER_ID` makes it join again.
    pub(super) fn unknown_group(&self, member_epoch: i32, message: String) -> ApiError {
        let may_rejoin = member_epoch > 0 && self.cluster.image.has_mirrors();
        ApiError::new(
            if may_rejoin { ErrorCode::UnknownMemberId } else { ErrorCode::GroupIdNotFound },
            message,
        )
    }
}
