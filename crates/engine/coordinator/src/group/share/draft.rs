//! Applies a request's changes to a copy of the group and collects the records. Replaying those records from
//! the log then makes the same changes to the real group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

use super::group::HardState;
use super::member::{Current, MemberInfo};
use super::record::Change;
use super::states::States;
use crate::group::assignor::{MemberSpec, Partitions, simple, standby};
use crate::group::modern::metadata_hash::metadata_hash;
use crate::group::modern::{Context, GroupEpoch};
use crate::group::request::{InitializeStates, StateToInitialize};
use crate::shard::CoordinatorRecord;

#[derive(Debug)]
pub(in crate::group) struct Draft {
    pub(in crate::group) group: HardState,
    pub(in crate::group) records: Vec<CoordinatorRecord>,
}

impl Draft {
    pub(in crate::group) fn new(group: HardState) -> Self {
        Self { group, records: Vec::new() }
    }

    pub(super) fn put(&mut self, change: &Change) {
        self.records.push(change.encode(&self.group.group_id));
        self.group.apply(change);
    }

    /// Applies a member's update, bumps the group epoch and reassigns if needed, and updates the member's
    /// assignment.
    pub(super) fn update(&mut self, context: &Context<'_>, member_id: &Arc<str>, info: MemberInfo) {
        let before = self.group.member(member_id).cloned().unwrap_or_default();
        let has_resubscribed = info.topics != before.info.topics;
        let is_assigned = self.group.target.epoch >= self.group.epoch.epoch;
        let is_incomplete = is_assigned && self.group.is_missing_partitions(&context.cluster.image);
        if info != before.info || self.group.member(member_id).is_none() {
            self.put(&Change::Member(Arc::clone(member_id), Some(info)));
        }
        let epoch_before = self.group.epoch.epoch;
        self.maybe_next_epoch(context, has_resubscribed || is_incomplete);
        let interval_ms = context.cluster.share.of(&self.group.group_id).assignment_interval_ms;
        if self.group.target.is_due(self.group.epoch.epoch, interval_ms, context.now.wall) {
            self.assign(context);
        }
        if self.group.epoch.epoch != epoch_before || before.current.epoch != self.group.target.epoch {
            self.give(context, member_id);
        }
    }

    /// Bumps the group epoch if a subscription or the subscribed topics have changed, or more partitions can
    /// be assigned.
    fn maybe_next_epoch(&mut self, context: &Context<'_>, is_due: bool) {
        if is_due || context.has_new_topics {
            let metadata_hash = metadata_hash(&self.group.topics(), &context.cluster.image);
            if is_due || metadata_hash != self.group.epoch.metadata_hash {
                self.next_epoch(metadata_hash);
            }
        }
    }

    fn next_epoch(&mut self, metadata_hash: i64) {
        let epoch = self.group.epoch.epoch + 1;
        self.put(&Change::Epoch(Some(GroupEpoch { epoch, metadata_hash })));
    }

    /// Bumps the group epoch after members have left.
    pub(super) fn next_epoch_without(&mut self, context: &Context<'_>) {
        self.next_epoch(metadata_hash(&self.group.topics(), &context.cluster.image));
    }

    fn assign(&mut self, context: &Context<'_>) {
        let image = &context.cluster.image;
        let mut topic_ids: BTreeMap<*const _, Arc<BTreeSet<Uuid>>> = BTreeMap::new();
        let members = self.group.members().map(|(member_id, member)| {
            let topics = &member.info.topics;
            let ids = topic_ids.entry(Arc::as_ptr(topics)).or_insert_with(|| {
                Arc::new(topics.iter().filter_map(|name| Some(image.topic(name)?.id)).collect())
            });
            let assigned = self.group.target.of(member_id).map(|partitions| (**partitions).clone());
            let spec = MemberSpec {
                topic_ids: Arc::clone(ids),
                assigned: assigned.unwrap_or_default(),
                ..MemberSpec::default()
            };
            (Arc::clone(member_id), spec)
        });
        let members: BTreeMap<Arc<str>, MemberSpec> = members.collect();
        let initialized = Arc::clone(&self.group.states);
        let partitions = |topic_id: &Uuid| {
            initialized.initialized.get(topic_id).map_or_default(|of| of.partitions.clone())
        };
        let mut assigned = simple::assign(&members, &partitions);
        standby::add_second_readers(&members, &mut assigned);
        for (member_id, partitions) in assigned {
            if self.group.target.of(&member_id).is_none_or(|before| **before != partitions) {
                self.put(&Change::Target(member_id, Some(Arc::new(partitions))));
            }
        }
        self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, context.now.wall))));
    }

    /// Gives a member its target assignment, limited to the topics that it still subscribes to.
    fn give(&mut self, context: &Context<'_>, member_id: &Arc<str>) {
        let Some(member) = self.group.member(member_id) else { return };
        let target = self.group.target.of(member_id).cloned().unwrap_or_default();
        let is_wanted = |topic_id: &Uuid| {
            let topic = context.cluster.image.topic_by_id(*topic_id);
            topic.is_some_and(|topic| member.info.topics.contains(&topic.name))
        };
        let assigned = if target.keys().all(is_wanted) {
            target
        } else {
            let wanted = target.iter().filter(|(topic_id, _)| is_wanted(topic_id));
            Arc::new(wanted.map(|(topic_id, partitions)| (*topic_id, partitions.clone())).collect())
        };
        let (epoch, before) = (self.group.target.epoch, &member.current);
        let previous_epoch = if before.epoch == epoch { before.previous_epoch } else { before.epoch };
        let current = Current { epoch, previous_epoch, assigned };
        if current != *before {
            self.put(&Change::Current(Arc::clone(member_id), Some(current)));
        }
    }

    pub(super) fn put_states(&mut self, change: impl FnOnce(&mut States)) {
        let mut states = (*self.group.states).clone();
        change(&mut states);
        self.put(&Change::States(Some(Arc::new(states))));
    }

    /// Requests initialisation of the subscribed partitions that have no state and no request pending. If
    /// `is_late`, pending requests have timed out and are repeated.
    pub(super) fn initialize(&mut self, context: &Context<'_>, is_late: bool) -> Option<InitializeStates> {
        let missing = self.group.states.missing(self.group.each_topic(), &context.cluster.image, is_late);
        self.begin_to_initialize(context, &missing)
    }

    pub(super) fn begin_to_initialize(
        &mut self,
        context: &Context<'_>,
        missing: &Partitions,
    ) -> Option<InitializeStates> {
        if missing.is_empty() {
            return None;
        }
        let states = Arc::clone(&self.group.states);
        self.put_states(|states| states.begin(missing, &context.cluster.image));
        Some(self.to_initialize(missing, |topic_id, partition| {
            states.is_growth(topic_id, partition).then_some(model::Offset::ZERO)
        }))
    }

    pub(super) fn to_initialize(
        &self,
        partitions: &Partitions,
        start_offset: impl Fn(Uuid, i32) -> Option<model::Offset>,
    ) -> InitializeStates {
        let each = partitions.iter().flat_map(|(id, partitions)| partitions.iter().map(move |of| (*id, *of)));
        let state = |(topic_id, partition)| StateToInitialize {
            topic_id,
            partition,
            start_offset: start_offset(topic_id, partition),
        };
        InitializeStates {
            group_id: Arc::clone(&self.group.group_id),
            state_epoch: self.group.epoch.epoch,
            partitions: each.map(state).collect(),
        }
    }
}
