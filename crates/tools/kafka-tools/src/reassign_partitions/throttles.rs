//! Replication throttles for reassignments.

use std::collections::{BTreeMap, BTreeSet};

use crate::admin::{Admin, Change, Partition, Reassignment, Replica, Resource, ResourceType};
use crate::console::Console;
use crate::text::join;
use crate::throwable::Throwable;

const OF_BROKERS: [&str; 3] = [LEADER_RATE, FOLLOWER_RATE, DIR_RATE];
const OF_TOPICS: [&str; 2] = [LEADER_REPLICAS, FOLLOWER_REPLICAS];
const LEADER_RATE: &str = "leader.replication.throttled.rate";
const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
const DIR_RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
const LEADER_REPLICAS: &str = "leader.replication.throttled.replicas";
const FOLLOWER_REPLICAS: &str = "follower.replication.throttled.replicas";

/// The source and destination brokers of each moving partition.
#[derive(Debug)]
pub(super) struct Moves(BTreeMap<Partition, [BTreeSet<i32>; 2]>);

impl Moves {
    /// Combines the ongoing reassignments with the requested ones.
    pub(super) fn new(
        moving: &BTreeMap<Partition, Reassignment>,
        wanted: &BTreeMap<Partition, Vec<i32>>,
        current: &BTreeMap<Partition, Vec<i32>>,
    ) -> Self {
        let under_way = |(partition, moving): (&Partition, &Reassignment)| {
            let to: BTreeSet<i32> = moving.adding.iter().copied().collect();
            let from = moving.replicas.iter().copied().filter(|id| !to.contains(id)).collect();
            (partition.clone(), [from, to])
        };
        let mut moves: BTreeMap<_, _> = moving.iter().map(under_way).collect();
        for (partition, replicas) in wanted {
            let from = match moves.remove(partition) {
                Some([from, _]) => from,
                None => current.get(partition).into_iter().flatten().copied().collect(),
            };
            let to = replicas.iter().copied().filter(|id| !from.contains(id)).collect();
            moves.insert(partition.clone(), [from, to]);
        }
        Self(moves)
    }

    /// Returns each topic's throttled leader and follower replicas, such as `0:1,0:2`.
    fn topics(&self) -> BTreeMap<&str, [BTreeSet<String>; 2]> {
        let mut topics: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
        for (partition, brokers) in &self.0 {
            let throttled = topics.entry(&partition.topic).or_default();
            for (throttled, brokers) in throttled.iter_mut().zip(brokers) {
                throttled.extend(brokers.iter().map(|id| format!("{}:{id}", partition.index)));
            }
        }
        topics
    }
}

fn set_to(key: &str, value: &impl ToString) -> Change {
    (key.to_owned(), Some(value.to_string()))
}

pub(super) async fn set(rate: i64, moves: &Moves, admin: &Admin) -> Result<(), Throwable> {
    let topics = moves.topics().into_iter().map(|(topic, [leaders, followers])| {
        let changes = vec![
            set_to(LEADER_REPLICAS, &join(leaders, ",")),
            set_to(FOLLOWER_REPLICAS, &join(followers, ",")),
        ];
        (Resource::new(ResourceType::Topic, topic), changes)
    });
    admin.alter_configs(&topics.collect::<Vec<_>>()).await.map_err(Throwable::in_execution)?;
    let brokers: BTreeSet<i32> = moves.0.values().flatten().flatten().copied().collect();
    let changes = [set_to(LEADER_RATE, &rate), set_to(FOLLOWER_RATE, &rate)];
    set_for_brokers(brokers, &changes, admin).await
}

pub(super) async fn set_for_dirs(
    rate: i64,
    dirs: &BTreeMap<Replica, String>,
    admin: &Admin,
) -> Result<(), Throwable> {
    let brokers = dirs.keys().map(|replica| replica.broker).collect();
    set_for_brokers(brokers, &[set_to(DIR_RATE, &rate)], admin).await
}

async fn set_for_brokers(brokers: BTreeSet<i32>, changes: &[Change], admin: &Admin) -> Result<(), Throwable> {
    let broker = |id: i32| (Resource::new(ResourceType::Broker, &id.to_string()), changes.to_vec());
    let changes: Vec<_> = brokers.into_iter().map(broker).collect();
    admin.alter_configs(&changes).await.map_err(Throwable::in_execution)
}

/// Removes all throttles of these partitions' topics and of all brokers.
pub(super) async fn clear(
    partitions: &[(Partition, Vec<i32>)],
    admin: &Admin,
    console: &mut Console,
) -> Result<(), Throwable> {
    let mut brokers: BTreeSet<i32> =
        admin.nodes().await.map_err(Throwable::in_execution)?.iter().map(|node| node.id).collect();
    brokers.extend(partitions.iter().flat_map(|(_, replicas)| replicas));
    let plural = |count: usize| if count == 1 { "" } else { "s" };
    let names = join(&brokers, ",");
    console.print_line(format!("Clearing broker-level throttles on broker{} {names}", plural(brokers.len())));
    let unset = |keys: &[&str]| keys.iter().map(|key| ((*key).to_owned(), None)).collect::<Vec<Change>>();
    set_for_brokers(brokers, &unset(&OF_BROKERS), admin).await?;
    let topics: BTreeSet<&str> = partitions.iter().map(|(partition, _)| &*partition.topic).collect();
    let names = join(&topics, ",");
    console.print_line(format!("Clearing topic-level throttles on topic{} {names}", plural(topics.len())));
    let topic = |topic: &str| (Resource::new(ResourceType::Topic, topic), unset(&OF_TOPICS));
    let changes: Vec<_> = topics.into_iter().map(topic).collect();
    admin.alter_configs(&changes).await.map_err(Throwable::in_execution)
}

#[test]
fn move_in_progress_keeps_its_source_replicas() {
    let partition = Partition::new("t", 0);
    let moving = Reassignment { replicas: vec![1, 2, 3], adding: vec![3], removing: vec![1] };
    let moves = Moves::new(
        &BTreeMap::from([(partition.clone(), moving)]),
        &BTreeMap::from([(partition, vec![2, 4])]),
        &BTreeMap::new(),
    );
    let shown = moves.topics()["t"].each_ref().map(|throttled| join(throttled, ","));
    assert_eq!(shown, ["0:1,0:2", "0:4"]);
}
