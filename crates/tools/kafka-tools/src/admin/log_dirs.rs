//! Log directories of brokers and replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsRequest, DescribeLogDirsResult,
};

use super::{Admin, Partition, by_topic};
use crate::throwable::{Throwable, check};

/// A partition on one broker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Replica {
    pub(crate) broker: i32,
    pub(crate) partition: Partition,
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.partition, self.broker)
    }
}

/// A replica's current directory, and its future directory while it is moving.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReplicaDirs {
    pub(crate) current: Option<String>,
    pub(crate) future: Option<String>,
}

impl Admin {
    /// Describes a broker's log directories.
    pub(crate) async fn log_dirs(&self, broker: i32) -> Result<Vec<DescribeLogDirsResult>, Throwable> {
        self.log_dirs_with(broker, None).await
    }

    async fn log_dirs_with(
        &self,
        broker: i32,
        partitions: Option<&[Partition]>,
    ) -> Result<Vec<DescribeLogDirsResult>, Throwable> {
        let topic = |(name, partitions): (&str, _)| DescribableLogDirTopic {
            topic: name.into(),
            partitions,
            ..Default::default()
        };
        let topics = partitions.map(|partitions| by_topic(partitions).into_iter().map(topic).collect());
        let request = DescribeLogDirsRequest { topics, ..Default::default() };
        let response = self.ask_broker(broker, &request).await?;
        check(response.error_code, None)?;
        Ok(response.results)
    }

    /// Returns the directories of `replicas`. Both are `None` for a replica that is not found.
    pub(crate) async fn replica_dirs(
        &self,
        replicas: &BTreeSet<Replica>,
    ) -> Result<BTreeMap<Replica, ReplicaDirs>, Throwable> {
        let mut found: BTreeMap<Replica, ReplicaDirs> =
            replicas.iter().map(|replica| (replica.clone(), ReplicaDirs::default())).collect();
        let mut brokers: BTreeMap<i32, Vec<Partition>> = BTreeMap::new();
        for replica in replicas {
            brokers.entry(replica.broker).or_default().push(replica.partition.clone());
        }
        for (broker, partitions) in brokers {
            for dir in self.log_dirs_with(broker, Some(&partitions)).await? {
                let of_dir = dir.topics.iter().flat_map(|topic| {
                    topic
                        .partitions
                        .iter()
                        .map(move |one| (Partition::new(&topic.name, one.partition_index), one))
                });
                for (partition, one) in of_dir {
                    let Some(dirs) = found.get_mut(&Replica { broker, partition }) else { continue };
                    let place = if one.is_future_key { &mut dirs.future } else { &mut dirs.current };
                    *place = Some(dir.log_dir.to_string());
                }
            }
        }
        Ok(found)
    }

    /// Starts moving replicas to other directories. Returns each replica's error code.
    pub(crate) async fn move_replicas(
        &self,
        moves: &BTreeMap<Replica, String>,
    ) -> Result<BTreeMap<Replica, i16>, Throwable> {
        let mut brokers: BTreeMap<i32, BTreeMap<&str, Vec<Partition>>> = BTreeMap::new();
        for (replica, dir) in moves {
            let dirs = brokers.entry(replica.broker).or_default();
            dirs.entry(dir).or_default().push(replica.partition.clone());
        }
        let mut codes = BTreeMap::new();
        for (broker, dirs) in brokers {
            let topic = |(name, partitions): (&str, _)| AlterReplicaLogDirTopic {
                name: name.into(),
                partitions,
                ..Default::default()
            };
            let dir = |(path, partitions): (&str, Vec<Partition>)| AlterReplicaLogDir {
                path: path.into(),
                topics: by_topic(&partitions).into_iter().map(topic).collect(),
                ..Default::default()
            };
            let request = AlterReplicaLogDirsRequest {
                dirs: dirs.into_iter().map(dir).collect(),
                ..Default::default()
            };
            for topic in &self.ask_broker(broker, &request).await?.results {
                for result in &topic.partitions {
                    let partition = Partition::new(&topic.topic_name, result.partition_index);
                    codes.insert(Replica { broker, partition }, result.error_code);
                }
            }
        }
        Ok(codes)
    }
}
