//! Members of streams groups: StreamsGroupHeartbeat, StreamsGroupDescribe, StreamsGroupTopologyDescriptionUpdate.

use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_delete::OffsetDeleteRequest;
use protocol::messages::streams_group_describe::StreamsGroupDescribeRequest;
use protocol::messages::streams_group_heartbeat::{
    CopartitionGroup, KeyValue, RequestEndpoint, RequestTaskIds, StreamsGroupHeartbeatRequest, Subtopology,
    TaskOffset, TopicInfo, Topology,
};
use protocol::messages::streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest;

use super::alter_configs::{SET, describe, incremental};
use super::create_topics::create;
use super::pair::Pair;

const GROUP: i8 = 32;
/// The newest version.
const HEARTBEAT: i16 = 1;

pub(super) fn cases(pair: &mut Pair) {
    let coordinator = FindCoordinatorRequest { key: "streams".into(), ..FindCoordinatorRequest::default() };
    pair.settle("a coordinator", 3, &coordinator, |answer| answer.error_code == 0);
    create(pair, "streams-in", 3);
    create(pair, "streams-wide", 4);
    refused(pair);
    topologies(pair);
    two_members(pair);
    pair.ask_all("a description of a topology", |_, _| StreamsGroupTopologyDescriptionUpdateRequest {
        group_id: "streams".into(),
        member_id: "a".into(),
        ..Default::default()
    });
}

/// A modification of a valid request.
type Change = fn(&mut StreamsGroupHeartbeatRequest);

/// Configures a group without rebalance delays.
fn prepare(pair: &mut Pair, group: &str) {
    let at_once = [
        ("streams.initial.rebalance.delay.ms", SET, Some("0")),
        ("streams.assignment.interval.ms", SET, Some("0")),
        ("streams.num.standby.replicas", SET, Some("1")),
    ];
    pair.ask("settings of a streams group", 1, |_| incremental(GROUP, group, &at_once, false));
    pair.ask_until_alike("settings of a streams group", 4, |_| describe(GROUP, group));
}

fn refused(pair: &mut Pair) {
    let changes: [(&str, Change); 17] = [
        ("no member id", |request| request.member_id = "".into()),
        ("no group id", |request| request.group_id = "".into()),
        ("a blank instance id", |request| request.instance_id = Some("".into())),
        ("a blank rack", |request| request.rack_id = Some("".into())),
        ("no rebalance timeout", |request| request.rebalance_timeout_ms = -1),
        ("no tasks", |request| request.active_tasks = None),
        ("a task", |request| request.standby_tasks = Some(vec![ids("0", &[0])])),
        ("no topology", |request| request.topology = None),
        ("an epoch of -3", |request| request.member_epoch = -3),
        ("an epoch of -2", |request| request.member_epoch = -2),
        ("an epoch of -1", |request| (request.member_epoch, request.topology) = (-1, None)),
        ("a topology later", |request| request.member_epoch = 1),
        ("a group that is not there", |request| (request.member_epoch, request.topology) = (1, None)),
        ("a pattern", |request| subtopology(request).source_topic_regex = vec!["a.*".into()]),
        ("partitions of a changelog", |request| {
            subtopology(request).state_changelog_topics[0].partitions = 3;
        }),
        ("an internal topic", |request| {
            subtopology(request).source_topics = vec!["__consumer_offsets".into()];
        }),
        ("a topic that cannot be", |request| {
            subtopology(request).source_topics = vec!["a b".into(), "".into()];
        }),
    ];
    for (what, change) in changes {
        pair.ask_all(what, |_, _| {
            let mut request = join("streams-refused", "a", &["streams-in"]);
            change(&mut request);
            request
        });
    }
}

/// Responses for topologies with missing or incompatible topics.
fn topologies(pair: &mut Pair) {
    let changes: [(&str, Change); 5] = [
        ("missing source topics", |request| {
            subtopology(request).source_topics = ["m4", "m1", "m3", "m2"].map(Into::into).to_vec();
        }),
        ("topics that are joined and not alike", |request| {
            subtopology(request).copartition_groups =
                vec![CopartitionGroup { source_topics: vec![0, 1], ..Default::default() }];
        }),
        ("no sources", |request| subtopology(request).source_topics = Vec::new()),
        ("a topic that is never written", |request| {
            subtopology(request).repartition_source_topics = vec![topic("never")];
        }),
        ("a loop", |request| {
            let subtopology = subtopology(request);
            subtopology.source_topics = Vec::new();
            subtopology.repartition_source_topics = vec![topic("loop")];
            subtopology.repartition_sink_topics = vec!["loop".into()];
        }),
    ];
    for (place, (what, change)) in changes.into_iter().enumerate() {
        let group = format!("streams-{place}");
        prepare(pair, &group);
        pair.ask(what, HEARTBEAT, |_| {
            let mut request = join(&group, "a", &["streams-in", "streams-wide"]);
            // With an endpoint, Kafka fails on a topology that is not ready.
            request.user_endpoint = None;
            change(&mut request);
            request
        });
        described(pair, &format!("{what}: the group"), &group);
    }
}

fn two_members(pair: &mut Pair) {
    let group = "streams";
    prepare(pair, group);
    pair.ask("a first member", HEARTBEAT, |_| join(group, "a", &["streams-in"]));
    // The changelog topic is created in the meantime.
    pair.settle("tasks", HEARTBEAT, &runs(group, "a", 2, &[], &[]), |answer| {
        answer.active_tasks.as_ref().is_some_and(|tasks| !tasks.is_empty())
    });
    described(pair, "one member", group);
    pair.ask("a second member", HEARTBEAT, |_| join(group, "b", &["streams-in"]));
    described(pair, "two members", group);
    pair.ask("the first gives up", HEARTBEAT, |_| runs(group, "a", 3, &[0, 1, 2], &[]));
    described(pair, "one task given up", group);
    pair.ask("the second waits", HEARTBEAT, |_| runs(group, "b", 4, &[], &[0, 1]));
    pair.ask("the first has given up", HEARTBEAT, |_| runs(group, "a", 3, &[0, 1], &[2]));
    pair.ask("the second gets", HEARTBEAT, |_| runs(group, "b", 4, &[], &[0, 1]));
    described(pair, "all have their tasks", group);
    for (what, epoch, active) in
        [("an old epoch", 1, &[][..]), ("a later epoch", 9, &[]), ("a task too many", 4, &[3])]
    {
        pair.ask(what, HEARTBEAT, |_| runs(group, "a", epoch, active, &[]));
    }
    pair.ask("offsets", HEARTBEAT, |_| {
        let offset = |partition, offset| TaskOffset {
            subtopology_id: "0".into(),
            partition,
            offset,
            ..TaskOffset::default()
        };
        let offsets = Some(vec![offset(0, 5), offset(1, 7)]);
        StreamsGroupHeartbeatRequest { task_offsets: offsets, ..runs(group, "a", 4, &[0, 1], &[2]) }
    });
    pair.ask("another topology", HEARTBEAT, |_| join(group, "c", &["streams-wide"]));
    pair.ask("a shutdown", HEARTBEAT, |_| StreamsGroupHeartbeatRequest {
        shutdown_application: true,
        ..runs(group, "b", 4, &[2], &[0, 1])
    });
    described(pair, "offsets are known", group);
    pair.ask("offsets that are read", 0, |_| OffsetDeleteRequest {
        group_id: group.into(),
        ..Default::default()
    });
    for member in ["a", "b", "b"] {
        pair.ask(&format!("{member} leaves"), HEARTBEAT, |_| StreamsGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: member.into(),
            member_epoch: -1,
            ..StreamsGroupHeartbeatRequest::default()
        });
    }
    described(pair, "nobody is left", group);
}

fn described(pair: &mut Pair, what: &str, group: &str) {
    pair.ask_all(what, |_, version| StreamsGroupDescribeRequest {
        group_ids: vec![group.into(), "streams-missing".into(), "".into()],
        include_authorized_operations: true,
        include_topology_description: version > 0,
        ..StreamsGroupDescribeRequest::default()
    });
}

fn subtopology(request: &mut StreamsGroupHeartbeatRequest) -> &mut Subtopology {
    &mut request.topology.as_mut().expect("a topology").subtopologies[0]
}

fn topic(name: &str) -> TopicInfo {
    let config = KeyValue { key: "cleanup.policy".into(), value: "compact".into(), ..KeyValue::default() };
    TopicInfo { name: name.into(), topic_configs: vec![config], ..TopicInfo::default() }
}

fn ids(subtopology: &str, partitions: &[i32]) -> RequestTaskIds {
    RequestTaskIds {
        subtopology_id: subtopology.into(),
        partitions: partitions.to_vec(),
        ..RequestTaskIds::default()
    }
}

fn join(group: &str, member: &str, sources: &[&str]) -> StreamsGroupHeartbeatRequest {
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: sources.iter().map(|topic| (*topic).into()).collect(),
        state_changelog_topics: vec![topic(&format!("{group}-changelog"))],
        ..Subtopology::default()
    };
    let endpoint = RequestEndpoint { host: member.into(), port: 80, ..RequestEndpoint::default() };
    StreamsGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member.into(),
        rebalance_timeout_ms: 60_000,
        topology: Some(Box::new(Topology { subtopologies: vec![subtopology], ..Topology::default() })),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some(format!("process of {member}").into()),
        user_endpoint: Some(Box::new(endpoint)),
        ..StreamsGroupHeartbeatRequest::default()
    }
}

/// Builds a heartbeat that reports a member's active and standby tasks.
fn runs(
    group: &str,
    member: &str,
    epoch: i32,
    active: &[i32],
    standby: &[i32],
) -> StreamsGroupHeartbeatRequest {
    let tasks = |partitions: &[i32]| {
        Some(if partitions.is_empty() { Vec::new() } else { vec![ids("0", partitions)] })
    };
    StreamsGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member.into(),
        member_epoch: epoch,
        active_tasks: tasks(active),
        standby_tasks: tasks(standby),
        warmup_tasks: tasks(&[]),
        ..StreamsGroupHeartbeatRequest::default()
    }
}
