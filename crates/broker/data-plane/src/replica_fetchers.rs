//! Assigns this broker's follower replicas to fetchers.
//!
//! Each leader broker has `num.replica.fetchers` fetchers, or as many as the load needs (`count.rs`), and overflow fetchers for the partitions
//! that exceed [`PARTITIONS_MAX`]. A partition keeps its fetcher until its leader or that number changes.
//! Assignments follow the metadata image, and `audit.rs` compares the two at intervals.

mod audit;
mod count;
mod endpoint;
mod keepalive;
mod link_health;
mod link_meter;
mod out_of_sync;
mod pipeline;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use config::{Config, keys};
use metadata::MetadataDelta;
use model::{BrokerEpoch, BrokerId, LeaderEpoch};
use node::clock;
use node::live_configs::LiveConfigs;
use parking_lot::Mutex;
use replication::fetcher::{Fetcher, Mailbox, PartitionKey};
use replication::{Partition, ReplicaManager};
use storage::fs::serving;
use supervisor::{Task, spawn_restarting};
use tokio::sync::watch;

use audit::Audit;
use count::FetcherCount;
use endpoint::{FetchSettings, PeerEndpoint};
use link_health::LinkHealth;

/// Partitions per fetcher. A leader with the smallest memory budget can decode a full fetch of this many, and keep it as a session.
///
/// Filling one large session in pieces would not do: a leader without room for the session needs all partitions in every request.
const PARTITIONS_MAX: usize = 1_000;

#[derive(Debug)]
pub(crate) struct ReplicaFetchers {
    replicas: Arc<ReplicaManager>,
    live: Arc<LiveConfigs>,
    settings: FetchSettings,
    backoff_max: Duration,
    state: Mutex<State>,
    /// Locked before `state`.
    audit: Mutex<Audit>,
}

#[derive(Debug, Default)]
struct State {
    /// This broker's epoch. `None` until it is registered; nothing is fetched before that.
    broker_epoch: Option<BrokerEpoch>,
    fetchers_per_leader: usize,
    needed: FetcherCount,
    fetchers: HashMap<FetcherId, FetcherHandle>,
    /// The leader and [`FetcherHandle::running`] of each stopped fetcher that may still apply a response.
    stopping: Vec<(BrokerId, watch::Receiver<()>)>,
    followed: HashMap<PartitionKey, (FetcherId, LeaderEpoch)>,
    is_stopped: bool,
}

#[derive(Debug)]
struct FetcherHandle {
    mailbox: Arc<Mailbox>,
    /// Number of partitions that are assigned to the fetcher.
    partition_count: Arc<AtomicUsize>,
    health: Arc<LinkHealth>,
    /// The mailbox's count of received bytes a second ago.
    received_bytes: u64,
    /// A channel that closes when the fetcher's task ends.
    running: watch::Receiver<()>,
}

/// The leader broker, and the fetcher's number. Numbers from `State::fetchers_per_leader` on are overflow fetchers.
pub(crate) type FetcherId = (BrokerId, usize);

impl ReplicaFetchers {
    #[must_use]
    pub(crate) fn new(config: &Config, replicas: Arc<ReplicaManager>, live: Arc<LiveConfigs>) -> Self {
        Self {
            settings: FetchSettings::of(config),
            backoff_max: config.get_duration(keys::REPLICA_FETCH_BACKOFF_MS),
            replicas,
            live,
            state: Mutex::default(),
            audit: Mutex::default(),
        }
    }

    /// Starts replication, or restarts it if the epoch or the number of fetchers has changed. A decommissioned broker has the epoch −1,
    /// and fetches nothing.
    pub(crate) fn configure(&self, broker_epoch: BrokerEpoch) {
        let broker_epoch = Some(broker_epoch).filter(|epoch| epoch.0 >= 0);
        self.restart_if_changed(&mut self.state.lock(), broker_epoch);
    }

    /// Adapts the number of fetchers to the load. Call this every second.
    pub(crate) fn follow_load(&self) {
        let mut state = self.state.lock();
        let mut bytes_by_leader = BTreeMap::<BrokerId, u64>::new();
        for ((leader, _), fetcher) in &mut state.fetchers {
            let total = fetcher.mailbox.received_bytes.get();
            let before = std::mem::replace(&mut fetcher.received_bytes, total);
            *bytes_by_leader.entry(*leader).or_default() += total - before;
        }
        let count_max =
            (serving::workers() / 2).min(self.settings.fetchers_max / bytes_by_leader.len().max(1));
        let needed_before = state.needed.get();
        state.needed.observe(bytes_by_leader.into_values().max().unwrap_or(0), count_max);
        if state.needed.get() != needed_before {
            let broker_epoch = state.broker_epoch;
            self.restart_if_changed(&mut state, broker_epoch);
        }
    }

    fn restart_if_changed(&self, state: &mut State, broker_epoch: Option<BrokerEpoch>) {
        let count = self.live.thread_count_or(keys::NUM_REPLICA_FETCHERS, state.needed.get());
        let wanted = (broker_epoch, count);
        if (state.broker_epoch, state.fetchers_per_leader) == wanted {
            return;
        }
        (state.broker_epoch, state.fetchers_per_leader) = wanted;
        state.stop_fetchers();
        for topic in self.replicas.topics() {
            topic.partitions().iter().for_each(|partition| self.follow(state, partition));
        }
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub(crate) fn apply(&self, delta: &MetadataDelta) {
        let mut state = self.state.lock();
        if state.broker_epoch.is_none() {
            return;
        }
        for topic in &delta.topics_deleted {
            for index in (0..).take(topic.partitions.len()) {
                state.leave((topic.id, index));
            }
        }
        for topic in &delta.topics_created {
            let Some(local) = self.replicas.topic_by_id(topic.id) else { continue };
            local.partitions().iter().for_each(|partition| self.follow(&mut state, partition));
        }
        for change in &delta.topics_changed {
            let Some(local) = self.replicas.topic_by_id(change.topic.id) else { continue };
            let changed = change.partitions.iter().filter_map(|index| local.partition(*index));
            changed.for_each(|partition| self.follow(&mut state, &partition));
        }
    }

    /// Stops all fetchers at shutdown.
    pub(crate) fn stop(&self) {
        let mut state = self.state.lock();
        state.is_stopped = true;
        state.stop_fetchers();
    }

    /// Returns the number of fetch responses that each fetcher with partitions has received.
    #[must_use]
    pub(crate) fn answered(&self) -> Vec<(FetcherId, u64)> {
        let state = self.state.lock();
        let active = state.fetchers.iter().filter(|(_, it)| it.partition_count.load(Ordering::Relaxed) > 0);
        active.map(|(id, fetcher)| (*id, fetcher.mailbox.answered.get())).collect()
    }

    /// Returns the leaders from which this broker should fetch but cannot, with the causes.
    pub(crate) fn unreachable_leaders(&self) -> BTreeMap<BrokerId, String> {
        let state = self.state.lock();
        let active = state.fetchers.iter().filter(|(_, it)| it.partition_count.load(Ordering::Relaxed) > 0);
        active.filter_map(|((leader, _), fetcher)| Some((*leader, fetcher.health.problem()?))).collect()
    }

    fn follow(&self, state: &mut State, partition: &Arc<Partition>) {
        let key = (partition.topic_id(), partition.id().partition);
        let wanted =
            partition.followed_leader().map(|(leader, epoch)| (state.fetcher_for(key, leader), epoch));
        // A fetcher looks at an idle partition only when it begins to follow it.
        if state.is_stopped || state.followed.get(&key).copied() == wanted && !partition.is_condemned() {
            return;
        }
        state.leave(key);
        let (Some((id, leader_epoch)), Some(broker_epoch)) = (wanted, state.broker_epoch) else { return };
        if !state.fetchers.contains_key(&id) {
            let fetcher = self.spawn(state, id, broker_epoch);
            state.fetchers.insert(id, fetcher);
        }
        let fetcher = &state.fetchers[&id];
        fetcher.mailbox.follow(partition, leader_epoch);
        fetcher.partition_count.fetch_add(1, Ordering::Relaxed);
        state.followed.insert(key, (id, leader_epoch));
    }

    fn spawn(&self, state: &State, (leader, number): FetcherId, broker_epoch: BrokerEpoch) -> FetcherHandle {
        let mailbox = Arc::new(Mailbox::default());
        let replica = (self.replicas.host().node_id, broker_epoch);
        let (settings, live) =
            (self.settings.for_overflow(number / state.fetchers_per_leader), Arc::clone(&self.live));
        let health = Arc::new(LinkHealth::new(leader));
        let shared = Arc::clone(&health);
        let endpoint = move || {
            PeerEndpoint::new(
                replica,
                (leader, number),
                settings.clone(),
                Arc::clone(&live),
                Arc::clone(&shared),
            )
        };
        let fetcher = Fetcher::new(endpoint(), Arc::clone(&mailbox), clock::now, self.backoff_max);
        let stopping = state.stopping.iter().filter(|(id, _)| *id == leader);
        let predecessors: Vec<_> = stopping.map(|(_, running)| running.clone()).collect();
        let (running_guard, running) = watch::channel(());
        // A panic may interrupt an append or a truncation, which only recovery can repair.
        Task::critical("replica-fetcher").spawn(async move {
            // No leader epoch fences a predecessor, whose last response could truncate records that this fetcher has acknowledged.
            for mut running in predecessors {
                running.changed().await.unwrap_or_default();
            }
            fetcher.run().await;
            drop(running_guard);
        });
        let partition_count = Arc::<AtomicUsize>::default();
        let state = (Arc::clone(&mailbox), Arc::downgrade(&partition_count), Arc::clone(&health));
        spawn_restarting("leader-pings", state, move |(mailbox, count, health)| {
            let endpoint = endpoint();
            async move { keepalive::run(endpoint, &mailbox, count, &health).await }
        });
        FetcherHandle { mailbox, partition_count, health, received_bytes: 0, running }
    }
}

impl State {
    /// Returns the partition's current fetcher if that fetches from `leader`, and otherwise the one with the fewest partitions.
    fn fetcher_for(&self, key: PartitionKey, leader: BrokerId) -> FetcherId {
        if let Some((id, _)) = self.followed.get(&key).filter(|(id, _)| id.0 == leader) {
            return *id;
        }
        let partition_count = |number: &usize| {
            self.fetchers.get(&(leader, *number)).map_or(0, |it| it.partition_count.load(Ordering::Relaxed))
        };
        // A hash of the partition's number would not do: with four brokers, all that one leads would share one of four fetchers.
        let emptiest_from = |first| (first..first + self.fetchers_per_leader).min_by_key(partition_count);
        let mut candidates = (0..).step_by(self.fetchers_per_leader).filter_map(emptiest_from);
        (leader, candidates.find(|number| partition_count(number) < PARTITIONS_MAX).unwrap_or(0))
    }

    fn stop_fetchers(&mut self) {
        self.stopping.retain(|(_, running)| running.has_changed().is_ok());
        for ((leader, _), fetcher) in self.fetchers.drain() {
            fetcher.mailbox.stop();
            self.stopping.push((leader, fetcher.running));
        }
        self.followed.clear();
    }

    fn leave(&mut self, key: PartitionKey) {
        let Some((id, _)) = self.followed.remove(&key) else { return };
        if let Some(fetcher) = self.fetchers.get(&id) {
            fetcher.mailbox.leave(key);
            fetcher.partition_count.fetch_sub(1, Ordering::Relaxed);
        }
    }
}
