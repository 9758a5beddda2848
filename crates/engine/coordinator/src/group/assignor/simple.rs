//! The `simple` assignor of share groups (KIP-932). Several members may read one partition. It balances both
//! the members per partition and the partitions per member, and moves few partitions.
//!
//! If members subscribe to different topics, each topic is assigned separately.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

use super::spread::spread;
use super::{MemberSpec, Partitions, have_equal_topics};

/// The name that tools show.
pub(in crate::group) const NAME: &str = "simple";

/// Computes the target assignment. The result has an entry for every member. `partitions` returns the
/// assignable partitions of a topic.
pub(in crate::group) fn assign(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    partitions: &dyn Fn(&Uuid) -> BTreeSet<i32>,
) -> BTreeMap<Arc<str>, Partitions> {
    let mut assigned = balance(members, partitions);
    let topics = members.values().take(1).flat_map(|member| member.topic_ids.iter());
    // Members that outnumber the partitions share them, and have at most two each.
    if have_equal_topics(members) && members.len() <= topics.map(|topic_id| partitions(topic_id).len()).sum()
    {
        spread(members, &mut assigned);
    }
    assigned
}

/// Computes the assignment that Apache Kafka would.
pub(super) fn balance(
    members: &BTreeMap<Arc<str>, MemberSpec>,
    partitions: &dyn Fn(&Uuid) -> BTreeSet<i32>,
) -> BTreeMap<Arc<str>, Partitions> {
    let mut assigned: BTreeMap<Arc<str>, Partitions> =
        members.keys().map(|member_id| (Arc::clone(member_id), Partitions::new())).collect();
    let topics: BTreeSet<Uuid> =
        members.values().flat_map(|member| member.topic_ids.iter().copied()).collect();
    let shared_out_together: Vec<Vec<Uuid>> = if have_equal_topics(members) {
        vec![topics.into_iter().collect()]
    } else {
        topics.into_iter().map(|topic_id| vec![topic_id]).collect()
    };
    for topics in shared_out_together {
        let of_topic =
            |&topic_id| partitions(&topic_id).into_iter().map(move |partition| (topic_id, partition));
        let partitions: Vec<(Uuid, i32)> = topics.iter().flat_map(of_topic).collect();
        let subscribers: Vec<(&Arc<str>, &MemberSpec)> = members
            .iter()
            .filter(|(_, member)| topics.iter().all(|topic_id| member.topic_ids.contains(topic_id)))
            .collect();
        let has = |member: &MemberSpec| {
            let has = |(_, (topic_id, partition)): &(usize, &(Uuid, i32))| {
                member.assigned.get(topic_id).is_some_and(|partitions| partitions.contains(partition))
            };
            partitions.iter().enumerate().filter(has).map(|(idx, _)| idx).collect()
        };
        let had = subscribers.iter().map(|(_, member)| has(member)).collect();
        for ((member_id, _), has) in subscribers.iter().zip(Shares::new(partitions.len(), had).shared_out()) {
            let Some(of_member) = assigned.get_mut(*member_id) else { continue };
            for (topic_id, partition) in has.into_iter().filter_map(|idx| partitions.get(idx)) {
                of_member.entry(*topic_id).or_default().insert(*partition);
            }
        }
    }
    assigned
}

/// An assignment in progress. Members and partitions are identified by their index in id order.
struct Shares {
    /// The partitions of each member.
    members: Vec<BTreeSet<usize>>,
    /// The members of each partition.
    partitions: Vec<BTreeSet<usize>>,
    /// The desired number of members per partition.
    readers: usize,
}

impl Shares {
    fn new(partitions: usize, members: Vec<BTreeSet<usize>>) -> Self {
        let mut readers_of = vec![BTreeSet::new(); partitions];
        for (member, has) in members.iter().enumerate() {
            for partition in has {
                readers_of[*partition].insert(member);
            }
        }
        let readers = if partitions == 0 { 0 } else { members.len().div_ceil(partitions) };
        Self { members, partitions: readers_of, readers }
    }

    /// Returns the desired number of partitions for a member.
    fn quota(&self, member: usize) -> usize {
        let all = self.readers * self.partitions.len();
        let up_to = |members: usize| (members * all).div_ceil(self.members.len());
        up_to(member + 1) - up_to(member)
    }

    fn shared_out(mut self) -> Vec<BTreeSet<usize>> {
        for member in 0..self.members.len() {
            while self.members[member].len() > self.quota(member) {
                let Some(partition) = self.members[member].pop_first() else { break };
                self.partitions[partition].remove(&member);
            }
        }
        for partition in 0..self.partitions.len() {
            while self.partitions[partition].len() > self.readers {
                let Some(member) = self.partitions[partition].pop_first() else { break };
                self.members[member].remove(&partition);
            }
        }
        self.assign_remaining();
        self.members
    }

    /// Assigns partitions round-robin to members that are below their quota. Stops if a full round assigns
    /// nothing; every partition has at least one reader by then.
    fn assign_remaining(&mut self) {
        let has_room = |member: &usize| self.members[*member].len() < self.quota(*member);
        let mut with_room: Vec<usize> = (0..self.members.len()).filter(has_room).collect();
        let (mut next, mut has_given) = (0, false);
        for partition in 0..self.partitions.len() {
            let mut missing = self.readers.saturating_sub(self.partitions[partition].len());
            while missing > 0 {
                if next >= with_room.len() {
                    if !has_given {
                        break;
                    }
                    (next, has_given) = (0, false);
                }
                let Some(&member) = with_room.get(next) else { break };
                if self.partitions[partition].contains(&member) {
                    next += 1;
                    continue;
                }
                self.members[member].insert(partition);
                (missing, has_given) = (missing - 1, true);
                if self.members[member].len() < self.quota(member) {
                    next += 1;
                } else {
                    with_room.remove(next);
                }
            }
        }
    }
}
