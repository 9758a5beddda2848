//! Applies a request's changes to a copy of the group and collects the records. Replaying those records from
//! the log then makes the same changes to the real group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{ApiError, Uuid};

use super::group::HardState;
use super::member::{Current, MemberInfo, Subscription};
use super::pattern;
use super::reconcile::Reconciliation;
use super::record::Change;
use crate::group::VisibleTopics;
use crate::group::assignor::{MemberSpec, Partitions};
use crate::group::count::to_i32;
use crate::group::modern::metadata_hash::metadata_hash;
use crate::group::modern::{Context, GroupEpoch};
use crate::shard::CoordinatorRecord;

#[derive(Debug)]
pub(in crate::group) struct Draft {
    pub(in crate::group) group: HardState,
    pub(in crate::group) records: Vec<CoordinatorRecord>,
}

/// The state that a member reports, independent of its protocol.
#[derive(Debug)]
pub(super) struct Update<'a> {
    pub(super) member_id: Arc<str>,
    pub(super) info: MemberInfo,
    pub(super) owned: Option<&'a Partitions>,
    pub(super) visible_topics: &'a VisibleTopics,
}

impl Draft {
    pub(in crate::group) fn new(group: HardState) -> Self {
        Self { group, records: Vec::new() }
    }

    pub(in crate::group) fn put(&mut self, change: &Change) {
        self.records.push(change.encode(&self.group.group_id));
        self.group.apply(change);
    }

    /// Applies a member's update, bumps the group epoch and reassigns if needed, and reconciles the member by
    /// one step.
    ///
    /// # Errors
    /// The member's pattern is invalid.
    pub(super) fn update(&mut self, context: &Context<'_>, update: Update<'_>) -> Result<(), ApiError> {
        let Update { member_id, info, owned, visible_topics } = update;
        let before = self.group.member(&member_id).cloned().unwrap_or_default();
        if let Some(pattern) = &info.subscription.pattern
            && !self.group.patterns.contains_key(pattern)
        {
            pattern::compile(pattern)?;
        }
        let is_classic = info.classic.is_some();
        let subscription = Arc::clone(&info.subscription);
        let has_resubscribed = info.subscription != before.info.subscription;
        let mut topics_before = has_resubscribed.then(|| self.group.topics());
        let assignor_before = (info.server_assignor != before.info.server_assignor)
            .then(|| self.group.assignor(context.config));
        let is_known = self.group.members.contains_key(&member_id);
        let has_moved = is_known && info.instance_id.is_some() && info.rack_id != before.info.rack_id;
        if info != before.info || !is_known {
            self.put(&Change::Member(Arc::clone(&member_id), Some(info)));
        }
        let assignor_after = || self.group.assignor(context.config);
        if has_moved || assignor_before.is_some_and(|before| before != assignor_after()) {
            // The topics are unchanged, but they were assigned for another rack or by another assignor.
            topics_before.get_or_insert_with(|| self.group.topics());
        }
        let finds_others = self.match_pattern(context, &subscription, visible_topics);
        if has_resubscribed {
            self.forget_patterns();
        }
        self.maybe_next_epoch(context, topics_before.as_ref(), finds_others);
        // A classic member would keep being asked to rejoin until there is an assignment.
        let cannot_wait = is_classic && self.group.epoch.epoch > self.group.target.epoch;
        if cannot_wait || self.is_assignment_due(context) {
            self.assign(context);
        }
        self.reconcile(context, &member_id, owned);
        Ok(())
    }

    /// Resolves a member's pattern against the topics visible to that member. Other members with the same
    /// pattern share the result, which is reused until topics or ACLs change. Returns whether the set of
    /// matching topics changed.
    fn match_pattern(
        &mut self,
        context: &Context<'_>,
        subscription: &Subscription,
        visible_topics: &VisibleTopics,
    ) -> bool {
        let Some(pattern) = &subscription.pattern else { return false };
        let image = &context.cluster.image;
        let known = self.group.patterns.get(pattern).cloned();
        if known.as_ref().is_some_and(|known| known.version == image.offset().0) {
            return false;
        }
        let found = pattern::find(pattern, image, visible_topics, context.now.wall);
        let finds_others = known.is_none_or(|known| known.topics != found.topics);
        self.put(&Change::Pattern(Arc::clone(pattern), Some(Arc::new(found))));
        finds_others
    }

    /// Removes the patterns that no member subscribes to any more.
    fn forget_patterns(&mut self) {
        let wanted = self.group.subscriptions.keys().filter_map(|subscription| subscription.pattern.as_ref());
        let wanted: BTreeSet<&Arc<str>> = wanted.collect();
        let unwanted = self.group.patterns.keys().filter(|pattern| !wanted.contains(pattern));
        let unwanted: Vec<Arc<str>> = unwanted.cloned().collect();
        unwanted.into_iter().for_each(|pattern| self.put(&Change::Pattern(pattern, None)));
    }

    /// Bumps the group epoch if a subscription or the subscribed topics have changed. `topics_before` holds
    /// the group's topics before the member's subscription changed. `finds_others` is true if its pattern now
    /// matches different topics.
    fn maybe_next_epoch(
        &mut self,
        context: &Context<'_>,
        topics_before: Option<&BTreeSet<Arc<str>>>,
        finds_others: bool,
    ) {
        let GroupEpoch { epoch, metadata_hash: hash_before } = self.group.epoch;
        let is_due = epoch == 0 || finds_others || topics_before.is_some();
        if is_due || context.has_new_topics {
            let metadata_hash = self.metadata_hash(context, topics_before);
            if is_due || metadata_hash != hash_before {
                self.put(&Change::Epoch(Some(GroupEpoch { epoch: epoch + 1, metadata_hash })));
            }
        }
    }

    /// Bumps the group epoch after members have left. `topics_before` holds the group's topics before they
    /// left.
    pub(super) fn next_epoch(&mut self, context: &Context<'_>, topics_before: &BTreeSet<Arc<str>>) {
        self.forget_patterns();
        let metadata_hash = self.metadata_hash(context, Some(topics_before));
        let epoch = self.group.epoch.epoch + 1;
        self.put(&Change::Epoch(Some(GroupEpoch { epoch, metadata_hash })));
    }

    /// Returns the metadata hash, reusing the last epoch's if nothing has changed. The hash covers every
    /// partition of every topic, and thousands of members may join and leave.
    fn metadata_hash(&self, context: &Context<'_>, topics_before: Option<&BTreeSet<Arc<str>>>) -> i64 {
        let topics = self.group.topics();
        match self.group.epoch.metadata_hash {
            // An upgraded group has no hash yet.
            0 => {}
            before if !context.has_new_topics && topics_before == Some(&topics) => return before,
            _ => {}
        }
        metadata_hash(&topics, &context.cluster.image)
    }

    fn is_assignment_due(&self, context: &Context<'_>) -> bool {
        let interval_ms = context.cluster.consumer.of(&self.group.group_id).assignment_interval_ms;
        self.group.target.is_due(self.group.epoch.epoch, interval_ms, context.now.wall)
    }

    fn assign(&mut self, context: &Context<'_>) {
        let image = &context.cluster.image;
        let mut topic_ids: BTreeMap<*const _, Arc<_>> = BTreeMap::new();
        let members = self.group.members.iter().map(|(member_id, member)| {
            let info = &member.info;
            let ids = topic_ids.entry(Arc::as_ptr(&info.subscription)).or_insert_with(|| {
                let matched =
                    info.subscription.pattern.as_ref().and_then(|pattern| self.group.patterns.get(pattern));
                let matched = matched.into_iter().flat_map(|matched| &matched.topics);
                let names = info.subscription.topics.iter().chain(matched);
                Arc::new(names.filter_map(|name| Some(image.topic(name)?.id)).collect())
            });
            let assigned = self.group.target.of(member_id).map(|partitions| (**partitions).clone());
            let spec = MemberSpec {
                instance_id: info.instance_id.clone(),
                rack_id: info.rack_id.clone(),
                topic_ids: Arc::clone(ids),
                assigned: assigned.unwrap_or_default(),
            };
            (Arc::clone(member_id), spec)
        });
        let members: BTreeMap<Arc<str>, MemberSpec> = members.collect();
        let partitions =
            |topic_id: &Uuid| image.topic_by_id(*topic_id).map(|topic| to_i32(topic.partitions.len()));
        for (member_id, partitions) in self.group.assignor(context.config).assign(&members, &partitions) {
            if self.group.target.of(&member_id).is_none_or(|before| **before != partitions) {
                self.put(&Change::Target(member_id, Some(Arc::new(partitions))));
            }
        }
        self.put(&Change::TargetEpoch(Some((self.group.epoch.epoch, context.now.wall))));
    }

    /// Moves a member one step towards the target assignment.
    fn reconcile(&mut self, context: &Context<'_>, member_id: &Arc<str>, owned: Option<&Partitions>) {
        let Some(member) = self.group.member(member_id).cloned() else { return };
        let none = Arc::default();
        let is_subscribed = |topic_id: Uuid| {
            let topic = context.cluster.image.topic_by_id(topic_id);
            topic.is_some_and(|topic| self.group.is_subscribed(&member.info.subscription, &topic.name))
        };
        let next: Current = member.current.reconcile(&Reconciliation {
            target_epoch: self.group.target.epoch,
            target: self.group.target.of(member_id).unwrap_or(&none),
            owned,
            is_subscribed: &is_subscribed,
            is_taken: &|topic_id, partition| self.group.is_taken((topic_id, partition), member_id),
        });
        if next != member.current {
            self.put(&Change::Current(Arc::clone(member_id), Some(next)));
        }
    }
}
