//! The `range` assignor, compatible with Java's `RangeAssignor`. Each member gets a contiguous range of
//! partitions of each of its topics.

use std::collections::BTreeMap;

use protocol::Str;

/// A member as the leader of its group sees it.
#[derive(Clone, Debug)]
pub(super) struct Subscriber {
    pub(super) member_id: Str,
    /// If set, determines the member's position in the assignment order.
    pub(super) instance_id: Option<Str>,
    pub(super) topics: Vec<Str>,
}

/// Partitions by topic, for each member.
pub(super) type Assignments = BTreeMap<Str, BTreeMap<Str, Vec<i32>>>;

/// Computes the assignment. `partitions` holds each topic's partition count. Topics missing from it are not
/// assigned.
pub(super) fn assign(mut members: Vec<Subscriber>, partitions: &BTreeMap<Str, usize>) -> Assignments {
    let order = |member: &Subscriber| {
        let instance = member.instance_id.clone();
        (instance.is_none(), instance.unwrap_or_else(|| member.member_id.clone()))
    };
    members.sort_by_key(order);
    let mut assignments: Assignments =
        members.iter().map(|member| (member.member_id.clone(), BTreeMap::new())).collect();
    for (topic, count) in partitions {
        let readers: Vec<&Subscriber> = members.iter().filter(|m| m.topics.contains(topic)).collect();
        let mut next = 0;
        for (at, reader) in readers.iter().enumerate() {
            let share = count / readers.len() + usize::from(at < count % readers.len());
            let mine: Vec<i32> = (next..next + share).filter_map(|index| i32::try_from(index).ok()).collect();
            next += share;
            if let Some(assignment) = assignments.get_mut(&reader.member_id).filter(|_| !mine.is_empty()) {
                assignment.insert(topic.clone(), mine);
            }
        }
    }
    assignments
}

#[test]
fn leftover_partitions_go_to_the_first_members() {
    let member = |id: &'static str, instance: Option<&'static str>, topics: &[&'static str]| Subscriber {
        member_id: Str::from_static(id),
        instance_id: instance.map(Str::from_static),
        topics: topics.iter().map(|topic| Str::from_static(topic)).collect(),
    };
    let members =
        vec![member("b", None, &["t", "u"]), member("c", Some("1"), &["t"]), member("a", None, &["t"])];
    let partitions = [("t".into(), 5), ("u".into(), 1)].into();
    let assigned = assign(members, &partitions);
    assert_eq!(assigned[&Str::from("c")][&Str::from("t")], [0, 1]);
    assert_eq!(assigned[&Str::from("a")][&Str::from("t")], [2, 3]);
    assert_eq!(assigned[&Str::from("b")], [("t".into(), vec![4]), ("u".into(), vec![0])].into());
}
