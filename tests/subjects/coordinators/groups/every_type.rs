//! Members of all four group types, driven request by request, and the log lines about them.

use std::net::SocketAddr;

use model::ErrorCode;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use protocol::messages::streams_group_heartbeat::{StreamsGroupHeartbeatRequest, Subtopology, Topology};
use protocol::messages::sync_group::SyncGroupRequest;
use testkit::RawClient;
use testkit::requests::topic;
use tests::cluster::Cluster;
use tests::wait::until;

use super::TOPIC;

pub(super) const TYPES: [&str; 4] = ["classic", "consumer", "share", "streams"];

/// Starts one node whose consumer, share and streams groups have the given session timeout, and creates [`TOPIC`].
pub(super) fn start(session_ms: i32, more: &[&str], environment: Vec<(String, String)>) -> Cluster {
    let mut settings: Vec<String> = more.iter().map(ToString::to_string).collect();
    for kind in &TYPES[1..] {
        settings.extend([
            format!("group.{kind}.min.heartbeat.interval.ms=100"),
            format!("group.{kind}.heartbeat.interval.ms=100"),
            format!("group.{kind}.min.session.timeout.ms=1000"),
            format!("group.{kind}.max.session.timeout.ms=600000"),
            format!("group.{kind}.session.timeout.ms={session_ms}"),
        ]);
    }
    let mut settings: Vec<&str> = settings.iter().map(String::as_str).collect();
    settings.extend([
        "group.min.session.timeout.ms=1000",
        "group.initial.rebalance.delay.ms=0",
        "offsets.topic.num.partitions=1",
    ]);
    let cluster = Cluster::start_with_environment(1, &settings, environment);
    cluster.create_topic(topic(TOPIC, 1, 1));
    cluster.client().await_group_coordinator("any");
    cluster
}

/// Joins a classic group as its only member, and returns a heartbeat request for it.
pub(super) fn join_classic(address: SocketAddr, group: &str, session_ms: i32) -> HeartbeatRequest {
    // The member ID begins with the client ID.
    let mut client = RawClient::open_as(address, "member");
    let join = JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms: session_ms,
        rebalance_timeout_ms: 600_000,
        protocol_type: "test".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "any".into(), ..Default::default() }],
        ..Default::default()
    };
    let joined = client.answer(&join, 3);
    assert_eq!(joined.error_code, 0);
    let (member_id, generation_id) = (joined.member_id, joined.generation_id);
    let heartbeat =
        HeartbeatRequest { group_id: group.into(), generation_id, member_id, ..Default::default() };
    let member_id = heartbeat.member_id.clone();
    let sync = SyncGroupRequest { group_id: group.into(), generation_id, member_id, ..Default::default() };
    // A short session may have expired already on a slow machine.
    let error = ErrorCode::from_code(client.answer(&sync, 3).error_code);
    assert!(matches!(error, ErrorCode::None | ErrorCode::UnknownMemberId), "{error}");
    heartbeat
}

/// Joins the groups `consumer`, `share` and `streams`, each of the type that it is named after.
pub(super) fn join_modern(address: SocketAddr, member_id: &str) {
    let mut client = RawClient::open(address);
    assert_eq!(client.answer(&consumer_join(member_id, TOPIC), 1).error_code, 0);
    let share = ShareGroupHeartbeatRequest {
        group_id: "share".into(),
        member_id: member_id.into(),
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        ..Default::default()
    };
    assert_eq!(client.answer(&share, 1).error_code, 0);
    let subtopology =
        Subtopology { subtopology_id: "0".into(), source_topics: vec![TOPIC.into()], ..Default::default() };
    let streams = StreamsGroupHeartbeatRequest {
        group_id: "streams".into(),
        member_id: member_id.into(),
        rebalance_timeout_ms: 600_000,
        topology: Some(Box::new(Topology { subtopologies: vec![subtopology], ..Default::default() })),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..Default::default()
    };
    assert_eq!(client.answer(&streams, 0).error_code, 0);
}

pub(super) fn consumer_join(member_id: &str, topic: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "consumer".into(),
        member_id: member_id.into(),
        rebalance_timeout_ms: 600_000,
        subscribed_topic_names: Some(vec![topic.into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

/// Returns the lines of the node's log that contain all of `parts`.
pub(super) fn lines(cluster: &Cluster, parts: &[&str]) -> Vec<String> {
    let log = cluster.log(1);
    log.lines().filter(|line| parts.iter().all(|part| line.contains(part))).map(str::to_owned).collect()
}

pub(super) fn wait_for_line(cluster: &Cluster, parts: &[&str]) {
    until(&format!("a log line with {parts:?}"), || !lines(cluster, parts).is_empty());
}
