//! Reads and changes the lists of failed jobs, which the partitions' leaders keep in the group's durable state.

use client::admin::shares::call_leader;
use client::{ClientError, Cluster};
use diagnosis::jobs::{
    FailedCounts, FailedJobsPage, FailedJobsQuery, FailedJobsSelection, FailedRange, RANGES_MAX,
};
use futures_util::future::try_join_all;
use protocol::queues::operation;

const PARTITIONS_AT_ONCE: usize = 32;

#[derive(Debug)]
pub struct FailedJobs {
    /// Those with failed or redriven jobs, sorted by topic and index.
    pub partitions: Vec<FailedPartition>,
}

#[derive(Clone, Debug)]
pub struct FailedPartition {
    pub topic: String,
    pub partition: i32,
    /// In offset order.
    pub ranges: Vec<FailedRange>,
    /// The topic has lost the jobs before it.
    pub log_start_offset: i64,
    pub counts: FailedCounts,
    redriven_span: Option<(i64, i64)>,
}

/// Where a failed job is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listed {
    /// It is failed or sent back in place. If the topic deletes it before it is finished, it has failed again.
    InTopic,
    Deleted,
}

impl FailedJobs {
    /// # Errors
    /// A leader refuses, is unavailable, or keeps no list.
    pub async fn list(
        cluster: &Cluster,
        group: &str,
        partitions: &[(String, i32)],
    ) -> Result<Self, ClientError> {
        let mut listed = Vec::new();
        for chunk in partitions.chunks(PARTITIONS_AT_ONCE) {
            let mut requests = Vec::new();
            for (topic, partition) in chunk {
                requests.push(FailedPartition::list(cluster, group, topic, *partition));
            }
            let has_jobs = |it: &FailedPartition| !it.ranges.is_empty() || it.redriven_span.is_some();
            listed.extend(try_join_all(requests).await?.into_iter().filter(has_jobs));
        }
        listed.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        Ok(Self { partitions: listed })
    }

    /// Returns the number of jobs that a redrive would make available in place.
    #[must_use]
    pub fn waiting(&self) -> u64 {
        self.partitions.iter().map(|partition| partition.counts.waiting).sum()
    }

    /// Returns `None` if the job is not a failed one.
    pub(crate) fn find(&self, topic: &str, partition: i32, offset: i64) -> Option<Listed> {
        let index =
            self.partitions.binary_search_by(|it| (&*it.topic, it.partition).cmp(&(topic, partition)));
        let partition = &self.partitions[index.ok()?];
        if partition.range_from(offset).is_none_or(|range| offset < range.first_offset) {
            let (first, last) = partition.redriven_span?;
            return (first..=last).contains(&offset).then_some(Listed::InTopic);
        }
        Some(if offset < partition.log_start_offset { Listed::Deleted } else { Listed::InTopic })
    }
}

impl FailedPartition {
    async fn list(cluster: &Cluster, group: &str, topic: &str, partition: i32) -> Result<Self, ClientError> {
        let mut query =
            FailedJobsQuery { group: group.to_owned(), topic: topic.to_owned(), partition, from_offset: 0 };
        let mut ranges = Vec::new();
        loop {
            let page: FailedJobsPage =
                call_leader(cluster, (topic, partition), operation::LIST, &query).await?;
            ranges.extend(page.ranges);
            let Some(next_offset) = page.next_offset else {
                let FailedJobsPage { log_start_offset, counts, redriven_span, .. } = page;
                return Ok(Self {
                    topic: query.topic,
                    partition,
                    ranges,
                    log_start_offset,
                    counts,
                    redriven_span,
                });
            };
            query.from_offset = next_offset;
        }
    }

    /// Returns the first range that ends at or after `offset`.
    pub(crate) fn range_from(&self, offset: i64) -> Option<&FailedRange> {
        self.ranges.get(self.ranges.partition_point(|range| range.last_offset < offset))
    }
}

/// Redrives or forgets the failed jobs among ascending, inclusive ranges of `offsets`. Returns their number.
pub(crate) async fn change(
    cluster: &Cluster,
    group: &str,
    (topic, partition): (&str, i32),
    operation: i8,
    offsets: &[(i64, i64)],
) -> Result<u64, ClientError> {
    let mut count = 0;
    for chunk in offsets.chunks(RANGES_MAX) {
        let selection = FailedJobsSelection {
            group: group.to_owned(),
            topic: topic.to_owned(),
            partition,
            offsets: chunk.to_vec(),
        };
        count += call_leader::<u64>(cluster, (topic, partition), operation, &selection).await?;
    }
    Ok(count)
}
