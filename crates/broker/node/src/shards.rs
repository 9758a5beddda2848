//! Loads and unloads coordinator shards as the leadership of an internal topic changes.

mod internal_partition;
pub mod placement;

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use controller::NewTopic;
use coordinator::Shard;
use coordinator::runtime::{Load, Runtime, Submitted};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, BrokerId, Compression, ErrorCode, LeaderEpoch};
use network::file_work;
use parking_lot::Mutex;
use replication::ReplicaManager;
use storage::log_manager::LogManager;
use supervisor::Task;

use crate::clock;
use crate::controller_channel::ControllerChannel;
use crate::failures::Failures;
use crate::node::Node;
use internal_partition::InternalPartition;
use placement::partition_of;

/// Ticks between attempts to load a shard whose load failed.
pub const RETRY_TICKS: u32 = 5;
/// Number of shards that are loaded concurrently.
const LOAD_THREADS: usize = 4;

/// The internal topic that stores a coordinator's state.
#[derive(Clone, Copy, Debug)]
pub struct StateTopic {
    pub name: &'static str,
    /// The configured partition count, which applies until the topic exists.
    pub partitions: i32,
    pub compression: Compression,
}

type LoadHook<S> = dyn Fn(&Runtime<S>, i32) + Send + Sync;

/// A coordinator's shards: one for each partition of its topic that this broker leads.
///
/// A shard is loaded in the background when the broker becomes leader, and dropped when it loses leadership. A partition that has
/// no file yet is ready at once.
pub struct Shards<S: Shard> {
    pub runtime: Arc<Runtime<S>>,
    pub node_id: BrokerId,
    pub replicas: Arc<ReplicaManager>,
    log_manager: Arc<LogManager>,
    failures: Arc<Failures>,
    topic: StateTopic,
    partition_count: AtomicI32,
    new_shard: Box<dyn Fn(LeaderEpoch) -> S + Send + Sync>,
    after_load: Arc<LoadHook<S>>,
}

impl<S: Shard> Shards<S> {
    /// `new_shard` creates an empty shard for a leader epoch. `after_load` is called with the partition after each load, whether
    /// or not it succeeded.
    pub fn new(
        node: &Node,
        topic: StateTopic,
        new_shard: impl Fn(LeaderEpoch) -> S + Send + Sync + 'static,
        after_load: impl Fn(&Runtime<S>, i32) + Send + Sync + 'static,
    ) -> Arc<Self> {
        Arc::new(Self {
            runtime: Arc::new(Runtime::new(topic.name, topic.compression)),
            node_id: node.node_id,
            replicas: Arc::clone(&node.replicas),
            log_manager: Arc::clone(&node.log_manager),
            failures: Arc::clone(&node.failures),
            topic,
            partition_count: AtomicI32::new(topic.partitions),
            new_shard: Box::new(new_shard),
            after_load: Arc::new(after_load),
        })
    }

    /// Returns the partition that stores the state of `key`.
    #[must_use]
    pub fn partition_for(&self, key: &str) -> i32 {
        partition_of(key, self.partition_count.load(Ordering::Relaxed))
    }

    /// Submits a request to the shard of `partition`.
    #[must_use]
    pub fn submit(&self, partition: i32, request: S::Request) -> Submitted<S::Response> {
        self.runtime.submit(partition, clock::read(), request)
    }

    /// Submits a request to every shard on this broker, including those that are still loading.
    pub fn submit_to_all(&self, request: &S::Request) -> Vec<Submitted<S::Response>>
    where
        S::Request: Clone,
    {
        let now = clock::read();
        let partitions = self.runtime.partitions().into_iter();
        partitions.map(|partition| self.runtime.submit(partition, now, request.clone())).collect()
    }

    /// Takes over the shards that this broker leads in `image`.
    pub fn elect(&self, image: &MetadataImage) {
        if let Some(topic) = image.topic(self.topic.name) {
            self.follow(topic);
        }
    }

    /// Reports and retries shard loads that failed, for example on a full disk. Call this every [`RETRY_TICKS`].
    pub fn retry_loads(&self, image: &MetadataImage) {
        let has_failed = self.runtime.has_failed_loads();
        let work = format!("load a coordinator from {}", self.topic.name);
        self.failures.note(&work, has_failed.then_some("the broker's log names the partition and the cause"));
        if has_failed {
            self.elect(image);
        }
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub fn apply(&self, delta: &MetadataDelta) {
        let (is_deleted, changed) = change_of(delta, self.topic.name);
        if is_deleted {
            self.runtime.unload_all();
            self.partition_count.store(self.topic.partitions, Ordering::Relaxed);
        }
        if let Some(topic) = changed {
            self.follow(topic);
        }
    }

    /// Runs the shards' timers. Never returns.
    pub async fn run_timers(self: Arc<Self>) {
        self.runtime.run_timers(clock::read).await;
    }

    /// Unloads all shards at shutdown. Waiting requests are redirected to the next coordinator.
    pub fn stop(&self) {
        self.runtime.unload_all();
    }

    /// Loads the shards that this broker leads and drops the others.
    fn follow(&self, topic: &TopicImage) {
        self.partition_count.store(topic.partition_count(), Ordering::Relaxed);
        let Some(local) = self.replicas.topic(&topic.name) else { return };
        let on_disk = self.log_manager.partitions().into_iter();
        let on_disk: HashSet<i32> =
            on_disk.filter(|id| id.topic == topic.name).map(|id| id.partition).collect();
        let (runtime, after_load) = (Arc::clone(&self.runtime), Arc::clone(&self.after_load));
        let loaded = move |partition| after_load(&runtime, partition);
        let mut to_load = Vec::new();
        for (index, image) in (0..).zip(&topic.partitions) {
            let leader_epoch = image.leader_epoch.max(LeaderEpoch(0));
            if image.leader != Some(self.node_id) {
                self.runtime.unload(index, leader_epoch);
                continue;
            }
            let Some(partition) = local.partition(index) else { continue };
            let has_file = on_disk.contains(&index);
            let writer = Arc::new(InternalPartition::new(partition, Arc::clone(&local), has_file));
            match self.runtime.start_load(index, leader_epoch, writer, (self.new_shard)(leader_epoch)) {
                Some(load) if has_file => to_load.push((index, load)),
                // There is nothing to read.
                Some(load) => {
                    load.run(&clock::read);
                    loaded(index);
                }
                None => {}
            }
        }
        load_in_background(to_load, &loaded);
    }
}

impl<S: Shard> fmt::Debug for Shards<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.runtime.fmt(f)
    }
}

/// Creates an internal topic unless it already exists.
pub async fn create(controller: &ControllerChannel, topic: NewTopic) -> Result<(), ApiError> {
    match controller.create_topics(vec![topic]).await.pop() {
        Some(Err(error)) if error.code != ErrorCode::TopicAlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Returns whether the topic was deleted, and its new image if it was created or changed. One delta can do
/// both.
pub fn change_of<'a>(delta: &'a MetadataDelta, name: &str) -> (bool, Option<&'a Arc<TopicImage>>) {
    let is_meant = |topic: &&Arc<TopicImage>| &*topic.name == name;
    let changed = delta.topics_changed.iter().map(|changed| &changed.topic);
    let is_deleted = delta.topics_deleted.iter().any(|topic| is_meant(&topic));
    (is_deleted, delta.topics_created.iter().chain(changed).find(is_meant))
}

fn load_in_background<S: Shard>(
    loads: Vec<(i32, Load<S>)>,
    loaded: &(impl Fn(i32) + Clone + Send + 'static),
) {
    let threads = loads.len().min(LOAD_THREADS);
    let left = Arc::new(Mutex::new(loads));
    for _ in 0..threads {
        let (left, loaded) = (Arc::clone(&left), loaded.clone());
        let load = move || {
            loop {
                let next = left.lock().pop();
                let Some((partition, load)) = next else { return };
                load.run(&clock::read);
                loaded(partition);
            }
        };
        file_work::begin(Task::critical("shard-loader"), load);
    }
}
