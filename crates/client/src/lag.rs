//! Consumer lag, in records and in time.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::ErrorCode;

use crate::admin::groups;
use crate::admin::offsets::{self, OffsetSpec, Wanted};
use crate::{ClientError, Cluster, Reader, ReaderOptions, now_ms};

/// A group's position in one partition.
#[derive(Clone, Debug)]
pub struct PartitionLag {
    pub topic: String,
    pub partition: i32,
    pub committed: i64,
    pub end: i64,
    /// Age of the next record to read; 0 if only transaction markers are left.
    pub behind_ms: i64,
}

#[derive(Clone, Debug, Default)]
pub struct GroupLag {
    pub partitions: Vec<PartitionLag>,
}

impl PartitionLag {
    #[must_use]
    pub fn lag(&self) -> i64 {
        (self.end - self.committed).max(0)
    }
}

impl GroupLag {
    /// Returns the number of offsets that the group has not committed.
    #[must_use]
    pub fn records(&self) -> i64 {
        self.partitions.iter().map(PartitionLag::lag).sum()
    }

    /// Returns the age of the oldest uncommitted record.
    #[must_use]
    pub fn seconds(&self) -> u64 {
        let behind = self.partitions.iter().map(|partition| partition.behind_ms).max().unwrap_or(0);
        behind.unsigned_abs() / 1_000
    }

    #[must_use]
    pub fn sum(&self, of: fn(&PartitionLag) -> i64) -> i64 {
        self.partitions.iter().map(of).sum()
    }
}

/// Measures a group's lag in every partition for which it has committed an offset.
///
/// # Errors
/// The coordinator or a partition leader fails or refuses.
pub async fn measure(cluster: &Arc<Cluster>, group: &str) -> Result<GroupLag, ClientError> {
    let committed = groups::offsets(cluster, group).await?;
    let wanted = committed.iter().map(|found| Wanted::new(&found.topic, found.partition, OffsetSpec::Latest));
    let listed = offsets::list(cluster, &wanted.collect::<Vec<_>>(), false).await?;
    let mut partitions = Vec::new();
    for (found, (_, end)) in committed.into_iter().zip(listed) {
        // The offsets of a deleted topic remain for a while.
        if end.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::UnknownTopicOrPartition)) {
            continue;
        }
        let end = end?;
        let (topic, partition, committed) = (found.topic, found.partition, found.offset);
        partitions.push(PartitionLag { topic, partition, committed, end: end.offset, behind_ms: 0 });
    }
    let ages = ages(cluster, &partitions).await?;
    for partition in &mut partitions {
        partition.behind_ms = ages.get(&(partition.topic.clone(), partition.partition)).copied().unwrap_or(0);
    }
    Ok(GroupLag { partitions })
}

/// Returns the age of the next record to read in each partition that has one.
async fn ages(
    cluster: &Arc<Cluster>,
    partitions: &[PartitionLag],
) -> Result<BTreeMap<(String, i32), i64>, ClientError> {
    let options = ReaderOptions { partition_bytes_max: 1, ..ReaderOptions::default() };
    let mut reader = Reader::new(Arc::clone(cluster), options);
    for partition in partitions.iter().filter(|partition| partition.lag() > 0) {
        reader.add(&partition.topic, partition.partition, partition.committed, Some(partition.end));
    }
    let (now, mut ages) = (now_ms(), BTreeMap::new());
    while !reader.is_done() {
        for record in reader.next().await? {
            reader.remove(&record.topic, record.partition);
            let age = if record.timestamp < 0 { 0 } else { (now - record.timestamp).max(0) };
            ages.entry((record.topic.to_string(), record.partition)).or_insert(age);
        }
    }
    Ok(ages)
}
