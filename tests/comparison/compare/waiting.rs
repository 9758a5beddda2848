//! Compares with Apache Kafka *when* a fetch is answered, which its response does not show: early, or at the end of its wait.
//!
//! No clock decides against Ottla. A request that Kafka answered early may wait for ten minutes, and must be answered. One that Kafka let
//! wait must not be answered before its time.
#![allow(clippy::disallowed_methods, reason = "it measures waits")]

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use model::Uuid;
use protocol::messages::fetch::{FetchPartition, FetchRequest};
use protocol::messages::share_fetch::{self, ShareFetchRequest};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;
use testkit::requests::{self, ConfigResource};
use testkit::{Client, RawBatch, RawClient};
use tests::broken_batches::NOW;
use tests::broker_process::BrokerProcess;
use tests::oracle::Oracle;
use tests::recorded::Recording;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait;

const RECORDING: Recording<'_> =
    Recording { path: "comparison/compare/recorded/waiting.txt", test: "compare::waiting" };
const CONFIG: [&str; 3] =
    [KEEPS_OLD_RECORDS, "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"];
const EARLY: &str = "early";
const AT_THE_END: &str = "at the end of its wait";
/// Each partition has ten batches of a little more than this.
const BATCH: i32 = 1_000;
const UNLIMITED: i32 = 1 << 20;
/// One segment, or three batches in each.
const TOPICS: [&str; 2] = ["one-segment", "four-segments"];

#[derive(Clone, Copy, Debug)]
enum Kind {
    Fetch,
    FetchInSession,
    ReadCommitted,
    ShareFetch,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    kind: Kind,
    topic: &'static str,
    partitions: i32,
    offset: i64,
    min_bytes: i32,
    max_bytes: i32,
    partition_max_bytes: i32,
}

fn cases() -> Vec<Case> {
    // The minimum, the limit of the request, and that of a partition. No limit is a multiple of a batch.
    let sizes = [
        (0, UNLIMITED, UNLIMITED),
        (1, UNLIMITED, UNLIMITED),
        (5 * BATCH, UNLIMITED, 5 * BATCH),
        (5 * BATCH, 5 * BATCH, UNLIMITED),
        (5 * BATCH, UNLIMITED, 3 * BATCH),
        (15 * BATCH, UNLIMITED, UNLIMITED),
        (15 * BATCH, 3 * BATCH, UNLIMITED),
        (UNLIMITED, UNLIMITED, UNLIMITED),
    ];
    let mut cases = Vec::new();
    for (topic, (min_bytes, max_bytes, partition_max_bytes)) in
        TOPICS.into_iter().flat_map(|topic| sizes.map(|it| (topic, it)))
    {
        let case = Case {
            kind: Kind::Fetch,
            topic,
            partitions: 1,
            offset: 0,
            min_bytes,
            max_bytes,
            partition_max_bytes,
        };
        cases.extend([
            case,
            Case { partitions: 2, ..case },
            Case { offset: 9, ..case },
            Case { offset: 10, ..case },
        ]);
        cases.extend([Kind::FetchInSession, Kind::ReadCommitted].map(|kind| Case { kind, ..case }));
        cases.extend((partition_max_bytes == UNLIMITED).then_some(Case { kind: Kind::ShareFetch, ..case }));
    }
    cases
}

#[test]
fn fetches_are_answered_when_apache_kafka_answers_them() {
    let recorded =
        RECORDING.load_or_record(|| run(Oracle::start(&CONFIG).address(), |_| Duration::from_secs(5)));
    let is_early = |case: &Case| recorded.contains(&format!("{case:?}: {EARLY}"));
    let broker = BrokerProcess::start(&CONFIG);
    let found =
        run(broker.address(), |case| Duration::from_millis(if is_early(case) { 600_000 } else { 500 }));
    let different: Vec<_> = found.lines().filter(|line| !recorded.contains(line)).collect();
    assert!(different.is_empty(), "{different:#?}\n{}", RECORDING.remedy());
}

/// Sends all requests at once, and returns a line for each.
fn run(broker: SocketAddr, wait_of: impl Fn(&Case) -> Duration) -> String {
    let mut client = Client::new(&broker.to_string());
    let ids = TOPICS.map(|name| {
        let segment_bytes = if name == TOPICS[0] { UNLIMITED } else { 3 * BATCH + BATCH / 2 }.to_string();
        let id = client.create_topic(requests::with_configs(
            requests::topic(name, 2, 1),
            &[("internal.segment.bytes", &segment_bytes)],
        ));
        for partition in [0, 1].repeat(10) {
            client.produce(name, partition, RawBatch::of(&[&"x".repeat(BATCH as usize)], NOW));
        }
        id
    });
    // This creates the topic of the group coordinator.
    client.commit_offset("any", TOPICS[0], 0, 0);
    let mut begin = |(number, case): (usize, Case)| {
        let (mut connection, wait) = (RawClient::open(broker), wait_of(&case));
        let (group, topic_id) = (format!("group-{number}"), ids[usize::from(case.topic != TOPICS[0])]);
        if matches!(case.kind, Kind::ShareFetch) {
            client.set_configs(ConfigResource::Group, &group, &[("share.auto.offset.reset", "earliest")]);
        }
        std::thread::spawn(move || {
            let elapsed = match case.kind {
                Kind::ShareFetch => time_share_fetch(&mut connection, case, (&group, topic_id), wait),
                _ => time_fetch(&mut connection, case, wait),
            };
            // Kafka's timers have a resolution of a millisecond.
            (case, if elapsed + Duration::from_millis(2) < wait { EARLY } else { AT_THE_END })
        })
    };
    let requests: Vec<_> = cases().into_iter().enumerate().map(&mut begin).collect();
    let mut lines = String::new();
    for (case, when) in requests.into_iter().map(|request| request.join().unwrap()) {
        writeln!(lines, "{case:?}: {when}").unwrap();
    }
    lines
}

fn time_fetch(connection: &mut RawClient, case: Case, wait: Duration) -> Duration {
    let mut request = FetchRequest {
        min_bytes: case.min_bytes,
        max_bytes: case.max_bytes,
        max_wait_ms: wait.as_millis().try_into().unwrap(),
        session_epoch: if matches!(case.kind, Kind::FetchInSession) { 0 } else { -1 },
        isolation_level: matches!(case.kind, Kind::ReadCommitted).into(),
        ..requests::fetch(case.topic, 0, case.offset, case.partition_max_bytes)
    };
    let first = request.topics[0].partitions[0].clone();
    request.topics[0].partitions =
        (0..case.partitions).map(|partition| FetchPartition { partition, ..first.clone() }).collect();
    let began = Instant::now();
    let response = connection.answer(&request, 12);
    assert!(
        response.responses[0].partitions.iter().all(|partition| partition.error_code == 0),
        "{response:?}"
    );
    began.elapsed()
}

fn time_share_fetch(
    connection: &mut RawClient,
    case: Case,
    (group, topic_id): (&str, Uuid),
    wait: Duration,
) -> Duration {
    let mut heartbeat = ShareGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: "member".into(),
        subscribed_topic_names: Some(vec![case.topic.into()]),
        ..Default::default()
    };
    wait::until("the member has partitions", || {
        let response = connection.answer(&heartbeat, 1);
        heartbeat.member_epoch = response.member_epoch.max(heartbeat.member_epoch);
        response.assignment.is_some_and(|assignment| !assignment.topic_partitions.is_empty())
    });
    let request = ShareFetchRequest {
        group_id: Some(group.into()),
        member_id: Some("member".into()),
        min_bytes: case.min_bytes,
        max_bytes: case.max_bytes,
        max_wait_ms: wait.as_millis().try_into().unwrap(),
        max_records: 500,
        batch_size: 500,
        topics: vec![share_fetch::FetchTopic {
            topic_id,
            partitions: vec![Default::default()],
            ..Default::default()
        }],
        ..Default::default()
    };
    let began = Instant::now();
    let response = connection.answer(&request, 1);
    assert_eq!(response.error_code, 0, "{response:?}");
    began.elapsed()
}
