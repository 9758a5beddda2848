//! Routes each request to its group.

mod classic_members;
mod consumer;
mod mirrored;
mod share;
mod streams;

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ErrorCode, Uuid};
use protocol::Str;
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use protocol::messages::list_groups::ListedGroup;
use protocol::messages::sync_group::SyncGroupRequest;
use timebase::Now;

use super::classic::leave::unknown_group_response;
use super::classic::{ClassicGroup, State};
use super::group_shard::GroupShard;
use super::join::Join;
use super::kind::Group;
use super::modern::ModernGroup;
use super::offsets::{commit, delete};
use super::request::{CommitOffsets, GroupRequest, GroupResponse, LogStarts, Membership};
use super::responses::{join_error, sync_error};
use super::step::Step;
use super::tag::GroupTag;
use super::{GroupEffect, records};
use crate::shard::{CoordinatorRecord, Effect, Ticket};
use consumer::Heartbeat;
use model::{ProducerEpoch, ProducerId};

/// Maximum number of tombstones or lowered offsets per write. A write is one batch, and batch size is limited.
const RECORDS_MAX: usize = 1_000;
/// Maximum length of a member id's prefix. A client id can be as long as any protocol string, and the member
/// id must still fit in one after the suffix is added.
const MEMBER_ID_PREFIX_BYTES_MAX: usize = 32_000;

impl GroupShard {
    #[expect(clippy::too_many_lines, reason = "a table")]
    pub(super) fn route(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: GroupRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        match request {
            GroupRequest::JoinGroup {
                client,
                request,
                requires_known_member_id,
                supports_skipping_assignment,
            } => {
                let join =
                    Join { ticket, client, request, requires_known_member_id, supports_skipping_assignment };
                self.join_group(now, &join, effects);
            }
            GroupRequest::SyncGroup { request, .. } => self.sync_group(now, ticket, &request, effects),
            GroupRequest::Heartbeat(member) => self.heartbeat(now, ticket, &member, effects),
            GroupRequest::LeaveGroup { request, .. } => self.leave_group(now, ticket, &request, effects),
            GroupRequest::CommitOffsets(commit) => self.commit_offsets(now, ticket, &commit, None, effects),
            GroupRequest::CommitTransactionalOffsets { producer, commit } => {
                self.commit_offsets(now, ticket, &commit, Some(producer), effects);
            }
            GroupRequest::CopyOffsets(commit) => self.copy_offsets(now, ticket, commit, effects),
            GroupRequest::Reclaim(request) => self.reclaim(now, ticket, &request, effects),
            GroupRequest::FetchOffsets(request) => {
                let is_valid = self.validate_fetch(&request);
                let response = GroupResponse::FetchOffsets(is_valid.map(|()| self.offsets.fetch(&request)));
                effects.push(Effect::ReplyWhenCommitted(ticket, response));
            }
            GroupRequest::DeleteOffsets { group_id, partitions } => {
                self.delete_offsets(now, ticket, &group_id, &partitions, effects);
            }
            GroupRequest::DescribeGroup { group_id, reports_unknown_group } => {
                let response = GroupResponse::DescribeGroup(self.describe(&group_id, reports_unknown_group));
                effects.push(Effect::ReplyWhenCommitted(ticket, response));
            }
            GroupRequest::ConsumerGroupHeartbeat { client, request, requires_member_id, visible_topics } => {
                let heartbeat = Heartbeat { ticket, client, request, requires_member_id, visible_topics };
                self.consumer_group_heartbeat(now, heartbeat, effects);
            }
            GroupRequest::ConsumerGroupDescribe { group_id } => {
                let described = GroupResponse::ConsumerGroupDescribe(self.describe_consumer_group(&group_id));
                effects.push(Effect::ReplyWhenCommitted(ticket, described));
            }
            GroupRequest::ShareGroupHeartbeat { client, request } => {
                self.share_group_heartbeat(now, ticket, &client, &request, effects);
            }
            GroupRequest::ShareGroupDescribe { group_id } => {
                let described = GroupResponse::ShareGroupDescribe(self.describe_share_group(&group_id));
                effects.push(Effect::ReplyWhenCommitted(ticket, described));
            }
            GroupRequest::ShareStates { group_id, request } => {
                self.share_states(now, ticket, &group_id, &request, effects);
            }
            GroupRequest::StreamsGroupHeartbeat { client, request, knows_missing_tags } => {
                self.streams_group_heartbeat(now, ticket, &client, knows_missing_tags, &request, effects);
            }
            GroupRequest::StreamsGroupDescribe { group_id } => {
                let described = Box::new(self.describe_streams_group(&group_id));
                let described = GroupResponse::StreamsGroupDescribe(described);
                effects.push(Effect::ReplyWhenCommitted(ticket, described));
            }
            GroupRequest::ClusterChanged(cluster) => {
                self.cluster = cluster;
                self.topics_version += 1;
                effects.push(Effect::Reply(ticket, GroupResponse::ClusterChanged));
            }
            GroupRequest::ListGroups { states, types } => {
                effects.push(Effect::ReplyWhenCommitted(ticket, self.list(&states, &types)));
            }
            GroupRequest::DeleteGroup { group_id } => self.delete_group(now, ticket, &group_id, effects),
            GroupRequest::TopicsDeleted { topics } => self.topics_deleted(now, ticket, &topics, effects),
            GroupRequest::DormantPartitions => {
                effects.push(Effect::Reply(
                    ticket,
                    GroupResponse::DormantPartitions(self.dormant_partitions(now)),
                ));
            }
            GroupRequest::ExpireOffsets(log_starts) => {
                self.expire_offsets(now, &log_starts, effects);
                effects.push(Effect::Reply(ticket, GroupResponse::OffsetsExpired));
            }
            GroupRequest::Topics => effects.push(Effect::Reply(ticket, GroupResponse::Topics(self.topics()))),
            GroupRequest::GroupIds => {
                let group_ids = self.groups.keys().cloned().collect();
                effects.push(Effect::Reply(ticket, GroupResponse::GroupIds(group_ids)));
            }
            GroupRequest::Snapshot { group_ids } => {
                let snapshot = GroupResponse::Snapshot(self.snapshot(now, &group_ids));
                effects.push(Effect::Reply(ticket, snapshot));
            }
        }
    }

    fn join_group(&mut self, now: Now, join: &Join, effects: &mut Vec<GroupEffect>) {
        let request = &join.request;
        let (group_id, member_id) = (&*request.group_id, &*request.member_id);
        let config = &self.config;
        let error = if group_id.is_empty() {
            Some(ErrorCode::InvalidGroupId)
        } else if !(config.min_session_timeout_ms..=config.max_session_timeout_ms)
            .contains(&request.session_timeout_ms)
        {
            Some(ErrorCode::InvalidSessionTimeout)
        } else {
            match self.groups.get(group_id) {
                Some(Group::Share(_)) => Some(ErrorCode::InconsistentGroupProtocol),
                Some(Group::Streams(group)) if group.member_count() > 0 => {
                    Some(ErrorCode::InconsistentGroupProtocol)
                }
                // Only a new member may replace an empty group of another type.
                Some(Group::Consumer(group)) if group.member_count() == 0 && !member_id.is_empty() => {
                    Some(ErrorCode::UnknownMemberId)
                }
                Some(Group::Streams(_)) | None if !member_id.is_empty() => Some(ErrorCode::UnknownMemberId),
                Some(Group::Classic(_) | Group::Consumer(_) | Group::Streams(_)) | None => None,
            }
        };
        if let Some(error) = error {
            let response = GroupResponse::JoinGroup(join_error(member_id, error));
            return effects.push(Effect::Reply(join.ticket, response));
        }
        // A member without an id may need a generated one.
        let random = if member_id.is_empty() { (self.rng)() } else { 0 };
        if self.consumer(group_id).is_some_and(|group| group.hard.member_count() > 0) {
            let front = request.group_instance_id.as_ref().unwrap_or(&join.client.client_id);
            return self.join_consumer_group(now, join, &new_member_id(front, random), effects);
        }
        let is_new = self.classic(group_id).is_none();
        self.delete_empty_modern_group(now, group_id, effects);
        self.group_key(now, group_id);
        self.with_group(now, group_id, effects, |group, step| {
            group.join(step, join, |front| new_member_id(front, random));
            if is_new {
                group.maybe_record_beginning(step);
            }
        });
        self.maybe_forget(group_id);
    }

    fn sync_group(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &SyncGroupRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        if request.group_id.is_empty() {
            return effects.push(Effect::Reply(ticket, sync_error(ErrorCode::InvalidGroupId)));
        }
        if self.consumer(&request.group_id).is_some() {
            return self.sync_consumer_group(now, ticket, request, effects);
        }
        let done = self.with_group(now, &request.group_id, effects, |group, step| {
            group.sync(step, ticket, request);
        });
        if done.is_none() {
            effects.push(Effect::Reply(ticket, sync_error(ErrorCode::UnknownMemberId)));
        }
    }

    fn heartbeat(&mut self, now: Now, ticket: Ticket, member: &Membership, effects: &mut Vec<GroupEffect>) {
        let error = if member.group_id.is_empty() {
            ErrorCode::InvalidGroupId
        } else if let Some(error) = self.heartbeat_in_consumer_group(now, member) {
            error
        } else {
            self.with_group(now, &member.group_id, effects, |group, step| group.heartbeat(step, member))
                .unwrap_or(ErrorCode::UnknownMemberId)
        };
        effects.push(Effect::Reply(ticket, GroupResponse::Heartbeat(error)));
    }

    fn leave_group(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &LeaveGroupRequest,
        effects: &mut Vec<GroupEffect>,
    ) {
        let group_id = &*request.group_id;
        if group_id.is_empty() {
            let error_code = ErrorCode::InvalidGroupId.code();
            let response = LeaveGroupResponse { error_code, ..LeaveGroupResponse::default() };
            return effects.push(Effect::Reply(ticket, GroupResponse::LeaveGroup(response)));
        }
        if self.consumer(group_id).is_some() {
            return self.leave_consumer_group(now, ticket, request, effects);
        }
        let done = self.with_group(now, group_id, effects, |group, step| group.leave(step, ticket, request));
        if done.is_none() {
            effects.push(Effect::Reply(ticket, GroupResponse::LeaveGroup(unknown_group_response(request))));
        }
        self.maybe_forget(group_id);
    }

    fn commit_offsets(
        &mut self,
        now: Now,
        ticket: Ticket,
        request: &CommitOffsets,
        producer: Option<(ProducerId, ProducerEpoch)>,
        effects: &mut Vec<GroupEffect>,
    ) {
        // A group that has never had members belongs to a consumer that assigns its partitions itself.
        let has_had_members =
            |group: &Group| !matches!(group, Group::Classic(it) if it.protocol_type.is_none());
        self.offsets.is_being_reset = request.member.generation_or_member_epoch < 0
            && self.groups.get(&*request.member.group_id).is_some_and(has_had_members);
        let is_valid = match self.groups.get_mut(&*request.member.group_id) {
            Some(Group::Consumer(group)) => {
                let is_valid = group.hard.validate_commit(request, producer.is_some());
                if is_valid.is_ok() && producer.is_none() {
                    group.renew_session(&request.member.member_id, now, &self.cluster, &mut self.timers);
                }
                Some(is_valid)
            }
            Some(Group::Streams(group)) => Some(group.hard.validate_commit(request, producer.is_some())),
            _ => None,
        };
        if let Some(is_valid) = is_valid {
            let mut step = Step {
                now,
                config: &self.config,
                rebalances: &self.rebalances,
                timers: &mut self.timers,
                effects,
            };
            return match is_valid {
                Ok(()) => commit::commit(&mut step, ticket, request, producer, Some(&self.cluster.image)),
                Err(error) => commit::refuse(&mut step, ticket, request, error),
            };
        }
        let group = match self.groups.get_mut(&*request.member.group_id) {
            Some(Group::Classic(group)) => Ok(Some(group)),
            Some(Group::Share(_)) => Err(ErrorCode::GroupIdNotFound),
            Some(_) => Err(ErrorCode::UnknownMemberId),
            None => Ok(None),
        };
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        let is_valid = match group {
            Err(error) => Err(error),
            Ok(None) => commit::validate_without_group(request),
            Ok(Some(group)) => commit::validate(group, request, producer.is_some()).inspect(|()| {
                if producer.is_none() {
                    group.renew_session(&mut step, &request.member.member_id);
                }
            }),
        };
        match is_valid {
            Ok(()) => commit::commit(&mut step, ticket, request, producer, Some(&self.cluster.image)),
            Err(error) => commit::refuse(&mut step, ticket, request, error),
        }
    }

    fn delete_offsets(
        &mut self,
        now: Now,
        ticket: Ticket,
        group_id: &str,
        partitions: &[(Str, i32)],
        effects: &mut Vec<GroupEffect>,
    ) {
        let deleted = match self.groups.get(group_id) {
            Some(Group::Classic(group)) => {
                delete::delete_offsets_of_classic(&self.offsets, group, partitions)
            }
            Some(Group::Share(_)) | None => Err(ErrorCode::GroupIdNotFound),
            Some(group) => {
                let subscribed = group.modern().map_or_default(ModernGroup::topics);
                let is_subscribed = |topic: &str| subscribed.contains(topic);
                Ok(delete::delete_offsets(&self.offsets, group_id, partitions, is_subscribed))
            }
        };
        match deleted {
            Ok((tombstones, codes)) => {
                let reply = (ticket, GroupResponse::DeleteOffsets(Ok(codes)));
                self.write_in_batches(now, tombstones, Some(reply), effects);
            }
            // A client that retries takes GROUP_ID_NOT_FOUND as success, so the error must wait until earlier deletions are committed.
            Err(error) => {
                effects.push(Effect::ReplyWhenCommitted(ticket, GroupResponse::DeleteOffsets(Err(error))));
            }
        }
    }

    fn delete_group(&mut self, now: Now, ticket: Ticket, group_id: &str, effects: &mut Vec<GroupEffect>) {
        let error = match self.groups.get(group_id) {
            None => ErrorCode::GroupIdNotFound,
            Some(Group::Classic(group)) if group.state == State::Empty => ErrorCode::None,
            Some(group) if group.modern().is_some_and(|group| group.member_count() == 0) => ErrorCode::None,
            Some(_) => ErrorCode::NonEmptyGroup,
        };
        if error != ErrorCode::None {
            // A client that retries takes GROUP_ID_NOT_FOUND as success, so the deletion by its first attempt must be committed.
            return effects.push(Effect::ReplyWhenCommitted(ticket, GroupResponse::DeleteGroup(error)));
        }
        if self.begin_to_delete_share_group(now, ticket, group_id, effects) {
            return;
        }
        let mut tombstones = self.offsets.tombstones_of_group(group_id);
        match self.modern(group_id) {
            Some(group) => tombstones.append(&mut group.tombstones()),
            None => tombstones.push(records::group_tombstone(group_id)),
        }
        let reply = (ticket, GroupResponse::DeleteGroup(ErrorCode::None));
        self.write_in_batches(now, tombstones, Some(reply), effects);
    }

    fn topics_deleted(
        &mut self,
        now: Now,
        ticket: Ticket,
        topics: &[(Arc<str>, Uuid)],
        effects: &mut Vec<GroupEffect>,
    ) {
        // Each record lists all partitions that a group reads, so it gets its own write.
        for record in self.forget_share_states(topics) {
            let mut step = Step {
                now,
                config: &self.config,
                rebalances: &self.rebalances,
                timers: &mut self.timers,
                effects,
            };
            step.write(vec![record], Vec::new(), GroupTag::default());
        }
        let tombstones = self.offsets.tombstones_of_topics(topics);
        self.write_in_batches(now, tombstones, Some((ticket, GroupResponse::TopicsDeleted)), effects);
    }

    pub(super) fn expire_offsets(
        &mut self,
        now: Now,
        log_starts: &LogStarts,
        effects: &mut Vec<GroupEffect>,
    ) {
        let tombstones = self.expired(now, log_starts);
        self.write_in_batches(now, tombstones, None, effects);
    }

    /// Writes records in batches of bounded size. The reply is attached to the last batch.
    fn write_in_batches(
        &mut self,
        now: Now,
        records: Vec<CoordinatorRecord>,
        reply: Option<(Ticket, GroupResponse)>,
        effects: &mut Vec<GroupEffect>,
    ) {
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        let mut reply = reply;
        let mut records = records.into_iter().peekable();
        if records.peek().is_none() {
            if let Some((ticket, response)) = reply {
                step.reply_when_committed(ticket, response);
            }
            return;
        }
        while records.peek().is_some() {
            let batch: Vec<_> = records.by_ref().take(RECORDS_MAX).collect();
            let replies = if records.peek().is_none() { reply.take() } else { None };
            step.write(batch, replies.into_iter().collect(), GroupTag::default());
        }
    }

    fn describe(&self, group_id: &str, reports_unknown_group: bool) -> DescribedGroup {
        if let Some(group) = self.classic(group_id) {
            return group.describe();
        }
        let mut described = DescribedGroup {
            group_id: Str::from(group_id),
            group_state: Str::from_static("Dead"),
            ..DescribedGroup::default()
        };
        if reports_unknown_group {
            let problem =
                if self.groups.contains_key(group_id) { "is not a classic group" } else { "not found" };
            described.error_code = ErrorCode::GroupIdNotFound.code();
            described.error_message = Some(Str::from(format!("Group {group_id} {problem}.")));
        }
        described
    }

    fn list(&self, states: &BTreeSet<String>, types: &BTreeSet<String>) -> GroupResponse {
        let is_asked_for = |group: &ListedGroup| {
            (states.is_empty() || states.contains(&group.group_state.to_ascii_lowercase()))
                && (types.is_empty() || types.contains(&*group.group_type))
        };
        let classic = self.classic_groups().map(ClassicGroup::listed);
        let modern = self.modern_groups().map(|(_, group)| group.listed());
        GroupResponse::ListGroups(classic.chain(modern).filter(is_asked_for).collect())
    }
}

/// `<client id>-<uuid>`, or `<instance id>-<uuid>`.
fn new_member_id(front: &str, random: u128) -> String {
    let mut end = front.len().min(MEMBER_ID_PREFIX_BYTES_MAX);
    while !front.is_char_boundary(end) {
        end -= 1;
    }
    // A version-4 UUID.
    let bits = (random & !(0xf << 76) & !(0b11 << 62)) | (0x4 << 76) | (0b10 << 62);
    let (a, b, c) = (bits >> 96, (bits >> 80) & 0xffff, (bits >> 64) & 0xffff);
    let (d, e) = ((bits >> 48) & 0xffff, bits & 0xffff_ffff_ffff);
    format!("{}-{a:08x}-{b:04x}-{c:04x}-{d:04x}-{e:012x}", &front[..end])
}
