//! The offsets of partitions.

use std::collections::BTreeMap;
use std::ops::Range;

use client::admin::Wait;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster, Topic};

use crate::timing::BRIEFLY;

/// Offsets by partition.
pub type Ranges = BTreeMap<i32, Range<i64>>;

/// Returns the number of offsets in `ranges`. Compaction and transaction markers can make the number of records smaller.
#[must_use]
pub fn count(ranges: &Ranges) -> u64 {
    ranges.values().map(|range| range.end.saturating_sub(range.start).max(0).unsigned_abs()).sum()
}

/// Looks up one offset in each partition.
pub(crate) async fn find(
    cluster: &Cluster,
    partitions: &[(String, i32)],
    spec: OffsetSpec,
    wait: Wait,
) -> Vec<Result<i64, ClientError>> {
    let wanted: Vec<_> = partitions.iter().map(|(topic, index)| Wanted::new(topic, *index, spec)).collect();
    offsets::list_with(cluster, &wanted, wait).await.into_iter().map(|found| Ok(found?.offset)).collect()
}

/// Returns the start and end offset of each partition.
pub(crate) async fn bounds(
    cluster: &Cluster,
    partitions: &[(String, i32)],
    wait: Wait,
) -> Vec<Result<Range<i64>, ClientError>> {
    let starts = find(cluster, partitions, OffsetSpec::Earliest, wait);
    let ends = find(cluster, partitions, OffsetSpec::Latest, wait);
    let (starts, ends) = tokio::join!(starts, ends);
    starts.into_iter().zip(ends).map(|(start, end)| Ok(start.clone()?..end?.max(start?))).collect()
}

/// Returns the offsets of each topic, without the partitions whose leaders do not respond.
pub async fn ranges(cluster: &Cluster, topics: &[Topic]) -> Vec<Ranges> {
    let mut partitions = Vec::new();
    for topic in topics {
        partitions.extend(topic.partitions.iter().map(|partition| (topic.name.to_string(), partition.index)));
    }
    let mut found = bounds(cluster, &partitions, BRIEFLY).await.into_iter();
    let of_topic = |topic: &Topic| {
        let own = topic.partitions.iter().zip(found.by_ref());
        own.filter_map(|(partition, range)| Some((partition.index, range.ok()?))).collect()
    };
    topics.iter().map(of_topic).collect()
}

/// Returns a topic's current metadata.
pub async fn topic(cluster: &Cluster, name: &str) -> Result<Topic, ClientError> {
    cluster.forget_topic(name);
    Ok(Topic::clone(&*cluster.topic(name).await?))
}
