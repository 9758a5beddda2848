//! ListOffsets: start offsets, end offsets and lookups by timestamp.

use std::collections::HashMap;

use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic,
};
use protocol::tags::{self, RetentionForecast};

use super::Wait;
use super::fan_out::{AtLeaders as _, Entries, by_topic};
use crate::{ClientError, Cluster};

/// Selects an offset in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    Earliest,
    Latest,
    /// The record with the highest timestamp.
    MaxTimestamp,
    /// The first offset that is still stored locally.
    EarliestLocal,
    LatestTiered,
    /// The first record at or after this timestamp, in milliseconds since the epoch.
    At(i64),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    pub topic: String,
    pub partition: i32,
    pub spec: OffsetSpec,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Listed {
    /// −1 if no record matches.
    pub offset: i64,
    /// −1 unless the lookup was by timestamp.
    pub timestamp: i64,
    pub leader_epoch: i32,
}

impl OffsetSpec {
    /// Returns the value for the request's timestamp field.
    #[must_use]
    pub fn code(self) -> i64 {
        match self {
            Self::Latest => -1,
            Self::Earliest => -2,
            Self::MaxTimestamp => -3,
            Self::EarliestLocal => -4,
            Self::LatestTiered => -5,
            Self::At(timestamp) => timestamp.max(0),
        }
    }
}

impl Wanted {
    #[must_use]
    pub fn new(topic: &str, partition: i32, spec: OffsetSpec) -> Self {
        Self { topic: topic.to_owned(), partition, spec }
    }
}

/// Looks up offsets. Returns one result per item, in input order. With `committed_only`, the latest offset is
/// the last stable offset.
///
/// # Errors
/// Currently none: failures are reported per item.
pub async fn list(
    cluster: &Cluster,
    wanted: &[Wanted],
    committed_only: bool,
) -> Result<Vec<(Wanted, Result<Listed, ClientError>)>, ClientError> {
    let found = OffsetQuery { committed_only }.ask(cluster, wanted).await;
    Ok(wanted.iter().cloned().zip(found).collect())
}

/// Like [`list`] without `committed_only`, but with a choice of how long to wait for leaders.
pub async fn list_with(cluster: &Cluster, wanted: &[Wanted], wait: Wait) -> Vec<Result<Listed, ClientError>> {
    OffsetQuery { committed_only: false }.ask_with(cluster, wanted, wait).await
}

/// Like [`list`], but falls back to the end offset if no record is at or after the timestamp.
///
/// # Errors
/// Returns the error of the first failed lookup.
pub async fn starts(
    cluster: &Cluster,
    wanted: &[Wanted],
    committed_only: bool,
) -> Result<Vec<(Wanted, i64)>, ClientError> {
    let mut starts = Vec::with_capacity(wanted.len());
    for (wanted, found) in list(cluster, wanted, committed_only).await? {
        starts.push((wanted, found?.offset));
    }
    let ends: Vec<Wanted> = starts
        .iter()
        .filter(|(_, offset)| *offset < 0)
        .map(|(wanted, _)| Wanted { spec: OffsetSpec::Latest, ..wanted.clone() })
        .collect();
    let mut ends = list(cluster, &ends, committed_only).await?.into_iter();
    for (_, offset) in starts.iter_mut().filter(|(_, offset)| *offset < 0) {
        if let Some((_, end)) = ends.next() {
            *offset = end?.offset;
        }
    }
    Ok(starts)
}

/// Builds a consumer's request from `(topic, partition, timestamp)` entries, for callers that choose the broker and
/// retry on their own. See [`OffsetSpec::code`] for the special timestamps.
pub fn request<'a>(lookups: impl IntoIterator<Item = (&'a str, i32, i64)>) -> ListOffsetsRequest {
    let partitions = lookups.into_iter().map(|(topic, partition_index, timestamp)| {
        (topic, ListOffsetsPartition { partition_index, timestamp, ..ListOffsetsPartition::default() })
    });
    let topic = |(name, partitions): (&str, _)| ListOffsetsTopic {
        name: name.into(),
        partitions,
        ..ListOffsetsTopic::default()
    };
    let topics = by_topic(partitions).into_iter().map(topic).collect();
    ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() }
}

/// A partition, and the values of `retention.ms` and `retention.bytes` for which a forecast is wanted.
pub type RetentionLimits = (Wanted, (i64, i64));

/// Like [`list_with`], and asks each leader what the limits would delete. Only Ottla's brokers tell.
pub async fn list_with_forecasts(
    cluster: &Cluster,
    wanted: &[RetentionLimits],
    wait: Wait,
) -> Vec<Result<(Listed, Option<RetentionForecast>), ClientError>> {
    ForecastQuery.ask_with(cluster, wanted, wait).await
}

struct ForecastQuery;

impl super::fan_out::AtLeaders for ForecastQuery {
    type Item = RetentionLimits;
    type Request = ListOffsetsRequest;
    type Entry = ListOffsetsPartitionResponse;
    type Answer = (Listed, Option<RetentionForecast>);

    fn partition((item, _): &RetentionLimits) -> (&str, i32) {
        OffsetQuery::partition(item)
    }

    fn request(&self, items: &[&RetentionLimits]) -> ListOffsetsRequest {
        let wanted: Vec<&Wanted> = items.iter().map(|(item, _)| item).collect();
        let mut request = OffsetQuery { committed_only: false }.request(&wanted);
        let limits: HashMap<_, _> = items.iter().map(|item| (Self::partition(item), item.1)).collect();
        for topic in &mut request.topics {
            for partition in &mut topic.partitions {
                if let Some(limits) = limits.get(&(&*topic.name, partition.partition_index)) {
                    partition.unknown_tags.set(tags::RETENTION_LIMITS, limits);
                }
            }
        }
        request
    }

    fn entries<'a>(response: &'a ListOffsetsResponse, _: &[&'a RetentionLimits]) -> Entries<'a, Self::Entry> {
        OffsetQuery::entries(response, &[])
    }

    fn answer(found: &Self::Entry, (item, _): &RetentionLimits) -> Result<Self::Answer, ClientError> {
        Ok((OffsetQuery::answer(found, item)?, found.unknown_tags.read(tags::RETENTION_FORECAST)))
    }
}

struct OffsetQuery {
    committed_only: bool,
}

impl super::fan_out::AtLeaders for OffsetQuery {
    type Item = Wanted;
    type Request = ListOffsetsRequest;
    type Entry = ListOffsetsPartitionResponse;
    type Answer = Listed;

    fn partition(item: &Wanted) -> (&str, i32) {
        (&item.topic, item.partition)
    }

    fn request(&self, items: &[&Wanted]) -> ListOffsetsRequest {
        let lookups = items.iter().map(|item| (&*item.topic, item.partition, item.spec.code()));
        ListOffsetsRequest {
            isolation_level: i8::from(self.committed_only),
            timeout_ms: 30_000,
            ..request(lookups)
        }
    }

    fn entries<'a>(response: &'a ListOffsetsResponse, _: &[&'a Wanted]) -> Entries<'a, Self::Entry> {
        let topics = response.topics.iter();
        topics
            .flat_map(|topic| {
                topic.partitions.iter().map(|entry| ((&*topic.name, entry.partition_index), entry))
            })
            .collect()
    }

    fn answer(found: &Self::Entry, item: &Wanted) -> Result<Listed, ClientError> {
        ClientError::check(found.error_code, None, || {
            format!("offsets of {}-{}", item.topic, item.partition)
        })?;
        Ok(Listed { offset: found.offset, timestamp: found.timestamp, leader_epoch: found.leader_epoch })
    }
}
