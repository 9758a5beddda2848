//! What the workloads and faults of a run share. They are tasks of one thread, on the clients' machine.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use client::admin::topics::{self, NewTopic};
use model::ErrorCode;
use tokio::sync::Notify;
use tokio::time::timeout;
use tracing::debug;
use virtual_os::Machine;

use crate::clients::Client;
use crate::history;
use crate::ledger::{Ledger, Policy};
use crate::nodes::Node;
use crate::object_store::ObjectStore;
use crate::plan::{Plan, Settings};
use crate::random::{millis, one_in, pause, pick};

pub(crate) const COMPACTION_DEADLINE_MS: &str = "3000";
/// The dead-letter topic of the queue workload.
pub(crate) const DEAD_LETTERS: &str = "dlq.jobs";
const WRITES_WAIT_MAX: Duration = Duration::from_secs(6);

pub(crate) struct World {
    pub(crate) plan: Plan,
    pub(crate) nodes: Vec<Node>,
    pub(crate) clients: Machine,
    pub(crate) store: Arc<ObjectStore>,
    /// By topic. Each is checked at the end against all replicas.
    pub(crate) ledgers: RefCell<BTreeMap<&'static str, Rc<Ledger>>>,
    pub(crate) phase: Cell<Phase>,
    pub(crate) has_lost_disk: Cell<bool>,
    /// The cluster may not have recovered from that loss.
    pub(crate) is_disk_loss_claimed: Cell<bool>,
    pub(crate) has_damaged_file: Cell<bool>,
    /// A workload has a checked partition with fewer than three replicas.
    pub(crate) has_few_replicas: Cell<bool>,
    /// A workload undeletes deleted topics, whose files a full disk would remove.
    pub(crate) undeletes_topics: Cell<bool>,
    /// The topics that it has tried to delete.
    pub(crate) deleted_topics: RefCell<BTreeSet<&'static str>>,
    /// A workload leaves topics deleted for long. Nothing replaces their lost replicas meanwhile.
    pub(crate) keeps_topics_deleted: Cell<bool>,
    /// A workload registers schemas in this cluster at any time.
    pub(crate) registers_schemas: Cell<bool>,
    /// A failover or a switchover of the mirror has been requested, so this cluster may be its target.
    pub(crate) has_changed_roles: Cell<bool>,
    /// The number of acknowledged records and metadata changes that no ledger has.
    pub(crate) other_writes: Cell<i64>,
    /// Ends the faults early.
    pub(crate) repair: Notify,
    next_id: Cell<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    Setup,
    Faults,
    /// The faults have ended. Workloads finish what they have begun.
    Recovery,
}

impl World {
    pub(crate) fn new(plan: Plan) -> Self {
        let nodes: Vec<Node> =
            plan.nodes().into_iter().map(|id| Node::new(id, plan.settings_of(id))).collect();
        nodes.iter().for_each(|node| node.machine.set_distance(Duration::from_millis(plan.distance_ms)));
        Self {
            nodes,
            plan,
            clients: virtual_os::current_process().unwrap().machine(),
            store: ObjectStore::start(),
            ledgers: RefCell::default(),
            phase: Cell::new(Phase::Setup),
            has_lost_disk: Cell::new(false),
            is_disk_loss_claimed: Cell::new(false),
            has_damaged_file: Cell::new(false),
            has_few_replicas: Cell::new(false),
            undeletes_topics: Cell::new(false),
            deleted_topics: RefCell::default(),
            keeps_topics_deleted: Cell::new(false),
            registers_schemas: Cell::new(false),
            has_changed_roles: Cell::new(false),
            other_writes: Cell::new(0),
            repair: Notify::new(),
            next_id: Cell::new(0),
        }
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(&self.plan.brokers)
    }

    /// Returns whether the cluster must survive the loss of a disk, which takes three replicas of every partition.
    pub(crate) fn claim_disk_loss(&self) -> bool {
        self.plan.replicas() == 3 && !self.has_few_replicas.get() && self.claim_any_disks()
    }

    /// Returns whether no earlier fault has left the cluster without a disk.
    pub(crate) fn claim_any_disks(&self) -> bool {
        self.has_lost_disk.set(true);
        !self.is_disk_loss_claimed.replace(true)
    }

    /// Returns whether workloads begin new operations.
    pub(crate) fn is_active(&self) -> bool {
        self.phase.get() < Phase::Recovery
    }

    /// Returns a number above all earlier ones.
    pub(crate) fn new_id(&self) -> u64 {
        self.next_id.replace(self.next_id.get() + 1)
    }

    pub(crate) fn node(&self, id: i32) -> &Node {
        &self.nodes[id as usize - 1]
    }

    pub(crate) fn running_brokers(&self) -> Vec<i32> {
        self.plan.brokers.iter().copied().filter(|id| self.node(*id).process().is_some()).collect()
    }

    /// Lets a fault last.
    pub(crate) async fn endure(&self, duration: Duration) {
        timeout(duration, self.repair.notified()).await.unwrap_or_default();
    }

    /// Pauses a client. The undelete of a topic may end the pause, so that the next request races with the work that it causes.
    pub(crate) async fn linger(&self, ms: RangeInclusive<u64>) {
        if self.undeletes_topics.get() && !one_in(3) {
            drop(timeout(millis(ms), history::after_message("topic restored")).await);
            pause(0..=pick(&[0, 10, 50])).await;
        } else {
            pause(ms).await;
        }
    }

    /// Lets the clients write some records, so that the next fault meets new state, and no time passes idly.
    pub(crate) async fn await_writes(&self, records: i64) {
        let written =
            || self.other_writes.get() + self.ledgers.borrow().values().map(|it| it.ends()).sum::<i64>();
        let (wanted, deadline) = (written() + records, virtual_os::elapsed() + WRITES_WAIT_MAX);
        while written() < wanted && virtual_os::elapsed() < deadline {
            pause(50..=100).await;
        }
        pause(0..=300).await;
    }

    pub(crate) async fn create_topic(&self, name: &str, partitions: i32, configs: Settings) {
        self.create_topic_with_replicas(name, partitions, None, configs).await;
    }

    pub(crate) async fn create_topic_with_replicas(
        &self,
        name: &str,
        partitions: i32,
        replicas: Option<i16>,
        mut configs: Settings,
    ) {
        configs.entry("retention.ms".to_owned()).or_insert_with(|| "604800000".to_owned());
        let configs = configs.into_iter().collect();
        let topic = [NewTopic {
            name: name.to_owned(),
            partitions: Some(partitions),
            replicas,
            assignments: Vec::new(),
            configs,
        }];
        let client = self.client();
        let create =
            async |cluster: &client::Cluster| match topics::create(cluster, &topic, false).await?.remove(0).1
            {
                Err(error) if error.code() == Some(ErrorCode::InvalidConfig) => panic!("{error}"),
                Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error),
                _ => Ok(()),
            };
        client.retry(create).await;
    }

    /// Creates a topic whose records are checked.
    pub(crate) async fn create_ledger(
        &self,
        topic: &'static str,
        policy: Policy,
        mut configs: Settings,
    ) -> Rc<Ledger> {
        let ledger = Rc::new(Ledger::new(topic, pick(&[1, 2, 3, 3]), policy));
        configs.insert("internal.segment.bytes".to_owned(), pick(&["9000", "30000", "1000000"]).to_owned());
        ledger.has_large_segments.set(configs["internal.segment.bytes"] == "1000000");
        ledger
            .has_compaction_deadline
            .set(configs.get("max.compaction.lag.ms").is_some_and(|it| it == COMPACTION_DEADLINE_MS));
        tracing::info!(topic, ledger.partitions, ?policy, ?configs, "topic is created");
        self.create_topic(topic, ledger.partitions, configs).await;
        self.ledgers.borrow_mut().insert(topic, Rc::clone(&ledger));
        ledger
    }
}

/// Time in which a repaired cluster must have converged.
const CONVERGENCE_TIME: Duration = Duration::from_secs(180);

/// Repeats `check` until it succeeds. Fails the run with its last complaint if that takes too long.
pub(crate) async fn eventually<T>(what: &str, mut check: impl AsyncFnMut() -> Result<T, String>) -> T {
    let deadline = virtual_os::elapsed() + CONVERGENCE_TIME;
    loop {
        match check().await {
            Ok(value) => return value,
            Err(complaint) if virtual_os::elapsed() > deadline => panic!("{what}: {complaint}"),
            Err(complaint) => debug!("waiting for {what}: {complaint}"),
        }
        pause(500..=1000).await;
    }
}
