//! Script commands for streams group members, with their default behaviour:
//!
//! ```text
//! topics t:4 interval=0 delay=0 standby=0 tags=zone     the cluster's topics and the group configuration
//! A starts topology=0/t/-/s process= epoch-of-topology= endpoint=host:1 tags=zone:a instance= rebalance= id= v=1
//! A runs               reports its tasks if its assignment changed since its last report
//! A runs epoch= active=0:1:2,1:0 standby= warmup= offsets=0:1:500 shutdown
//! A holds              sends a heartbeat without having revoked anything
//! A stops epoch=-1
//! streams-group g      StreamsGroupDescribe
//! ```
//! A topology is a list of subtopologies, separated by commas: id, source topics, repartition source topics, changelogs and sink
//! topics, separated by `/`; `+` between topics, `-` for none, `r*3` for three partitions. A subtopology that ends with `!` joins all
//! that it reads; with `!!`, the join lists them in reverse.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::streams_group_describe::{Assignment, DescribedGroup, TaskIds};
use protocol::messages::streams_group_heartbeat::{
    CopartitionGroup, KeyValue, RequestEndpoint, RequestTaskIds, ResponseTaskIds,
    StreamsGroupHeartbeatRequest, Subtopology, TaskOffset, TopicInfo, TopicPartition, Topology,
};

use super::command::{Command, error, short};
use super::player;
use crate::group::streams::Change;
use crate::group::streams::member::Current;
use crate::group::streams::task::{AssignedTasks, Task, Tasks};
use crate::group::{GroupRequest, StreamsGroupConfig, StreamsHeartbeat};
use crate::test_scripts::scripts;

scripts! {
    "streams_group", player();
    members_share_tasks_and_hand_them_over,
    topics_are_missing,
    topologies_are_configured,
    heartbeats_are_refused,
    copies_become_active,
    members_of_a_process_wait_for_each_other,
    the_first_assignment_waits_for_members,
    members_expire,
    a_static_member_comes_back,
    an_application_is_shut_down,
    endpoints_are_returned,
    offsets_belong_to_epochs,
    a_new_leader_finds_the_streams_group_as_it_was,
    a_lost_write_changes_nothing,
    a_group_changes_its_kind_when_it_is_empty,
    what_is_set_for_a_group_takes_effect,
    topologies_are_compared,
    endpoints_follow_a_recreated_topic,
    a_static_member_joins_again,
    a_member_is_described_with_the_tasks_it_revokes,
}

/// A member's state from its latest responses.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberView {
    epoch: i32,
    endpoint_epoch: i32,
    tasks: [Vec<RequestTaskIds>; 3],
    has_changed: bool,
}

impl MemberView {
    pub(super) fn hear(&mut self, heartbeat: &StreamsHeartbeat) {
        let response = &heartbeat.response;
        if response.error_code != 0 {
            return;
        }
        (self.epoch, self.endpoint_epoch) = (response.member_epoch, response.endpoint_information_epoch);
        let roles = [&response.active_tasks, &response.standby_tasks, &response.warmup_tasks];
        for (known, received) in self.tasks.iter_mut().zip(roles) {
            let Some(received) = received else { continue };
            let ids = |ids: &ResponseTaskIds| RequestTaskIds {
                subtopology_id: ids.subtopology_id.clone(),
                partitions: ids.partitions.clone(),
                ..Default::default()
            };
            *known = received.iter().map(ids).collect();
            self.has_changed = true;
        }
    }
}

impl Command<'_> {
    pub(super) fn streams_config(&self) -> StreamsGroupConfig {
        let tags = self.option("tags").into_iter().flat_map(|tags| tags.split(','));
        StreamsGroupConfig {
            assignment_interval_ms: self.number("interval", 0),
            initial_rebalance_delay_ms: self.number("delay", 0),
            standby_replicas: self.number("standby", 0),
            rack_aware_assignment_tags: tags.map(str::to_owned).collect(),
            ..StreamsGroupConfig::default()
        }
    }

    pub(super) fn streams_heartbeat(&self, view: &mut MemberView) -> GroupRequest {
        let is_joining = self.verb == "starts";
        let default_epoch = match self.verb {
            "starts" => 0,
            "stops" => -1,
            _ => view.epoch,
        };
        let reports = std::mem::take(&mut view.has_changed) && self.verb == "runs";
        let roles = ["active", "standby", "warmup"];
        let says = roles.iter().any(|role| self.option(role).is_some());
        let tasks = |role: usize| match self.option(roles[role]) {
            Some(text) => Some(tasks(text)),
            None if is_joining || says => Some(Vec::new()),
            None if reports => Some(view.tasks[role].clone()),
            None => None,
        };
        let [active_tasks, standby_tasks, warmup_tasks] = [tasks(0), tasks(1), tasks(2)];
        if self.verb == "holds" {
            view.has_changed = true;
        }
        let epoch = self.number("epoch-of-topology", 0);
        let topology = is_joining.then(|| self.option("topology").unwrap_or("0/t/-/s"));
        let request = StreamsGroupHeartbeatRequest {
            group_id: self.group_id(),
            member_id: self.option("id").unwrap_or(&self.who.to_lowercase()).into(),
            member_epoch: self.number("epoch", default_epoch),
            endpoint_information_epoch: view.endpoint_epoch,
            instance_id: self.instance_id(),
            rack_id: self.option("rack").map(Str::from),
            rebalance_timeout_ms: self.number("rebalance", if is_joining { 60_000 } else { -1 }),
            topology: topology.filter(|text| *text != "none").map(|text| Box::new(topology_of(text, epoch))),
            active_tasks,
            standby_tasks,
            warmup_tasks,
            process_id: self.option("process").or(is_joining.then_some(self.who)).map(Str::from),
            user_endpoint: self.option("endpoint").map(|text| {
                let (host, port) = text.split_once(':').unwrap();
                Box::new(RequestEndpoint {
                    host: host.into(),
                    port: port.parse().unwrap(),
                    ..Default::default()
                })
            }),
            client_tags: self.option("tags").map(|text| text.split(',').map(key_value).collect()),
            task_offsets: self.option("offsets").map(|text| text.split(',').map(task_offset).collect()),
            shutdown_application: self.words().contains(&"shutdown"),
            ..Default::default()
        };
        let knows_missing_tags = self.number("v", 1) >= 1;
        GroupRequest::StreamsGroupHeartbeat { client: self.context(), request, knows_missing_tags }
    }
}

fn key_value(text: &str) -> KeyValue {
    let (key, value) = text.split_once(':').unwrap();
    KeyValue { key: key.into(), value: value.into(), ..Default::default() }
}

/// Parses `0:1:500`, which is offset 500 for task 0_1.
fn task_offset(text: &str) -> TaskOffset {
    let parts: Vec<&str> = text.split(':').collect();
    let (partition, offset) = (parts[1].parse().unwrap(), parts[2].parse().unwrap());
    TaskOffset { subtopology_id: parts[0].into(), partition, offset, ..Default::default() }
}

/// `0:1:2,1:0`
fn tasks(text: &str) -> Vec<RequestTaskIds> {
    let ids = text.split(',').filter(|ids| !ids.is_empty()).map(|ids| {
        let mut parts = ids.split(':');
        RequestTaskIds {
            subtopology_id: parts.next().unwrap().into(),
            partitions: parts.map(|partition| partition.parse().unwrap()).collect(),
            ..Default::default()
        }
    });
    ids.collect()
}

fn topology_of(text: &str, epoch: i32) -> Topology {
    let list = |text: &str| -> Vec<String> {
        text.split('+').filter(|topic| !matches!(*topic, "-" | "")).map(str::to_owned).collect()
    };
    let topic = |text: String| {
        let (name, partitions) = text.split_once('*').unwrap_or((&text, "0"));
        TopicInfo { name: name.into(), partitions: partitions.parse().unwrap(), ..Default::default() }
    };
    let subtopologies = text.split(',').map(|text| {
        let is_joined = text.ends_with('!');
        let is_reversed = text.ends_with("!!");
        let text = text.trim_end_matches('!');
        let parts: Vec<&str> = text.split('/').chain(["-"; 4]).take(5).collect();
        let (sources, repartition) = (list(parts[1]), list(parts[2]));
        let mut joined = CopartitionGroup {
            source_topics: (0..sources.len() as i16).collect(),
            repartition_source_topics: (0..repartition.len() as i16).collect(),
            ..Default::default()
        };
        if is_reversed {
            joined.source_topics.reverse();
            joined.repartition_source_topics.reverse();
        }
        Subtopology {
            subtopology_id: parts[0].into(),
            source_topics: sources.into_iter().map(Str::from).collect(),
            repartition_source_topics: repartition.into_iter().map(topic).collect(),
            state_changelog_topics: list(parts[3]).into_iter().map(topic).collect(),
            repartition_sink_topics: list(parts[4]).into_iter().map(Str::from).collect(),
            copartition_groups: if is_joined { vec![joined] } else { Vec::new() },
            ..Default::default()
        }
    });
    Topology { epoch, subtopologies: subtopologies.collect(), ..Default::default() }
}

pub(super) fn heartbeat(heartbeat: &StreamsHeartbeat) -> Vec<String> {
    let response = &heartbeat.response;
    if response.error_code != 0 {
        let message = response.error_message.as_deref().unwrap_or_default();
        return vec![format!("{} {message}", error(response.error_code)).trim_end().to_owned()];
    }
    let mut first = format!("epoch {}", response.member_epoch);
    let roles = [&response.active_tasks, &response.standby_tasks, &response.warmup_tasks];
    for (role, ids) in ["runs", "copies", "warms up"].into_iter().zip(roles) {
        let Some(ids) = ids else { continue };
        if !ids.is_empty() || role == "runs" {
            let ids = ids.iter().map(|ids| format!(" {}:{:?}", ids.subtopology_id, ids.partitions));
            first += &format!(" {role}{}", ids.collect::<String>());
        }
    }
    let mut lines = vec![first];
    let status = response.status.iter().flatten();
    lines.extend(status.map(|status| format!("status {}: {}", status.status_code, status.status_detail)));
    for topic in &heartbeat.missing_topics {
        lines.push(format!("needs {} with {} partitions", topic.name, topic.partitions));
    }
    let topics = |topics: &[TopicPartition]| {
        let topics = topics.iter().map(|topic| format!(" {}:{:?}", topic.topic, topic.partitions));
        topics.collect::<String>()
    };
    for of in response.partitions_by_user_endpoint.iter().flatten() {
        let (host, port) = (&of.user_endpoint.host, of.user_endpoint.port);
        let (active, standby) = (topics(&of.active_partitions), topics(&of.standby_partitions));
        let epoch = response.endpoint_information_epoch;
        lines.push(format!("endpoints {epoch}: {host}:{port} has{active}, copies{standby}"));
    }
    lines
}

pub(super) fn describe(group: &DescribedGroup) -> Vec<String> {
    let message = group.error_message.as_deref().unwrap_or_default();
    let first = format!(
        "{} {} epoch {} assignment {} {} {message}",
        error(group.error_code),
        group.group_state,
        group.group_epoch,
        group.assignment_epoch,
        group.assignor_name.as_deref().unwrap_or_default()
    );
    let mut lines = vec![first.trim_end().to_owned()];
    for subtopology in group.topology.iter().flat_map(|topology| topology.subtopologies.iter().flatten()) {
        let made = |topics: &[protocol::messages::streams_group_describe::TopicInfo]| {
            topics.iter().map(|topic| format!("{}:{}", topic.name, topic.partitions)).collect::<Vec<_>>()
        };
        let (sources, sinks) = (&subtopology.source_topics, &subtopology.repartition_sink_topics);
        let repartition = made(&subtopology.repartition_source_topics);
        let changelogs = made(&subtopology.state_changelog_topics);
        let id = &subtopology.subtopology_id;
        lines.push(format!(
            "subtopology {id} reads {sources:?} {repartition:?} keeps {changelogs:?} writes {sinks:?}"
        ));
    }
    let tasks = |assignment: &Assignment| {
        let list = |role: &str, ids: &[TaskIds]| {
            let ids = ids.iter().map(|ids| format!("{role}{}:{:?}", ids.subtopology_id, ids.partitions));
            ids.collect::<Vec<_>>()
        };
        let mut all = list("", &assignment.active_tasks);
        all.extend(list("copy ", &assignment.standby_tasks));
        all.join(" ")
    };
    lines.extend(group.members.iter().map(|member| {
        format!(
            "{} epoch {} has [{}] gets [{}]",
            short(&member.member_id),
            member.member_epoch,
            tasks(&member.assignment),
            tasks(&member.target_assignment)
        )
    }));
    lines
}

/// `0_1`, or `copy 0_1`, with the epoch if there is one.
fn shown<'a>(role: &str, tasks: impl IntoIterator<Item = (&'a Task, Option<i32>)>) -> Vec<String> {
    let task = |(task, epoch): (&Task, Option<i32>)| {
        let epoch = epoch.map_or_default(|epoch| format!("@{epoch}"));
        format!("{role}{}_{}{epoch}", task.subtopology, task.partition)
    };
    tasks.into_iter().map(task).collect()
}

fn held(held: &AssignedTasks) -> String {
    let mut all = shown("", held.active.iter().map(|(task, epoch)| (task, Some(*epoch))));
    all.extend(shown("copy ", held.standby.iter().map(|task| (task, None))));
    all.extend(shown("warm-up ", held.warmup.iter().map(|task| (task, None))));
    all.join(" ")
}

fn wanted(tasks: &Tasks) -> String {
    let mut all = shown("", tasks.active.iter().map(|task| (task, None)));
    all.extend(shown("copy ", tasks.standby.iter().map(|task| (task, None))));
    all.extend(shown("warm-up ", tasks.warmup.iter().map(|task| (task, None))));
    all.join(" ")
}

pub(super) fn change(change: &Change) -> String {
    let of = |member_id: &str, what: String| format!("{} {what}", short(member_id));
    match change {
        Change::Epoch(Some(group)) => {
            let configs: BTreeMap<_, _> = group.assignment_configs.iter().collect();
            format!("group epoch {} topology {} {configs:?}", group.epoch, group.validated_topology_epoch)
        }
        Change::Epoch(None) => "no group".to_owned(),
        Change::Topology(Some(topology)) => format!("topology {}", topology.epoch()),
        Change::Topology(None) => "no topology".to_owned(),
        Change::TargetEpoch(Some((epoch, _))) => format!("assignment epoch {epoch}"),
        Change::TargetEpoch(None) => "no assignment".to_owned(),
        Change::Member(member_id, Some(info)) => {
            of(member_id, format!("is of process {} topology {}", info.process_id, info.topology_epoch))
        }
        Change::Member(member_id, None) => of(member_id, "is gone".to_owned()),
        Change::Target(member_id, Some(tasks)) => of(member_id, format!("gets [{}]", wanted(tasks))),
        Change::Target(member_id, None) => of(member_id, "gets nothing any more".to_owned()),
        Change::Current(member_id, Some(current)) => {
            let Current { epoch, state, assigned, revoking, .. } = current;
            let revoking =
                if revoking.is_empty() { String::new() } else { format!(" gives up [{}]", held(revoking)) };
            of(member_id, format!("epoch {epoch} {state:?} has [{}]{revoking}", held(assigned)))
        }
        Change::Current(member_id, None) => of(member_id, "has nothing any more".to_owned()),
    }
}
