//! Group limits and offset expiry behave the same in Ottla as in Apache Kafka, whose results are in `limits.txt`.
//!
//! The tests wait for events and never compare how long they take.

use std::net::SocketAddr;
use std::time::Duration;

use model::ErrorCode;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use testkit::{Client, RawClient};
use tests::broker_process::BrokerProcess;
use tests::oracle::Oracle;
use tests::recorded::Recording;
use tests::wait::until;

use super::member::Member;

const CONFIG: [&str; 6] = [
    "group.min.session.timeout.ms=1000",
    "group.max.session.timeout.ms=60000",
    "group.max.size=2",
    // Long enough for a second member that joins right away.
    "group.initial.rebalance.delay.ms=2000",
    "offsets.retention.check.interval.ms=100",
    "offsets.topic.num.partitions=1",
];

#[test]
fn groups_are_bounded_and_offsets_expire_as_with_apache_kafka() {
    let recording = Recording { path: "subjects/coordinators/groups/limits.txt", test: "groups_are_bounded" };
    let transcript = |address| format!("# {}\n{}\n", CONFIG.join(" "), run_scenario(address).join("\n"));
    let kafka = recording.load_or_record(|| {
        let kafka = Oracle::start(&CONFIG);
        transcript(kafka.address())
    });
    let broker = BrokerProcess::start(&CONFIG);
    let ottla = transcript(broker.address());
    assert!(ottla == kafka, "-- Kafka\n{kafka}-- Ottla\n{ottla}{}", recording.remedy());
}

/// Runs the scenario and returns one line per observation.
fn run_scenario(address: SocketAddr) -> Vec<String> {
    for topic in ["kept", "gone"] {
        RawClient::open(address).create_topic(topic, 1);
    }
    // All groups share the one partition of the offsets topic.
    Client::new(&address.to_string()).await_group_coordinator("any");
    let mut observations = session_bounds(address);
    observations.extend(first_members_wait_for_others_up_to_the_maximum(address));
    observations.extend(offsets_of_simple_groups_expire(address));
    observations.extend(offsets_of_members_expire_where_nobody_subscribes(address));
    observations
}

fn session_bounds(address: SocketAddr) -> Vec<String> {
    let sessions = [-1, 0, 999, 1000, 60_000, 60_001, i32::MAX].into_iter();
    let code = |session| join(&mut RawClient::open(address), 9, "bounds", session).0;
    sessions.map(|session| format!("session of {session} ms: {:?}", code(session))).collect()
}

fn first_members_wait_for_others_up_to_the_maximum(address: SocketAddr) -> Vec<String> {
    let joining = || std::thread::spawn(move || join(&mut RawClient::open(address), 3, "delayed", 30_000));
    let joined = [joining(), joining()].map(|joining| joining.join().expect("joined"));
    let mut observations: Vec<String> = joined
        .iter()
        .map(|(error, generation, members)| {
            format!("{error:?}, generation {generation}, received {members} members")
        })
        .collect();
    observations.sort();
    for version in [3, 9] {
        let (error, ..) = join(&mut RawClient::open(address), version, "delayed", 30_000);
        observations.push(format!("one too many, version {version}: {error:?}"));
    }
    observations
}

fn offsets_of_simple_groups_expire(address: SocketAddr) -> Vec<String> {
    let mut observations = Vec::new();
    let mut simple = Member::non_member(address, "simple");
    observations.push(format!(
        "{:?} {:?}",
        simple.commit_for("gone", 4, 1),
        simple.commit_for("kept", 5, -1)
    ));
    until("an offset expires", || simple.committed("gone") == -1);
    observations.push(format!("kept: {}, {}", simple.committed("kept"), simple.state()));
    let mut fleeting = Member::non_member(address, "fleeting");
    observations.push(format!("{:?}", fleeting.commit_for("gone", 4, 1)));
    until("the group goes with its last offset", || fleeting.state() == "Dead");
    observations.push(format!("committed: {}", fleeting.committed("gone")));
    observations
}

fn offsets_of_members_expire_where_nobody_subscribes(address: SocketAddr) -> Vec<String> {
    let mut observations = Vec::new();
    let mut member = Member::join_subscribed(address, "active", "kept").expect("joined");
    observations.push(format!("{:?}", member.sync(b"assigned")));
    observations.push(format!("{:?} {:?}", member.commit_for("kept", 5, 1), member.commit_for("gone", 4, 1)));
    until("the topic that nobody subscribes to expires", || member.committed("gone") == -1);
    observations.push(format!(
        "{:?}, kept: {}, {}",
        member.heartbeat(),
        member.committed("kept"),
        member.state()
    ));
    observations.push(format!("leaves: {:?}", member.leave()));
    until("the group goes with what is left", || member.state() == "Dead");
    observations.push(format!("committed: {}", member.committed("kept")));
    observations
}

/// Joins a group. Returns the error code, the generation and the number of members in the response.
fn join(
    client: &mut RawClient,
    version: i16,
    group: &str,
    session_timeout_ms: i32,
) -> (ErrorCode, i32, usize) {
    let protocol = JoinGroupRequestProtocol { name: "range".into(), ..Default::default() };
    let request = JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms,
        rebalance_timeout_ms: Duration::from_secs(60).as_millis().try_into().expect("milliseconds"),
        protocol_type: "consumer".into(),
        protocols: vec![protocol],
        ..JoinGroupRequest::default()
    };
    let joined = client.answer(&request, version);
    (ErrorCode::from_code(joined.error_code), joined.generation_id, joined.members.len())
}
