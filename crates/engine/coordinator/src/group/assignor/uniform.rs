//! The `uniform` assignor for groups whose members all subscribe to the same topics. Assignment sizes differ
//! by at most one, and no partition moves unnecessarily.
//!
//! Each member's quota is the partition count divided by the member count; some members get one extra if
//! there is a remainder. Members keep their current partitions up to their quota, and the rest go to the
//! members below quota, in order. The extras go first to members that already have that many, then to the
//! last members.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Uuid;

use super::{MemberSpec, Partitions, Topics};
use crate::group::count::to_i32;

pub(super) fn assign(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    topics: &Topics,
) -> BTreeMap<Arc<str>, Partitions> {
    let total: usize = topics.0.values().map(|topic| topic.partitions).sum();
    let (quota_min, mut extra) = (total / members.len().max(1), total % members.len().max(1));

    let mut owned = Owned::of(members, topics);
    let mut unassigned = owned.unowned();
    let mut assigned = BTreeMap::new();
    let mut unfilled = Vec::new();
    for (index, (member_id, member)) in members.iter().enumerate() {
        let quota_max = quota_min + usize::from(extra > 0);
        let (mut kept, mut count) = (Partitions::new(), 0);
        for (topic_id, partition) in pairs(&member.assigned) {
            if !owned.take(topic_id, partition) {
                continue;
            }
            if count < quota_max {
                count += 1;
                kept.entry(topic_id).or_default().insert(partition);
            } else {
                unassigned.push((topic_id, partition));
            }
        }
        let members_left = members.len() - index;
        let has_extra = extra > 0 && (count == quota_max || members_left == extra);
        extra -= usize::from(has_extra);
        let quota = quota_min + usize::from(has_extra);
        if count < quota {
            unfilled.push((member_id, quota - count));
        }
        assigned.insert(Arc::clone(member_id), kept);
    }

    let mut unassigned = unassigned.into_iter();
    for (member_id, quota) in unfilled {
        let Some(partitions) = assigned.get_mut(member_id) else { continue };
        for (topic_id, partition) in unassigned.by_ref().take(quota) {
            partitions.entry(topic_id).or_default().insert(partition);
        }
    }
    assert_eq!(unassigned.len(), 0, "the quotas add up to all partitions");
    assigned
}

fn pairs(partitions: &Partitions) -> impl Iterator<Item = (Uuid, i32)> {
    partitions
        .iter()
        .flat_map(|(topic_id, partitions)| partitions.iter().map(|partition| (*topic_id, *partition)))
}

/// For each partition, whether any member owns it.
struct Owned(BTreeMap<Uuid, Vec<bool>>);

impl Owned {
    fn of(members: &BTreeMap<Arc<str>, MemberSpec>, topics: &Topics) -> Self {
        let nobody = topics.0.iter().map(|(topic_id, topic)| (*topic_id, vec![false; topic.partitions]));
        let mut owned = Self(nobody.collect());
        for (topic_id, partition) in members.values().flat_map(|member| pairs(&member.assigned)) {
            if let Some(is_owned) = owned.get_mut(topic_id, partition) {
                *is_owned = true;
            }
        }
        owned
    }

    /// Returns `None` if the partition does not exist or no member subscribes to its topic.
    fn get_mut(&mut self, topic_id: Uuid, partition: i32) -> Option<&mut bool> {
        self.0.get_mut(&topic_id)?.get_mut(usize::try_from(partition).ok()?)
    }

    /// Claims a partition and returns whether the member may keep it. If two members claim the same
    /// partition, only the first succeeds.
    fn take(&mut self, topic_id: Uuid, partition: i32) -> bool {
        self.get_mut(topic_id, partition).is_some_and(std::mem::take)
    }

    fn unowned(&self) -> Vec<(Uuid, i32)> {
        let topics = self.0.iter();
        let partitions = topics.flat_map(|(topic_id, owned)| {
            owned.iter().enumerate().map(|(partition, is_owned)| (*topic_id, to_i32(partition), *is_owned))
        });
        partitions
            .filter(|(_, _, is_owned)| !is_owned)
            .map(|(topic_id, partition, _)| (topic_id, partition))
            .collect()
    }
}
