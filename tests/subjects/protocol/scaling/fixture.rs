//! A broker and a controller, in separate processes, with the topics, groups and transactions that the cases name.
//!
//! The broker forwards administrative requests, so their cost includes forwarding and replaying the metadata.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use model::Uuid;
use protocol::messages::allocate_producer_ids::AllocateProducerIdsRequest;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::join_group::JoinGroupResponse;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatResponse;
use protocol::{ApiKey, Message};
use testkit::RawClient;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::wait;

use super::cases::{Case, Listener, Shape, User};
use super::encode::{self, response_schema};
use super::meter::{Cost, Meter, Node};
use super::values::{LONG_TIMEOUT_MS, Member, Request, existing_name, long_name};
use crate::subjects::operations::metrics::http;
use crate::subjects::operations::metrics::samples::Samples;

pub(super) const BROKER_ID: i32 = 1;
pub(super) const CONTROLLER_ID: i32 = 2;

/// Only ends a test whose node hangs.
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
/// Has as many partitions as the larger request has entries.
pub(super) const WIDE_TOPIC: &str = "wide-topic";
/// Has an open transaction with every partition of [`WIDE_TOPIC`].
pub(super) const TRANSACTIONAL_ID: &str = "wide-transaction";

const SETTINGS: &[&str] = &[
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "sasl.mechanism.controller.protocol=PLAIN",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:allowed",
    "delegation.token.secret.key=secret-of-the-test",
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "share.coordinator.state.topic.num.partitions=2",
    // Waiting for the disk would only make the test longer.
    "log.flush.interval.messages=9223372036854775807",
    // A loaded machine must not get the broker fenced.
    "broker.session.timeout.ms=120000",
];
const JAAS: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"allowed\" \
                    password=\"secret\" user_allowed=\"secret\" user_denied=\"secret\";";

pub(super) struct Fixture {
    cluster: Cluster,
    pub(super) memory_budget_bytes: u64,
    /// The metrics listeners of both nodes.
    metrics: [SocketAddr; 2],
    pub(super) connections: Connections,
    pub(super) meter: Meter,
    state: State,
}

/// What requests need to know about the cluster.
#[derive(Debug, Default)]
pub(super) struct State {
    /// Number of existing topics, partitions of [`WIDE_TOPIC`], groups and transactions.
    pub(super) size: usize,
    /// Number of requests so far, which makes new names unique.
    pub(super) requests: usize,
    pub(super) topic_ids: HashMap<String, Uuid>,
    pub(super) cluster_id: String,
    pub(super) log_dir: String,
    pub(super) directory_id: Uuid,
    pub(super) broker_epoch: i64,
    pub(super) controller_port: u16,
    pub(super) producer_id: i64,
}

/// One authenticated connection for each listener and user.
pub(super) struct Connections {
    addresses: [SocketAddr; 2],
    open: [[Option<RawClient>; 2]; 2],
}

impl Connections {
    pub(super) fn get(&mut self, listener: Listener, user: User) -> &mut RawClient {
        let address = self.addresses[listener as usize];
        self.open[listener as usize][user as usize].get_or_insert_with(|| authenticate(address, user))
    }

    fn admin(&mut self) -> &mut RawClient {
        self.get(Listener::Client, User::Allowed)
    }
}

fn authenticate(address: SocketAddr, user: User) -> RawClient {
    let mut client = RawClient::connect(address, "scaling", TIMEOUT).unwrap();
    client.answer(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1);
    let auth_bytes = format!("\0{user:?}\0secret").to_lowercase().into();
    let response = client.answer(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, 1);
    assert_eq!(response.error_code, 0, "{response:?}");
    client
}

impl Fixture {
    pub(super) fn start(size: usize, memory_budget_bytes: u64) -> Self {
        let jaas = ["plaintext", "controller"]
            .map(|name| format!("listener.name.{name}.plain.sasl.jaas.config={JAAS}"));
        // Each node appends its id to this prefix of a port number.
        let ports = free_ports(20).next_multiple_of(10);
        let own = [
            format!("ottla.memory.budget.bytes={memory_budget_bytes}"),
            format!("ottla.metrics.listener=127.0.0.1:{}{{id}}", ports / 10),
        ];
        let settings: Vec<&str> =
            SETTINGS.iter().copied().chain(jaas.iter().chain(&own).map(String::as_str)).collect();
        let metrics =
            [BROKER_ID, CONTROLLER_ID].map(|id| ([127, 0, 0, 1], ports + u16::try_from(id).unwrap()).into());
        let cluster = Cluster::start_with_separate_roles(1, 1, &settings);
        let addresses = [cluster.address(BROKER_ID), cluster.controller_address(CONTROLLER_ID)];
        let node = |id, address| Node { pid: cluster.pid(id), probe: authenticate(address, User::Allowed) };
        let meter = Meter {
            awaits_background_work: false,
            broker: node(BROKER_ID, addresses[0]),
            controller: node(CONTROLLER_ID, addresses[1]),
        };
        let log_dir = cluster.data_dir(BROKER_ID);
        let properties = std::fs::read_to_string(log_dir.join("meta.properties")).unwrap();
        let property = |key: &str| properties.lines().find_map(|line| line.strip_prefix(key)).unwrap();
        let state = State {
            size,
            cluster_id: property("cluster.id=").to_owned(),
            directory_id: property("directory.id=").parse().unwrap(),
            log_dir: log_dir.to_str().unwrap().to_owned(),
            controller_port: addresses[1].port(),
            ..State::default()
        };
        let connections = Connections { addresses, open: Default::default() };
        let mut fixture = Self { cluster, memory_budget_bytes, metrics, connections, meter, state };
        fixture.state.broker_epoch = (0..100).find(|epoch| fixture.allocate_producer_ids(*epoch)).unwrap();
        fixture.create_topics(size);
        fixture.create_transactions();
        fixture.create_groups(size);
        fixture.create_large_groups();
        fixture.meter.wait_until_idle();
        fixture
    }

    pub(super) fn measure(&mut self, case: &Case, entries: usize) -> Cost {
        let member = self.prepare(case, entries);
        let frame = self.frame(case, entries, &member);
        let (mut cost, response) = self.meter.measure(self.connections.get(case.listener, case.user), &frame);
        match response {
            Some(response) => cost.error_codes = error_codes(case, &response),
            None => self.connections.open[case.listener as usize][case.user as usize] = None,
        }
        cost
    }

    /// Checks that the quorum still commits, that the memory budget held, and that the broker was never fenced.
    pub(super) fn assert_healthy(&mut self) {
        assert!(self.allocate_producer_ids(self.state.broker_epoch));
        for address in self.metrics {
            let text = http::get(address, "/metrics").body;
            let gauges: Vec<&str> = text.lines().filter(|line| line.starts_with("ottla_memory_")).collect();
            let samples = Samples::parse(&gauges.join("\n"));
            let [peak, budget] = ["ottla_memory_used_peak_bytes", "ottla_memory_budget_bytes"]
                .map(|name| samples.value(name, &[]));
            println!("memory: peak {peak} of {budget} bytes");
            assert!(0.0 < peak && peak <= budget, "{peak} of {budget} bytes were used");
        }
        let log = self.cluster.log(CONTROLLER_ID) + &self.cluster.log(BROKER_ID);
        assert!(!log.contains("fenced: no heartbeat") && !log.contains("panicked"));
    }

    /// Commits a metadata record if `broker_epoch` is the broker's.
    fn allocate_producer_ids(&mut self, broker_epoch: i64) -> bool {
        let request = AllocateProducerIdsRequest { broker_id: BROKER_ID, broker_epoch, ..Default::default() };
        self.connections.get(Listener::Controller, User::Allowed).answer(&request, 0).error_code == 0
    }

    /// Restores what earlier cases deleted, and returns the member that sends the request, joined if it has to be.
    fn prepare(&mut self, case: &Case, entries: usize) -> Member {
        let group_id = match case.api {
            _ if case.shape == Shape::LongNames => long_name(&self.state, entries),
            api => large_group(api).map_or_else(|| format!("new-{}", self.state.requests), str::to_owned),
        };
        let mut member = Member { group_id, classic_id: String::new(), epoch: 0 };
        let minimal = |api| Case::new(api, &[], Shape::Existing);
        let array = case.path[0];
        match case.api {
            _ if case.user == User::Denied => {}
            ApiKey::DeleteTopics if case.shape == Shape::Existing => self.create_topics(entries),
            ApiKey::DeleteGroups if case.shape == Shape::Existing => self.create_groups(entries),
            ApiKey::OffsetDelete if case.shape != Shape::LongNames => {
                self.send(&Case::new(ApiKey::OffsetCommit, &case.path, Shape::Existing), entries, &member);
            }
            ApiKey::SyncGroup | ApiKey::LeaveGroup => self.join_classic(&mut member),
            ApiKey::ConsumerGroupHeartbeat if array == "topic_partitions" => {
                member.epoch =
                    self.ask::<ConsumerGroupHeartbeatResponse>(&minimal(case.api), &member).member_epoch;
            }
            ApiKey::StreamsGroupHeartbeat if array.ends_with("_tasks") => {
                member.epoch =
                    self.ask::<StreamsGroupHeartbeatResponse>(&minimal(case.api), &member).member_epoch;
            }
            ApiKey::ShareFetch if !case.path.contains(&"acknowledgement_batches") => {}
            ApiKey::ShareFetch | ApiKey::ShareAcknowledge => {
                self.send(&minimal(ApiKey::ShareFetch), 0, &member);
                member.epoch = 1;
            }
            _ => {}
        }
        member
    }

    fn join_classic(&mut self, member: &mut Member) {
        let joined: JoinGroupResponse = self.ask(&Case::new(ApiKey::JoinGroup, &[], Shape::Existing), member);
        assert_eq!(joined.error_code, 0);
        (member.classic_id, member.epoch) = (joined.member_id.to_string(), joined.generation_id);
    }

    fn frame(&mut self, case: &Case, entries: usize, member: &Member) -> Vec<u8> {
        self.state.requests += 1;
        encode::frame(&Request { case, entries, state: &self.state, member })
    }

    /// Sends a request without measuring it.
    fn send(&mut self, case: &Case, entries: usize, member: &Member) -> Bytes {
        let frame = self.frame(case, entries, member);
        let client = self.connections.admin();
        client.send(&frame).unwrap();
        client.receive().unwrap().unwrap_or_else(|| panic!("{case}: the connection was closed"))
    }

    fn ask<R: Message>(&mut self, case: &Case, member: &Member) -> R {
        R::from_bytes(body(case, &self.send(case, 0, member)), case.version).unwrap()
    }

    /// Sends a request until it succeeds: a coordinator may still be loading.
    fn set_up(&mut self, case: &Case, entries: usize, member: &Member) {
        wait::until(&case.to_string(), || {
            error_codes(case, &self.send(case, entries, member)).iter().all(|code| *code == 0)
        });
    }

    /// Creates the wide topic and the first `count` others, unless they exist.
    fn create_topics(&mut self, count: usize) {
        let names = (0..count.min(self.state.size)).map(|index| existing_name("topic", index));
        let names: Vec<String> = names.chain([WIDE_TOPIC.to_owned()]).collect();
        let client = self.connections.admin();
        let topic = |name: &String| CreatableTopic {
            name: name.as_str().into(),
            num_partitions: if name == WIDE_TOPIC { i32::try_from(self.state.size).unwrap() } else { 1 },
            replication_factor: 1,
            ..Default::default()
        };
        // Version 4 does not return each topic's configuration.
        client.answer(
            &CreateTopicsRequest { topics: names.iter().map(topic).collect(), ..Default::default() },
            4,
        );
        let topic =
            |name: &String| MetadataRequestTopic { name: Some(name.as_str().into()), ..Default::default() };
        let topics = Some(names.iter().map(topic).collect());
        let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        wait::until("the broker knows the topics", || {
            let topics = client.answer(&request, 12).topics;
            self.state.topic_ids.extend(names.iter().cloned().zip(topics.iter().map(|topic| topic.topic_id)));
            topics.iter().all(|topic| topic.error_code == 0)
                && topics[names.len() - 1].partitions.len() == self.state.size
        });
    }

    fn create_transactions(&mut self) {
        let client = self.connections.admin();
        // Finding a coordinator creates its topic.
        for (key_type, key) in [(0, "group"), (1, "transaction"), (2, "group:AAAAAAAAAAAAAAAAAAAAAQ:0")] {
            let request =
                FindCoordinatorRequest { key_type, coordinator_keys: vec![key.into()], ..Default::default() };
            wait::until("a coordinator is found", || {
                client.answer(&request, 6).coordinators[0].error_code == 0
            });
        }
        let ids = (0..self.state.size).map(|index| existing_name("transaction", index));
        for id in std::iter::once(TRANSACTIONAL_ID.to_owned()).chain(ids) {
            let is_wide = id == TRANSACTIONAL_ID;
            let request = InitProducerIdRequest {
                transactional_id: Some(id.into()),
                transaction_timeout_ms: LONG_TIMEOUT_MS,
                ..Default::default()
            };
            wait::until("a producer id is assigned", || {
                let response = client.answer(&request, 4);
                if is_wide {
                    self.state.producer_id = response.producer_id;
                }
                response.error_code == 0
            });
        }
        let add =
            Case::new(ApiKey::AddPartitionsToTxn, &["transactions", "topics", "partitions"], Shape::Existing);
        self.set_up(&add, self.state.size, &new_member(""));
    }

    /// Creates the first `count` groups, each with one committed offset.
    fn create_groups(&mut self, count: usize) {
        let commit = Case::new(ApiKey::OffsetCommit, &[], Shape::Existing);
        for index in 0..count.min(self.state.size) {
            self.set_up(&commit, 0, &new_member(&existing_name("group", index)));
        }
    }

    /// Creates the groups that [`large_group`] names.
    fn create_large_groups(&mut self) {
        let mut classic = new_member("classic-group");
        self.join_classic(&mut classic);
        self.set_up(&Case::new(ApiKey::SyncGroup, &[], Shape::Existing), 0, &classic);
        let (size, subscription) = (self.state.size, &["subscribed_topic_names"][..]);
        let partitions = &["topics", "partitions"][..];
        for (group_id, api, path, shape, entries) in [
            ("offsets-group", ApiKey::OffsetCommit, partitions, Shape::Existing, size),
            ("consumer-group", ApiKey::ConsumerGroupHeartbeat, subscription, Shape::Unknown, 200),
            ("share-group", ApiKey::ShareGroupHeartbeat, subscription, Shape::Unknown, 200),
            ("share-offsets-group", ApiKey::AlterShareGroupOffsets, partitions, Shape::Existing, size),
            (
                "streams-group",
                ApiKey::StreamsGroupHeartbeat,
                &["topology", "subtopologies"],
                Shape::Unknown,
                200,
            ),
        ] {
            self.set_up(&Case::new(api, path, shape), entries, &new_member(group_id));
        }
    }
}

/// Returns the group that an API reads, whose description is large. Other APIs get a new group for each request.
fn large_group(api: ApiKey) -> Option<&'static str> {
    Some(match api {
        ApiKey::DescribeGroups => "classic-group",
        ApiKey::OffsetFetch => "offsets-group",
        ApiKey::ConsumerGroupDescribe => "consumer-group",
        ApiKey::ShareGroupDescribe => "share-group",
        ApiKey::StreamsGroupDescribe => "streams-group",
        ApiKey::DescribeShareGroupOffsets
        | ApiKey::DeleteShareGroupOffsets
        | ApiKey::ShareFetch
        | ApiKey::ShareAcknowledge => "share-offsets-group",
        ApiKey::InitializeShareGroupState
        | ApiKey::ReadShareGroupState
        | ApiKey::WriteShareGroupState
        | ApiKey::ReadShareGroupStateSummary
        | ApiKey::DeleteShareGroupState => "share-state-group",
        _ => return None,
    })
}

fn new_member(group_id: &str) -> Member {
    Member { group_id: group_id.to_owned(), classic_id: String::new(), epoch: 0 }
}

fn body(case: &Case, response: &Bytes) -> Bytes {
    // The correlation id, and in header version 1 an empty list of tags.
    response.slice(if case.api.response_header_version(case.version) == 0 { 4 } else { 5 }..)
}

fn error_codes(case: &Case, response: &Bytes) -> Vec<i16> {
    let codes = (response_schema(case.api).error_codes)(body(case, response), case.version);
    match codes {
        Ok(codes) => codes.into_iter().collect(),
        // A response of many nearly empty entries exceeds the decoder's heap limit.
        Err(protocol::Error::Budget) => Vec::new(),
        Err(error) => panic!("{case}: failed to decode the response: {error}"),
    }
}
