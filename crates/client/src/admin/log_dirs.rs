//! Log directories and their disk usage.

use std::collections::{BTreeMap, HashMap};

use futures_util::future::join_all;
use model::{BrokerId, clamp};
use protocol::Str;
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsRequest, DescribeLogDirsResult,
};

use super::fan_out::{PARTITIONS_PER_REQUEST, by_topic};
use super::{Wait, on_all_brokers};
use crate::{ClientError, Cluster, Topic};

/// Returns the brokers whose working log directories are all cordoned, and which therefore take no new replicas. A broker that does
/// not answer is left out.
///
/// # Errors
/// The list of brokers cannot be fetched.
pub async fn cordoned_brokers(cluster: &Cluster) -> Result<Vec<BrokerId>, ClientError> {
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    let answers = on_all_brokers(cluster, &request).await?.into_iter();
    let cordoned = answers.filter_map(|(broker, answer)| {
        let dirs = answer.ok()?.results;
        let takes_replicas = dirs.iter().any(|dir| dir.error_code == 0 && !dir.is_cordoned);
        (!dirs.is_empty() && !takes_replicas).then_some(broker)
    });
    Ok(cordoned.collect())
}

/// Returns every broker's log directories with all their partitions. An offline directory carries an error
/// code.
///
/// # Errors
/// The list of brokers cannot be fetched.
pub async fn describe(
    cluster: &Cluster,
) -> Result<Vec<(BrokerId, Result<Vec<DescribeLogDirsResult>, ClientError>)>, ClientError> {
    let request = DescribeLogDirsRequest { topics: None, ..DescribeLogDirsRequest::default() };
    let answers = on_all_brokers(cluster, &request).await?.into_iter().map(|(broker, answer)| {
        let answer = answer.and_then(|response| {
            ClientError::check(response.error_code, None, || format!("log directories of broker {broker}"))?;
            Ok(response.results)
        });
        (broker, answer)
    });
    Ok(answers.collect())
}

/// The sizes of replicas on the brokers' disks. Segments that are only in tiered storage do not count.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ReplicaSizes {
    /// Bytes by topic, partition and broker.
    pub bytes: HashMap<(Str, i32, BrokerId), u64>,
    /// The reasons why sizes are missing.
    pub errors: Vec<ClientError>,
}

/// Returns the size of every replica of `topics` that is online.
pub async fn replica_sizes(cluster: &Cluster, topics: &[Topic], wait: Wait) -> ReplicaSizes {
    let mut hosted: BTreeMap<BrokerId, Vec<(&str, i32)>> = BTreeMap::new();
    for topic in topics {
        for partition in &topic.partitions {
            for broker in partition.replicas.iter().filter(|broker| !partition.offline.contains(broker)) {
                hosted.entry(*broker).or_default().push((topic.name.as_str(), partition.index));
            }
        }
    }
    let mut sizes = ReplicaSizes::default();
    let mut asked = Vec::new();
    for (broker, partitions) in &hosted {
        asked.push(describe_partitions(cluster, *broker, partitions, wait));
    }
    let responses = join_all(asked).await;
    for (broker, dirs) in hosted.into_keys().zip(responses) {
        let dirs = dirs.map_err(|error| sizes.errors.push(error)).unwrap_or_default();
        for topic in dirs.iter().flat_map(|dir| &dir.topics) {
            for replica in topic.partitions.iter().filter(|replica| !replica.is_future_key) {
                let bytes = clamp::unsigned(replica.partition_size);
                sizes.bytes.insert((topic.name.clone(), replica.partition_index, broker), bytes);
            }
        }
    }
    sizes
}

async fn describe_partitions(
    cluster: &Cluster,
    broker: BrokerId,
    partitions: &[(&str, i32)],
    wait: Wait,
) -> Result<Vec<DescribeLogDirsResult>, ClientError> {
    let mut dirs = Vec::new();
    for batch in partitions.chunks(PARTITIONS_PER_REQUEST) {
        let topics: Vec<DescribableLogDirTopic> = by_topic(batch.iter().copied())
            .into_iter()
            .map(|(name, partitions)| DescribableLogDirTopic {
                topic: name.into(),
                partitions,
                ..DescribableLogDirTopic::default()
            })
            .collect();
        let request = DescribeLogDirsRequest { topics: Some(topics), ..DescribeLogDirsRequest::default() };
        let response = wait.send(cluster, broker, i16::MAX, &request).await?;
        ClientError::check(response.error_code, None, || format!("log directories of broker {broker}"))?;
        dirs.extend(response.results);
    }
    Ok(dirs)
}
