//! A blocking client that behaves like a real one: it finds leaders and coordinators, reconnects, and retries retriable errors.
//!
//! Use it to set up and verify state. Use [`RawClient`] where a single response, or the broker that sends it, is under test.
//!
//! Every method panics on an error that is not retriable, and after [`DEADLINE`](crate::wait::DEADLINE) with the last error.

mod routing;

use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::net::SocketAddr;

use model::{ErrorCode, Uuid};
use protocol::messages::create_topics::CreatableTopic;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsRequest};

pub use routing::Coordinator;
use routing::{Retry, check, resolve};

use crate::requests::{self, ConfigResource, LATEST};
use crate::{RawBatch, RawClient};

/// A version of ListOffsets that has leader epochs, and that Apache Kafka 3 also supports.
const PROBE_VERSION: i16 = 5;

/// A client of one cluster. It remains usable across restarts of the brokers.
#[derive(Debug)]
pub struct Client {
    /// The first address is used for metadata. Each retry rotates the list.
    bootstrap: Vec<SocketAddr>,
    connections: HashMap<SocketAddr, RawClient>,
    /// Cached leaders by topic and partition. Each retry clears them.
    leaders: HashMap<(String, i32), SocketAddr>,
    producer_id: i64,
    /// Next sequence number by topic and partition.
    sequences: HashMap<(String, i32), i32>,
}

impl Client {
    /// Creates a client for a comma-separated list of `HOST:PORT`. It connects on first use.
    pub fn new(bootstrap: &str) -> Self {
        Self {
            bootstrap: bootstrap.split(',').map(resolve).collect(),
            connections: HashMap::new(),
            leaders: HashMap::new(),
            // Random rather than from InitProducerId: producing must work without a controller, and a cluster that was restored
            // from a backup may hand out an ID twice. It leaves room for the offset that `ottla import` adds.
            producer_id: (RandomState::new().hash_one(0) >> 2).cast_signed(),
            sequences: HashMap::new(),
        }
    }

    /// Creates a topic. Returns its ID once every unfenced broker knows it and every partition is served by its leader.
    pub fn create_topic(&mut self, topic: CreatableTopic) -> Uuid {
        let name = topic.name.to_string();
        let request = requests::create_topics([topic]);
        let mut is_retry = false;
        self.retry(&format!("create topic {name}"), |client| {
            let address = client.any_broker()?;
            let may_exist = std::mem::replace(&mut is_retry, true);
            let result = client.send(address, &request, requests::CREATE_TOPICS_VERSION)?.topics.remove(0);
            let error = check(result.error_code)?;
            assert!(!error.is_error() || may_exist && error == ErrorCode::TopicAlreadyExists, "{result:?}");
            Ok(())
        });
        self.retry(&format!("wait until topic {name} is served"), |client| client.probe_topic(&name))
    }

    fn probe_topic(&mut self, name: &str) -> Result<Uuid, Retry> {
        let address = self.any_broker()?;
        let mut metadata = self.metadata(address, name)?;
        let topic = metadata.topics.remove(0);
        let mut unserved: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for partition in &topic.partitions {
            unserved.entry(partition.leader_id).or_default().push(partition.partition_index);
        }
        for broker in &metadata.brokers {
            let address = resolve(&format!("{}:{}", broker.host, broker.port));
            self.metadata(address, name)?;
            let Some(partitions) = unserved.remove(&broker.node_id) else { continue };
            // A leader rejects a future epoch before it opens the log, so the probe leaves new partitions unopened.
            let mut request = requests::list_offsets(name, &partitions, LATEST);
            request.topics[0].partitions.iter_mut().for_each(|it| it.current_leader_epoch = i32::MAX);
            let response = self.send(address, &request, PROBE_VERSION)?;
            let mut results = response.topics[0].partitions.iter();
            if let Some(result) = results.find(|it| it.error_code != ErrorCode::UnknownLeaderEpoch.code()) {
                return Err(Retry(format!("broker {} does not lead yet: {result:?}", broker.node_id)));
            }
        }
        if unserved.is_empty() {
            Ok(topic.topic_id)
        } else {
            Err(Retry(format!("no live leader: {unserved:?}")))
        }
    }

    /// Deletes a topic. Does not retry once the request was sent.
    pub fn delete_topic(&mut self, name: &str) {
        let address = self.retry(&format!("find topic {name}"), |client| {
            let address = client.any_broker()?;
            client.metadata(address, name).map(|_| address)
        });
        let response = self.send(address, &requests::delete_topic(name), requests::DELETE_TOPICS_VERSION);
        assert!(response.as_ref().is_ok_and(|it| it.responses[0].error_code == 0), "{response:?}");
        self.sequences.retain(|(topic, _), _| topic != name);
    }

    /// Sets keys of a topic, a group or another resource.
    pub fn set_configs(&mut self, kind: ConfigResource, name: &str, configs: &[(&str, &str)]) {
        let request = requests::set_configs(kind, name, configs);
        self.retry(&format!("configure {kind:?} {name}"), |client| {
            let address = client.any_broker()?;
            let response = client.send(address, &request, requests::INCREMENTAL_ALTER_CONFIGS_VERSION)?;
            assert!(!check(response.responses[0].error_code)?.is_error(), "{response:?}");
            Ok(())
        });
    }

    /// Appends a batch with `acks=all` and returns its base offset. The client is an idempotent producer, so a retry never
    /// duplicates the batch.
    pub fn produce(&mut self, topic: &str, partition: i32, batch: RawBatch) -> i64 {
        let next_sequence = self.sequences.entry((topic.to_owned(), partition)).or_default();
        let batch = batch.by(self.producer_id, 0, *next_sequence);
        *next_sequence += i32::try_from(batch.records.len()).unwrap_or(i32::MAX);
        let request = requests::produce(topic, partition, batch.encode());
        let response =
            self.call_leader((topic, partition), &request, requests::PRODUCE_VERSION, |response| {
                response.responses[0].partition_responses[0].error_code
            });
        let result = &response.responses[0].partition_responses[0];
        assert!(result.error_code == 0, "failed to produce to {topic}: {result:?}");
        result.base_offset
    }

    /// Sends a fetch for one partition to its leader. The result may carry an error that is not retriable.
    pub fn fetch(&mut self, request: &FetchRequest) -> PartitionData {
        let topic = &request.topics[0];
        let partition = (&*topic.topic, topic.partitions[0].partition);
        let mut response = self.call_leader(partition, request, requests::FETCH_VERSION, |response| {
            // A throttled response has no partitions, and is retried.
            response
                .responses
                .first()
                .map_or(ErrorCode::RequestTimedOut.code(), |topic| topic.partitions[0].error_code)
        });
        response.responses.remove(0).partitions.remove(0)
    }

    /// Sends an offset lookup for one partition to its leader.
    pub fn list_offset(&mut self, request: &ListOffsetsRequest) -> ListOffsetsPartitionResponse {
        let topic = &request.topics[0];
        let partition = (&*topic.name, topic.partitions[0].partition_index);
        let mut response = self.call_leader(partition, request, requests::LIST_OFFSETS_VERSION, |response| {
            response.topics[0].partitions[0].error_code
        });
        let result = response.topics.remove(0).partitions.remove(0);
        assert!(result.error_code == 0, "failed to look up an offset of {}: {result:?}", topic.name);
        result
    }

    /// Commits an offset for a group without members.
    pub fn commit_offset(&mut self, group: &str, topic: &str, partition: i32, offset: i64) {
        let request = requests::offset_commit(group, topic, partition, offset);
        let version = requests::OFFSET_COMMIT_VERSION;
        let response = self.call_coordinator(Coordinator::Group(group), &request, version, |response| {
            response.topics[0].partitions[0].error_code
        });
        assert!(
            response.topics[0].partitions[0].error_code == 0,
            "failed to commit for {group}: {response:?}"
        );
    }
}

impl RawClient {
    /// Shorthand for [`Client::create_topic`] with one replica. Uses a connection of its own to the same broker.
    #[expect(clippy::expect_used, reason = "fails the calling test")]
    pub fn create_topic(&mut self, name: &str, partitions: i32) {
        let address = self.stream().peer_addr().expect("an open connection");
        Client::new(&address.to_string()).create_topic(requests::topic(name, partitions, 1));
    }
}
