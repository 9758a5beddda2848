//! Dead-letter queues for the records that a share group rejects.

use std::net::SocketAddr;
use std::time::Duration;

use model::{BATCH_HEADER_LEN, Batches, ErrorCode, Uuid};
use protocol::Records;
use protocol::messages::create_topics::CreatableTopicConfig;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{self, ShareFetchRequest};
use testkit::{RawBatch, RawClient};
use tests::cluster::{Cluster, placed_topic};
use tests::wait::until;

use super::client::Client;

const REJECT: i8 = 3;
pub(super) const SOURCE: &str = "orders";

#[test]
fn what_a_share_group_rejects_goes_to_its_dead_letter_topic() {
    let overrides = [
        "errors.deadletterqueue.auto.create.topics.enable=true",
        "share.coordinator.state.topic.num.partitions=1",
        "share.coordinator.state.topic.replication.factor=3",
        "share.coordinator.state.topic.min.isr=1",
        "num.partitions=1",
    ];
    let mut cluster = Cluster::start_subject(3, &overrides, &[], |_, _| {});
    cluster.create(1, placed_topic(SOURCE, &[&[1], &[1]]));
    let allowed = CreatableTopicConfig {
        name: "errors.deadletterqueue.group.enable".into(),
        value: Some("true".into()),
        ..CreatableTopicConfig::default()
    };
    let mut queue = placed_topic("dlq.orders", &[&[1, 2, 3], &[2, 3, 1]]);
    queue.configs = vec![allowed];
    cluster.create(1, queue);
    let leader = cluster.address(1);
    set(leader, "copies", &[("topic.name", "dlq.orders"), ("copy.record.enable", "true")]);
    set(leader, "bare", &[("topic.name", "dlq.auto")]);
    until("all know the topics", || cluster.ids().all(|id| cluster.knows(id, "dlq.orders")));

    // A dead letter keeps its partition number. Broker 2 leads the queue's second partition.
    for partition in 0..2 {
        produce(leader, partition, &["a", "b", "c"]);
        Member::fetch(&cluster, "copies", partition).reject((0, 1));
        let queue = cluster.address(if partition == 0 { 1 } else { 2 });
        let expected = |offset, value: &str| {
            let headers = format!("{SOURCE} {partition} {offset} copies 1 Offset rejected by client.");
            (headers, Some(value.to_owned()))
        };
        until("the letters", || letters(queue, "dlq.orders", partition).len() == 2);
        assert_eq!(letters(queue, "dlq.orders", partition), [expected(0, "a"), expected(1, "b")]);
    }
    Member::fetch(&cluster, "bare", 1).reject((2, 2));
    until("the topic is created", || cluster.knows(1, "dlq.auto"));
    assert_eq!(cluster.partitions(1, "dlq.auto")[0].replica_nodes.len(), 3);
    let queue = cluster.address(cluster.partitions(1, "dlq.auto")[0].leader_id);
    until("the letter", || !letters(queue, "dlq.auto", 0).is_empty());
    let headers = format!("{SOURCE} 1 2 bare 1 Offset rejected by client.");
    assert_eq!(letters(queue, "dlq.auto", 0), [(headers, None)]);

    // When the queue's leader dies, the dead letter goes to the new leader.
    let mut member = Member::fetch(&cluster, "copies", 1);
    cluster.kill(2);
    member.reject((2, 2));
    let leader = || cluster.partitions(1, "dlq.orders")[1].leader_id;
    until("another leader", || ![-1, 2].contains(&leader()));
    let queue = cluster.address(leader());
    until("the letter", || letters(queue, "dlq.orders", 1).len() == 3);
    assert_eq!(letters(queue, "dlq.orders", 1)[2].1.as_deref(), Some("c"));
}

pub(super) fn connect(address: SocketAddr) -> RawClient {
    RawClient::connect(address, "dead-letters", Duration::from_secs(90)).unwrap()
}

/// Configures a group's dead-letter queue.
fn set(address: SocketAddr, group: &str, configs: &[(&str, &str)]) {
    const GROUP: i8 = 32;
    let configs = configs.iter().map(|(name, value)| AlterableConfig {
        name: format!("errors.deadletterqueue.{name}").into(),
        value: Some((*value).into()),
        ..AlterableConfig::default()
    });
    let resource = AlterConfigsResource {
        resource_type: GROUP,
        resource_name: group.into(),
        configs: configs.collect(),
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let answer = connect(address).answer(&request, 1);
    assert_eq!(answer.responses[0].error_code, 0, "{answer:?}");
}

pub(super) fn produce(leader: SocketAddr, partition: i32, values: &[&str]) {
    let data = PartitionProduceData {
        index: partition,
        records: Records::Bytes(RawBatch::of(values, 1_000).encode()),
        ..PartitionProduceData::default()
    };
    let topic =
        TopicProduceData { name: SOURCE.into(), partition_data: vec![data], ..TopicProduceData::default() };
    let request =
        ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data: vec![topic], ..ProduceRequest::default() };
    let answer = connect(leader).answer(&request, 7);
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0, "{answer:?}");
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
            let mut client = Client::connect(cluster.address(1), group, SOURCE);
            client.coordinator(partition).map(|id| Client::connect(cluster.address(id), group, SOURCE))
        };
        until("a coordinator that is loaded", || {
            coordinator().is_ok_and(|mut client| client.initialize(partition, 1, 0).is_ok())
        });
        let topic_id = coordinator().unwrap().topic_id();
        let mut client = connect(cluster.address(1));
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
        let said = AcknowledgePartition {
            partition_index: self.partition,
            acknowledgement_batches: vec![batch],
            ..AcknowledgePartition::default()
        };
        let topic = AcknowledgeTopic {
            topic_id: self.topic_id,
            partitions: vec![said],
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

/// Returns the header values and the value of each record in a queue.
fn letters(leader: SocketAddr, topic: &str, partition: i32) -> Vec<(String, Option<String>)> {
    let partition = FetchPartition {
        partition,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic { topic: topic.into(), partitions: vec![partition], ..FetchTopic::default() };
    let request = FetchRequest {
        replica_id: -1,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![topic],
        ..FetchRequest::default()
    };
    let answer = connect(leader).answer(&request, 12);
    let Records::Bytes(bytes) = &answer.responses[0].partitions[0].records else { return Vec::new() };
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    let mut letters = Vec::new();
    for (header, batch) in Batches::new(bytes).map_while(Result::ok) {
        for record in model::Records::new(&batch[BATCH_HEADER_LEN..], header.records_count) {
            let record = record.unwrap();
            let headers: Vec<String> = record.headers.map(|(_, value)| text(value.unwrap())).collect();
            letters.push((headers.join(" "), record.value.map(text)));
        }
    }
    letters
}
