//! One example for each rule of the assignors.

use model::Uuid;

use super::{Assignor, MemberSpec, Members, Partitions, member, partitions};
use crate::group::assignor::{simple, standby};

fn owner(topics: &[u128], assigned: &[(u128, &[i32])]) -> MemberSpec {
    MemberSpec { assigned: partitions(assigned), ..member(topics) }
}

fn group(members: impl IntoIterator<Item = MemberSpec>) -> Members {
    ('a'..).map(|id| id.to_string().into()).zip(members).collect()
}

/// Parses a group that reads topic 1. In `01 2 -`, the first member has partitions 0 and 1, and the third has none.
fn parse(text: &str) -> Members {
    group(text.split(' ').map(|digits| {
        let owned: Vec<i32> = digits.chars().filter_map(|digit| digit.to_string().parse().ok()).collect();
        owner(&[1], &[(1, &owned)])
    }))
}

fn print<'a>(assigned: impl Iterator<Item = &'a Partitions>) -> String {
    let digits = |of: &Partitions| of.values().flatten().map(i32::to_string).collect::<String>();
    assigned.map(|of| if of.is_empty() { "-".to_owned() } else { digits(of) }).collect::<Vec<_>>().join(" ")
}

fn assign(assignor: Assignor, members: &Members, count: i32) -> String {
    print(assignor.assign(members, &|_| Some(count)).values())
}

fn share(before: &str, count: i32) -> String {
    print(simple::assign(&parse(before), &|_| (0..count).collect()).values())
}

/// Returns each member's number of partitions. `counts` has the partition counts of topics 1 and 2.
fn uniform_sizes(members: &Members, counts: [i32; 2]) -> Vec<usize> {
    let assigned = Assignor::Uniform.assign(members, &|topic| Some(counts[topic.as_u128() as usize - 1]));
    assigned.values().map(|of| of.values().flatten().count()).collect()
}

#[test]
fn range_ignores_the_previous_assignment_and_favors_the_first_members() {
    assert_eq!(assign(Assignor::Range, &parse("4 01 23"), 5), "01 23 4");
    assert_eq!(assign(Assignor::Range, &parse("- - -"), 2), "0 1 -");
}

#[test]
fn range_gives_static_members_the_same_partitions_under_any_member_id() {
    let instance = |id: &str| MemberSpec { instance_id: Some(id.into()), ..member(&[1]) };
    assert_eq!(assign(Assignor::Range, &group([member(&[1]), instance("y"), instance("x")]), 5), "4 23 01");
    assert_eq!(assign(Assignor::Range, &group([instance("x"), instance("y"), member(&[1])]), 5), "01 23 4");
}

#[test]
fn uniform_moves_only_the_partitions_above_a_quota() {
    assert_eq!(assign(Assignor::Uniform, &parse("012 345 -"), 6), "01 34 25");
    assert_eq!(assign(Assignor::Uniform, &parse("012 345 -"), 7), "012 34 56");
    assert_eq!(assign(Assignor::Uniform, &parse("1 0 -"), 2), "1 0 -");
}

#[test]
fn uniform_passes_load_along_overlapping_subscriptions() {
    let first = owner(&[1], &[(1, &[0, 1, 2, 3, 4, 5])]);
    let members = group([first, owner(&[1, 2], &[(2, &[0, 1, 2, 3])]), member(&[2])]);
    assert_eq!(uniform_sizes(&members, [6, 4]), [4, 3, 3]);
}

#[test]
fn uniform_balances_a_topic_whose_busiest_subscriber_has_none_of_it() {
    let members = group([member(&[1, 2]), owner(&[1], &[(1, &[0, 1, 2, 3])]), member(&[1])]);
    assert_eq!(uniform_sizes(&members, [4, 9]), [9, 2, 2]);
}

#[test]
fn uniform_takes_a_topic_from_a_member_that_has_unsubscribed() {
    let members = group([owner(&[2], &[(1, &[0, 1, 2])]), member(&[1])]);
    assert_eq!(uniform_sizes(&members, [3, 1]), [1, 3]);
}

#[test]
fn members_share_a_partition_only_if_they_outnumber_the_partitions() {
    assert_eq!(share("- -", 4), "02 13");
    assert_eq!(share("- - -", 2), "01 0 1");
    assert_eq!(share("- - - -", 2), "0 0 1 1");
    assert_eq!(share("0 0", 2), "1 0", "a partition was added");
}

#[test]
fn a_share_group_keeps_its_assignment_as_far_as_it_is_balanced() {
    assert_eq!(share("12 03", 4), "12 03");
    assert_eq!(share("012 345 -", 6), "12 45 03");
    assert_eq!(share("45 01", 6), "245 013");
}

#[test]
fn each_partition_of_a_share_group_gets_a_second_reader_and_the_load_stays_even() {
    for (members, count) in (1..=12).flat_map(|members| (1..=9).map(move |count| (members, count))) {
        let mut group = parse(&vec!["-"; members].join(" "));
        // The second round begins with the assignment of the first, and the third without one member.
        for round in 0..3 {
            let mut assigned = simple::assign(&group, &|_| (0..count).collect());
            standby::add_second_readers(&group, &mut assigned);
            let text = print(assigned.values());
            let readers = |partition: i32| text.matches(&partition.to_string()).count();
            assert!((0..count).all(|partition| readers(partition) >= group.len().min(2)), "{text}");
            let loads = || text.split(' ').map(str::len);
            assert!(loads().max().unwrap() <= loads().min().unwrap() + 1, "{text}");
            group = parse(&text);
            if round == 1 && members > 1 {
                group.pop_first();
            }
        }
    }
}

#[test]
fn a_second_reader_is_a_subscriber() {
    let members = group([member(&[1]), member(&[1, 2]), member(&[3])]);
    let mut assigned = simple::assign(&members, &|_| (0..2).collect());
    standby::add_second_readers(&members, &mut assigned);
    assert_eq!(assigned["a"], partitions(&[(1, &[0, 1])]));
    assert_eq!(assigned["b"], partitions(&[(1, &[0, 1]), (2, &[0, 1])]));
    assert_eq!(assigned["c"], partitions(&[(3, &[0, 1])]));
}

#[test]
fn a_share_group_has_no_idle_member_and_no_unread_partition() {
    for (members, count) in (1..=12).flat_map(|members| (1..=9).map(move |count| (members, count))) {
        let assigned = share(&vec!["-"; members].join(" "), count);
        assert!(!assigned.contains('-'), "{assigned}");
        assert!((0..count).all(|partition| assigned.contains(&partition.to_string())), "{assigned}");
    }
}

#[test]
fn a_share_group_gets_only_assignable_partitions_of_each_subscription() {
    let members = group([owner(&[1], &[(1, &[0]), (2, &[3])]), member(&[1, 2, 9])]);
    let assignable = |topic: &Uuid| [3, 5].into_iter().filter(|_| topic.as_u128() != 9).collect();
    let assigned = simple::assign(&members, &assignable);
    assert_eq!(assigned["a"], partitions(&[(1, &[3])]));
    assert_eq!(assigned["b"], partitions(&[(1, &[5]), (2, &[3, 5])]));
}
