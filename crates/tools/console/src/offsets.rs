//! Looks up start offsets, end offsets and offsets by timestamp.

use std::collections::{BTreeMap, HashMap};

use client::admin::offsets;
use model::{BrokerId, ErrorCode};
use protocol::messages::list_offsets::ListOffsetsRequest;

use crate::answer::describe_error;
use crate::ask::each;
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

/// A partition: topic and index.
pub(crate) type PartitionKey = (String, i32);

/// The special timestamp for the end offset.
pub(crate) const LATEST: i64 = -1;
/// The special timestamp for the log start offset.
pub(crate) const EARLIEST: i64 = -2;

const READ_UNCOMMITTED: i8 = 0;
pub(crate) const READ_COMMITTED: i8 = 1;

/// Returns each partition's first offset at or after `time`, or −1 if there is none.
pub(crate) async fn find(
    user: &User,
    topology: &Topology,
    partition_keys: impl IntoIterator<Item = PartitionKey>,
    time: i64,
    missing: &mut Missing,
) -> HashMap<PartitionKey, i64> {
    list(user, topology, partition_keys, time, READ_UNCOMMITTED, missing).await
}

/// Returns the last stable offsets of some of a topic's partitions. The pages read records only up to these.
pub(crate) async fn stable_ends(
    user: &User,
    topology: &Topology,
    topic: &str,
    partitions: Vec<i32>,
    missing: &mut Missing,
) -> BTreeMap<i32, i64> {
    let partition_keys: Vec<_> = partitions.into_iter().map(|index| (topic.to_owned(), index)).collect();
    let ends = list(user, topology, partition_keys, LATEST, READ_COMMITTED, missing).await;
    ends.into_iter().map(|((_, index), end)| (index, end)).collect()
}

async fn list(
    user: &User,
    topology: &Topology,
    partition_keys: impl IntoIterator<Item = PartitionKey>,
    time: i64,
    isolation_level: i8,
    missing: &mut Missing,
) -> HashMap<PartitionKey, i64> {
    let mut wanted: BTreeMap<BrokerId, Vec<PartitionKey>> = BTreeMap::new();
    for (topic, partition) in partition_keys {
        match topology.leader(&topic, partition) {
            Some(leader) => {
                wanted.entry(leader).or_default().push((topic, partition));
            }
            None if topology.topics.contains_key(&topic) => {
                missing.add(format!("{topic}-{partition}"), "the partition has no leader");
            }
            None => {}
        }
    }
    let request = |partition_keys: &[PartitionKey]| ListOffsetsRequest {
        isolation_level,
        ..offsets::request(partition_keys.iter().map(|(topic, index)| (&**topic, *index, time)))
    };
    let requests = wanted.iter().map(|(leader, partition_keys)| (*leader, request(partition_keys))).collect();
    let mut found = HashMap::new();
    for (_, response) in each(user, requests, missing).await {
        for topic in response.topics {
            for partition in topic.partitions {
                let code = ErrorCode::from_code(partition.error_code);
                if code.is_error() {
                    missing
                        .add(format!("{}-{}", topic.name, partition.partition_index), describe_error(code));
                } else {
                    found.insert((topic.name.to_string(), partition.partition_index), partition.offset);
                }
            }
        }
    }
    found
}
