//! Dead-letter queues for the records that a share group rejects.

use bytes::Bytes;
use model::{ErrorCode, Uuid};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{self, ShareFetchRequest};
use testkit::requests::{ConfigResource, assigned_topic, with_configs};
use testkit::{Client, RawBatch, RawClient};
use tests::cluster::Cluster;
use tests::reader::{Reader, Record};
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::client::StateClient;

const QUEUE_NAME: &str = "errors.deadletterqueue.topic.name";
const REJECT: i8 = 3;
/// The number of headers that Apache Kafka gives a letter. They come last.
const KAFKA_HEADERS: usize = 6;
pub(super) const SOURCE: &str = "orders";

#[test]
fn rejected_records_go_to_the_dead_letter_topic() {
    let overrides = [
        KEEPS_OLD_RECORDS,
        "errors.deadletterqueue.auto.create.topics.enable=true",
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.state.topic.replication.factor=3",
        "share.coordinator.state.topic.min.isr=1",
        "num.partitions=1",
    ];
    let mut cluster = Cluster::start_subject(3, &overrides, &[], |_, _| {});
    cluster.create_topic(assigned_topic(SOURCE, &[&[1], &[1]]));
    let queue = assigned_topic("dlq.orders", &[&[1, 2, 3], &[2, 3, 1]]);
    cluster.create_topic(with_configs(queue, &[("errors.deadletterqueue.group.enable", "true")]));
    let copies = [(QUEUE_NAME, "dlq.orders"), ("errors.deadletterqueue.copy.record.enable", "true")];
    // Broker 1 leads the source, and knows a change that it has forwarded once it responds.
    let mut client = Client::new(&cluster.address(1).to_string());
    client.set_configs(ConfigResource::Group, "copies", &copies);
    client.set_configs(ConfigResource::Group, "bare", &[(QUEUE_NAME, "dlq.auto")]);

    // A dead letter keeps its partition number. Broker 2 leads the queue's second partition.
    for partition in 0..2 {
        client.produce(SOURCE, partition, RawBatch::of(&["a", "b", "c"], 1_000));
        Member::fetch(&cluster, "copies", partition).reject((0, 1));
        let expected = |offset, value: &str| {
            let headers = format!("{SOURCE} {partition} {offset} copies 1 Offset rejected by client.");
            (headers, Some(value.to_owned()))
        };
        until("the letters", || letters(&mut client, "dlq.orders", partition).len() == 2);
        assert_eq!(letters(&mut client, "dlq.orders", partition), [expected(0, "a"), expected(1, "b")]);
    }
    Member::fetch(&cluster, "bare", 1).reject((2, 2));
    until("the topic is created", || cluster.has_topic(1, "dlq.auto"));
    assert_eq!(cluster.partitions(1, "dlq.auto")[0].replica_nodes.len(), 3);
    until("the letter", || !letters(&mut client, "dlq.auto", 0).is_empty());
    let headers = format!("{SOURCE} 1 2 bare 1 Offset rejected by client.");
    assert_eq!(letters(&mut client, "dlq.auto", 0), [(headers, None)]);

    // When the queue's leader dies, the dead letter goes to the new leader.
    let mut member = Member::fetch(&cluster, "copies", 1);
    cluster.kill(2);
    member.reject((2, 2));
    until("the letter", || letters(&mut client, "dlq.orders", 1).len() == 3);
    assert_eq!(letters(&mut client, "dlq.orders", 1)[2].1.as_deref(), Some("c"));
}

/// A member that has acquired the records of a partition on broker 1.
struct Member {
    client: RawClient,
    group: String,
    topic_id: Uuid,
    partition: i32,
}

fn member_id() -> String {
    Uuid::from_u128(7).to_string()
}

impl Member {
    fn fetch(cluster: &Cluster, group: &str, partition: i32) -> Self {
        let coordinator = || {
            let mut client = StateClient::connect(cluster.address(1), group, SOURCE);
            client.coordinator(partition).map(|id| StateClient::connect(cluster.address(id), group, SOURCE))
        };
        until("a coordinator that is loaded", || {
            coordinator().is_ok_and(|mut client| client.initialize(partition, 1, 0).is_ok())
        });
        let topic_id = coordinator().unwrap().topic_id();
        let mut client = cluster.connect(1);
        let asked = share_fetch::FetchPartition { partition_index: partition, ..Default::default() };
        let topic = share_fetch::FetchTopic {
            topic_id,
            partitions: vec![asked],
            ..share_fetch::FetchTopic::default()
        };
        let request = ShareFetchRequest {
            group_id: Some(group.into()),
            member_id: Some((&*member_id()).into()),
            max_wait_ms: 30_000,
            min_bytes: 1,
            max_records: 100,
            batch_size: 100,
            topics: vec![topic],
            ..ShareFetchRequest::default()
        };
        let answer = client.answer(&request, 1);
        assert_eq!(ErrorCode::from_code(answer.error_code), ErrorCode::None, "{answer:?}");
        assert!(!answer.responses[0].partitions[0].acquired_records.is_empty(), "{answer:?}");
        Self { client, group: group.to_owned(), topic_id, partition }
    }

    /// Both offsets are inclusive.
    fn reject(&mut self, (first_offset, last_offset): (i64, i64)) {
        let batch = AcknowledgementBatch {
            first_offset,
            last_offset,
            acknowledge_types: vec![REJECT],
            ..AcknowledgementBatch::default()
        };
        let acknowledgement = AcknowledgePartition {
            partition_index: self.partition,
            acknowledgement_batches: vec![batch],
            ..AcknowledgePartition::default()
        };
        let topic = AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: vec![acknowledgement],
            ..AcknowledgeTopic::default()
        };
        let request = ShareAcknowledgeRequest {
            group_id: Some((&*self.group).into()),
            member_id: Some((&*member_id()).into()),
            share_session_epoch: 1,
            topics: vec![topic],
            ..ShareAcknowledgeRequest::default()
        };
        let answer = self.client.answer(&request, 1);
        assert_eq!(answer.responses[0].partitions[0].error_code, 0, "{answer:?}");
    }
}

/// Returns the values of Kafka's headers and the value of each record in a queue.
fn letters(client: &mut Client, topic: &str, partition: i32) -> Vec<(String, Option<String>)> {
    let text = |bytes: Bytes| String::from_utf8(bytes.to_vec()).unwrap();
    let letter = |record: Record| {
        let headers: Vec<String> =
            record.header_values.into_iter().map(|value| text(value.unwrap())).collect();
        (headers[headers.len() - KAFKA_HEADERS..].join(" "), record.value.map(text))
    };
    Reader::new(topic).partition(partition).read_all(client).into_iter().map(letter).collect()
}
