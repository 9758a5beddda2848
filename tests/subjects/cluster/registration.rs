//! Simulated brokers register with a real controller, heartbeat, shut down, time out and return.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::thread;

use model::{ErrorCode, Uuid};
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::messages::broker_registration::{BrokerRegistrationRequest, Feature, Listener};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use testkit::requests::{self, assigned_topic};
use testkit::{Outcome, RawClient};
use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;
use tests::wait::until;

/// A session timeout that no test reaches, however slowly it runs.
const NO_SESSION_TIMEOUT: u32 = 3_600_000;

/// A real broker with ID 1, whose process also runs the controller.
struct Cluster {
    broker: BrokerProcess,
    controller: SocketAddr,
    cluster_id: String,
    /// The address of every simulated broker. The controller would fence a broker whose host refuses connections.
    fake_listener: TcpListener,
}

/// A simulated broker that only registers and sends heartbeats.
#[derive(Clone)]
struct FakeBroker {
    id: i32,
    incarnation: u8,
    dir: u8,
    epoch: i64,
}

impl Cluster {
    fn start(session_timeout_ms: u32) -> Self {
        let port = free_ports(1);
        let listeners = format!("listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}");
        let broker =
            BrokerProcess::start(&[&listeners, &format!("broker.session.timeout.ms={session_timeout_ms}")]);
        let controller = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let mut client = broker.connect();
        let described = client.answer(&DescribeClusterRequest::default(), 0);
        let fake_listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        Self { broker, controller, cluster_id: described.cluster_id.to_string(), fake_listener }
    }

    fn client(&self) -> RawClient {
        self.broker.connect()
    }

    fn controller(&self) -> RawClient {
        RawClient::open(self.controller)
    }

    fn request(&self, fake: &FakeBroker) -> BrokerRegistrationRequest {
        let listener = Listener {
            name: "PLAINTEXT".into(),
            host: "127.0.0.1".into(),
            port: self.fake_listener.local_addr().unwrap().port(),
            security_protocol: 0,
            ..Listener::default()
        };
        let feature = |(name, min_supported_version, max_supported_version): (&'static str, i16, i16)| {
            Feature { name: name.into(), min_supported_version, max_supported_version, ..Feature::default() }
        };
        let features = [
            ("metadata.version", 7, 33),
            ("transaction.version", 0, 2),
            ("group.version", 0, 1),
            ("share.version", 0, 2),
            ("streams.version", 0, 1),
            ("eligible.leader.replicas.version", 0, 1),
            ("ottla.level", 0, 7),
        ];
        BrokerRegistrationRequest {
            broker_id: fake.id,
            cluster_id: self.cluster_id.as_str().into(),
            incarnation_id: Uuid([fake.incarnation; 16]),
            listeners: vec![listener],
            features: features.into_iter().map(feature).collect(),
            rack: None,
            log_dirs: vec![Uuid([fake.dir; 16])],
            ..BrokerRegistrationRequest::default()
        }
    }

    /// Registers the broker and stores its new epoch.
    fn register(&self, fake: &mut FakeBroker) -> Result<(), ErrorCode> {
        let response = self.controller().answer(&self.request(fake), 4);
        fake.epoch = response.broker_epoch;
        refused(response.error_code)
    }

    fn heartbeat(&self, fake: &FakeBroker, metadata_offset: i64, stops: bool) -> BrokerHeartbeatResponse {
        let request = BrokerHeartbeatRequest {
            broker_id: fake.id,
            broker_epoch: fake.epoch,
            current_metadata_offset: metadata_offset,
            want_shut_down: stops,
            ..BrokerHeartbeatRequest::default()
        };
        self.controller().answer(&request, 1)
    }

    fn joins(&self, fake: &mut FakeBroker) {
        self.register(fake).unwrap();
        assert!(!self.heartbeat(fake, i64::MAX, false).is_fenced);
    }

    /// Returns the broker IDs, negated for fenced brokers.
    fn brokers(&self) -> Vec<i32> {
        let request =
            DescribeClusterRequest { include_fenced_brokers: true, ..DescribeClusterRequest::default() };
        let brokers = self.client().answer(&request, 2).brokers.into_iter();
        brokers.map(|broker| if broker.is_fenced { -broker.broker_id } else { broker.broker_id }).collect()
    }

    fn submit_topic(&self, name: &str, replicas: &[i32]) {
        let request = requests::create_topics([assigned_topic(name, &[replicas])]);
        assert_eq!(refused(self.client().answer(&request, 7).topics[0].error_code), Ok(()));
    }

    /// The leader of the topic's partition, and its ISR.
    fn partition(&self, name: &str) -> (i32, Vec<i32>) {
        let response = self.client().answer(&requests::metadata(name), 9);
        let partition = &response.topics[0].partitions[0];
        (partition.leader_id, partition.isr_nodes.clone())
    }
}

fn refused(code: i16) -> Result<(), ErrorCode> {
    if code == 0 { Ok(()) } else { Err(ErrorCode::from_code(code)) }
}

fn fake(id: i32, incarnation: u8, dir: u8) -> FakeBroker {
    FakeBroker { id, incarnation, dir, epoch: -1 }
}

#[test]
fn broker_stops_when_another_process_registers_with_its_id() {
    let mut cluster = Cluster::start(NO_SESSION_TIMEOUT);
    let properties = std::fs::read_to_string(cluster.broker.data_dir().join("meta.properties")).unwrap();
    let dir = properties.lines().find_map(|line| line.strip_prefix("directory.id=")).unwrap();
    let late = cluster.request(&FakeBroker { id: 1, incarnation: 9, dir: 0, epoch: 0 });
    let late = BrokerRegistrationRequest { log_dirs: vec![dir.parse().unwrap()], ..late };
    assert_eq!(cluster.controller().answer(&late, 4).error_code, 0);
    until("the end of the broker", || !cluster.broker.is_running());
}

#[test]
fn brokers_register_heartbeat_and_shut_down() {
    let cluster = Cluster::start(NO_SESSION_TIMEOUT);
    let mut two = fake(2, 20, 2);

    // The broker is registered but has not caught up.
    let mut stranger = BrokerRegistrationRequest { cluster_id: "other".into(), ..cluster.request(&two) };
    let answer = cluster.controller().answer(&stranger, 4);
    assert_eq!(refused(answer.error_code), Err(ErrorCode::InconsistentClusterId));
    stranger.cluster_id = cluster.cluster_id.as_str().into();
    assert!(matches!(cluster.client().ask(&stranger, 4), Outcome::Closed), "not on a broker's listener");
    cluster.register(&mut two).unwrap();
    assert_eq!(cluster.brokers(), [1, -2]);
    assert!(cluster.heartbeat(&two, two.epoch - 1, false).is_fenced);
    let answer = cluster.heartbeat(&two, two.epoch, false);
    assert!(answer.is_caught_up && !answer.is_fenced);
    assert_eq!(cluster.brokers(), [1, 2]);

    // No other broker can register with its ID or its directory.
    assert_eq!(cluster.register(&mut fake(2, 21, 9)), Err(ErrorCode::DuplicateBrokerRegistration));
    assert_eq!(cluster.register(&mut fake(3, 21, 2)), Err(ErrorCode::InvalidRegistration));
    let stale = FakeBroker { epoch: two.epoch - 1, ..two.clone() };
    let answer = cluster.heartbeat(&stale, i64::MAX, false);
    assert_eq!(refused(answer.error_code), Err(ErrorCode::StaleBrokerEpoch));

    // The broker restarts before its session expires.
    cluster.submit_topic("restart", &[2, 1]);
    assert_eq!(cluster.partition("restart"), (2, vec![2, 1]));
    two.incarnation = 22;
    cluster.register(&mut two).unwrap();
    assert_eq!(cluster.partition("restart"), (1, vec![1]));
    cluster.joins(&mut two);

    // A controlled shutdown first moves the leaderships.
    cluster.submit_topic("stop", &[2, 1]);
    assert!(!cluster.heartbeat(&two, i64::MAX, true).should_shut_down);
    assert_eq!(cluster.partition("stop"), (1, vec![1]));
    until("may stop", || cluster.heartbeat(&two, i64::MAX, true).should_shut_down);
    assert_eq!(cluster.brokers(), [1, -2]);

    // The broker starts again.
    two.incarnation = 23;
    cluster.joins(&mut two);
}

#[test]
fn a_broker_without_heartbeats_is_fenced_until_it_sends_one() {
    let cluster = Cluster::start(6_000);
    let mut two = fake(2, 20, 2);
    cluster.joins(&mut two);
    thread::scope(|scope| {
        let creating = scope.spawn(|| {
            cluster.submit_topic("silent", &[2, 1]);
            cluster.submit_topic("alone", &[2]);
        });
        until("the topics exist", || {
            !cluster.heartbeat(&two, i64::MAX, false).is_fenced && creating.is_finished()
        });
    });
    until("fenced", || cluster.brokers() == [1, -2]);
    assert_eq!(cluster.partition("silent"), (1, vec![1]));
    assert_eq!(cluster.partition("alone"), (-1, vec![]), "it is an eligible leader replica now");
    assert!(!cluster.heartbeat(&two, i64::MAX, false).is_fenced, "it was only cut off");
    assert_eq!(cluster.partition("alone"), (2, vec![2]));
}
