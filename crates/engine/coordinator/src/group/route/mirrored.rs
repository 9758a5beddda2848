//! Groups whose offsets a mirror copies from another cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::MirrorPhase;
use model::{ApiError, ErrorCode, LeaderEpoch};
use timebase::Now;

use crate::group::event_log::Eviction;
use crate::group::group_shard::GroupShard;
use crate::group::kind::Group;
use crate::group::offsets::{CommittedOffset, commit};
use crate::group::request::{CommitOffsets, GroupResponse, OffsetToCommit, Reclaim, ReclaimCause};
use crate::group::step::Step;
use crate::group::{GroupEffect, records};
use crate::shard::{CoordinatorRecord, Effect, Ticket};

/// An unchanged offset is written again after this fraction of the retention time, so that it is young when the mirror is deleted.
const REFRESHES_PER_RETENTION: i64 = 10;

impl GroupShard {
    /// Commits the source's offsets, except in the topics that the group's members read here.
    pub(super) fn copy_offsets(
        &mut self,
        now: Now,
        ticket: Ticket,
        mut request: CommitOffsets,
        effects: &mut Vec<GroupEffect>,
    ) {
        let group_id = request.member.group_id.clone();
        let is_share = matches!(self.groups.get(&*group_id), Some(Group::Share(_)));
        let read = self.topics_being_read(&group_id).filter(|_| !is_share);
        request.partitions.retain(|copy| {
            read.as_ref().is_some_and(|read| !read.contains(&*copy.topic))
                && self.needs_copy(now, &group_id, copy)
        });
        if request.partitions.is_empty() {
            return effects
                .push(Effect::ReplyWhenCommitted(ticket, GroupResponse::CommitOffsets(Vec::new())));
        }
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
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

    /// Returns the topics that the group's members subscribe to, or `None` if they are unknown.
    fn topics_being_read(&self, group_id: &str) -> Option<BTreeSet<Arc<str>>> {
        match self.groups.get(group_id) {
            Some(Group::Classic(group)) if !group.members.is_empty() => {
                group.subscribed_topics().map(|topics| topics.into_iter().map(Arc::from).collect())
            }
            group => {
                let active = group.and_then(Group::modern).filter(|group| group.member_count() > 0);
                Some(active.map_or_default(|group| group.topics()))
            }
        }
    }

    /// Returns whether a client has committed the offset to a mirror topic, in that topic's present generation.
    fn is_own_commit(&self, offset: &CommittedOffset) -> bool {
        offset.local_generation != 0
            && (self.cluster.image.mirror_topic(offset.topic_id))
                .is_some_and(|state| state.generation == offset.local_generation)
    }

    pub(in crate::group) fn own_commits(&self, group_id: &str) -> Vec<(Arc<str>, i32)> {
        let offsets = self.offsets.of_group(group_id).filter(|_| self.cluster.image.has_mirrors());
        let own = offsets.into_iter().flat_map(|it| it.sorted()).filter(|(.., it)| self.is_own_commit(it));
        own.map(|(topic, partition, _)| (Arc::clone(topic), partition)).collect()
    }

    pub(super) fn reclaim(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &Reclaim,
        effects: &mut Vec<GroupEffect>,
    ) {
        let all = || self.groups.keys().cloned().collect::<BTreeSet<_>>();
        let group_ids = request.group_id.clone().map_or_else(all, |group_id| [group_id].into());
        let (mut lowered, mut share_groups) = (Vec::new(), Vec::new());
        for group_id in group_ids {
            let is_reader = match self.topics_being_read(&group_id) {
                Some(topics) => topics.iter().any(|topic| request.topics.contains_key(topic)),
                // A consumer group in its first rebalance has not chosen its protocol yet. A request for one group is repeated.
                None => {
                    self.classic(&group_id).is_some_and(|group| group.uses_consumer_protocol())
                        && request.group_id.is_none()
                }
            };
            let records = self.lowered_offsets(now, &group_id, request);
            let eviction = match request.cause {
                ReclaimCause::Mirror => Some(Eviction::Mirror),
                ReclaimCause::Restore => {
                    (request.group_id.is_some() || !records.is_empty()).then_some(Eviction::Restore)
                }
            };
            if let Some(eviction) = eviction.filter(|_| is_reader) {
                self.evict_all(now, &group_id, eviction, effects);
            }
            lowered.extend(records);
            if matches!(self.groups.get(&group_id), Some(Group::Share(_))) {
                share_groups.push(group_id);
            }
        }
        self.write_in_batches(now, lowered, Some((ticket, GroupResponse::Reclaimed(share_groups))), effects);
    }

    fn evict_all(
        &mut self,
        now: Now,
        group_id: &Arc<str>,
        eviction: Eviction,
        effects: &mut Vec<GroupEffect>,
    ) {
        if let Some(member_ids) = self.modern(group_id).map(|group| group.member_ids()) {
            for member_id in &member_ids {
                self.replay_log.evicting(group_id, member_id, eviction);
            }
            return self.remove_members(now, group_id, &member_ids, effects);
        }
        self.with_group(now, group_id, effects, |group, step| group.evict_all(step, eviction));
        self.maybe_forget(group_id);
    }

    /// Returns the records after which the group has no offset beyond a log's end, even if its open transactions commit.
    fn lowered_offsets(&self, now: Now, group_id: &str, request: &Reclaim) -> Vec<CoordinatorRecord> {
        let committed = self.offsets.of_group(group_id).into_iter().flat_map(|offsets| offsets.sorted());
        let mut records = BTreeMap::new();
        for (topic, partition, offset) in committed.chain(self.offsets.pending_of_group(group_id)) {
            let Some(end) = request.topics.get(topic).and_then(|ends| ends.get(&partition)) else { continue };
            // Such a commit is from a member of the time when this cluster was the source, and must not keep the mirror's copy out.
            let is_leftover = self.is_own_commit(offset)
                && self
                    .cluster
                    .image
                    .read_only_topic(topic)
                    .is_some_and(|it| it.phase == MirrorPhase::Aligning);
            if offset.offset <= *end && !is_leftover {
                continue;
            }
            let record = match self.offsets.get(group_id, topic, partition) {
                None => records::offset_tombstone(group_id, topic, partition),
                Some(known) => {
                    let lowered = CommittedOffset {
                        offset: known.offset.min(*end),
                        leader_epoch: LeaderEpoch::NONE,
                        // Metadata describes the records before its offset.
                        metadata: if known.offset > *end { "".into() } else { known.metadata.clone() },
                        commit_timestamp: now.wall,
                        local_generation: if is_leftover { 0 } else { known.local_generation },
                        ..known.clone()
                    };
                    records::offset_commit(group_id, topic, partition, &lowered)
                }
            };
            records.insert((topic, partition), record);
        }
        records.into_values().collect()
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
