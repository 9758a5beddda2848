//! Loads and unloads coordinator shards as the leadership of an internal topic changes.

mod internal_partition;
pub mod placement;

use std::collections::HashSet;
use std::sync::Arc;

use controller::NewTopic;
use coordinator::Shard;
use coordinator::runtime::{Load, Runtime};
use metadata::{MetadataDelta, TopicImage};
use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch};
use network::file_work;
use parking_lot::Mutex;
use replication::ReplicaManager;
use storage::log_manager::LogManager;
use supervisor::Task;

use crate::clock;
use crate::controller_channel::ControllerChannel;
use crate::node::Node;
use internal_partition::InternalPartition;

/// Ticks between attempts to load a shard whose load failed.
pub const RETRY_TICKS: u32 = 5;
/// Number of shards that are loaded concurrently.
const LOAD_THREADS: usize = 4;

/// Access to this broker's partitions and logs.
#[derive(Clone, Debug)]
pub struct ShardLoader {
    pub node_id: BrokerId,
    pub replicas: Arc<ReplicaManager>,
    pub log_manager: Arc<LogManager>,
}

impl ShardLoader {
    #[must_use]
    pub fn of(node: &Node) -> Self {
        let (replicas, log_manager) = (Arc::clone(&node.replicas), Arc::clone(&node.log_manager));
        Self { node_id: node.node_id, replicas, log_manager }
    }

    /// Loads the shards of `topic` that this broker leads and drops the others. `shard` creates an empty
    /// shard for a leader epoch. `loaded` is called after each load, whether or not it succeeded.
    pub fn follow<S: Shard>(
        &self,
        topic: &TopicImage,
        runtime: &Arc<Runtime<S>>,
        shard: impl Fn(LeaderEpoch) -> S,
        loaded: impl Fn(i32) + Clone + Send + 'static,
    ) {
        let Some(local) = self.replicas.topic(&topic.name) else { return };
        let on_disk = self.log_manager.partitions().into_iter();
        let on_disk: HashSet<i32> =
            on_disk.filter(|id| id.topic == topic.name).map(|id| id.partition).collect();
        let mut to_load = Vec::new();
        for (index, image) in (0..).zip(&topic.partitions) {
            let leader_epoch = image.leader_epoch.max(LeaderEpoch(0));
            if image.leader != Some(self.node_id) {
                runtime.unload(index, leader_epoch);
                continue;
            }
            let Some(partition) = local.partition(index) else { continue };
            let has_file = on_disk.contains(&index);
            let writer = InternalPartition::new(partition, Arc::clone(&local), has_file);
            match runtime.start_load(index, leader_epoch, Arc::new(writer), shard(leader_epoch)) {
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
