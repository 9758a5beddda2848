mod as_kafka;
mod histories;
mod rules;
mod spreading;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Uuid;

use super::{Assignor, MemberSpec, Partitions};

type Members = BTreeMap<Arc<str>, MemberSpec>;

fn member(topics: &[u128]) -> MemberSpec {
    let topic_ids = Arc::new(topics.iter().map(|topic| Uuid::from_u128(*topic)).collect());
    MemberSpec { topic_ids, ..MemberSpec::default() }
}

fn partitions(of: &[(u128, &[i32])]) -> Partitions {
    of.iter()
        .map(|(topic, partitions)| (Uuid::from_u128(*topic), partitions.iter().copied().collect()))
        .collect()
}

#[test]
fn an_assignor_has_kafkas_name() {
    for assignor in [Assignor::Uniform, Assignor::Range] {
        assert_eq!(Assignor::named(assignor.name()), Some(assignor));
    }
    assert_eq!(Assignor::named("Uniform"), None);
}

#[test]
fn a_group_without_members_is_assigned_nothing() {
    for assignor in [Assignor::Uniform, Assignor::Range] {
        assert_eq!(assignor.assign(&Members::new(), &|_| Some(3)), BTreeMap::new());
    }
}

#[test]
fn missing_topic_is_skipped() {
    let members = Members::from([("a".into(), member(&[1, 2])), ("b".into(), member(&[2]))]);
    for assignor in [Assignor::Uniform, Assignor::Range] {
        let assigned = assignor.assign(&members, &|topic| (topic.as_u128() == 1).then_some(2));
        assert_eq!(assigned["a"], partitions(&[(1, &[0, 1])]), "{assignor:?}");
        assert_eq!(assigned["b"], Partitions::new(), "{assignor:?}");
    }
}

#[test]
fn member_with_an_extra_partition_keeps_it() {
    let mut members = Members::from([("a".into(), member(&[1])), ("b".into(), member(&[1]))]);
    members.get_mut("b").unwrap().assigned = partitions(&[(1, &[0, 2])]);
    let assigned = Assignor::Uniform.assign(&members, &|_| Some(3));
    assert_eq!(assigned["a"], partitions(&[(1, &[1])]));
    assert_eq!(assigned["b"], partitions(&[(1, &[0, 2])]));
}

#[test]
fn duplicate_claims_are_assigned_once_and_missing_partitions_never() {
    for topics_of_b in [&[1][..], &[1, 2]] {
        let mut members = Members::from([("a".into(), member(&[1])), ("b".into(), member(topics_of_b))]);
        for spec in members.values_mut() {
            spec.assigned = partitions(&[(1, &[-1, 0, 1, 7]), (9, &[0])]);
        }
        let assigned = Assignor::Uniform.assign(&members, &|_| Some(2));
        let mut of_topic_1: Vec<i32> =
            assigned.values().filter_map(|all| all.get(&Uuid::from_u128(1))).flatten().copied().collect();
        of_topic_1.sort_unstable();
        assert_eq!(of_topic_1, [0, 1]);
    }
}
