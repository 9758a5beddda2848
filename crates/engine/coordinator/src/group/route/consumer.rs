//! Requests to consumer groups (KIP-848).

use std::sync::Arc;

use model::{ApiError, ErrorCode};
use protocol::Str;
use protocol::messages::consumer_group_describe::DescribedGroup;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use timebase::Now;

use crate::group::consumer::{self, ConsumerGroup, Draft, HardState};
use crate::group::group_shard::GroupShard;
use crate::group::kind::Group;
use crate::group::migration::{self, maybe_downgrade};
use crate::group::modern::ModernGroup;
use crate::group::modern::epoch::JOIN_EPOCH;
use crate::group::modern::member_id::new_member_id;
use crate::group::request::FetchOffsets;
use crate::group::step::Step;
use crate::group::tag::GroupTag;
use crate::group::{ClientContext, GroupEffect, GroupResponse, VisibleTopics};
use crate::shard::{CoordinatorRecord, Ticket};

/// A ConsumerGroupHeartbeat request with the capabilities that its version implies.
#[derive(Debug)]
pub(super) struct Heartbeat {
    pub(super) ticket: Ticket,
    pub(super) client: ClientContext,
    pub(super) request: ConsumerGroupHeartbeatRequest,
    pub(super) requires_member_id: bool,
    pub(super) visible_topics: VisibleTopics,
}

impl GroupShard {
    pub(super) fn consumer_group_heartbeat(
        &mut self,
        now: Now,
        mut heartbeat: Heartbeat,
        effects: &mut Vec<GroupEffect>,
    ) {
        let ticket = heartbeat.ticket;
        match self.try_heartbeat(now, &mut heartbeat) {
            Ok((records, response)) => {
                self.with_group(now, &heartbeat.request.group_id, effects, |group, step| {
                    group.fail_pending_requests(step);
                });
                let response = GroupResponse::ConsumerGroupHeartbeat(response);
                self.write_or_reply(now, records, (ticket, response), effects);
            }
            Err(ApiError { code, message }) => {
                let response = ConsumerGroupHeartbeatResponse {
                    error_code: code.code(),
                    error_message: message.map(Str::from),
                    ..ConsumerGroupHeartbeatResponse::default()
                };
                let response = GroupResponse::ConsumerGroupHeartbeat(response);
                self.write_or_reply(now, Vec::new(), (ticket, response), effects);
            }
        }
    }

    fn try_heartbeat(
        &mut self,
        now: Now,
        heartbeat: &mut Heartbeat,
    ) -> Result<(Vec<CoordinatorRecord>, ConsumerGroupHeartbeatResponse), ApiError> {
        let Heartbeat { client, request, requires_member_id, visible_topics, .. } = heartbeat;
        consumer::validate(request, *requires_member_id, &self.config)?;
        if request.member_id.is_empty() {
            request.member_id = new_member_id(&mut self.rng).into();
        }
        let group_id = request.group_id.clone();
        let mut draft = self.draft(&group_id, request.member_epoch)?;
        let context = self.context(now, &group_id);
        if request.member_epoch < JOIN_EPOCH {
            let response = draft.leave(&context, request)?;
            maybe_downgrade(&mut draft, &context);
            return Ok((draft.records, response));
        }
        let response = draft.heartbeat(&context, client, visible_topics, request)?;
        if let Some(Group::Consumer(group)) = self.groups.get_mut(&*group_id) {
            let is_written = draft.group.epoch.metadata_hash == group.hard.epoch.metadata_hash;
            if is_written && draft.group.has_same_patterns(&group.hard) {
                // The effects of the topic changes are already in the log, so no recheck is needed. Records
                // that are only about to be written could still be lost.
                group.topics_version = self.topics_version;
            }
            group.renew_session(&request.member_id, now, &self.cluster, &mut self.timers);
        }
        Ok((draft.records, response))
    }

    /// Returns a draft of the group, creating the group if needed for a joining member.
    fn draft(&self, group_id: &str, member_epoch: i32) -> Result<Draft, ApiError> {
        let is_joining = member_epoch == JOIN_EPOCH;
        let not_found = |problem: String| self.unknown_group(member_epoch, problem);
        match self.groups.get(group_id) {
            Some(Group::Consumer(group)) => Ok(Draft::new(group.hard.clone())),
            None if is_joining => Ok(Draft::new(HardState::new(Arc::from(group_id)))),
            None if member_epoch > JOIN_EPOCH => {
                Err(not_found(format!("Consumer group {group_id} not found.")))
            }
            None => Err(not_found(format!("Group {group_id} not found."))),
            Some(Group::Classic(group)) if is_joining => {
                migration::upgrade(group, &self.config, &self.cluster.image)
            }
            Some(_) => Err(not_found(format!("Group {group_id} is not a consumer group."))),
        }
    }

    /// Deletes an empty consumer or streams group so that a classic member can use its id. The offsets stay.
    pub(super) fn delete_empty_modern_group(
        &mut self,
        now: Now,
        group_id: &str,
        effects: &mut Vec<GroupEffect>,
    ) {
        let Some(group) = self.modern(group_id) else { return };
        let tombstones = group.tombstones();
        // If the tombstones are lost, the classic group's record has the same effect.
        self.groups.remove(group_id);
        self.group_key(now, group_id);
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        step.write(tombstones, Vec::new(), GroupTag::default());
    }

    pub(super) fn write_or_reply(
        &mut self,
        now: Now,
        records: Vec<CoordinatorRecord>,
        (ticket, response): (Ticket, GroupResponse),
        effects: &mut Vec<GroupEffect>,
    ) {
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        if records.is_empty() {
            step.reply_when_committed(ticket, response);
        } else {
            step.write(records, vec![(ticket, response)], GroupTag::default());
        }
    }

    pub(super) fn describe_consumer_group(&self, group_id: &str) -> DescribedGroup {
        if let Some(ConsumerGroup { hard, .. }) = self.consumer(group_id) {
            return hard.describe_group(&self.config, &self.cluster.image);
        }
        let problem =
            if self.groups.contains_key(group_id) { "is not a consumer group" } else { "not found" };
        DescribedGroup {
            group_id: Str::from(group_id),
            error_code: ErrorCode::GroupIdNotFound.code(),
            error_message: Some(Str::from(format!("Group {group_id} {problem}."))),
            ..DescribedGroup::default()
        }
    }

    /// Checks that a member that identifies itself uses its current epoch.
    pub(super) fn validate_fetch(&self, request: &FetchOffsets) -> Result<(), ErrorCode> {
        let Some((member_id, epoch)) = &request.member else { return Ok(()) };
        match self.groups.get(&*request.group_id) {
            Some(Group::Consumer(group)) => group.hard.validate_fetch(member_id, *epoch),
            Some(Group::Streams(group)) => group.hard.validate_fetch(member_id, *epoch),
            _ => Ok(()),
        }
    }
}
