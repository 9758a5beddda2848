//! Compares the assignors with results from Apache Kafka's own classes. `tests/subjects/coordinators/assignors.rs`
//! obtains those results.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

use model::Uuid;

use super::histories::{lost, size};
use super::{Assignor, MemberSpec, Members, Partitions};
use crate::group::assignor::simple;

/// Each line holds the assignor, the topics with their partition counts, the members, `=>`, and each member's
/// new assignment. A member consists of its id (with `@` and its instance id), its subscription and its
/// current assignment. Kafka iterates over them in the order of the line.
const TABLE: &str = include_str!("../../../../testdata/assignor/kafka.tsv");

#[test]
fn the_assignors_answer_as_apache_kafka_does() {
    let mut compared = 0;
    for line in TABLE.lines() {
        let (question, answer) = line.split_once("\t=>\t").unwrap();
        assert_eq!(answered(question), answer, "{question}");
        compared += 1;
    }
    assert!(compared > 100);
}

/// Returns the balanced assignment, and checks that spreading its topics keeps the sizes and moves no more partitions.
fn answered(question: &str) -> String {
    let mut fields = question.split('\t');
    let assignor = fields.next().unwrap();
    let topics: BTreeMap<Uuid, i32> = fields.next().unwrap().split(' ').map(topic).collect();
    let members: Members = fields.map(member).collect();
    let mut answer = String::new();
    let count = |topic: &Uuid| topics.get(topic).copied();
    let all = |topic: &Uuid| (0..count(topic).unwrap_or(0)).collect();
    let (balanced, spread) = match Assignor::named(assignor) {
        Some(assignor) => (assignor.balance(&members, &count), assignor.assign(&members, &count)),
        None => (simple::balance(&members, &all), simple::assign(&members, &all)),
    };
    assert!(topics.len() > 1 || spread == balanced, "{question}");
    for (member_id, partitions) in balanced {
        let (before, spread) = (&members[&member_id].assigned, &spread[&member_id]);
        assert_eq!(size(spread), size(&partitions), "{question}");
        assert!(lost(before, spread) <= lost(before, &partitions), "{question}");
        let separator = if answer.is_empty() { "" } else { "\t" };
        write!(answer, "{separator}{member_id} {}", shown(&partitions)).unwrap();
    }
    answer
}

fn topic(text: &str) -> (Uuid, i32) {
    let (id, partitions) = text.split_once(':').unwrap();
    (topic_id(id), partitions.parse().unwrap())
}

fn topic_id(text: &str) -> Uuid {
    Uuid::from_u128(text.parse().unwrap())
}

fn member(text: &str) -> (Arc<str>, MemberSpec) {
    let [name, topics, assigned] = text.split(' ').collect::<Vec<_>>()[..] else { panic!("{text}") };
    let (member_id, instance_id) =
        name.split_once('@').map_or((name, None), |(id, of)| (id, Some(of.into())));
    let topic_ids: BTreeSet<Uuid> = parts(topics, ',').map(topic_id).collect();
    let assigned = parts(assigned, ';').map(|of_topic| {
        let (id, partitions) = of_topic.split_once(':').unwrap();
        (topic_id(id), partitions.split(',').map(|partition| partition.parse().unwrap()).collect())
    });
    let spec = MemberSpec {
        instance_id,
        rack_id: None,
        topic_ids: Arc::new(topic_ids),
        assigned: assigned.collect(),
    };
    (member_id.into(), spec)
}

fn parts(text: &str, separator: char) -> impl Iterator<Item = &str> {
    text.split(separator).filter(|part| *part != "-")
}

fn shown(partitions: &Partitions) -> String {
    let topics = partitions.iter().map(|(topic_id, partitions)| {
        let partitions: Vec<String> = partitions.iter().map(i32::to_string).collect();
        format!("{}:{}", topic_id.as_u128(), partitions.join(","))
    });
    let topics: Vec<String> = topics.collect();
    if topics.is_empty() { "-".to_owned() } else { topics.join(";") }
}
