//! Simulates whole clusters of real components on one thread. Every node runs the real controller commands,
//! metadata, replicas and logs, on a disk that loses unsynced data. The network delays, drops, duplicates and
//! reorders messages, and time is virtual.
//!
//! ```text
//! events, by time ─▶ one node handles one ─▶ messages, timers ─▶ events
//!                          │
//!                          └─▶ the oracle checks leaders, committed records and their replicas
//! ```
//!
//! These parts are simulated, because other tests cover them: the metadata quorum (`controller::SimQuorum`,
//! which commits at once and propagates later); the loops around fetches, heartbeats, flushes and markers;
//! and the clients. The clients are idempotent and transactional producers, consumers, groups that commit
//! offsets, and the members of a share group.
//!
//! A run is deterministic: the same seed produces the same trace, which is checked by its hash.
//! `SEED=… cargo test -p simulation` repeats one run, `SEEDS=…` sets the number of fresh seeds, and
//! `TRACE=word` prints matching trace lines.

mod admin;
mod clients;
mod committers;
mod coordinators;
mod deliveries;
mod faults;
mod followers;
mod nodes;
mod oracle;
mod process;
mod quorum;
mod rng;
mod share_states;
mod shared;
mod sharers;
mod tests;
mod trace;
mod transactors;
mod wire;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;

use controller::SimQuorum;
use coordinator::group::GroupResponse;
use coordinator::share::ShareResponse;
use coordinator::txn::TxnResponse;
use model::{BrokerId, ErrorCode, SeededRandom};
use storage::sim_fs::SimFs;
use tokio::runtime::Runtime;

use clients::Stream;
use committers::Committer;
use deliveries::Deliveries;
use faults::Fault;
use nodes::Timer;
use oracle::Oracle;
use process::{Process, Settings};
use rng::{seed_ids, set_clock};
use sharers::{ShareGroup, Sharer, SharerResponse};
use trace::Trace;
use transactors::Transactor;
use wire::{Message, Produced, Reply};

const START: i64 = 1_700_000_000_000;
const TRANSACTORS: i32 = 3;
const COMMITTERS: i32 = 3;
const SHARERS: usize = 3;

/// Identifies a process: its node and its incarnation number.
type ProcessId = (usize, u64);

#[derive(Debug)]
enum Event {
    Message { from: ProcessId, to: ProcessId, message: Message },
    Timer { node: usize, incarnation: u64, timer: Timer },
    Produced { to: Reply, produced: Produced },
    Coordinated { client: usize, number: u64, answer: Result<TxnResponse, ErrorCode> },
    GroupAnswered { client: usize, number: u64, leads: bool, answer: Result<GroupResponse, ErrorCode> },
    SharerResponse { client: usize, number: u64, told: SharerResponse },
    ShareInitialized { number: u64, answer: Result<ShareResponse, ErrorCode> },
    Clients,
    Quorum,
    Admin,
    InjectFault,
    Repair(Fault),
}

struct Node {
    id: BrokerId,
    disk: SimFs,
    process: Option<Process>,
    /// Incarnation number, incremented for each new process.
    incarnation: u64,
    /// Clock skew in milliseconds.
    skew_ms: i64,
    frozen_until: i64,
    /// Number of machine reboots.
    boot: u64,
}

struct World {
    settings: Settings,
    rng: SeededRandom,
    now: i64,
    events: BTreeMap<(i64, u64), Event>,
    /// Counter that numbers events and requests.
    number: u64,
    nodes: Vec<Node>,
    /// Broken links, indexed by sender and recipient.
    cut: Vec<Vec<bool>>,
    delay_max_ms: i64,
    quorum: SimQuorum,
    /// The time since which the quorum has had no leader.
    leaderless_since: Option<i64>,
    streams: Vec<Stream>,
    transactors: Vec<Transactor>,
    committers: Vec<Committer>,
    share_group: ShareGroup,
    sharers: Vec<Sharer>,
    deliveries: Deliveries,
    /// The next producer ID. In a real cluster the controller allocates them.
    producer_ids: Arc<AtomicI64>,
    oracle: Oracle,
    trace: Trace,
    /// The node whose disk was replaced and that has not returned yet. Until it does, it remains in ISRs
    /// without its data.
    replaced: Option<usize>,
    /// Fault injection has ended.
    faults_stopped: bool,
    runtime: Runtime,
}

impl World {
    fn new(seed: u64, settings: Settings) -> Self {
        let mut rng = SeededRandom::new(seed);
        seed_ids(rng.next_u64());
        set_clock(START, 0);
        let count = 3 + rng.below(2_usize);
        let node = |id| Node {
            id: BrokerId(id),
            disk: faults::new_disk(),
            process: None,
            incarnation: 0,
            skew_ms: 0,
            frozen_until: 0,
            boot: 0,
        };
        let mut world = Self {
            settings,
            rng,
            now: START,
            events: BTreeMap::new(),
            number: 0,
            nodes: (0..).take(count).map(node).collect(),
            cut: vec![vec![false; count]; count],
            delay_max_ms: 4,
            quorum: SimQuorum::default(),
            leaderless_since: Some(START - 10_000),
            streams: Vec::new(),
            transactors: (0..TRANSACTORS).map(Transactor::new).collect(),
            committers: (0..COMMITTERS).map(Committer::new).collect(),
            share_group: ShareGroup::default(),
            sharers: (0..SHARERS).map(|_| Sharer::default()).collect(),
            deliveries: Deliveries::default(),
            producer_ids: Arc::new(AtomicI64::new(1_000_000)),
            oracle: Oracle::new(),
            trace: Trace::new(),
            replaced: None,
            faults_stopped: false,
            runtime: tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap(),
        };
        (0..count).for_each(|node| world.start(node));
        for event in [Event::Quorum, Event::Admin, Event::Clients] {
            world.after(1, event);
        }
        world.after(3_000, Event::InjectFault);
        world
    }

    fn next_number(&mut self) -> u64 {
        self.number += 1;
        self.number
    }

    fn after(&mut self, ms: i64, event: Event) {
        let process_id = (self.now + ms.max(0), self.next_number());
        self.events.insert(process_id, event);
    }

    fn run_until(&mut self, end: i64) {
        while let Some(next) = self.events.first_entry().filter(|next| next.key().0 <= end) {
            let ((at, _), event) = next.remove_entry();
            self.now = self.now.max(at);
            self.handle(event);
        }
        self.now = end;
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Message { from, to, message } => self.deliver(from, to, message),
            Event::Timer { node, incarnation, timer } => self.timer(node, incarnation, timer),
            Event::Produced { to, produced } => self.produced(to, produced),
            Event::Coordinated { client, number, answer } => self.coordinated(client, number, answer),
            Event::GroupAnswered { client, number, leads, answer } => {
                self.group_answered(client, number, leads, answer);
            }
            Event::SharerResponse { client, number, told } => self.on_sharer_response(client, number, told),
            Event::ShareInitialized { number, answer } => self.share_initialized(number, &answer),
            Event::Clients => self.clients(),
            Event::Quorum => self.check_quorum(),
            Event::Admin => self.administrate(),
            Event::InjectFault => self.inject_fault(),
            Event::Repair(fault) => self.repair(fault),
        }
        self.observe();
    }

    fn process_id(&self, node: usize) -> ProcessId {
        (node, self.nodes[node].incarnation)
    }

    /// Sends a message over a connection, which ends with either process.
    fn send(&mut self, from: ProcessId, to: ProcessId, message: Message) {
        if from == to {
            return self.after(0, Event::Message { from, to, message });
        }
        let is_lost = self.cut[from.0][to.0] || !self.faults_stopped && self.rng.one_in(150);
        if is_lost {
            return;
        }
        if !self.faults_stopped && self.rng.one_in(100) {
            let delay = self.rng.between(1, 800);
            self.after(delay, Event::Message { from, to, message: message.clone() });
        }
        let delay = self.rng.between(1, self.delay_max_ms + 1);
        self.after(delay, Event::Message { from, to, message });
    }
}
