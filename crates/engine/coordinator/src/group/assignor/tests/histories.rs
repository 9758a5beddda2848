//! Random group histories in which members join, leave and resubscribe, and topics grow. Invariants are
//! checked after each assignment.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

use super::{Assignor, Members, Partitions, member};
use crate::test_rng::TestRng;

struct Group {
    members: Members,
    topics: BTreeMap<Uuid, i32>,
    rng: TestRng,
    /// Whether every member subscribes to every topic.
    is_even: bool,
}

impl Group {
    fn new(seed: u64, is_even: bool) -> Self {
        let mut rng = TestRng(seed * 7919 + 1);
        let topics = 1..=1 + rng.below(6_u128);
        let topics = topics.map(|topic| (Uuid::from_u128(topic), 1 + rng.below(12)));
        Self { topics: topics.collect(), members: Members::new(), rng, is_even }
    }

    fn subscription(&mut self) -> Vec<u128> {
        let topics: Vec<u128> = self.topics.keys().map(|topic| topic.as_u128()).collect();
        topics.into_iter().filter(|_| self.is_even || self.rng.below(2) == 0).collect()
    }

    fn change(&mut self) {
        let member_id: Arc<str> = format!("m{}", self.rng.below(12)).into();
        match self.rng.below(if self.is_even { 3 } else { 4 }) {
            0 => drop(self.members.remove(&member_id)),
            1 => {
                let topic = self.rng.below(self.topics.len());
                *self.topics.values_mut().nth(topic).unwrap() += 1;
            }
            2 => {
                let topics = self.subscription();
                self.members.entry(member_id).or_insert_with(|| member(&topics));
            }
            _ => {
                let topics = self.subscription();
                if let Some(spec) = self.members.get_mut(&member_id) {
                    spec.topic_ids = member(&topics).topic_ids;
                }
            }
        }
    }

    fn assign(&mut self, assignor: Assignor) -> BTreeMap<Arc<str>, Partitions> {
        let assigned = assignor.assign(&self.members, &|topic| self.topics.get(topic).copied());
        self.check_owners(&assigned);
        assigned
    }

    /// Checks that every partition of a subscribed topic has exactly one owner, which subscribes to that
    /// topic.
    fn check_owners(&self, assigned: &BTreeMap<Arc<str>, Partitions>) {
        assert!(assigned.keys().eq(self.members.keys()));
        let mut seen = BTreeSet::new();
        for (member_id, partitions) in assigned {
            for (topic_id, partitions) in partitions {
                assert!(self.members[member_id].topic_ids.contains(topic_id), "{member_id}: {topic_id}");
                assert!(!partitions.is_empty());
                for partition in partitions {
                    assert!(seen.insert((*topic_id, *partition)), "{topic_id}-{partition} has two owners");
                }
            }
        }
        let subscribed: BTreeSet<Uuid> =
            self.members.values().flat_map(|member| member.topic_ids.iter().copied()).collect();
        let all =
            subscribed.iter().flat_map(|topic| (0..self.topics[topic]).map(|partition| (*topic, partition)));
        assert!(all.eq(seen));
    }

    fn adopt(&mut self, assigned: BTreeMap<Arc<str>, Partitions>) {
        for (spec, partitions) in self.members.values_mut().zip(assigned.into_values()) {
            spec.assigned = partitions;
        }
    }
}

pub(super) fn size(partitions: &Partitions) -> usize {
    partitions.values().map(BTreeSet::len).sum()
}

/// Counts the partitions that are in `before` but not in `after`.
pub(super) fn lost(before: &Partitions, after: &Partitions) -> usize {
    let kept =
        before.iter().filter_map(|(topic, before)| Some(before.intersection(after.get(topic)?).count()));
    size(before) - kept.sum::<usize>()
}

#[test]
fn a_uniform_group_is_balanced_and_moves_as_little_as_it_must() {
    for seed in 0..60 {
        let mut group = Group::new(seed, true);
        for _ in 0..60 {
            group.change();
            let assigned = group.assign(Assignor::Uniform);
            let sizes = assigned.values().map(size);
            let (min, max) = (sizes.clone().min().unwrap_or(0), sizes.clone().max().unwrap_or(0));
            assert!(max - min <= 1, "seed {seed}: {assigned:?}");

            // The members that had the most partitions get the largest quotas. Anything above the quota must
            // move.
            let mut quotas: Vec<usize> = sizes.collect();
            let mut had: Vec<usize> = group.members.values().map(|member| size(&member.assigned)).collect();
            quotas.sort_unstable();
            had.sort_unstable();
            let needed: usize = had.iter().zip(quotas).map(|(had, quota)| had.saturating_sub(quota)).sum();
            let moved =
                group.members.iter().map(|(member_id, member)| lost(&member.assigned, &assigned[member_id]));
            assert_eq!(moved.sum::<usize>(), needed, "seed {seed}");
            group.adopt(assigned);
        }
    }
}

#[test]
fn uniform_assignor_balances_mixed_subscriptions_and_converges() {
    for seed in 0..60 {
        let mut group = Group::new(seed, false);
        for _ in 0..60 {
            group.change();
            let assigned = group.assign(Assignor::Uniform);
            for (member_id, partitions) in &assigned {
                for topic_id in partitions.keys() {
                    let subscribers =
                        group.members.iter().filter(|(_, member)| member.topic_ids.contains(topic_id));
                    let least = subscribers.map(|(other, _)| size(&assigned[other])).min().unwrap();
                    assert!(
                        size(partitions) <= least + 1,
                        "seed {seed}: {member_id} could give up one of {topic_id}"
                    );
                }
            }
            group.adopt(assigned.clone());
            assert_eq!(group.assign(Assignor::Uniform), assigned, "seed {seed}: moves without a change");
        }
    }
}

#[test]
fn ranges_are_contiguous_and_copartitioned() {
    for seed in 0..60 {
        let mut group = Group::new(seed, seed % 2 == 0);
        for _ in 0..60 {
            group.change();
            let assigned = group.assign(Assignor::Range);
            for partitions in assigned.values() {
                for (topic, numbers) in partitions {
                    let span = numbers.last().unwrap() - numbers.first().unwrap() + 1;
                    assert_eq!(usize::try_from(span).unwrap(), numbers.len(), "seed {seed}");
                    let of_equal_size =
                        partitions.iter().filter(|(other, _)| group.topics[*other] == group.topics[topic]);
                    if group.is_even {
                        assert!(of_equal_size.into_iter().all(|(_, other)| other == numbers), "seed {seed}");
                    }
                }
            }
            group.adopt(assigned);
        }
    }
}
