//! The steps of `Steps.java` that Ottla's own tools need: records, committed offsets, members.

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};
use std::process::Child;
use std::time::Duration;

use model::BatchBuilder;
use protocol::Records;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::RawClient;
use tests::tool::signal;

use super::{Answer, run_tool, start_tool};

/// Timestamp of the first record, increased by 1 ms per record. It is far in the past because recent times
/// are normalized away.
const FIRST_TIMESTAMP: i64 = 1_000_000_000_000;
const PATIENCE: Duration = Duration::from_secs(10);
/// Number of polls for a member's assignment.
const LOOKS: usize = 200;

#[derive(Default)]
pub(super) struct Steps {
    records: i64,
    members: BTreeMap<String, Child>,
}

fn answer(problem: Option<String>) -> Answer {
    let code = i64::from(problem.is_some());
    Answer { code, out: String::new(), err: problem.unwrap_or_default() }
}

impl Steps {
    pub(super) fn run(&mut self, step: &str, arguments: &[String]) -> Answer {
        let (bootstrap, rest) = arguments.split_first().expect("the address of a broker");
        match step {
            "produce" => self.produce(bootstrap, rest),
            "commit" => commit(bootstrap, rest),
            "join" => return answer(self.join(bootstrap, rest)),
            "leave" => self.leave(&rest[0]),
            "reset" => {
                self.records = 0;
                let members: Vec<String> = self.members.keys().cloned().collect();
                members.iter().for_each(|group| self.leave(group));
            }
            other => return answer(Some(format!("only Java has the step {other}"))),
        }
        answer(None)
    }

    /// TOPIC[:PARTITION] [KEY=]VALUE...: a batch for each record.
    fn produce(&mut self, bootstrap: &str, arguments: &[String]) {
        let (topic, index) = arguments[0].split_once(':').unwrap_or((&arguments[0], "0"));
        let index = index.parse().expect("a partition");
        let mut leader = connect(leader(bootstrap, topic, index));
        for record in &arguments[1..] {
            let (key, value) = match record.split_once('=') {
                Some((key, value)) => (Some(key.as_bytes()), value),
                None => (None, record.as_str()),
            };
            let mut batch = BatchBuilder::new();
            batch.push(FIRST_TIMESTAMP + self.records, key, Some(value.as_bytes()), &[]);
            self.records += 1;
            let records = Records::Bytes(batch.build());
            let partition = PartitionProduceData { index, records, ..Default::default() };
            let topic = TopicProduceData {
                name: topic.into(),
                partition_data: vec![partition],
                ..Default::default()
            };
            let request = ProduceRequest {
                acks: -1,
                timeout_ms: 10_000,
                topic_data: vec![topic],
                ..Default::default()
            };
            let response = leader.answer(&request, 9);
            assert_eq!(response.responses[0].partition_responses[0].error_code, 0, "{record}");
        }
    }

    /// GROUP TOPIC [KEY=VALUE of the consumer]...: waits until the member has partitions.
    fn join(&mut self, bootstrap: &str, arguments: &[String]) -> Option<String> {
        let [group, topic, properties @ ..] = arguments else { panic!("a group and a topic") };
        let words = |line: &str| -> Vec<String> { line.split(' ').map(ToOwned::to_owned).collect() };
        let mut call = words(&format!(
            "kafka-console-consumer --bootstrap-server {bootstrap} --group {group} --topic {topic} \
             --command-property enable.auto.commit=false --from-beginning"
        ));
        let given = properties.iter().map(String::as_str);
        let own = if properties.iter().any(|one| one.starts_with("client.id=")) {
            None
        } else {
            Some("client.id=member")
        };
        for property in given.chain(own) {
            call.extend(["--command-property".to_owned(), property.to_owned()]);
        }
        self.members.insert(group.clone(), start_tool(&call));
        let look = words(&format!(
            "kafka-consumer-groups --bootstrap-server {bootstrap} --describe --group {group}"
        ));
        let mut seen = String::new();
        for _ in 0..LOOKS {
            seen = run_tool(10_000, &look, "").out;
            // The seventh column is the partition's consumer.
            let reader = |line: &str| line.split_whitespace().nth(6).map(ToOwned::to_owned);
            let of_group = seen.lines().filter(|line| line.starts_with(&**group));
            if of_group.filter_map(reader).any(|reader| reader != "-") {
                return None;
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        Some(format!("no partitions were assigned: {seen}"))
    }

    fn leave(&mut self, group: &str) {
        if let Some(mut member) = self.members.remove(group) {
            signal(&member, "TERM");
            drop(member.wait());
        }
    }
}

fn connect(address: SocketAddr) -> RawClient {
    RawClient::connect(address, "steps", PATIENCE).expect("a connection")
}

fn first(bootstrap: &str) -> SocketAddr {
    address(bootstrap.split(',').next().expect("an address"))
}

fn address(text: &str) -> SocketAddr {
    text.to_socket_addrs().expect("an address").next().expect("an address")
}

fn leader(bootstrap: &str, topic: &str, index: i32) -> SocketAddr {
    let asked = MetadataRequestTopic { name: Some(topic.into()), ..Default::default() };
    let request = MetadataRequest { topics: Some(vec![asked]), ..Default::default() };
    for _ in 0..LOOKS {
        let response = connect(first(bootstrap)).answer(&request, 9);
        let partition = response.topics[0].partitions.iter().find(|one| one.partition_index == index);
        let leader =
            partition.and_then(|one| response.brokers.iter().find(|node| node.node_id == one.leader_id));
        if let Some(leader) = leader {
            return address(&format!("{}:{}", leader.host, leader.port));
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    panic!("{topic}-{index} has no leader");
}

/// GROUP TOPIC:PARTITION:OFFSET...
fn commit(bootstrap: &str, arguments: &[String]) {
    let topic = |place: &String| {
        let parts: Vec<&str> = place.split(':').collect();
        let partition = OffsetCommitRequestPartition {
            partition_index: parts[1].parse().expect("a partition"),
            committed_offset: parts[2].parse().expect("an offset"),
            committed_metadata: Some("".into()),
            ..Default::default()
        };
        OffsetCommitRequestTopic { name: parts[0].into(), partitions: vec![partition], ..Default::default() }
    };
    let request = OffsetCommitRequest {
        group_id: arguments[0].as_str().into(),
        generation_id_or_member_epoch: -1,
        topics: arguments[1..].iter().map(topic).collect(),
        ..Default::default()
    };
    for _ in 0..LOOKS {
        let asked = FindCoordinatorRequest { key: arguments[0].as_str().into(), ..Default::default() };
        let found = connect(first(bootstrap)).answer(&asked, 3);
        if found.error_code == 0 {
            let response = connect(address(&format!("{}:{}", found.host, found.port))).answer(&request, 8);
            if response.topics.iter().all(|topic| topic.partitions.iter().all(|one| one.error_code == 0)) {
                return;
            }
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    panic!("{arguments:?} is not committed");
}
