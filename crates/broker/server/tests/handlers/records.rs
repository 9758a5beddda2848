//! Produce, Fetch, ListOffsets, OffsetForLeaderEpoch and DeleteRecords.

use model::ErrorCode;
use protocol::legacy::OLD_STYLE_OFFSETS;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::messages::produce::ProduceRequest;
use testkit::{Outcome, encode_request};

use crate::client::{Client, Resource, TIMESTAMP, Topic, batch, eventually, values};
use crate::node::Node;

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
/// The first Produce version with topic IDs.
const PRODUCE: i16 = 13;

fn offset_at(client: &mut Client, topic: &Topic, timestamp: i64) -> i64 {
    client.ok(&topic.list_offsets(timestamp)).topics[0].partitions[0].offset
}

/// Builds a fetch that outwaits the client's timeout unless `min_bytes` arrive.
fn waiting_fetch(topic: &Topic, min_bytes: usize) -> FetchRequest {
    FetchRequest { min_bytes: min_bytes.try_into().unwrap(), max_wait_ms: 600_000, ..topic.fetch(0) }
}

#[test]
fn records_are_fetched_in_order_after_a_restart() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    assert_eq!(client.produce(&topic, &batch(&["a", "b"])), 0);
    assert_eq!(client.produce(&topic, &batch(&["c"])), 2);

    let node = node.restart();
    let mut client = node.client();
    let fetched = client.fetch(&topic.fetch(0));
    assert_eq!(values(&fetched.records), ["a", "b", "c"]);
    assert_eq!((fetched.log_start_offset, fetched.high_watermark), (0, 3));
    assert_eq!(values(&client.fetch(&topic.fetch(2)).records), ["c"]);
    assert_eq!(offset_at(&mut client, &topic, TIMESTAMP + 1), 1);
    assert_eq!(client.error(&topic.fetch(4)), ErrorCode::OffsetOutOfRange);
    assert_eq!(client.produce(&topic, &batch(&["d"])), 3);
}

#[test]
fn a_produce_without_acks_is_stored_and_gets_no_response() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let request = ProduceRequest { acks: 0, ..topic.produce(&batch(&["a"])) };
    client.raw.send(&encode_request(&request, PRODUCE, 0, "handlers").unwrap()).unwrap();
    // A response to the first request would be read here, with base offset 0.
    assert_eq!(client.produce(&topic, &batch(&["b"])), 1);
    assert_eq!(values(&client.fetch(&topic.fetch(0)).records), ["a", "b"]);
}

#[test]
fn a_failed_produce_without_acks_closes_the_connection() {
    let node = Node::start();
    let mut client = node.client();
    let mut request = ProduceRequest { acks: 0, ..client.create_topic("t", 1).produce(&batch(&["a"])) };
    request.topic_data[0].partition_data[0].index = 7;
    let outcome = client.raw.ask(&request, PRODUCE);
    assert!(matches!(outcome, Outcome::Closed), "{outcome:?}");
}

#[test]
fn a_fetch_waits_until_its_minimum_bytes_have_arrived() {
    let node = Node::start();
    let (mut producer, mut consumer) = (node.client(), node.client());
    let topic = producer.create_topic("t", 1);
    let request = waiting_fetch(&topic, batch(&["a"]).encode().len() + 1);
    let fetch = std::thread::spawn(move || consumer.fetch(&request));
    producer.produce(&topic, &batch(&["a"]));
    producer.produce(&topic, &batch(&["b"]));
    assert_eq!(values(&fetch.join().unwrap().records), ["a", "b"]);
}

#[test]
fn a_waiting_fetch_fails_when_its_topic_is_deleted() {
    let node = Node::start();
    let (mut admin, mut consumer) = (node.client(), node.client());
    let topic = admin.create_topic("t", 1);
    let request = waiting_fetch(&topic, 1);
    let fetch = std::thread::spawn(move || consumer.error(&request));
    admin.ok(&topic.delete());
    // The error depends on whether the fetch or the deletion came first.
    let error = fetch.join().unwrap();
    assert!([ErrorCode::UnknownTopicId, ErrorCode::UnknownTopicOrPartition].contains(&error), "{error}");
}

#[test]
fn a_recreated_topic_is_empty_and_rejects_the_old_id() {
    let node = Node::start();
    let mut client = node.client();
    let old = client.create_topic("t", 1);
    client.produce(&old, &batch(&["old"]));
    client.ok(&old.delete());
    let new = client.create_topic("t", 1);
    assert_eq!(client.error(&old.produce(&batch(&["lost"]))), ErrorCode::UnknownTopicId);
    assert_eq!(client.error(&old.fetch(0)), ErrorCode::UnknownTopicId);
    assert_eq!(client.produce(&new, &batch(&["new"])), 0);
    assert_eq!(values(&client.fetch(&new.fetch(0)).records), ["new"]);
}

#[test]
fn deleted_records_stay_deleted_after_a_restart() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    client.produce(&topic, &batch(&["a", "b"]));
    client.produce(&topic, &batch(&["c"]));
    let partitions = vec![DeleteRecordsPartition { offset: 2, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: topic.name.clone(), partitions, ..Default::default() }];
    let deleted = client.ok(&DeleteRecordsRequest { topics, timeout_ms: 60_000, ..Default::default() });
    assert_eq!(deleted.topics[0].partitions[0].low_watermark, 2);

    let node = node.restart();
    let mut client = node.client();
    assert_eq!([EARLIEST, LATEST].map(|time| offset_at(&mut client, &topic, time)), [2, 3]);
    assert_eq!(client.error(&topic.fetch(1)), ErrorCode::OffsetOutOfRange);
    assert_eq!(values(&client.fetch(&topic.fetch(2)).records), ["c"]);
}

#[test]
fn an_idempotent_retry_is_deduplicated_after_a_restart() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let id = client.ok(&InitProducerIdRequest { transactional_id: None, ..Default::default() }).producer_id;
    let first = batch(&["a", "b"]).by(id, 0, 0);
    assert_eq!(client.produce(&topic, &first), 0);

    let node = node.restart();
    let mut client = node.client();
    assert_eq!(client.produce(&topic, &first), 0);
    let gap = batch(&["x"]).by(id, 0, 3);
    assert_eq!(client.error(&topic.produce(&gap)), ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!(client.produce(&topic, &batch(&["c"]).by(id, 0, 2)), 2);
    assert_eq!(values(&client.fetch(&topic.fetch(0)).records), ["a", "b", "c"]);
}

#[test]
fn a_batch_cannot_overtake_the_first_into_a_new_partition() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let (first, second) = (batch(&["a"]).by(7, 0, 0), batch(&["b"]).by(7, 0, 1));
    assert_eq!(client.error(&topic.produce(&second)), ErrorCode::OutOfOrderSequenceNumber);
    assert_eq!([client.produce(&topic, &first), client.produce(&topic, &second)], [0, 1]);

    client.ok(&topic.delete());
    let recreated = client.create_topic("t", 1);
    assert_eq!(client.produce(&recreated, &batch(&["c"]).by(7, 0, 2)), 0);
}

#[test]
fn a_batch_cannot_overtake_one_that_was_refused_before_its_partition_existed() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let to_added = |producer_id, sequence| {
        let mut request = topic.produce(&batch(&["a"]).by(producer_id, 0, sequence));
        request.topic_data[0].partition_data[0].index = 1;
        request
    };
    assert_eq!(client.error(&to_added(7, 0)), ErrorCode::UnknownTopicOrPartition);
    client.ok(&topic.grow_to(2));
    eventually(|| client.error(&to_added(8, 0)), &ErrorCode::None);
    assert_eq!(client.error(&to_added(7, 1)), ErrorCode::NotEnoughReplicas);
    client.ok(&to_added(7, 0));
    client.ok(&to_added(7, 1));
}

#[test]
fn a_refused_batch_that_is_never_retried_does_not_stall_its_producer() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let to_added = |producer_id, sequence| {
        let mut request = topic.produce(&batch(&["a"]).by(producer_id, 0, sequence));
        request.topic_data[0].partition_data[0].index = 1;
        request
    };
    assert_eq!(client.error(&to_added(7, 0)), ErrorCode::UnknownTopicOrPartition);
    client.ok(&topic.grow_to(2));
    eventually(|| client.error(&to_added(8, 0)), &ErrorCode::None);
    for sequence in [5, 6, 5, 6] {
        assert_eq!(client.error(&to_added(7, sequence)), ErrorCode::NotEnoughReplicas);
    }
    client.ok(&to_added(7, 5));
    client.ok(&to_added(7, 6));
}

#[test]
fn a_batch_that_follows_a_refused_one_is_not_reported_as_out_of_order() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let numbered = |sequence| topic.produce(&batch(&["a"]).by(7, 0, sequence));
    client.ok(&numbered(0));
    client.ok(&topic.delete());
    eventually(|| client.error(&topic.produce(&batch(&["b"]))), &ErrorCode::UnknownTopicId);
    assert_eq!(client.error(&numbered(1)), ErrorCode::UnknownTopicId);
    client.ok(&topic.undelete());
    eventually(|| client.error(&topic.produce(&batch(&["b"]))), &ErrorCode::None);

    assert_eq!(client.error(&numbered(2)), ErrorCode::NotEnoughReplicas);
    client.ok(&numbered(1));
    client.ok(&numbered(2));
    assert_eq!(client.error(&numbered(4)), ErrorCode::OutOfOrderSequenceNumber);
}

#[test]
fn a_changed_size_limit_applies_to_an_open_partition() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let large = topic.produce(&batch(&[&"x".repeat(500)]));
    client.ok(&large);
    client.set_config((Resource::Topic, "t"), "max.message.bytes", "200");
    eventually(|| client.error(&large), &ErrorCode::MessageTooLarge);
    client.produce(&topic, &batch(&["small"]));
}

#[test]
fn a_restart_fences_the_old_leader_epoch() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    client.produce(&topic, &batch(&["a", "b"]));

    let node = node.restart();
    let mut client = node.client();
    client.produce(&topic, &batch(&["c"]));
    let mut stale = topic.fetch(0);
    stale.topics[0].partitions[0].current_leader_epoch = 0;
    let fenced = client.send(&stale).responses.remove(0).partitions.remove(0);
    assert_eq!(fenced.error_code, ErrorCode::FencedLeaderEpoch.code());
    assert_eq!(fenced.current_leader.leader_id, 1);

    let current_leader_epoch = fenced.current_leader.leader_epoch;
    let partitions =
        vec![OffsetForLeaderPartition { current_leader_epoch, leader_epoch: 0, ..Default::default() }];
    let topics = vec![OffsetForLeaderTopic { topic: topic.name, partitions, ..Default::default() }];
    let ends = client.ok(&OffsetForLeaderEpochRequest { replica_id: -1, topics, ..Default::default() });
    let end = &ends.topics[0].partitions[0];
    assert_eq!((end.leader_epoch, end.end_offset), (0, 2));
}

#[test]
fn list_offsets_0_finds_the_exact_offset_of_a_timestamp() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    client.produce(&topic, &batch(&["a", "b", "c"]));
    for (delta, offset) in [(-1, 0), (1, 1), (9, 3)] {
        let response = client.send_in(&topic.list_offsets(TIMESTAMP + delta), 0);
        assert_eq!(OLD_STYLE_OFFSETS.get(&response.topics[0].partitions[0].unknown_tags), [offset]);
    }
}
