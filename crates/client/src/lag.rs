//! The lag of groups of every kind, in records and in time.

mod broker_timestamps;
mod timestamps;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use model::ErrorCode;
use protocol::messages::describe_share_group_offsets::DescribeShareGroupOffsetsResponseTopic;

use crate::admin::offsets::{self, Listed, OffsetSpec, Wanted};
use crate::admin::{Wait, groups, shares};
use crate::{ClientError, Cluster, now_ms};
pub use timestamps::first_timestamps;

/// A group's position in one partition.
#[derive(Clone, Debug)]
pub struct PartitionLag {
    pub topic: String,
    pub partition: i32,
    /// The committed offset, or a share group's start offset.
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
    /// Returns the number of offsets after the committed one. [`PartitionBacklog::records`] omits the deleted ones.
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

/// The records that a group has yet to process in one partition.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PartitionBacklog {
    pub position: PartitionLag,
    /// The lag without the records that are deleted or, in a share group, finished.
    pub records: i64,
    /// The offset of the oldest of these records.
    oldest: i64,
}

/// The records that a group has yet to process.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Backlog {
    pub partitions: Vec<PartitionBacklog>,
}

impl Backlog {
    #[must_use]
    pub fn records(&self) -> i64 {
        self.partitions.iter().map(|partition| partition.records).sum()
    }

    /// Returns the age of the oldest record.
    #[must_use]
    pub fn seconds(&self) -> u64 {
        self.positions().map(|position| position.behind_ms).max().unwrap_or(0).unsigned_abs() / 1_000
    }

    pub fn positions(&self) -> impl Iterator<Item = &PartitionLag> {
        self.partitions.iter().map(|partition| &partition.position)
    }
}

/// A group's stored progress in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Commit {
    pub topic: String,
    pub partition: i32,
    /// The committed offset, or a share group's start offset. −1 if the broker could not describe the partition.
    pub offset: i64,
    /// The number of a share group's unfinished records, if the broker reports it.
    unfinished: Option<i64>,
    /// The offset of the oldest of them, if the broker reports it.
    first_unfinished: Option<i64>,
    error: ErrorCode,
}

impl Commit {
    /// Stands for a partition without a commit, all of whose records count as lag. Its offset is −1.
    #[must_use]
    pub fn missing(topic: &str, partition: i32) -> Self {
        Self {
            topic: topic.to_owned(),
            partition,
            offset: -1,
            unfinished: None,
            first_unfinished: None,
            error: ErrorCode::None,
        }
    }
}

/// Measures a group's lag in every partition for which it has committed an offset, or has a start offset.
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
    let lag = |backlog: Backlog| GroupLag { partitions: backlog.positions().cloned().collect() };
    backlogs(cluster, groups, wait).await.into_iter().map(|backlog| backlog.map(lag)).collect()
}

/// Like [`measure_all`], but does not count records that are deleted, or that a share group has finished.
pub async fn backlogs(cluster: &Cluster, groups: &[&str], wait: Wait) -> Vec<Result<Backlog, ClientError>> {
    backlogs_after(cluster, &commits(cluster, groups, wait).await, wait).await
}

/// Like [`backlogs`], from the [`commits`] of each group.
pub async fn backlogs_after(
    cluster: &Cluster,
    commits: &[Result<Vec<Commit>, ClientError>],
    wait: Wait,
) -> Vec<Result<Backlog, ClientError>> {
    let partitions = commits.iter().flatten().flatten().map(|found| (found.topic.as_str(), found.partition));
    let logs = log_ranges(cluster, partitions.collect(), wait).await;
    let mut lags: Vec<_> = commits.iter().map(|commits| in_records(commits, &logs)).collect();
    let ages = ages(cluster, &lags, wait).await;
    for lag in &mut lags {
        let partitions = lag.iter_mut().flat_map(|lag| &mut lag.partitions);
        let aged = partitions.filter(|partition| partition.records > 0).try_for_each(|partition| {
            let position = &mut partition.position;
            let age = ages.get(&(position.topic.clone(), position.partition, partition.oldest));
            position.behind_ms = age.cloned().transpose()?.unwrap_or(0);
            Ok(())
        });
        if let Err(error) = aged {
            *lag = Err(error);
        }
    }
    lags
}

/// Returns the stored progress of groups of any kind, in input order, each sorted by topic and partition.
pub async fn commits(
    cluster: &Cluster,
    groups: &[&str],
    wait: Wait,
) -> Vec<Result<Vec<Commit>, ClientError>> {
    let commit = |found: groups::GroupOffset| Commit {
        topic: found.topic,
        partition: found.partition,
        offset: found.offset,
        unfinished: None,
        first_unfinished: None,
        error: ErrorCode::None,
    };
    let committed = groups::offsets_of_all(cluster, groups, wait).await.into_iter();
    let mut all: Vec<Commits> = committed.map(|found| Ok(found?.into_iter().map(commit).collect())).collect();
    let is_unknown = |error: &ClientError| error.code() == Some(ErrorCode::GroupIdNotFound);
    // A group that has committed nothing may be a share group.
    let (names, results): (Vec<&str>, Vec<&mut Commits>) = (groups.iter().copied().zip(&mut all))
        .filter(|(_, commits)| commits.as_ref().map_or_else(is_unknown, Vec::is_empty))
        .unzip();
    for (result, described) in results.into_iter().zip(shares::offsets_of_all(cluster, &names, wait).await) {
        match described {
            Ok(topics) if topics.is_empty() => {}
            Ok(topics) => *result = Ok(share_commits(&topics)),
            Err(ClientError::UnsupportedVersion { .. }) => {}
            Err(error) if is_unknown(&error) || error.code() == Some(ErrorCode::UnsupportedVersion) => {}
            Err(error) => *result = Err(error),
        }
    }
    all
}

fn share_commits(topics: &[DescribeShareGroupOffsetsResponseTopic]) -> Vec<Commit> {
    let mut commits = Vec::new();
    for topic in topics {
        let started = topic.partitions.iter().filter(|it| it.start_offset >= 0 || it.error_code != 0);
        commits.extend(started.map(|partition| Commit {
            topic: topic.topic_name.to_string(),
            partition: partition.partition_index,
            offset: partition.start_offset,
            unfinished: Some(partition.lag).filter(|lag| *lag >= 0),
            first_unfinished: shares::first_unfinished(partition),
            error: ErrorCode::from_code(partition.error_code),
        }));
    }
    commits.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
    commits
}

/// The end offset of each partition, by topic and index.
pub type EndOffsets<'a> = BTreeMap<(&'a str, i32), Result<Listed, ClientError>>;

/// Looks up the end offsets of `partitions`.
pub async fn end_offsets<'a>(
    cluster: &Cluster,
    partitions: BTreeSet<(&'a str, i32)>,
    wait: Wait,
) -> EndOffsets<'a> {
    list(cluster, partitions, OffsetSpec::Latest, wait).await
}

/// The offsets from each partition's log start offset to its end, by topic and index.
pub type LogRanges<'a> = BTreeMap<(&'a str, i32), Result<Range<i64>, ClientError>>;

/// Looks up the start and end offsets of `partitions`.
pub async fn log_ranges<'a>(
    cluster: &Cluster,
    partitions: BTreeSet<(&'a str, i32)>,
    wait: Wait,
) -> LogRanges<'a> {
    let ends = end_offsets(cluster, partitions, wait).await;
    // A leader that has failed is not waited for twice.
    let available = ends.iter().filter(|(_, end)| end.is_ok()).map(|(id, _)| *id).collect();
    let mut starts = list(cluster, available, OffsetSpec::Earliest, wait).await;
    let ranges = ends.into_iter().map(|(id, end)| {
        let start = starts.remove(&id).transpose();
        (id, end.and_then(|end| Ok(start?.map_or(0, |start| start.offset)..end.offset)))
    });
    ranges.collect()
}

async fn list<'a>(
    cluster: &Cluster,
    partitions: BTreeSet<(&'a str, i32)>,
    spec: OffsetSpec,
    wait: Wait,
) -> EndOffsets<'a> {
    let wanted: Vec<Wanted> =
        partitions.iter().map(|(topic, index)| Wanted::new(topic, *index, spec)).collect();
    let listed = offsets::list_with(cluster, &wanted, wait).await;
    partitions.into_iter().zip(listed).collect()
}

type Commits = Result<Vec<Commit>, ClientError>;
type Measured = Result<Backlog, ClientError>;

fn in_records(commits: &Commits, logs: &LogRanges<'_>) -> Measured {
    let mut partitions = Vec::new();
    for commit in commits.as_ref().map_err(Clone::clone)? {
        let Commit { topic, partition, offset, unfinished, first_unfinished, error } = commit;
        let Range { start, end } = match logs.get(&(topic.as_str(), *partition)) {
            Some(Ok(log)) => log.clone(),
            Some(Err(error)) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => {
                return Err(error.clone());
            }
            // The offsets of a deleted topic remain for a while.
            _ => continue,
        };
        ClientError::check(error.code(), None, || format!("the start offset in {topic}-{partition}"))?;
        let oldest = start.max(first_unfinished.unwrap_or(*offset));
        let records = (end - oldest).min(unfinished.unwrap_or(i64::MAX)).max(0);
        let position = PartitionLag {
            topic: topic.clone(),
            partition: *partition,
            committed: *offset,
            end,
            behind_ms: 0,
        };
        partitions.push(PartitionBacklog { position, records, oldest });
    }
    Ok(Backlog { partitions })
}

/// Returns the age of the next record to read, by topic, partition and offset, wherever a group has lag.
async fn ages(
    cluster: &Cluster,
    lags: &[Measured],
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
fn unread_ranges(lags: &[Measured]) -> Vec<(&str, i32, Range<i64>)> {
    let behind =
        lags.iter().flatten().flat_map(|lag| &lag.partitions).filter(|partition| partition.records > 0);
    let distinct: BTreeSet<_> = behind
        .map(|it| (it.position.topic.as_str(), it.position.partition, it.oldest, it.position.end))
        .collect();
    distinct.into_iter().map(|(topic, partition, start, end)| (topic, partition, start..end)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_offset_is_kept_and_the_age_is_that_of_the_oldest_record_left() {
        let logs = LogRanges::from([(("t", 0), Ok(30..50))]);
        for (offset, unfinished, first_unfinished, records, unread) in [
            (1, None, None, 20, 30..50),
            (35, Some(1), None, 1, 35..50),
            (35, Some(1), Some(49), 1, 49..50),
            // Redriven jobs.
            (50, Some(2), Some(32), 2, 32..50),
        ] {
            let commit = Commit { offset, unfinished, first_unfinished, ..Commit::missing("t", 0) };
            let measured = [in_records(&Ok(vec![commit]), &logs)];
            let partition = &measured[0].as_ref().unwrap().partitions[0];
            assert_eq!((partition.position.committed, partition.records), (offset, records));
            assert_eq!(unread_ranges(&measured), [("t", 0, unread)]);
        }
    }
}
