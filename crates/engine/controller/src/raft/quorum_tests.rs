//! Tests with several controllers in one process: a quorum grows, shrinks, loses disks and changes addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataDelta, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode, Millis, Offset, Uuid};
use openraft::async_runtime::watch::WatchReceiver as _;
use parking_lot::Mutex;
use protocol::quorum::{QuorumRequest, QuorumResponse};
use storage::fs::Fs;
use storage::sim_fs::SimFs;

use super::{NodeOptions, RaftNode, write_first_voters};
use crate::published::{ImagePublisher, Published};
use crate::quorum::{
    BoxFuture, QuorumConnection, QuorumOptions, QuorumOrigin, QuorumTransport, QuorumUnreachable,
};
use crate::voters::{Voter, VoterListener};

mod adopted;
mod links;
mod operations;
mod restored;

const CLUSTER: &str = "cluster";
const DEADLINE: Duration = Duration::from_secs(30);
const SHORT: Duration = Duration::from_millis(300);
const FETCH_TIMEOUT: Duration = Duration::from_millis(500);
/// A timeout so long that nothing within [`DEADLINE`] can be caused by its expiry.
const ENDLESS: Duration = Duration::from_secs(600);

/// A simulated network that maps ports to nodes.
#[derive(Clone, Default)]
struct World(Arc<Mutex<Topology>>);

#[derive(Default)]
struct Topology {
    nodes: BTreeMap<u16, RaftNode>,
    cut_off: BTreeSet<u16>,
    /// The `(from, to)` port pairs whose connections are refused, even if a node listens there.
    refused: BTreeSet<(u16, u16)>,
    /// The delay of each request and each response.
    latency: Duration,
}

/// The network as seen from one port.
struct NodeTransport {
    world: World,
    from: u16,
    to: u16,
}

impl QuorumTransport for NodeTransport {
    fn connect(&self, _: &str, port: u16) -> Arc<dyn QuorumConnection> {
        Arc::new(Self { world: self.world.clone(), from: self.from, to: port })
    }

    fn is_refused<'a>(&'a self, _: &'a str, port: u16) -> BoxFuture<'a, bool> {
        let topology = self.world.0.lock();
        let is_refused = topology.refused.contains(&(self.from, port)) || !topology.nodes.contains_key(&port);
        Box::pin(std::future::ready(is_refused))
    }
}

impl QuorumConnection for NodeTransport {
    fn send(
        &self,
        request: QuorumRequest,
        _: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>> {
        let topology = self.world.0.lock();
        let is_cut = topology.cut_off.contains(&self.from)
            || topology.cut_off.contains(&self.to)
            || topology.refused.contains(&(self.from, self.to));
        let node = topology.nodes.get(&self.to).filter(|_| !is_cut).cloned();
        let latency = topology.latency;
        let travel = move || async move {
            if !latency.is_zero() {
                tokio::time::sleep(latency).await;
            }
        };
        Box::pin(async move {
            let node = node.ok_or_else(|| QuorumUnreachable("nobody is there".to_owned()))?;
            travel().await;
            let response = node.handle(request).await;
            travel().await;
            Ok(response)
        })
    }
}

struct NoopPublisher;

impl ImagePublisher for NoopPublisher {
    fn publish(&self, _: &Arc<MetadataImage>, _: &MetadataDelta) {}
}

fn voter(id: i32, directory: u8, port: u16) -> Voter {
    let listener = VoterListener { name: "CONTROLLER".into(), host: "host".into(), port };
    Voter {
        id: BrokerId(id),
        directory_id: Uuid([directory; 16]),
        listeners: vec![listener],
        kraft_version: 1,
    }
}

fn options(world: &World, me: &Voter, origin: QuorumOrigin, disk: &SimFs) -> NodeOptions {
    let port = me.listeners[0].port;
    NodeOptions {
        node_id: me.id,
        directory_id: me.directory_id,
        is_copy: false,
        has_partitions: false,
        cluster_id: CLUSTER.into(),
        feature_levels: metadata::FeatureLevels::Final,
        quorum: QuorumOptions {
            listener_name: "CONTROLLER".into(),
            origin,
            listeners: me.listeners.clone(),
            bootstrap_servers: vec![("host".to_owned(), 1), ("host".to_owned(), 2), ("host".to_owned(), 3)],
            auto_joins: false,
            transport: Arc::new(NodeTransport { world: world.clone(), from: port, to: port }),
            fetch_timeout: FETCH_TIMEOUT,
            request_timeout: Duration::from_secs(2),
        },
        dir: "/data".into(),
        fs: Arc::new(disk.clone()),
        clock: || Millis(0),
        random: || u128::MAX / 3,
        snapshots: crate::SnapshotOptions::DEFAULT,
    }
}

async fn run(world: &World, options: NodeOptions) -> RaftNode {
    let port = options.quorum.listeners[0].port;
    let published = Arc::new(Published::new(MetadataImage::new(CLUSTER), Arc::new(NoopPublisher)));
    let node = RaftNode::start(options, published).await.unwrap();
    world.0.lock().nodes.insert(port, node.clone());
    node
}

/// Starts a node on an empty disk, with the origin `Alone` for the first node and `Elsewhere` for all others.
async fn start(world: &World, me: &Voter) -> RaftNode {
    start_with(world, me, FETCH_TIMEOUT).await
}

async fn start_with(world: &World, me: &Voter, fetch_timeout: Duration) -> RaftNode {
    let origin = if me.id.0 == 1 { QuorumOrigin::Alone } else { QuorumOrigin::Elsewhere };
    let mut options = options(world, me, origin, &disk());
    options.quorum.fetch_timeout = fetch_timeout;
    run(world, options).await
}

fn disk() -> SimFs {
    let disk = SimFs::new();
    disk.create_dir_all(Path::new("/data")).unwrap();
    disk
}

/// Simulates a process crash, which closes the node's connections.
async fn kill(world: &World, node: &RaftNode, port: u16) {
    world.0.lock().nodes.remove(&port);
    node.stop_abruptly().await;
    world.0.lock().nodes.values().for_each(|other| other.suspect_leader(node.key().id));
}

async fn until(what: &str, is_so: impl Fn() -> bool) {
    let waited = async {
        while !is_so() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    assert!(tokio::time::timeout(DEADLINE, waited).await.is_ok(), "never: {what}");
}

fn ids(node: &RaftNode) -> Vec<i32> {
    node.voter_set().iter().map(|voter| voter.id.0).collect()
}

async fn write(node: &RaftNode) -> Offset {
    until("the node leads", || node.term().is_ok()).await;
    node.append(&[], node.term().unwrap()).await.unwrap()
}

/// Starts a quorum of three voters, formed by the first.
async fn three(world: &World) -> [RaftNode; 3] {
    three_with(world, FETCH_TIMEOUT).await
}

async fn three_with(world: &World, fetch_timeout: Duration) -> [RaftNode; 3] {
    let first = start_with(world, &voter(1, 1, 1), fetch_timeout).await;
    let second = start_with(world, &voter(2, 2, 2), fetch_timeout).await;
    let third = start_with(world, &voter(3, 3, 3), fetch_timeout).await;
    for (id, port) in [(2, 2), (3, 3)] {
        first.add_voter(voter(id, id.unsigned_abs() as u8, port), DEADLINE).await.unwrap();
    }
    until("everybody knows the voters", || {
        [&first, &second, &third].iter().all(|node| ids(node) == [1, 2, 3])
    })
    .await;
    [first, second, third]
}

fn code(result: &Result<(), ApiError>) -> ErrorCode {
    result.as_ref().map_or_else(|error| error.code, |()| ErrorCode::None)
}

#[tokio::test]
async fn quorum_grows_from_one_voter_and_survives_its_loss() {
    let world = World::default();
    let [first, second, third] = three(&world).await;
    let written = write(&first).await;
    kill(&world, &first, 1).await;
    until("another leads", || second.term().is_ok() || third.term().is_ok()).await;
    let leader = if second.term().is_ok() { &second } else { &third };
    assert_eq!(leader.remove_voter(BrokerId(1), Uuid([1; 16]), DEADLINE).await, Ok(()));
    assert_eq!(ids(leader), [2, 3]);
    assert!(write(leader).await > written);
    let again = leader.remove_voter(BrokerId(1), Uuid([1; 16]), DEADLINE).await;
    assert_eq!(code(&again), ErrorCode::VoterNotFound);
}

#[tokio::test]
async fn crashed_leader_is_replaced_before_the_fetch_timeout() {
    let world = World::default();
    let [first, second, third] = three_with(&world, ENDLESS).await;
    let written = write(&first).await;
    kill(&world, &first, 1).await;
    until("another leads", || second.term().is_ok() || third.term().is_ok()).await;
    let leader = if second.term().is_ok() { &second } else { &third };
    assert!(write(leader).await > written);
}

#[tokio::test]
async fn leader_reachable_by_others_survives_broken_connections() {
    let world = World::default();
    let [first, second, third] = three_with(&world, ENDLESS).await;
    let before = first.leader();
    let leader = first.raft.server_metrics().borrow_watched().vote;
    // Both followers lose their connection to the leader, and one of them cannot reconnect.
    world.0.lock().refused.extend([(1, 2), (2, 1)]);
    for other in [&second, &third] {
        other.suspect_leader(BrokerId(1));
    }
    for other in [&second, &third] {
        for _ in 0..3 {
            drop(other.maybe_replace(leader).await);
        }
    }
    assert!(tokio::time::timeout(DEADLINE, write(&first)).await.is_ok(), "it leads no more");
    assert_eq!([first.leader(), second.leader(), third.leader()], [before; 3]);
}

#[tokio::test]
async fn removed_leader_hands_over_and_keeps_following() {
    let world = World::default();
    let [first, second, third] = three(&world).await;
    let asked = first.remove_voter(BrokerId(1), Uuid([1; 16]), DEADLINE).await;
    assert_eq!(code(&asked), ErrorCode::NotController);
    until("another leads", || second.term().is_ok() || third.term().is_ok()).await;
    let leader = if second.term().is_ok() { &second } else { &third };
    assert_eq!(leader.remove_voter(BrokerId(1), Uuid([1; 16]), DEADLINE).await, Ok(()));
    let written = write(leader).await;
    until("the removed one has the log", || first.next_offset() > written && ids(&first) == [2, 3]).await;
    let last = leader.remove_voter(leader.key().id, leader.key().directory_id, DEADLINE).await;
    assert_eq!(code(&last), ErrorCode::NotController);
}

#[tokio::test]
async fn node_with_a_new_disk_votes_only_after_voter_replacement() {
    let world = World::default();
    let [first, _, third] = three(&world).await;
    kill(&world, &third, 3).await;
    let replaced = voter(3, 9, 3);
    let third = start(&world, &replaced).await;
    let written = write(&first).await;
    until("it follows", || third.next_offset() > written).await;
    assert_eq!(first.voter_set()[2].directory_id, Uuid([3; 16]));
    assert_eq!(code(&first.add_voter(replaced.clone(), DEADLINE).await), ErrorCode::DuplicateVoter);
    assert_eq!(first.remove_voter(BrokerId(3), Uuid([3; 16]), DEADLINE).await, Ok(()));
    assert_eq!(first.add_voter(replaced.clone(), DEADLINE).await, Ok(()));
    assert_eq!(first.voter_set()[2], replaced);
}

#[tokio::test]
async fn duplicate_id_of_a_live_controller_is_rejected() {
    let world = World::default();
    let [first, ..] = three(&world).await;
    let _twin = start(&world, &voter(3, 9, 4)).await;
    let _of_leader = start(&world, &voter(1, 9, 5)).await;
    let refused = |from: Voter| {
        let mut network = first.network.clone();
        network.me = super::members::key_of(&from);
        async move { network.peer_at(("host".to_owned(), 1)).hello().await.unwrap_err().to_string() }
    };
    until("the third lives", || first.is_alive(super::members::key_of(&voter(3, 3, 3)))).await;
    for twin in [voter(3, 9, 4), voter(1, 9, 5)] {
        let why = refused(twin).await;
        assert!(why.contains("two controllers run with node.id"), "{why}");
    }
    assert!(first.membership_keys().iter().all(|key| key.directory_id != Uuid([9; 16])));
}

#[tokio::test]
async fn controller_of_another_cluster_is_rejected() {
    let world = World::default();
    let first = start(&world, &voter(1, 1, 1)).await;
    let mut network = first.network.clone();
    (network.me, network.cluster_id) = (super::members::key_of(&voter(2, 2, 2)), "other".into());
    let why = network.peer_at(("host".to_owned(), 1)).hello().await.unwrap_err().to_string();
    assert!(why.contains("controller 2 belongs to cluster other, and this one to cluster"), "{why}");
}

#[tokio::test]
async fn added_voter_must_be_at_the_given_address() {
    let world = World::default();
    let first = start(&world, &voter(1, 1, 1)).await;
    let _second = start(&world, &voter(2, 2, 2)).await;
    let wrong = first.add_voter(voter(2, 7, 2), DEADLINE).await;
    assert_eq!(code(&wrong), ErrorCode::InvalidRequest);
    assert!(wrong.unwrap_err().message.unwrap().contains("use the ids from its meta.properties"));
    assert_eq!(code(&first.add_voter(voter(5, 5, 50), SHORT).await), ErrorCode::RequestTimedOut);
    assert_eq!(first.add_voter(voter(2, 2, 2), DEADLINE).await, Ok(()));
}

#[tokio::test]
async fn isolated_leader_commits_nothing_and_rejoins_as_follower() {
    let world = World::default();
    let [first, second, third] = three(&world).await;
    world.0.lock().cut_off.insert(1);
    until("another leads", || second.term().is_ok() || third.term().is_ok()).await;
    let stale = first.remove_voter(BrokerId(3), Uuid([3; 16]), SHORT).await;
    assert!([ErrorCode::NotController, ErrorCode::RequestTimedOut].contains(&code(&stale)), "{stale:?}");
    let leader = if second.term().is_ok() { &second } else { &third };
    let written = write(leader).await;
    world.0.lock().cut_off.clear();
    until("it follows", || first.next_offset() > written && first.leader() == leader.leader()).await;
    assert_eq!(ids(&first), [1, 2, 3]);
}

#[tokio::test]
async fn static_voters_can_change_once_kraft_version_is_raised() {
    let world = World::default();
    let topology: Vec<_> =
        (1..=2).map(|id| (BrokerId(id), "host".to_owned(), id.unsigned_abs() as u16)).collect();
    let origin = QuorumOrigin::Voters(topology);
    let first = run(&world, options(&world, &voter(1, 1, 1), origin.clone(), &disk())).await;
    let second = run(&world, options(&world, &voter(2, 2, 2), origin, &disk())).await;
    let third = start(&world, &voter(3, 3, 3)).await;
    until("one leads", || first.term().is_ok() || second.term().is_ok()).await;
    let leader = if first.term().is_ok() { &first } else { &second };
    assert_eq!(code(&leader.add_voter(voter(3, 3, 3), DEADLINE).await), ErrorCode::UnsupportedVersion);
    leader.raise_kraft_version(DEADLINE).await.unwrap();
    assert_eq!(leader.voter_set(), [voter(1, 1, 1), voter(2, 2, 2)]);
    leader.add_voter(voter(3, 3, 3), DEADLINE).await.unwrap();
    until("the new one knows", || ids(&third) == [1, 2, 3]).await;
}

#[tokio::test]
async fn formatted_initial_voters_find_each_other_at_any_address() {
    let world = World::default();
    let disks = [disk(), disk(), disk()];
    let voters = [voter(1, 1, 11), voter(2, 2, 12), voter(3, 3, 13)];
    for disk in &disks {
        let fs: Arc<dyn Fs> = Arc::new(disk.clone());
        write_first_voters(Arc::clone(&fs), "/data".into(), &voters, || Millis(0)).unwrap();
        let again = write_first_voters(fs, "/data".into(), &voters, || Millis(0));
        assert!(again.is_err(), "a log is begun once");
    }
    // All have since moved to the addresses of the bootstrap servers.
    let mut nodes = Vec::new();
    for (id, disk) in (1..).zip(&disks) {
        let me = voter(id, id.unsigned_abs() as u8, id.unsigned_abs() as u16);
        nodes.push(run(&world, options(&world, &me, QuorumOrigin::Elsewhere, disk)).await);
    }
    until("one leads", || nodes.iter().any(|node| node.term().is_ok())).await;
    let leader = nodes.iter().find(|node| node.term().is_ok()).unwrap();
    for (id, port) in [(1, 1), (2, 2), (3, 3)] {
        leader.update_voter(voter(id, id.unsigned_abs() as u8, port), (0, 1), DEADLINE).await.unwrap();
    }
    until("all know where all are", || nodes.iter().all(|node| node.voter_set()[2] == voter(3, 3, 3))).await;
}
