//! A fetch that acquires records, and loses its connection while its acknowledgements are being written.

use std::net::Shutdown;

use model::Uuid;
use protocol::messages::share_fetch::{AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest};
use testkit::requests::assigned_topic;
use testkit::{RawBatch, RawClient, encode_request};
use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::client::StateClient;
use super::dead_letters::SOURCE;

const GROUP: &str = "workers";
const VERSION: i16 = 2;

/// Returns a member's first request, for one record.
fn first_fetch(topic_id: Uuid, member_id: &str) -> ShareFetchRequest {
    let topic = FetchTopic { topic_id, partitions: vec![FetchPartition::default()], ..FetchTopic::default() };
    ShareFetchRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(member_id.into()),
        max_wait_ms: 30_000,
        min_bytes: 1,
        max_records: 1,
        share_acquire_mode: 1,
        topics: vec![topic],
        ..ShareFetchRequest::default()
    }
}

/// Returns the offset and delivery count of the fetched record.
fn fetch(client: &mut RawClient, request: &ShareFetchRequest) -> (i64, i16) {
    let response = client.answer(request, VERSION);
    let records = &response.responses[0].partitions[0].acquired_records[0];
    (records.first_offset, records.delivery_count)
}

#[test]
fn a_record_that_was_never_sent_does_not_count_as_delivered() {
    let overrides = [
        KEEPS_OLD_RECORDS,
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.write.timeout.ms=60000",
        "broker.session.timeout.ms=60000",
    ];
    let cluster = Cluster::start(3, &overrides);
    cluster.create_topic(assigned_topic(SOURCE, &[&[1]]));
    cluster.client().produce(SOURCE, 0, RawBatch::of(&["a", "b"], 1_000));
    let state = |id| StateClient::connect(cluster.address(id), GROUP, SOURCE);
    until("a loaded coordinator", || {
        state(1).coordinator(0).is_ok_and(|id| state(id).initialize(0, 1, 0).is_ok())
    });
    let (topic_id, coordinator) = (state(1).topic_id(), state(1).coordinator(0).unwrap());

    let (mut member, mut request) = (cluster.connect(1), first_fetch(topic_id, "a"));
    assert_eq!(fetch(&mut member, &request), (0, 1));
    // A paused follower of the state topic keeps the acknowledgement, and thus the response, waiting.
    let follower = if coordinator == 3 { 2 } else { 3 };
    cluster.signal(follower, "STOP");
    request.share_session_epoch = 1;
    let accept = AcknowledgementBatch { acknowledge_types: vec![1], ..AcknowledgementBatch::default() };
    request.topics[0].partitions[0].acknowledgement_batches = vec![accept];
    member.send(&encode_request(&request, VERSION, 2, "unsent").unwrap()).unwrap();
    member.stream().shutdown(Shutdown::Write).unwrap();
    assert_eq!(member.receive().unwrap(), None);
    cluster.signal(follower, "CONT");

    assert_eq!(fetch(&mut cluster.connect(1), &first_fetch(topic_id, "b")), (1, 1));
}
