//! The order in which the partitions of a fetch session get room in a response.

use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, OpData, RequestEntityData, RequestEntryData,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};
use testkit::{RawClient, requests};

use crate::client::{batch, poll, values};
use crate::node::Node;

const VERSION: i16 = 12;
const PARTITIONS: [i32; 4] = [0, 1, 2, 3];

/// A session whose responses have room for one partition. Its offsets stay at 0, so every partition always has a record.
struct Session {
    node: Node,
    id: i32,
    epoch: i32,
}

impl Session {
    fn new() -> Self {
        let node = Node::start_with(&[("quota.window.size.seconds", "600")]);
        let mut client = node.client();
        let topic = client.create_topic("t", 4);
        for index in PARTITIONS {
            let mut request = topic.produce(&batch(&[&"x".repeat(20_000)]));
            request.topic_data[0].partition_data[0].index = index;
            client.ok(&request);
        }
        Self { node, id: 0, epoch: 0 }
    }

    /// Returns the partition that was served. Each call connects anew, because a throttled connection is muted.
    fn fetch(&mut self, client_id: &str, added: &[i32], forgotten: &[i32]) -> Option<i32> {
        let partition =
            |index: &i32| FetchPartition { partition: *index, partition_max_bytes: 1, ..Default::default() };
        let added = FetchTopic {
            topic: "t".into(),
            partitions: added.iter().map(partition).collect(),
            ..Default::default()
        };
        let forgotten =
            ForgottenTopic { topic: "t".into(), partitions: forgotten.to_vec(), ..Default::default() };
        let request = FetchRequest {
            session_id: self.id,
            session_epoch: self.epoch,
            topics: vec![added],
            forgotten_topics_data: vec![forgotten],
            ..Default::default()
        };
        let response = RawClient::open_as(self.node.address(), client_id).answer(&request, VERSION);
        assert_eq!(response.error_code, 0);
        (self.id, self.epoch) = (response.session_id, self.epoch + 1);
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        partitions.find(|it| !values(&it.records).is_empty()).map(|it| it.partition_index)
    }

    fn exhaust_quota(&self, client_id: &str) {
        let entity = RequestEntityData {
            entity_type: "client-id".into(),
            entity_name: Some(client_id.into()),
            ..Default::default()
        };
        let ops = vec![OpData { key: "consumer_byte_rate".into(), value: 1.0, ..Default::default() }];
        let entries = vec![RequestEntryData { entity: vec![entity], ops, ..Default::default() }];
        self.node.client().ok(&AlterClientQuotasRequest { entries, ..Default::default() });
        let fetch = || {
            RawClient::open_as(self.node.address(), client_id).answer(&requests::fetch("t", 0, 0, 1), VERSION)
        };
        poll(fetch, |response| response.responses.is_empty());
    }
}

#[test]
fn a_throttled_response_costs_no_partition_its_turn() {
    let mut session = Session::new();
    session.exhaust_quota("limited");
    assert_eq!(session.fetch("free", &PARTITIONS, &[]), Some(0));
    for next in [1, 2, 3, 0] {
        assert_eq!(session.fetch("limited", &[], &[]), None);
        assert_eq!(session.fetch("free", &[], &[]), Some(next));
    }
}

/// Java's consumer takes a partition out of its session until the application has processed its records.
#[test]
fn a_partition_that_returns_to_a_session_waits_for_the_others() {
    let mut session = Session::new();
    let (mut added, mut forgotten) = (PARTITIONS.to_vec(), Vec::new());
    for next in PARTITIONS.repeat(2) {
        assert_eq!(session.fetch("free", &added, &forgotten), Some(next));
        added = std::mem::replace(&mut forgotten, vec![next]);
    }
}
