//! Checks each rule of the assignor, and compares it with results from Apache Kafka's own class.
//! `tests/subjects/coordinators/assignors.rs` obtains those results.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use super::{MemberSpec, SubtopologySpec, assign};
use crate::group::streams::task::{Task, TaskSet};

/// Each line holds the number of standby replicas, the subtopologies with their task counts, the members,
/// `=>`, and each member's new active and standby tasks. An `s` after the task count marks a stateful
/// subtopology. A member consists of its id, its process, its active tasks, its standby tasks and its task
/// offsets.
const TABLE: &str = include_str!("../../../../testdata/streams_assignor/kafka.tsv");

#[test]
fn the_assignor_answers_as_apache_kafka_does() {
    let mut compared = 0;
    for line in TABLE.lines() {
        let (question, answer) = line.split_once("\t=>\t").unwrap();
        assert_eq!(answered(question), answer, "{question}");
        compared += 1;
    }
    assert!(compared > 200);
}

/// Returns each member's new active and standby tasks, in the notation of [`TABLE`].
fn assigned(replicas: i32, subtopologies: &str, members: &[&str]) -> Vec<String> {
    let answer = answered(&format!("{replicas}\t{subtopologies}\t{}", members.join("\t")));
    answer.split('\t').map(str::to_owned).collect()
}

#[test]
fn a_member_keeps_its_tasks_up_to_its_quota() {
    assert_eq!(assigned(0, "0:4", &["a p 0:0,3 - -", "b q 0:1,2 - -"]), ["a 0:0,3 -", "b 0:1,2 -"]);
    assert_eq!(assigned(0, "0:2 1:2", &["a p 0:0,1;1:0,1 - -", "b q - - -"]), ["a 0:0;1:0 -", "b 0:1;1:1 -"]);
    // Once a member has the extra task, the quota of the others falls to one.
    let members = ["a p 0:0,1 - -", "b q 0:2,3 - -", "c r - - -"];
    assert_eq!(assigned(0, "0:4", &members), ["a 0:0,1 -", "b 0:2 -", "c 0:3 -"]);
}

#[test]
fn an_unowned_task_goes_to_its_standby_or_else_to_the_member_with_most_state() {
    for (better, worse) in [("0:0 0:0=5", "- 0:0=9"), ("- 0:0=9", "- 0:0=5"), ("- 0:0=5", "- -")] {
        let of = |a: &str, b: &str| assigned(0, "0:1s", &[&format!("a p - {a}"), &format!("b q - {b}")]);
        assert_eq!(of(better, worse), ["a 0:0 -", "b - -"], "{better}");
        assert_eq!(of(worse, better), ["a - -", "b 0:0 -"], "{better}");
    }
}

#[test]
fn only_stateful_tasks_get_standbys_and_no_process_has_a_task_twice() {
    let members = ["a p 0:0 - -", "b p - 0:0 -", "c q - - -"];
    assert_eq!(assigned(2, "0:1s", &members), ["a 0:0 -", "b - -", "c - 0:0"]);
    assert_eq!(assigned(2, "0:1", &members), ["a 0:0 -", "b - -", "c - -"]);
}

#[test]
fn a_member_that_loses_an_active_task_becomes_its_standby() {
    let members = ["a p 0:0,1 - -", "b q - 0:1 -", "c r - - -"];
    assert_eq!(assigned(1, "0:2s", &members), ["a 0:0 0:1", "b 0:1 -", "c - 0:0"]);
}

#[test]
fn a_process_gets_tasks_in_proportion_to_its_members() {
    let assigned = assigned(0, "0:9", &["a p - - -", "b p - - -", "c q - - -"]);
    assert!(assigned.iter().all(|member| member.split(',').count() == 3), "{assigned:?}");
}

fn answered(question: &str) -> String {
    let mut fields = question.split('\t');
    let replicas = fields.next().unwrap().parse().unwrap();
    let subtopologies = fields.next().unwrap().split(' ').map(|text| {
        let (id, tasks) = text.split_once(':').unwrap();
        let (tasks, is_stateful) = (tasks.trim_end_matches('s').parse().unwrap(), tasks.ends_with('s'));
        (Arc::from(id), SubtopologySpec { tasks, is_stateful })
    });
    let subtopologies: BTreeMap<Arc<str>, SubtopologySpec> = subtopologies.collect();
    let members: BTreeMap<Arc<str>, MemberSpec> = fields.map(member).collect();
    let mut answer = String::new();
    for (member_id, tasks) in assign(&members, &subtopologies, replicas) {
        let separator = if answer.is_empty() { "" } else { "\t" };
        write!(answer, "{separator}{member_id} {} {}", shown(&tasks.active), shown(&tasks.standby)).unwrap();
    }
    answer
}

fn member(text: &str) -> (Arc<str>, MemberSpec) {
    let [id, process_id, active, standby, offsets] = text.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{text}")
    };
    let tasks = |text| tasks(text).map(|(task, _)| task).collect();
    let offsets = self::tasks(offsets).map(|(task, offset)| (task, offset.parse().unwrap()));
    let spec = MemberSpec {
        process_id: process_id.into(),
        active: tasks(active),
        standby: tasks(standby),
        offsets: offsets.collect(),
    };
    (id.into(), spec)
}

/// Parses `0:1,2;1:0`. Each partition may be followed by `=…`.
fn tasks(text: &str) -> impl Iterator<Item = (Task, &str)> {
    text.split(';').filter(|part| *part != "-").flat_map(|part| {
        let (subtopology, partitions) = part.split_once(':').unwrap();
        partitions.split(',').map(move |partition| {
            let (partition, value) = partition.split_once('=').unwrap_or((partition, ""));
            (Task { subtopology: subtopology.into(), partition: partition.parse().unwrap() }, value)
        })
    })
}

fn shown(tasks: &TaskSet) -> String {
    let lists = crate::group::streams::task::lists(tasks, |subtopology, partitions| {
        let partitions: Vec<String> = partitions.iter().map(i32::to_string).collect();
        format!("{subtopology}:{}", partitions.join(","))
    });
    if lists.is_empty() { "-".to_owned() } else { lists.join(";") }
}
