//! Applies a request's changes to a copy of the group and collects the records. Replaying those records from
//! the log then makes the same changes to the real group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{ApiError, ErrorCode};

use super::assignor::{self, MemberSpec, SubtopologySpec};
use super::group::HardState;
use super::member::Member;
use super::reconcile::{OtherMembersTasks, Reconciliation};
use super::record::{Change, GroupEpoch};
use super::soft::SoftState;
use super::status::Status;
use super::task::Tasks;
use super::topology::{Configured, Topology};
use crate::group::cluster::StreamsGroupConfig;
use crate::group::modern::Context;
use crate::group::modern::metadata_hash::metadata_hash;
use crate::shard::CoordinatorRecord;

#[derive(Debug)]
pub(in crate::group) struct Draft {
    pub(in crate::group) group: HardState,
    /// Takes effect immediately, because soft state is not written.
    pub(in crate::group) soft: SoftState,
    pub(in crate::group) records: Vec<CoordinatorRecord>,
}

/// The reason why a new assignment is delayed, with Kafka's messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delay {
    InitialRebalance,
    AssignmentInterval,
}

impl Delay {
    pub(super) fn detail(self) -> &'static str {
        match self {
            Self::InitialRebalance => "Assignment delayed due to the configured initial rebalance delay.",
            Self::AssignmentInterval => "Assignment delayed due to the configured assignment interval.",
        }
    }

    pub(super) const STATUS: Status = Status::AssignmentDelayed;
}

impl Draft {
    pub(in crate::group) fn new(group: HardState, soft: SoftState) -> Self {
        Self { group, soft, records: Vec::new() }
    }

    pub(in crate::group) fn put(&mut self, change: &Change) {
        self.records.push(change.encode(&self.group.group_id));
        self.group.apply(change);
    }

    pub(super) fn config<'a>(&self, context: &Context<'a>) -> &'a StreamsGroupConfig {
        context.cluster.streams.of(&self.group.group_id)
    }

    /// Reconfigures the topology if the topics may have changed. Returns the configured topology and the
    /// group epoch data that matches it.
    ///
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY
    pub(super) fn configure(
        &mut self,
        context: &Context<'_>,
        topology: &Topology,
        is_new: bool,
    ) -> Result<(Arc<Configured>, GroupEpoch), ApiError> {
        let mut epoch = self.group.epoch.clone();
        let known = self.soft.configured.clone().filter(|_| !is_new && !context.has_new_topics);
        let configured = if let Some(known) = known {
            known
        } else {
            let image = &context.cluster.image;
            let mut topics: BTreeSet<Arc<str>> = topology.required_topics();
            topics.retain(|topic| image.topic(topic).is_some());
            epoch.metadata_hash = metadata_hash(&topics, image);
            Arc::new(Configured::new(topology, image)?)
        };
        let before = self.soft.configured.replace(Arc::clone(&configured));
        // Endpoints have no partitions while topics are missing, even if their tasks stay (KAFKA-21486).
        let is_serving =
            |member: &Member| member.info.endpoint.is_some() && !member.current.assigned.is_empty();
        if before.is_some_and(|before| before.is_ready() != configured.is_ready())
            && self.group.members().any(|(_, member)| is_serving(member))
        {
            self.soft.endpoint_epoch += 1;
        }
        epoch.validated_topology_epoch = if configured.is_ready() { topology.epoch() } else { -1 };
        epoch.assignment_configs = self.config(context).of_assignment();
        Ok((configured, epoch))
    }

    /// Bumps the group epoch if `epoch` differs from the group's, or if a member `has_changed`.
    pub(super) fn maybe_next_epoch(&mut self, epoch: GroupEpoch, has_changed: bool) {
        if has_changed || epoch != self.group.epoch {
            let next = self.group.epoch.epoch + 1;
            self.put(&Change::Epoch(Some(GroupEpoch { epoch: next, ..epoch })));
        }
    }

    /// Computes a new target assignment if one is due. Returns the reason if it is delayed instead.
    pub(super) fn maybe_assign(
        &mut self,
        context: &Context<'_>,
        configured: &Configured,
        is_first: bool,
    ) -> Option<Delay> {
        let config = self.config(context);
        let now = context.now;
        if self.soft.assigns_from.is_some_and(|at| now.monotonic < at)
            || (is_first && config.initial_rebalance_delay_ms > 0)
        {
            return Some(Delay::InitialRebalance);
        }
        let target = &self.group.target;
        if self.group.epoch.epoch <= target.epoch {
            return None;
        }
        // The timestamp may come from a previous leader. If its clock was ahead, do not wait for it.
        let since_ms = now.wall.0.saturating_sub(target.computed_at.0);
        if (0..i64::from(config.assignment_interval_ms)).contains(&since_ms) {
            return Some(Delay::AssignmentInterval);
        }
        self.assign(context, configured);
        None
    }

    fn assign(&mut self, context: &Context<'_>, configured: &Configured) {
        let subtopologies = configured.subtopologies.iter().filter(|_| configured.is_ready()).flatten();
        let subtopologies = subtopologies.map(|(id, subtopology)| {
            let is_stateful = !subtopology.state_changelog_topics.is_empty();
            (Arc::clone(id), SubtopologySpec { tasks: subtopology.tasks, is_stateful })
        });
        let members = self.group.members().map(|(member_id, member)| {
            let assigned = &member.current.assigned;
            let spec = MemberSpec {
                process_id: Arc::clone(&member.info.process_id),
                active: assigned.active.keys().cloned().collect(),
                standby: assigned.standby.clone(),
                offsets: self.soft.offsets_of(member_id).current.clone(),
            };
            (Arc::clone(member_id), spec)
        });
        let replicas = self.config(context).standby_replicas;
        let members: BTreeMap<Arc<str>, MemberSpec> = members.collect();
        for (member_id, tasks) in assignor::assign(&members, &subtopologies.collect(), replicas) {
            if self.group.target.members.get(&member_id).is_none_or(|before| **before != tasks) {
                self.put(&Change::Target(member_id, Some(Arc::new(tasks))));
            }
        }
        self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, context.now.wall))));
    }

    /// Moves a member one step towards the target assignment, or towards an empty one if `has_target` is
    /// false.
    ///
    /// # Errors
    /// FENCED_MEMBER_EPOCH if the member has to rejoin.
    pub(super) fn reconcile(
        &mut self,
        member_id: &Arc<str>,
        owned: Option<&Tasks>,
        has_target: bool,
    ) -> Result<(), ApiError> {
        let Some(member) = self.group.member(member_id).cloned() else { return Ok(()) };
        let target_epoch = self.group.target.epoch;
        if member.is_reconciled_to(target_epoch) {
            return Ok(());
        }
        let none = Tasks::default();
        let target = self.group.target.members.get(member_id).map_or(&none, |target| &**target);
        let next = member.current.reconcile(&Reconciliation {
            target_epoch,
            target: if has_target { target } else { &none },
            owned,
            others: OtherMembersTasks::new(&self.group, member_id),
        });
        let Some(next) = next else {
            return Err(ApiError::new(
                ErrorCode::FencedMemberEpoch,
                "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.",
            ));
        };
        if next != member.current {
            self.put(&Change::Current(Arc::clone(member_id), Some(next)));
        }
        Ok(())
    }
}
