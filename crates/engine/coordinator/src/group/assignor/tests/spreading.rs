//! Each topic is spread over the members.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Uuid;

use super::{Assignor, Members, Partitions, member};
use crate::group::assignor::simple;

/// Assigns topics 0, 1 and so on, which have these partition counts.
type Assign = fn(&Members, &[i32]) -> BTreeMap<Arc<str>, Partitions>;

const UNIFORM: Assign =
    |members, counts| Assignor::Uniform.assign(members, &|topic| Some(counts[topic.as_u128() as usize]));
const SIMPLE: Assign =
    |members, counts| simple::assign(members, &|topic| (0..counts[topic.as_u128() as usize]).collect());

/// Returns the largest difference between two subscribers of a topic after a rebalance.
fn rebalance(assign: Assign, members: &mut Members, counts: &[i32]) -> usize {
    let assigned = assign(members, counts);
    members
        .values_mut()
        .zip(assigned.into_values())
        .for_each(|(member, partitions)| member.assigned = partitions);
    let difference = |(topic, count): (Uuid, &i32)| {
        let subscribers = members.values().filter(|member| member.topic_ids.contains(&topic));
        let owned: BTreeSet<i32> =
            subscribers.clone().filter_map(|member| member.assigned.get(&topic)).flatten().copied().collect();
        let sizes = subscribers.map(|member| member.assigned.get(&topic).map_or(0, BTreeSet::len));
        let difference = sizes.clone().max()? - sizes.min()?;
        assert!(owned.into_iter().eq(0..*count));
        Some(difference)
    };
    (0..).map(Uuid::from_u128).zip(counts).filter_map(difference).max().unwrap()
}

#[test]
fn members_that_start_together_get_equal_shares_of_each_topic() {
    for (assign, size) in (2..9).flat_map(|size| [(UNIFORM, size), (SIMPLE, size)]) {
        let mut members = (0..size).map(|id| (id.to_string().into(), member(&[0, 1, 2]))).collect();
        assert!(rebalance(assign, &mut members, &[12, 5, 30]) <= 1, "{members:?}");
    }
}

#[test]
fn topics_stay_spread_while_members_come_and_go() {
    for (counts, difference_max) in [([12, 12, 0], 2), ([100, 120, 0], 2), ([12, 48, 7], 3)] {
        for assign in [UNIFORM, SIMPLE] {
            let mut members = Members::new();
            for id in (0..12).chain(0..11) {
                let id: Arc<str> = id.to_string().into();
                if members.remove(&id).is_none() {
                    members.insert(id, member(&[0, 1, 2]));
                }
                // An exact share of every topic can take more moves than the balance does.
                assert!(rebalance(assign, &mut members, &counts) <= difference_max, "{members:?}");
            }
        }
    }
}

#[test]
fn a_second_member_gets_half_of_each_common_topic() {
    for (assign, topics, difference) in
        [(UNIFORM, &[0, 1][..], 0), (SIMPLE, &[0, 1], 0), (UNIFORM, &[0, 1, 2], 2), (SIMPLE, &[0, 1, 2], 0)]
    {
        let mut members = Members::from([("a".into(), member(&[0, 1]))]);
        rebalance(assign, &mut members, &[12, 12, 4]);
        members.insert("b".into(), member(topics));
        assert_eq!(rebalance(assign, &mut members, &[12, 12, 4]), difference, "{members:?}");
    }
}
