//! Consumer lag, in records and in time.

mod timestamps;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use model::ErrorCode;

use crate::admin::Wait;
use crate::admin::groups::{self, GroupOffset};
use crate::admin::offsets::{self, Listed, OffsetSpec, Wanted};
use crate::{ClientError, Cluster, now_ms};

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
    measure_all(cluster, &[group], Wait::ForFailover).await.pop().unwrap_or_else(|| Ok(GroupLag::default()))
}

/// Like [`measure`] for many groups, with requests that they share. Returns one result per group, in input order.
pub async fn measure_all(
    cluster: &Cluster,
    groups: &[&str],
    wait: Wait,
) -> Vec<Result<GroupLag, ClientError>> {
    let committed = groups::offsets_of_all(cluster, groups, wait).await;
    let partitions = partitions_of(&committed);
    let ends = end_offsets(cluster, partitions, wait).await;
    let mut lags: Vec<_> = committed.iter().map(|committed| in_records(committed, &ends)).collect();
    let ages = ages(cluster, &lags, wait).await;
    for lag in &mut lags {
        let aged = lag.iter_mut().flat_map(|lag| &mut lag.partitions).try_for_each(|partition| {
            let age = ages.get(&(partition.topic.clone(), partition.partition, partition.committed));
            partition.behind_ms = age.cloned().transpose()?.unwrap_or(0);
            Ok(())
        });
        if let Err(error) = aged {
            *lag = Err(error);
        }
    }
    lags
}

/// The end offset of each partition, by topic and index.
pub type EndOffsets<'a> = BTreeMap<(&'a str, i32), Result<Listed, ClientError>>;

/// Looks up the end offsets of `partitions`.
pub async fn end_offsets<'a>(
    cluster: &Cluster,
    partitions: BTreeSet<(&'a str, i32)>,
    wait: Wait,
) -> EndOffsets<'a> {
    let wanted: Vec<Wanted> =
        partitions.iter().map(|(topic, index)| Wanted::new(topic, *index, OffsetSpec::Latest)).collect();
    let ends = offsets::list_with(cluster, &wanted, wait).await;
    partitions.into_iter().zip(ends).collect()
}

type Committed = Result<Vec<GroupOffset>, ClientError>;

fn partitions_of(committed: &[Committed]) -> BTreeSet<(&str, i32)> {
    committed.iter().flatten().flatten().map(|found| (found.topic.as_str(), found.partition)).collect()
}

fn in_records(committed: &Committed, ends: &EndOffsets<'_>) -> Result<GroupLag, ClientError> {
    let mut partitions = Vec::new();
    for found in committed.as_ref().map_err(Clone::clone)? {
        let end = match ends.get(&(found.topic.as_str(), found.partition)) {
            Some(Ok(end)) => end.offset,
            Some(Err(error)) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => {
                return Err(error.clone());
            }
            // The offsets of a deleted topic remain for a while.
            _ => continue,
        };
        let (topic, partition, committed) = (found.topic.clone(), found.partition, found.offset);
        partitions.push(PartitionLag { topic, partition, committed, end, behind_ms: 0 });
    }
    Ok(GroupLag { partitions })
}

/// Returns the age of the next record to read, by topic, partition and committed offset, wherever a group has lag.
async fn ages(
    cluster: &Cluster,
    lags: &[Result<GroupLag, ClientError>],
    wait: Wait,
) -> BTreeMap<(String, i32, i64), Result<i64, ClientError>> {
    let ranges = unread_ranges(lags);
    let now = now_ms();
    let timestamps = timestamps::first(cluster, &ranges, wait).await;
    let age = |timestamp: Option<i64>| timestamp.filter(|ms| *ms >= 0).map_or(0, |ms| (now - ms).max(0));
    let ages = ranges.iter().zip(timestamps).map(|((topic, partition, offsets), timestamp)| {
        (((*topic).to_owned(), *partition, offsets.start), timestamp.map(age))
    });
    ages.collect()
}

/// Returns the distinct ranges of offsets that groups have yet to read.
fn unread_ranges(lags: &[Result<GroupLag, ClientError>]) -> Vec<(&str, i32, Range<i64>)> {
    let behind =
        lags.iter().flatten().flat_map(|lag| &lag.partitions).filter(|partition| partition.lag() > 0);
    let distinct: BTreeSet<_> =
        behind.map(|it| (it.topic.as_str(), it.partition, it.committed, it.end)).collect();
    distinct.into_iter().map(|(topic, partition, start, end)| (topic, partition, start..end)).collect()
}
