//! Workers that are not members: they fetch without a session, and acknowledge with receipts.

use model::{ErrorCode, Offset, Uuid};
use protocol::messages::share_acknowledge::ShareAcknowledgeRequest;
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, PartitionData, ShareFetchRequest};
use protocol::receipts::Receipt;
use protocol::{UnknownTags, tags};
use testkit::RawClient;
use testkit::requests::{ConfigResource, assigned_topic};
use testkit::{Client, RawBatch};
use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::member::{ACCEPT, Member, REJECT, RELEASE, RENEW, produce};
use super::{GROUP, LOCK_MS, TOPIC, broker, configure_group, group_metric};
use crate::subjects::operations::metrics::{http, samples::Samples};

const OK: ErrorCode = ErrorCode::None;
const REFUSED: ErrorCode = ErrorCode::InvalidRecordState;

fn ask(
    client: &mut RawClient,
    group: &str,
    topic_id: Uuid,
    max_records: i32,
    max_wait_ms: i32,
) -> Result<PartitionData, ErrorCode> {
    let topic = FetchTopic { topic_id, partitions: vec![FetchPartition::default()], ..FetchTopic::default() };
    let mut request = ShareFetchRequest {
        group_id: Some(group.into()),
        max_records,
        max_wait_ms,
        topics: vec![topic],
        ..Default::default()
    };
    request.unknown_tags.mark(tags::STATELESS);
    let response = client.answer(&request, 2);
    let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next().unwrap_or_default();
    [response.error_code, data.error_code]
        .into_iter()
        .find(|code| *code != 0)
        .map_or(Ok(data), |code| Err(ErrorCode::from_code(code)))
}

/// Waits for jobs, and takes at most `max_records` on a connection that is then closed.
pub(super) fn receive(mut client: RawClient, topic_id: Uuid, max_records: i32) -> Vec<Receipt> {
    let mut data = PartitionData::default();
    until("there are jobs", || {
        data = ask(&mut client, GROUP, topic_id, max_records, 5_000).unwrap_or_default();
        !data.acquired_records.is_empty()
    });
    let delivery = data.unknown_tags.read(tags::DELIVERY).unwrap();
    let jobs = data
        .acquired_records
        .iter()
        .flat_map(|it| (it.first_offset..=it.last_offset).map(|offset| (offset, it.delivery_count)));
    jobs.map(|(offset, delivery_count)| Receipt {
        topic_id,
        partition: 0,
        offset: Offset(offset),
        delivery_count,
        delivery,
    })
    .collect()
}

pub(super) fn acknowledge(mut client: RawClient, group: &str, receipts: &[(Receipt, i8)]) -> Vec<ErrorCode> {
    let receipts = receipts.iter().map(|(receipt, kind)| (*receipt, kind.cast_unsigned())).collect();
    let unknown_tags = UnknownTags::of(tags::RECEIPTS, &receipts);
    let response = client.answer(
        &ShareAcknowledgeRequest { group_id: Some(group.into()), unknown_tags, ..Default::default() },
        2,
    );
    response.unknown_tags.read(tags::RECEIPT_ERRORS).unwrap().into_iter().map(ErrorCode::from_code).collect()
}

/// Returns the offset and the delivery count of each job.
pub(super) fn jobs(receipts: &[Receipt]) -> Vec<(i64, i16)> {
    receipts.iter().map(|receipt| (receipt.offset.0, receipt.delivery_count)).collect()
}

#[test]
fn a_receipt_names_one_delivery_and_outlives_its_connection() {
    let (broker, id) =
        broker(&["group.share.min.record.lock.duration.ms=1000"], &[(LOCK_MS, "60000")], "abcdef");
    let send = |receipts: &[(Receipt, i8)]| acknowledge(broker.connect(), GROUP, receipts);
    let first = receive(broker.connect(), id, 4);
    assert_eq!(jobs(&first), [(0, 1), (1, 1), (2, 1), (3, 1)]);
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(4, 5, 1)]);

    let others = Receipt { offset: Offset(4), ..first[0] };
    assert_eq!(acknowledge(broker.connect(), "other", &[(first[0], ACCEPT)]), [REFUSED]);
    let outcomes =
        send(&[(first[0], ACCEPT), (others, ACCEPT), (first[1], RELEASE), (first[0], ACCEPT), (first[2], 9)]);
    assert_eq!(outcomes, [OK, REFUSED, OK, OK, ErrorCode::InvalidRequest]);
    assert_eq!(send(&[(first[0], ACCEPT), (first[0], REJECT)]), [OK, REFUSED]);

    let second = receive(broker.connect(), id, 4);
    assert_eq!(jobs(&second), [(1, 2)]);
    assert_eq!(send(&[(first[1], ACCEPT), (first[1], RELEASE), (second[0], ACCEPT)]), [REFUSED, REFUSED, OK]);

    // Only the renewed lock is short, so that no other step races against an expiry.
    configure_group(&broker, LOCK_MS, "1000");
    assert_eq!(send(&[(first[2], RENEW)]), [OK]);
    configure_group(&broker, LOCK_MS, "60000");
    assert_eq!(member.fetch(&[(4, 5, ACCEPT)]), [(2, 2, 2)]);
    assert_eq!(send(&[(first[2], ACCEPT), (first[3], ACCEPT)]), [REFUSED, OK]);
}

#[test]
fn a_probe_waits_for_jobs_and_acquires_none() {
    let (broker, id) = broker(&[], &[], "a");
    assert_eq!(jobs(&receive(broker.connect(), id, 1)), [(0, 1)]);
    let has_jobs =
        |wait_ms| ask(&mut broker.connect(), GROUP, id, 0, wait_ms).unwrap().unknown_tags.has(tags::HAS_JOBS);
    assert!(!has_jobs(0));
    std::thread::scope(|scope| {
        let probes = [(); 2].map(|()| scope.spawn(|| has_jobs(20_000)));
        produce(&broker, TOPIC, "b");
        assert!(probes.into_iter().all(|probe| probe.join().unwrap()));
    });
    assert_eq!(jobs(&receive(broker.connect(), id, 5)), [(1, 1)]);
    until("the callers count as a worker", || {
        let samples = Samples::parse(&http::get(broker.metrics_address().unwrap(), "/metrics").body);
        samples.get("kafka_consumergroup_members", &[("consumergroup", GROUP)]) == Some(1.0)
    });
}

#[test]
fn a_seek_and_a_deletion_take_effect_at_once_and_void_the_receipts() {
    let (broker, id) = broker(&[], &[], "abc");
    let first = receive(broker.connect(), id, 3);
    assert_eq!(acknowledge(broker.connect(), GROUP, &[(first[0], ACCEPT), (first[1], ACCEPT)]), [OK, OK]);
    broker.ottla(&["share", "seek", GROUP, TOPIC, "--to", "1", "--yes"]).succeeds();
    assert_eq!(acknowledge(broker.connect(), GROUP, &[(first[2], ACCEPT)]), [REFUSED]);
    assert_eq!(jobs(&receive(broker.connect(), id, 3)), [(1, 1), (2, 1)]);
    broker.ottla(&["share", "delete", GROUP, "--yes"]).succeeds();
    until("the metrics are gone", || group_metric(&broker, "ottla_share_group_acquired_records").is_none());
    assert_eq!(jobs(&receive(broker.connect(), id, 3)), [(0, 1), (1, 1), (2, 1)]);
}

#[test]
fn the_next_leader_honours_a_receipt_unless_it_has_delivered_the_job_again() {
    let overrides = [
        KEEPS_OLD_RECORDS,
        "share.coordinator.state.topic.num.partitions=3",
        "group.share.max.record.lock.duration.ms=600000",
    ];
    let mut cluster = Cluster::start(3, &overrides);
    let id = cluster.client().create_topic(assigned_topic(TOPIC, &[&[1, 2, 3]]));
    let mut client = Client::new(&cluster.address(1).to_string());
    client.set_configs(
        ConfigResource::Group,
        GROUP,
        &[("share.auto.offset.reset", "earliest"), (LOCK_MS, "600000")],
    );
    client.produce(TOPIC, 0, RawBatch::of(&["a", "b", "c", "d"], 1_000));
    let first = receive(cluster.connect(1), id, 4);
    assert_eq!(
        acknowledge(cluster.connect(2), GROUP, &[(first[0], ACCEPT)]),
        [ErrorCode::NotLeaderOrFollower]
    );
    cluster.kill(1);
    let leader = || Some(cluster.partitions(2, TOPIC)[0].leader_id).filter(|leader| *leader > 1);
    until("another leader", || leader().is_some());
    let leader = leader().unwrap();
    assert_eq!(jobs(&receive(cluster.connect(leader), id, 1)), [(0, 1)]);
    let outcomes = acknowledge(
        cluster.connect(leader),
        GROUP,
        &[(first[0], ACCEPT), (first[1], ACCEPT), (first[3], RELEASE)],
    );
    assert_eq!(outcomes, [REFUSED, OK, OK]);
    assert_eq!(jobs(&receive(cluster.connect(leader), id, 4)), [(2, 1), (3, 2)]);
}
